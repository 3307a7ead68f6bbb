// Compares new content with the version that it replaces, one group of chunks at a time.
import type { Schemas } from '../types.js';
import { type Chunk, CHUNK_MAX } from './chunker.js';
import { BLOCK } from './delta.js';

type OldChunk = Schemas['ManifestChunk'];

/** A chunk's place in the new content. */
export interface Frame {
  index: number;
  offset: number;
  size: number;
  /** For a changed chunk: what to add to its offset to get its probable former one. */
  shifts?: number[];
  /** For a changed chunk: it touches an unchanged one. */
  isEdge?: boolean;
}

/** After this many bytes without a known block, only the edges of a change are searched. */
const UNMATCHED_BYTES_MAX = 16 << 20;

export class BaseVersion {
  readonly #chunks: OldChunk[];
  readonly #byHash: Map<string, number>;
  /** The hashes that the new content has so far. Their chunks hold no edited bytes. */
  readonly #kept = new Set<string>();
  /** How far the end of the content has moved. */
  readonly #endShift: number;
  /** How far the last unchanged chunk has moved. */
  #shift = 0;
  /** The index in the base version of the previous chunk, if that is unchanged. */
  #previous: number | undefined = -1;
  #unmatchedBytes = 0;

  constructor({ chunks, size }: Schemas['Manifest'], newSize: number) {
    this.#chunks = chunks;
    this.#byHash = new Map(chunks.map(({ sha256 }, index) => [sha256, index]));
    this.#endShift = size - newSize;
  }

  /** Returns the next group as runs of the base version, and completes its changed frames. */
  compare(chunks: Chunk[], frames: Frame[]): Schemas['DeltaSegment'][] {
    const segments: Required<Schemas['DeltaSegment']>[] = [];
    let changed: Frame[] = [];
    const settle = (nextShift: number) => {
      for (const frame of changed) frame.shifts = [this.#shift, nextShift];
      changed = [];
    };
    chunks.forEach((chunk, at) => {
      const [frame, last] = [frames[at] as Frame, segments.at(-1)];
      // Repeated content has many equal chunks. The next one continues the run.
      const next = (this.#previous ?? -1) + 1;
      const old =
        this.#chunks[next]?.sha256 === chunk.sha256 ? next : this.#byHash.get(chunk.sha256);
      if (old === undefined) {
        frame.isEdge = this.#previous !== undefined;
        changed.push(frame);
        if (last) last.chunks.push(chunk);
        else segments.push({ base_index: 0, base_count: 0, chunks: [chunk] });
      } else {
        const shift = (this.#chunks[old] as OldChunk).offset - frame.offset;
        const edge = changed.at(-1);
        if (edge) edge.isEdge = true;
        settle(shift);
        this.#shift = shift;
        this.#kept.add(chunk.sha256);
        if (last?.chunks.length === 0 && old === last.base_index + last.base_count)
          last.base_count += 1;
        else segments.push({ base_index: old, base_count: 1, chunks: [] });
      }
      this.#previous = old;
    });
    settle(this.#endShift);
    return segments;
  }

  /** Returns the blocks of the replaced chunks near the former positions of these frames. */
  blocksNear(frames: Frame[]): { first: number; end: number }[] {
    const nearby = new Set<OldChunk>();
    for (const { offset, size, shifts = [], isEdge } of frames) {
      if (!isEdge && this.#unmatchedBytes >= UNMATCHED_BYTES_MAX) continue;
      for (const start of shifts.map((shift) => offset + shift)) {
        for (let index = this.#indexAt(start - CHUNK_MAX); ; index++) {
          const old = this.#chunks[index];
          if (!old || old.offset >= start + size + CHUNK_MAX) break;
          if (!this.#kept.has(old.sha256)) nearby.add(old);
        }
      }
    }
    const spans: { start: number; end: number }[] = [];
    for (const { offset, size } of [...nearby].sort((one, other) => one.offset - other.offset)) {
      const last = spans.at(-1);
      if (last?.end === offset) last.end += size;
      else spans.push({ start: offset, end: offset + size });
    }
    return spans
      .map(({ start, end }) => ({ first: Math.ceil(start / BLOCK), end: Math.floor(end / BLOCK) }))
      .filter(({ first, end }) => first < end);
  }

  /** Records how many blocks a search of `bytes` has found. */
  recordSearch(bytes: number, matches: number): void {
    this.#unmatchedBytes = matches > 0 ? 0 : this.#unmatchedBytes + bytes;
  }

  /** Returns the index of the first chunk that ends after an offset. */
  #indexAt(offset: number): number {
    let [low, high] = [0, this.#chunks.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const old = this.#chunks[middle] as OldChunk;
      if (old.offset + old.size > offset) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
