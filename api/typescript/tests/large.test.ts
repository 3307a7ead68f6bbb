// Large files. `MEASURE_EDIT_MB` and `MEASURE_UPLOAD_MIB` set their sizes.
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { open, writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { build } from 'vite';
import { expect, onTestFinished, test } from 'vitest';

import { Client } from '../src/index.js';
import { fileSource } from '../src/node.js';
import { hashOf, noise, temporaryDirectory } from './support/content.js';
import { setUp, url } from './support/server.js';

const MB = 1_000_000;
const EDIT_BYTES = Number(process.env.MEASURE_EDIT_MB ?? 40) * MB;
const UPLOAD_BYTES = Number(process.env.MEASURE_UPLOAD_MIB ?? 320) * 2 ** 20;
const timeout = 3_600_000;

/** Counts the bytes on the TCP connections to the node, headers included. */
async function startRelay() {
  const { hostname, port } = new URL(url);
  const counts = { sent: 0, received: 0 };
  const server = createServer({ noDelay: true }, (client) => {
    const node = connect({ host: hostname, port: Number(port), noDelay: true });
    client.on('data', ({ length }) => (counts.sent += length)).on('error', () => node.destroy());
    node
      .on('data', ({ length }) => (counts.received += length))
      .on('error', () => client.destroy());
    client.pipe(node).pipe(client);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { counts, address: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

test('a 2 MB edit sends at most 2.2 MB', { timeout }, async () => {
  const { client, folder, token } = await setUp();
  const { counts, address } = await startRelay();
  const path = join(await temporaryDirectory(), 'disk.img');
  let content = noise('disk', EDIT_BYTES);
  let file = await client.upload(content, 'disk.img', folder);
  // The insertion crosses the end of the first group of chunks.
  for (const [kind, start, removed] of [
    ['overwrite', Math.floor(0.6 * EDIT_BYTES) + 1, 2 * MB],
    ['insertion', 15 * MB + 7, 0],
  ] as const) {
    const parts = [
      content.subarray(0, start),
      noise(kind, 2 * MB),
      content.subarray(start + removed),
    ];
    await writeFile(path, (content = Buffer.concat(parts)));
    counts.sent = counts.received = 0;
    file = await new Client(address, token).update(file, await fileSource(path));
    console.log(`2 MB ${kind} in ${EDIT_BYTES / MB} MB: ${JSON.stringify(counts)}`);
    expect(counts.sent).toBeGreaterThan(2 * MB);
    expect(counts.sent).toBeLessThanOrEqual(2.2 * MB);
  }
  expect(hashOf(await client.read(file))).toBe(hashOf(content));
});

/** Uploads a file, streams it back, and prints its checksum and the peak memory after each step. */
const PROGRAM = `
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { fileSource } from './node.mjs';
import { stream, Transport, upload } from './upload.mjs';

const peak = () => /VmHWM:\\s*(\\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1] * 1024;
const transport = new Transport(process.env.URL, process.env.TOKEN);
const file = await upload(transport, await fileSource('large'), 'large', process.env.FOLDER);
const uploadPeak = peak();
const hash = createHash('sha256');
for await (const part of stream(transport, file)) hash.update(part);
const checksums = [file.checksum_sha256, hash.digest('hex')];
console.log(JSON.stringify({ size: file.size, checksums, peaks: [uploadPeak, peak()] }));
`;

test.runIf(process.platform === 'linux')(
  'a large file needs under 300 MB',
  { timeout },
  async () => {
    const { folder, token } = await setUp();
    const cwd = await temporaryDirectory();
    const output = { entryFileNames: '[name].mjs', chunkFileNames: '[name]-[hash].mjs' };
    const rollupOptions = { input: ['src/upload.ts', 'src/node.ts'], output };
    const settings = { ssr: true, outDir: cwd, rollupOptions };
    await build({ configFile: false, logLevel: 'silent', build: settings });
    await writeFile(join(cwd, 'main.mjs'), PROGRAM);
    const [handle, hash] = [await open(join(cwd, 'large'), 'w'), createHash('sha256')];
    for (let offset = 0; offset < UPLOAD_BYTES; offset += 16 * MB) {
      const part = noise(offset, Math.min(16 * MB, UPLOAD_BYTES - offset));
      hash.update(part);
      await handle.writeFile(part);
    }
    await handle.close();
    const env = { URL: url, TOKEN: token, FOLDER: folder.id };
    const { stdout } = await promisify(execFile)(process.execPath, ['main.mjs'], { cwd, env });
    console.log(stdout);
    const { peaks, ...file } = JSON.parse(stdout) as { peaks: number[] };
    const checksum = hash.digest('hex');
    expect(file).toEqual({ size: UPLOAD_BYTES, checksums: [checksum, checksum] });
    expect(Math.max(...peaks)).toBeLessThan(300 * MB);
  },
);
