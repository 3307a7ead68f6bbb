// Uploads a tree of real files with the command line, to a drop zone, and in the web app.
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import type { Page } from '@playwright/test';

import { suggestName } from '../../src/upload/names';
import { button, choose, writeTree } from '../support/app';
import { dragOnto } from '../support/drag';
import { expect, test } from '../support/fixtures';
import { createLink } from '../support/links';
import { binary } from '../support/node';
import type { Schemas, User } from '../support/user';
import { type Cost, measure, printRow, sizesFrom, WITHOUT_SEARCH } from './measure';

const SIZES = sizesFrom('BENCH_UPLOAD_FILES', [2000, 20_000]);
/** By default, the folder is dropped. */
const USES_DIALOG = process.env.BENCH_UPLOAD_BY === 'dialog';
const SOURCES = ['/usr/share', '/usr/include', '/usr/lib'];
const FILE_BYTES_MAX = 4 << 20;
const DEPTH_MAX = 15;
const WAIT = { polling: 250, timeout: 900_000 };

/** Lists the files below a folder that every row stores under their own names. */
async function* filesBelow(folder: string): AsyncGenerator<string> {
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => []);
  const seen = new Set<string>();
  for (const entry of entries.sort((one, other) => (one.name < other.name ? -1 : 1))) {
    const [name, path] = [entry.name, join(folder, entry.name)];
    const isPlain = /^\w[ -~]*$/.test(name) && !/~|\.(db|ini|tmp)$/i.test(name);
    if (!isPlain || suggestName(name) !== name || seen.has(name.toLowerCase())) continue;
    seen.add(name.toLowerCase());
    if (entry.isDirectory() && path.split('/').length < DEPTH_MAX) yield* filesBelow(path);
    else if (entry.isFile() && (await stat(path)).size <= FILE_BYTES_MAX) yield path;
  }
}

const sha256 = (bytes: Buffer) => createHash('sha256').update(bytes).digest('hex');

/** Copies the first files of `SOURCES` to `root/usr`, and returns their checksums by path. */
async function copyTree(root: string, count: number): Promise<Map<string, string>> {
  const checksums = new Map<string, string>();
  let bytes = 0;
  for (const source of SOURCES) {
    for await (const path of filesBelow(source)) {
      if (checksums.size === count) break;
      const content = await readFile(path).catch(() => undefined);
      if (!content) continue;
      await writeTree(root, { [path]: content });
      checksums.set(path, sha256(content));
      bytes += content.length;
    }
  }
  expect(checksums.size, `files in ${SOURCES.join(', ')}`).toBe(count);
  console.log(`${count} files, ${Math.round(bytes / 1e6)} MB`);
  return checksums;
}

/** Checks that the share has exactly these files, below `prefix`. */
async function expectTree(user: User, shareId: string, prefix: string, tree: Map<string, string>) {
  const snapshot = await (await user.fetch('GET', `/sync/snapshot?share_id=${shareId}`)).text();
  const lines = snapshot.trim().split('\n');
  const items = lines.map((line) => JSON.parse(line) as Schemas['Item']);
  const stored = new Map<string, string>();
  for (const item of items.filter((one) => one.type === 'file')) {
    const isVerified = item.checksum_status === 'verified' && item.checksum_sha256;
    const checksum = isVerified || sha256(await user.read(item.path, shareId));
    stored.set(item.path.slice(prefix.length), checksum);
  }
  expect([...tree.keys()].filter((path) => stored.get(path) !== tree.get(path))).toEqual([]);
  expect(stored.size).toBe(tree.size);
}

/** Returns the seconds until the user has a file. */
async function timeFirstFile(user: User): Promise<number> {
  const start = performance.now();
  while ((await user.api<Schemas['MyQuota']>('GET', '/users/me/quota')).used_bytes === 0)
    await sleep(100);
  return (performance.now() - start) / 1000;
}

/** Waits inside the page, which costs it less than Playwright's locators would. */
async function waitForText(page: Page, selector: string, text: RegExp): Promise<void> {
  await page.waitForFunction(
    ([within, source]) =>
      new RegExp(source).test(document.querySelector(within)?.textContent ?? ''),
    [selector, text.source] as const,
    WAIT,
  );
}

for (const count of SIZES) {
  test(`a tree of ${count} files`, async ({ page, browser, startNode, createUser }, info) => {
    const root = info.outputPath('tree');
    const tree = await copyTree(root, count);
    const folder = join(root, 'usr');
    const shown = count.toLocaleString('en');
    // A node that has the content already would not store it again.
    const newUser = async () => createUser({}, await startNode(WITHOUT_SEARCH));

    const inBrowser = async (
      [name, user, baseline]: [string, User, Cost],
      openDialog: () => Promise<void>,
      finish: () => Promise<void>,
    ) => {
      const opened = USES_DIALOG ? page.waitForEvent('filechooser') : undefined;
      if (opened) await openDialog();
      const chooser = await opened;
      let first = 0;
      const cost = await measure({ node: user.node, browser }, async () => {
        const start = chooser?.setFiles(folder, WAIT) ?? dragOnto(page, [folder]);
        [first] = await Promise.all([timeFirstFile(user), start]);
        await finish();
      });
      printRow(`${name}, ${count}`, cost, baseline, `first file ${first.toFixed(1)} s`);
      await page.goto('about:blank');
    };

    const scripter = await newUser();
    const share = await scripter.createShare('Baseline');
    const env = { HOME: root, SCAIDRIVE_URL: scripter.node.url, SCAIDRIVE_TOKEN: scripter.token };
    const baseline = await measure({ node: scripter.node }, () =>
      promisify(execFile)(binary('scaidrive'), ['put', '-r', folder, 'Baseline:/'], {
        env,
        maxBuffer: 1 << 28,
      }),
    );
    printRow(`put -r, ${count}`, baseline);
    await expectTree(scripter, share.id, '', tree);
    await scripter.node.kill();

    const owner = await newUser();
    await owner.api('POST', '/folders', { share_id: owner.shareId, name: 'Inbox' });
    await page.goto(await createLink(owner, 'Inbox', 'UPLOAD'));
    await page.getByLabel('Your name').fill('Visitor');
    await inBrowser(
      ['drop zone', owner, baseline],
      () => page.getByText('Choose a folder').click(),
      () => waitForText(page, '#upload-status', new RegExp(`^${shown} of`)),
    );
    await expectTree(owner, owner.shareId, '/Inbox', tree);
    await owner.node.kill();

    const user = await newUser();
    await user.signIn(page);
    await button(page, 'New folder').waitFor();
    await expect(page.locator('.state-loading')).toHaveCount(0);
    await inBrowser(
      ['web app', user, baseline],
      () =>
        button(page, 'Upload')
          .click()
          .then(() => choose(page, 'Upload a folder')),
      () => waitForText(page, '.uploads h2', /finished|failed/),
    );
    await expectTree(user, user.shareId, '', tree);
    await rm(root, { recursive: true });
  });
}
