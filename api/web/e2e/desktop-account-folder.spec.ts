// The desktop client's one folder for the account, against the real process and a real server.
import { readdir } from 'node:fs/promises';

import type { Page } from '@playwright/test';

import { button, choose, goTo, writeTree } from './support/app';
import { Desktop } from './support/desktop';
import { test as base, checkScreen, expect } from './support/fixtures';

const test = base.extend<{ desktop: Desktop }>({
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
});

const checkbox = (page: Page, name: string) => page.getByRole('checkbox', { name });
const heading = (page: Page, name: string) => page.getByRole('heading', { name, exact: true });

async function setPaused(desktop: Desktop, action: 'pause' | 'resume'): Promise<void> {
  const headers = { Authorization: `Bearer ${desktop.secret}` };
  expect((await fetch(`${desktop.url}/api/${action}`, { method: 'POST', headers })).ok).toBe(true);
}

async function chooseFolder(page: Page, name: string): Promise<void> {
  await page.getByLabel('Folder name').fill(name);
  await button(page, 'Use this folder').click();
  await page.getByLabel('Folder name').waitFor({ state: 'detached' });
}

test('one folder holds all shares, asks about large ones, and can be moved', async ({
  page,
  desktop,
  user,
}) => {
  const expectEntries = (path: string) =>
    expect.poll(async () => (await readdir(desktop.path(path)).catch(() => [])).sort());
  const createShare = async (name: string, bytes: number) => {
    const { id } = await user.createShare(name);
    await user.putFiles({ 'file.txt': 'x'.repeat(bytes) }, id);
  };
  await user.putFiles({ 'notes.txt': 'n'.repeat(1000) });
  await createShare('Marketing', 2000);
  await writeTree(desktop.home, {
    'Drive/old.txt': 'old',
    'Drive/Marketing/file.txt': 'x'.repeat(2000),
  });
  await page.goto(await desktop.pageUrl());
  await page.getByLabel('Server address').fill(user.node.url);
  const [tab] = await Promise.all([
    page.context().waitForEvent('page'),
    button(page, 'Continue').click(),
  ]);
  await tab.locator('input[name=email]').fill(user.email);
  await tab.locator('input[name=password]').fill(user.password);
  await button(tab, 'Sign in').click();

  await test.step('setup shows the total against the free space', async () => {
    await expect(page.locator('.share-total')).toContainText(/3 kB selected · .* free/);
    await tab.close();
    await expect(checkbox(page, 'Select all')).toBeChecked();
    await checkbox(page, 'Select all').uncheck();
    await checkbox(page, 'Select all').check();
    await expect(page.locator('.share-total')).toContainText('3 kB selected');
    const smallDisk = { exists: true, is_empty: true, free_bytes: 2000 };
    await page.route('**/account-folder/check*Small', (route) =>
      route.fulfill({ json: smallDisk }),
    );
    await button(page, 'Change location').click();
    await chooseFolder(page, 'Small');
    await expect(page.getByRole('alert')).toContainText('does not fit');
    await expect(button(page, 'Start syncing')).toBeDisabled();
    await button(page, 'Change location').click();
    await chooseFolder(page, 'Drive');
    await page.getByText('is not uploaded').waitFor();
    await expect(checkbox(page, 'Use the files in')).toBeChecked();
    await page.getByText('Identical, not transferred again: 1 file').waitFor();
    await checkScreen(page, 'desktop-account-setup');
    await button(page, 'Start syncing').click();
    await expectEntries('Drive').toEqual(['Marketing', 'My files', 'old.txt']);
    await heading(page, 'Something needs your attention').waitFor();
  });

  await test.step('a small share is added, and large ones are offered', async () => {
    await goTo(page, 'Settings');
    await page.getByLabel('Ask first above').fill('0.01');
    await button(page.getByRole('region', { name: 'ScaiDrive folder' }), 'Save').click();
    await expect
      .poll(() => desktop.api('GET', '/state'))
      .toMatchObject({ settings: { ask_above_bytes: 10_000, manual_shares: false } });
    // Otherwise the app could count a share before it has its file.
    await setPaused(desktop, 'pause');
    await Promise.all([
      createShare('Sales', 10),
      createShare('Films', 20_000),
      createShare('Archive', 20_000),
    ]);
    await setPaused(desktop, 'resume');
    await goTo(page, 'Needs attention');
    const offer = (name: string) => page.locator('.issue', { hasText: `Sync “${name}”?` });
    await expect(offer('Films')).toContainText('20 kB');
    await offer('Archive').waitFor();
    await checkScreen(page, 'desktop-account-attention');
    await button(offer('Films'), 'Sync').click();
    await button(offer('Archive'), 'Do not sync').click();
    await button(page, 'Move to My files').click();
    await page.getByText('Nothing needs your attention').waitFor();
    await expectEntries('Drive').toEqual(['Films', 'Marketing', 'My files', 'Sales']);
    await expect.poll(() => user.read('old.txt').then(String, String)).toBe('old');
  });

  await test.step('the account folder moves, and then one of its folders', async () => {
    await goTo(page, 'Folders');
    await page.getByText('Sales was added to your ScaiDrive folder.').waitFor();
    await button(page, 'Move folder').click();
    await chooseFolder(page, 'Work');
    await heading(page, '~/Work').waitFor();
    await heading(page, 'Your files are up to date').waitFor();
    await checkScreen(page, 'desktop-account-folders');
    await button(page, 'Actions for Films').click();
    await choose(page, 'Move folder');
    await chooseFolder(page, 'Films');
    await desktop.expectFile('Films/file.txt').toHaveLength(20_000);
    await expectEntries('Work').toEqual(['Marketing', 'My files', 'Sales']);
    await heading(page, 'Your files are up to date').waitFor();
  });

  await test.step('separate folders can be turned into an account folder', async () => {
    await goTo(page, 'Settings');
    await checkbox(page, 'Keep everything in one folder').click();
    await expect(checkbox(page, 'Keep everything in one folder')).not.toBeChecked();
    await checkbox(page, 'Keep everything in one folder').click();
    await expect(checkbox(page, 'Archive')).not.toBeChecked();
    await checkScreen(page, 'desktop-account-turn-on');
    await button(page, 'Turn on').click();
    await expect(checkbox(page, 'Add new team folders automatically')).toBeChecked();
    await expectEntries('Work').toEqual(['Marketing', 'My files', 'Sales']);
  });
});
