import { expect, test } from 'vitest';

import { Client, NameConflictError, NotFoundError, PermissionDeniedError } from '../src/index.js';
import { download, downloadFolder, uploadFolder } from '../src/node.js';
import { failure, names } from './support/all.js';
import { setUp, tokenFor, url } from './support/server.js';

async function withFile() {
  const context = await setUp();
  const file = await context.client.upload(new Blob(['walrus']), 'a.txt', context.folder);
  return { ...context, file };
}

test('copy duplicates a file or a folder, and replaces nothing', async () => {
  const { client, share, folder, file } = await withFile();
  expect(await client.copy(file, share)).toMatchObject({ path: '/a.txt', size: 6 });
  const copy = await client.copy(folder, share, { name: 'Copy' });
  expect(await names(client.children(copy))).toEqual(['a.txt']);
  await expect(client.copy(file, folder)).rejects.toThrow(NameConflictError);
});

test('a link is created with its limits, listed and revoked', async () => {
  const { client, share, folder, file } = await withFile();
  const link = await client.createLink(file.id, { maxDownloads: 2 });
  expect(link).toMatchObject({ link_type: 'DOWNLOAD', resource_id: file.id, max_downloads: 2 });
  const dropZone = await client.createLink(folder, { linkType: 'UPLOAD' });
  expect(dropZone).toMatchObject({ link_type: 'UPLOAD', resource_type: 'folder' });
  expect(await client.createLink(share)).toMatchObject({ resource_type: 'share' });
  await client.revokeLink(link);
  expect(await client.links(file)).toMatchObject([{ id: link.id, status: 'revoked' }]);
  for (const mistake of [{ pasword: 'hush' }, { allowedIps: [] }])
    await expect(client.createLink(file, mistake)).rejects.toThrow(TypeError);
});

test('shareWith gives access to one folder, and unshare ends it', async () => {
  const { client, share, folder, file } = await withFile();
  const colleague = new Client(url, await tokenFor('colleague@example.com'));
  await client.shareWith(folder, 'colleague@example.com', 'reader');
  expect(await names(colleague.children(folder))).toEqual(['a.txt']);
  await expect(colleague.share(share)).rejects.toThrow();
  await client.shareWith(folder, [await colleague.me()], 'uploader');
  await colleague.upload(new Blob([]), 'b.txt', folder);
  await expect(colleague.file(file)).rejects.toThrow(PermissionDeniedError);
  await client.unshare(folder, await colleague.me());
  await expect(colleague.upload(new Blob([]), 'c.txt', folder)).rejects.toThrow(NotFoundError);
});

test('requestRaw returns archives, tables and batches, and request names it', async () => {
  const { client, share, folder, file } = await withFile();
  const text = async (...args: Parameters<Client['requestRaw']>) =>
    (await client.requestRaw(...args)).text();
  const archive = `/api/v1/folders/${folder.id}/content`;
  expect(await text('GET', archive)).toMatch(/^PK/);
  const report = `/permissions/report/share/${share.id}`;
  expect(await text('GET', report, null, { format: 'csv' })).toContain('typescript@example.com,');
  expect(await text('POST', '/files/batch/download', { file_ids: [file.id] })).toMatch(/\nwalrus$/);
  await expect(client.request('GET', archive)).rejects.toThrow('application/zip, use `requestRaw`');
  expect(await client.request('GET', `/api/v1/files/${file.id}`)).toMatchObject({ id: file.id });
});

test('a name or an item of the wrong kind is a TypeError that names the fix', async () => {
  const { client, wire, share, folder, file } = await withFile();
  const content = new Blob([]);
  const cases: [() => Promise<unknown>, string][] = [
    [() => download(client, folder, 'absent/a'), '`downloadFolder`'],
    [() => client.read(share), '`downloadFolder`'],
    [() => client.update(folder, content), '`uploadFolder`'],
    [() => downloadFolder(client, file, 'absent'), '`download`'],
    [() => downloadFolder(client, folder, ''), 'not empty'],
    [() => uploadFolder(client, 'package.json', folder), '`upload`'],
    [() => uploadFolder(client, 'tests', share.name), '`shares`'],
    [() => client.upload(content, 'a', share.name), '`shares`'],
    [() => client.upload(content, 'a', file), '`folder_id`'],
    [() => client.find('/a', share.name), '`shares`'],
    [() => client.changes(folder), '`share_id`'],
    [() => client.search('a', { within: share.name }), '`shares`'],
    [() => client.copyMany([file], share.name), '`shares`'],
    [() => client.shareMembers(share.name), '`shares`'],
    [() => client.narrow(share.name), '`shares`'],
    [() => client.removeShareMember(share, 'ann@example.com'), '`users('],
    [() => client.delete(share), '`deleteShare`'],
    [() => client.shareWith(folder, 'Sales', 'reader'), '`groups`'],
    [() => client.groupMembers('Sales'), '`groups`'],
  ];
  wire.clear();
  for (const [call, fix] of cases) {
    const error = await failure(call());
    expect(error, String(call)).toBeInstanceOf(TypeError);
    expect(String(error), String(call)).toContain(fix);
  }
  expect(wire.paths).toEqual([]);
});
