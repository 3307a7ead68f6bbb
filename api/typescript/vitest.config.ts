import { defineConfig } from 'vitest/config';

export default defineConfig({
  cacheDir: '.cache/vite',
  test: {
    include: ['tests/**/*.test.ts'],
    globalSetup: 'tests/support/start.ts',
    // The files share one process, which loads the package once.
    isolate: false,
    maxWorkers: 1,
    unstubGlobals: true,
    testTimeout: 120_000,
    hookTimeout: 120_000,
  },
});
