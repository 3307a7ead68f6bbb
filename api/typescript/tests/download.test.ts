import { chmod, readdir, readFile, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { expect, test } from 'vitest';

import { IntegrityError, NetworkError, type Progress } from '../src/index.js';
import { download } from '../src/node.js';
import { all } from './support/all.js';
import { hashOf, noise, temporaryDirectory } from './support/content.js';
import { setUp, type Wire } from './support/server.js';

const bytes = noise('download', 1_500_000);

async function withFile() {
  const { client, wire, folder } = await setUp({ retry: { attempts: 2, firstPauseMs: 1 } });
  const file = await client.upload(bytes, 'a', folder);
  wire.clear();
  return { client, wire, file, directory: await temporaryDirectory() };
}

/** Replaces the body of each response with content, and returns the requested ranges. */
function alter(wire: Wire, change: (body: Buffer<ArrayBuffer>) => BodyInit, status = 206) {
  const ranges: unknown[] = [];
  wire.intercept = async ({ path, init }, forward) => {
    if (!path.endsWith('/content')) return forward();
    ranges.push(init.headers.get('Range'));
    return new Response(change(Buffer.from(await (await forward()).arrayBuffer())), { status });
  };
  return ranges;
}

test('read and stream return a version or a range of it', async () => {
  const { client, wire, file } = await withFile();
  await client.update(file, new Blob([]));
  expect(await client.read(file)).toHaveLength(0);
  const range = async (offset: number, length?: number) =>
    hashOf(Buffer.concat(await all(client.stream(file, { version: 1, offset, length }))));
  for (const [offset, length] of [[0], [700_001, 500_000], [1_499_999, 9], [9, 0], [2e6]] as const)
    expect(await range(offset, length)).toBe(hashOf(bytes.subarray(offset).subarray(0, length)));
  await expect(range(-1)).rejects.toThrow(RangeError);
  // A proxy ignores the range.
  alter(wire, () => bytes, 200);
  expect(await range(1_400_000)).toBe(hashOf(bytes.subarray(1_400_000)));
});

test('a download continues while each connection brings a chunk', async () => {
  const { client, wire, file } = await withFile();
  const ranges = alter(wire, (body) => body.subarray(0, 600_000));
  const reports: Progress[] = [];
  const content = await client.read(file, { onProgress: (progress) => reports.push(progress) });
  expect(hashOf(content)).toBe(hashOf(bytes));
  expect(new Set(ranges).size).toBeGreaterThan(2);
  expect(reports.at(-1)).toEqual({ done: bytes.length, total: bytes.length });
  const attempts = alter(wire, (body) => body.subarray(0, 10));
  await expect(client.read(file)).rejects.toThrow(NetworkError);
  expect(attempts).toHaveLength(2);
});

test('download fetches only what the local file lacks, and keeps its mode and link', async () => {
  const { client, wire, file, directory } = await withFile();
  const [path, link] = [join(directory, 'a'), join(directory, 'link')];
  expect((await download(client, file.id, path)).version_id).toBe(file.version_id);
  await writeFile(path, Buffer.concat([Buffer.from('new'), await readFile(path)]));
  await chmod(path, 0o640);
  await symlink(path, link);
  wire.clear();
  await download(client, file, link);
  expect(wire.received).toBeLessThan(bytes.length / 2);
  expect(hashOf(await readFile(path))).toBe(hashOf(bytes));
  expect((await stat(path)).mode & 0o777).toBe(0o640);
  await expect(download(client, file, directory)).rejects.toThrow('not a regular file');
  await expect(download(client, file, join(directory, 'no/a'))).rejects.toThrow(/ENOENT.*no'/);
});

test('corrupt bytes, an abort and another writer leave the local file alone', async () => {
  const { client, wire, file, directory } = await withFile();
  const path = join(directory, 'a');
  await writeFile(path, 'mine');
  alter(wire, (body) => body.fill(0, 1_000_000, 1_000_004));
  await expect(client.read(file).then(hashOf)).rejects.toThrow(IntegrityError);
  await expect(download(client, file, path)).rejects.toThrow('arrived corrupt');
  wire.intercept = (_, forward) => forward();
  const controller = new AbortController();
  const onProgress = ({ done }: Progress) => done > 0 && controller.abort(new Error('cancelled'));
  const pending = download(client, file, path, { signal: controller.signal, onProgress });
  await expect(pending).rejects.toThrow('cancelled');
  expect(await readFile(path, 'utf8')).toBe('mine');
  wire.intercept = async (request, forward) => {
    if (request.path.endsWith('/content')) await writeFile(path, 'edited');
    return forward();
  };
  await expect(download(client, file, path)).rejects.toThrow('changed during the download');
  expect(await readFile(path, 'utf8')).toBe('edited');
  expect(await readdir(directory)).toEqual(['a']);
});
