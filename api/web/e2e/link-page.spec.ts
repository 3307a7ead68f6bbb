import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';

import type { Locator, Page } from '@playwright/test';

import { expect, test as base } from './support/fixtures';
import { check, createLink } from './support/links';
import { freePort } from './support/node';

const ATTACK = '<script>document.title = "ran"; fetch("/ran")</script>';

interface MailServer {
  env: Record<string, string>;
  /** Returns the one-time code in the latest message, or nothing before the first. */
  code: () => string | undefined;
}

const SMTP_SERVER = `
import email, email.policy, json, sys
from aiosmtpd.controller import Controller

class Handler:
    async def handle_DATA(self, server, session, envelope):
        message = email.message_from_bytes(envelope.content, policy=email.policy.default)
        print(json.dumps(message.get_body(("plain",)).get_content()), flush=True)
        return "250 OK"

Controller(Handler(), hostname="127.0.0.1", port=int(sys.argv[1]), ready_timeout=60).start()
print('""', flush=True)
sys.stdin.read()
`;

const test = base.extend<{ mail: MailServer }>({
  // eslint-disable-next-line no-empty-pattern -- Playwright reads dependencies from the pattern.
  mail: async ({}, use) => {
    const port = String(await freePort());
    const programs = process.env.SCAIDRIVE_TEST_PYTHON ?? '../../target/python/bin';
    const child = spawn(resolve(programs, 'python'), ['-c', SMTP_SERVER, port], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    let latest = '';
    const lines = createInterface(child.stdout);
    lines.on('line', (line) => (latest = JSON.parse(line) as string));
    await Promise.all([once(child, 'spawn'), once(lines, 'line')]);
    const env = {
      SCAIDRIVE_MAIL_HOST: '127.0.0.1',
      SCAIDRIVE_MAIL_PORT: port,
      SCAIDRIVE_MAIL_SECURITY: 'none',
      SCAIDRIVE_MAIL_FROM: 'files@example.com',
    };
    await use({ env, code: () => /\b\d{6,8}\b/.exec(latest)?.[0] });
    child.kill();
  },
});

async function download(page: Page, link: Locator): Promise<{ name: string; content: Buffer }> {
  const [file] = await Promise.all([page.waitForEvent('download'), link.click()]);
  return { name: file.suggestedFilename(), content: await readFile(await file.path()) };
}

function textFile(name: string, text: string) {
  return { name, mimeType: 'text/plain', buffer: Buffer.from(text) };
}

/** Returns one second of silence as a WAV file. */
function silence(): Buffer {
  const wav = Buffer.alloc(44 + 8000, 128);
  wav.write('RIFF....WAVEfmt \x10\0\0\0\x01\0\x01\0\x40\x1f\0\0\x40\x1f\0\0\x01\0\x08\0data');
  wav.writeUInt32LE(36 + 8000, 4);
  wav.writeUInt32LE(8000, 40);
  return wav;
}

for (const width of [1280, 360]) {
  test.describe(`${width} pixels wide`, () => {
    test.use({ viewport: { width, height: 800 } });

    test('a visitor gives a password and a code, browses and downloads', async ({
      page,
      mail,
      startNode,
      createUser,
      consoleErrors,
    }) => {
      consoleErrors.allow(/status of (401|403)/);
      const user = await createUser({}, await startNode({ env: mail.env }));
      const longName = `${'Überlanger_Name_'.repeat(8)}.docx`;
      await user.putFiles({
        'Launch/Drafts/notes.txt': 'First line\nSecond line',
        'Launch/Budget.xlsx': 'cells',
        'Launch/Slides.pptx': 'slides',
        [`Launch/${longName}`]: 'words',
      });
      const url = await createLink(user, 'Launch', 'DOWNLOAD', {
        password: 'open sesame',
        allowed_emails: ['@example.org'],
        expires_in_days: 7,
        custom_message: 'The files for the launch.\n<b>Not bold</b>',
      });
      const proceed = page.getByRole('button', { name: 'Continue' });

      await page.goto(url);
      await page.getByLabel('Password').fill('wrong');
      await proceed.click();
      await expect(page.getByRole('alert')).toContainText('password');
      await check(page, 'password');
      await page.getByLabel('Password').fill('open sesame');
      await proceed.click();
      await page.getByLabel('E-mail address').fill('guest@example.org');
      await check(page, 'email');
      await page.getByRole('button', { name: 'Send code' }).click();
      await page.getByLabel('Code').fill('0');
      await proceed.click();
      await expect(page.getByRole('alert')).toContainText('code');
      await check(page, 'code');
      await expect.poll(mail.code).toBeDefined();
      await page.getByLabel('Code').fill(` ${mail.code()} `);
      await proceed.click();

      await expect(page.getByRole('heading')).toHaveText('Launch');
      await expect(page.getByRole('main')).toContainText('Shared by Test User');
      await expect(page.getByRole('main')).toContainText('<b>Not bold</b>');
      await check(page, 'folder');
      const zip = await download(page, page.getByRole('link', { name: 'Download as ZIP' }));
      expect(zip.name).toBe('Launch.zip');
      expect(zip.content.includes('Drafts/notes.txt')).toBe(true);
      const file = await download(page, page.getByRole('link', { name: `Download ${longName}` }));
      expect([file.name, file.content.toString()]).toEqual([longName, 'words']);
      await page.getByRole('link', { name: /^Drafts/ }).click();
      await page.getByRole('link', { name: /^notes.txt/ }).click();
      await expect(page.locator('pre')).toHaveText('First line\nSecond line');
      await check(page, 'text');
      await page.getByRole('link', { name: 'Launch' }).click();
      await expect(page.getByRole('heading')).toHaveText('Launch');
    });

    test('a drop zone confirms each file', async ({ page, user, consoleErrors }) => {
      consoleErrors.allow(/ERR_FAILED/);
      await user.putFiles({ 'Inbox/report.txt': 'original' });
      const limits = { max_file_size: 1000, allowed_extensions: ['txt'], custom_name: 'Reports' };
      await page.goto(await createLink(user, 'Inbox', 'UPLOAD', limits));
      await check(page, 'drop-empty');
      await page.getByLabel('Your name').fill('Eve');

      const keys: (string | undefined)[] = [];
      page.on('request', (request) => {
        if (request.method() === 'POST') keys.push(request.headers()['idempotency-key']);
      });
      await page.route('**/upload/batch', (route) => route.abort(), { times: 1 });
      await page.getByLabel('Choose files').setInputFiles(textFile('chosen.txt', 'chosen'));
      await page.getByRole('button', { name: 'Retry' }).click();
      const dataTransfer = await page.evaluateHandle(() => {
        const dragged = new DataTransfer();
        dragged.items.add(new File(['dropped'], 'report.txt'));
        dragged.items.add(new File(['x'.repeat(1001)], 'large.txt'));
        dragged.items.add(new File([''], '<img src=x>.exe'));
        dragged.items.add(new File([''], 'Scan "10".txt'));
        return dragged;
      });
      await page.locator('.drop-zone').dispatchEvent('drop', { dataTransfer });
      await expect(page.getByRole('status')).toHaveText('2 of 5 files received');
      await expect(page.getByRole('listitem')).toContainText([
        /chosen.txt.*Received/,
        /report.txt.*Received/,
        /large.txt.*exceeds the limit of 1 kB/,
        /<img src=x>.exe.*Only these file types/,
        /Scan "10".txt.*cannot be used/,
      ]);
      await expect(page.getByRole('button', { name: 'Retry' })).toBeHidden();
      // The retry repeats its key, and the dropped files share another.
      expect(keys.map((key) => keys.indexOf(key))).toEqual([0, 0, 2]);
      await check(page, 'drop-done');
      expect(String(await user.read('Inbox/chosen.txt'))).toBe('chosen');
      expect(String(await user.read('Inbox/report.txt'))).toBe('original');
      expect(String(await user.read('Inbox/report (2).txt'))).toBe('dropped');
    });

    test('a used-up link says whom to ask', async ({ page, user, consoleErrors }) => {
      consoleErrors.allow(/status of 410/);
      await user.putFiles({ 'Contract.docx': 'terms' });
      const limits = { max_downloads: 1, expires_in_days: 1 };
      await page.goto(await createLink(user, 'Contract.docx', 'DOWNLOAD', limits));
      await check(page, 'file');
      await download(page, page.getByRole('link', { name: 'Download' }));
      await page.context().clearCookies();
      await page.reload();
      await expect(page.getByRole('main')).toContainText('Ask Test User');
      await check(page, 'used-up');
    });
  });
}

test('previews are shown, and uploaded scripts never run', async ({
  page,
  user,
  consoleErrors,
}) => {
  await page.setContent('<body style="background: linear-gradient(teal, gold)"><h1>Sample</h1>');
  await user.putFiles({
    'Media/picture.png': await page.screenshot(),
    'Media/paper.pdf': await page.pdf(),
    'Media/sound.wav': silence(),
    'Media/page.html': ATTACK,
    'Media/drawing.svg': `<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9">${ATTACK}</svg>`,
  });
  const url = await createLink(user, 'Media', 'VIEW');
  const requested: string[] = [];
  page.on('request', (request) => requested.push(new URL(request.url()).pathname));

  await page.goto(`${url}?file=drawing.svg`);
  await expect(page.locator('img')).toHaveJSProperty('naturalWidth', 9);
  await page.goto(`${url}?file=picture.png`);
  await expect(page.locator('img')).toHaveJSProperty('naturalWidth', 1280);
  await check(page, 'image');
  await page.goto(`${url}?file=sound.wav`);
  await page.getByRole('heading').click();
  await page.locator('audio').evaluate((audio: HTMLAudioElement) => audio.play());
  await expect(page.locator('audio')).toHaveJSProperty('duration', 1);
  await page.goto(`${url}?file=paper.pdf`);
  await expect(page.getByAltText('Page 1 of 1')).not.toHaveJSProperty('naturalWidth', 0);
  await expect(page.locator('iframe, embed, [href*="/content"]')).toHaveCount(0);
  await page.goto(await createLink(user, 'Media/paper.pdf', 'DOWNLOAD'));
  const isViewer = (frame: { url(): string }) => frame.url().startsWith('chrome-extension://');
  await expect.poll(() => page.frames().some(isViewer)).toBe(true);

  await page.goto(`${url}?file=page.html`);
  await expect(page.locator('pre')).toHaveText(ATTACK);
  // The sandbox also reports the scripts with which Playwright reads the page.
  consoleErrors.allow(/sandboxed|favicon/);
  await page.goto(`${url}/content?path=page.html&inline=true`);
  await expect(page.locator('pre')).toHaveText(ATTACK);
  expect(await page.evaluate(() => window.origin)).toBe('null');
  expect(requested).not.toContain('/ran');
});

test.describe('without JavaScript', () => {
  test.use({ javaScriptEnabled: false });

  test('a visitor uploads and downloads', async ({ page, user }) => {
    await user.putFiles({ 'Inbox/first.txt': 'first' });
    await page.goto(await createLink(user, 'Inbox', 'UPLOAD'));
    const files = [textFile('a.txt', 'one'), textFile('b.txt', 'two')];
    await page.getByLabel('Your name').fill('Eve');
    await page.getByLabel('Choose files').setInputFiles(files);
    await page.getByRole('button', { name: 'Upload', exact: true }).click();
    await expect(page.getByRole('heading')).toHaveText('2 files received');

    await page.goto(await createLink(user, 'Inbox', 'DOWNLOAD', { password: 'tulip-harbor' }));
    await page.getByLabel('Password').fill('tulip-harbor');
    await page.getByRole('button', { name: 'Continue' }).click();
    const file = await download(page, page.getByRole('link', { name: 'Download b.txt' }));
    expect(file.content.toString()).toBe('two');
  });
});

test('a stalled upload is sent again, and then offers a retry', async ({ page, user }) => {
  await user.putFiles({ 'Inbox/report.txt': 'original' });
  await page.clock.install();
  await page.goto(await createLink(user, 'Inbox', 'UPLOAD'));
  await page.getByLabel('Your name').fill('Eve');
  const keys: (string | undefined)[] = [];
  await page.route('**/upload/batch', async (route) => {
    if (keys.push(route.request().headers()['idempotency-key']) > 2) await route.continue();
  });
  await page.getByLabel('Choose files').setInputFiles(textFile('chosen.txt', 'chosen'));
  for (const attempts of [1, 2]) {
    await expect.poll(() => keys.length).toBe(attempts);
    await page.clock.fastForward('02:01');
  }
  await page.getByRole('button', { name: 'Retry' }).click();
  await expect(page.getByRole('listitem')).toContainText('Received');
  expect(new Set(keys).size).toBe(1);
  expect(String(await user.read('Inbox/chosen.txt'))).toBe('chosen');
});
