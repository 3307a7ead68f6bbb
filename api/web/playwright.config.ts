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

export default defineConfig({
  testDir: 'e2e',
  workers: 1,
  timeout: 300_000,
  expect: { timeout: 40_000 },
  forbidOnly: true,
  reporter: 'list',
  // The headless shell needs less CPU time, but lacks the PDF viewer that link pages embed.
  projects: [
    { name: 'app', testIgnore: 'link-page.spec.ts', use: findChromium('chromium-headless-shell') },
    { name: 'link pages', testMatch: 'link-page.spec.ts', use: findChromium() },
  ],
  use: {
    viewport: { width: 1280, height: 800 },
    locale: 'en-US',
    contextOptions: { reducedMotion: 'reduce' },
    actionTimeout: 40_000,
    screenshot: 'only-on-failure',
  },
});
