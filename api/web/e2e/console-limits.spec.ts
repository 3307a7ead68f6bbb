// Quotas, groups and settings: the console says what a save will do.

import type { Page } from '@playwright/test';

import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, fill, pick, row, submit } from './support/forms';
import type { Schemas, User } from './support/user';

const ADMIN = { name: 'Site Admin', role: 'tenant_admin' } as const;
const question = (page: Page) => dialog(page, 'Before you save');

async function createGroup(admin: User, name: string, member: User): Promise<string> {
  const { id } = await admin.api('POST', '/admin/groups', { name });
  await admin.api('POST', `/admin/groups/${id}/members`, { user_id: member.id });
  return id;
}

test(
  '“Add quota” asks before it replaces a quota',
  { tag: '@quick' },
  async ({ page, createUser }) => {
    const admin = await createUser(ADMIN);
    const user = await createUser({ name: 'Quinn Quota' });
    await user.putFiles({ 'a.bin': new Uint8Array(3000) });
    const path = `/quotas/users/${user.id}`;
    await admin.api('PUT', path, { limit_bytes: 5e9 });
    await admin.signIn(page, '/admin/quotas');
    await button(page, 'Add quota').click();
    const form = dialog(page, 'Add quota');
    await pick(form, 'User', user.name);
    await fill(form, { Limit: '2', 'Unit of Limit': 'kB' });
    await button(form, 'Save').click();
    await expect(question(page)).toContainText('already has a quota of 5 GB');
    await expect(question(page)).toContainText('already stores 3 kB');
    await checkScreen(page, 'admin-before-saving');
    await submit(question(page), 'Cancel');
    await expect(form.getByRole('alert')).toHaveText('Nothing was saved.');
    expect(await admin.api('GET', path)).toMatchObject({ limit_bytes: 5e9 });
    await button(form, 'Save').click();
    await submit(question(page), 'Save anyway');
    await expect(form).toBeHidden();
    expect(await admin.api('GET', path)).toMatchObject({ limit_bytes: 2000 });
    await admin.api('DELETE', path);
  },
);

test('a group’s quota names what it limits', async ({ page, startNode, createUser }) => {
  const node = await startNode();
  const admin = await createUser(ADMIN, node);
  const member = await createUser({}, node);
  await createGroup(admin, 'Sales', member);
  await admin.signIn(page, '/admin/quotas');
  await button(page, 'Add quota').click();
  const form = dialog(page, 'Add quota');
  await form.getByLabel('Applies to').selectOption('group');
  await pick(form, 'Group', 'Sales');
  await expect(form).toContainText('“Sales” owns no team folder');
  await checkScreen(page, 'admin-group-quota');
  await fill(form, { Limit: '1', 'Unit of Limit': 'kB' });
  await button(form, 'Save').click();
  await submit(question(page), 'Save anyway');
  await expect(row(page, 'Sales')).toContainText('Limits nothing');

  await page.goto(`${node.url}/shares`);
  await button(page, 'New team folder').first().click();
  await submit(dialog(page, 'New team folder'), 'Create', { Name: 'Offers', Owner: 'Sales' });
  await page.goto(`${node.url}/admin/quotas`);
  await expect(row(page, 'Sales')).toContainText('Group’s team folders: Offers');
  const { shares } = await member.api<Schemas['ShareList']>('GET', '/shares?search=Offers');
  await expect(member.putFiles({ 'a.bin': new Uint8Array(2000) }, shares[0]?.id)).rejects.toThrow(
    'QUOTA_EXCEEDED',
  );
});

test('a deleted group’s team folder keeps an owner and its limit', async ({
  page,
  startNode,
  createUser,
}) => {
  const node = await startNode();
  const admin = await createUser(ADMIN, node);
  const group = await createGroup(admin, 'Sales', await createUser({}, node));
  const share = await admin.api('POST', '/shares', { name: 'Offers', owner_id: group });
  await admin.api('PUT', `/quotas/groups/${group}`, { limit_bytes: 1e6 });
  const hold = await admin.api('POST', '/enterprise/legal-holds', { name: 'Dispute' });
  const scope = { scope_type: 'group', scope_id: group };
  await admin.api('POST', `/enterprise/legal-holds/${hold.id}/items`, scope);
  await admin.signIn(page, '/admin/groups');
  await choose(page, 'Sales', 'Delete');
  const form = dialog(page, 'Delete “Sales”?');
  await expect(form).toContainText('You become the owner of its team folders: Offers');
  await expect(form).toContainText('limit of 1 MB');
  await checkScreen(page, 'admin-delete-group');
  await submit(form, 'Delete');
  expect(await admin.api('GET', `/shares/${share.id}`)).toMatchObject({
    owner_id: admin.id,
    quota_bytes: 1e6,
  });
  await page.goto(`${node.url}/admin/legal-holds`);
  await expect(row(page, 'Deleted group')).toBeVisible();
  await expect(page.getByText(group)).toBeHidden();
});

test('settings name what they delete and end', async ({ page, startNode, createUser }) => {
  const admin = await createUser(ADMIN, await startNode());
  const [offer, old] = await admin.putFiles({ 'offer.txt': 'a', 'old.bin': new Uint8Array(4000) });
  await admin.api('DELETE', `/files/${old?.id}`);
  await admin.api('POST', '/external/links', {
    share_id: admin.shareId,
    resource_type: 'file',
    resource_id: offer?.id,
    link_type: 'DOWNLOAD',
  });
  await admin.signIn(page, '/admin/settings');
  const storage = page.getByRole('region', { name: 'Storage' });
  await fill(storage, { 'Keep trash (days)': '0' });
  await button(storage, 'Save').click();
  await expect(question(page)).toContainText(/more than 0 days.*holds 4 kB/);
  await submit(question(page), 'Save anyway');
  await expect(page.getByText('Saved.', { exact: true })).toBeVisible();
  const links = page.getByRole('region', { name: 'External links' });
  await fill(links, { 'Require a password on every link': true });
  await button(links, 'Save').click();
  await expect(question(page)).toContainText('Links that stop working now (1): offer.txt');
  await submit(question(page), 'Cancel');
  const { settings } = await admin.api<Schemas['TenantDetails']>('GET', '/admin/tenant');
  // The largest file is shown rounded, and must not change with the form.
  expect(settings).toMatchObject({
    trash_retention_days: 0,
    link_password_required: false,
    max_file_size_bytes: 5 * 2 ** 30,
  });
});

test('a budget and the default quota name whom they stop', async ({
  page,
  startNode,
  createUser,
}) => {
  const admin = await createUser(ADMIN, await startNode());
  await admin.putFiles({ 'a.bin': new Uint8Array(3000) });
  const budget = { kind: 'egress_bytes', period: 'month', limit: 5e9 };
  await admin.api('PUT', `/budgets/user/${admin.id}`, budget);
  await admin.signIn(page, '/admin/budgets');
  await button(page, 'Add budget').click();
  const form = dialog(page, 'Add budget');
  await pick(form, 'User', admin.name);
  await fill(form, { Limit: '1' });
  await button(form, 'Save').click();
  await expect(question(page)).toContainText('budget of 5 GB. This replaces it with 1 GB');

  await page.goto(`${admin.node.url}/admin/quotas`);
  const section = page.getByRole('region', { name: 'Default quota' });
  await fill(section, { 'Storage for each user': '1', 'Unit of Storage for each user': 'kB' });
  await button(section, 'Save').click();
  await expect(question(page)).toContainText('can upload nothing more: Site Admin');
});
