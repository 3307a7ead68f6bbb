import { fileURLToPath } from 'node:url';

/** The app uses the package's source, so building it needs nothing installed or built there. */
export const alias = {
  scaidrive: fileURLToPath(new URL('../typescript/src/index.ts', import.meta.url)),
};
