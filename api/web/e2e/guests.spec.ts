import { join } from 'node:path';

import { act, expectNames, writeTree } from './support/app';
import { checkScreen, expect } from './support/fixtures';
import { button, choose, dialog, fill, pick, row, submit } from './support/forms';
import { test } from './support/smtp';
import type { Schemas } from './support/user';

const GUEST = 'eve@example.net';

test('a user invites an outsider, who signs in, edits, comments and is removed', async ({
  page,
  smtp,
  startNode,
  createUser,
  newPage,
  consoleErrors,
}, { outputDir }) => {
  const node = await startNode({ env: smtp.env });
  const ann = await createUser({ name: 'Ann Lee' }, node);
  const [offer] = await ann.putFiles({
    'Customers/Offers/offer.txt': 'draft',
    'Customers/prices.txt': 'secret',
  });
  const customers = await ann.item('/Customers');
  await ann.signIn(page, `/files/${ann.shareId}/${customers.id}`);
  await act(page, 'Offers', 'Share');
  const sharing = dialog(page, 'Share “Offers”');
  await pick(sharing, 'Add people, groups or e-mail addresses', GUEST);
  await fill(sharing, { Role: 'Can edit', Message: 'Please check <b>the offer</b>.' });
  await button(sharing, 'Share').click();
  await expect(sharing.getByRole('listitem').filter({ hasText: 'Shared by' })).toContainText(
    `${GUEST} Guest`,
  );
  await checkScreen(page, 'guest-invited');

  const eve = await newPage();
  const invitation = await smtp.find(GUEST, /Ann Lee shared "Offers"/);
  expect(invitation.body).toContain('Please check <b>the offer</b>.');
  expect(invitation.body).not.toContain('Customers');
  const link = /http\S+\/oidc\/guest\S+/.exec(invitation.body)?.[0] ?? '';
  // A mail scanner follows the link first. That must send nothing and use up nothing.
  await page.request.get(link);
  await eve.goto(link);
  await expect(eve.getByLabel('E-mail')).toHaveValue(GUEST);
  await checkScreen(eve, 'guest-sign-in');
  await button(eve, 'Send code').click();
  const codeMail = await smtp.find(GUEST, /sign-in code/);
  await checkScreen(eve, 'guest-code');
  await eve.getByLabel('Code').fill(/\b\d{6,8}\b/.exec(codeMail.body)?.[0] ?? '');
  await button(eve, 'Verify').click();

  await expectNames(eve, ['offer.txt']);
  const navigation = eve.getByRole('navigation', { name: 'Main' });
  const pages = ['Shared with me', 'Recent', 'Favorites', 'Trash'];
  await expect(navigation.getByRole('link')).toHaveText(pages);
  await expect(eve.locator('.folder-people')).toHaveCount(0);
  await expect(eve.locator('body')).not.toContainText('Customers');
  await expect(eve.getByRole('button', { name: /^Share/ })).toHaveCount(0);
  await writeTree(outputDir, { 'offer.txt': 'signed' });
  const chooser = eve.waitForEvent('filechooser');
  await act(eve, 'offer.txt', 'Upload a new version');
  await (await chooser).setFiles(join(outputDir, 'offer.txt'));
  await expect.poll(() => ann.read('/Customers/Offers/offer.txt').then(String)).toBe('signed');
  await act(eve, 'offer.txt', 'Details');
  await eve.getByRole('tab', { name: 'Comments' }).click();
  await eve.getByLabel('Add a comment').fill('Signed on page 2.');
  await button(eve, 'Comment').click();
  await expect(eve.locator('.comment-text')).toHaveText(['Signed on page 2.']);
  await checkScreen(eve, 'guest-working');
  const comments = await ann.fetch('GET', `/files/${offer?.id}/comments`);
  expect(await comments.text()).toContain(GUEST);
  await eve.goto(node.url);
  await expectNames(eve, ['Offers']);
  await expect(eve).toHaveURL(`${node.url}/shared`);
  await checkScreen(eve, 'guest-home');
  await eve.goto(`${node.url}/account`);
  await expect(eve.getByText('You have no password.')).toBeVisible();
  await expect(eve.getByLabel('Current password')).toHaveCount(0);

  await choose(sharing, GUEST, 'Remove');
  await submit(dialog(page, /^Remove .*\?$/), 'Remove');
  await expect(sharing.getByRole('listitem').filter({ hasText: GUEST })).toHaveCount(0);
  consoleErrors.allow(/status of 404/);
  await eve.goto(link);
  await expect(eve.getByText('you do not have access to it')).toBeVisible();
  await checkScreen(eve, 'guest-removed');
  const content = await eve.request.get(`${node.url}/api/v1/files/${offer?.id}/content`);
  expect(content.status()).toBe(404);
  expect(smtp.received.filter(({ subject }) => subject.includes('code'))).toHaveLength(1);
});

test('an administrator manages guests', async ({ page, createUser, node }) => {
  const admin = await createUser({ name: 'Guest Admin', role: 'tenant_admin' });
  const sponsor = await createUser({ name: 'Next Sponsor' });
  const [kept, gone] = ['kept@example.net', 'gone@example.net'];
  const { id } = await admin.createShare('Partners');
  const recipients = [{ email: kept }, { email: gone }];
  await admin.api('POST', `/sharing/share/${id}/grants`, { recipients, role: 'reader' });
  // A request without a sign-in, as from a sync client, counts as activity.
  const headers = { Authorization: `Bearer ${await node.command(['token', '--user', kept])}` };
  await fetch(`${node.url}/api/v1/users/me/shares`, { headers });
  const find = async () => {
    const all = JSON.parse(await node.command(['guest', 'list', '--json'])) as Schemas['Guest'][];
    return all.find(({ email }) => email === kept);
  };
  await expect.poll(async () => (await find())?.last_active_at).toBeTruthy();
  await node.command(['guest', 'sponsor', gone, sponsor.email]);
  await admin.signIn(page, '/admin/guests');
  await expect(row(page, gone)).toContainText(sponsor.email);
  await choose(page, kept, 'Change sponsor');
  await pick(dialog(page, /^Sponsor of/), 'Sponsor', sponsor.name);
  await submit(dialog(page, /^Sponsor of/), 'Save');
  await expect(row(page, kept)).toContainText(sponsor.email);
  await choose(page, gone, 'Suspend');
  await expect(row(page, gone)).toContainText('Suspended');
  await checkScreen(page, 'admin-guests');

  await button(page, 'Guest limits').click();
  await submit(dialog(page, 'Guest limits'), 'Save', { 'Expire after (days without use)': '30' });
  expect(await admin.api('GET', '/admin/tenant/guest-policy')).toMatchObject({ idle_days: 30 });
  const guest = await find();
  await choose(page, kept, 'Convert to user');
  await submit(dialog(page, `Convert ${kept} to a user?`), 'Convert to user');
  await expect(row(page, kept)).toHaveCount(0);
  expect(await admin.api('GET', `/admin/users/${guest?.id}`)).not.toHaveProperty('is_guest');
  await choose(page, gone, 'Remove');
  await submit(dialog(page, `Remove ${gone}?`), 'Remove');
  await expect(row(page, gone)).toHaveCount(0);
});
