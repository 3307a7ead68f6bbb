import { checkScreen, expect } from './support/fixtures';
import { button, choose, dialog, fill, submit } from './support/forms';
import { test } from './support/smtp';
import type { Schemas } from './support/user';

test('a mail server is set up, tested and removed', async ({
  page,
  smtp,
  startNode,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/422.*cluster\/mail/);
  const admin = await createUser({ role: 'super_admin' }, await startNode());
  await admin.signIn(page, '/admin/settings');
  await page.getByRole('link', { name: 'Mail server' }).click();
  await button(page, 'Set up mail').click();
  const form = dialog(page, 'Set up mail');
  await fill(form, {
    'SMTP server': '127.0.0.1',
    'Port (optional)': smtp.env.SCAIDRIVE_MAIL_PORT ?? '',
    'Sender address': 'files@example.com',
    'Send a test message to': 'ann@example.org',
    Authentication: 'OAuth',
  });
  await checkScreen(page, 'admin-mail-setup');
  await fill(form, { Authentication: 'None' });
  await button(form, 'Test and save').click();
  await expect(form.getByRole('alert')).toContainText('cannot start TLS');
  await submit(form, 'Test and save', { Encryption: 'None' });
  await smtp.find('ann@example.org', /test message/);
  await expect(page.getByText('open only on the server itself')).toBeVisible();
  await checkScreen(page, 'admin-mail');

  await button(page, 'Edit').click();
  await submit(dialog(page, 'Edit mail server'), 'Test and save', {
    'Address in links': 'https://files.example.com',
  });
  await expect(page.getByText('open only on the server itself')).toBeHidden();
  await page.getByLabel('Send a test message to').fill('bob@example.org');
  await button(page, 'Send a test').click();
  await smtp.find('bob@example.org', /test message/);

  await button(page, 'Edit').click();
  const { server } = await admin.api<Schemas['MailServerStatus']>('GET', '/cluster/mail');
  const theirs = { server: { ...server, from: 'new@example.com' }, test_recipient: admin.email };
  await admin.api('PUT', '/cluster/mail', theirs);
  const outdated = dialog(page, 'Edit mail server');
  await button(outdated, 'Test and save').click();
  await expect(outdated.getByRole('alert')).toContainText('changed in the meantime');
  await button(outdated, 'Cancel').click();

  await choose(page, '127.0.0.1', 'Remove mail server');
  await submit(dialog(page, 'Remove mail server'), 'Remove');
  await expect(button(page, 'Set up mail')).toBeVisible();
});
