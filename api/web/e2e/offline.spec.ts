import { readFile } from 'node:fs/promises';

import type { BrowserContext, Page } from '@playwright/test';

import { act, button, choose, expectNames, expectUploads, item, seededBytes } from './support/app';
import { checkScreen, expect } from './support/fixtures';
import { choose as chooseInRow, dialog, row, submit } from './support/forms';
import { pdf, png } from './support/samples';
import { test } from './support/smtp';
import { storesWith } from './support/storage';
import type { Schemas, User } from './support/user';

const DAY_MS = 86_400_000;
/** In the names and the content of files that must not stay in the browser. */
const SECRET = 'zebra7';
const UNSENT = 'okapi9';

test.use({ viewport: { width: 390, height: 800 }, hasTouch: true, isMobile: true });
test.beforeEach(({ consoleErrors }) => consoleErrors.allow(/ERR_INTERNET_DISCONNECTED/));

const rows = (page: Page) => page.locator('.offline-list > li');
const banner = (page: Page) => page.locator('.banner');
const expectStores = (page: Page, text: string, stores: string[]) =>
  expect.poll(() => storesWith(page, text)).toEqual(stores);
const expectKept = (page: Page, text = SECRET) => expectStores(page, text, ['indexedDB', 'local']);

async function askToKeep(page: Page, name: string): Promise<void> {
  await button(page, `Actions for ${name}`).tap();
  await choose(page, 'Make available offline');
}

async function mark(page: Page, name: string): Promise<void> {
  await askToKeep(page, name);
  await expect(page.getByText(`Available offline: “${name}”`)).toBeVisible();
  await button(page, 'Dismiss').last().tap();
  await expect(item(page, name).getByRole('img', { name: 'Available offline' })).toBeVisible();
}

/** Signs in with one marked file, and returns its id. */
async function startMarked(page: Page, user: User): Promise<string> {
  const [file] = await user.putFiles({ [`${SECRET}.txt`]: `The ${SECRET} plan` });
  await user.signIn(page);
  await mark(page, `${SECRET}.txt`);
  await expectKept(page);
  return file?.id ?? '';
}

async function disconnect(page: Page): Promise<void> {
  await page.context().setOffline(true);
  await expect(banner(page)).toHaveText('You are offline');
}

async function reload(page: Page): Promise<void> {
  page.once('dialog', (question) => void question.accept().catch(() => undefined));
  await page.reload();
}

async function add(page: Page, files: Record<string, Buffer>) {
  await button(page, 'Add').tap();
  const choosing = page.waitForEvent('filechooser');
  await choose(page, 'Upload files');
  const chosen = Object.entries(files).map(([name, buffer]) => ({ name, mimeType: '', buffer }));
  await (await choosing).setFiles(chosen);
}

/** Goes offline with an upload that waits, and a share from another app. */
async function leaveUnsent(page: Page): Promise<void> {
  await disconnect(page);
  await add(page, { 'unsent.txt': Buffer.from(UNSENT) });
  await page.evaluate(async (text) => {
    const cache = await caches.open('scaidrive::received');
    await cache.put(`/receive/${Date.now()}-1/0`, new Response(text));
  }, UNSENT);
  await expectStores(page, UNSENT, ['cache', 'indexedDB']);
}

async function expectNothing(page: Page, user: User): Promise<void> {
  for (const text of [SECRET, UNSENT, 'unsent.txt', user.email]) await expectStores(page, text, []);
}

/** Returns each file's name and version. */
async function stored(user: User): Promise<string[]> {
  const path = `/folders/root/children?share_id=${user.shareId}`;
  const { items } = await user.api<Schemas['Children']>('GET', path);
  return items.map((one) => `${one.name} ${one.type === 'file' ? one.version : ''}`).sort();
}

test(
  'a marked file opens offline, and photos arrive once',
  { tag: '@quick' },
  async ({ page, context, user }) => {
    await startMarked(page, user);
    await disconnect(page);
    await reload(page);
    await expect(banner(page)).toHaveText('You are offline');
    await rows(page).getByRole('link').tap();
    await expect(page.locator('.viewer')).toHaveText(`The ${SECRET} plan`);
    await checkScreen(page, 'offline-preview');
    await button(page, 'Close').tap();

    const photos = [png(1), seededBytes('photo', 600_000), png(3)];
    for (const [at, photo] of photos.entries()) {
      await add(page, { 'image.jpg': photo });
      await expectUploads(page, at > 0 ? `Uploading ${at + 1} items` : 'Uploading 1 item');
    }
    await expectStores(page, 'image (3).jpg', ['indexedDB']);
    await reload(page);
    await expectUploads(page, 'Uploading 3 items');
    await checkScreen(page, 'offline-start');
    const tab = await context.newPage();
    await tab.goto('/');
    await expect(banner(tab)).toHaveText('You are offline');

    await context.setOffline(false);
    await expectUploads(page, '3 uploads finished');
    await expect(banner(tab)).toBeHidden();
    await expect(rows(tab)).toHaveCount(0);
    await page.close();
    await expectStores(tab, 'image (3).jpg', []);
    const names = ['image.jpg', 'image (2).jpg', 'image (3).jpg'];
    expect(await stored(user)).toEqual(
      [...names, `${SECRET}.txt`].map((name) => `${name} 1`).sort(),
    );
    for (const [at, name] of names.entries())
      expect(await user.read(`/${name}`)).toEqual(photos[at]);
  },
);

test('a version that is gone does not end the mark', async ({ page, user, consoleErrors }) => {
  consoleErrors.allow(/404.*\/content/);
  const [file] = await user.putFiles({ 'plan.txt': 'first' });
  await user.signIn(page);
  await page.route(/\/content\?version=1/, async (route) => {
    const replace = { replace_file_id: file?.id, base_version_id: file?.version_id };
    const form = new FormData();
    form.append('items', JSON.stringify([{ client_ref: '0', path: 'plan.txt', ...replace }]));
    form.append('content', new Blob([SECRET]));
    await user.api('POST', `/files/batch?share_id=${user.shareId}`, form);
    await route.continue({ url: route.request().url().replace('version=1', 'version=99') });
  });
  await mark(page, 'plan.txt');
  await expectStores(page, SECRET, ['indexedDB']);
});

test('a new folder causes no check of the marked files', async ({ page, user, consoleErrors }) => {
  consoleErrors.allow(/410.*\/files\//);
  const id = await startMarked(page, user);
  const [other] = await user.putFiles({ 'other.txt': 'other' });
  await mark(page, 'other.txt');
  const urls: string[] = [];
  page.on('request', (request) => urls.push(request.url()));
  await user.putFiles({ 'New/a.txt': 'a' });
  // Changes are handled in order, so the removal of this copy follows any check.
  await user.api('DELETE', `/files/${other?.id}`);
  await expectStores(page, 'other.txt', []);
  expect(urls.filter((url) => url.endsWith(`/files/${id}`))).toEqual([]);
});

test('pictures and PDFs are shown and saved from their copies', async ({ page, user }) => {
  await user.putFiles({ 'a.png': png(), 'b.pdf': pdf('Offline page'), 'c.txt': 'online only' });
  await user.signIn(page);
  for (const name of ['a.png', 'b.pdf']) await mark(page, name);
  await checkScreen(page, 'offline-marks');
  await disconnect(page);
  await item(page, 'c.txt').tap();
  await expect(page.getByText('“c.txt” is not available offline.')).toBeVisible();
  await item(page, 'a.png').tap();
  await expect(page.locator('.viewer img')).toHaveJSProperty('naturalWidth', 480);
  const downloading = page.waitForEvent('download');
  await button(page, 'Download').tap();
  const saved = await downloading;
  expect([saved.suggestedFilename(), await readFile(await saved.path())]).toEqual(['a.png', png()]);
  await button(page, 'Close').tap();
  await rows(page).getByRole('link', { name: 'b.pdf' }).tap();
  await expect(page.locator('.textLayer')).toContainText('Offline page');
  await button(page, 'Close').tap();
  for (const name of ['a.png', 'b.pdf']) {
    await button(page, `Actions for ${name}`).tap();
    await choose(page, 'Remove offline copy');
  }
  await expect(page.locator('.state-title')).toHaveText('You are offline');
  await expectStores(page, 'Offline page', []);
  await checkScreen(page, 'offline-empty');
});

test('the checks of an upload wait for the connection, in the tab that is left', async ({
  page,
  context,
  user,
}) => {
  await startMarked(page, user);
  const [file] = await user.putFiles({ 'Plans/a.txt': 'theirs' });
  await item(page, 'Plans').tap();
  await expectNames(page, ['a.txt']);
  const tab = await context.newPage();
  await tab.goto('/offline');
  await expect(rows(tab)).toHaveCount(1);
  await disconnect(page);
  await expect(banner(tab)).toBeVisible();
  await add(page, { 'a.txt': Buffer.from(UNSENT) });
  await expectStores(page, UNSENT, ['indexedDB']);
  await page.close();
  await user.api('POST', '/external/links', {
    resource_type: 'folder',
    resource_id: file?.folder_id,
    share_id: user.shareId,
    link_type: 'DOWNLOAD',
  });
  await context.setOffline(false);
  await expect(tab.getByRole('dialog')).toContainText('link');
  await button(tab.getByRole('dialog'), 'Upload').tap();
  await button(tab, 'Keep both').tap();
  await expectUploads(tab, '1 upload finished');
  expect(String(await user.read('/Plans/a (2).txt'))).toBe(UNSENT);
});

test('leaving asks only about uploads that it would stop or lose', async ({
  page,
  context,
  user,
}) => {
  const isAsked = () =>
    page.evaluate(() => !dispatchEvent(new Event('beforeunload', { cancelable: true })));
  await user.signIn(page);
  await context.route('**/files/batch?*', () => undefined);
  await add(page, { 'a.txt': Buffer.from(UNSENT) });
  await expectStores(page, UNSENT, ['indexedDB']);
  expect(await isAsked()).toBe(true);
  await disconnect(page);
  await expect.poll(isAsked).toBe(false);
  await page.evaluate(() => {
    IDBObjectStore.prototype.put = () => {
      throw new DOMException('', 'QuotaExceededError');
    };
  });
  await add(page, { 'b.txt': Buffer.from('b') });
  await expect(page.getByRole('alert')).toBeVisible();
  expect(await isAsked()).toBe(true);
});

test('going back from the question about a name keeps the upload', async ({ page, user }) => {
  await user.putFiles({ 'a.txt': 'theirs' });
  await user.signIn(page);
  await add(page, { 'a.txt': Buffer.from(UNSENT), 'b.txt': Buffer.from('b') });
  await button(page, 'Keep both').waitFor();
  await page.goBack();
  await expectUploads(page, '1 upload paused');
  expect(await stored(user)).toEqual(['a.txt 1', 'b.txt 1']);
  await reload(page);
  await button(page, 'Resume a.txt').tap();
  await button(page, 'Keep both').tap();
  await expectUploads(page, '1 upload finished');
  expect(String(await user.read('/a (2).txt'))).toBe(UNSENT);
});

for (const isPurged of [false, true]) {
  test(`an upload to a ${isPurged ? 'purged' : 'deleted'} folder can go elsewhere`, async ({
    page,
    context,
    user,
    consoleErrors,
  }) => {
    consoleErrors.allow(/status of 4(04|09|10)/);
    const [file] = await user.putFiles({ 'Gone/a.txt': 'a' });
    await user.signIn(page, `/files/${user.shareId}/${file?.folder_id}`);
    await expectNames(page, ['a.txt']);
    await disconnect(page);
    await add(page, { 'b.txt': Buffer.from(UNSENT) });
    await user.api('DELETE', `/folders/${file?.folder_id}?recursive=true`);
    if (isPurged) await user.api('DELETE', `/trash/folder/${file?.folder_id}`);
    await context.setOffline(false);
    await expect(page.locator('.uploads li')).toContainText(
      isPurged ? '“Gone” was deleted' : '“Gone” is in the trash.',
    );
    await page.goto('/files');
    await button(page, 'Upload to another folder').tap();
    await button(page.getByRole('dialog'), 'My files').tap();
    await expect(button(page.getByRole('dialog'), 'Upload')).toBeEnabled();
    await checkScreen(page, 'uploads-redirect');
    await button(page.getByRole('dialog'), 'Upload').tap();
    await expectUploads(page, '1 upload finished');
    expect(String(await user.read('/b.txt'))).toBe(UNSENT);
    await expectStores(page, UNSENT, []);
  });
}

test('finished uploads take one row, and toasts stay above it', async ({ page, user }) => {
  await user.signIn(page);
  await add(page, { 'a.txt': Buffer.from('a') });
  await expectUploads(page, '1 upload finished');
  await askToKeep(page, 'a.txt');
  await expect(page.getByText('Available offline: “a.txt”')).toBeVisible();
  const toast = await page.locator('.toaster').boundingBox();
  const panel = await page.locator('.uploads').boundingBox();
  expect.soft((toast?.y ?? 0) + (toast?.height ?? 0)).toBeLessThanOrEqual(panel?.y ?? 0);
  await expect(page.locator('.uploads li')).toHaveCount(0);
  await checkScreen(page, 'uploads-toast');
  await button(page, 'Show the list').tap();
  await expect(page.locator('.uploads li')).toHaveCount(1);
});

test('copies follow the server, and only its refusal removes one', async ({
  page,
  user,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/status of (40[349]|410|50[03])/);
  const owner = await createUser();
  const share = (await owner.createShare('Team')).id;
  const member = { principal_type: 'user', principal_id: user.id, role: 'reader' };
  await owner.api('POST', `/shares/${share}/members`, member);
  const names = ['faulty1', 'deleted2', SECRET];
  const files = Object.fromEntries(names.map((name) => [`${name}.txt`, name]));
  const [faulty, deleted, changed] = await owner.putFiles(files, share);
  await user.signIn(page, `/files/${share}`);
  for (const name of names) await mark(page, `${name}.txt`);
  await page.goto('/offline');
  await page.context().route(`**/files/${faulty?.id}`, (route) => route.fulfill({ status: 500 }));
  await disconnect(page);
  await owner.api('DELETE', `/files/${deleted?.id}`);
  const form = new FormData();
  const replace = { replace_file_id: changed?.id, base_version_id: changed?.version_id };
  form.append('items', JSON.stringify([{ client_ref: '0', path: `${SECRET}.txt`, ...replace }]));
  form.append('content', new Blob(['second4']));
  await owner.api('POST', `/files/batch?share_id=${share}`, form);
  await owner.api('PATCH', `/files/${changed?.id}`, { name: 'renamed5.txt' });
  await page.context().setOffline(false);
  await expect(rows(page)).toContainText(['faulty1.txt', 'renamed5.txt']);
  await expectStores(page, 'second4', ['indexedDB']);
  for (const text of ['deleted2', SECRET]) await expectStores(page, text, []);
  await expectKept(page, 'faulty1');

  await page.context().unroute(`**/files/${faulty?.id}`);
  await owner.api('DELETE', `/shares/${share}/members/${user.id}`);
  await expect(page.getByText('No offline files')).toBeVisible();
  for (const text of ['faulty1', 'second4', 'renamed5']) await expectStores(page, text, []);
});

test('a full disk is reported, and a smaller file is still stored', async ({ page, user }) => {
  await user.putFiles({ 'large.bin': seededBytes('large', 8 << 20), 'small.txt': 'small' });
  // Chromium remembers the free space, so the limit comes before the first write.
  const session = await page.context().newCDPSession(page);
  const quota = { origin: user.node.url, quotaSize: 7.5 * 2 ** 20 };
  await session.send('Storage.overrideQuotaForOrigin', quota);
  await user.signIn(page);
  await askToKeep(page, 'large.bin');
  await expect(page.getByRole('alert')).toContainText('too little space for “large.bin”');
  await expectStores(page, 'large.bin', []);
  await mark(page, 'small.txt');
});

test('a guest keeps no file that a content rule blocks', async ({
  page,
  smtp,
  startNode,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/status of 403/);
  const admin = await createUser({ role: 'tenant_admin' }, await startNode({ env: smtp.env }));
  const [file] = await admin.putFiles({
    [`Out/${SECRET}.txt`]: `The ${SECRET} plan`,
    'Out/open3.txt': 'open3',
  });
  const email = 'eve@example.net';
  const grant = { recipients: [{ email }], role: 'reader' };
  await admin.api('POST', `/sharing/folder/${file?.folder_id}/grants`, grant);
  const invitation = await smtp.find(email, /shared/);
  await page.goto(/http\S+\/oidc\/guest\S+/.exec(invitation.body)?.[0] ?? '');
  await button(page, 'Send code').tap();
  const { body } = await smtp.find(email, /sign-in code/);
  await page.getByLabel('Code').fill(/\b\d{6,8}\b/.exec(body)?.[0] ?? '');
  await button(page, 'Verify').tap();
  for (const name of ['open3.txt', `${SECRET}.txt`]) await mark(page, name);

  const rule = { name: 'Plans', rule_type: 'keyword', pattern: SECRET, action: 'block_external' };
  await admin.api('POST', '/enterprise/dlp/rules', rule);
  await reload(page);
  await expectStores(page, SECRET, []);
  await askToKeep(page, `${SECRET}.txt`);
  await expect(page.getByRole('alert')).toContainText(`Could not store “${SECRET}.txt”.`);
  await expectStores(page, SECRET, []);
  await expectKept(page, 'open3');
});

for (const isOffline of [false, true]) {
  test(`signing out ${isOffline ? 'offline' : 'online'} asks, and leaves nothing`, async ({
    page,
    context,
    user,
    consoleErrors,
  }) => {
    consoleErrors.allow(/ERR_FAILED/);
    await startMarked(page, user);
    await context.route('**/files/batch?*', (route) => route.abort());
    await leaveUnsent(page);
    await context.setOffline(isOffline);
    await expect(banner(page)).toBeVisible({ visible: isOffline });
    for (const answer of ['Cancel', 'Sign out and cancel uploads']) {
      await expectKept(page);
      await button(page, 'Account menu').tap();
      await choose(page, 'Sign out');
      await button(page.getByRole('dialog'), answer).tap();
    }
    await page.waitForURL('**/signed-out');
    await expectNothing(page, user);
    await page.goto('about:blank');
    await context.setOffline(false);
    await page.goto('/files');
    await expect(page.locator('input[name=password]')).toBeVisible();
    expect(await stored(user)).toEqual([`${SECRET}.txt 1`]);
  });
}

const DEVICES = '/users/me/devices';

async function browserOf(user: User) {
  const { devices } = await user.api<Schemas['SignedInDeviceList']>('GET', DEVICES);
  return devices.find(({ kind }) => kind === 'session');
}

const revoke = async (user: User, body: Schemas['RevokeDevice']) =>
  user.api('POST', `${DEVICES}/${(await browserOf(user))?.id}/revoke`, body);
const WIPE = { wipe: true, accept_data_loss: true };
const expectWiped = (user: User) =>
  expect.poll(async () => (await browserOf(user))?.status).toBe('wiped');

/** Opens the app in a new tab, which the server sends to the sign-in page. */
async function openRefused(context: BrowserContext): Promise<Page> {
  await context.setOffline(false);
  const tab = await context.newPage();
  await tab.goto('/files');
  await tab.locator('input[name=password]').waitFor();
  return tab;
}

for (const isWiped of [false, true]) {
  const outcome = isWiped ? 'until it is wiped' : 'and sends them after the next sign-in';
  test(`a revoked browser keeps its uploads, ${outcome}`, async ({ page, context, user }) => {
    await startMarked(page, user);
    await leaveUnsent(page);
    await page.close();
    await revoke(user, {});
    let tab = await openRefused(context);
    for (const text of [SECRET, user.email]) await expectStores(tab, text, []);
    await expectStores(tab, UNSENT, ['cache', 'indexedDB']);
    if (!isWiped) {
      await user.signIn(tab);
      await expectUploads(tab, '1 upload finished');
      return expect(String(await user.read('/unsent.txt'))).toBe(UNSENT);
    }
    await expect(revoke(user, { wipe: true })).rejects.toThrow('accept_data_loss');
    await revoke(user, WIPE);
    tab = await openRefused(context);
    await expectNothing(tab, user);
    await expectWiped(user);
    await user.signIn(tab);
    await expect(tab.getByRole('alert')).toContainText('Unfinished uploads were removed');
  });
}

for (const signsInAgain of [false, true]) {
  const state = signsInAgain ? 'has been replaced by a new sign-in' : 'is lost';
  test(`a wipe reaches a browser whose cookie ${state}`, async ({ page, context, user }) => {
    await startMarked(page, user);
    await leaveUnsent(page);
    await page.close();
    const id = (await browserOf(user))?.id;
    await context.clearCookies();
    await revoke(user, WIPE);
    if (signsInAgain) {
      await context.setOffline(false);
      const tab = await context.newPage();
      await user.signIn(tab, '/files', user.node.url, true);
      await expect(tab.getByRole('alert')).toContainText('Unfinished uploads were removed');
      await expectStores(tab, UNSENT, []);
    } else await expectNothing(await openRefused(context), user);
    const { devices } = await user.api<Schemas['SignedInDeviceList']>('GET', DEVICES);
    expect(devices.find((device) => device.id === id)?.status).toBe('wiped');
  });
}

test('an upload that waits survives a password reset', async ({ page, context, user }) => {
  await startMarked(page, user);
  await leaveUnsent(page);
  await page.close();
  await user.node.command(['user', 'passwd', user.email, '--password-stdin'], user.password);
  const tab = await openRefused(context);
  await expectStores(tab, SECRET, []);
  await user.signIn(tab);
  await expectUploads(tab, '1 upload finished');
  await expectNames(tab, ['unsent.txt', `${SECRET}.txt`]);
});

test('a wipe from another browser empties every open tab', async ({
  page,
  context,
  browser,
  user,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/status of 401/);
  await startMarked(page, user);
  const tab = await context.newPage();
  await tab.goto('/offline');
  await expect(rows(tab)).toHaveCount(1);
  await leaveUnsent(page);
  const admin = await createUser({ role: 'tenant_admin' });
  const other = await browser.newPage({ baseURL: user.node.url });
  await admin.signIn(other, `/admin/users?search=${user.email}`);
  await chooseInRow(other, user.name, 'Devices');
  const device = row(dialog(other, /^Devices of/), 'Session');
  await device.getByRole('button').click();
  await other.getByRole('menuitem', { name: 'Wipe' }).click();
  await expect(dialog(other, /^Wipe/)).toContainText('uploads that the browser has not sent');
  await checkScreen(other, 'wipe-browser');
  await submit(dialog(other, /^Wipe/), 'Wipe', { 'I accept that unsent changes are lost': true });
  await expect(device).toContainText('Wipe pending');

  await context.setOffline(false);
  for (const one of [page, tab]) {
    await one.waitForURL('**/signed-out');
    await expectNothing(one, user);
  }
  await expectWiped(user);
  await other.reload();
  await chooseInRow(other, user.name, 'Devices');
  await expect(device).toContainText('Wiped');
  await other.close();
  expect(await stored(user)).toEqual([`${SECRET}.txt 1`]);
});

test('a sign-out without a connection completes a wipe', async ({ page, context, user }) => {
  await startMarked(page, user);
  await disconnect(page);
  await button(page, 'Account menu').tap();
  await choose(page, 'Sign out');
  await page.waitForURL('**/signed-out');
  await revoke(user, WIPE);
  await context.setOffline(false);
  await expectWiped(user);
});

test('a suspension erases only the copies in a running app', async ({
  page,
  context,
  user,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/status of 40[13]/);
  const admin = await createUser({ role: 'tenant_admin' });
  await startMarked(page, user);
  await leaveUnsent(page);
  await admin.api('POST', `/admin/users/${user.id}/suspend`, {});
  const checked = page.waitForResponse('**/auth/wipe/check');
  await context.setOffline(false);
  await checked;
  await expectStores(page, SECRET, []);
  await expectStores(page, UNSENT, ['cache', 'indexedDB']);
});

test('the HTTP cache keeps no content, thumbnail or name', async ({
  page,
  user,
  consoleErrors,
}) => {
  consoleErrors.allow(/ERR_CACHE_MISS/);
  const [file] = await user.putFiles({ 'a.png': png() });
  await user.signIn(page);
  const found = await page.evaluate(async (id) => {
    const cached = [];
    for (const path of ['', '/content', '/thumbnail', '/preview']) {
      const url = `/api/v1/files/${id}${path}`;
      const response = await fetch(url);
      await response.blob();
      const again = fetch(url, { cache: 'only-if-cached', mode: 'same-origin' });
      cached.push([response.status, await again.then(({ ok }) => ok).catch(() => false)]);
    }
    return cached;
  }, file?.id);
  expect(found).toEqual(Array(4).fill([200, false]));
});

for (const isSameUser of [true, false]) {
  const outcome = isSameUser ? 'wait for their user' : 'are erased for another';
  test(`after the cookies are cleared, uploads ${outcome}`, async ({
    page,
    context,
    user,
    createUser,
  }) => {
    await startMarked(page, user);
    await leaveUnsent(page);
    await page.close();
    await context.clearCookies();
    const tab = await openRefused(context);
    for (const text of [SECRET, user.email]) await expectStores(tab, text, []);
    const next = isSameUser ? user : await createUser();
    await next.signIn(tab);
    if (!isSameUser) {
      await expectNothing(tab, user);
      return expect(await stored(next)).toEqual([]);
    }
    await expectUploads(tab, '1 upload finished');
    expect(String(await user.read('/unsent.txt'))).toBe(UNSENT);
  });
}

test('a failing server erases nothing, but the expiry does', async ({
  page,
  context,
  user,
  consoleErrors,
}) => {
  consoleErrors.allow(/status of 50[03]/);
  await startMarked(page, user);
  await context.route('**/api/v1/**', (route) => route.fulfill({ status: 503 }));
  await reload(page);
  await expect(rows(page)).toHaveCount(1);
  await context.setOffline(true);
  for (const [days, count] of [
    [29, 1],
    [31, 0],
  ] as const) {
    await expectKept(page);
    await context.clock.setSystemTime(Date.now() + days * DAY_MS);
    await reload(page);
    await expect(count ? rows(page) : page.getByText('not online for too long')).toBeVisible();
  }
  await expectStores(page, SECRET, []);
});

test('the policy shortens the expiry, and turns offline files off', async ({
  page,
  startNode,
  createUser,
}) => {
  const admin = await createUser({ role: 'tenant_admin' }, await startNode());
  const setPolicy = (is_allowed: boolean) =>
    admin.api('PUT', '/admin/tenant/offline-policy', { is_allowed, expiry_days: 2 });
  await setPolicy(true);
  await startMarked(page, admin);
  await disconnect(page);
  await page.clock.setSystemTime(Date.now() + 3 * DAY_MS);
  await reload(page);
  await expectStores(page, SECRET, []);
  await page.context().setOffline(false);
  await mark(page, `${SECRET}.txt`);

  await setPolicy(false);
  await reload(page);
  await expect(page.getByText('has turned off offline files')).toBeVisible();
  await expectStores(page, SECRET, []);
  await button(page, `Actions for ${SECRET}.txt`).tap();
  await page.getByRole('menuitem', { name: 'More' }).tap();
  await expect(page.getByRole('menuitem', { name: 'Add to favorites' })).toBeVisible();
  await expect(page.getByRole('menuitem', { name: 'offline' })).toHaveCount(0);
});

test.describe('on a computer', () => {
  test.use({ viewport: { width: 1366, height: 800 }, hasTouch: false, isMobile: false });

  test('several files are marked at once, and a large upload survives a reload', async ({
    page,
    user,
  }) => {
    await user.putFiles({ 'Plans/a.txt': 'a', 'Plans/b.txt': 'b' });
    await user.signIn(page, `/files/${user.shareId}/${(await user.item('/Plans')).id}`);
    const link = page
      .getByRole('navigation', { name: 'Main' })
      .getByRole('link', { name: 'Offline' });
    await expectNames(page, ['a.txt', 'b.txt']);
    await expect(link).toHaveCount(0);
    await page.getByRole('grid').press('Control+a');
    await act(page, 'a.txt', 'Make available offline');
    await expect(page.getByText('Available offline: 2 items')).toBeVisible();
    await link.click();
    await expect(rows(page)).toHaveCount(2);
    await disconnect(page);
    const choosing = page.waitForEvent('filechooser');
    await button(page, 'Upload to My files').click();
    // Online, the browser would keep no copy of more than 100 files.
    const files = Array.from({ length: 101 }, (_, at) => ({
      name: `${at}.txt`,
      mimeType: '',
      buffer: Buffer.from(UNSENT + at),
    }));
    await (await choosing).setFiles(files);
    await expectStores(page, UNSENT, ['indexedDB']);
    await reload(page);
    await expectUploads(page, 'Uploading 101 items');
    await checkScreen(page, 'offline-desktop');
    await page.context().setOffline(false);
    await expectUploads(page, '101 uploads finished');
    expect(String(await user.read('/100.txt'))).toBe(`${UNSENT}100`);
  });
});
