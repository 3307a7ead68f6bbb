// What the app says about a link is what its visitors find.

import type { Page } from '@playwright/test';

import { act, button, item, seededBytes } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { dialog, openSharing, submit } from './support/forms';
import { createLink } from './support/links';

test.use({ permissions: ['clipboard-read', 'clipboard-write'] });

const statusOf = async (url: string, path = '') =>
  (await fetch(`${url}/content?path=${path}`)).status;

const keepBox = (page: Page, path: string) =>
  page.getByRole('checkbox', { name: new RegExp(`^Keep the link to .*${path},`) });

test('a used-up link is shown as open, and can be closed', async ({ page, user, request }) => {
  await user.putFiles({ 'Offer/a.txt': 'a' });
  const url = await createLink(user, '/Offer', 'DOWNLOAD', { max_views: 1 });
  await request.post(`${url.replace(/\/(s|share)\//, '/api/v1/external/')}/auth`, { data: {} });
  const visit = async (name: string) => (await request.get(`${url}/content?path=${name}`)).status();
  expect(await visit('a.txt')).toBe(200);
  await user.putFiles({ 'Offer/later.txt': 'b' });
  expect([await visit('a.txt'), await visit('later.txt')]).toEqual([200, 404]);

  await user.signIn(page);
  await act(page, 'Offer', 'Share');
  const sharing = dialog(page, 'Share “Offer”');
  await expect(sharing.getByRole('radio', { name: 'Anyone with the link' })).toBeChecked();
  await expect(sharing).toContainText('Visitors who were counted can still open');
  await sharing.getByRole('radio', { name: 'People with access' }).click();
  await expect(sharing).toContainText('Only people who already have access');
  expect(await visit('a.txt')).toBe(403);
});

test(
  'a restriction names the links inside, and ends those that are not kept',
  { tag: '@quick' },
  async ({ page, user }) => {
    await user.putFiles({ 'Board/Minutes/may.txt': 'a', 'Board/Press/news.txt': 'b' });
    const minutes = await createLink(user, '/Board/Minutes', 'DOWNLOAD');
    const press = await createLink(user, '/Board/Press', 'DOWNLOAD');
    const statuses = async () => [await statusOf(minutes), await statusOf(press)];
    await user.signIn(page, `/files/${user.shareId}/${(await user.item('/Board')).id}`);
    const sharing = await openSharing(page);
    await button(sharing, 'Restrict this folder').click();
    await expect(keepBox(page, '/Board/Minutes')).not.toBeChecked();
    await keepBox(page, '/Board/Press').check();
    await checkScreen(page, 'restriction-links');
    await submit(dialog(page, 'Restrict “Board”?'), 'Restrict');
    await button(sharing, 'Remove restriction').waitFor();
    expect(await statuses()).toEqual([403, 200]);

    await button(sharing, 'Advanced').click();
    await sharing.getByRole('tab', { name: 'Who has access' }).click();
    const report = sharing.getByRole('table', { name: 'Who has access' });
    await expect(report).toContainText('/Board/Press');
    await expect(report).not.toContainText('/Board/Minutes');
  },
);

test('a move into a restricted folder asks about each link', async ({ page, user }) => {
  await user.putFiles({ 'Board/a.txt': 'a', 'ended.txt': 'b', 'kept.txt': 'c' });
  const restriction = { inherit_from_parent: false, keep_caller: true };
  const { id } = await user.item('/Board');
  await user.api('PUT', `/permissions/acl/folder/${id}/inheritance`, restriction);
  await user.signIn(page);
  for (const name of ['ended.txt', 'kept.txt']) {
    const url = await createLink(user, `/${name}`, 'DOWNLOAD');
    await item(page, name).dragTo(item(page, 'Board'));
    await keepBox(page, name).setChecked(name === 'kept.txt');
    await submit(dialog(page, `Move “${name}” to “Board”?`), 'Move here');
    await expect(page.getByText(`Moved “${name}”`)).toBeVisible();
    expect(await statusOf(url)).toBe(name === 'kept.txt' ? 200 : 403);
  }
});

test('a file that the rules cannot check is shared after a confirmation', async ({
  page,
  startNode,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/403/);
  const user = await createUser({ role: 'tenant_admin' }, await startNode());
  const rule = { name: 'A', rule_type: 'keyword', pattern: 'secret', action: 'block_external' };
  await user.api('POST', '/enterprise/dlp/rules', rule);
  await user.putFiles({ 'one.bin': seededBytes('1', 4000), 'Box/two.bin': seededBytes('2', 4000) });
  await user.signIn(page);
  await act(page, 'one.bin', 'Share');
  await page.getByRole('radio', { name: 'Anyone with the link' }).click();
  await submit(dialog(page, 'Share “one.bin” without a check?'), 'Share anyway');
  await expect(page.getByText('Link copied.')).toBeVisible();
  expect(await statusOf(await page.evaluate(() => navigator.clipboard.readText()))).toBe(200);
  await submit(dialog(page, 'Share “one.bin”'), 'Close');

  const url = await createLink(user, '/Box', 'DOWNLOAD');
  expect(await statusOf(url, 'two.bin')).toBe(403);
  await act(page, 'Box', 'Share');
  const sharing = dialog(page, 'Share “Box”');
  await expect(sharing).toContainText('two.bin');
  await checkScreen(page, 'unchecked-files');
  await button(sharing, 'Share anyway').click();
  await expect(sharing).not.toContainText('two.bin');
  expect(await statusOf(url, 'two.bin')).toBe(200);
});
