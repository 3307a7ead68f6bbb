import { readdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { chmod, mkdir, readdir, readFile, symlink, utimes, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { expect, test } from 'vitest';

import { BatchError, Client, NetworkError, type Progress } from '../src/index.js';
import { portableKey } from '../src/names.js';
import { download, downloadFolder, fileSource, uploadFolder } from '../src/node.js';
import { isSafeName } from '../src/node/local-tree.js';
import { all, failure } from './support/all.js';
import { hashOf, noise, temporaryDirectory } from './support/content.js';
import { setUp, tokenFor, unique, url, type Wire } from './support/server.js';

const DATE = new Date('2020-03-04T05:06:07.123Z');
const LARGE = noise('folder', (4 << 20) + 1);
const FAST_RETRY = { retry: { attempts: 2, firstPauseMs: 1 } };

/** Creates a directory. A path that ends with a slash is a folder. */
async function treeOf(entries: Record<string, string | Uint8Array>): Promise<string> {
  const root = await temporaryDirectory();
  for (const [path, content] of Object.entries(entries)) {
    await mkdir(path.endsWith('/') ? join(root, path) : dirname(join(root, path)), {
      recursive: true,
    });
    if (path.endsWith('/')) continue;
    await writeFile(join(root, path), content);
    await utimes(join(root, path), DATE, (DATE.getTime() + 0.5) / 1000);
  }
  return root;
}

/** Returns the content, date and executable bit of everything in a directory. */
async function contentsOf(root: string): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for (const path of await readdir(root, { recursive: true })) {
    const status = statSync(join(root, path), { bigint: true });
    const hash = status.isFile() && hashOf(await readFile(join(root, path)));
    found[path] = hash ? `${hash} ${status.mtimeMs} ${status.mode & 0o100n}` : 'folder';
  }
  return found;
}

/** Returns the paths that were stored, and the error's name for each that failed. */
async function partial(call: Promise<unknown>) {
  const error = await failure(call);
  if (!(error instanceof BatchError)) throw error;
  const errors = Object.fromEntries([...error.errors].map(([path, { name }]) => [path, name]));
  return { files: [...error.files.keys()].sort(), errors };
}

/** Replaces the body of the responses to a route. */
function alter(wire: Wire, route: RegExp, change: (body: Buffer<ArrayBuffer>) => BodyInit) {
  wire.intercept = async ({ path }, forward) => {
    const response = await forward();
    if (!route.test(path)) return response;
    return new Response(change(Buffer.from(await response.arrayBuffer())), response);
  };
}

const transfers = (wire: Wire) => wire.paths.filter((it) => /batch|content|uploads$/.test(it));

test('a tree goes up and down in batches, and a second call moves only what differs', async () => {
  const { client, wire, folder } = await setUp();
  const many = Array.from({ length: 260 }, (_, at) => [`many/deep/${at}`, `${at}`] as const);
  const root = await treeOf({
    ...Object.fromEntries(many),
    ...{ 'big/large': LARGE, chunks: noise(1, 700_000), none: '', run: 'true', 'a/b/empty/': '' },
  });
  await chmod(join(root, 'run'), 0o755);
  await utimes(join(root, 'none'), DATE, new Date(-86_400_500));
  const copy = join(await temporaryDirectory(), 'new/copy');
  const reports: Progress[][] = [[], []];
  const up = await uploadFolder(client, root, folder, { onProgress: (it) => reports[0]!.push(it) });
  const down = await downloadFolder(client, folder, copy, {
    onProgress: (it) => reports[1]!.push(it),
  });
  expect(await contentsOf(copy)).toEqual(await contentsOf(root));
  expect(statSync(join(copy, 'many')).mtime).toEqual(DATE);
  expect([up.files.size, down.files.get('big/large')?.size]).toEqual([264, LARGE.length]);
  expect(wire.paths.filter((path) => path.startsWith('/files/batch'))).toHaveLength(4);
  const total = [...down.files.values()].reduce((sum, { size }) => sum + size, 0);
  for (const steps of reports) {
    expect(steps.at(-1)).toEqual({ done: total, total });
    expect(steps).toEqual(steps.toSorted((one, other) => one.done - other.done));
  }

  wire.clear();
  expect((await uploadFolder(client, root, folder)).files.size).toBe(264);
  expect((await downloadFolder(client, folder, copy)).files.size).toBe(264);
  expect(transfers(wire)).toEqual([]);

  // The size and the date of the first stay as they were.
  await writeFile(join(root, 'many/deep/7'), '8');
  await utimes(join(root, 'many/deep/7'), DATE, (DATE.getTime() + 0.5) / 1000);
  await writeFile(join(root, 'big/large'), Buffer.concat([LARGE, Buffer.from('more')]));
  await utimes(join(root, 'chunks'), DATE, 1000);
  await chmod(join(root, 'run'), 0o644);
  const kept = await partial(uploadFolder(client, root, folder, { overwrite: false }));
  expect(kept.errors).toEqual({
    'many/deep/7': 'NameConflictError',
    'big/large': 'NameConflictError',
  });
  wire.clear();
  const { files } = await uploadFolder(client, root, folder);
  expect(['many/deep/7', 'big/large', 'run'].map((it) => files.get(it)?.version)).toEqual([
    2, 2, 1,
  ]);
  await downloadFolder(client, folder, copy);
  expect(await contentsOf(copy)).toEqual(await contentsOf(root));
  expect(wire.sent + wire.received).toBeLessThan(LARGE.length / 2);
});

test('an upload reports each item that fails or is skipped, and stores the others', async () => {
  const { client, folder } = await setUp();
  await client.uploadMany([{ path: 'file', content: noise(1, 1) }, { path: 'folder/' }], folder);
  const names = ['Maße', 'Masse', 'Twin/a', 'twin/b', 'a:b', 'file/', 'folder', 'out/a'];
  const root = await treeOf(Object.fromEntries(names.map((name) => [name, 'x'])));
  await writeFile(Buffer.concat([Buffer.from(`${root}/`), Buffer.from([0xff])]), 'x');
  const exclude = (path: string) => path === 'out';
  expect(await partial(uploadFolder(client, root, folder, { exclude }))).toEqual({
    files: ['Masse', 'Maße'],
    errors: {
      ...{ Twin: 'NameConflictError', twin: 'NameConflictError', 'a:b': 'ValidationError' },
      ...{ file: 'NameConflictError', folder: 'NameConflictError', '\ufffd': 'ValidationError' },
    },
  });

  const other = await treeOf({ 'Twin/a': '', 'twin/a': '', '.scaidrive-trash/a': '' });
  await symlink(root, join(other, 'link'));
  const exact = await client.createShare(`${folder.id} any`, { namePolicy: 'any' });
  const inner = await client.createFolder('Inner', exact);
  // This token cannot read the share's settings.
  const { files, skipped } = await uploadFolder(await client.narrow(inner), other);
  expect([...files.keys()].sort()).toEqual(['Twin/a', 'twin/a']);
  expect([...skipped.keys()].sort()).toEqual(['.scaidrive-trash', 'link']);
  const copy = await temporaryDirectory();
  await downloadFolder(client, inner, copy, { exclude: (path) => path === 'twin/a' });
  expect(Object.keys(await contentsOf(copy)).sort()).toEqual(['Twin', 'Twin/a', 'twin']);
});

test('a file that changes on either side during its upload is not stored as it', async () => {
  const { client, wire, folder } = await setUp();
  const root = await treeOf({ large: LARGE, small: 'one', good: 'good', theirs: 'mine' });
  const theirs = await client.upload(new Blob(['old']), 'theirs', folder);
  wire.intercept = async ({ path }, forward) => {
    if (path !== '/uploads') return forward();
    wire.intercept = (_, next) => next();
    for (const name of ['large', 'small']) {
      writeFileSync(join(root, name), 'two', { flag: 'r+' });
      utimesSync(join(root, name), DATE, (DATE.getTime() + 0.5) / 1000);
    }
    await client.update(theirs, new Blob(['new']));
    return forward();
  };
  expect(await partial(uploadFolder(client, root, folder))).toEqual({
    files: ['good'],
    errors: { large: 'IntegrityError', small: 'IntegrityError', theirs: 'VersionConflictError' },
  });
  expect(Buffer.from(await client.read(theirs)).toString()).toBe('new');
});

test('content that is corrupted on its way up is reported', async () => {
  const { client, wire, folder } = await setUp();
  wire.intercept = ({ path, init }, forward) => {
    const body = init.body as Uint8Array;
    if (path === '/files/batch') body[Buffer.from(body).indexOf('walrus')] = 0;
    return forward();
  };
  const root = await treeOf({ bad: 'walrus', good: 'seal' });
  const expected = { files: ['good'], errors: { bad: 'IntegrityError' } };
  expect(await partial(uploadFolder(client, root, folder))).toEqual(expected);
});

test('a token for one folder transfers trees, and one that only adds can upload', async () => {
  const { client, folder } = await setUp();
  const root = await treeOf({ 'a/e\u0301': 'one', 'a/empty/': '' });
  const limited = await client.narrow(folder);
  await uploadFolder(limited, root);
  await writeFile(join(root, 'a/e\u0301'), 'two');
  expect((await uploadFolder(limited, root)).files.get('a/e\u0301')?.version).toBe(2);
  const copy = await temporaryDirectory();
  await downloadFolder(limited, undefined, copy);
  expect(Object.keys(await contentsOf(copy)).sort()).toEqual(['a', 'a/empty', 'a/\u00e9']);

  const inbox = await client.createFolder('Inbox', folder);
  await uploadFolder(await client.narrow(inbox, { permissions: ['CREATE'] }), root);
  expect(await all(client.walk(inbox))).toHaveLength(3);
});

test('a download stays inside its folder, and leaves links and edited files alone', async () => {
  const { client, wire, folder } = await setUp();
  const names = ['escape', 'dots/a', 'twinA', 'twinB', 'linked/a', 'link', 'edited', 'good'];
  await uploadFolder(client, await treeOf(Object.fromEntries(names.map((it) => [it, it]))), folder);
  const root = await treeOf({ 'outside/file': 'mine', 'copy/edited': 'old' });
  await symlink(join(root, 'outside'), join(root, 'copy/linked'));
  await symlink(join(root, 'outside/file'), join(root, 'copy/link'));
  alter(wire, /snapshot|batch/, (body) => {
    if (!body.includes('"cursor"')) writeFileSync(join(root, 'copy/edited'), 'edited meanwhile');
    const renamed = body.toString().replace('"escape"', '"../escape"').replace('"dots"', '".."');
    return body.includes('"cursor"') ? renamed.replace('"twinB"', '"twinA"') : body;
  });
  expect(await partial(downloadFolder(client, folder, join(root, 'copy')))).toEqual({
    files: ['good'],
    errors: {
      ...{ '../escape': 'ValidationError', '..': 'ValidationError', twinA: 'NameConflictError' },
      ...{ linked: 'NameConflictError', link: 'NameConflictError', edited: 'IntegrityError' },
    },
  });
  const listing = (path: string) => readdirSync(join(root, path)).sort();
  expect([listing(''), listing('outside'), listing('copy')]).toEqual([
    ['copy', 'outside'],
    ['file'],
    ['edited', 'good', 'link', 'linked'],
  ]);
  expect(await readFile(join(root, 'copy/link'), 'utf8')).toBe('mine');
  expect(await readFile(join(root, 'copy/edited'), 'utf8')).toBe('edited meanwhile');
});

test('a download gets the current version, and reports what is corrupt or gone', async () => {
  const { client, wire, folder } = await setUp(FAST_RETRY);
  const root = await treeOf({ bad: 'walrus', changed: 'old', gone: 'gone', good: 'good' });
  const { files } = await uploadFolder(client, root, folder);
  wire.intercept = async ({ path }, forward) => {
    if (path === '/files/batch/download') {
      await client.update(files.get('changed')!, new Blob(['new']));
      await client.delete(files.get('gone')!);
    }
    const response = await forward();
    if (!/download|content/.test(path)) return response;
    return new Response((await response.text()).replace('walrus', 'WALRUS'), response);
  };
  const copy = await temporaryDirectory();
  expect(await partial(downloadFolder(client, folder, copy))).toEqual({
    files: ['changed', 'good'],
    errors: { bad: 'IntegrityError', gone: 'NotFoundError' },
  });
  expect((await readdir(copy)).sort()).toEqual(['changed', 'good']);
  expect(await readFile(join(copy, 'changed'), 'utf8')).toBe('new');
});

test('a readable item in a hidden folder fails the download', async () => {
  const { client, folder } = await setUp();
  const root = await treeOf({ 'hidden/a': 'a', b: 'b' });
  const inner = (await uploadFolder(client, root, folder)).files.get('hidden/a')!;
  const body = { inherit_from_parent: false, copy_inherited: false };
  await client.request('PUT', `/permissions/acl/folder/${inner.folder_id}/inheritance`, body);
  const email = `${unique()}@example.com`;
  const other = new Client(url, await tokenFor(email));
  for (const item of [folder, inner]) await client.shareWith(item, email, 'reader');
  const { files, errors } = await partial(
    downloadFolder(other, folder, await temporaryDirectory()),
  );
  expect([files, Object.values(errors)]).toEqual([['b'], ['PermissionDeniedError']]);
});

test('broken responses are continued, and an outage or an abort ends the download', async () => {
  const { client, wire, folder } = await setUp(FAST_RETRY);
  const root = await treeOf({ a: 'one', b: 'two', c: 'three' });
  await uploadFolder(client, root, folder);
  const attempt = async (options = {}) => {
    const copy = await temporaryDirectory();
    await downloadFolder(client, folder, copy, options);
    return contentsOf(copy);
  };
  // The last file never arrives in a batch.
  alter(wire, /batch/, (body) => body.subarray(0, -1));
  expect(await attempt()).toEqual(await contentsOf(root));
  alter(wire, /batch|content/, (body) => body.subarray(0, -1));
  expect(Object.values((await partial(attempt())).errors)).toEqual(['NetworkError']);
  alter(wire, /snapshot/, (body) => body.subarray(0, body.indexOf('\n') + 1));
  await expect(attempt()).rejects.toThrow('listing broke off');
  wire.intercept = ({ path }, forward) =>
    /batch|me/.test(path) ? Promise.reject(new TypeError('no route')) : forward();
  await expect(attempt()).rejects.toThrow(NetworkError);
  wire.intercept = (_, forward) => forward();
  const stop = new AbortController();
  const onProgress = () => stop.abort(new Error('cancelled'));
  await expect(attempt({ signal: stop.signal, onProgress })).rejects.toThrow('cancelled');
});

test('single transfers keep dates', async () => {
  const { client, folder } = await setUp();
  const path = join(await treeOf({ a: 'one' }), 'a');
  const file = await client.upload(await fileSource(path), 'a', folder);
  const picked = new File(['two'], 'b', { lastModified: DATE.getTime() });
  const many = await client.uploadMany([{ path: 'b', content: picked }], folder);
  expect([file, many.get('b')].map((it) => it?.client_modified_at)).toEqual([
    DATE.toISOString(),
    DATE.toISOString(),
  ]);
  await download(client, file, `${path}.copy`);
  await download(client, file, `${path}.now`, { keepDates: false });
  expect(statSync(`${path}.copy`, { bigint: true }).mtimeMs).toBe(BigInt(DATE.getTime()));
  expect(statSync(`${path}.now`).mtimeMs).toBeGreaterThan(DATE.getTime() + 1000);
  await utimes(path, 1, 1);
  const updated = await client.update(file, await fileSource(path));
  expect(updated.client_modified_at).toBe('1970-01-01T00:00:01.000Z');
  const given = await client.update(updated, await fileSource(path), { clientModifiedAt: DATE });
  expect(given.client_modified_at).toBe(DATE.toISOString());
});

test('names are compared as by the server, and checked for Windows', () => {
  const isSame = ([one, other]: string[]) => portableKey(one!) === portableKey(other!);
  expect(['É e\u0301', 'ς Σ', 'ẞ ß'].filter((pair) => !isSame(pair.split(' ')))).toEqual([]);
  expect(['ß ss', 'ı i', 'İ i'].filter((pair) => isSame(pair.split(' ')))).toEqual([]);
  const names = ['..\\a', 'C:a', 'nul.txt', 'a.', 'console'];
  expect(names.filter((name) => isSafeName(name, 'win32'))).toEqual(['console']);
  expect(names.filter((name) => isSafeName(name, 'linux'))).toEqual(names);
});
