import type { Page } from '@playwright/test';

import {
  button,
  choose,
  drop,
  expectNames,
  expectUploads,
  seededBytes,
  writeTree,
} from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { countUploadedBytes } from './support/traffic';
import type { Schemas } from './support/user';

const CHUNKS = '**/chunks/batch';

/** Counts the chunks that the server receives from the page. */
function countChunks(page: Page): { count: number } {
  const counter = { count: 0 };
  page.on('response', async (response) => {
    if (!response.url().endsWith('/chunks/batch') || !response.ok()) return;
    const { results } = (await response.json()) as Schemas['ChunkResults'];
    counter.count += results.length;
  });
  return counter;
}

test(
  'an edit of a large file sends only the changed bytes',
  { tag: '@quick' },
  async ({ page, user }, info) => {
    const root = info.outputPath();
    const large = seededBytes('large', 20_000_001);
    await writeTree(root, { 'Trip/a/large.bin': large });
    await user.signIn(page);
    await drop(page, [`${root}/Trip`]);
    await expectUploads(page, '1 upload finished');
    await expectNames(page, ['Trip']);
    await checkScreen(page, 'uploads');

    // The server cuts a file that is sent whole with the code that the command line uses.
    const form = new FormData();
    form.append('share_id', user.shareId);
    form.append('file', new Blob([new Uint8Array(large)]), 'reference.bin');
    await user.api('POST', '/files', form);
    const chunksOf = async (path: string) =>
      (await user.api<Schemas['Manifest']>('GET', `/files/${(await user.item(path)).id}/manifest`))
        .chunks;
    expect(await chunksOf('/Trip/a/large.bin')).toEqual(await chunksOf('/reference.bin'));

    const edited = Buffer.concat([large.subarray(0, 7e6), Buffer.from('new'), large.subarray(7e6)]);
    await writeTree(root, { 'reference.bin': edited });
    const sent = countUploadedBytes(page);
    await drop(page, [`${root}/reference.bin`]);
    await button(page, 'Replace').waitFor();
    await checkScreen(page, 'upload-exists');
    await button(page, 'Replace').click();
    await expectUploads(page, '1 upload finished');
    expect((await user.read('/reference.bin')).equals(edited)).toBe(true);
    // The smallest chunk has 64 KiB. A delta has a block of 2 KiB, and the lists of chunks.
    expect(await sent()).toBeGreaterThan(2048);
    expect(await sent()).toBeLessThan(8192);
    await drop(page, [`${root}/reference.bin`]);
    await expectUploads(page, 'Nothing was uploaded');
    await writeTree(root, { 'reference.bin': edited.fill(0, 15e6, 15e6 + 8) });
    await drop(page, [`${root}/reference.bin`]);
    await button(page, 'Keep both').click();
    await expectNames(page, ['Trip', 'reference (2).bin', 'reference.bin']);
  },
);

test('a large upload recovers from scripts that fail to load', async ({
  page,
  user,
  consoleErrors,
}, info) => {
  consoleErrors.allow(/ERR_FAILED/);
  const content = seededBytes('late', 2e6);
  await writeTree(info.outputPath(), { 'late.bin': content });
  await user.signIn(page);
  await page.route('**/assets/chunker.worker-*', (route) => route.abort());
  await page.route('**/assets/large-*', (route) => route.abort(), { times: 1 });
  await drop(page, [info.outputPath('late.bin')]);
  await expectUploads(page, '1 upload failed');
  await expect(page.getByText('Reload the page and try again.')).toBeVisible();
  await page.reload();
  await button(page, 'Retry all').click();
  await expectUploads(page, '1 upload finished');
  expect((await user.read('/late.bin')).equals(content)).toBe(true);
});

test('an upload continues after a pause and a reload', async ({
  page,
  user,
  consoleErrors,
}, info) => {
  consoleErrors.allow(/ERR_FAILED/);
  const path = info.outputPath('video.bin');
  // Too large to be stored in the browser. The zeros are quick to upload.
  const content = Buffer.concat([seededBytes('video', 20 << 20), Buffer.alloc(46 << 20)]);
  await writeTree(info.outputPath(), { 'video.bin': content, 'small.txt': 'small' });
  await user.signIn(page);
  let requests = 0;
  await page.route(CHUNKS, (route) => (++requests === 1 ? route.continue() : route.abort()));
  await page.route('**/files/batch?*', (route) => route.abort());
  await button(page, 'Upload').click();
  const chooser = page.waitForEvent('filechooser');
  await choose(page, 'Upload files');
  const arrived = page.waitForResponse(CHUNKS);
  await (await chooser).setFiles(path);
  await arrived;
  await drop(page, [info.outputPath('small.txt')]);
  await expectUploads(page, 'Uploading 2 items');
  await expect(page.getByText('Waiting for the server.')).toBeVisible();
  await button(page, 'Pause all').click();
  await expectUploads(page, '2 uploads paused');
  await checkScreen(page, 'uploads-paused');
  await page.unrouteAll();
  await page.reload();

  const sent = countChunks(page);
  await button(page, 'Resume small.txt').click();
  const again = page.waitForEvent('filechooser');
  await button(page, 'Choose files').click();
  await (await again).setFiles(path);
  await expectUploads(page, '2 uploads finished');
  expect((await user.read('/video.bin')).equals(content)).toBe(true);
  expect(String(await user.read('/small.txt'))).toBe('small');
  const { id } = await user.item('/video.bin');
  const { chunks } = await user.api<Schemas['Manifest']>('GET', `/files/${id}/manifest`);
  expect(sent.count).toBeLessThan(new Set(chunks.map(({ sha256 }) => sha256)).size);
});

test('a refused name, a full quota and an expired sign-in lose no upload', async ({
  page,
  context,
  user,
  createUser,
  consoleErrors,
}, info) => {
  consoleErrors.allow(/status of (401|507)/);
  const admin = await createUser({ role: 'tenant_admin' });
  const setQuota = (bytes: number) =>
    admin.api('PUT', `/quotas/users/${user.id}`, { limit_bytes: bytes });
  await setQuota(1000);
  const root = info.outputPath();
  await writeTree(root, { 'a:b.txt': 'x', 'big.bin': seededBytes('big', 5e5), 'late.txt': 'late' });
  await user.signIn(page);
  await drop(page, [`${root}/a:b.txt`, `${root}/big.bin`]);
  await expectUploads(page, '2 uploads failed');
  await expect(page.getByText('Your quota is not enough.')).toBeVisible();
  await checkScreen(page, 'uploads-failed');
  await page.reload();
  await expectUploads(page, '2 uploads failed');
  await expect(page.getByText('Your quota is not enough.')).toBeVisible();
  await setQuota(1e9);
  await button(page, 'Cancel a:b.txt').click();
  await button(page, 'Retry all').click();
  await expectUploads(page, '1 upload finished');
  await expectNames(page, ['big.bin']);

  await context.clearCookies();
  await drop(page, [`${root}/late.txt`]);
  await expect(page.getByRole('alert')).toContainText('Your sign-in has expired.');
  const opened = context.waitForEvent('page');
  await page.getByRole('link', { name: 'Sign in' }).click();
  const tab = await opened;
  await tab.locator('input[name=email]').fill(user.email);
  await tab.locator('input[name=password]').fill(user.password);
  await button(tab, 'Sign in').click();
  await expect(tab.getByText('You are signed in again')).toBeVisible();
  await tab.close();
  await expectNames(page, ['big.bin', 'late.txt']);
  await expect(page.getByRole('alert')).toHaveCount(0);
});

test('two files whose names differ in case do not replace the same file', async ({
  page,
  user,
}, info) => {
  const root = info.outputPath();
  await writeTree(root, { 'index.html': 'lower', 'other/Index.html': 'upper case' });
  await user.signIn(page);
  await drop(page, [`${root}/index.html`]);
  await expectUploads(page, '1 upload finished');
  await writeTree(root, { 'index.html': 'edited' });
  await drop(page, [`${root}/other/Index.html`, `${root}/index.html`]);
  await button(page, 'Replace').click();
  await expectUploads(page, '2 uploads finished');
  expect(String(await user.read('/index.html'))).toBe('edited');
  expect(String(await user.read('/Index (2).html'))).toBe('upper case');
});

test('a clash of letter case names the existing item', async ({
  page,
  user,
  consoleErrors,
}, info) => {
  consoleErrors.allow(/status of 409/);
  const clash = '“Notes.md” already exists here, and capitals do not make a name different.';
  await user.putFiles({ 'Notes.md': 'old' });
  await user.signIn(page);
  const question = page.getByRole('dialog');
  await button(page, 'New folder').click();
  for (const [name, message] of [
    ['notes.md', clash],
    ['Notes.md', 'This name already exists here.'],
  ] as const) {
    await question.getByLabel('Name').fill(name);
    await button(question, 'Create').click();
    await expect(question.getByRole('alert')).toContainText(message);
  }
  await button(question, 'Cancel').click();
  await writeTree(info.outputPath(), { 'NOTES.md': 'new text' });
  await drop(page, [info.outputPath('NOTES.md')]);
  await expect(question).toContainText(clash);
  await checkScreen(page, 'upload-case-clash');
});

test('signing out hides every tab, and unfinished work waits for its user', async ({
  page,
  context,
  user,
  createUser,
  consoleErrors,
}, info) => {
  consoleErrors.allow(/ERR_FAILED|status of 401/);
  await writeTree(info.outputPath(), { 'pay.txt': 'secret' });
  await user.signIn(page);
  const [idle, tab] = [await context.newPage(), await context.newPage()];
  for (const other of [idle, tab]) {
    await other.goto(page.url());
    await button(other, 'Account menu').waitFor();
  }
  await page.route('**/files/batch?*', (route) => route.abort());
  await drop(page, [info.outputPath('pay.txt')]);
  await expect(page.getByText('Waiting for the server.')).toBeVisible();
  const signOut = async (isAsked = false) => {
    await button(tab, 'Account menu').click();
    await choose(tab, 'Sign out');
    if (isAsked) await button(tab, 'Sign out and cancel uploads').click();
    await tab.waitForURL('**/signed-out');
  };
  await signOut(true);
  await idle.waitForURL('**/signed-out');
  await expect(page.getByText('You are signed out')).toBeVisible();
  await page.unrouteAll();

  const checked = page.waitForResponse((it) => it.url().endsWith('/users/me') && it.ok());
  await (await createUser()).signIn(tab);
  await checked;
  await expect(page.getByText('pay.txt').first()).toBeHidden();
  await signOut();
  await user.signIn(tab);
  await expectUploads(page, '1 upload finished');
  expect(String(await user.read('/pay.txt'))).toBe('secret');
});
