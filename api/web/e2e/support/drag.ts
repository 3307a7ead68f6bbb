import type { Page } from '@playwright/test';

/** Drops files and folders from the disk on the lower middle of any page. */
export async function dragOnto(page: Page, files: string[]): Promise<void> {
  const session = await page.context().newCDPSession(page);
  const data = { items: [], files, dragOperationsMask: 1 };
  const x = (page.viewportSize()?.width ?? 0) / 2;
  for (const type of ['dragEnter', 'dragOver', 'drop'] as const) {
    await session.send('Input.dispatchDragEvent', { type, x, y: 560, data });
  }
}
