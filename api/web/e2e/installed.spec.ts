// The service worker, and what the app does with a phone's other apps and its screen.
import { once } from 'node:events';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import { join } from 'node:path';

import type { Page } from '@playwright/test';

import { button, choose, expectNames, expectUploads, item, writeTree } from './support/app';
import { expect, test } from './support/fixtures';
import { install, PHONE, readCaches, share } from './support/installed';
import { freePort } from './support/node';
import { png } from './support/samples';

test.use(PHONE);

const UNREACHABLE = /net::ERR_|Failed to fetch|status of 502|fetching the script/;

/** Saves the build that a node serves, as far as its worker stores it. */
async function copyBuild(url: string, folder: string): Promise<void> {
  const assets = (await (await fetch(`${url}/sw.js`)).text()).match(/(?<=")assets\/[^"]+/g) ?? [];
  await mkdir(folder, { recursive: true });
  for (const path of ['index.html', 'sw.js', ...assets]) {
    const content = Buffer.from(await (await fetch(`${url}/${path}`)).arrayBuffer());
    await writeTree(folder, { [path]: content });
  }
}

/** Makes another build of it, whose first script writes `name` into the page. */
async function changeBuild(folder: string, name: string): Promise<void> {
  const edit = async (path: string, change: (text: string) => string) =>
    writeFile(join(folder, path), change(await readFile(join(folder, path), 'utf8')));
  const page = await readFile(join(folder, 'index.html'), 'utf8');
  const [old = ''] = /assets\/index-[\w-]+\.js/.exec(page) ?? [];
  const entry = `assets/index-${name}.js`;
  await rename(join(folder, old), join(folder, entry));
  await edit(entry, (text) => `${text};document.documentElement.dataset.build='${name}';`);
  await edit('index.html', (text) => text.replace(old, entry));
  await edit('sw.js', (text) =>
    text.replaceAll(old, entry).replace(/version:"\w+"/, `version:"${name}"`),
  );
}

const expectBuild = (page: Page, name: string) =>
  expect(page.locator('html')).toHaveAttribute('data-build', name);

test('a visitor gets no worker, and an installed app stores no response of the API', async ({
  page,
  context,
  user,
}) => {
  const [file] = await user.putFiles({ 'photo.png': png(), 'note.md': '# Secret' });
  const requested: string[] = [];
  context.on('request', (sent) => requested.push(sent.url()));
  await user.signIn(page);
  await expectNames(page, ['note.md', 'photo.png']);
  expect(requested.filter((url) => url.endsWith('/sw.js'))).toEqual([]);
  expect(await readCaches(page)).toEqual({});

  await install(page);
  await page.reload();
  await item(page, 'note.md').tap();
  await expect(page.getByRole('heading', { name: 'Secret' })).toBeVisible();
  expect((await page.goto('/files'))?.fromServiceWorker()).toBe(true);
  for (const path of ['/api/v1/users/me', '/api/v1/auth/session/start']) {
    const response = await page.goto(path);
    const first = response?.request().redirectedFrom() ?? response?.request();
    expect((await first?.response())?.fromServiceWorker(), path).toBe(false);
  }
  await page.goto(`/open/file/${file?.id}`);
  await page.locator('.viewer img').waitFor();
  const paths = Object.values(await readCaches(page)).flat();
  expect(paths.filter((path) => !path.startsWith('/assets/'))).toEqual(['/']);
});

test('the installed app follows an upgrade of the server', async ({
  page,
  node: original,
  startNode,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(UNREACHABLE);
  const folder = test.info().outputPath('build');
  await copyBuild(original.url, folder);
  await changeBuild(folder, 'first');
  const node = await startNode({ env: { SCAIDRIVE_HTTP_WEB_DIR: folder } });
  await (await createUser({}, node)).signIn(page);
  await install(page);
  const start = () => page.goto(`${node.url}/files`);
  const shells = async () => Object.keys(await readCaches(page));

  await test.step('an upgrade that cannot be stored leaves the stored app complete', async () => {
    await node.kill();
    await changeBuild(folder, 'broken');
    const worker = await readFile(join(folder, 'sw.js'), 'utf8');
    await writeFile(join(folder, 'sw.js'), worker.replace('files:[', '$&"assets/missing.js",'));
    await node.run();
    consoleErrors.allow(/status of 404.*missing\.js|unexpected response/);
    await start();
    await expectBuild(page, 'broken');
    await expect.poll(shells).toContain('scaidrive::shell:broken');
    const isInstalling = async () => !!(await navigator.serviceWorker.ready).installing;
    await expect.poll(() => page.evaluate(isInstalling)).toBe(false);
    await node.kill();
    await start();
    await expectBuild(page, 'first');
    await writeFile(join(folder, 'sw.js'), worker);
  });

  await changeBuild(folder, 'second');
  await node.run();
  await start();
  await expectBuild(page, 'second');
  await expect.poll(shells).toEqual(['scaidrive::shell:second']);
  await node.kill();
  await start();
  await expectBuild(page, 'second');
  const stored = Object.values(await readCaches(page)).join();
  for (const viewer of ['Markdown-', 'Pdf-', 'pdf.worker', 'messages-fr'])
    expect(stored).toContain(`/assets/${viewer}`);
});

test('behind a proxy with a path, the stored app replaces only a failure', async ({
  page,
  startNode,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(UNREACHABLE);
  const port = await freePort();
  const base = `http://127.0.0.1:${port}/drive`;
  const node = await startNode({ flags: ['--public-url', base] });
  let fault: { path: RegExp; status?: number } | undefined;
  const cookies: (string | undefined)[] = [];
  const proxy = createServer((incoming, response) => {
    const { url = '', method, headers } = incoming;
    if (url === '/drive/' && headers['sec-fetch-dest'] === 'empty') cookies.push(headers.cookie);
    if (fault?.path.test(url)) {
      if (fault.status) response.writeHead(fault.status, { 'Content-Type': 'text/html' });
      return fault.status && response.end('<h1>Maintenance</h1>');
    }
    const forwarded = request(node.url + url.replace('/drive', ''), { method, headers }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers)),
    );
    return incoming.pipe(forwarded.on('error', () => response.destroy()));
  });
  await once(proxy.listen(port, '127.0.0.1'), 'listening');
  try {
    const user = await createUser({}, node);
    await user.putFiles({ 'note.txt': 'Below a path' });
    await user.signIn(page, '/files', base);
    await page.context().addCookies([{ name: 'other', value: 'secret', url: `${base}/` }]);

    // The worker replies once it has stored the app, or has failed to.
    const store = async () => {
      const { active } = await navigator.serviceWorker.ready;
      const { port1, port2 } = new MessageChannel();
      active?.postMessage('', [port2]);
      return new Promise((resolve) => (port1.onmessage = ({ data }) => resolve(data)));
    };
    for (const path of [/^\/drive\/$/, /\/Markdown-/]) {
      fault = { path, status: 200 };
      await page.evaluate(() => dispatchEvent(new Event('appinstalled')));
      expect(await page.evaluate(store), `a proxy's page for ${path}`).toBe(false);
    }
    fault = undefined;
    await install(page, '/drive');
    expect(new Set(cookies)).toEqual(new Set([undefined]));

    for (const status of [502, undefined]) {
      fault = { path: /^\/drive\/files$/, status };
      await page.goto(`${base}/files`);
      await expectNames(page, ['note.txt']);
    }
    // The browser would queue the next request for the page behind the unanswered one.
    proxy.closeAllConnections();
    // A proxy's own sign-in page must get through.
    fault = { path: /^\/drive\/files$/, status: 200 };
    await page.goto(`${base}/files`);
    await expect(page.getByRole('heading')).toHaveText('Maintenance');

    await share(page, `${base}/receive`, { fields: { title: 'Idea', text: 'Text' } });
    await button(page, 'Upload').tap();
    await expectNames(page, ['Idea.md', 'note.txt']);
  } finally {
    await page.close();
    proxy.close().closeAllConnections();
  }
});

test('a file goes to another app, after a second tap if the first has expired', async ({
  page,
  user,
}) => {
  await user.putFiles({ 'note.txt': 'Hello', 'tool.exe': 'MZ' });
  await user.signIn(page);
  const openMenu = (name: string) => button(page, `Actions for ${name}`).tap();
  await openMenu('note.txt');
  await page.getByRole('menuitem', { name: 'More' }).tap();
  await expect(page.getByRole('menuitem', { name: 'Versions' })).toBeVisible();
  await expect(page.getByRole('menuitem', { name: 'Send a copy' })).toHaveCount(0);

  // Chromium on Linux has no share sheet.
  const sent: string[] = [];
  await page.exposeFunction('record', (text: string) => sent.push(text));
  await page.addInitScript(() => {
    Object.defineProperty(navigator, 'userActivation', {
      get: () => ({ isActive: !sessionStorage.getItem('expired') }),
    });
    navigator.canShare = () => true;
    navigator.share = async (data) => {
      const file = data?.files?.[0];
      if (!file?.name.endsWith('.txt')) throw new DOMException('', 'NotAllowedError');
      const { record } = window as unknown as { record: (text: string) => void };
      record(`${file.name} ${file.type} ${await file.text()}`);
    };
  });
  await page.goto('/files');
  await openMenu('note.txt');
  await choose(page, 'Send a copy');
  await expect.poll(() => sent).toEqual(['note.txt text/plain Hello']);

  await openMenu('tool.exe');
  await choose(page, 'Send a copy');
  await expect(page.getByRole('alert')).toContainText('cannot send “tool.exe”');
  await expect(button(page.getByRole('alert'), 'Download')).toBeVisible();
  await button(page, 'Dismiss').tap();

  await page.evaluate(() => sessionStorage.setItem('expired', 'yes'));
  await item(page, 'note.txt').tap();
  await button(page.locator('.preview'), 'More actions').tap();
  await choose(page, 'Send a copy');
  await expect(page.getByText('“note.txt” is ready to send.')).toBeVisible();
  expect(sent).toHaveLength(1);
  await button(page, 'Send').tap();
  await expect.poll(() => sent).toHaveLength(2);
});

test('a photo is named after its time, and keeps the screen on until it is sent', async ({
  page,
  user,
}) => {
  await page.addInitScript(() => {
    const mark = (state: string) => void (document.documentElement.dataset.screen = state);
    const lock = { release: () => mark('free') } as unknown as WakeLockSentinel;
    navigator.wakeLock.request = () => Promise.resolve(lock).finally(() => mark('on'));
  });
  await user.signIn(page);
  let proceed = () => {};
  const held = new Promise<void>((resolve) => (proceed = resolve));
  await page.route('**/files/batch?*', (route) => held.then(() => route.continue()));
  await button(page, 'Add').tap();
  const chooser = page.waitForEvent('filechooser');
  await choose(page, 'Take a photo');
  await (await chooser).setFiles({ name: 'image.png', mimeType: 'image/png', buffer: png() });
  await expect(page.locator('html')).toHaveAttribute('data-screen', 'on');
  proceed();
  await expectUploads(page, '1 upload finished');
  await expect(page.locator('html')).toHaveAttribute('data-screen', 'free');
  await expect(page.locator('.item')).toContainText(/Photo \d{4}-\d\d-\d\d \d\d\.\d\d\.\d\d\.png/);
});
