// Sources for uploads from files and streams.
import { createHash } from 'node:crypto';
import {
  type BigIntStats,
  closeSync,
  constants,
  fstatSync,
  openSync,
  read,
  readSync,
} from 'node:fs';
import { type FileHandle, open, realpath, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { randomId } from '../transport.js';
import { changedError, type Source } from '../upload/source.js';
import { giveWay } from './turns.js';

/** Up to this size, content is read and written synchronously. */
export const SYNC_BYTES_MAX = 256 << 10;

const readAsync = promisify(read);
const createChecksum = () => createHash('sha256');

/** Returns a value that changes when a file is written or replaced. */
export function stampOf({ ino, size, mtimeNs }: BigIntStats): string {
  return `${ino}/${size}/${mtimeNs}`;
}

/** Like `stampOf`, but also shows a write after which the old date was set again. */
export const strictStampOf = (status: BigIntStats) => `${stampOf(status)}/${status.ctimeNs}`;

/** Returns a file's date in the API's whole milliseconds, rounded down. */
export function modifiedMsOf({ mtimeNs, mtimeMs }: BigIntStats): number {
  return Number(mtimeMs) - (mtimeNs < mtimeMs * 1_000_000n ? 1 : 0);
}

export function absolute(path: string | URL): string {
  if (path instanceof URL) return fileURLToPath(path);
  // An unset variable must not stand for the working directory.
  if (typeof path === 'string' && path !== '') return resolve(path);
  throw new TypeError('the local path must be a file URL, or a string that is not empty');
}

/** Reads into the start of `bytes` from an offset of a file, and returns how much it got. */
type ReadSome = (bytes: Uint8Array, offset: number) => number | Promise<number>;

async function readAt(readSome: ReadSome, offset: number, length: number, spare?: Uint8Array) {
  const bytes = spare ?? Buffer.allocUnsafeSlow(length);
  for (let done = 0; done < length;) {
    const count = await readSome(bytes.subarray(done), offset + done);
    if (count === 0) throw changedError();
    done += count;
  }
  return bytes;
}

function openToRead(path: string): number {
  try {
    // If a pipe has taken the file's place, opening it must not wait for a writer.
    return openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (error) {
    throw (error as NodeJS.ErrnoException).code === 'ENOENT' ? changedError(error) : error;
  }
}

/** Files such as those in `/proc` report a size of 0, although they have content. */
async function hidesItsSize(path: string): Promise<boolean> {
  const handle = await open(path);
  try {
    const { bytesRead } = await handle.read(Buffer.alloc(1), 0, 1, 0);
    return bytesRead > 0 && (await handle.stat()).size === 0;
  } finally {
    await handle.close();
  }
}

/**
 * Returns the content and the date that a file has now. If the file changes later, an upload of the
 * source throws `IntegrityError`. It holds no file open, so a program can have any number of them.
 */
export async function fileSource(path: string | URL): Promise<Source> {
  const status = await stat(path, { bigint: true });
  if (!status.isFile())
    throw new TypeError(
      `${String(path)} is not a regular file; use \`uploadFolder\` or \`streamSource\``,
    );
  const resolved = await realpath(path);
  if (status.size === 0n && (await hidesItsSize(resolved)))
    throw new TypeError(`${String(path)} does not report its size; use \`streamSource\``);
  return sourceOf(resolved, status);
}

/** Returns the content that a file had at the time of `status`. */
export function sourceOf(path: string, status: BigIntStats, stamp = stampOf): Source {
  const expected = stamp(status);
  const read = async (offset: number, length: number, spare?: Uint8Array) => {
    await giveWay();
    const fd = openToRead(path);
    try {
      const readSome: ReadSome =
        length <= SYNC_BYTES_MAX
          ? (bytes, at) => readSync(fd, bytes, 0, bytes.length, at)
          : async (bytes, at) => (await readAsync(fd, bytes, 0, bytes.length, at)).bytesRead;
      const bytes = await readAt(readSome, offset, length, spare);
      if (stamp(fstatSync(fd, { bigint: true })) !== expected) throw changedError();
      return bytes;
    } finally {
      closeSync(fd);
    }
  };
  const modifiedAt = new Date(modifiedMsOf(status));
  const executable = process.platform === 'win32' ? undefined : !!(status.mode & 0o100n);
  return { size: Number(status.size), read, createChecksum, modifiedAt, executable };
}

export interface SpooledSource extends Source {
  /** Frees the temporary file. */
  close(): Promise<void>;
}

type ByteStream = AsyncIterable<Uint8Array> | Iterable<Uint8Array> | ReadableStream<Uint8Array>;

/** An iterator does not show that it has been used. */
const usedIterators = new WeakSet<object>();

/** A paused Node.js stream may have been read and refilled with `unshift`, so it is accepted. */
function hasLostItsStart(stream: ByteStream): boolean {
  if (stream instanceof ReadableStream) return Readable.isDisturbed(stream as unknown as Readable);
  const { readableEnded, readableDidRead, readableFlowing } = stream as Partial<Readable>;
  return !!(readableEnded || (readableDidRead && readableFlowing)) || usedIterators.has(stream);
}

async function openUnnamedFile(): Promise<FileHandle> {
  const path = join(tmpdir(), `scaidrive-${randomId()}`);
  const handle = await open(path, 'wx+', 0o600);
  try {
    await rm(path);
    return handle;
  } catch (error) {
    await handle.close();
    throw error;
  }
}

/**
 * Copies a stream to a temporary file, because an upload needs the size before the content. Close
 * the source after the upload. The file has no name, so it does not outlive the process.
 */
export async function streamSource(stream: ByteStream): Promise<SpooledSource> {
  if (hasLostItsStart(stream)) throw new TypeError('the stream was already read; pass a new one');
  if ('next' in Object(stream)) usedIterators.add(stream);
  let handle: FileHandle | undefined;
  try {
    let size = 0;
    // Reading must start before the first `await`, or a flowing stream loses its data and errors.
    for await (const part of stream as AsyncIterable<unknown>) {
      if (!(part instanceof Uint8Array))
        throw new TypeError(`the stream must yield bytes, but yielded a ${typeof part}`);
      handle ??= await openUnnamedFile();
      await handle.writeFile(part);
      size += part.length;
    }
    const file = handle ?? (await openUnnamedFile());
    const readSome: ReadSome = async (bytes, at) =>
      (await file.read(bytes, 0, bytes.length, at)).bytesRead;
    const read: Source['read'] = (...range) => readAt(readSome, ...range);
    return { size, read, createChecksum, close: () => file.close() };
  } catch (error) {
    await handle?.close();
    throw error;
  }
}
