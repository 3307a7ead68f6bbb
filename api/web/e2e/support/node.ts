import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

export const PASSWORD = 'correct horse battery';

export function binary(name: 'scaidrived' | 'scaidrive' | 'scaidrive-desktop'): string {
  return resolve(process.env.SCAIDRIVE_BIN_DIR ?? '../../target/debug', name);
}

const FIRST_PORT = 12_000;
const PORT_COUNT = 4000;
/** Processes that run at the same time start far apart. */
let portOffset = process.pid * 997;

/** Returns a port below those that the kernel assigns, so that it stays free until it is used. */
export async function freePort(): Promise<number> {
  for (let tried = 0; tried < PORT_COUNT; tried++) {
    const port = FIRST_PORT + (portOffset++ % PORT_COUNT);
    const server = createServer().listen(port, '127.0.0.1');
    if (!(await once(server, 'listening').catch(() => false))) continue;
    await once(server.close(), 'close');
    return port;
  }
  throw new Error('No port is free.');
}

export interface NodeOptions {
  flags?: string[];
  env?: Record<string, string>;
  /** Joins this node's cluster instead of creating one. */
  join?: ServerNode;
  /** The token to join with. By default, `join` is asked for one. */
  joinToken?: string;
  /** Restores the newest backup in this directory first. */
  restore?: string;
}

/** A `scaidrived` process on loopback with a temporary data directory. */
export class ServerNode {
  url = '';
  log = '';
  private child: ChildProcess | undefined;

  private constructor(
    readonly dataDir: string,
    readonly clusterAddress: string,
    private readonly flags: string[],
    private readonly env: NodeJS.ProcessEnv,
  ) {}

  static async start(options: NodeOptions = {}): Promise<ServerNode> {
    const dataDir = await mkdtemp(join(tmpdir(), 'scaidrive-e2e-'));
    const cluster = `127.0.0.1:${await freePort()}`;
    const flags = [
      ...['--listen', `127.0.0.1:${await freePort()}`, '--cluster-listen', cluster],
      ...['--metrics-listen', '127.0.0.1:0', '--json', ...(options.flags ?? [])],
    ];
    // SCAIDRIVE_BIN_DIR and its like configure the tests, and are not settings of the server.
    const inherited = Object.entries(process.env).filter(
      ([name]) => !name.startsWith('SCAIDRIVE_') || name === 'SCAIDRIVE_HTTP_WEB_DIR',
    );
    // The screens are the same whether or not this machine has Tesseract.
    const ocr = { SCAIDRIVE_SEARCH_OCR_PROGRAM: 'no-tesseract' };
    // The machine's disk may be nearly full, which would pause re-encoding.
    const space = { SCAIDRIVE_UPKEEP_FREE_PERCENT: '0' };
    const env = { ...Object.fromEntries(inherited), ...ocr, ...space, ...options.env };
    const node = new ServerNode(dataDir, cluster, flags, env);
    if (options.join) {
      const token = options.joinToken ?? (await options.join.command(['join-token']));
      await node.command([
        'join',
        '--token',
        token,
        '--via',
        options.join.clusterAddress,
        ...flags,
      ]);
    }
    if (options.restore) await node.command(['restore', '--from', options.restore, ...flags]);
    await node.run();
    return node;
  }

  get pid(): number | undefined {
    return this.child?.pid;
  }

  /** Starts the process, also after `kill`, and waits until it is ready. */
  async run(): Promise<void> {
    const args = ['--data-dir', this.dataDir, ...this.flags];
    const child = spawn(binary('scaidrived'), args, { env: this.env });
    this.child = child;
    child.stderr.on('data', (text: Buffer) => (this.log += text.toString()));
    await new Promise<string>((succeed, fail) => {
      createInterface(child.stdout).once('line', succeed);
      child.once('error', fail);
      child.once('close', () => fail(new Error(`The node did not start: ${this.log}`)));
    });
    // The ready line has the public URL, which may be a proxy's.
    this.url = `http://${this.flags[this.flags.indexOf('--listen') + 1]}`;
  }

  /** Runs a `scaidrived` command against this node, and returns its output. */
  async command(args: string[], input = ''): Promise<string> {
    const all = [...args, '--data-dir', this.dataDir];
    const running = promisify(execFile)(binary('scaidrived'), all, { env: this.env });
    running.child.stdin?.end(input || undefined);
    return (await running).stdout.trim();
  }

  async kill(): Promise<void> {
    const { child } = this;
    if (!child || child.exitCode !== null || child.signalCode !== null) return;
    child.kill('SIGKILL');
    await once(child, 'close');
    if (!this.env.FAKETIME_TIMESTAMP_FILE) return;
    // libfaketime cannot remove these when its process is killed.
    for (const name of ['faketime_shm', 'sem.faketime_sem']) {
      await rm(`/dev/shm/${name}_${child.pid}`, { force: true });
    }
  }

  async dispose(): Promise<void> {
    await this.kill();
    await rm(this.dataDir, { recursive: true, force: true });
  }
}
