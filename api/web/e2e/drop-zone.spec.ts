import { rm } from 'node:fs/promises';

import type { Page } from '@playwright/test';

import { button, seededBytes, writeTree } from './support/app';
import { dragOnto } from './support/drag';
import { expect, test } from './support/fixtures';
import { check, createLink } from './support/links';
import type { Schemas, User } from './support/user';

async function openDropZone(page: Page, user: User, settings = {}): Promise<void> {
  await user.api('POST', '/folders', { share_id: user.shareId, name: 'Inbox' });
  await page.goto(await createLink(user, 'Inbox', 'UPLOAD', settings));
  await page.getByLabel('Your name').fill('Eve');
}

async function storedPaths(user: User): Promise<string[]> {
  const response = await user.fetch('GET', `/sync/snapshot?share_id=${user.shareId}`);
  const lines = (await response.text()).trim().split('\n');
  const items = lines.map((line) => JSON.parse(line) as Schemas['Item']);
  const files = items.filter(({ type }) => type === 'file');
  return files.map(({ path }) => path.replace('/Inbox/', '')).sort();
}

function numbered(folder: string, count: number): Record<string, string> {
  const paths = Array.from({ length: count }, (_, at) => `${folder}/${at % 50}/${at}.txt`);
  return Object.fromEntries(paths.map((path) => [path, path]));
}

test('small files travel together, and a lost response doubles none', async ({
  page,
  user,
  consoleErrors,
}, info) => {
  consoleErrors.allow(/ERR_FAILED/);
  const large = seededBytes('large', 1.5e6);
  const files = { ...numbered('Tree', 250), 'Tree/1/large.bin': large };
  await writeTree(info.outputPath(), files);
  await openDropZone(page, user);
  let requests = 0;
  page.on('request', (request) => (requests += Number(request.method() === 'POST')));
  // The server gets the first request, and the page takes its response for a network error.
  await page.evaluate(() => {
    const { prototype } = XMLHttpRequest;
    const send = Object.getOwnPropertyDescriptor(prototype, 'send') ?? {};
    prototype.send = function (body) {
      Object.defineProperty(prototype, 'send', send);
      this.onload = () => this.dispatchEvent(new ProgressEvent('error'));
      this.send(body);
    };
  });
  await dragOnto(page, [info.outputPath('Tree')]);
  await button(page, 'Retry').first().click();
  await expect(page.getByRole('status')).toHaveText('251 of 251 files received');
  expect(requests).toBeLessThan(10);
  await expect(page.getByRole('listitem')).toHaveCount(100);
  expect(await storedPaths(user)).toEqual(Object.keys(files).sort());
  expect((await user.read('Inbox/Tree/1/large.bin')).equals(large)).toBe(true);
  expect(String(await user.read('Inbox/Tree/48/248.txt'))).toBe('Tree/48/248.txt');
});

test('a limit refuses single files of a batch', async ({ page, user }, info) => {
  await writeTree(info.outputPath(), numbered('Tree', 5));
  await openDropZone(page, user, { max_files: 3 });
  await dragOnto(page, [info.outputPath('Tree')]);
  await expect(page.getByRole('listitem').filter({ hasText: /limit/ })).toHaveCount(2);
  await expect(page.getByRole('status')).toHaveText('3 of 5 files received');
  expect(await storedPaths(user)).toHaveLength(3);
});

test('a file that is gone does not hold up its batch', async ({
  page,
  user,
  consoleErrors,
}, info) => {
  consoleErrors.allow(/net::ERR_/);
  await writeTree(info.outputPath(), { 'Tree/gone.txt': 'gone', 'Tree/kept.txt': 'kept' });
  await openDropZone(page, user);
  await page.getByLabel('Your name').clear();
  await dragOnto(page, [info.outputPath('Tree')]);
  await expect(page.getByRole('status')).toContainText('Enter your name');
  await rm(info.outputPath('Tree/gone.txt'));
  await page.getByLabel('Your name').fill('Eve');
  await button(page, 'Upload').click();
  await expect(page.getByRole('status')).toHaveText('1 of 2 files received');
  await expect(page.getByRole('listitem').filter({ hasText: 'gone' })).toContainText(
    'cannot be read',
  );
});

test('system files are left out, and named', { tag: '@quick' }, async ({ page, user }, info) => {
  const names = ['.DS_Store', '~$offer.docx', 'offer.docx', 'Scans/a.txt', 'Scans/Thumbs.db'];
  await writeTree(info.outputPath(), Object.fromEntries(names.map((name) => [name, 'x'])));
  await openDropZone(page, user);
  const dropped = [...names.slice(0, 3), 'Scans'].map((name) => info.outputPath(name));
  await dragOnto(page, dropped);
  await expect(page.getByRole('status')).toHaveText('2 of 2 files received');
  await expect(page.getByText('left out: .DS_Store, ~$offer.docx, Thumbs.db')).toBeVisible();
  expect(await storedPaths(user)).toEqual(['Scans/a.txt', 'offer.docx']);
});

test('a visitor replaces the refused name of a folder or a file', async ({ page, user }, info) => {
  const names = ['Q1: plans/a.txt', 'Q1: plans/more/b.txt', 'why?.txt'];
  await writeTree(info.outputPath(), Object.fromEntries(names.map((name) => [name, 'x'])));
  await page.setViewportSize({ width: 360, height: 800 });
  await openDropZone(page, user);
  await dragOnto(page, [info.outputPath('why?.txt'), info.outputPath('Q1: plans')]);
  const rows = page.getByRole('listitem');
  await expect(rows).toContainText([
    'The name “why?.txt” cannot be used.',
    'The name of the folder “Q1: plans” cannot be used.',
  ]);
  await expect(rows).toHaveCount(2);
  await button(rows.first(), 'Rename').click();
  await expect(rows.first().getByLabel('New name')).toHaveValue('why_.txt');
  await check(page, 'drop-rename');
  await page.keyboard.press('Enter');
  await button(rows.last(), 'Rename').click();
  await rows.last().getByLabel('New name').fill('Q1');
  await button(rows.last(), 'Upload').click();
  await expect(page.getByRole('status')).toHaveText('3 of 3 files received');
  expect(await storedPaths(user)).toEqual(['Q1/a.txt', 'Q1/more/b.txt', 'why_.txt']);
});
