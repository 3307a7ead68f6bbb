import type { Page } from '@playwright/test';

import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, fill, pick, row, submit } from './support/forms';

/** Reads a new secret from its dialog, and closes the dialog. */
async function takeSecret(page: Page, name: string, label: string): Promise<string> {
  const shown = page.getByRole('dialog', { name, exact: true });
  const secret = await shown.getByLabel(label, { exact: true }).inputValue();
  await submit(shown, 'Done');
  return secret;
}

test(
  'service accounts, API keys and app passwords',
  { tag: '@quick' },
  async ({ page, createUser }) => {
    const admin = await createUser({ name: 'Key Keeper', role: 'tenant_admin' });
    await admin.signIn(page, '/admin/service-accounts');
    const statusWith = async (secret: string) => {
      const headers = { authorization: `Bearer ${secret}` };
      return (await fetch(new URL('/api/v1/users/me', page.url()), { headers })).status;
    };

    const name = `Export ${Date.now()}`;
    await button(page, 'Add service account').click();
    const fields = { Name: name, Access: 'Read files' };
    await submit(dialog(page, 'Add service account'), 'Add service account', fields);
    await choose(page, name, 'API keys');
    await button(page, 'Create key').click();
    await submit(dialog(page, 'Create key'), 'Create key', { Name: 'Production' });
    const key = await takeSecret(page, 'Production', 'API key');
    expect(await statusWith(key)).toBe(200);
    await expect(row(dialog(page, /^API keys/), 'Production')).toContainText('Read files');
    await checkScreen(page, 'admin-api-keys');
    await button(page, 'Revoke Production').click();
    await submit(dialog(page, /^Revoke/), 'Revoke');
    expect(await statusWith(key)).toBe(401);

    await page.goto(new URL('/account', page.url()).href);
    await button(page, 'Create app password').click();
    await submit(dialog(page, 'Create app password'), 'Create app password', { Name: 'Phone' });
    const password = await takeSecret(page, 'Phone', 'App password');
    expect(await statusWith(password)).toBe(200);
    await button(page, 'Revoke Phone').scrollIntoViewIfNeeded();
    await checkScreen(page, 'account-app-passwords');
    await button(page, 'Revoke Phone').click();
    await submit(dialog(page, /^Revoke/), 'Revoke');
    expect(await statusWith(password)).toBe(401);
  },
);

test('an account that acts for a group, and a folder password', async ({ page, createUser }) => {
  const admin = await createUser({ name: 'Folder Keeper', role: 'tenant_admin' });
  const name = `Portal ${Date.now()}`;
  const group = await admin.api('POST', '/admin/groups', { name: `Customers of ${name}` });
  const share = await admin.createShare(`Scans of ${name}`);
  const folder = await admin.api('POST', '/folders', { name: 'Inbox', share_id: share.id });
  await admin.signIn(page, '/admin/service-accounts');

  await button(page, 'Add service account').click();
  const adding = dialog(page, 'Add service account');
  await fill(adding, { Name: name, 'Act for users': true });
  await pick(adding, 'Group', `Customers of ${name}`);
  const saved = page.waitForResponse((response) => response.status() === 201);
  await submit(adding, 'Add service account');
  expect(await (await saved).json()).toMatchObject({
    scopes: ['files:read', 'files:write', 'users:act'],
    acts_for_group_id: group.id,
  });
  await choose(page, name, 'Edit');
  await expect(page.getByRole('combobox', { name: 'Group' })).toHaveValue(`Customers of ${name}`);

  await page.goto(new URL('/account', page.url()).href);
  await button(page, 'Create app password').click();
  const creating = dialog(page, 'Create app password');
  await fill(creating, { Name: 'Scanner', Access: 'Read files', 'Limit to one folder': true });
  await button(creating, 'Create app password').click();
  await expect(creating).toContainText('Open the team folder or folder');
  await button(creating, share.name).click();
  await button(creating, 'Inbox').click();
  await checkScreen(page, 'account-app-password-folder');
  await submit(creating, 'Create app password');
  const authorization = `Bearer ${await takeSecret(page, 'Scanner', 'App password')}`;
  await expect(row(page, 'Only “Inbox”')).toContainText('Read files');
  const me = await fetch(new URL('/api/v1/users/me', page.url()), { headers: { authorization } });
  const limit = { resource_id: folder.id, permissions: ['READ'] };
  expect(await me.json()).toMatchObject({ limit });
});
