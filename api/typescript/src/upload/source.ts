// The content of an upload, behind one interface that reads any part of it again.
import { IntegrityError } from '../errors.js';
import type { Schemas } from '../types.js';
import { sha256 } from './sha256.js';

/** Content of a known size. An upload reads each part once to hash it, and once to send it. */
export interface Source {
  readonly size: number;
  /**
   * Returns exactly `length` bytes. Calls may overlap. To save an allocation, it may fill and
   * return `spare`, which has that length.
   */
  read(offset: number, length: number, spare?: Uint8Array): Promise<Uint8Array>;
  /** The same content. A browser sends its slices without loading them into the page's memory. */
  readonly blob?: Blob;
  /** When the content was last changed. An upload stores it, unless it has `clientModifiedAt`. */
  readonly modifiedAt?: Date;
  /** The Unix executable bit, which `upload` and `uploadMany` store. */
  readonly executable?: boolean;
  /** Starts a SHA-256. It hashes the chunks, and the whole content, which the server verifies. */
  createChecksum?(): { update(bytes: Uint8Array): unknown; digest(encoding: 'hex'): string };
}

/**
 * A `File` is a `Blob`. For a file on disk, use `fileSource` of `scaidrive/node`: on Node.js 20,
 * `fs.openAsBlob` truncates files of 4 GiB and more.
 */
export type Content = Blob | ArrayBuffer | ArrayBufferView | Source;

export function changedError(cause?: unknown): IntegrityError {
  const message = 'The content changed or became unreadable during the upload. Try again.';
  return new IntegrityError(message, { cause });
}

function ofBlob(blob: Blob): Source {
  const read = async (offset: number, length: number) => {
    try {
      return new Uint8Array(await blob.slice(offset, offset + length).arrayBuffer());
    } catch (cause) {
      throw changedError(cause);
    }
  };
  const { lastModified } = blob as { lastModified?: number };
  const modifiedAt = lastModified === undefined ? undefined : new Date(lastModified);
  return { size: blob.size, blob, read, modifiedAt };
}

function ofBytes(bytes: Uint8Array): Source {
  return {
    size: bytes.length,
    read: (offset, length) => Promise.resolve(bytes.subarray(offset, offset + length)),
  };
}

function adviceFor(content: unknown): string {
  if (typeof content === 'string' || content instanceof URL)
    return 'for text pass `new Blob([text])`, and for a path `await fileSource(path)`';
  if (content instanceof Promise) return '`await` it first';
  if (content instanceof ReadableStream || Symbol.asyncIterator in Object(content))
    return 'for a stream pass `await streamSource(stream)`, or read it into a Blob';
  return 'a source needs `size` and `read(offset, length)`';
}

function adapt(content: Content): Source {
  if (content instanceof Blob) return ofBlob(content);
  if (content instanceof ArrayBuffer) return ofBytes(new Uint8Array(content));
  if (ArrayBuffer.isView(content))
    return ofBytes(new Uint8Array(content.buffer, content.byteOffset, content.byteLength));
  const { size } = (content as Partial<Source> | undefined) ?? {};
  if (Number.isSafeInteger(size) && content.size >= 0 && typeof content.read === 'function')
    return content;
  throw new TypeError(`the content must be a Blob, bytes or a source; ${adviceFor(content)}`);
}

/** Returns a source that throws instead of returning too few or too many bytes. */
export function toSource(content: Content): Source {
  const source = adapt(content);
  const read = async (offset: number, length: number, spare?: Uint8Array) => {
    const bytes = await source.read(offset, length, spare);
    if (!(bytes instanceof Uint8Array)) throw new TypeError('`read` must return a Uint8Array');
    if (bytes.length !== length) throw changedError();
    return bytes;
  };
  const createChecksum = source.createChecksum?.bind(source);
  const { size, blob, modifiedAt, executable } = source;
  return { size, blob, read, createChecksum, modifiedAt, executable };
}

/** Fills `target` with the bytes from `offset`. */
export async function readInto(source: Source, offset: number, target: Uint8Array): Promise<void> {
  const bytes = await source.read(offset, target.length, target);
  if (bytes !== target) target.set(bytes);
}

/** Returns the SHA-256 of bytes of a source. Its own function needs no copy of them. */
export function hashPart(source: Source, bytes: Uint8Array): string | Promise<string> {
  const hash = source.createChecksum?.();
  hash?.update(bytes);
  return hash?.digest('hex') ?? sha256(bytes);
}

/** Returns whether the content is that of a manifest's chunks. It sends nothing. */
export async function hasContent(
  content: Content,
  chunks: Schemas['ManifestChunk'][],
  signal?: AbortSignal,
): Promise<boolean> {
  const source = toSource(content);
  if (chunks.reduce((sum, { size }) => sum + size, 0) !== source.size) return false;
  for (const chunk of chunks) {
    signal?.throwIfAborted();
    const bytes = await source.read(chunk.offset, chunk.size);
    if ((await hashPart(source, bytes)) !== chunk.sha256) return false;
  }
  return true;
}
