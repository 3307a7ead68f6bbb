// An upload session from its start to its end. Each group of chunks is declared while earlier ones
// are sent, so a large file starts at once, and is never in memory as a whole.
import {
  ApiError,
  IntegrityError,
  NameConflictError,
  PermissionDeniedError,
  ScaiDriveError,
  VersionConflictError,
} from '../errors.js';
import { route } from '../places.js';
import { onAbort } from '../signals.js';
import { type Connection, type Transport, transportOf } from '../transport.js';
import type { DriveFile, Schemas, Written } from '../types.js';
import { BaseVersion, type Frame } from './base.js';
import { type Chunk, CHUNK_MIN, readGroups } from './chunker.js';
import { reporter, type SessionOptions } from './options.js';
import { isRefusal, Sender } from './sender.js';
import { sha256 } from './sha256.js';
import { type Content, type Source, toSource } from './source.js';

/** How long an aborted upload waits for the server, to free its session. */
const CLEAN_UP_MS = 5000;
const CANCEL_ATTEMPTS_MAX = 3;
/** A completion lists at most 1,000 chunks that the server has lost since they were sent. */
const COMPLETIONS_MAX = 5;

/** Where content goes, in the fields of `POST /uploads`. */
export type UploadTarget = Omit<
  Schemas['CreateUpload'],
  'file_size' | 'chunks' | 'chunk_size' | 'checksum_sha256'
>;

/** A resumed session is for other content or another destination. */
class StaleSession extends ScaiDriveError {
  override message = 'The upload session holds other chunks than those of this upload.';
}

const hasEnded = (error: unknown) =>
  error instanceof ApiError && ['NOT_FOUND', 'EXPIRED'].includes(error.code ?? '');

/** Ends a session that was kept for `resume`, and frees its share of the quota. */
export async function cancelUpload(connection: Connection, sessionId: string): Promise<void> {
  const transport = transportOf(connection);
  const retry = { attempts: Math.min(transport.options.retry.attempts, CANCEL_ATTEMPTS_MAX) };
  try {
    await transport.send('DELETE', route`/uploads/${sessionId}`, { retry });
  } catch (error) {
    if (!hasEnded(error)) throw error;
  }
}

/**
 * Like `upload` and `update`, but takes the destination in the API's own fields. With
 * `replace_file_id` and `base_version_id`, it sends only what differs from that version.
 */
export async function uploadTo(
  connection: Connection,
  content: Content,
  target: UploadTarget,
  options: SessionOptions = {},
): Promise<Written<DriveFile>> {
  const transport = transportOf(connection).with({ signal: options.signal });
  const source = toSource(content);
  const report = reporter(source.size, options);
  const isKept = !!(options.resume || options.onSession);
  const manifest = await baseManifest(transport, target, source);
  for (let resumed = options.resume || undefined; ; resumed = undefined) {
    const base = manifest && new BaseVersion(manifest, source.size);
    const session = new Session(transport, source, base, options, report);
    try {
      return await session.run(target, resumed, isKept);
    } catch (error) {
      const isInvalid = error instanceof ApiError && error.status === 422;
      const isStale = !!resumed && (error instanceof StaleSession || isInvalid || hasEnded(error));
      // The server keeps the content of a conflict, and has ended the session.
      const isConflict = error instanceof VersionConflictError;
      const isFinal = error instanceof NameConflictError || error instanceof IntegrityError;
      if (session.id && (isStale || isFinal || isConflict || !isKept)) {
        const briefly = transport.detached().with({ signal: AbortSignal.timeout(CLEAN_UP_MS) });
        // If this fails, the session expires.
        if (!isConflict) await cancelUpload(briefly, session.id).catch(() => {});
        await options.onSession?.(undefined);
      }
      if (!isStale) throw error;
    }
  }
}

/** Returns the chunks of the replaced version, if a delta against them can work. */
async function baseManifest(transport: Transport, target: UploadTarget, source: Source) {
  const { replace_file_id: file, base_version_id: version } = target;
  if (!file || !version || source.size <= CHUNK_MIN) return undefined;
  try {
    const path = route`/files/${file}/manifest`;
    const manifest = await transport.json<Schemas['Manifest']>('GET', path);
    // With another current version, the upload ends in a conflict.
    return manifest.version_id === version && !manifest.is_lost ? manifest : undefined;
  } catch (error) {
    if (isRefusal(error)) return undefined;
    throw error;
  }
}

/** Leaves out the share of a folder or file, which can move during the upload. */
function hashDestination(target: UploadTarget): Promise<string> {
  const { share_id, folder_id, file_name, replace_file_id, base_version_id } = target;
  const parent = !folder_id || folder_id === 'root' ? share_id : folder_id;
  const names = replace_file_id ? [replace_file_id, base_version_id] : [parent, file_name];
  return sha256(new TextEncoder().encode(names.join('/')));
}

class Session {
  id: string | undefined;
  #destination = '';
  /** The offset of each chunk so far, and that of the next one. */
  readonly #offsets = [0];
  /** How many chunks an earlier call has declared, and which of them the server lacks. */
  #earlier = { count: 0, missing: new Set<number>() };
  #done = 0;

  constructor(
    private readonly transport: Transport,
    private readonly source: Source,
    private readonly base: BaseVersion | undefined,
    private readonly options: SessionOptions,
    private readonly report: (done: number) => void,
  ) {}

  get #path(): string {
    return route`/uploads/${this.id ?? ''}`;
  }

  async run(target: UploadTarget, resumed: string | undefined, isKept: boolean) {
    const { source, options } = this;
    const signal = this.transport.options.signal ?? new AbortController().signal;
    const checksum = options.chunker ? undefined : source.createChecksum?.();
    const onChunk = (bytes: Uint8Array) => checksum?.update(bytes);
    const groups = options.chunker?.(source, signal) ?? readGroups(source, { signal, onChunk });
    let sender: Sender | undefined;
    try {
      this.report(0);
      this.#destination = await hashDestination(target);
      if (resumed) await this.#resume(resumed);
      else if (isKept || this.base || source.size === 0) await this.#open(target, []);
      for await (const chunks of groups) {
        const frames = this.#place(chunks);
        // Declaring the first group with the session saves a request, but `resume` cannot check it.
        const missing = new Set(
          this.id ? await this.#declare(chunks, frames) : await this.#open(target, chunks),
        );
        for (const { index, size } of frames) if (!missing.has(index)) this.#count(size);
        sender ??= new Sender(this.transport, this.#path, source, this.base, this.#count);
        await sender.add(frames.filter(({ index }) => missing.has(index)));
      }
      if (this.#offsets.length - 1 < this.#earlier.count) throw new StaleSession();
      await sender?.finish();
      const file = await this.#complete(checksum?.digest('hex'), sender);
      // A session that was completed earlier returns its file, even from the trash.
      if (resumed && file.is_deleted) throw new StaleSession();
      return file;
    } finally {
      sender?.stop();
    }
  }

  readonly #count = (bytes: number): void => {
    this.#done += bytes;
    this.report(Math.min(this.#done, this.source.size));
  };

  #place(chunks: Chunk[]): Frame[] {
    return chunks.map(({ size }) => {
      const [index, offset] = [this.#offsets.length - 1, this.#offsets.at(-1) ?? 0];
      this.#offsets.push(offset + size);
      return { index, offset, size };
    });
  }

  /** An abort lets an open request finish, because only its response names the session to free. */
  async #open(target: UploadTarget, chunks: Chunk[]): Promise<number[]> {
    const { signal, retry } = this.transport.options;
    signal?.throwIfAborted();
    const grace = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const unlink = onAbort(signal, () => {
      timer = setTimeout(() => grace.abort(signal?.reason), CLEAN_UP_MS);
    });
    try {
      const opened = await this.transport.detached().json<Schemas['Upload']>('POST', '/uploads', {
        body: { ...target, file_size: this.source.size, chunks },
        signal: grace.signal,
        beforeAttempt: () => signal?.throwIfAborted(),
        retry: { wait: (ms, _, error) => retry.wait(ms, signal, error) },
      });
      this.id = opened.session_id;
      await this.options.onSession?.(this.id);
      return opened.missing;
    } finally {
      unlink();
      clearTimeout(timer);
      signal?.throwIfAborted();
    }
  }

  async #resume(id: string): Promise<void> {
    this.id = id;
    try {
      const state = await this.transport.json<Schemas['UploadState']>('GET', this.#path);
      // Only a declaration can show that the session has the same destination.
      if (state.total_chunks === 0 && state.status === 'open') throw new StaleSession();
      this.#earlier = { count: state.total_chunks, missing: new Set(state.missing) };
    } catch (error) {
      // Without the scope `files:read`, the session's content is unknown.
      throw error instanceof PermissionDeniedError ? new StaleSession() : error;
    }
  }

  /**
   * Declares a group, and returns the indexes of its missing chunks.
   *
   * The idempotency key names the group's position and the destination. A resumed upload declares
   * every group again, and the server refuses a key with another body. So two contents are never
   * mixed.
   */
  async #declare(chunks: Chunk[], frames: Frame[]): Promise<number[]> {
    const first = frames[0]?.index ?? 0;
    const headers = { 'Idempotency-Key': `${this.id}-${first}-${this.#destination}` };
    const post = (path: string, body: object) =>
      this.transport.json<Schemas['DeclaredChunks']>('POST', this.#path + path, { body, headers });
    const segments = this.base?.compare(chunks, frames);
    let declared: Schemas['DeclaredChunks'] | undefined;
    try {
      if (segments?.some(({ base_count }) => base_count > 0))
        declared = await post('/delta/chunks', { segments });
    } catch (error) {
      // The base version may have been deleted. A refusal does not use up the key.
      if (!isRefusal(error)) throw error;
    }
    declared ??= await post('/chunks', { chunks });
    // With another destination, or after a day, the key is new and the chunks are added again.
    if (declared.total_chunks !== first + chunks.length) throw new StaleSession();
    if (first >= this.#earlier.count) return declared.missing;
    return frames.map(({ index }) => index).filter((index) => this.#earlier.missing.has(index));
  }

  async #complete(checksum: string | undefined, sender: Sender | undefined) {
    const { attributes, beforeCommit: beforeAttempt } = this.options;
    const body = { checksum_sha256: checksum, attributes };
    for (let attempt = 1; ; attempt++) {
      try {
        const options = { body, beforeAttempt, isRepeatable: true };
        const path = `${this.#path}/complete`;
        return await this.transport.json<Written<DriveFile>>('POST', path, options);
      } catch (error) {
        const missing = error instanceof ApiError ? error.details.missing : undefined;
        if (!missing || !sender || attempt === COMPLETIONS_MAX) throw error;
        const frames = missing.map((index) => {
          const [offset = 0, end = 0] = this.#offsets.slice(index, index + 2);
          return { index, offset, size: end - offset };
        });
        await sender.add(frames.filter(({ size }) => size > 0));
        await sender.finish();
      }
    }
  }
}
