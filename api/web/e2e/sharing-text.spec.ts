import type { Locator } from '@playwright/test';

import { act, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { choose, dialog, row } from './support/forms';
import { createLink } from './support/links';
import type { User } from './support/user';

const PHONE = { width: 360, height: 800 };
const FIREFOX = 'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0';

async function shareFile(owner: User, recipient: User): Promise<void> {
  const [file] = await owner.putFiles({ 'plan.txt': 'plan' });
  const body = { recipients: [{ principal_id: recipient.id }], role: 'reader' };
  await owner.api('POST', `/sharing/file/${file?.id}/grants`, body);
}

/** Creates a link to a file, which a browser and a program download. */
async function visitedLink(user: User): Promise<void> {
  await user.putFiles({ 'Quarterly figures.txt': 'figures' });
  const limits = { max_downloads: 5, expires_in_days: 7 };
  const url = await createLink(user, 'Quarterly figures.txt', 'DOWNLOAD', limits);
  for (const agent of [FIREFOX, 'curl/8.14.1'])
    await (await fetch(`${url}/content`, { headers: { 'User-Agent': agent } })).text();
}

/** Returns the words that lie on more than one line. */
function brokenWords(scope: Locator): Promise<string[]> {
  return scope.evaluate((root) => {
    const broken: string[] = [];
    const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
    for (let node = walker.nextNode(); node; node = walker.nextNode()) {
      for (const { 0: word, index } of node.textContent?.matchAll(/[\w.]+/g) ?? []) {
        const range = new Range();
        range.setStart(node, index);
        range.setEnd(node, index + word.length);
        if (range.getClientRects().length > 1) broken.push(word);
      }
    }
    return broken;
  });
}

test('a recipient’s share dialog names the owner', async ({ page, user, createUser }) => {
  await shareFile(await createUser({ name: 'Olga Owner' }), user);
  await user.signIn(page, '/shared');
  await act(page, 'plan.txt', 'Share');
  const sharing = dialog(page, 'Share “plan.txt”');
  await expect(sharing.getByRole('listitem')).toHaveText([/Olga Owner\s*Owner/]);
  await expect(sharing).not.toContainText('team folder can add');
  await checkScreen(page, 'share-recipient');
});

test('a person whose name is withheld is not called unknown', async ({
  page,
  user,
  createUser,
}) => {
  const other = await createUser();
  const team = await other.createShare('Sales');
  const member = { principal_type: 'user', principal_id: user.id, role: 'reader' };
  await other.api('POST', `/shares/${team.id}/members`, member);
  await other.putFiles({ 'plan.txt': 'plan' }, team.id);
  // A guest gets this response for people with whom it shares nothing.
  await page.route('**/api/v1/names', (route) => route.fulfill({ json: { names: {} } }));
  await user.signIn(page, `/files/${team.id}`);
  await expect(item(page, 'plan.txt')).toContainText('Someone else');
});

test('the limits of a link say what they count', async ({ page, user }) => {
  await visitedLink(user);
  await user.signIn(page, '/links');
  await choose(page, 'Quarterly figures.txt', 'Edit');
  await expect(page.getByLabel('Maximum downloads')).toHaveAccessibleDescription(/per visitor/);
  await expect(page.getByLabel('Maximum views')).toHaveAccessibleDescription(/Counts visitors/);
  await checkScreen(page, 'link-limits');
});

test('the access log names browsers and programs', async ({ page, user }) => {
  await visitedLink(user);
  await user.signIn(page, '/links');
  await choose(page, 'Quarterly figures.txt', 'Access log');
  const log = dialog(page, 'Access log');
  await expect(log.getByText('Firefox (Linux)', { exact: true })).toBeVisible();
  await expect(log.getByText('curl 8.14.1', { exact: true })).toBeVisible();
  await expect(log).not.toContainText('Mozilla');
});

test.describe('on a phone', () => {
  test.use({ viewport: PHONE });

  test('Links shows use and expiry', async ({ page, user }) => {
    await visitedLink(user);
    await user.signIn(page, '/links');
    const link = row(page, 'Quarterly figures.txt');
    await expect(link).toContainText('2 of 5 downloads', { useInnerText: true });
    await expect(link).toContainText('Expires', { useInnerText: true });
    await checkScreen(page, 'links-phone');
  });

  test('the access log breaks no word', async ({ page, user }) => {
    await visitedLink(user);
    await user.signIn(page, '/links');
    await choose(page, 'Quarterly figures.txt', 'Access log');
    const log = dialog(page, 'Access log');
    await expect(row(log, 'Download')).toHaveCount(2);
    expect(await brokenWords(log.locator('tbody'))).toEqual([]);
    await checkScreen(page, 'link-log-phone');
  });
});

test('a removed editor learns what still counts against her quota', async ({
  page,
  user,
  createUser,
}) => {
  const admin = await createUser({ role: 'tenant_admin' });
  const team = await admin.createShare('Sales');
  const member = { principal_type: 'user', principal_id: user.id, role: 'contributor' };
  await admin.api('POST', `/shares/${team.id}/members`, member);
  await admin.api('PUT', `/quotas/users/${user.id}`, { limit_bytes: 1e6 });
  await user.putFiles({ 'a.txt': 'x'.repeat(4000), 'Plans/b.txt': 'x'.repeat(3000) }, team.id);
  await user.putFiles({ 'own.txt': 'x'.repeat(2000) });
  await admin.putFiles({ 'other.txt': 'x'.repeat(1000) }, team.id);
  await admin.api('DELETE', `/shares/${team.id}/members/${user.id}`);
  await user.signIn(page, '/account');
  await expect(page.getByText('7 kB of this is in files of yours that you cannot')).toBeVisible();
  await checkScreen(page, 'account-unreadable');
  const body = { new_owner_id: admin.id };
  const { id } = await admin.item('a.txt', team.id);
  await admin.api('POST', `/permissions/ownership/file/${id}/transfer`, body);
  const left = await user.api('GET', '/users/me/quota/unreadable');
  expect(left).toEqual({ file_count: 1, used_bytes: 3000 });
});
