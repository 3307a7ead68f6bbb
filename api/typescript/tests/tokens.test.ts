import { expect, test } from 'vitest';

import * as sdk from '../src/index.js';
import { names } from './support/all.js';
import { admin, setUp, unique, url } from './support/server.js';

test('a folder token reaches only its folder, and survives JSON', async () => {
  const { client, share, folder } = await setUp();
  const outside = await client.createFolder('Outside', share);
  const narrowed = await client.narrow(folder, { permissions: ['READ', 'CREATE'], expiresIn: 600 });
  const token = JSON.parse(JSON.stringify(await narrowed.token())) as sdk.Token;
  expect(token.expiresAt).toMatch(/Z$/);
  const page = new sdk.Client(url, () => token);
  const created = await page.createFolder('Inside');
  expect(await names(page.children())).toEqual(['Inside']);
  expect((await page.find('/Project/Inside')).id).toBe(created.id);
  await expect(page.delete(created)).rejects.toThrow(sdk.PermissionDeniedError);
  await expect(page.folder(outside)).rejects.toThrow(sdk.NotFoundError);
  await expect(page.narrow(outside)).rejects.toThrow(sdk.TokenExchangeError);
  await client.delete(folder);
  await expect(page.createFolder('Late')).rejects.toThrow(sdk.NotFoundError);
});

test('a token without READ creates folders, and gets only their ids', async () => {
  const { client, share, folder } = await setUp();
  const scanner = await client.narrow(folder, { permissions: ['CREATE'] });
  const { id, ...rest } = await scanner.createFolder('Scans', folder.id);
  expect(rest).toEqual({ share_id: share.id });
  expect((await client.folder(id)).name).toBe('Scans');
});

test('a mistake in the limits never gives a wider token', async () => {
  const { client, wire, folder } = await setUp();
  const mistakes = [[], [''], 'READ'].map((permissions) => ({ permissions }));
  for (const limits of [...mistakes, { permission: ['READ'] }])
    await expect(client.narrow(folder, limits as object)).rejects.toThrow(TypeError);
  for (const resource of [null, { permissions: ['READ'] }, Promise.resolve(folder)])
    await expect(client.narrow(resource as never)).rejects.toThrow(TypeError);
  expect(wire.paths).toEqual([]);
  await expect(client.narrow(undefined as never)).rejects.toThrow("'all'");
  await expect(client.actFor('usr_1', undefined as never)).rejects.toThrow("'all'");
  await expect(client.narrow('')).rejects.toThrow(TypeError);
});

test('a revoked token and its source are renewed once for all calls', async () => {
  const { client, wire, folder } = await setUp();
  const source = await client.narrow(folder, { expiresIn: 600 });
  // It asks for more time than its source has.
  const inner = await source.narrow('all', { expiresIn: 1200 });
  const { accessToken: token } = await source.token();
  await client.api.POST('/api/v1/auth/revoke', { body: { token } });
  wire.clear();
  const results = await Promise.all([1, 2, 3, 4, 5, 6].map(() => inner.folder(folder)));
  expect(results.map((it) => it.id)).toEqual(Array(6).fill(folder.id));
  // The dead source, its renewal, the request for too much time, and the one without.
  expect(wire.paths.filter((path) => path === '/auth/token')).toHaveLength(4);
});

test('a backend acts for a user, also after the address has changed', async () => {
  const root = await admin();
  const email = `${unique()}@example.com`;
  const [user, group] = [await root.createUser(email), await root.createGroup(unique())];
  const scopes = ['files:read', 'files:write', 'users:act'];
  const account = await root.createServiceAccount(unique(), { scopes, actsFor: group });
  const key = await root.createApiKey(account, 'Backend', { expiresAt: new Date('2099-01-01') });
  const backend = new sdk.Client(url, key.secret);
  await expect(backend.actFor(email)).rejects.toThrow(sdk.TokenExchangeError);
  await root.addGroupMember(group, user);
  const acting = await backend.actFor(email);
  await root.updateUser(user, { email: `new-${email}`, displayName: 'Ann' });
  await root.api.POST('/api/v1/auth/revoke', {
    body: { token: (await acting.token()).accessToken },
  });
  expect(await acting.me()).toMatchObject({ id: user.id, display_name: 'Ann' });

  expect((await root.apiKeys(account)).map((it) => it.id)).toEqual([key.id]);
  await root.revokeApiKey(account, key);
  await expect(acting.me()).rejects.toThrow(sdk.TokenExchangeError);
  await root.deleteServiceAccount(account);
  expect((await root.serviceAccounts()).map((it) => it.id)).not.toContain(account.id);
});
