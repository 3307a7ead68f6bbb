import type { Page } from '@playwright/test';

import { expect } from './fixtures';

export const PHONE = { viewport: { width: 390, height: 800 }, hasTouch: true, isMobile: true };

/** Returns the paths in each of the origin's caches. */
export function readCaches(page: Page): Promise<Record<string, string[]>> {
  return page.evaluate(async () => {
    const found: Record<string, string[]> = {};
    for (const name of await caches.keys()) {
      const keys = await (await caches.open(name)).keys();
      found[name] = keys.map(({ url }) => new URL(url).pathname);
    }
    return found;
  });
}

/** Sends the event that ends an installation, and waits until the worker has stored the app. */
export async function install(page: Page, base = ''): Promise<void> {
  await page.evaluate(() => dispatchEvent(new Event('appinstalled')));
  const isStored = () => page.evaluate(async (url) => !!(await caches.match(url)), `${base}/`);
  await expect.poll(isStored).toBe(true);
}

export interface Shared {
  /** A number stands for that many zero bytes. */
  files?: { name: string; type?: string; content: number[] | number }[];
  fields?: Record<string, string>;
  /** The name of a frame that gets the response. */
  target?: string;
}

/** Posts the form that the system's share sheet posts, from whatever page is open. */
export async function share(page: Page, action: string, shared: Shared): Promise<void> {
  const loaded = shared.target ? undefined : page.waitForEvent('load');
  await page.evaluate(
    ({ action, files = [], fields = {}, target = '' }) => {
      const form = document.body.appendChild(document.createElement('form'));
      Object.assign(form, { action, target, method: 'post', enctype: 'multipart/form-data' });
      const add = (input: object) =>
        form.append(Object.assign(document.createElement('input'), input));
      const chosen = new DataTransfer();
      for (const { name, type, content } of files) {
        chosen.items.add(new File([new Uint8Array(content as number)], name, { type }));
      }
      add({ type: 'file', name: 'files', files: chosen.files });
      for (const [name, value] of Object.entries(fields)) add({ name, value });
      form.submit();
    },
    { action, ...shared },
  );
  await loaded;
}
