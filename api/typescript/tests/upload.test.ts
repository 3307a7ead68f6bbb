import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { appendFile, open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';

import { expect, test } from 'vitest';

import {
  BatchError,
  cancelUpload,
  type Client,
  IntegrityError,
  NameConflictError,
  type Progress,
  type Ref,
  type Schemas,
  VersionConflictError,
} from '../src/index.js';
import { download, fileSource, streamSource } from '../src/node.js';
import { hashOf, noise, temporaryDirectory } from './support/content.js';
import { setUp, type Wire } from './support/server.js';

const stored = async (client: Client, file: Ref) => hashOf(await client.read(file));
const sessionsIn = (wire: Wire) => [...new Set(wire.paths.join().match(/upl_\w+/g))];
const unavailable = () => new Response('', { status: 503 });

/** Returns the sessions that the wire has seen, and that still count toward the quota. */
async function openSessions(client: Client, wire: Wire): Promise<string[]> {
  const open = JSON.stringify(await client.request('GET', '/users/me/uploads'));
  expect(sessionsIn(wire)).not.toEqual([]);
  return sessionsIn(wire).filter((id) => open.includes(id));
}

/** Returns a signal that aborts once the server has answered a request to such a path. */
function abortAfter(wire: Wire, suffix: string): AbortSignal {
  const controller = new AbortController();
  wire.intercept = async ({ path }, forward) => {
    const response = await forward();
    if (path.endsWith(suffix)) controller.abort(new Error('cancelled'));
    return response;
  };
  return controller.signal;
}

test('every kind of content is stored, in the chunks that the server cuts', async () => {
  const { client, folder, share } = await setUp();
  const bytes = noise('kinds', 1_200_001);
  const path = join(await temporaryDirectory(), 'content');
  await writeFile(path, bytes);
  const spooled = await streamSource(Readable.from([bytes.subarray(0, 9), bytes.subarray(9)]));
  const view = Buffer.concat([Buffer.from('skip'), bytes]).subarray(4);
  const kinds = [view, new Blob([bytes]), new Uint8Array(bytes).buffer, await fileSource(path)];
  for (const [at, content] of [...kinds, spooled].entries()) {
    const file = await client.upload(content, `${at}.bin`, folder);
    expect(file).toMatchObject({ checksum_sha256: hashOf(bytes), checksum_status: 'verified' });
  }
  await spooled.close();
  const form = new FormData();
  form.append('share_id', share.id);
  form.append('file', new Blob([bytes]), 'whole.bin');
  const chunksOf = async ({ id }: { id: string }) =>
    (await client.request<Schemas['Manifest']>('GET', `/files/${id}/manifest`)).chunks;
  expect(await chunksOf(await client.find('/Project/0.bin', share))).toEqual(
    await chunksOf(await client.request('POST', '/files', form)),
  );
  const options = { attributes: { a: 1 }, mimeType: 'text/x-a', clientModifiedAt: new Date(0) };
  expect(await client.upload(new Blob([]), 'empty', share, options)).toMatchObject({
    ...{ size: 0, attributes: { a: 1 }, mime_type: 'text/x-a' },
    client_modified_at: '1970-01-01T00:00:00.000Z',
  });
});

test('a stream is stored whole, also if it flows already', async () => {
  const bytes = noise('flowing', 1_000_000);
  const path = join(await temporaryDirectory(), 'content');
  await writeFile(path, bytes);
  const peeked = createReadStream(path);
  await once(peeked, 'readable');
  peeked.unshift(peeked.read(4));
  for (const open of [
    () => createReadStream(path).on('data', () => {}),
    () => spawn('cat', [path]).stdout,
    () => peeked,
    () => new Blob([bytes]).stream(),
  ]) {
    const source = await streamSource(open());
    expect(hashOf(await source.read(0, source.size))).toBe(hashOf(bytes));
    await source.close();
  }
  await expect(streamSource(createReadStream(`${path}.absent`))).rejects.toThrow('ENOENT');
});

test('a stream that has lost its start is refused', async () => {
  const parts = [new Uint8Array(3)];
  const flowing = new PassThrough().on('data', () => {});
  flowing.write('start');
  await new Promise(setImmediate);
  flowing.end('rest');
  await expect(streamSource(flowing)).rejects.toThrow('already read');
  for (const stream of [new Blob(parts).stream(), Readable.from(parts), parts.values()]) {
    await (await streamSource(stream)).close();
    await expect(streamSource(stream)).rejects.toThrow('already read');
  }
  for (const source of [await streamSource(parts), await streamSource(parts)]) {
    expect(source.size).toBe(3);
    await source.close();
  }
});

test('an option or a body that would be misread is refused', async () => {
  const { client, wire, folder } = await setUp();
  const file = await client.upload(new Blob(['kept']), 'a', folder);
  const path = join(await temporaryDirectory(), 'a');
  await writeFile(path, 'local');
  wire.clear();
  const wrong = { versoin: 1 } as never;
  for (const call of [
    () => download(client, file, path, { version: 1 } as never),
    () => client.read(file, { offset: 1 } as never),
    () => client.stream(file, wrong).next(),
    () => client.upload(new Blob([]), 'b', folder, wrong),
    () => client.update(file, new Blob([]), wrong),
    () => client.changes(undefined, wrong),
  ])
    await expect(call()).rejects.toThrow('unknown option');
  const params = { path: { id: file.id } };
  for (const body of ['text', await fileSource(path)] as never[])
    await expect(client.api.PUT('/api/v1/files/{id}/content', { params, body })).rejects.toThrow(
      TypeError,
    );
  expect(wire.paths).toEqual([]);
});

test('wrong arguments name their remedy, and send nothing', async () => {
  const { client, wire, folder } = await setUp();
  const upload = (content: unknown) => client.upload(content as Blob, 'a', folder);
  await expect(upload('a.txt')).rejects.toThrow('fileSource(path)');
  await expect(upload(Readable.from([]))).rejects.toThrow('streamSource(stream)');
  await expect(upload(Promise.resolve())).rejects.toThrow('`await` it');
  await expect(upload({ size: -1, read() {} })).rejects.toThrow('`size`');
  await expect(client.upload(new Blob([]), 'a', {} as Ref)).rejects.toThrow('options come after');
  await expect(client.update({ id: 'fil_1' }, new Blob([]))).rejects.toThrow('needs READ');
  await expect(fileSource(await temporaryDirectory())).rejects.toThrow('not a regular file');
  await expect(streamSource(Readable.from(['text']))).rejects.toThrow('must yield bytes');
  expect(wire.paths).toEqual([]);
});

test('a file that hides its size is refused, and an empty one is not', async () => {
  const empty = join(await temporaryDirectory(), 'empty');
  await writeFile(empty, '');
  expect((await fileSource(empty)).size).toBe(0);
  if (process.platform === 'linux')
    await expect(fileSource('/proc/version')).rejects.toThrow('streamSource');
});

test('a token that may only create uploads into its folder', async () => {
  const { client, folder } = await setUp();
  const scanner = await client.narrow(folder, { permissions: ['CREATE'] });
  const bytes = noise('scan', 100_000);
  const file = await scanner.upload(bytes, 'scan.pdf');
  expect(Object.keys(file)).toEqual(['id']);
  expect(await stored(client, file)).toBe(hashOf(bytes));
  await scanner.uploadMany([{ content: bytes, path: 'second.pdf' }]);
});

test('lost responses store one file, and progress only rises', async () => {
  const { client, wire, folder } = await setUp();
  const seen = new Set<string>();
  wire.intercept = async ({ path }, forward) => {
    const response = await forward();
    if (seen.has(path)) return response;
    seen.add(path);
    throw new TypeError('the connection broke');
  };
  const [bytes, reports] = [noise('lost', 900_000), [] as Progress[]];
  const options = { onProgress: (it: Progress) => reports.push(it), onSession() {} };
  const file = await client.upload(bytes, 'once', folder, options);
  expect(seen.size).toBe(4);
  expect([file.version, await stored(client, file)]).toEqual([1, hashOf(bytes)]);
  expect(reports).toEqual([0, 900_000].map((done) => ({ done, total: 900_000 })));
  expect(await openSessions(client, wire)).toEqual([]);
});

test.each(['/uploads', '/chunks/batch'])('an abort during %s frees the session', async (path) => {
  const { client, wire, folder } = await setUp();
  const signal = abortAfter(wire, path);
  const pending = client.upload(noise(path, 100_000), 'a', folder, { signal });
  await expect(pending).rejects.toThrow('cancelled');
  expect(await openSessions(client, wire)).toEqual([]);
});

test('a taken name and a refused commit free the session', async () => {
  const { client, wire, folder } = await setUp();
  await client.upload(noise(1, 10), 'a', folder);
  const ids: unknown[] = [];
  const again = client.upload(noise(2, 10), 'a', folder, { onSession: (id) => ids.push(id) });
  await expect(again).rejects.toThrow(NameConflictError);
  expect(ids).toEqual([expect.stringMatching(/^upl_/), undefined]);
  const beforeCommit = () => Promise.reject(new Error('not now'));
  await expect(client.upload(noise(2, 10), 'b', folder, { beforeCommit })).rejects.toThrow('now');
  expect(await openSessions(client, wire)).toEqual([]);
});

/** Leaves a session that has all chunks of the content, but is not completed. */
async function interrupt(client: Client, content: Uint8Array, name: string, folder: Ref) {
  let session = '';
  const pending = client.upload(content, name, folder, {
    onSession: (id) => (session = id ?? ''),
    beforeCommit: () => Promise.reject(new Error('interrupted')),
  });
  await expect(pending).rejects.toThrow('interrupted');
  return session;
}

test('a resumed upload sends only the rest, and may be resumed after its end', async () => {
  const { client, wire, folder } = await setUp();
  // The zeros fill the first group, and are sent once.
  const bytes = Buffer.concat([Buffer.alloc(15 << 20), noise('rest', 300_000)]);
  let [resume, batches] = ['', 0];
  const controller = new AbortController();
  let arrival: Promise<Response> | undefined;
  wire.intercept = async ({ path }, forward) => {
    if (!path.endsWith('/batch')) return forward();
    if (++batches === 1) return (arrival = forward());
    await arrival;
    controller.abort(new Error('paused'));
    return unavailable();
  };
  const options = { signal: controller.signal, onSession: (id = '') => (resume = id) };
  await expect(client.upload(bytes, 'a', folder, options)).rejects.toThrow('paused');
  expect(await openSessions(client, wire)).toEqual([resume]);
  wire.intercept = (_, forward) => forward();
  wire.clear();
  const file = await client.upload(bytes, 'a', folder, { resume });
  expect(wire.sent).toBeLessThan(310_000);
  expect(file.checksum_sha256).toBe(hashOf(bytes));
  expect((await client.upload(bytes, 'a', folder, { resume })).id).toBe(file.id);
  expect(sessionsIn(wire)).toEqual([resume]);
});

test.each([
  ['other content of the same size', noise('other', 400_000)],
  ['shorter content', noise('first', 1000)],
  ['empty content', Buffer.alloc(0)],
])('resuming with %s starts again', async (_, bytes) => {
  const { client, wire, folder } = await setUp();
  const resume = await interrupt(client, noise('first', 400_000), 'a', folder);
  const file = await client.upload(bytes, 'a', folder, { resume });
  expect(await stored(client, file)).toBe(hashOf(bytes));
  expect(await openSessions(client, wire)).toEqual([]);
});

test('resuming never stores under another name, or returns a deleted file', async () => {
  const { client, wire, folder } = await setUp();
  const bytes = noise('same', 1000);
  let resume = await interrupt(client, bytes, 'a', folder);
  const onSession = (id = '') => (resume = id);
  const file = await client.upload(bytes, 'b', folder, { resume, onSession });
  expect(file.name).toBe('b');
  await client.delete(file);
  const again = await client.upload(bytes, 'b', folder, { resume });
  expect(again).toMatchObject({ name: 'b', is_deleted: false });
  expect(again.id).not.toBe(file.id);
  const empty = await interrupt(client, new Uint8Array(), 'c', folder);
  expect((await client.upload(new Blob([]), 'd', folder, { resume: empty })).name).toBe('d');
  expect(await openSessions(client, wire)).toEqual([]);
});

test('a cancelled session is freed, and resuming it starts again', async () => {
  const { client, wire, folder } = await setUp();
  const bytes = noise('cancelled', 1000);
  const resume = await interrupt(client, bytes, 'a', folder);
  await cancelUpload(client, resume);
  await cancelUpload(client, resume);
  expect(await openSessions(client, wire)).toEqual([]);
  const file = await client.upload(bytes, 'a', folder, { resume });
  expect(await stored(client, file)).toBe(hashOf(bytes));
});

test('content that changes during its upload is not stored', async () => {
  const { client, wire, folder } = await setUp();
  const path = join(await temporaryDirectory(), 'log');
  const bytes = noise('changing', 100_000);
  await writeFile(path, bytes);
  wire.intercept = async ({ path: route }, forward) => {
    if (route === '/uploads') await appendFile(path, bytes.fill(wire.paths.length, 0, 8));
    return forward();
  };
  for (const content of [await fileSource(path), bytes])
    await expect(client.upload(content, 'log', folder)).rejects.toThrow(IntegrityError);
  expect(await openSessions(client, wire)).toEqual([]);
});

test('a file source reads beyond 4 GiB', async () => {
  const path = join(await temporaryDirectory(), 'sparse');
  const handle = await open(path, 'w');
  await handle.write('end', 2 ** 32 + 5);
  await handle.close();
  const source = await fileSource(path);
  expect(source.size).toBe(2 ** 32 + 8);
  expect(Buffer.from(await source.read(2 ** 32 + 5, 3)).toString()).toBe('end');
});

test('an update sends the edit, or whole chunks if the delta fails', async () => {
  const { client, wire, folder } = await setUp();
  let bytes = noise('edited', 2_000_000);
  const first = await client.upload(bytes, 'a', folder);
  let file = first;
  const edit = async (
    start: number,
    removed: number,
    wrap = (it: typeof bytes): Blob | Buffer => it,
  ) => {
    const parts = [bytes.subarray(0, start), noise(start, 100), bytes.subarray(start + removed)];
    bytes = Buffer.concat(parts);
    wire.clear();
    file = await client.update(file, wrap(bytes));
    expect(file.checksum_sha256).toBe(hashOf(bytes));
    return wire.sent;
  };
  expect(await edit(0, 0)).toBeLessThan(8000);
  expect(await edit(700_001, 100, (it) => new Blob([it]))).toBeLessThan(8000);
  expect(await edit(900_000, 600_000)).toBeLessThan(8000);
  expect(await edit(bytes.length, 0)).toBeLessThan(8000);
  for (const [at, status] of [404, 503].entries()) {
    wire.intercept = ({ path }, forward) =>
      path.endsWith('/signatures') || (status === 404 && path.endsWith('/delta/chunks'))
        ? new Response('', { status })
        : forward();
    expect(await edit(500_000 + at, 0)).toBeGreaterThan(64_000);
  }
  await expect(client.update(first, noise('late', 100_000))).rejects.toThrow(VersionConflictError);
  expect(await stored(client, file)).toBe(hashOf(bytes));
});

test('uploadMany batches small files, creates folders, and can be repeated', async () => {
  const { client, wire, folder } = await setUp();
  const large = {
    content: Buffer.alloc((4 << 20) + 1, 7),
    path: 'a/b/large',
    attributes: { n: 1 },
  };
  const small = [0, 1, 2].map((size) => ({ content: noise(size, size), path: `a/${size}` }));
  let last: Progress | undefined;
  const files = await client.uploadMany([...small, large], folder, {
    onProgress: (progress) => (last = progress),
  });
  expect([...files.keys()]).toEqual(['a/0', 'a/1', 'a/2', 'a/b/large']);
  expect(wire.paths.filter((path) => path === '/files/batch')).toHaveLength(1);
  expect(last).toEqual({ done: (4 << 20) + 4, total: (4 << 20) + 4 });
  expect(files.get('a/b/large')).toMatchObject({
    path: '/Project/a/b/large',
    attributes: { n: 1 },
  });
  expect(await stored(client, files.get('a/2')!)).toBe(hashOf(noise(2, 2)));
  const again = await client.uploadMany(Readable.from([large, ...small]), folder);
  for (const [path, { id, version }] of files)
    expect(again.get(path)).toMatchObject({ id, version });
});

test('uploadMany stores the other files when some fail', async () => {
  const { client, folder } = await setUp();
  await client.upload(noise(1, 5), 'taken', folder);
  const content = noise(2, 5);
  const broken = { size: 1, read: () => Promise.reject(new Error('the disk failed')) };
  const uploads = [
    ...['good', 'taken', '../up', 'GOOD', 'a:b', '\ud800'].map((path) => ({ content, path })),
    { content: broken, path: 'broken' },
    { content, path: 'lossy', attributes: { n: NaN } },
    { content, path: 'last' },
  ];
  const error: unknown = await client.uploadMany(uploads, folder).catch((it: unknown) => it);
  if (!(error instanceof BatchError)) throw error;
  expect([...error.files.keys()]).toEqual(['good', 'last']);
  expect(Object.fromEntries([...error.errors].map(([path, { name }]) => [path, name]))).toEqual({
    ...{ taken: 'NameConflictError', GOOD: 'NameConflictError', '../up': 'TypeError' },
    ...{ 'a:b': 'ValidationError', '\ud800': 'ValidationError', broken: 'Error' },
    lossy: 'TypeError',
  });
});
