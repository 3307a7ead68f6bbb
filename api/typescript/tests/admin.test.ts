import { expect, test } from 'vitest';

import { Client, NotFoundError } from '../src/index.js';
import { names } from './support/all.js';
import { admin, unique, url } from './support/server.js';

test('a tenant is created, administered with its key, and deleted', async () => {
  const root = await admin();
  const tenant = await root.createTenant(`t${unique()}`, { displayName: 'Acme' });
  expect((await root.tenants()).map((it) => it.id)).toContain(tenant.id);
  expect((await root.updateTenant(tenant, { displayName: null })).display_name).toBe(tenant.name);
  const inside = new Client(url, (await root.createTenantKey(tenant, 'Setup')).secret);
  expect((await inside.me()).tenant_id).toBe(tenant.id);
  await root.deleteTenant(tenant, { confirmName: tenant.name, graceDays: 7 });
  expect((await root.tenant(tenant)).status).toBe('suspended');
  await root.restoreTenant(tenant);
  await root.updateTenant(tenant, { status: 'active' });
  expect(await inside.groups()).toEqual([]);
});

test('users and groups are managed', async () => {
  const root = await admin();
  const name = unique();
  const user = await root.createUser(`${name}@example.com`, { quotaBytes: 1000 });
  expect(await root.users({ search: name })).toMatchObject([{ id: user.id, quota_bytes: 1000 }]);
  expect((await root.suspendUser(user)).status).toBe('suspended');
  await root.activateUser(user);
  expect((await root.user(user)).status).toBe('active');
  const group = await root.updateGroup(await root.createGroup(name), { description: 'Staff' });
  await root.addGroupMember(group, user);
  expect(await root.groupMembers(group)).toMatchObject([{ user_id: user.id }]);
  await root.removeGroupMember(group, user);
  expect(await root.group(group)).toMatchObject({ description: 'Staff', member_count: 0 });
  await root.deleteGroup(group);
  await expect(root.group(group)).rejects.toThrow(NotFoundError);
  await root.deleteUser(user);
  expect((await root.users({ search: name })).filter((it) => it.status === 'active')).toEqual([]);
});

test('shares and their members are managed', async () => {
  const root = await admin();
  const group = await root.createGroup(unique());
  const share = await root.createShare(unique(), { namePolicy: 'any', quotaBytes: 1000 });
  await root.updateShare(share, { maxVersions: 3, description: 'Plans' });
  const settings = { name_policy: 'any', max_versions: 3 };
  expect(await root.share(share)).toMatchObject({ description: 'Plans', settings });
  await root.addShareMember(share, group, 'reader', { expiresAt: new Date('2099-01-01') });
  const member = await root.updateShareMember(share, group, { role: 'admin', expiresAt: null });
  expect([member.role, member.expires_at ?? null]).toEqual(['admin', null]);
  await root.removeShareMember(share, group);
  expect((await root.shareMembers(share)).map((it) => it.principal_id)).not.toContain(group.id);

  await root.deleteShare(share);
  expect(await names(root.shares())).not.toContain(share.name);
  expect(await names(root.shares({ includeTrashed: true }))).toContain(share.name);
  await root.deleteShare(await root.restoreShare(share));
  await root.purgeShare(share);
  expect(await names(root.shares({ includeTrashed: true }))).not.toContain(share.name);
});
