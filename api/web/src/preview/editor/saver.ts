import { BASE } from '../../api/base';
import { api, randomId, request, type Schemas } from '../../api/client';
import { ApiError, describeError, type ErrorCode, UserError } from '../../api/errors';
import { refreshFiles } from '../../files/queries';

/** A request without a response for this long counts as failed, and can be repeated. */
const TIMEOUT_MS = 120_000;

/** A version of the file, with its text. */
export interface TextVersion {
  file: Schemas['File'];
  text: string;
}

export interface StoredText {
  text: string;
  /** The version that the next save is based on. */
  base: TextVersion;
  /** The conflict that holds the text, if the file had changed in the meantime. */
  conflictId?: string;
}

export class SaveRejected extends UserError {
  readonly code: ErrorCode;

  constructor(error: Schemas['ItemError']) {
    super(describeError(error, error.detail));
    this.code = error.code;
  }
}

interface Attempt {
  text: string;
  form: FormData;
  idempotencyKey: string;
}

/**
 * Closes a conflict whose text a later save has superseded. That text becomes an older version of
 * the file. A failure only leaves the conflict open, so the save still counts.
 */
async function closeConflict(id: string): Promise<void> {
  const params = { path: { id }, query: { resolution: 'SERVER_WINS' as const } };
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  await api.POST('/api/v1/sync/conflicts/{id}/resolve', { params, signal }).catch(() => {});
}

/** Saves successive texts of one file, each based on the version before it. */
export class Saver {
  /** An attempt that the server may have applied without the app learning of it. */
  private unconfirmed?: Attempt;
  /** The conflict that holds the stored text. */
  private conflictId?: string;
  private storedText: string;

  constructor(
    private base: TextVersion,
    private readonly onStored: (stored: StoredText) => void,
  ) {
    this.storedText = base.text;
  }

  get isUnconfirmed(): boolean {
    return this.unconfirmed !== undefined;
  }

  /**
   * An unconfirmed attempt is repeated first, under its key. Otherwise the user's own earlier save
   * would look like a colleague's, and the same text could become a second conflict.
   */
  async save(text: string, bytes: Uint8Array<ArrayBuffer>): Promise<void> {
    if (this.unconfirmed) await this.send(this.unconfirmed);
    if (text !== this.storedText) await this.send(this.prepare(text, bytes));
  }

  /** Continues from a newer version, and leaves a conflict of the earlier text as it is. */
  rebase(base: TextVersion): void {
    this.base = base;
    this.report(base.text, undefined);
  }

  /** Saves a text that includes a newer version, and closes the conflict of the earlier text. */
  async saveMerged(base: TextVersion, text: string, bytes: () => Uint8Array<ArrayBuffer>) {
    this.base = base;
    this.report(base.text, this.conflictId);
    if (text === base.text) await this.supersede(text, undefined);
    else await this.send(this.prepare(text, bytes()));
  }

  private report(text: string, conflictId: string | undefined): void {
    this.storedText = text;
    this.conflictId = conflictId;
    this.onStored({ text, base: this.base, conflictId });
  }

  private async supersede(text: string, conflictId: string | undefined): Promise<void> {
    if (this.conflictId && this.conflictId !== conflictId) await closeConflict(this.conflictId);
    this.report(text, conflictId);
    void refreshFiles();
  }

  private prepare(text: string, bytes: Uint8Array<ArrayBuffer>): Attempt {
    const { file } = this.base;
    const item: Schemas['BatchItem'] = {
      client_ref: '0',
      path: file.name,
      replace_file_id: file.id,
      base_version_id: file.version_id,
      client_modified_at: new Date().toISOString(),
      executable: file.executable,
    };
    const form = new FormData();
    form.append('items', JSON.stringify([item]));
    form.append('content', new Blob([bytes]));
    return { text, form, idempotencyKey: randomId() };
  }

  private async send(attempt: Attempt): Promise<void> {
    const shareId = this.base.file.share_id;
    const isRepeat = this.unconfirmed === attempt;
    this.unconfirmed = attempt;
    let result: Schemas['BatchResult'] | undefined;
    try {
      const response = await request(`${BASE}/api/v1/files/batch?share_id=${shareId}`, {
        method: 'POST',
        body: attempt.form,
        headers: { 'Idempotency-Key': attempt.idempotencyKey },
        signal: AbortSignal.timeout(TIMEOUT_MS),
      });
      [result] = ((await response.json()) as Schemas['BatchResults']).results;
    } catch (error) {
      if (!(error instanceof ApiError)) throw new ApiError(0);
      const isRefusal = !!error.code && !error.isTransient && error.status !== 500;
      // An expired sign-in says nothing about an earlier try of the same attempt.
      if (isRefusal && !(isRepeat && error.status === 401)) this.unconfirmed = undefined;
      throw error;
    }
    this.unconfirmed = undefined;
    if (result?.error) throw new SaveRejected(result.error);
    if (result?.status === 'replaced' && result.file)
      this.base = { file: result.file, text: attempt.text };
    else if (!result?.conflict) throw new ApiError(500);
    await this.supersede(attempt.text, result.conflict?.id);
  }
}
