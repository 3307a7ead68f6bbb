import { readFile } from 'node:fs/promises';

import { checkScreen, expect, test } from './support/fixtures';
import { button, dialog, row } from './support/forms';

test('an imported user chooses a password with a link', async ({
  page,
  createUser,
  newPage,
  consoleErrors,
}) => {
  consoleErrors.allow(/410/);
  const admin = await createUser({ role: 'tenant_admin' });
  await admin.signIn(page, '/admin/users');
  await button(page, 'Import users').click();
  const form = dialog(page, 'Import users');
  const csv = 'Name;E-Mail;Groups;Room\r\nJürgen Müller;jm@example.com;Imported;4\r\n=Bo;bo;;\r\n';
  const file = { name: 'users.csv', mimeType: 'text/csv', buffer: Buffer.from(csv, 'latin1') };
  await form.getByLabel('CSV or Excel file').setInputFiles(file);
  await form.getByLabel('Welcome links').selectOption('link');
  await button(form, 'Check file').click();
  await expect(form.getByRole('status')).toContainText('Nothing has changed yet');
  await expect(row(form, 'is not an e-mail address')).toContainText('3');
  await expect(form.getByText('its encoding was guessed: windows-1252')).toBeVisible();
  await checkScreen(page, 'admin-user-import');
  await form.getByLabel('Encoding').selectOption('windows-1252');
  await button(form, 'Check file').click();
  await expect(form.getByRole('status')).toContainText('Nothing has changed yet');
  await expect(form.getByText('its encoding was guessed')).toBeHidden();
  await button(form, 'Import').click();
  await expect(form.getByText('Download the results now')).toBeVisible();
  const download = page.waitForEvent('download');
  await button(form, 'Download results').click();
  const link = /http[^"]+/.exec(await readFile(await (await download).path(), 'utf8'))?.[0] ?? '';
  await button(form, 'Done').click();
  await page.getByLabel('Search users').fill('jm@');
  await expect(row(page, 'jm@example.com')).toContainText('Jürgen Müller');

  const user = await newPage();
  await user.goto(link);
  await user.getByLabel('New password').fill('a password of my own');
  await user.getByLabel('Repeat the password').fill('a password of my own');
  await checkScreen(user, 'welcome-password');
  await button(user, 'Save and sign in').click();
  await expect(user.getByRole('link', { name: 'My files' }).first()).toBeVisible();
  await user.goto(link);
  await expect(user.getByRole('alert')).toContainText('expired or was already used');
  await button(user, 'Forgot password?').click();
  await expect(user.getByText('Ask your administrator for a link')).toBeVisible();
});
