import { defineConfig } from 'vitest/config';

import { alias } from './alias';

export default defineConfig({
  resolve: { alias },
  cacheDir: '.cache/vite',
  test: {
    include: ['src/**/*.test.ts'],
    // Each file gets a new context, which costs less than a new process.
    pool: 'vmThreads',
    maxWorkers: 1,
    // The property tests take seconds on a busy machine.
    testTimeout: 60_000,
  },
});
