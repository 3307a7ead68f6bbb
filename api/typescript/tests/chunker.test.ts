import { createHash } from 'node:crypto';

import fc from 'fast-check';
import { expect, test, vi } from 'vitest';

import { IntegrityError, serveChunker, sha256, workerChunker } from '../src/upload.js';
import {
  type Chunk,
  CHUNK_MAX,
  CHUNK_MIN,
  chunkLength,
  readGroups,
} from '../src/upload/chunker.js';
import { BLOCK, DeltaEncoder } from '../src/upload/delta.js';
import { gearTable } from '../src/upload/gear.js';
import { toSource } from '../src/upload/source.js';
import { all } from './support/all.js';
import { hashOf, noise } from './support/content.js';

const table = Array.from({ length: 256 }, (_, byte) =>
  createHash('md5').update(Buffer.alloc(64, byte)).digest().readBigUInt64BE(),
);

/** The algorithm as it is published, with a 64-bit hash. */
function referenceLength(bytes: Uint8Array): number {
  const length = Math.min(bytes.length, CHUNK_MAX);
  let hash = 0n;
  for (let at = CHUNK_MIN; at < length - (length % 2); at++) {
    hash = BigInt.asUintN(64, (hash << 1n) + table[bytes[at]!]!);
    if ((hash & (at < 256 << 10 ? 0xd91707537000n : 0xd90703537000n)) === 0n) return at;
  }
  return length;
}

test('the gear table and the boundaries are those of the 64-bit algorithm', () => {
  const { high, low } = gearTable();
  expect([...high]).toEqual(table.map((entry) => Number(BigInt.asUintN(16, entry >> 32n))));
  expect([...low]).toEqual(table.map((entry) => Number(BigInt.asIntN(32, entry))));
  const sizes = fc.oneof(fc.integer({ min: 1, max: CHUNK_MIN + 100 }), fc.constant(CHUNK_MAX + 1));
  const property = fc.property(fc.nat(), sizes, (seed, size) => {
    const bytes = noise(seed, size);
    expect(chunkLength(bytes)).toBe(referenceLength(bytes));
  });
  fc.assert(property, { seed: 1, numRuns: 16 });
});

test('SHA-256 is right without the platform, as in a page over plain HTTP', async () => {
  vi.stubGlobal('crypto', {});
  for (const size of [...Array(130).keys(), 100_001]) {
    const bytes = noise(size, size + 3).subarray(3);
    expect(await sha256(bytes)).toBe(hashOf(bytes));
  }
});

test('chunks do not depend on how much is read at once', async () => {
  const content = Buffer.concat([noise(7, 2_000_001), Buffer.alloc(2 * CHUNK_MAX)]);
  const expected: Chunk[] = [];
  for (let rest = content; rest.length > 0;) {
    const size = chunkLength(rest);
    expected.push({ sha256: hashOf(rest.subarray(0, size)), size });
    rest = rest.subarray(size);
  }
  const sizes = fc.integer({ min: CHUNK_MAX, max: content.length });
  const property = fc.asyncProperty(sizes, async (blockBytes) => {
    const groups = await all(
      readGroups(toSource(content), { blockBytes, groupBytes: 2 * blockBytes }),
    );
    expect(groups).not.toContainEqual([]);
    expect(groups.flat()).toEqual(expected);
  });
  const examples: [number][] = [[CHUNK_MAX], [content.length - 1], [content.length]];
  await fc.assert(property, { seed: 1, numRuns: 6, examples });
});

test('a blob and bytes give the same groups, so either can resume an upload', async () => {
  const content = Buffer.concat([noise(8, 300_000), Buffer.alloc(17 << 20)]);
  const groups = await all(readGroups(toSource(content)));
  expect(groups).toHaveLength(2);
  expect(await all(readGroups(toSource(new Blob([content]))))).toEqual(groups);
});

test('reading stays exactly one block ahead of hashing', async () => {
  const read = vi.fn((_: number, length: number) => Promise.resolve(new Uint8Array(length)));
  const groups = readGroups(
    { size: 4 * CHUNK_MAX, read },
    { blockBytes: CHUNK_MAX, groupBytes: CHUNK_MAX },
  );
  const reads: number[] = [];
  while (!(await groups.next()).done) reads.push(read.mock.calls.length);
  expect(reads).toEqual([2, 3, 4, 4]);
  expect(read.mock.calls.map(([, length]) => length / CHUNK_MAX)).toEqual([2, 2, 2, 1]);
});

test.each([
  ['removed', () => Promise.reject(new Error('removed'))],
  ['shorter', () => Promise.resolve(new ArrayBuffer(CHUNK_MAX))],
])('a blob that is %s when it is read ahead fails at that block', async (_, arrayBuffer) => {
  const blob = new Blob([new Uint8Array(4 * CHUNK_MAX)]);
  const first = blob.slice(0, 2 * CHUNK_MAX);
  vi.spyOn(blob, 'slice')
    .mockReturnValueOnce(first)
    .mockReturnValue(Object.assign(new Blob([]), { arrayBuffer }));
  const groups = readGroups(toSource(blob), { blockBytes: CHUNK_MAX, groupBytes: CHUNK_MAX });
  expect((await groups.next()).value).toHaveLength(1);
  await expect(groups.next()).rejects.toThrow(IntegrityError);
});

test.each([
  ['a worker gives the same groups as this thread', true, 1],
  ['this thread does the work of a worker that fails to load', false, 2],
])('%s', async (_, loads, started) => {
  const scope = new EventTarget();
  serveChunker(scope);
  class Worker extends EventTarget {
    postMessage(data: unknown, ports: never[]) {
      if (loads) scope.dispatchEvent(new MessageEvent('message', { data, ports }));
      else queueMicrotask(() => this.dispatchEvent(new Event('error')));
    }
  }
  const create = vi.fn(() => new Worker());
  const chunker = workerChunker(create);
  for (const seed of [1, 2]) {
    const source = toSource(new Blob([noise(seed, 700_000)]));
    const expected = await all(readGroups(source));
    const read = vi.spyOn(source, 'read');
    expect(await all(chunker(source, new AbortController().signal))).toEqual(expected);
    expect(read).toHaveBeenCalledTimes(loads ? 0 : 1);
  }
  expect(create).toHaveBeenCalledTimes(started);
});

/** Signs whole blocks as the API document describes. */
function sign(base: Buffer): Buffer {
  const signatures = Buffer.alloc(12 * Math.floor(base.length / BLOCK));
  for (let block = 0; 12 * block < signatures.length; block++) {
    const bytes = base.subarray(block * BLOCK, (block + 1) * BLOCK);
    const rolling = bytes.reduce((hash, byte) => (Math.imul(hash, 0x9e3779b1) + byte) >>> 0, 0);
    signatures.writeUInt32LE(rolling, 12 * block);
    signatures.write(hashOf(bytes).slice(0, 16), 12 * block + 4, 'hex');
  }
  return signatures;
}

function rebuild(frame: Buffer, base: Buffer): Buffer {
  const parts = [];
  for (let at = 8; at < frame.length;) {
    const [literal, count] = [frame.readUInt32LE(at), frame.readUInt32LE(at + 4)];
    const first = Number(frame.readBigUInt64LE(at + 8));
    parts.push(frame.subarray(at + 16, (at += 16 + literal)));
    parts.push(base.subarray(first * BLOCK, (first + count) * BLOCK));
  }
  return Buffer.concat(parts);
}

test('a delta rebuilds its chunk, and holds little more than the edit', () => {
  const base = noise('base', 20 * BLOCK);
  const encoder = new DeltaEncoder();
  encoder.add(0, sign(base));
  const position = fc.nat(base.length);
  const property = fc.property(position, position, fc.nat(5000), (start, removed, added) => {
    const parts = [base.subarray(0, start), noise(start, added), base.subarray(start + removed)];
    const content = Buffer.concat(parts);
    const frame = Buffer.concat(encoder.encode(7, content));
    expect([frame.readUInt32LE(0), frame.readUInt32LE(4)]).toEqual([7, content.length]);
    expect(hashOf(rebuild(frame, base))).toBe(hashOf(content));
    expect(frame.length).toBeLessThan(added + 2 * BLOCK + 64);
  });
  fc.assert(property, { seed: 1, numRuns: 60 });
});
