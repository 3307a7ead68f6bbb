// Describes chunks as literal bytes and blocks of the base version, as rsync does. The OpenAPI
// document gives the formats under `/uploads/{id}/delta`.
import { sha256Sync, viewOf } from './sha256.js';

export const BLOCK = 2048;
const MULTIPLIER = 0x9e3779b1;
const SIGNATURE_BYTES = 12;
const FILTER_BITS = 20;

/** Returns 32-bit little-endian numbers. */
export function pack(...numbers: number[]): Uint8Array {
  const bytes = new Uint8Array(4 * numbers.length);
  numbers.forEach((number, at) => viewOf(bytes).setUint32(4 * at, number, true));
  return bytes;
}

export function concat(parts: Uint8Array[]): Uint8Array<ArrayBuffer> {
  const whole = new Uint8Array(parts.reduce((size, part) => size + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}

/** Literal bytes, followed by consecutive blocks. */
interface Instruction {
  literal: Uint8Array;
  first: number;
  count: number;
}

/** Finds signed blocks of the base version at any offset of a chunk. */
export class DeltaEncoder {
  /** How many blocks `encode` has found. */
  matches = 0;
  /** Rules out most offsets faster than the set does. */
  readonly #filter = new Uint8Array(1 << FILTER_BITS);
  readonly #rolling = new Set<number>();
  /** Block numbers by strong hash. */
  readonly #blocks = new Map<string, number>();

  add(firstBlock: number, signatures: Uint8Array): void {
    const view = viewOf(signatures);
    for (let at = 0; at + SIGNATURE_BYTES <= signatures.length; at += SIGNATURE_BYTES) {
      const rolling = view.getInt32(at, true);
      this.#filter[rolling >>> (32 - FILTER_BITS)] = 1;
      this.#rolling.add(rolling);
      const strong = `${view.getInt32(at + 4)},${view.getInt32(at + 8)}`;
      this.#blocks.set(strong, firstBlock + at / SIGNATURE_BYTES);
    }
  }

  /** Returns the parts of the frame of the chunk with this index. */
  encode(index: number, content: Uint8Array): Uint8Array[] {
    const instructions: Instruction[] = [];
    let done = 0;
    for (let found; (found = this.#find(content, done)); done = found.offset + BLOCK) {
      const { offset, block } = found;
      const last = instructions.at(-1);
      if (last && offset === done && block === last.first + last.count) last.count += 1;
      else instructions.push({ literal: content.subarray(done, offset), first: block, count: 1 });
      this.matches += 1;
    }
    if (done < content.length)
      instructions.push({ literal: content.subarray(done), first: 0, count: 0 });
    const parts = instructions.flatMap(({ literal, first, count }) => [
      pack(literal.length, count, first % 2 ** 32, Math.floor(first / 2 ** 32)),
      literal,
    ]);
    return [pack(index, content.length), ...parts];
  }

  /** Returns the first signed block at or after `start`. */
  #find(content: Uint8Array, start: number): { offset: number; block: number } | undefined {
    if (start + BLOCK > content.length) return undefined;
    const filter = this.#filter;
    let hash = 0;
    // The factor of a byte when it leaves the block.
    let leaving = 1;
    for (let at = start; at < start + BLOCK; at++) {
      hash = (Math.imul(hash, MULTIPLIER) + (content[at] as number)) | 0;
      leaving = Math.imul(leaving, MULTIPLIER);
    }
    for (let offset = start; ; offset++) {
      if (filter[hash >>> (32 - FILTER_BITS)] && this.#rolling.has(hash)) {
        const digest = viewOf(sha256Sync(content.subarray(offset, offset + BLOCK)));
        const block = this.#blocks.get(`${digest.getInt32(0)},${digest.getInt32(4)}`);
        if (block !== undefined) return { offset, block };
      }
      if (offset + BLOCK === content.length) return undefined;
      const left = Math.imul(content[offset] as number, leaving);
      hash = (Math.imul(hash, MULTIPLIER) + (content[offset + BLOCK] as number) - left) | 0;
    }
  }
}
