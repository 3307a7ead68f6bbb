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
import { currentShare, orDefault, route, split } from '../places.js';
import { type Connection, type Transport, transportOf } from '../transport.js';
import type { AttributePatch, DriveFile, Ref, Schemas, Written } from '../types.js';
import { type BatchFile, postBatch } from './batch.js';
import type { Chunker } from './chunker.js';
import { formatTime, type Progress, type TransferOptions } from './options.js';
import { uploadTo } from './session.js';
import { type Content, hasContent, type Source, toSource } from './source.js';
import { Tree } from './tree.js';

const SMALL_FILE_BYTES = 4 << 20;
const REQUEST_BYTES = 8 << 20;
const REQUEST_FILES = 250;
/** The server takes 1 MiB of attributes in one request, and a character has up to 3 bytes. */
const REQUEST_JSON_LENGTH = 256 << 10;

/** A file for `uploadMany`. */
export interface Upload {
  content: Content;
  /** Relative to the folder, such as `2026/plan.txt`. */
  path: string;
  attributes?: AttributePatch;
  clientModifiedAt?: Date;
}

export interface UploadManyOptions extends TransferOptions {
  chunker?: Chunker;
}

/**
 * Stores files of any size, small ones in batches, and returns them by path.
 *
 * It creates missing folders and replaces no content. A file that exists with equal content counts
 * as stored, so a call can be repeated. If single files fail, it stores the others and then throws
 * `BatchError`. Without `READ`, a file's `id` may be empty. Unless `uploads` is an array, the
 * `total` of the progress grows as it yields files.
 */
export async function uploadMany(
  connection: Connection,
  uploads: Iterable<Upload> | AsyncIterable<Upload>,
  folder?: Ref,
  options: UploadManyOptions = {},
): Promise<Map<string, Written<DriveFile>>> {
  const transport = transportOf(connection).with({ signal: options.signal });
  const parent = await orDefault(transport, folder);
  const shareId = await currentShare(transport, parent).catch((error) => {
    const known = typeof parent === 'object' && parent.share_id;
    if (error instanceof PermissionDeniedError && known) return known;
    throw error;
  });
  return new Batch(transport, shareId, split(parent).folderId, options).run(uploads);
}

/** A source can throw anything. Only a failure that affects all files ends the call. */
function affectsAll(error: unknown): boolean {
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

/** Returns a key that is equal for paths which a share may treat as one. */
function fold(path: string): string {
  return path.normalize('NFD').toLowerCase().toUpperCase().normalize('NFD');
}

function sizeOf(entry: Upload): number {
  const { size, byteLength } = (entry?.content ?? {}) as { size?: number; byteLength?: number };
  return size ?? byteLength ?? 0;
}

function checkEntry({ path, attributes }: Upload): void {
  if (path.split('/').some((name) => /^\.{0,2}$/.test(name)))
    throw new TypeError('the path must be relative, without empty names, `.` or `..`');
  // JSON would turn these into `null`, which removes the attribute.
  const isLost = (value: unknown) => typeof value === 'number' && !Number.isFinite(value);
  if (
    Object.values(attributes ?? {})
      .flat()
      .some(isLost)
  )
    throw new TypeError('an attribute has a number that JSON cannot hold');
}

/** The state of one call of `uploadMany`. */
class Batch {
  readonly #tree: Tree;
  readonly #files = new Map<string, Written<DriveFile>>();
  readonly #errors = new Map<string, Error>();
  readonly #paths = new Set<string>();
  /** Paths by their folded form. */
  readonly #spellings = new Map<string, string[]>();
  #queue = { files: [] as BatchFile[], bytes: 0, jsonLength: 0 };
  /** The bytes of the files that are stored or have failed, and of all that are known. */
  readonly #progress = { done: 0, total: 0 };
  #reported = -1;

  constructor(
    private readonly transport: Transport,
    private readonly shareId: string,
    private readonly folderId: string | undefined,
    private readonly options: UploadManyOptions,
  ) {
    this.#tree = new Tree(transport, shareId);
  }

  async run(uploads: Iterable<Upload> | AsyncIterable<Upload>) {
    const isArray = Array.isArray(uploads);
    if (isArray) for (const entry of uploads as Upload[]) this.#progress.total += sizeOf(entry);
    for await (const entry of uploads) {
      if (typeof entry?.path !== 'string')
        throw new TypeError('each upload must be an object with `content` and `path`');
      if (!isArray) this.#progress.total += sizeOf(entry);
      await this.#take(entry);
      const { files, bytes, jsonLength } = this.#queue;
      const isFull = files.length >= REQUEST_FILES || bytes >= REQUEST_BYTES;
      if (isFull || jsonLength >= REQUEST_JSON_LENGTH) await this.#flush();
    }
    await this.#flush();
    const files = new Map<string, Written<DriveFile>>();
    for (const path of this.#paths) {
      const file = this.#files.get(path);
      if (file) files.set(path, file);
    }
    if (this.#errors.size > 0) throw new BatchError(files, this.#errors);
    return files;
  }

  /** Reports the finished files, and the part of the current request that was sent. */
  readonly #report = (current?: Progress): void => {
    const done = this.#progress.done + (current?.done ?? 0);
    if (done <= this.#reported) return;
    this.#reported = done;
    this.options.onProgress?.({ done, total: this.#progress.total });
  };

  async #take(entry: Upload): Promise<void> {
    const { path } = entry;
    const { signal } = this.transport.options;
    signal?.throwIfAborted();
    const twins = this.#spellings.get(fold(path)) ?? [];
    if (twins.length > 0) await this.#flush();
    try {
      if (this.#paths.has(path))
        throw new TypeError('the path is repeated; only its first content was used');
      this.#paths.add(path);
      checkEntry(entry);
      await this.#requireDistinct(path, twins);
      this.#spellings.set(fold(path), [...twins, path]);
      const source = toSource(entry.content);
      if (source.size <= SMALL_FILE_BYTES) return await this.#enqueue(entry, source);
      this.#files.set(path, await this.#uploadLarge(entry, source));
    } catch (error) {
      signal?.throwIfAborted();
      if (affectsAll(error)) throw error;
      this.#errors.set(path, error instanceof Error ? error : new Error(String(error)));
    }
    this.#progress.done += sizeOf(entry);
    this.#report();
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

  async #enqueue({ path, attributes, clientModifiedAt }: Upload, source: Source): Promise<void> {
    const client_modified_at = formatTime(clientModifiedAt);
    const item = { path, folder_id: this.folderId, attributes, client_modified_at };
    const { length } = JSON.stringify(item);
    // The blob is a copy, so an iterator may fill the same buffer again.
    const content = new Blob([(await source.read(0, source.size)) as BlobPart]);
    this.#queue.files.push({ ...item, content });
    this.#queue.bytes += source.size;
    this.#queue.jsonLength += length;
  }

  async #flush(): Promise<void> {
    const { files, bytes } = this.#queue;
    this.#queue = { files: [], bytes: 0, jsonLength: 0 };
    if (files.length > 0) await this.#send(files);
    this.#progress.done += bytes;
    this.#report();
  }

  async #send(files: BatchFile[]): Promise<void> {
    try {
      const options = { onProgress: this.#report };
      const { results, response } = await postBatch(this.transport, this.shareId, files, options);
      for (const { client_ref, file, error } of results) {
        const { path } = files[Number(client_ref)] as BatchFile;
        if (error) this.#errors.set(path, errorFromResult(error, response));
        else this.#files.set(path, file ?? { id: '' });
      }
    } catch (error) {
      if (!(error instanceof ValidationError)) throw error;
      // The server refuses a whole request that it cannot parse. Halving finds the cause.
      const half = files.length >> 1;
      if (half === 0) for (const { path } of files) this.#errors.set(path, error);
      else for (const part of [files.slice(0, half), files.slice(half)]) await this.#send(part);
    }
  }

  async #uploadLarge(entry: Upload, source: Source): Promise<Written<DriveFile>> {
    const { transport, shareId: share_id } = this;
    const parents = entry.path.split('/');
    const file_name = parents.pop() ?? '';
    const target = { share_id, file_name, client_modified_at: formatTime(entry.clientModifiedAt) };
    let folder_id = this.folderId;
    for (const name of parents) folder_id = await this.#tree.ensureFolder(folder_id, name);
    const { attributes } = entry;
    const options = { attributes, chunker: this.options.chunker, onProgress: this.#report };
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
