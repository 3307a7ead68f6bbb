import { fileURLToPath } from 'node:url';

/** The app uses the package's source, so building it needs nothing installed or built there. */
export const alias = {
  scaidrive: fileURLToPath(new URL('../typescript/src/index.ts', import.meta.url)),
  // The package's dependency is installed here too.
  '@noble/hashes': fileURLToPath(new URL('node_modules/@noble/hashes', import.meta.url)),
};
