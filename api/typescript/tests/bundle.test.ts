import { gzipSync } from 'node:zlib';

import { build, type Rollup } from 'vite';
import { expect, test } from 'vitest';

test('all of `scaidrive/upload` is at most 30 kB in a browser bundle', async () => {
  const { output } = (await build({
    configFile: false,
    logLevel: 'silent',
    build: {
      write: false,
      rollupOptions: { input: 'src/upload.ts', preserveEntrySignatures: 'strict' },
    },
  })) as Rollup.RollupOutput;
  const [{ code, exports, imports, moduleIds }, ...others] = output;
  expect(exports).toEqual(expect.arrayContaining(['Transport', 'upload', 'update', 'read']));
  expect([others, imports, moduleIds.filter((id) => id.includes('external'))].flat()).toEqual([]);
  const { length } = gzipSync(code);
  console.log(`scaidrive/upload: ${code.length} bytes, ${length} with gzip`);
  expect(length).toBeLessThanOrEqual(30_000);
});
