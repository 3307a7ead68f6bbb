import type { Page } from '@playwright/test';

import { act, button, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { dialog, fill, submit } from './support/forms';
import { createLink } from './support/links';
import type { Schemas, User } from './support/user';

const copied = (page: Page) => page.evaluate(() => navigator.clipboard.readText());

async function linksOf(user: User): Promise<Schemas['Link'][]> {
  return (await user.api<Schemas['LinkList']>('GET', '/external/links')).links;
}

test('a contributor copies links, to their own file and to another', async ({
  page,
  context,
  user,
  createUser,
}) => {
  const owner = await createUser({ name: 'Share Owner' });
  const share = await owner.createShare('Team');
  const member = { principal_type: 'user', principal_id: user.id, role: 'contributor' };
  await owner.api('POST', `/shares/${share.id}/members`, member);
  const [theirs] = await owner.putFiles({ 'theirs.txt': 'a' }, share.id);
  await user.putFiles({ 'mine.txt': 'b' }, share.id);
  await context.grantPermissions(['clipboard-read', 'clipboard-write']);
  await user.signIn(page, `/files/${share.id}`);

  await act(page, 'theirs.txt', 'Copy link');
  await expect(page.getByText('Only people who already have access can open it.')).toBeVisible();
  expect(await copied(page)).toBe(`${user.node.url}/open/file/${theirs?.id}`);
  await act(page, 'mine.txt', 'Share');
  const sharing = dialog(page, 'Share “mine.txt”');
  await sharing.getByRole('radio', { name: 'Anyone with the link' }).click();
  await expect(page.getByText('Link copied. Anyone with the link can view')).toBeVisible();
  await submit(sharing, 'Close');
  const url = await copied(page);
  expect(await (await fetch(`${url}/content`)).text()).toBe('b');
  await page.evaluate(() => navigator.clipboard.writeText(''));
  await act(page, 'mine.txt', 'Copy link');
  await expect.poll(() => copied(page)).toBe(url);
  // A toast stays while the pointer is on it.
  await button(page, 'Change access').hover();
  expect(await linksOf(user)).toHaveLength(1);
  await checkScreen(page, 'link-copied');
  await button(page, 'Change access').click();
  await expect(button(sharing, 'Link settings')).toBeVisible();

  const off = { contributors_can_share: false, own_file_links: false };
  await owner.api('PUT', `/shares/${share.id}/sharing-settings`, off);
  expect((await fetch(`${url}/content`)).status).toBe(403);
});

test('links follow the policy, and are shown without a clipboard', async ({
  page,
  startNode,
  createUser,
}) => {
  const user = await createUser({ role: 'tenant_admin' }, await startNode());
  await user.putFiles({ 'Inbox/a.txt': 'a' });
  await createLink(user, 'Inbox', 'UPLOAD', { max_files: 1, password: 'other' });
  const settings = { link_password_required: true, link_max_lifetime_days: 7 };
  await user.api('PATCH', '/admin/tenant', { settings });
  await page.addInitScript(() => {
    Object.defineProperty(navigator, 'clipboard', { value: undefined });
    document.execCommand = () => false;
  });
  await page.setViewportSize({ width: 360, height: 800 });
  await user.signIn(page, `/files/${user.shareId}`);

  for (const [action, title, type] of [
    ['Request files', 'Request files for “Inbox”', 'UPLOAD'],
    ['Share', 'Link to “Inbox”', 'DOWNLOAD'],
  ] as const) {
    await act(page, 'Inbox', action);
    if (action === 'Share') await page.getByRole('radio', { name: 'Anyone with the link' }).click();
    const form = dialog(page, type === 'UPLOAD' ? action : 'Create link');
    await button(form, 'Create link').waitFor();
    await fill(form, { Password: 'tulip-harbor' });
    await button(form, 'Create link').click();
    const result = dialog(page, title);
    await expect(result).toContainText(/They need the password\. It expires on/);
    await expect(result).toContainText('The browser did not allow copying.');
    const [link] = await linksOf(user);
    expect(link?.link_type).toBe(type);
    await expect(result.getByRole('textbox')).toHaveValue(link?.url ?? '');
    await checkScreen(page, `link-${type}`);
    await button(result, 'Done').click();
  }
  await submit(dialog(page, 'Share “Inbox”'), 'Close');
  // On a phone, an item that was selected only for its menu has no toolbar.
  await page.setViewportSize({ width: 1280, height: 800 });
  await page.reload();
  await page.getByRole('checkbox', { name: 'Select Inbox' }).check();
  for (const width of [360, 901, 1101, 1201, 1401]) {
    await page.setViewportSize({ width, height: 800 });
    const last = page.locator('.toolbar[data-selecting]').getByRole('button').last();
    await expect(last, `the toolbar at ${width} pixels`).toBeInViewport({ ratio: 1 });
  }
  await checkScreen(page, 'link-toolbar');
});

test('a file request has a title and a question, and its owner sees the answer', async ({
  page,
  user,
}) => {
  await user.putFiles({ 'Inbox/own.txt': 'own' });
  await user.signIn(page, `/files/${user.shareId}`);
  await act(page, 'Inbox', 'Request files');
  const form = dialog(page, 'Request files');
  await fill(form, { Title: 'Receipts for May', Question: 'Which project?' });
  await checkScreen(page, 'file-request');
  await button(form, 'Create link').click();
  await submit(dialog(page, 'Request files for “Inbox”'), 'Done');

  await page.goto((await linksOf(user))[0]?.url ?? '');
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('Receipts for May');
  await page.getByLabel('Your name').fill('Eve');
  const file = { name: 'taxi.txt', mimeType: 'text/plain', buffer: Buffer.from('12') };
  await page.locator('#files').setInputFiles(file);
  await expect(page.getByLabel('Which project?')).toBeFocused();
  await page.keyboard.type('Harbour <b>bridge');
  await button(page, 'Upload').click();
  await expect(page.getByRole('status')).toHaveText('1 of 1 file received');
  await checkScreen(page, 'file-request-page');

  await page.goto(`/files/${user.shareId}/${(await user.item('/Inbox')).id}`);
  await expect(item(page, 'taxi.txt')).toContainText('Harbour <b>bridge');
  await act(page, 'taxi.txt', 'Details');
  await expect(page.locator('.attributes > *')).toHaveText(['Which project?', 'Harbour <b>bridge']);
  await checkScreen(page, 'file-request-answer');
});
