import { defineConfig } from 'vitest/config';

export default defineConfig({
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
