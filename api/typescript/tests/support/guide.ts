// A reader's project, which follows the manual's guide with the packed package.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, cp, mkdir, mkdtemp, readFile, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, delimiter, dirname, join, resolve } from 'node:path';

import { binary, freePort } from './server.js';

const PAGE = '../../deploy/manual/user/typescript.md';
/** What a fresh checkout lacks. */
const BUILT = /^(node_modules|dist|generated|\.cache|LICENSE|.*\.tgz)$/;
/** Stands for the guide's installation, with this folder's tools instead of the registry's. */
const INSTALL_OFFLINE = `
  (cd "$CHECKOUT/api/typescript" && npm pack)
  echo '{"type": "module"}' > package.json
  npm install --offline --no-audit "$CHECKOUT"/api/typescript/scaidrive-*.tgz
  mkdir -p node_modules/.bin
  ln -s "$TOOLS/@types" node_modules/
  ln -s "$TOOLS/.bin/tsc" "$TOOLS/.bin/esbuild" node_modules/.bin/
`;

export const markdown = await readFile(PAGE, 'utf8');

/** The fenced blocks. The label after the language names a file, or a kind of command. */
export const blocks = [...markdown.matchAll(/^```(\w+) ?(.*)\n([^]*?)^```$/gm)].map(
  ([, language = '', label = '', text = '']) => ({ language, label, text }),
);

export class Project {
  /** The standard output of all commands after the installation, by kind. */
  readonly printed = { foreground: '', background: '' };
  readonly #children: ChildProcess[] = [];
  readonly #ports = new Map<string, number>();
  #home = '';

  get folder(): string {
    return join(this.#home, 'project');
  }

  /** Replaces the guide's ports with free ones. */
  localize(text: string): string {
    return text.replace(/\b(800[012]|300[01])\b/g, (port) => String(this.#ports.get(port)));
  }

  /** Saves the examples, and runs the commands in order. */
  async follow(): Promise<void> {
    this.#home = await mkdtemp(join(tmpdir(), 'scaidrive-guide-'));
    await mkdir(this.folder);
    for (const port of ['8000', '8001', '8002', '3000', '3001'])
      this.#ports.set(port, await freePort());
    for (const { label, text } of blocks.filter(({ language }) => language !== 'sh'))
      await appendFile(join(this.folder, label), this.localize(text));
    for (const { label, text } of blocks.filter(({ language }) => language === 'sh')) {
      if (label === 'install') await this.#install(text);
      else if (label === 'background') await this.#start(text);
      else this.printed.foreground += await this.run(text);
    }
  }

  /** Returns the standard output of a script that must succeed. */
  async run(script: string): Promise<string> {
    const { child, failure } = this.#spawn(script);
    let output = '';
    child.stdout.on('data', (text: string) => (output += text));
    await once(child, 'close');
    if (child.exitCode !== 0) throw failure();
    return output;
  }

  async dispose(): Promise<void> {
    for (const child of this.#children) {
      if (!child.pid || child.exitCode !== null || child.signalCode !== null) continue;
      process.kill(-child.pid, 'SIGKILL');
      await once(child, 'close');
    }
    if (this.#home) await rm(this.#home, { recursive: true, force: true });
  }

  /** Packs a copy of the sources, so that nothing from an earlier build gets into the tarball. */
  async #install(script: string): Promise<void> {
    const checkout = join(this.#home, 'checkout');
    const copy = join(checkout, 'api/typescript');
    await cp('.', copy, { recursive: true, filter: (path) => !BUILT.test(basename(path)) });
    for (const path of ['LICENSE', 'deploy/openapi.json'])
      await cp(join('../..', path), join(checkout, path));
    const usesRegistry = process.env.SCAIDRIVE_TEST_REGISTRY !== undefined;
    if (!usesRegistry) await symlink(resolve('node_modules'), join(copy, 'node_modules'));
    await this.run(usesRegistry ? script : INSTALL_OFFLINE);
    await rm(checkout, { recursive: true });
  }

  /** A script counts as started once it prints something. */
  #start(script: string): Promise<void> {
    const { child, failure } = this.#spawn(script);
    return new Promise((succeed, fail) => {
      child.stdout.on('data', (text: string) => {
        this.printed.background += text;
        succeed();
      });
      child.once('close', () => fail(failure()));
    });
  }

  #spawn(script: string) {
    // A reader has neither the tests' variables nor those that `npm test` sets.
    const isOurs = (name: string) => /^(SCAIDRIVE_|VITEST|npm_|NODE_ENV$|FORCE_COLOR$)/.test(name);
    const path = (process.env.PATH ?? '').split(delimiter);
    const folders = path.filter((folder) => !folder.includes('node_modules/.bin'));
    const env = {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !isOurs(name))),
      PATH: [dirname(binary('scaidrived')), ...folders].join(delimiter),
      CHECKOUT: join(this.#home, 'checkout'),
      TOOLS: resolve('node_modules'),
      SCAIDRIVE_LISTEN: this.localize('127.0.0.1:8000'),
      SCAIDRIVE_CLUSTER_LISTEN: this.localize('127.0.0.1:8001'),
      SCAIDRIVE_METRICS_LISTEN: this.localize('127.0.0.1:8002'),
    };
    const child = spawn('bash', ['-ec', script], { cwd: this.folder, env, detached: true });
    this.#children.push(child);
    let log = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => (log += text));
    return { child, failure: () => new Error(`This failed:\n${script}\n${log}`) };
  }
}
