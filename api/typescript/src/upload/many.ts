// Uploads of many files, where small ones share a request.
import {
  BatchError,
  ConflictError,
  errorFromResult,
  IntegrityError,
  localError,
  LockedError,
  NameConflictError,
  NotFoundError,
  PermissionDeniedError,
  QuotaExceededError,
  ScaiDriveError,
  ValidationError,
} from '../errors.js';
import { broadKey } from '../names.js';
import { currentShare, idOfKind, orDefault, route, split } from '../places.js';
import { Pool } from '../pool.js';
import { type Connection, type Transport, transportOf } from '../transport.js';
import type { AttributePatch, DriveFile, Ref, Schemas, Written } from '../types.js';
import { type BatchFile, postBatch } from './batch.js';
import type { Chunker } from './chunker.js';
import { concat } from './delta.js';
import { formatTime, type Progress, Tally, type TransferOptions } from './options.js';
import { uploadTo } from './session.js';
import { type Content, hasContent, hashPart, readInto, type Source, toSource } from './source.js';
import { Tree } from './tree.js';

const SMALL_FILE_BYTES = 4 << 20;
/** A larger new version gets a session, which sends only what differs. */
const SMALL_VERSION_BYTES = 1 << 20;
const REQUESTS_MAX = 4;
const REQUEST_BYTES = 4 << 20;
const REQUEST_FILES = 250;
/** The server takes 1 MiB of attributes in one request, and a character has up to 3 bytes. */
const REQUEST_JSON_LENGTH = 256 << 10;

/** A file for `uploadMany`. */
export interface Upload {
  content: Content;
  /** Relative to the folder, such as `2026/plan.txt`. */
  path: string;
  attributes?: AttributePatch;
  /** The default is the date of a `fileSource` or `File`. */
  clientModifiedAt?: Date;
  /** A file that gets the content as a new version, unless it has changed since. */
  replaces?: Written<DriveFile>;
}

/** A folder for `uploadMany` to create, even if no file is in it. */
export interface EmptyFolder {
  /** Ends with a slash, such as `2026/drafts/`. */
  path: `${string}/`;
  content?: undefined;
}

type Entry = Upload | EmptyFolder;

export interface UploadManyOptions extends TransferOptions {
  chunker?: Chunker;
}

/**
 * Stores files of any size, small ones in batches, and returns them by path.
 *
 * It creates missing folders, and replaces content only with `replaces`. A file that exists with
 * equal content counts as stored, so a call can be repeated. If single files fail, it stores the
 * others and then throws `BatchError`. Without `READ`, a file's `id` may be empty. Unless `uploads`
 * is an array, the `total` of the progress grows as it yields files.
 */
export async function uploadMany(
  connection: Connection,
  uploads: Iterable<Entry> | AsyncIterable<Entry>,
  folder?: Ref,
  options: UploadManyOptions = {},
): Promise<Map<string, Written<DriveFile>>> {
  const transport = transportOf(connection).with({ signal: options.signal });
  const { shareId, folderId } = await destinationOf(transport, folder);
  const tally = new Tally(options);
  const isArray = Array.isArray(uploads);
  if (isArray) for (const entry of uploads as Entry[]) tally.total += sizeOf(entry);
  async function* counted() {
    for await (const entry of uploads) {
      if (!isArray) tally.total += sizeOf(entry);
      yield entry;
    }
  }
  const batch = new Batch(transport, shareId, folderId, tally, options.chunker);
  const { files, errors } = await batch.run(counted());
  if (errors.size > 0) throw new BatchError(files, errors);
  return files;
}

/** Returns the ids of a folder or share to upload into, by default that of the token. */
export async function destinationOf(transport: Transport, folder: Ref | undefined) {
  const parent = await orDefault(transport, folder);
  const { folderId } = split(parent);
  const shareId = await currentShare(transport, parent).catch((error) => {
    const known = typeof parent === 'object' && parent.share_id;
    if (error instanceof PermissionDeniedError && known) return known;
    throw error;
  });
  return { shareId, folderId };
}

/** Returns whether a file goes into a batch. */
export function isSmall(size: number, replaces?: Upload['replaces']): boolean {
  return size <= (replaces ? SMALL_VERSION_BYTES : SMALL_FILE_BYTES);
}

/** A source can throw anything. Only a failure that affects all files ends the call. */
export function affectsAll(error: unknown): boolean {
  const ofOneFile = [
    ConflictError,
    IntegrityError,
    LockedError,
    NotFoundError,
    PermissionDeniedError,
    QuotaExceededError,
    ValidationError,
  ];
  return error instanceof ScaiDriveError && !ofOneFile.some((kind) => error instanceof kind);
}

function sizeOf(entry: Entry): number {
  const { size, byteLength } = (entry?.content ?? {}) as { size?: number; byteLength?: number };
  return size ?? byteLength ?? 0;
}

function namesOf(path: string): string[] {
  const names = path.split('/');
  if (!names.some((name) => /^\.{0,2}$/.test(name))) return names;
  throw new TypeError('the path must be relative, without empty names, `.` or `..`');
}

function checkEntry({ path, attributes, replaces }: Upload): void {
  namesOf(path);
  if (replaces && idOfKind(replaces, 'file') && !replaces.version_id)
    throw new TypeError('`replaces` must be a file with its `version_id`');
  // JSON would turn these into `null`, which removes the attribute.
  const isLost = (value: unknown) => typeof value === 'number' && !Number.isFinite(value);
  if (
    Object.values(attributes ?? {})
      .flat()
      .some(isLost)
  )
    throw new TypeError('an attribute has a number that JSON cannot hold');
}

/** Returns the fields that a batch and a session have in common. */
function fieldsOf({ clientModifiedAt, replaces }: Upload, source: Source) {
  return {
    client_modified_at: formatTime(clientModifiedAt, source),
    executable: source.executable,
    replace_file_id: replaces?.id,
    base_version_id: replaces?.version_id,
  };
}

/** Node.js sends one array much faster than a blob of many parts. */
function joinParts(parts: BlobPart[]): Uint8Array {
  const encoder = new TextEncoder();
  return concat(
    parts.map((it) => (typeof it === 'string' ? encoder.encode(it) : (it as Uint8Array))),
  );
}

/** A small file that waits for its request. */
interface Queued {
  file: BatchFile;
  checksum: string;
}

/** The state of one upload of many files. */
export class Batch {
  readonly #requests = new Pool(REQUESTS_MAX);
  readonly #transport: Transport;
  readonly #tree: Tree;
  readonly #files = new Map<string, Written<DriveFile>>();
  readonly #errors = new Map<string, Error>();
  readonly #paths = new Set<string>();
  /** Paths by their folded form. */
  readonly #spellings = new Map<string, string[]>();
  #queue = { files: [] as Queued[], bytes: 0, jsonLength: 0 };

  constructor(
    transport: Transport,
    private readonly shareId: string,
    private readonly folderId: string | undefined,
    private readonly tally: Tally,
    private readonly chunker?: Chunker,
  ) {
    this.#transport = transport.with({ signal: this.#requests.signal });
    this.#tree = new Tree(this.#transport, shareId);
  }

  /** Returns the stored files in the order of `uploads`, and the errors of single items. */
  async run(uploads: AsyncIterable<Entry>) {
    try {
      for await (const entry of uploads) {
        if (typeof entry?.path !== 'string')
          throw new TypeError('each upload must be an object with `content` and `path`');
        this.#transport.options.signal?.throwIfAborted();
        if (entry.content === undefined && entry.path.endsWith('/'))
          await this.#requests.add(() => this.#createFolder(entry.path));
        else await this.#take(entry as Upload);
        const { files, bytes, jsonLength } = this.#queue;
        const isFull = files.length >= REQUEST_FILES || bytes >= REQUEST_BYTES;
        if (isFull || jsonLength >= REQUEST_JSON_LENGTH) await this.#flush();
      }
      await this.#flush();
      await this.#requests.finish();
    } finally {
      // If the iterator has thrown, the batches that were sent are still stored.
      await this.#requests.finish().catch(() => {});
    }
    this.tally.add(0);
    const files = new Map<string, Written<DriveFile>>();
    for (const path of this.#paths) {
      const file = this.#files.get(path);
      if (file) files.set(path, file);
    }
    return { files, errors: this.#errors };
  }

  /** Records the failure of one item, or throws it if it affects all. */
  #fail(path: string, error: unknown): void {
    this.#transport.options.signal?.throwIfAborted();
    if (affectsAll(error)) throw error;
    this.#errors.set(path, error instanceof Error ? error : new Error(String(error)));
  }

  async #createFolder(path: string): Promise<void> {
    try {
      await this.#tree.ensurePath(this.folderId, namesOf(path.slice(0, -1)));
    } catch (error) {
      this.#fail(path, error);
    }
  }

  async #take(entry: Upload): Promise<void> {
    const { path } = entry;
    const key = broadKey(path);
    const twins = this.#spellings.get(key) ?? [];
    if (twins.length > 0) {
      await this.#flush();
      await this.#requests.finish();
    }
    const report = this.tally.part(sizeOf(entry));
    try {
      if (this.#paths.has(path))
        throw new TypeError('the path is repeated; only its first content was used');
      this.#paths.add(path);
      checkEntry(entry);
      await this.#requireDistinct(path, twins);
      this.#spellings.set(key, [...twins, path]);
      const source = toSource(entry.content);
      if (isSmall(source.size, entry.replaces)) return await this.#enqueue(entry, source);
      this.#files.set(path, await this.#uploadLarge(entry, source, ({ done }) => report(done)));
    } catch (error) {
      this.#fail(path, error);
    }
    report(Infinity);
  }

  /** Refuses a path that leads to a file which this call stored under another spelling. */
  async #requireDistinct(path: string, twins: string[]): Promise<void> {
    if (!twins.some((twin) => this.#files.has(twin))) return;
    const found = await this.#tree.lookUp(this.folderId, path);
    const twin = twins.find((it) => found && this.#files.get(it)?.id === found);
    if (twin === undefined) return;
    const cause = `The path differs from "${twin}" only in case or Unicode form.`;
    throw localError('NAME_CONFLICT', `${cause} Rename one of them.`);
  }

  async #enqueue(entry: Upload, source: Source): Promise<void> {
    const { path, attributes } = entry;
    const item = { path, folder_id: this.folderId, attributes, ...fieldsOf(entry, source) };
    const { length } = JSON.stringify(item);
    // This is a copy, so an iterator may fill the same buffer again.
    const content = new Uint8Array(source.size);
    await readInto(source, 0, content);
    const checksum = await hashPart(source, content);
    this.#queue.files.push({ file: { ...item, content }, checksum });
    this.#queue.bytes += source.size;
    this.#queue.jsonLength += length;
  }

  async #flush(): Promise<void> {
    const { files, bytes } = this.#queue;
    if (files.length === 0) return;
    this.#queue = { files: [], bytes: 0, jsonLength: 0 };
    const report = this.tally.part(bytes);
    await this.#requests.add(async () => {
      await this.#send(files, ({ done }) => report(done));
      report(bytes);
    });
  }

  async #send(queued: Queued[], onProgress: (progress: Progress) => void): Promise<void> {
    const files = queued.map(({ file }) => file);
    try {
      const { results, response } = await postBatch(
        this.#transport,
        this.shareId,
        files,
        { onProgress },
        joinParts,
      );
      const byRef = new Map(results.map((result) => [Number(result.client_ref), result]));
      queued.forEach((file, at) => this.#record(file, byRef.get(at), response));
    } catch (error) {
      if (!(error instanceof ValidationError)) throw error;
      // The server refuses a whole request that it cannot parse. Halving finds the cause.
      const half = files.length >> 1;
      if (half === 0) for (const { path } of files) this.#errors.set(path, error);
      else
        for (const part of [queued.slice(0, half), queued.slice(half)])
          await this.#send(part, onProgress);
    }
  }

  #record(
    { file: { path }, checksum }: Queued,
    result: Schemas['BatchResult'] | undefined,
    response: Response,
  ): void {
    if (!result) this.#errors.set(path, new ScaiDriveError('The server gave no result for it.'));
    else if (result.error) this.#errors.set(path, errorFromResult(result.error, response));
    else if (result.status === 'conflict')
      this.#errors.set(path, localError('VERSION_CONFLICT', 'The file has a newer version.'));
    else if ((result.file?.checksum_sha256 ?? checksum) !== checksum)
      this.#errors.set(path, new IntegrityError('The content arrived corrupt. Upload it again.'));
    else this.#files.set(path, result.file ?? { id: '' });
  }

  async #uploadLarge(
    entry: Upload,
    source: Source,
    onProgress: (progress: Progress) => void,
  ): Promise<Written<DriveFile>> {
    const transport = this.#transport;
    const parents = namesOf(entry.path);
    const file_name = parents.pop() ?? '';
    const target = { share_id: this.shareId, file_name, ...fieldsOf(entry, source) };
    const options = { attributes: entry.attributes, chunker: this.chunker, onProgress };
    if (entry.replaces) return uploadTo(transport, source, target, options);
    const folder_id = await this.#tree.ensurePath(this.folderId, parents);
    try {
      return await uploadTo(transport, source, { ...target, folder_id }, options);
    } catch (error) {
      if (!(error instanceof NameConflictError)) throw error;
      const id = await this.#tree.holderOf(folder_id, file_name);
      if (!id?.startsWith('fil_')) throw error;
      const path = route`/files/${id}/manifest`;
      const { chunks, version_id } = await transport.json<Schemas['Manifest']>('GET', path);
      if (!version_id || !(await hasContent(source, chunks, transport.options.signal))) throw error;
      // As in a batch, equal content only updates the time and the attributes.
      const same = { ...target, replace_file_id: id, base_version_id: version_id };
      return uploadTo(transport, source, same, options);
    }
  }
}
