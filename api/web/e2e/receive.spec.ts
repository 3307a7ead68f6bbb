// The share target: what other apps, or other sites, post to `/receive`.
import { once } from 'node:events';
import { createServer } from 'node:http';

import type { Page } from '@playwright/test';

import { button, choose, expectNames, expectUploads } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { install, PHONE, readCaches, share } from './support/installed';
import { freePort } from './support/node';
import { png } from './support/samples';

test.use(PHONE);

const PHOTO = { name: 'IMG_0042.png', type: 'image/png', content: [...png()] };

const staged = async (page: Page) => (await readCaches(page))['scaidrive::received'] ?? [];
const expectNoneStaged = (page: Page) => expect.poll(() => staged(page)).toEqual([]);
const rows = (page: Page) => page.locator('.received li');

test.beforeEach(async ({ page, user }) => {
  await user.signIn(page);
  await install(page);
});

test('a shared photo arrives after confirmation', { tag: '@quick' }, async ({ page, user }) => {
  await user.putFiles({ 'Receipts/old.txt': '' });
  await share(page, '/receive', { files: [PHOTO], fields: { title: 'A photo' } });
  await expect(rows(page)).toHaveText([/IMG_0042\.png/]);
  await button(page, 'Receipts').tap();
  await expect(button(page, 'Upload')).toBeEnabled();
  await expect(button(page, 'Upload')).toBeInViewport();
  await checkScreen(page, 'receive');
  await expect(user.item(`Receipts/${PHOTO.name}`)).rejects.toThrow();
  await button(page, 'Upload').tap();
  await expectNames(page, [PHOTO.name, 'old.txt']);
  expect(await user.read(`Receipts/${PHOTO.name}`)).toEqual(Buffer.from(png()));
  await expectNoneStaged(page);
});

test('a form on another origin uploads nothing', async ({ page, context, user, consoleErrors }) => {
  const port = await freePort();
  const site = createServer((_, response) =>
    response.setHeader('Content-Type', 'text/html').end('<iframe name="hidden"></iframe>'),
  );
  await once(site.listen(port, '127.0.0.1'), 'listening');
  const writes: string[] = [];
  context.on('request', (sent) => {
    if (sent.method() !== 'GET' && /\/(files|uploads)/.test(sent.url())) writes.push(sent.url());
  });
  try {
    consoleErrors.allow(/frame-ancestors/);
    const action = `${user.node.url}/receive`;
    await page.goto(`http://127.0.0.1:${port}`);
    const answered = page.waitForResponse(action);
    await share(page, action, { files: [PHOTO], target: 'hidden' });
    expect((await answered).fromServiceWorker()).toBe(false);

    await share(page, action, { files: [{ name: '../planted.txt', content: 5 }] });
    await expect(rows(page)).toHaveText(['planted.txt5 B']);
    // The file and its summary. The frame staged nothing.
    expect(await staged(page)).toHaveLength(2);
    await button(page, 'Cancel').tap();
    await expectNoneStaged(page);
    await expect(user.item('planted.txt')).rejects.toThrow();
    expect(writes).toEqual([]);
  } finally {
    site.close().closeAllConnections();
  }
});

test('a share survives signing in, and a link becomes a note', async ({ page, context, user }) => {
  await share(page, '/receive', { fields: { text: 'From before the sign-in' } });
  await rows(page).waitFor();
  await page.goto('/signed-in');
  await context.clearCookies();
  const fields = { title: 'Recipe', text: 'Try this', url: 'https://example.com/soup' };
  await share(page, '/receive', { files: [PHOTO], fields });
  await page.locator('input[name=email]').fill(user.email);
  await page.locator('input[name=password]').fill(user.password);
  await page.locator('form button').first().tap();
  await expect(rows(page)).toHaveText([/IMG_0042/, /Recipe\.md/]);
  // The new share's file and summary. The earlier share, a summary, still waits for its user.
  expect(await staged(page)).toHaveLength(3);
  await checkScreen(page, 'receive-note');
  await button(page, `Leave out “${PHOTO.name}”`).tap();
  await button(page, 'Upload').tap();
  await expectNames(page, ['Recipe.md']);
  expect(String(await user.read('Recipe.md'))).toBe(`# Recipe\n\nTry this\n\n${fields.url}\n`);
});

test('a share that arrives after a sign-out waits for the sign-in', async ({ page, user }) => {
  await button(page, 'Account menu').tap();
  await choose(page, 'Sign out');
  await page.waitForURL('**/signed-out');
  await share(page, '/receive', { files: [PHOTO] });
  await page.locator('input[name=email]').fill(user.email);
  await page.locator('input[name=password]').fill(user.password);
  await page.locator('form button').first().tap();
  await expect(rows(page)).toHaveText([/IMG_0042/]);
});

test('shares have limits and expire, and an empty one offers the picker', async ({ page }) => {
  const files = (count: number) =>
    Array.from({ length: count }, (_, at) => ({ name: `${at}.txt`, content: 1 }));
  await share(page, '/receive', { files: files(101) });
  await expect(page.getByText('at most 100 files at once')).toBeVisible();
  await share(page, '/receive', { fields: { text: 'a'.repeat(1_000_001) } });
  await expect(page.getByText('at most 1 GB at once')).toBeVisible();
  await expectNoneStaged(page);
  await share(page, '/receive', { files: files(100) });
  await expect(rows(page)).toHaveCount(100);
  await expect(button(page, 'Upload')).toBeInViewport();

  await page.clock.setFixedTime(Date.now() + 25 * 3_600_000);
  await page.reload();
  await expect(page.getByText('These files are no longer waiting here')).toBeVisible();
  await expectNoneStaged(page);
  await page.clock.setSystemTime(Date.now());

  await share(page, '/receive', { fields: { title: 'A photo' } });
  await expect(page.getByText('No files arrived')).toBeVisible();
  await checkScreen(page, 'receive-empty');
  const chooser = page.waitForEvent('filechooser');
  await button(page, 'Choose files').tap();
  await (await chooser).setFiles({ name: 'a.png', mimeType: 'image/png', buffer: png() });
  await button(page, 'Upload').tap();
  await expectNames(page, ['a.png']);
});

test('a large shared file survives a reload during its upload', async ({ page, user }) => {
  // The queue keeps no copy of a chosen file of this size.
  const size = 65 << 20;
  await share(page, '/receive', { files: [{ name: 'video.mp4', content: size }] });
  await page.route('**/api/v1/uploads**', () => undefined);
  await button(page, 'Upload').tap();
  await expectNoneStaged(page);
  page.on('dialog', (dialog) => void dialog.accept());
  await page.goto('about:blank');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await page.goto('/files');
  await expectUploads(page, '1 upload finished');
  expect((await user.item('video.mp4')).size).toBe(size);
});

test('a photo that is shared offline arrives later', async ({
  page,
  context,
  user,
  consoleErrors,
}) => {
  consoleErrors.allow(/net::ERR_|Failed to fetch|fetching the script/);
  await context.setOffline(true);
  await share(page, '/receive', { files: [PHOTO] });
  await expect(page.getByText('The upload to “My files” starts when')).toBeVisible();
  await checkScreen(page, 'receive-offline');
  await button(page, 'Upload').tap();
  await expectNoneStaged(page);
  await context.setOffline(false);
  await expectUploads(page, '1 upload finished');
  expect(await user.read(PHOTO.name)).toEqual(Buffer.from(png()));
});
