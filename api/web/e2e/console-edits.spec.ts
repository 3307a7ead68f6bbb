// A form saves only what the user has edited, and says what the save does.

import type { Page } from '@playwright/test';

import { edit } from './support/edits';
import { expect, test } from './support/fixtures';
import { button, choose, dialog, fill, openSharing, row, submit } from './support/forms';
import type { Schemas } from './support/user';

const ADMIN = { name: 'Site Admin', role: 'tenant_admin' } as const;
const question = (page: Page) => dialog(page, 'Before you save');

test('settings keep another administrator’s changes', async ({
  page,
  startNode,
  createUser,
  consoleErrors,
}) => {
  const admin = await createUser(ADMIN, await startNode());
  const region = (name: string) => page.getByRole('region', { name });
  const [storage, links] = [region('Storage'), region('External links')];
  await admin.signIn(page, '/admin/settings');
  await fill(links, { 'Longest lifetime (days)': '30' });
  const settings = { external_sharing: false, max_file_size_bytes: 2e6, dedup_scope: 'share' };
  await admin.api('PATCH', '/admin/tenant', { settings });
  await fill(storage, { 'Keep trash (days)': '60' });
  await button(storage, 'Save').click();
  await expect(links.getByLabel('Allow external links and guests')).not.toBeChecked();
  await expect(storage.locator('[name=max_file_size_bytes]')).toHaveValue('2');
  await button(links, 'Save').click();
  await fill(storage, { 'Keep trash (days)': '61' });
  await button(storage, 'Save').click();
  await expect
    .poll(() => admin.api('GET', '/admin/tenant'))
    .toMatchObject({
      settings: { ...settings, link_max_lifetime_days: 30, trash_retention_days: 61 },
    });

  consoleErrors.allow(/status of 422/);
  await storage.locator('[name=max_file_size_bytes]').fill('0');
  await button(storage, 'Save').click();
  await expect(storage.getByRole('alert')).toContainText('Must be at least 1 B.');
});

test('a budget keeps another administrator’s change', async ({ page, startNode, createUser }) => {
  const admin = await createUser(ADMIN, await startNode());
  const [path, budget] = [`/budgets/user/${admin.id}`, { kind: 'api_units', period: 'day' }];
  await admin.api('PUT', path, { ...budget, limit: 100_000 });
  await admin.signIn(page, '/admin/budgets');
  await page.getByRole('button', { name: /^Actions for/ }).click();
  await page.getByRole('menuitem', { name: 'Edit' }).click();
  await admin.api('PUT', path, { ...budget, limit: 200_000 });
  await page.locator('[name=warning_threshold_1]').fill('50');
  await submit(page.getByRole('dialog'), 'Save');
  expect(await admin.api('GET', path)).toMatchObject({
    budgets: [{ limit: 200_000, warning_threshold_1: 50 }],
  });
});

test('a team folder’s settings ask only before they delete', async ({ page, user }) => {
  const share = await user.createShare('Offers');
  const [file] = await user.putFiles({ 'old.bin': new Uint8Array(4000) }, share.id);
  await user.api('DELETE', `/files/${file?.id}`);
  await user.signIn(page, `/files/${share.id}`);
  const sharing = await openSharing(page, 'Settings');
  await fill(sharing, { 'Keep trash (days)': '7' });
  await button(sharing, 'Save').click();
  await expect(page.getByText('Saved.', { exact: true })).toBeVisible();
  await fill(sharing, { 'Keep trash (days)': '0' });
  await button(sharing, 'Save').click();
  await expect(question(page)).toContainText('holds 4 kB');
  await submit(question(page), 'Cancel');
  const { settings } = await user.api<Schemas['Share']>('GET', `/shares/${share.id}`);
  expect(settings.trash_retention_days).toBe(7);
});

test('the console says what quotas, policies and links do', async ({
  page,
  startNode,
  createUser,
}) => {
  const node = await startNode();
  const admin = await createUser(ADMIN, node);
  const user = await createUser({ name: 'Quinn Quota' }, node);
  const [file] = await user.putFiles({ 'a.bin': new Uint8Array(3000) });
  const link = { share_id: user.shareId, resource_type: 'file', resource_id: file?.id };
  await user.api('POST', '/external/links', { ...link, link_type: 'DOWNLOAD' });
  const quota = `/quotas/users/${user.id}`;
  await admin.api('PUT', quota, { limit_bytes: 5000, limit_type: 'soft' });
  await admin.api('PUT', '/quotas/defaults', { user_limit_bytes: 1000 });
  await admin.signIn(page, '/admin/quotas');
  await choose(page, user.name, 'Edit');
  const form = dialog(page, /Quinn Quota/);
  await fill(form, { Limit: '2' });
  await button(form, 'Save').click();
  await expect(question(page)).toContainText('further uploads are refused at once');
  await submit(question(page), 'Save anyway');
  await expect(row(page, user.name)).toContainText('Uploads refused');
  await choose(page, user.name, 'Remove');
  await expect(form).toContainText('The default quota of 1 kB then applies');

  await admin.api('POST', `${quota}/exempt`, { exempt: true });
  await page.goto(`${node.url}/admin/users`);
  await expect(row(page, user.name)).toContainText('Exempt');

  await page.goto(`${node.url}/admin/settings`);
  const links = page.getByRole('region', { name: 'External links' });
  await fill(links, { 'Require a password on every link': true });
  await button(links, 'Save').click();
  await expect(question(page)).toContainText('stop working now (1): 1 by Quinn Quota');

  const policy = { name: 'Records', scope_type: 'tenant', trigger: 'modification' };
  const policies = '/enterprise/retention-policies';
  const { id } = await admin.api('POST', policies, { ...policy, minimum_days: 30 });
  await page.goto(`${node.url}/admin/retention`);
  await choose(page, 'Records', 'Edit');
  await page.locator('[name=trigger]').selectOption('creation');
  await button(page, 'Save').click();
  await expect(question(page)).toContainText('created more than 30 days ago lose it now');
  await submit(question(page), 'Save anyway');
  await expect
    .poll(() => admin.api('GET', `${policies}/${id}`))
    .toMatchObject({ trigger: 'creation', minimum_days: 30 });
});

test('a conflict in a deleted folder says where its copy goes', async ({
  page,
  user,
  consoleErrors,
}) => {
  consoleErrors.allow(/status of 410/);
  const share = await user.createShare('Plans', { conflict_resolution: 'MANUAL' });
  const [file] = await user.putFiles({ 'Kept/Old/Inner/plan.txt': 'first' }, share.id);
  if (!file) throw new Error('The file was not created.');
  await edit(user, file, 'second');
  const id = await edit(user, file, 'third');
  await user.api(
    'DELETE',
    `/folders/${(await user.item('/Kept/Old', share.id)).id}?recursive=true`,
  );
  await user.signIn(page, `/conflicts/${id}`);
  await expect(page.getByText('The folder “Old” is in the trash')).toContainText('copy in “Kept”');
  await expect(page.getByText('The file is in the trash.')).toBeVisible();
  await button(page, 'Use this change').click();
  await expect(page.getByText('The change was saved as a copy in “Kept”.')).toBeVisible();
});
