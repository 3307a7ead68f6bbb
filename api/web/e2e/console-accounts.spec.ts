// Welcome links, leavers and the sign-in to one of several tenants.

import { checkScreen, expect } from './support/fixtures';
import { button, choose, dialog, pick, row, submit } from './support/forms';
import { PASSWORD } from './support/node';
import { test } from './support/smtp';
import type { Schemas, User } from './support/user';

const ADMIN = { name: 'Site Admin', role: 'tenant_admin' } as const;

async function createLink(user: User): Promise<Schemas['Link']> {
  const [file] = await user.putFiles({ 'offer.txt': 'The offer' });
  return user.api('POST', '/external/links', {
    share_id: user.shareId,
    resource_type: 'file',
    resource_id: file?.id,
    link_type: 'DOWNLOAD',
  });
}

test('links use the address in links', async ({ page, smtp, startNode, createUser }) => {
  const admin = await createUser({ role: 'super_admin' }, await startNode());
  await admin.signIn(page, '/admin/mail');
  await button(page, 'Set up mail').click();
  await submit(dialog(page, 'Set up mail'), 'Test and save', {
    'SMTP server': '127.0.0.1',
    'Port (optional)': smtp.env.SCAIDRIVE_MAIL_PORT ?? '',
    'Sender address': 'files@example.com',
    Authentication: 'None',
    Encryption: 'None',
    'Address in links': 'https://files.example.com',
  });
  await admin.api('POST', '/admin/users', { email: 'new@example.com', display_name: 'Nia New' });
  await page.goto(`${admin.node.url}/admin/users`);
  await choose(page, 'Nia New', 'Send welcome link');
  await submit(dialog(page, 'Send welcome link'), 'Send welcome link', {
    'Show me the link instead of mailing it': true,
  });
  await expect(page.getByLabel('Link for new@example.com', { exact: true })).toHaveValue(
    /^https:\/\/files\.example\.com\/oidc\/welcome/,
  );
  const { url, short_url } = await createLink(admin);
  const { links } = await admin.api<Schemas['LinkList']>('GET', '/external/links');
  for (const address of [url, short_url, links[0]?.url])
    expect(address).toMatch(/^https:\/\/files\.example\.com\/\w/);
});

test('a rejected welcome mail is reported', async ({ page, smtp, startNode, createUser }) => {
  const admin = await createUser(ADMIN, await startNode({ env: smtp.env }));
  await admin.signIn(page, '/admin/users');
  await button(page, 'Add user').click();
  await submit(dialog(page, 'Add user'), 'Add user', {
    'E-mail addresses': 'unknown@example.com, ann@example.com',
  });
  await expect(page.getByRole('alert')).toContainText('not delivered to: unknown@example.com.');
  await expect(row(page, 'unknown@example.com')).toContainText('Welcome mail failed');
  await expect(row(page, 'ann@example.com')).toContainText('Invited');
  await checkScreen(page, 'admin-welcome-failed');
  await page.goto(`${admin.node.url}/admin/audit`);
  await expect(row(page, 'Welcome mail not delivered')).toContainText('unknown@example.com');
  await expect(row(page, 'Welcome mail sent')).toHaveText([/ann@example/]);
});

test('imported users get a link, and those without one are marked', async ({
  page,
  newPage,
  smtp,
  startNode,
  createUser,
}) => {
  const admin = await createUser(ADMIN, await startNode({ env: smtp.env }));
  await admin.api('POST', '/admin/users', { email: 'early@example.com' });
  await admin.signIn(page, '/admin/users');
  await button(page, 'Import users').click();
  const form = dialog(page, 'Import users');
  const buffer = Buffer.from('email,name\nida@example.com,Ida Import\n');
  await form
    .getByLabel('CSV or Excel file')
    .setInputFiles({ name: 'a.csv', mimeType: 'text/csv', buffer });
  await button(form, 'Check file').click();
  await button(form, 'Import').click();
  await smtp.find('ida@example.com', /./);
  await button(form, 'Done').click();
  await expect(row(page, 'Ida Import')).toContainText('Invited');
  await expect(row(page, 'early@example.com')).toContainText('Cannot sign in yet');
  await checkScreen(page, 'admin-waiting-users');
  await button(page, 'Mail welcome links').click();
  await submit(dialog(page, 'Mail welcome links'), 'Mail welcome links');
  await smtp.find('early@example.com', /./);
  await expect(row(page, 'early@example.com')).toContainText('Invited');

  const ida = await newPage();
  await ida.goto(admin.node.url);
  await ida.locator('[name=email]').fill('ida@example.com');
  await button(ida, 'Forgot password?').click();
  await ida.locator('form button').first().click();
  await smtp.find('ida@example.com', /code/i);
});

test('“Delete user” says what ends', async ({ page, createUser }) => {
  const admin = await createUser(ADMIN);
  const leaver = await createUser({ name: 'Dee Parting' });
  await leaver.createShare('Designs');
  await createLink(leaver);
  await admin.signIn(page, `/admin/users?search=${leaver.email}`);
  await choose(page, leaver.name, 'Delete');
  const form = dialog(page, 'Delete “Dee Parting”?');
  await expect(form).toContainText('keys, webhooks and connectors are paused');
  await expect(form).toContainText(/left without an owner: .*Designs/);
  await expect(form).toContainText('External links that end: 1');
  await checkScreen(page, 'admin-delete-user');
});

test('off-boarding ends the leaver’s links', async ({ page, createUser, consoleErrors }) => {
  consoleErrors.allow(/404.*\/offboarding$/);
  const admin = await createUser(ADMIN);
  const leaver = await createUser({ name: 'Lee Leaver' });
  await createUser({ name: 'Sue Successor' });
  const link = await createLink(leaver);
  await admin.signIn(page, `/admin/users?search=${leaver.email}`);
  await choose(page, leaver.name, 'Off-board');
  const form = dialog(page, 'Off-board Lee Leaver');
  await pick(form, 'Successor', 'Sue Successor');
  await button(form, 'Off-board').click();
  await expect(form).toContainText('Sue Successor has taken over');
  expect(await admin.api('GET', `/external/links/${link.id}`)).toMatchObject({ status: 'revoked' });
});

test('one password in two tenants leads to a choice', async ({
  newPage,
  startNode,
  createUser,
}) => {
  const node = await startNode();
  const user = await createUser({ name: 'First Self' }, node);
  await node.command(['tenant', 'add', 'blue']);
  const second = ['--tenant', 'blue', '--name', 'Second Self', '--password-stdin'];
  await node.command(['user', 'add', user.email, ...second], PASSWORD);
  for (const [tenant, name] of Object.entries({
    blue: 'Second Self',
    'Main organization': 'First Self',
  })) {
    const page = await newPage();
    await page.goto(`${node.url}/account`);
    await page.locator('[name=email]').fill(user.email);
    await page.locator('[name=password]').fill(PASSWORD);
    await button(page, 'Sign in').click();
    await expect(page.getByText('You have an account in several organizations')).toBeVisible();
    if (tenant === 'blue') await checkScreen(page, 'sign-in-choice');
    await button(page, tenant).click();
    await expect(page.getByRole('region', { name: 'Profile' })).toContainText(name);
    await page.close();
  }
});
