import { cp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';

import react from '@vitejs/plugin-react';
import { build, defineConfig, type Plugin } from 'vite';

import { alias } from './alias';
import { serviceWorker } from './src/installed/plugin';
import { omitDesktopMessages, translateMessages } from './src/messages/plugin';

/** Writes a gzip file beside each text asset, for the server to send as it is. */
function precompress(): Plugin {
  return {
    name: 'precompress',
    async writeBundle({ dir = 'dist' }) {
      const assets = join(dir, 'assets');
      const names = (await readdir(assets)).filter((name) => /\.(m?js|css)$/.test(name));
      for (const path of names.map((name) => join(assets, name))) {
        await writeFile(`${path}.gz`, await promisify(gzip)(await readFile(path), { level: 9 }));
      }
    },
  };
}

/** Copies the character maps, fonts, image decoders and icons that PDF.js loads by name. */
function pdfData(): Plugin {
  return {
    name: 'pdf-data',
    async writeBundle({ dir = 'dist' }) {
      const source = 'node_modules/pdfjs-dist';
      const { version } = JSON.parse(await readFile(`${source}/package.json`, 'utf8')) as {
        version: string;
      };
      for (const folder of ['cmaps', 'standard_fonts', 'wasm']) {
        await cp(join(source, folder), join(dir, 'assets', `pdf-${version}`, folder), {
          recursive: true,
        });
      }
      await cp(join(source, 'web/images'), join(dir, 'assets', `pdf-${version}`, 'images'), {
        recursive: true,
        filter: (path) => /images$|annotation-\w+\.svg$/.test(path),
      });
    },
  };
}

/**
 * Keeps the rules for pages from the style sheet of PDF.js. The rest belongs to its own toolbar and
 * editors, and would restyle the app's dialogs.
 */
function pdfStyles(): Plugin {
  const forPages = /\.(pdfViewer|textLayer|annotationLayer|hiddenCanvas)|^\[data-main-rotation/;
  const forEditors = /Editor|Comment|\.highlighting/;
  return {
    name: 'pdf-styles',
    config: () => ({
      css: {
        postcss: {
          plugins: [
            {
              postcssPlugin: 'pdf-styles',
              Once(root) {
                if (!root.source?.input.file?.endsWith('pdf_viewer.css')) return;
                root.walkRules((rule) => {
                  const { selector } = rule;
                  if (!forPages.test(selector) || forEditors.test(selector)) rule.remove();
                });
              },
            },
          ],
        },
      },
    }),
  };
}

/** Builds the desktop app's page into `desktop`, where build.rs expects it. */
function desktopPage(): Plugin {
  return {
    name: 'desktop-page',
    async writeBundle({ dir = 'dist' }) {
      const outDir = resolve(dir, 'desktop');
      await build({ configFile: 'vite.desktop.config.ts', build: { outDir } });
    },
  };
}

export default defineConfig({
  plugins: [
    react(),
    translateMessages(),
    omitDesktopMessages(),
    pdfData(),
    pdfStyles(),
    precompress(),
    desktopPage(),
    serviceWorker(),
  ],
  // The server puts the path of its public URL in place of this in the pages.
  base: './',
  resolve: { alias },
  cacheDir: '.cache/vite',
  build: {
    target: 'es2022',
    emptyOutDir: true,
    reportCompressedSize: false,
    chunkSizeWarningLimit: 2000,
    assetsInlineLimit: 0,
    rollupOptions: {
      input: ['index.html', 'api-docs.html'],
      // Lets each part of the catalogue and of the package load with the code that uses it.
      treeshake: { moduleSideEffects: (id) => !/\/src\/messages\/|\/api\/typescript\//.test(id) },
    },
  },
  worker: { format: 'es' },
});
