// The desktop client's local page, against the real process and a real server.
import { once } from 'node:events';
import { readdir, rename } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import type { Page } from '@playwright/test';

import type { Snapshot } from '../src/desktop/model';
import { button, choose, goTo, seededBytes, writeTree } from './support/app';
import { Desktop } from './support/desktop';
import { test as base, checkScreen, expect } from './support/fixtures';
import { User } from './support/user';

const test = base.extend<{ desktop: Desktop; otherSite: string }>({
  desktop: async ({ context }, use) => {
    const desktop = new Desktop();
    try {
      await desktop.start();
      await use(desktop);
      // An open page would log the lost connection.
      await Promise.all(context.pages().map((page) => page.goto('about:blank')));
    } finally {
      await desktop.dispose();
    }
  },
  // eslint-disable-next-line no-empty-pattern -- Playwright reads dependencies from the pattern.
  otherSite: async ({}, use) => {
    const server = createServer((request, response) => {
      response.writeHead(request.url === '/' ? 200 : 404, { 'Content-Type': 'text/html' });
      response.end('<title>Another site</title><link rel="icon" href="data:,">');
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    await use(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    server.close().closeAllConnections();
  },
});

const ROOT = 'ScaiDrive/My files';

const heading = (page: Page, name: string) => page.getByRole('heading', { name, exact: true });
const dialog = (page: Page) => page.getByRole('dialog');
const checkbox = (page: Page, name: string) => page.getByRole('checkbox', { name });
const list = async (desktop: Desktop, path: string) =>
  (await readdir(desktop.path(path))).filter((name) => !name.startsWith('.')).sort();

function expectOnServer(user: User, path: string) {
  return expect.poll(() => user.read(path).then(String, String), {
    message: path,
    intervals: [100],
  });
}

async function submit(page: Page, label: string): Promise<void> {
  const clicked = button(dialog(page), label);
  await clicked.click();
  await clicked.waitFor({ state: 'detached' });
}

async function folderAction(page: Page, name: string, action: string): Promise<void> {
  await button(page, `Actions for ${name}`).click();
  await choose(page, action);
}

async function signIn(page: Page, user: User): Promise<void> {
  await page.getByLabel('Server address').fill(user.node.url);
  const opened = page.context().waitForEvent('page');
  await button(page, 'Continue').click();
  const tab = await opened;
  const link = page.getByRole('link', { name: 'Open the sign-in page' });
  await link.waitFor();
  await tab.locator('input[name=email]').fill(user.email);
  await tab.locator('input[name=password]').fill(user.password);
  await button(tab, 'Sign in').click();
  await link.waitFor({ state: 'detached' });
  await tab.close();
}

async function whilePaused(page: Page, action: () => Promise<unknown>): Promise<void> {
  await goTo(page, 'Folders');
  // The state says "paused" at once, but only the response says that the folders have stopped.
  await Promise.all([page.waitForResponse('**/api/pause'), button(page, 'Pause syncing').click()]);
  await expect(page.locator('.folder-card .badge')).toHaveText('Paused');
  await action();
  await button(page, 'Resume syncing').click();
}

test(
  'the first run leads to a folder with the chosen files',
  { tag: '@quick' },
  async ({ page, desktop, user, otherSite, consoleErrors }) => {
    await user.createShare('Marketing');
    await user.putFiles({
      'notes.txt': 'notes',
      'Reports/budget.xlsx': 'b'.repeat(2000),
      'Videos/2025/talk.mp4': seededBytes('talk', 300_000),
      'Videos/2026/demo.mp4': 'd'.repeat(100_000),
    });
    await writeTree(desktop.home, { 'Documents/private.txt': 'private' });
    await page.goto(await desktop.pageUrl());

    await test.step('a wrong address, then the right one', async () => {
      consoleErrors.allow(/status of .*\/api\/sign-in$/);
      await page.getByLabel('Server address').fill(otherSite);
      await button(page, 'Continue').click();
      await expect(page.getByRole('alert')).toContainText(`no ScaiDrive server at ${otherSite}`);
      await checkScreen(page, 'desktop-address');
      await signIn(page, user);
    });

    await test.step('a location and a selection', async () => {
      await expect(checkbox(page, 'My files 402 kB')).toBeChecked();
      await expect(checkbox(page, 'Marketing')).toBeChecked();
      await checkbox(page, 'Marketing').uncheck();
      await checkScreen(page, 'desktop-shares');
      await checkbox(page, 'Keep everything in one folder').uncheck();
      await button(page, 'Change location').click();
      await button(page, 'Documents').click();
      await page.getByLabel('Folder name').fill('Work');
      await expect(dialog(page)).toContainText('~/Documents/Work');
      await checkScreen(page, 'desktop-location');
      await submit(page, 'Use this folder');
      await button(page, 'Choose folders').click();
      await checkbox(page, 'Videos 400 kB').uncheck();
      await submit(page, 'Save');
      await button(page, 'Start syncing').click();
      await heading(page, 'Your files are up to date').waitFor();
      await expect.poll(() => list(desktop, 'Documents/Work')).toEqual(['Reports', 'notes.txt']);
      expect(await list(desktop, '.config/autostart')).toHaveLength(1);
      await checkScreen(page, 'desktop-folders');
      await button(page, 'Open folder').click();
      await desktop.expectFile('.opened').toContain(desktop.path('Documents/Work'));
    });

    await test.step('one folder less, and one subfolder more', async () => {
      await folderAction(page, 'Work', 'Choose folders');
      await button(page, 'Folders in Videos').click();
      await checkbox(page, '2026 100 kB').check();
      await expect(checkbox(page, 'Videos')).toBeChecked({ indeterminate: true });
      await checkbox(page, 'Reports').uncheck();
      await expect(dialog(page)).toContainText('100 kB of 402 kB selected');
      await checkScreen(page, 'desktop-selection');
      await submit(page, 'Save');
      await desktop.expectFile('Documents/Work/Videos/2026/demo.mp4').toHaveLength(100_000);
      expect(await list(desktop, 'Documents/Work/Videos')).toEqual(['2026']);
      await desktop.expectFile('Documents/Work/Reports/budget.xlsx').toBe('');
      expect(await user.read('Reports/budget.xlsx')).toHaveLength(2000);
    });

    await test.step('a link', async () => {
      await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
      await folderAction(page, 'Work', 'Copy a link');
      await button(dialog(page), 'notes.txt').click();
      await button(page, 'Copy link').click();
      const url = `${user.node.url}/open/file/${(await user.item('notes.txt')).id}`;
      await expect.poll(() => page.evaluate(() => navigator.clipboard.readText())).toBe(url);
      await submit(page, 'Done');
    });

    await test.step('a limit, under which a download outlasts the test', async () => {
      await goTo(page, 'Settings');
      await page.getByLabel('Download limit (kB/s)').fill('10.24');
      await page.getByLabel('No proxy').check();
      await button(page, 'Save').click();
      await expect
        .poll(async () => (await desktop.api<Snapshot>('GET', '/state')).settings)
        .toMatchObject({ download_bytes_per_second: 10_240, proxy: { mode: 'none' } });
      await page.reload();
      await expect(page.getByLabel('Download limit')).toHaveValue('10.24');
      await user.putFiles({ 'film.mp4': seededBytes('film', 4e6) });
      await checkScreen(page, 'desktop-settings');
      await goTo(page, 'Folders');
      await expect(page.locator('.folder-card')).toContainText(/of 4(\.1)? MB.*about .* left/);
      await checkScreen(page, 'desktop-progress');
    });
  },
);

test('each thing that needs attention has a button that resolves it', async ({
  page,
  desktop,
  user,
}) => {
  const photos = Array.from(
    { length: 22 },
    (_, at) => [`Photos/${at}.jpg`, `photo ${at}`] as const,
  );
  await user.putFiles({ ...Object.fromEntries(photos), 'notes.txt': 'notes' });
  await page.goto(await desktop.pageUrl());
  await signIn(page, user);
  await button(page, 'Start syncing').click();
  await heading(page, 'Your files are up to date').waitFor();
  const expectPhotos = async () => {
    for (const [path, text] of photos) await desktop.expectFile(`${ROOT}/${path}`).toBe(text);
    await expect.poll(() => desktop.api('GET', '/state')).toMatchObject({ status: 'up_to_date' });
  };
  await expectPhotos();

  await whilePaused(page, async () => {
    await user.putFiles({ 'plan.txt': 'theirs' });
    await writeTree(desktop.path(ROOT), { 'plan.txt': 'mine', 'a\\b.txt': 'badly named' });
    await rename(desktop.path(`${ROOT}/Photos`), desktop.path('Photos'));
    await heading(page, 'Syncing is paused').waitFor();
    await checkScreen(page, 'desktop-paused');
    expect(await desktop.read(`${ROOT}/plan.txt`)).toBe('mine');
  });
  await page.getByRole('link', { name: 'Review' }).click();
  await expect(page.locator('.issue h2')).toHaveText([
    /^22 files disappeared/,
    /^1 conflict/,
    /^1 item skipped/,
  ]);
  await checkScreen(page, 'desktop-attention');

  await test.step('a skipped file, a conflict and held deletions', async () => {
    await button(page, 'Rename').click();
    await expect(page.getByLabel('New name')).toHaveValue('a_b.txt');
    await submit(page, 'Rename');
    await expectOnServer(user, 'a_b.txt').toBe('badly named');
    await expect(page.locator('.issue')).toHaveCount(2);
    await button(page, 'Keep mine').click();
    await expectOnServer(user, 'plan.txt').toBe('mine');
    await button(page, 'Restore files').click();
    await expectPhotos();
    await page.getByText('Nothing needs your attention').waitFor();
    expect(await list(desktop, ROOT)).toEqual(['Photos', 'a_b.txt', 'notes.txt', 'plan.txt']);
  });

  await test.step('deletions that are meant', async () => {
    await rename(desktop.path(`${ROOT}/Photos`), desktop.path('Old photos'));
    await button(page, 'Delete for everyone').click();
    expect(String(await user.read('Photos/0.jpg'))).toBe('photo 0');
    await submit(page, 'Delete for everyone');
    await expectOnServer(user, 'Photos/0.jpg').toContain('NOT_FOUND');
  });

  await test.step('stopping keeps the files', async () => {
    await goTo(page, 'Folders');
    await folderAction(page, 'My files', 'Stop syncing');
    await submit(page, 'Stop syncing');
    await heading(page, 'Choose what to sync').waitFor();
    expect(await desktop.read(`${ROOT}/notes.txt`)).toBe('notes');
    expect(String(await user.read('notes.txt'))).toBe('notes');
  });
});

test('the page works only where the process opened it, and only while it runs', async ({
  page,
  newPage,
  desktop,
  otherSite,
  consoleErrors,
}) => {
  consoleErrors.allow(/status of 40[13]|CORS policy|net::ERR_/);
  const url = await desktop.pageUrl();
  await page.goto(url);
  await heading(page, 'Welcome to ScaiDrive').waitFor();
  await expect(page).toHaveURL(`${desktop.url}/`);
  await page.reload();
  await heading(page, 'Welcome to ScaiDrive').waitFor();

  const other = await newPage();
  await other.goto(url);
  await heading(other, 'Open ScaiDrive from its icon').waitFor();

  // Even the secret does not help another origin.
  const pause = (from: Page) =>
    from.evaluate(
      async ([route, secret]) => {
        await fetch(route, { method: 'POST', mode: 'no-cors' }).catch(String);
        const headers = { Authorization: `Bearer ${secret}` };
        return fetch(route, { method: 'POST', headers }).then(
          ({ ok }) => ok,
          () => false,
        );
      },
      [`${desktop.url}/api/pause`, desktop.secret] as const,
    );
  await other.goto(otherSite);
  expect(await pause(other)).toBe(false);
  expect((await desktop.api<Snapshot>('GET', '/state')).paused).toBe(false);
  expect(await pause(page)).toBe(true);

  await desktop.dispose();
  await heading(page, 'ScaiDrive is not running').waitFor();
  await checkScreen(page, 'desktop-gone');
});

test('a shared folder and a shared file are offered beside shares', async ({
  page,
  desktop,
  node,
  user,
}) => {
  const owner = await User.create(node);
  await owner.putFiles({ 'Sales/Bid/offer.txt': 'offer', 'Sales/memo.txt': 'memo' });
  for (const [type, path] of [
    ['folder', 'Sales/Bid'],
    ['file', 'Sales/memo.txt'],
  ] as const)
    await owner.api('POST', `/sharing/${type}/${(await owner.item(path)).id}/grants`, {
      recipients: [{ email: user.email }],
      role: 'contributor',
    });
  await page.goto(await desktop.pageUrl());
  await signIn(page, user);
  await checkbox(page, 'Bid Shared by').check();
  await checkbox(page, 'memo.txt Shared by').check();
  await checkScreen(page, 'desktop-shared-items');
  await button(page, 'Start syncing').click();
  await desktop.expectFile('ScaiDrive/Bid/offer.txt').toBe('offer');
  await desktop.expectFile('ScaiDrive/memo/memo.txt').toBe('memo');

  await goTo(page, 'Settings');
  await checkbox(page, 'Notify me').uncheck();
  await expect
    .poll(async () => (await desktop.api<Snapshot>('GET', '/state')).settings.mute_inbox)
    .toBe(true);
});
