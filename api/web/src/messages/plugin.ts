import type { Plugin } from 'vite';

import { LANGUAGES } from './languages';

const TRANSLATED = Object.keys(LANGUAGES).filter((tag) => tag !== 'en');

/**
 * The files that the first screen does not use. Their translations are not in the language's chunk.
 * All four load with the English text, so that no screen has to wait for a second file.
 */
const WITH_SCREEN =
  `access apiDocs carried changes comments conflicts consoleLists effects installed language
  links notices people preview retained search sharing viewers withheld`.split(/\s+/);

/**
 * Makes each English module translate its exports. A central list would put all English text into
 * the first load; this way each part loads with its screen.
 */
export function translateMessages(): Plugin {
  return {
    name: 'translate-messages',
    apply: 'build',
    enforce: 'pre',
    // Names a translation's chunk after its language.
    outputOptions: (options) => ({
      ...options,
      chunkFileNames({ facadeModuleId }) {
        const language = /\/src\/messages\/(\w+)\/index\.ts$/.exec(facadeModuleId ?? '')?.[1];
        return `assets/${language ? `messages-${language}` : '[name]'}-[hash].js`;
      },
    }),
    // Downloads the app while the translation loads.
    transformIndexHtml(_, { path, bundle = {} }) {
      const app = Object.values(bundle).find(
        (file) => file.type === 'chunk' && file.moduleIds.some((id) => id.endsWith('/main.tsx')),
      );
      if (!app || path !== '/index.html') return [];
      return [
        {
          tag: 'link',
          attrs: { rel: 'modulepreload', href: `./${app.fileName}` },
          injectTo: 'head',
        },
      ];
    },
    transform(code, id) {
      if (/\/src\/messages\/(?!en\/)\w+\/index\.ts$/.test(id))
        return code.replace("'./*.ts',", `$& '!./{${WITH_SCREEN.join()}}.ts',`);
      if (!id.includes('/src/messages/en/')) return null;
      const names = [...code.matchAll(/^export const (\w+)/gm)].map(([, name]) => name);
      const tags = WITH_SCREEN.some((name) => id.endsWith(`/${name}.ts`)) ? TRANSLATED : [];
      const imports = tags.map(
        (tag) => `import * as ${tag} from '${id.replace(/\/en\/(?=\w+\.ts$)/, `/${tag}/`)}';`,
      );
      const calls = names.map((name) => {
        const own = tags.map((tag) => `${tag}: ${tag}.${name}`);
        return `translate('${name}', ${name}, { ${own.join()} });`;
      });
      return [code, "import { translate } from '../active';", ...imports, ...calls].join('\n');
    },
  };
}

/** Leaves the desktop page's text out of each translation, which is part of the first load. */
export function omitDesktopMessages(): Plugin {
  const forDesktop = /\/src\/messages\/(?!en\/)\w+\/(accountFolder|decisions|desktop)\.ts$/;
  return {
    name: 'omit-desktop-messages',
    apply: 'build',
    load: (id) => (forDesktop.test(id) ? 'export {};' : null),
  };
}
