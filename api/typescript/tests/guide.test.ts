// Runs the manual's guide as written, outside the checkout, on Node.js and in Chromium.
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';

import { type Browser, chromium, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import * as scaidrive from '../src/index.js';
import { blocks, markdown, Project } from './support/guide.js';

const WAIT = { timeout: 60_000 };

function findChromium(): string {
  const folders = (process.env.PATH ?? '').split(delimiter);
  const found =
    process.env.SCAIDRIVE_CHROMIUM ??
    ['chromium-headless-shell', 'chromium', 'chromium-browser']
      .flatMap((name) => folders.map((folder) => join(folder, name)))
      .find((path) => existsSync(path));
  if (!found) throw new Error('Chromium is not in PATH. Install it, or set SCAIDRIVE_CHROMIUM.');
  return found;
}

describe('a reader who follows the guide', () => {
  const project = new Project();
  let browser: Browser;

  beforeAll(async () => {
    await project.follow();
    browser = await chromium.launch({ executablePath: findChromium(), args: ['--disable-gpu'] });
  }, 900_000);

  afterAll(async () => {
    await browser?.close();
    await project.dispose();
  });

  async function setting(name: string): Promise<string> {
    const settings = await readFile(join(project.folder, '.env'), 'utf8');
    return new RegExp(`^${name}=(.*)$`, 'm').exec(settings)?.[1] ?? '';
  }

  async function expectInInbox(name: string, content: Buffer): Promise<void> {
    const url = project.localize('http://127.0.0.1:8000');
    const admin = new scaidrive.Client(url, await setting('ADMIN_KEY'));
    const file = await admin.find(`/Inbox/${name}`, await setting('SHARE_ID'));
    expect(content.equals(await admin.read(file))).toBe(true);
  }

  async function open(): Promise<Page> {
    const page = await browser.newPage();
    await page.goto(project.localize('http://localhost:3000'));
    return page;
  }

  async function choose(page: Page, name: string, content: Buffer): Promise<void> {
    await writeFile(join(project.folder, name), content);
    await page.getByLabel('File').setInputFiles(join(project.folder, name));
  }

  const status = (page: Page) => expect.poll(() => page.getByRole('status').textContent(), WAIT);

  test('sees what the examples say that they print', () => {
    const expected = [...markdown.matchAll(/^ *\/\/ Prints: (.*)$/gm)].map(([, line]) => line);
    expect(project.printed.foreground.trimEnd().split('\n')).toEqual(expected);
  });

  test('uploads from a page on another origin, and receives the webhook', async () => {
    const [page, content] = [await open(), randomBytes(200_000)];
    await choose(page, 'scan.bin', content);
    await status(page).toBe('Uploaded scan.bin');
    expect(await page.locator('progress').getAttribute('value')).toBe('1');
    await expectInInbox('scan.bin', content);
    await expect.poll(() => project.printed.background, WAIT).toContain('created /Inbox/scan.bin');

    await choose(page, 'scan.bin', randomBytes(10));
    await status(page).toMatch(/^NameConflictError: /);
    const unsigned = { method: 'POST', body: '{}' };
    expect((await fetch(project.localize('http://127.0.0.1:3001'), unsigned)).status).toBe(401);
  });

  test('resumes a paused upload after a reload, without sending its bytes again', async () => {
    const [page, content] = [await open(), randomBytes(1_000_000)];
    await page.route('**/complete', async (route) => {
      await page.getByRole('button', { name: 'Pause' }).click();
      await route.abort();
    });
    await choose(page, 'paused.bin', content);
    await status(page).toMatch(/^Paused/);
    await page.unrouteAll({ behavior: 'wait' });
    await page.reload();

    const writes: string[] = [];
    page.on('request', (request) => request.method() === 'POST' && writes.push(request.url()));
    await choose(page, 'paused.bin', content);
    await status(page).toBe('Uploaded paused.bin');
    expect(writes.map((url) => url.split('/').at(-1))).toEqual(['token', 'chunks', 'complete']);
    await expectInInbox('paused.bin', content);
  });

  test('cannot use the API key in the page', async () => {
    const page = await open();
    const json = { accessToken: await setting('API_KEY') };
    await page.route('**/token', (route) => route.fulfill({ json }));
    await choose(page, 'leak.bin', randomBytes(10));
    await status(page).toContain('Every visitor could read an API key');
  });

  test('hashes in the worker', async () => {
    const bundle = 'node_modules/.bin/esbuild --bundle --format=esm';
    const page = await open();
    const script = await project.run(`${bundle} hashing.ts`);
    const answer = { contentType: 'text/javascript', body: script };
    await page.context().route('**/hashing.js', (route) => route.fulfill(answer));
    const source = await readFile(join(project.folder, 'page.ts'), 'utf8');
    const changed = source.replace('signal: pause.signal,', 'chunker,');
    const entry = `import { chunker } from './chunker.js';\n${changed}`;
    await writeFile(join(project.folder, 'worker-page.ts'), entry);
    const body = await project.run(`${bundle} worker-page.ts`);
    await page.route('**/bundle.js', (route) => route.fulfill({ ...answer, body }));
    // Without a working worker, the upload would fall back to this.
    await page.addInitScript(() => {
      const digest = crypto.subtle.digest.bind(crypto.subtle);
      crypto.subtle.digest = (algorithm, data) =>
        data.byteLength < 1000 ? digest(algorithm, data) : Promise.reject(new Error('no worker'));
    });
    await page.reload();

    const content = randomBytes(1_000_000);
    await choose(page, 'worker.bin', content);
    await status(page).toBe('Uploaded worker.bin');
    await expectInInbox('worker.bin', content);
  });

  test('reads, updates and follows with a Client in the page, or only adds files', async () => {
    const url = project.localize('http://127.0.0.1:8000');
    const backend = new scaidrive.Client(url, await setting('API_KEY'));
    const ann = await backend.actFor('ann@example.com', await setting('INBOX_ID'));
    const adder = await ann.narrow('all', { permissions: ['CREATE'] });
    const given = { url, all: await ann.token(), add: await adder.token() };
    const bundle = 'node_modules/.bin/esbuild --bundle --global-name=scaidrive';
    const page = await open();
    await page.addScriptTag({
      content: await project.run(`echo "export * from 'scaidrive'" | ${bundle}`),
    });
    const seen = await page.evaluate(async ({ url, all, add }) => {
      const { Client } = (globalThis as unknown as { scaidrive: typeof scaidrive }).scaidrive;
      const client = new Client(url, all);
      const feed = await client.changes(undefined, { cursor: 'latest', follow: true });
      const next = feed[Symbol.asyncIterator]().next();
      const text = Array.from({ length: 50_000 }, (_, line) => line).join('\n');
      const added = await new Client(url, add).upload(new Blob([text]), 'lines.txt');
      const file = await client.update(await client.file(added), new Blob([text, '!']));
      const isEqual = new TextDecoder().decode(await client.read(file)) === `${text}!`;
      const error = await client.file('fil_none').catch((error: scaidrive.ApiError) => error);
      const hasRequestId = 'requestId' in error && !!error.requestId;
      return [Object.keys(added), (await next).value?.name, isEqual, hasRequestId];
    }, given);
    expect(seen).toEqual([['id'], 'lines.txt', true, true]);
  });

  if (process.env.SCAIDRIVE_TEST_TIER !== 'quick') {
    test.each([
      ['the DOM', '--module nodenext --lib es2022 --types node setup.ts tour.ts receiver.ts'],
      ['Node.js', '--module esnext --moduleResolution bundler --typeRoots none page.ts'],
    ])("can check the package's own declarations without the types of %s", async (_, flags) => {
      expect(await project.run(`npx tsc --strict --noEmit --target es2022 ${flags}`)).toBe('');
    });
  }
});

test('every example of the guide is a file or a command', () => {
  const isRun = ({ language, label }: (typeof blocks)[number]) =>
    language === 'sh' || label.endsWith(`.${language}`);
  expect(blocks.filter((block) => !isRun(block))).toEqual([]);
});

test('the guide names every method and error', () => {
  const names = Object.keys(scaidrive).filter((name) => /^[A-Z]\w+Error$/.test(name));
  let owner: unknown = scaidrive.Client.prototype;
  for (; owner !== Object.prototype; owner = Object.getPrototypeOf(owner))
    names.push(...Object.getOwnPropertyNames(owner).filter((name) => name !== 'constructor'));
  expect(names).toContain('createTenant');
  expect(names.filter((name) => !markdown.includes(`\`${name}\``))).toEqual([]);
});

test('the package has the version of the workspace', async () => {
  const workspace = /^version = "(.*)"$/m.exec(await readFile('../../Cargo.toml', 'utf8'))?.[1];
  const manifest: unknown = JSON.parse(await readFile('package.json', 'utf8'));
  expect(manifest).toMatchObject({ version: workspace?.replace('-dev', '-dev.0') });
});
