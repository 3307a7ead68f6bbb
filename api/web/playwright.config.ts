import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

import { defineConfig } from '@playwright/test';

function findChromium(...preferred: string[]) {
  const folders = (process.env.PATH ?? '').split(delimiter);
  const found =
    process.env.SCAIDRIVE_CHROMIUM ??
    [...preferred, 'chromium', 'chromium-browser']
      .flatMap((name) => folders.map((folder) => join(folder, name)))
      .find((path) => existsSync(path));
  if (!found) throw new Error('Chromium is not in PATH. Install it, or set SCAIDRIVE_CHROMIUM.');
  return { launchOptions: { executablePath: found, args: ['--disable-gpu'] } };
}

/** The headless shell needs less CPU time, but has no PDF viewer and cannot install an app. */
const NEED_FULL_BROWSER = ['link-page.spec.ts', 'installable.spec.ts'];

export default defineConfig({
  testDir: 'e2e',
  workers: 1,
  timeout: 300_000,
  expect: { timeout: 40_000 },
  forbidOnly: true,
  reporter: 'list',
  projects: [
    { name: 'app', testIgnore: NEED_FULL_BROWSER, use: findChromium('chromium-headless-shell') },
    { name: 'full browser', testMatch: NEED_FULL_BROWSER, use: findChromium() },
  ],
  use: {
    viewport: { width: 1280, height: 800 },
    locale: 'en-US',
    contextOptions: { reducedMotion: 'reduce' },
    actionTimeout: 40_000,
    screenshot: 'only-on-failure',
  },
});
