import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

import type { Page, Route } from '@playwright/test';

import { button, choose, expectNames, goTo } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { dialog, submit } from './support/forms';
import type { Schemas } from './support/user';

const PROFILE = 'Enter your name and address';

const titles = (page: Page, status: string) =>
  page.locator(`.checklist [data-status=${status}] h3`);

test('a new user follows the checklist, hides it and finds it again', async ({ page, user }) => {
  await user.api('POST', '/users/me/app-passwords', { name: 'Never used' });
  await user.signIn(page);
  await expect(page.getByText('0 of 3 done')).toBeVisible();
  await checkScreen(page, 'checklist-user');
  const chooser = page.waitForEvent('filechooser');
  await button(page, 'Upload files').click();
  const file = { name: 'a.txt', mimeType: 'text/plain', buffer: Buffer.from('a') };
  await (await chooser).setFiles(file);
  await expectNames(page, ['a.txt']);

  const device = { device_id: 'laptop', device_name: 'Laptop', platform: 'linux' };
  await user.api('POST', '/sync/devices', device);
  await goTo(page, 'Get started');
  await expect(titles(page, 'done')).toHaveText(['Add your first file', 'Install the app']);
  await page.getByRole('link', { name: 'Turn on' }).click();
  await expect(button(page, 'Set up')).toBeInViewport();

  await goTo(page, 'Get started');
  await button(page, 'Hide').click();
  await page.reload();
  await expectNames(page, ['a.txt']);
  await expect(page.getByRole('link', { name: 'Get started' })).toBeHidden();
  await button(page, 'Account menu').click();
  await choose(page, 'Get started');
  await expect(page.getByText('2 of 3 done')).toBeVisible();
});

test('programs and guests are no colleagues, and a step can reopen', async ({
  page,
  startNode,
  createUser,
  consoleErrors,
}) => {
  const admin = await createUser({ role: 'super_admin' }, await startNode());
  const { users } = await admin.api<Schemas['UserList']>('GET', '/admin/users');
  await admin.api('DELETE', `/admin/users/${users.find(({ id }) => id !== admin.id)?.id}`);
  await admin.api('POST', '/admin/service-accounts', { name: 'Robot' });
  const { id } = await admin.createShare('Partners');
  const grant = { recipients: [{ email: 'eve@example.net' }], role: 'reader' };
  await admin.api('POST', `/sharing/share/${id}/grants`, grant);
  await admin.signIn(page);
  await expect(titles(page, 'done')).toHaveText([PROFILE, 'Create a team folder']);

  await admin.api('DELETE', `/shares/${id}`);
  const colleague = await createUser({ role: 'tenant_admin' }, admin.node);
  consoleErrors.allow(/403.*cluster\/backups/);
  await page.route('**/cluster/backups', (route) => route.fulfill({ status: 403 }));
  await page.reload();
  await expect(titles(page, 'done')).toHaveText([PROFILE, 'Add your colleagues']);
  await expect(titles(page, 'unchecked')).toHaveText(['Schedule a backup']);
  await button(page, 'Hide').click();
  await expect(page.getByText('This folder is empty')).toBeVisible();

  // Hiding is per user, and a tenant's administrator cannot set up mail or backups.
  await page.goto('about:blank');
  await page.context().clearCookies();
  await colleague.signIn(page);
  await expect(page.getByText('1 of 4 done')).toBeVisible();
});

test('the first administrator starts with their name and address', async ({ page, startNode }) => {
  const node = await startNode();
  const printed = await readFile(join(node.dataDir, 'first-sign-in'), 'utf8');
  const [email = '', password = ''] = printed.split('\n');
  await page.goto(node.url);
  await page.locator('input[name=email]').fill(email);
  await page.locator('input[name=password]').fill(password);
  await button(page, 'Sign in').click();
  await expect(titles(page, 'open').first()).toHaveText(PROFILE);
  await button(page, 'Enter your details').click();
  await checkScreen(page, 'checklist-profile');
  const fields = { Name: 'Maria', 'E-mail address': 'maria@example.org' };
  await submit(dialog(page, PROFILE), 'Save', fields);
  await expect(titles(page, 'done')).toHaveText([PROFILE]);
  await button(page, 'Account menu').click();
  await expect(page.getByRole('menu')).toContainText('Maria');
});

test('the overview shows the checklist once it can no longer move', async ({
  page,
  startNode,
  createUser,
}) => {
  const admin = await createUser({ role: 'tenant_admin' }, await startNode());
  await admin.signIn(page);
  const slowCheck = new Promise<Route>((hold) => void page.route('**/admin/directory', hold));
  await page.goto(`${admin.node.url}/admin`);
  const held = await slowCheck;
  const checklist = page.locator('.checklist');
  await expect(checklist.waitFor({ timeout: 5000 })).rejects.toThrow();
  await held.continue();
  await expect(checklist).toBeVisible();
});
