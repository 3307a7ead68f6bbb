import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join, relative, resolve } from 'node:path';

import { build, type Plugin } from 'vite';

/** The API reference and the console are of no use without a network. */
const NOT_STORED = /^assets\/(api-docs|swagger-ui|AdminPage|console)-|\.gz$|\/LICENSE[^/]*$/;

/** Builds `sw.js` with the list of this build's files. Must follow the plugins that add assets. */
export function serviceWorker(): Plugin {
  return {
    name: 'service-worker',
    writeBundle: {
      sequential: true,
      async handler({ dir = 'dist' }) {
        const found = await readdir(join(dir, 'assets'), { recursive: true, withFileTypes: true });
        const files = found
          .filter((one) => one.isFile())
          .map((one) => relative(dir, join(one.parentPath, one.name)).replaceAll('\\', '/'))
          .filter((path) => !NOT_STORED.test(path))
          .sort();
        const page = await readFile(join(dir, 'index.html'), 'utf8');
        const entry = /<script[^>]* src="\.\/([^"]+)"/.exec(page)?.[1];
        if (!entry) throw new Error('index.html loads no script');
        const hash = createHash('sha256').update(page + files.join());
        const version = hash.digest('hex').slice(0, 16);
        await build({
          configFile: false,
          define: { BUILD: JSON.stringify({ version, entry, files }) },
          build: {
            target: 'es2022',
            outDir: resolve(dir),
            emptyOutDir: false,
            rollupOptions: {
              input: 'src/installed/worker.ts',
              output: { format: 'iife', entryFileNames: 'sw.js' },
            },
          },
        });
      },
    },
  };
}
