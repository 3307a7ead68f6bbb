// Writes the types of the OpenAPI document. The generator comes from the working directory's
// packages, so that the web app can run this without installing this folder's.
import { mkdir, rename, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { pid } from 'node:process';
import { URL } from 'node:url';

const load = createRequire(resolve('package.json'));
const { default: generate, astToString } = load('openapi-typescript');
const { factory } = load('typescript');

const types = await generate(new URL('../../deploy/openapi.json', import.meta.url), {
  defaultNonNullable: false,
  transform: ({ format }) =>
    format === 'binary' ? factory.createTypeReferenceNode('Blob') : undefined,
});
const folder = new URL('generated/', import.meta.url);
await mkdir(folder, { recursive: true });
// A type check of the web app or of this package may be reading the file.
const draft = new URL(`${pid}.tmp`, folder);
await writeFile(draft, astToString(types));
await rename(draft, new URL('schema.d.ts', folder));
