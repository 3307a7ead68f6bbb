import { mkdir, readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';

import { test as base, expect } from '@playwright/test';
import type Axe from 'axe-core';
import { type Browser, launch, type Page } from 'puppeteer-core';

import { ServerNode } from '../support/node';
import { User } from '../support/user';

const TIMEOUT_MS = 40_000;
const AXE = createRequire(import.meta.url).resolve('axe-core/axe.min.js');

/** The tests use only loopback addresses, and the browser's own services get no network. */
const OFFLINE = {
  'network.dns.disabled': true,
  'network.trr.mode': 5,
  'network.captive-portal-service.enabled': false,
  'network.connectivity-service.enabled': false,
  'app.normandy.enabled': false,
  'browser.region.network.url': '',
  'browser.region.update.enabled': false,
  'dom.push.connection.enabled': false,
  'extensions.systemAddon.update.enabled': false,
  'services.settings.server': 'data:,#remote-settings-dummy/v1',
};

/** Returns a selector for the element with this accessible role and name. */
export function named(role: string, name: string): string {
  return `::-p-aria([name="${name}"][role="${role}"])`;
}

/** A page of Firefox with its own cookies. */
export class Tab {
  constructor(
    readonly page: Page,
    readonly downloads: string,
  ) {}

  click(role: string, name: string, within = ''): Promise<void> {
    return this.page.locator(`${within} ${named(role, name)}`.trim()).click();
  }

  /** Replaces a field's text, by keyboard. */
  async type(selector: string, text: string): Promise<void> {
    await this.page.locator(selector).click();
    await this.pressWithControl('a');
    await this.page.keyboard.type(text);
  }

  async pressWithControl(key: 'a' | 'f' | 's' | 'v'): Promise<void> {
    await this.page.keyboard.down('Control');
    await this.page.keyboard.press(key);
    await this.page.keyboard.up('Control');
  }

  /** Waits until the matching elements contain the text. */
  expectText(selector: string, text: string | RegExp): Promise<void> {
    const read = () =>
      this.page
        .$$eval(selector, (all) => all.map((one) => (one as HTMLElement).innerText).join('\n'))
        // The page may be navigating.
        .catch(String);
    return expect.poll(read, { message: selector }).toMatch(text);
  }

  /** Waits until the first matching image has been decoded. */
  async expectImage(selector: string): Promise<void> {
    const width = () => this.page.$eval(selector, (img) => (img as HTMLImageElement).naturalWidth);
    await expect.poll(() => width().catch(() => 0), { message: selector }).toBeGreaterThan(0);
  }

  async signIn(user: User, path = '/files'): Promise<void> {
    await this.page.goto(user.node.url + path);
    await this.type('input[name=email]', user.email);
    await this.type('input[name=password]', user.password);
    await this.check('sign-in');
    await this.page.keyboard.press('Enter');
    await this.page.locator('.account-button').wait();
  }

  /**
   * Runs axe, and checks that nothing is wider than the window. With SCAIDRIVE_SCREENSHOTS set to a
   * folder, it also saves the screen there.
   */
  async check(name: string): Promise<void> {
    const { page } = this;
    await expect.poll(() => page.$$eval('.state-loading', (all) => all.length)).toBe(0);
    if (!(await page.evaluate(() => 'axe' in window)))
      await page.evaluate(await readFile(AXE, 'utf8'));
    const found = await page.evaluate(async () => {
      for (const animation of document.getAnimations())
        if (animation instanceof CSSTransition) animation.finish();
      const { axe } = window as unknown as { axe: typeof Axe };
      const { violations } = await axe.run({ resultTypes: ['violations'] });
      const { scrollWidth, clientWidth } = document.documentElement;
      return [
        ...violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`)),
        ...(scrollWidth > clientWidth ? [`the page is ${scrollWidth} pixels wide`] : []),
      ];
    });
    expect.soft(found, name).toEqual([]);
    const folder = process.env.SCAIDRIVE_SCREENSHOTS;
    const width = base.info().project.name;
    if (folder) await page.screenshot({ path: `${folder}/firefox-${name}-${width}.png` });
  }
}

/* eslint-disable no-empty-pattern -- Playwright reads a fixture's dependencies from the pattern. */
export const test = base.extend<{ tab: Tab; user: User }, { node: ServerNode; firefox: Browser }>({
  node: [
    async ({}, use) => {
      const node = await ServerNode.start();
      await use(node);
      await node.dispose();
    },
    { scope: 'worker' },
  ],
  firefox: [
    async ({}, use) => {
      const firefox = await launch({
        headless: !process.env.DISPLAY,
        browser: 'firefox',
        executablePath: '/usr/bin/firefox-esr',
        timeout: 3 * TIMEOUT_MS,
        // Without this variable, a release build ignores `services.settings.server`.
        env: { ...process.env, MOZ_REMOTE_SETTINGS_DEVTOOLS: '1' },
        extraPrefsFirefox: {
          ...OFFLINE,
          'intl.accept_languages': 'en-US',
          'ui.prefersReducedMotion': 1,
        },
      });
      await use(firefox);
      await firefox.close();
    },
    { scope: 'worker' },
  ],
  user: async ({ node }, use) => use(await User.create(node, { role: 'tenant_admin' })),
  tab: async ({ firefox, viewport }, use, info) => {
    const downloadPath = info.outputPath('downloads');
    await mkdir(downloadPath, { recursive: true });
    const downloadBehavior = { policy: 'allow', downloadPath } as const;
    const context = await firefox.createBrowserContext({ downloadBehavior });
    const page = await context.newPage();
    page.setDefaultTimeout(TIMEOUT_MS);
    await page.setViewport(viewport);
    const errors: string[] = [];
    page.on('pageerror', (error) => errors.push(String(error)));
    page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
    await use(new Tab(page, downloadPath));
    if (info.status !== 'passed') await page.screenshot({ path: info.outputPath('failed.png') });
    await context.close();
    expect(errors, 'console errors').toEqual([]);
  },
});
