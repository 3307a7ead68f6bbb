import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { expect, test as base } from './fixtures';
import type { ServerNode } from './node';

/** `tests/run` unpacks the first. Debian installs the second, outside a user's `PATH`. */
const PROGRAM =
  ['../../target/clamd/usr/sbin/clamd', '/usr/sbin/clamd'].find(existsSync) ?? 'clamd';
const MARKER = 'marker-of-the-browser-tests';
export const SIGNATURE = 'Browser.Test.Marker.UNOFFICIAL';
export const SCANNED_BYTES_MAX = 1 << 20;

/** Returns content that the scanner reports. Equal content shares a verdict, so vary the text. */
export const marked = (text: string) => `${text} ${MARKER}`;

export interface Clamd {
  /** Turns scanning on in the node's cluster. */
  enable: (node: ServerNode) => Promise<unknown>;
  /** Sends a signal. Files stay pending between SIGSTOP and SIGCONT. */
  signal: (name: NodeJS.Signals) => void;
}

async function isListening(path: string): Promise<boolean> {
  const socket = connect(path);
  const isConnected = await once(socket, 'connect').then(Boolean, () => false);
  socket.destroy();
  return isConnected;
}

/** Adds a real `clamd`, which knows one signature. */
export const test = base.extend<{ clamd: Clamd }>({
  // eslint-disable-next-line no-empty-pattern -- Playwright reads dependencies from the pattern.
  clamd: async ({}, use) => {
    const folder = await mkdtemp(join(tmpdir(), 'scaidrive-clamd-'));
    const [socket, config] = [join(folder, 'socket'), join(folder, 'clamd.conf')];
    const signature = `Browser.Test.Marker:0:*:${Buffer.from(MARKER).toString('hex')}\n`;
    await writeFile(join(folder, 'test.ndb'), signature);
    const settings = [
      'Foreground yes',
      `LocalSocket ${socket}`,
      `DatabaseDirectory ${folder}`,
      `TemporaryDirectory ${folder}`,
      `MaxFileSize ${SCANNED_BYTES_MAX}`,
      'AlertExceedsMax yes',
    ];
    await writeFile(config, `${settings.join('\n')}\n`);
    const clamd = spawn(PROGRAM, ['--config-file', config], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    await once(clamd, 'spawn');
    const exit = once(clamd, 'exit');
    try {
      await expect.poll(() => isListening(socket), { intervals: [50] }).toBe(true);
      await use({
        enable: (node) => node.command(['antivirus', 'enable', '--clamd', socket]),
        signal: (name) => void clamd.kill(name),
      });
    } finally {
      clamd.kill('SIGKILL');
      await exit;
      await rm(folder, { recursive: true, force: true });
    }
  },
});
