// Large folders and uploads. Sizes are small unless set in the environment, as `npm run measure`
// does. Times and memory are printed, not asserted.
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFile, rm } from 'node:fs/promises';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';

import { button, drop, expectUploads, item, seededBytes, writeTree } from './support/app';
import { expect, test } from './support/fixtures';
import { binary, freePort } from './support/node';
import { startProxy } from './support/proxy';
import { countUploadedBytes } from './support/traffic';
import type { Schemas } from './support/user';

const FOLDER_FILES = Number(process.env.MEASURE_FOLDER_FILES ?? 2100);
const UPLOAD_MIB = Number(process.env.MEASURE_UPLOAD_MIB ?? 16);
const DROPPED_FILES = Number(process.env.MEASURE_DROPPED_FILES ?? 700);
const WAIT_MS = process.env.MEASURE_UPLOAD_MIB ? 900_000 : 120_000;
test.setTimeout(2 * WAIT_MS);

// Without leading zeros, only natural order puts a file at the position of its number.
const fileName = (number: number) => `file-${number}.txt`;

async function milliseconds(action: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await action();
  return Math.round(performance.now() - start);
}

test('first load, and a large folder', async ({ page, user }) => {
  for (const [folder, count] of [['small', 100] as const, ['large', FOLDER_FILES] as const]) {
    for (let start = 0; start < count; start += 250) {
      const paths = Array.from(
        { length: Math.min(250, count - start) },
        (_, at) => `${folder}/${fileName(start + at)}`,
      );
      await user.putFiles(Object.fromEntries(paths.map((path) => [path, ''])));
    }
  }
  await user.signIn(page);
  await item(page, 'large').waitFor();
  const urls = await page.evaluate(() =>
    performance.getEntriesByType('resource').map(({ name }) => name),
  );
  let compressed = 0;
  for (const url of urls.filter((name) => name.endsWith('.js'))) {
    compressed += gzipSync(await (await fetch(url)).arrayBuffer()).length;
  }
  console.log(`First load: ${compressed} bytes of compressed JavaScript`);
  expect(compressed).toBeGreaterThan(0);
  expect(compressed).toBeLessThan(250_000);

  for (const folder of ['small', 'large']) {
    await page.goto('/files');
    // Timed inside the page, because Playwright polls too coarsely.
    const time = await page
      .getByRole('link', { name: folder })
      .evaluate(async (link: HTMLElement) => {
        const start = performance.now();
        link.click();
        while (!document.querySelector('a[title^=file-]')) await new Promise(requestAnimationFrame);
        return Math.round(performance.now() - start);
      });
    console.log(`First rows of the ${folder} folder: ${time} ms`);
  }
  const grid = page.getByRole('grid');
  const middle = Math.floor(FOLDER_FILES / 2);
  await grid.evaluate((element, top) => element.scrollTo({ top }), middle * 44);
  await expect(item(page, fileName(middle))).toBeInViewport();
  expect(await page.getByRole('row').count()).toBeLessThan(200);
  await grid.press('End');
  await expect(item(page, fileName(FOLDER_FILES - 1))).toBeInViewport();
  expect(await page.getByRole('row').count()).toBeLessThan(200);
  await grid.press('Control+a');
  await expect(page.getByText(`${FOLDER_FILES.toLocaleString('en')} selected`)).toBeVisible({
    timeout: WAIT_MS,
  });
});

test('a large upload against the command line, and a 2 MB edit', async ({
  page,
  browser,
  user,
}, info) => {
  const root = info.outputPath('files');
  const content = seededBytes('browser', UPLOAD_MIB << 20);
  await writeTree(root, { 'web.bin': content, 'cli.bin': seededBytes('cli', content.length) });
  const share = await user.createShare('Baseline');
  const env = { HOME: root, SCAIDRIVE_URL: user.node.url, SCAIDRIVE_TOKEN: user.token };
  const cli = await milliseconds(() =>
    promisify(execFile)(binary('scaidrive'), ['put', `${root}/cli.bin`, `${share.name}:/cli.bin`], {
      env,
    }),
  );
  await user.signIn(page);
  const web = await milliseconds(async () => {
    await drop(page, [`${root}/web.bin`]);
    await page.waitForFunction(
      () => /finished|failed/.test(document.querySelector('.uploads h2')?.textContent ?? ''),
      null,
      { timeout: WAIT_MS, polling: 50 },
    );
  });
  await expectUploads(page, '1 upload finished');
  const { processInfo } = await (
    await browser.newBrowserCDPSession()
  ).send('SystemInfo.getProcessInfo');
  let peak = 0;
  for (const { id } of processInfo.filter(({ type }) => type === 'renderer')) {
    const status = await readFile(`/proc/${id}/status`, 'utf8').catch(() => '');
    peak = Math.max(peak, Number(/VmHWM:\s*(\d+)/.exec(status)?.[1] ?? 0) * 1024);
  }
  console.log(
    `${UPLOAD_MIB} MiB: ${web} ms, command line ${cli} ms, peak tab memory ${Math.round(peak / 1e6)} MB`,
  );

  seededBytes('edit', 2e6).copy(content, content.length / 2);
  await writeTree(root, { 'web.bin': content });
  const uploadedBytes = countUploadedBytes(page);
  await drop(page, [`${root}/web.bin`]);
  await button(page, 'Replace').click();
  await expectUploads(page, '1 upload finished', WAIT_MS);
  const sent = await uploadedBytes();
  console.log(`Request bodies after a 2 MB edit: ${sent} bytes`);
  expect(sent).toBeGreaterThan(2e6);
  expect(sent).toBeLessThan(2.2e6);
  expect((await user.read('/web.bin')).equals(content)).toBe(true);
  await rm(root, { recursive: true });
});

test('a dropped folder arrives although a node of three is killed', async ({
  page,
  startNode,
  createUser,
  consoleErrors,
}, info) => {
  consoleErrors.allow(/net::ERR_|status of 503/);
  const port = await freePort();
  const origin = `http://127.0.0.1:${port}`;
  const flags = ['--public-url', origin];
  const first = await startNode({ flags });
  const others = [await startNode({ flags, join: first }), await startNode({ flags, join: first })];
  const admin = await createUser({ role: 'super_admin' }, others[0]);
  const voters = async () =>
    (await admin.api<Schemas['ClusterStatus']>('GET', '/cluster/status')).voters;
  await expect.poll(voters, { timeout: WAIT_MS }).toBe(3);
  const stopProxy = await startProxy(
    port,
    [first, ...others].map(({ url }) => url),
  );
  try {
    const files: Record<string, Buffer> = {};
    for (let at = 0; at < DROPPED_FILES; at++) {
      files[`tree/${at % 20}/${fileName(at)}`] = seededBytes(
        `${at}`,
        at % 500 === 499 ? 9e5 : 2000,
      );
    }
    await writeTree(info.outputPath(), files);
    await admin.signIn(page, '/files', origin);
    const started = page.waitForResponse('**/files/batch?*', { timeout: WAIT_MS });
    await drop(page, [info.outputPath('tree')]);
    await started;
    await first.kill();
    await expectUploads(page, `${DROPPED_FILES.toLocaleString('en')} uploads finished`, WAIT_MS);

    const snapshot = await (
      await admin.fetch('GET', `/sync/snapshot?share_id=${admin.shareId}`)
    ).text();
    const stored = snapshot
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Schemas['Item'])
      .filter((entry) => entry.type === 'file');
    expect(stored).toHaveLength(DROPPED_FILES);
    const hash = (bytes: Buffer | string) => createHash('sha256').update(bytes).digest('hex');
    for (const { path, checksum_sha256: checksum } of stored) {
      expect(checksum ?? hash(await admin.read(path)), path).toBe(hash(files[path.slice(1)] ?? ''));
    }
  } finally {
    await page.goto('about:blank');
    stopProxy();
  }
});
