import { defineConfig } from '@playwright/test';

import tests from '../../playwright.config';

export default defineConfig({
  ...tests,
  testDir: '.',
  outputDir: '../../test-results/bench',
  timeout: 1_800_000,
  projects: [{ testMatch: '*.bench.ts', use: tests.projects?.[0]?.use }],
});
