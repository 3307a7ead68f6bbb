import { readFile } from 'node:fs/promises';

import { expect, expectTypeOf, test } from 'vitest';

import { FORM_PATHS } from '../src/api.js';
import { Client, type DriveFile, NameConflictError, NotFoundError } from '../src/index.js';
import { all, failure, names } from './support/all.js';
import { setUp } from './support/server.js';

test('the client has the methods of the Python package', async () => {
  const files = ['_async_client', '_admin', '_bulk', '_shares'].map((name) =>
    readFile(`../python/src/scaidrive/${name}.py`, 'utf8'),
  );
  const methods = [...(await Promise.all(files)).join().matchAll(/^ {4}async def ([a-z]\w+)/gm)];
  const missing = methods
    .map(([, name]) => name!.replace(/_(.)/g, (_, first: string) => first.toUpperCase()))
    .filter((name) => !(name in Client.prototype));
  // There is no pool to close, and what uses the disk is in `scaidrive/node`.
  expect(missing).toEqual(['close', 'uploadFolder', 'download', 'downloadFolder']);
});

test('a large selection has a result for each item', async () => {
  const { client, share, folder } = await setUp();
  const uploads = Array.from({ length: 250 }, (_, at) => ({
    content: new Blob(['x']),
    path: `${at}`,
  }));
  const files = [...(await client.uploadMany(uploads, folder)).values()];
  const target = await client.createFolder('Target', folder);
  await client.upload(new Blob(['taken']), '249', target);
  const results = await client.moveMany(files, target);
  expect(results.flatMap(({ error }) => error?.code ?? [])).toEqual(['NAME_CONFLICT']);
  await client.deleteMany(files);
  const restored = await client.restoreMany(await client.trash(share));
  expect(restored.filter(({ status }) => status === 'done')).toHaveLength(250);
});

test('items are found, listed, moved, deleted and restored', async () => {
  const { client, share, folder } = await setUp();
  const name = 'Ä & +b\u2028#';
  const inner = await client.createFolder(name, folder.id, { attributes: { year: 2027 } });
  const file = await client.upload(new Blob(['one']), 'a.txt', inner);
  expect(await client.find(`/Project/${name}/a.txt`, share)).toMatchObject({ id: file.id });
  expect(await names(client.children(share))).toEqual(['Project']);
  expect(await names(client.walk(folder))).toEqual([name, 'a.txt']);
  expect(await client.setAttributes(inner, { year: null, done: true })).toEqual({ done: true });
  expect((await client.move(await client.rename(file, 'b.txt'), share)).path).toBe('/b.txt');

  await client.update(await client.file(file), new Blob(['two']));
  expect((await client.restoreVersion(file, 1)).version).toBe(3);
  await client.deleteVersion(file, 2);
  expect((await client.versions(file)).map((it) => it.version_number)).toEqual([3, 1]);

  await client.delete(file);
  expect((await client.trash(share)).map((it) => it.id)).toEqual([file.id]);
  expect((await client.restore(file)).name).toBe('b.txt');
  await client.delete(inner);
  await client.purge(inner);
  await expect(client.folder(inner)).rejects.toThrow(NotFoundError);
});

test('a write follows a folder that has moved to another share', async () => {
  const [{ client, folder }, other] = [await setUp(), await setUp()];
  await client.move(folder, other.folder);
  expect((await client.createFolder('New', folder)).share_id).toBe(other.share.id);
});

test('open uploads are listed and cancelled', async () => {
  const { client, share } = await setUp();
  const body = { share_id: share.id, file_name: 'big.bin', file_size: 1000 };
  const { data } = await client.api.POST('/api/v1/uploads', { body });
  const ids = async () => (await client.openUploads()).map((it) => it.session_id);
  expect(await ids()).toContain(data.session_id);
  await client.cancelUpload(data);
  expect(await ids()).not.toContain(data.session_id);
});

test('errors have the reason, the request id and advice', async () => {
  const { client, share } = await setUp();
  const error = await failure(client.createFolder('project', share));
  expect(error).toBeInstanceOf(NameConflictError);
  expect(error).toMatchObject({ status: 409, reason: 'name_taken' });
  expect((error as NameConflictError).requestId).toBeTruthy();
  await expect(client.file('/a.txt')).rejects.toThrow('`find` looks up a path');
  await expect(client.createFolder('New')).rejects.toThrow('name a share or folder');
  const warnings: string[] = [];
  const warned = client.with({ onWarning: (text) => warnings.push(text) });
  await warned.request('GET', '/shares?limit=1', null, { colour: 'red' });
  expect(warnings).toEqual([expect.stringMatching(/^GET \/api\/v1\/shares: .*colour/)]);
});

test('a write whose response is lost takes effect once', async () => {
  const { client, wire, folder } = await setUp();
  wire.intercept = async (_, forward) => {
    const response = await forward();
    if (wire.paths.length % 2 === 1) throw new TypeError('terminated');
    return response;
  };
  const created = await client.createFolder('Once', folder);
  expect(await names(client.children(folder))).toEqual(['Once']);
  await client.delete(created);
  expect(await names(client.children(folder))).toEqual([]);
});

test('lists are paged by cursor or by offset', async () => {
  const { client, wire, share, folder } = await setUp();
  for (const name of 'abcde') await client.createFolder(name, folder);
  wire.clear();
  const seen = [];
  const params = { path: { id: folder.id }, query: { limit: 2 } };
  for await (const item of client.paginate('/api/v1/folders/{id}/children', 'items', { params })) {
    seen.push(item.name);
    await client.delete(item);
  }
  expect(seen).toEqual([...'abcde']);
  wire.clear();
  const query = { share_id: share.id, limit: 2, offset: 1 };
  const trash = await all(client.paginate('/api/v1/trash', 'items', { params: { query } }));
  expect(trash.map((it) => it.name)).toEqual([...'dcba']);
  expect(wire.paths).toHaveLength(2);
});

test('typed operations take forms and bytes, and return content', async () => {
  const { client, share } = await setUp();
  const { api } = client;
  const body = { file: new File(['{}'], 'a.json'), share_id: share.id, executable: true };
  const { data: created } = await api.POST('/api/v1/files', { body });
  const params = { path: { id: created.id } };
  await api.PUT('/api/v1/files/{id}/content', { params, body: new TextEncoder().encode('[1]') });
  const { data: file } = await api.GET('/api/v1/files/{id}', { params });
  expectTypeOf(file).toExtend<DriveFile>();
  expect(file).toMatchObject({ name: 'a.json', size: 3, executable: true });
  const range = { ...params, header: { Range: 'bytes=1-' } };
  const text = await api.GET('/api/v1/files/{id}/content', { params: range, parseAs: 'text' });
  expectTypeOf(text.data).toBeString();
  expect([text.data, text.response.status]).toEqual(['1]', 206]);

  const batch = await api.POST('/api/v1/files/batch', {
    params: { query: { share_id: share.id } },
    body: { content: [new Blob(['b'])], items: [{ client_ref: '0', path: 'b.txt' }] },
  });
  expect(batch.data.results).toMatchObject([{ status: 'created' }]);
  expect((await api.GET('/health')).response.status).toBe(200);
  // @ts-expect-error The path parameter is required.
  await expect(api.GET('/api/v1/files/{id}')).rejects.toThrow('params.path.id');
  // @ts-expect-error Content needs `parseAs`.
  await api.GET('/api/v1/files/{id}/content', { params });
  // @ts-expect-error The operation has no such parameter.
  await expect(api.GET('/api/v1/shares', { params: { query: { limt: 1 } } })).rejects.toThrow();
});

test('`api` has every method and form of the document', async () => {
  type Document = { paths: Record<string, object> };
  const { paths } = JSON.parse(await readFile('../../deploy/openapi.json', 'utf8')) as Document;
  const methods = new Set(Object.values(paths).flatMap((path) => Object.keys(path)));
  expect([...methods].sort()).toEqual(['delete', 'get', 'patch', 'post', 'put']);
  const takesForm = (path: string) => JSON.stringify(paths[path]).includes('form-urlencoded":');
  expect(Object.keys(paths).filter(takesForm)).toEqual(FORM_PATHS);
});

test('search waits for files, and filters by attributes', async () => {
  const { client, folder } = await setUp();
  const store = (name: string, year: number) =>
    client.upload(new Blob([`The walrus of ${name}`]), name, folder, { attributes: { year } });
  const [old, recent] = [await store('old.txt', 2020), await store('new.txt', 2027)];
  const options = { within: folder, waitFor: [old, recent], waitSeconds: 30 };
  const found = await client.search('walrus', { ...options, where: { year: 2020 } });
  expect(found.results.map((it) => it.id)).toEqual([old.id]);
  const where = [{ key: 'year', op: 'gte', value: 2025 } as const];
  const { context } = await client.passages('walrus', { ...options, waitFor: recent, where });
  expect(context).toMatchObject([{ file_id: recent.id, text: 'The walrus of new.txt' }]);
  expect((await client.text(old)).pages).toMatchObject([{ text: 'The walrus of old.txt' }]);
  for (const mistake of [{ filter: {} }, { within: '' }, { where: { year: undefined } }])
    await expect(client.search('walrus', mistake as object)).rejects.toThrow(TypeError);
});
