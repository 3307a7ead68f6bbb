// Prepares everything that the tarball contains.
import { execFileSync } from 'node:child_process';
import { copyFile, rm } from 'node:fs/promises';
import process from 'node:process';

import './generate.js';

await rm('dist', { recursive: true, force: true });
await copyFile('../../LICENSE', 'LICENSE');
const compile = ['node_modules/typescript/bin/tsc', '--project', 'tsconfig.build.json'];
execFileSync(process.execPath, compile, { stdio: 'inherit' });
