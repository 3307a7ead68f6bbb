import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';

import { act, button, item, writeTree } from './support/app';
import { dragOnto } from './support/drag';
import { checkScreen, expect, test } from './support/fixtures';
import { check, createLink } from './support/links';
import { hevcMov } from './support/media';
import type { Schemas, User } from './support/user';

const PHONE = { width: 360, height: 800 };

async function names(user: User, path: string): Promise<string[]> {
  const { id } = await user.item(path);
  const { items } = await user.api<Schemas['Children']>('GET', `/folders/${id}/children`);
  return items.map(({ name }) => name);
}

test(
  'a drop zone keeps folders, and the owner sees who sent them',
  { tag: ['@quick', '@axe'] },
  async ({ page, user }) => {
    const root = test.info().outputPath('Receipts');
    await writeTree(root, {
      'January/invoice.txt': 'one',
      'February/invoice.txt': 'two',
      'March/.DS_Store': 'litter',
    });
    await mkdir(join(root, 'April'));
    await user.putFiles({ 'Inbox/Receipts/own.txt': 'own' });
    await page.setViewportSize(PHONE);
    await page.goto(await createLink(user, 'Inbox', 'UPLOAD'));

    await dragOnto(page, [root]);
    await expect(page.getByRole('status')).toHaveText('Enter your name, then choose Upload.');
    await check(page, 'drop-name');
    await page.getByLabel('Your name').fill('You');
    await page.keyboard.press('Enter');
    await expect(page.getByRole('status')).toHaveText('4 of 4 files received');
    // Chromium's other folder dialog hides this file.
    await writeTree(root, { 'Shop.url': 'shortcut' });
    const chooser = page.waitForEvent('filechooser');
    await page.getByText('Choose a folder').click();
    await (await chooser).setFiles(root);
    await expect(page.getByRole('status')).toHaveText('8 of 8 files received');
    await check(page, 'drop-folders');
    expect(await names(user, 'Inbox/Receipts')).toEqual(['own.txt']);
    expect(await names(user, 'Inbox/Receipts (2)')).toEqual([
      'April',
      'February',
      'January',
      'March',
    ]);
    expect(await names(user, 'Inbox/Receipts (2)/March')).toEqual([]);
    expect(String(await user.read('Inbox/Receipts (3)/February/invoice.txt'))).toBe('two');

    await page.setViewportSize({ width: 1280, height: 800 });
    const folder = await user.item('Inbox/Receipts (2)/January');
    await user.signIn(page, `/files/${user.shareId}/${folder.id}`);
    await expect(item(page, 'invoice.txt')).toContainText('Visitor “You”');
    await act(page, 'invoice.txt', 'Details');
    for (const tab of ['Details', 'Versions', 'Activity']) {
      await page.getByRole('tab', { name: tab }).click();
      await expect(page.getByRole('tabpanel', { name: tab })).toContainText('Visitor “You”');
    }
    await checkScreen(page, 'link-sender');
  },
);

test('a folder is sent without JavaScript', async ({ browser, user }) => {
  const root = test.info().outputPath('Scans');
  await writeTree(root, { '2026/a.txt': 'scan', 'Thumbs.db': 'litter' });
  await user.putFiles({ 'Inbox/own.txt': 'own' });
  const page = await browser.newPage({ javaScriptEnabled: false });
  await page.goto(await createLink(user, 'Inbox', 'UPLOAD'));
  await page.getByLabel('Your name').fill('Eve');
  await page.getByLabel('Choose a folder').setInputFiles(root);
  await button(page, 'Upload').click();
  await expect(page.getByRole('heading')).toHaveText('1 file received');
  await page.close();
  expect(await names(user, 'Inbox/Scans')).toEqual(['2026']);
  expect((await user.item('Inbox/Scans/2026/a.txt')).sender).toEqual({ name: 'Eve' });
});

test('photos are a grid, and keys step through them', async ({ page, user, consoleErrors }) => {
  // The server may lack the program that renders videos.
  consoleErrors.allow(/status of 404.*thumbnail\?path=c.mov/);
  await page.setContent('<body style="background: linear-gradient(teal, gold)"><h1>Sample</h1>');
  const photo = await page.screenshot();
  await user.putFiles({
    'Trip/a2.png': photo,
    'Trip/a10.png': photo,
    'Trip/b.txt': 'notes',
    'Trip/c.mov': hevcMov(),
  });
  await page.goto(await createLink(user, 'Trip', 'DOWNLOAD', { password: 'tulip-harbor' }));
  await page.getByLabel('Password').fill('tulip-harbor');
  await button(page, 'Continue').click();
  const grid = page.getByRole('list', { name: 'Photos and videos' });
  await expect(grid.getByRole('listitem')).toHaveText(['a2.png', 'a10.png', 'c.mov']);
  await expect(grid.locator('img').first()).toHaveJSProperty('naturalWidth', 512);
  await check(page, 'gallery');
  await page.setViewportSize(PHONE);
  await check(page, 'gallery');

  await grid.getByRole('link', { name: 'a2.png', exact: true }).click();
  await page.getByRole('link', { name: 'Next' }).click();
  await expect(page.getByRole('heading')).toHaveText('a10.png');
  await check(page, 'photo');
  await page.keyboard.press('ArrowRight');
  await expect(page.getByRole('status')).toContainText('Your browser cannot play this file.');
  await expect(page.getByRole('link', { name: 'Next' })).toHaveCount(0);
  await check(page, 'unplayable');
  await page.keyboard.press('ArrowLeft');
  await expect(page.getByRole('heading')).toHaveText('a10.png');
});
