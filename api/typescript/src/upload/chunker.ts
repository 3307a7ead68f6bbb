// FastCDC 2020 with the server's parameters. Clients that cut alike share their chunks.
import type { Schemas } from '../types.js';
import { type Gear, gearTable } from './gear.js';
import { viewOf } from './sha256.js';
import { hashPart, type Source } from './source.js';

export type Chunk = Schemas['DeclaredChunk'];

/** Yields the chunks of a source in groups. Equal content must give equal groups. */
export type Chunker = (source: Source, signal: AbortSignal) => AsyncIterable<Chunk[]>;

/** With the chunk that crosses its end, a group fits into one request. */
const GROUP_BYTES = 15 << 20;
/** Larger reads raise the peak memory of Node.js. A browser reads a blob faster in whole groups. */
const BLOCK_BYTES = GROUP_BYTES / 5;
export const CHUNK_MIN = 64 << 10;
const CHUNK_AVERAGE = 256 << 10;
export const CHUNK_MAX = 1 << 20;
/** The masks before and after the average size, as their bits 32 to 47 and 0 to 31. */
const STRICT = { high: 0xd917, low: 0x07537000 };
const RELAXED = { high: 0xd907, low: 0x03537000 };
/** The masks use 48 bits of the hash, and so depend on the last 48 bytes only. */
const WINDOW = 48;

/** Returns the upper half of the rolling hash after the byte at `last`. */
function highHash(gear: Gear, bytes: Uint8Array, last: number): number {
  let high = 0;
  let low = 0;
  for (let at = Math.max(CHUNK_MIN, last - WINDOW + 1); at <= last; at++) {
    const byte = bytes[at] as number;
    const sum = low * 2 + ((gear.low[byte] as number) >>> 0);
    high = ((high << 1) + (gear.high[byte] as number) + Math.floor(sum / 2 ** 32)) | 0;
    low = sum >>> 0;
  }
  return high;
}

/**
 * Returns the first offset from `start` at which the lower half of the hash matches a mask, or
 * `limit`. It skips four bytes in each step until they hold a match.
 */
function findCandidate(
  table: Int32Array,
  view: DataView,
  start: number,
  limit: number,
  mask: number,
) {
  // Each `| 0` lets the compiler keep a number in an integer register.
  const lastWord = (limit - 4) | 0;
  const bits = mask | 0;
  let hash = 0;
  // The lower half depends on the last 32 bytes only.
  let at = Math.max(CHUNK_MIN, start - 32) | 0;
  for (; at < start; at++) hash = ((hash << 1) + (table[view.getUint8(at)] as number)) | 0;
  for (; at <= lastWord; at = (at + 4) | 0) {
    const word = view.getInt32(at, true);
    let next = ((hash << 1) + (table[word & 255] as number)) | 0;
    if ((next & bits) === 0) break;
    next = ((next << 1) + (table[(word >>> 8) & 255] as number)) | 0;
    if ((next & bits) === 0) break;
    next = ((next << 1) + (table[(word >>> 16) & 255] as number)) | 0;
    if ((next & bits) === 0) break;
    next = ((next << 1) + (table[word >>> 24] as number)) | 0;
    if ((next & bits) === 0) break;
    hash = next;
  }
  for (; at < limit; at++) {
    hash = ((hash << 1) + (table[view.getUint8(at)] as number)) | 0;
    if ((hash & mask) === 0) return at;
  }
  return limit;
}

/**
 * Returns the length of the chunk at the start of `bytes`, which must hold `CHUNK_MAX` bytes or
 * the rest of the file.
 *
 * JavaScript has no fast 64-bit integers. The search rolls only the lower half of the hash, and the
 * upper half is computed where the lower one matches.
 */
export function chunkLength(bytes: Uint8Array): number {
  const gear = gearTable();
  const view = viewOf(bytes);
  const length = Math.min(bytes.length, CHUNK_MAX);
  // The algorithm walks pairs of bytes, so it never tests an odd last byte.
  const end = length & ~1;
  let at = CHUNK_MIN;
  for (const [{ high, low }, limit] of [
    [STRICT, Math.min(CHUNK_AVERAGE, end)],
    [RELAXED, end],
  ] as const) {
    while (at < limit && (at = findCandidate(gear.low, view, at, limit, low)) < limit) {
      if ((highHash(gear, bytes, at) & high) === 0) return at;
      at++;
    }
  }
  return length;
}

export interface GroupOptions {
  signal?: AbortSignal;
  /** Receives the bytes of each chunk, in order. */
  onChunk?: (bytes: Uint8Array) => unknown;
  /** How much is read at once: at least `CHUNK_MAX`. */
  blockBytes?: number;
  /** A multiple of `blockBytes`. */
  groupBytes?: number;
}

/**
 * Yields the chunks that start in each group. The next block is read while one is cut and hashed,
 * so two blocks are in use at a time.
 */
export async function* readGroups(
  source: Source,
  options: GroupOptions = {},
): AsyncGenerator<Chunk[], undefined> {
  const { signal, onChunk, groupBytes = GROUP_BYTES } = options;
  const { blockBytes = source.blob ? GROUP_BYTES : BLOCK_BYTES } = options;
  if (source.size === 0) return;
  // Reads overlap by the largest chunk, so that none has to wait for a boundary.
  const spares: Uint8Array[] = [];
  const readBlock = (start: number) => {
    const length = Math.min(blockBytes + CHUNK_MAX, source.size - start);
    const turn = (start / blockBytes) % 2;
    const spare = source.blob ? undefined : (spares[turn] ??= new Uint8Array(length));
    const pending = source.read(start, length, spare?.subarray(0, length));
    // A failure is thrown when the block is needed.
    pending.catch(() => {});
    return pending;
  };
  const chunks: Chunk[] = [];
  let next = readBlock(0);
  for (let start = 0, offset = 0; offset < source.size; start += blockBytes) {
    const bytes = await next;
    const end = Math.min(start + blockBytes, source.size);
    if (end < source.size) next = readBlock(end);
    while (offset < end) {
      signal?.throwIfAborted();
      const rest = bytes.subarray(offset - start);
      const content = rest.subarray(0, chunkLength(rest));
      const hash = hashPart(source, content);
      onChunk?.(content);
      // Waiting for each hash also lets this thread do its other work.
      chunks.push({ sha256: await hash, size: content.length });
      offset += content.length;
    }
    if (end % groupBytes === 0 || offset === source.size) yield chunks.splice(0);
  }
}

/** Splits chunks into runs that have no gaps. */
export function adjacentRuns<T extends { offset: number; size: number }>(chunks: T[]): T[][] {
  const runs: T[][] = [];
  let end: number | undefined;
  for (const chunk of chunks) {
    if (chunk.offset !== end) runs.push([]);
    runs.at(-1)?.push(chunk);
    end = chunk.offset + chunk.size;
  }
  return runs;
}
