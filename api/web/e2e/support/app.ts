import { createCipheriv, createHash } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { expect, type Locator, type Page } from '@playwright/test';

/** The row or tile of an item. */
export function item(page: Page, name: string): Locator {
  return page.locator('.item').filter({ has: page.getByText(name, { exact: true }) });
}

export function expectNames(page: Page, names: string[]): Promise<void> {
  return expect(page.locator('.item .item-name')).toHaveText(names);
}

export function button(scope: Page | Locator, name: string): Locator {
  return scope.getByRole('button', { name, exact: true });
}

const menuEntry = (page: Page, name: string) => page.getByRole('menuitem', { name, exact: true });

export function openMore(page: Page): Promise<void> {
  return menuEntry(page, 'More').click();
}

/** Chooses an entry of the open menu, also one under "More". */
export async function choose(page: Page, name: string): Promise<void> {
  const entry = menuEntry(page, name);
  const closedMore = menuEntry(page, 'More').and(page.locator(':not([aria-expanded=true])'));
  // Entries appear when the permissions arrive.
  await expect(async () => {
    if (!(await entry.isVisible()) && (await closedMore.isVisible())) await openMore(page);
    expect(await entry.isVisible(), `the menu has "${name}"`).toBe(true);
  }).toPass({ intervals: [50, 100, 250], timeout: 40_000 });
  // While the pointer rests on an open "More", the entries beside it ignore clicks.
  await expect(async () => {
    await entry.hover({ force: true });
    await entry.click({ trial: true, timeout: 2000 });
  }).toPass({ timeout: 40_000 });
  await entry.click();
}

/** Chooses an action in an item's context menu. */
export async function act(page: Page, name: string, action: string): Promise<void> {
  await item(page, name).click({ button: 'right' });
  await choose(page, action);
}

export function goTo(page: Page, name: string): Promise<void> {
  return page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name }).click();
}

export const consoleNavigation = (page: Page): Locator => page.locator('nav.admin-navigation');

/** Shows the console's pages that are folded under "More". */
export async function unfoldConsole(page: Page): Promise<void> {
  const more = consoleNavigation(page).locator('button[aria-expanded]');
  if ((await more.getAttribute('aria-expanded')) === 'false') await more.click();
  await expect(more).toHaveAttribute('aria-expanded', 'true');
}

/** Opens a page of the console, whether it is folded or not. */
export async function goToConsole(page: Page, name: string): Promise<void> {
  await unfoldConsole(page);
  await consoleNavigation(page).getByRole('link', { name }).click();
}

export function expectUploads(page: Page, title: string, timeout?: number): Promise<void> {
  return expect(page.locator('.uploads h2')).toHaveText(title, { timeout });
}

/** Returns incompressible bytes that depend only on the seed. */
export function seededBytes(seed: string, size: number): Buffer {
  const key = createHash('sha256').update(seed).digest();
  return createCipheriv('aes-256-ctr', key, Buffer.alloc(16)).update(Buffer.alloc(size));
}

export async function writeTree(
  root: string,
  files: Record<string, string | Buffer>,
): Promise<void> {
  for (const [path, content] of Object.entries(files)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), content);
  }
}

/** Drops files and folders from the disk on the open folder, as a file manager does. */
export async function drop(page: Page, files: string[]): Promise<void> {
  await button(page, 'New folder').waitFor();
  await expect(page.locator('.folder-page .state-loading')).toHaveCount(0);
  const session = await page.context().newCDPSession(page);
  const data = { items: [], files, dragOperationsMask: 1 };
  // The point is below the rows, where a banner that appears does not move the folder away.
  for (const type of ['dragEnter', 'dragOver', 'drop'] as const) {
    await session.send('Input.dispatchDragEvent', { type, x: 600, y: 560, data });
  }
}
