import { test as base, type BrowserContext, expect, type Page } from '@playwright/test';

import { findViolations } from './axe';
import { type NodeOptions, ServerNode } from './node';
import { IS_QUICK_TIER } from './tier';
import { User, type UserOptions } from './user';

export { expect };

interface ConsoleGuard {
  watch: (context: BrowserContext) => void;
  /** Tolerates matching errors. Chromium logs each 4xx and 5xx response as one. */
  allow: (pattern: RegExp) => void;
}

interface Fixtures {
  /** Fails the test on any console error, uncaught exception or CSP violation. */
  consoleErrors: ConsoleGuard;
  /** A new user of `node`. Call `user.signIn(page)`. */
  user: User;
  createUser: (options?: UserOptions, node?: ServerNode) => Promise<User>;
  /** Opens a page with its own cookies, for a second user or a visitor. */
  newPage: () => Promise<Page>;
  /** Starts another node, which is removed after the test. */
  startNode: (options?: NodeOptions) => Promise<ServerNode>;
}

/**
 * Makes each tap a single one. A test can tap the same place twice sooner than a person could. The
 * browser counts that as a double tap, whose second click the app drops.
 */
export async function separateTaps(context: BrowserContext): Promise<void> {
  await context.addInitScript(() => {
    const separate = (event: PointerEvent) => {
      if (event.pointerType === 'touch') Object.defineProperty(event, 'detail', { value: 1 });
    };
    addEventListener('click', separate, true);
  });
}

/* eslint-disable no-empty-pattern -- Playwright reads a fixture's dependencies from the pattern. */
export const test = base.extend<Fixtures, { node: ServerNode }>({
  node: [
    async ({}, use) => {
      const node = await ServerNode.start();
      await use(node);
      await node.dispose();
    },
    { scope: 'worker' },
  ],
  baseURL: ({ node }, use) => use(node.url),
  context: async ({ context, hasTouch }, use) => {
    if (hasTouch) await separateTaps(context);
    await use(context);
  },
  consoleErrors: [
    async ({ context }, use) => {
      const errors: string[] = [];
      const allowed = [
        // A file shows its icon while it has no thumbnail.
        /status of (404|503).*\/thumbnail\?/,
        // A quick save overtakes the preview of its own change, which then no longer applies.
        /status of (404|409).*\/permissions\/preview$/,
      ];
      const watch = (watched: BrowserContext) => {
        watched.on('weberror', (error) => errors.push(String(error.error().stack)));
        watched.on('console', (message) => {
          if (message.type() === 'error')
            errors.push(`${message.text()} ${message.location().url}`);
        });
      };
      watch(context);
      await use({ watch, allow: (pattern) => allowed.push(pattern) });
      const unexpected = errors.filter((error) => !allowed.some((pattern) => pattern.test(error)));
      expect(unexpected, 'console errors').toEqual([]);
    },
    { auto: true },
  ],
  createUser: ({ node }, use) => use((options, other = node) => User.create(other, options)),
  user: async ({ createUser }, use) => use(await createUser()),
  newPage: async ({ browser, consoleErrors }, use) => {
    const contexts: BrowserContext[] = [];
    await use(async () => {
      const context = await browser.newContext();
      contexts.push(context);
      consoleErrors.watch(context);
      return context.newPage();
    });
    await Promise.all(contexts.map((context) => context.close()));
  },
  startNode: async ({ context }, use) => {
    const nodes: ServerNode[] = [];
    await use(async (options) => {
      const node = await ServerNode.start(options);
      nodes.push(node);
      return node;
    });
    // An open page would log the lost connection.
    await Promise.all(context.pages().map((page) => page.goto('about:blank')));
    await Promise.all(nodes.map((node) => node.dispose()));
  },
});

/** Brings colours to their final values. The end of one transition can start others. */
async function finishTransitions(page: Page): Promise<void> {
  await page.evaluate(async () => {
    // Listeners of media queries run before the next frame.
    await new Promise((resolve) => requestAnimationFrame(resolve));
    for (;;) {
      const running = document.getAnimations().filter((it) => it instanceof CSSTransition);
      if (running.length === 0) return;
      for (const transition of running) transition.finish();
    }
  });
}

/** The two colour schemes differ only in what these rules check. */
const COLOR_RULES = ['color-contrast', 'link-in-text-block'];

/**
 * Checks the current screen with axe, light and dark. With SCAIDRIVE_SCREENSHOTS set to a folder,
 * it also saves the screen there under `name`, at desktop and phone width.
 *
 * The quick tier does so only in tests tagged `@axe`. In the others, it waits for the screen.
 */
export async function checkScreen(page: Page, name: string): Promise<void> {
  await expect(page.locator('#root:empty, .state-loading')).toHaveCount(0);
  if (IS_QUICK_TIER && !test.info().tags.includes('@axe')) return finishTransitions(page);
  const folder = process.env.SCAIDRIVE_SCREENSHOTS;
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme });
    await finishTransitions(page);
    if (folder) await page.screenshot({ path: `${folder}/${name}-${colorScheme}.png` });
    const found = await findViolations(page, colorScheme === 'dark' ? COLOR_RULES : undefined);
    expect.soft(found, `axe on ${name}, ${colorScheme}`).toEqual([]);
  }
  const size = page.viewportSize();
  if (folder && size) {
    await page.setViewportSize({ width: 390, height: 800 });
    await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => setTimeout(done))));
    await page.screenshot({ path: `${folder}/${name}-phone.png` });
    await page.setViewportSize(size);
  }
}
