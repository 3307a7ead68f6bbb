import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';

import { expect } from '@playwright/test';

import { seededBytes, writeTree } from '../support/app';
import { createLink } from '../support/links';
import { linkedPdf } from '../support/media';
import { png } from '../support/samples';
import { type Schemas, User } from '../support/user';
import { named, type Tab, test } from './browser';

const SHEET =
  '<spreadsheet><table name="Costs"><table-row><table-cell><p>Rent</p></table-cell>' +
  '<table-cell><p>12 €</p></table-cell></table-row></table></spreadsheet>';

function book(): string {
  const lines = Array.from({ length: 40 }, (_, at) => `Sheet ${at + 1}`);
  lines[30] = 'The zeppelin lands';
  lines[4] = 'A harbour';
  return linkedPdf(lines);
}

async function act(tab: Tab, name: string, action: string): Promise<void> {
  await tab.click('button', `Actions for ${name}`);
  await tab.click('menuitem', action);
}

test('sign in, browse, upload and download', async ({ tab, user }) => {
  // It is large enough to be cut into chunks in the worker.
  const content = seededBytes('firefox', 9 << 20);
  const folder = test.info().outputPath('files');
  await writeTree(folder, { 'data.bin': content });
  await user.putFiles({ 'Projects/2026/plan.txt': 'plan', 'Projects/2026/photo.png': png() });
  await tab.signIn(user);
  await tab.click('link', 'Projects');
  await tab.click('link', '2026');
  await tab.expectText('.item-name', 'plan.txt');
  await tab.check('folder');

  await tab.click('button', test.info().project.name === 'phone' ? 'Add' : 'Upload');
  const [chooser] = await Promise.all([
    tab.page.waitForFileChooser(),
    tab.click('menuitem', 'Upload files'),
  ]);
  await chooser.accept([join(folder, 'data.bin')]);
  await tab.expectText('.item-name', 'data.bin');
  expect(content.equals(await user.read('Projects/2026/data.bin'))).toBe(true);
  await tab.check('upload');

  await act(tab, 'data.bin', 'Download');
  const saved = () => readFile(join(tab.downloads, 'data.bin'));
  await expect.poll(() => saved().then((bytes) => content.equals(bytes), String)).toBe(true);
  const more = await tab.page.locator(named('button', 'More actions')).waitHandle();
  expect(await more.isIntersectingViewport({ threshold: 1 })).toBe(true);
  await tab.click('button', 'Clear selection');
  await tab.click('button', 'Show as grid');
  await tab.expectImage('.thumbnail img');
  await tab.check('grid');
});

test('a selection of twelve files is one ZIP archive', async ({ tab, user }) => {
  const names = Array.from({ length: 12 }, (_, at) => `report-${at + 10}.txt`);
  await user.putFiles(Object.fromEntries(names.map((name) => [`${name}.d/${name}`, name])));
  // Recent lists files of different folders.
  await tab.signIn(user, '/recent');
  await tab.expectText('.item-name', 'report-');
  await tab.page.focus('[role=grid]');
  await tab.pressWithControl('a');
  await tab.expectText('body', '12 selected');
  await tab.check('selection');
  await tab.click('button', 'Download');
  // The list of entries at the end of an archive names each file once.
  const archived = async () => {
    const saved = await readdir(tab.downloads);
    const zip = await readFile(join(tab.downloads, saved[0] ?? ''), 'latin1');
    const entries = zip.split('PK\x01\x02').slice(1);
    const found = names.filter((name) => entries.some((entry) => entry.includes(name)));
    return { saved: saved.map((name) => name.split('.').at(-1)), found };
  };
  await expect.poll(() => archived().catch(String)).toEqual({ saved: ['zip'], found: names });
});

test('a pasted picture is uploaded and previewed', async ({ tab, user }) => {
  test.skip(!process.env.DISPLAY, 'The clipboard of headless Firefox holds no pictures.');
  await user.putFiles({ 'Shots/notes.txt': 'notes' });
  await tab.signIn(user, `/files/${user.shareId}/${(await user.item('Shots')).id}`);
  await tab.expectText('.item-name', 'notes.txt');
  await tab.check('before-paste');
  await tab.page.evaluate(
    (bytes) => {
      const picture = new Blob([new Uint8Array(bytes)], { type: 'image/png' });
      return navigator.clipboard.write([new ClipboardItem({ 'image/png': picture })]);
    },
    [...png()],
  );
  await tab.page.focus('[role=grid]');
  await tab.pressWithControl('v');
  await tab.expectText('.item-name', 'image.png');
  expect((await user.read('Shots/image.png')).subarray(1, 4).toString()).toBe('PNG');
  await tab.click('link', 'image.png', 'main');
  await tab.expectImage('.preview img');
  await tab.check('picture');
});

test('search, find in a PDF, a spreadsheet and the audit log', async ({ tab, user }) => {
  await user.putFiles({ 'book.pdf': book(), 'costs.fods': SHEET });
  await createLink(user, 'costs.fods', 'VIEW');
  const found = () => user.api('GET', `/search?q=zeppelin&share_id=${user.shareId}`);
  await expect.poll(found).toMatchObject({ total: 1 });
  await tab.signIn(user);
  await tab.type('[role=search] input', 'zeppelin');
  await tab.page.keyboard.press('Enter');
  await tab.expectText('main', 'The zeppelin lands');
  await tab.check('search');

  const number = () =>
    tab.page.$eval('[aria-label="Page number"]', (input) => (input as HTMLInputElement).value);
  await tab.click('link', 'book.pdf', 'main');
  await tab.expectText('.highlight.selected', 'zeppelin');
  await expect.poll(number).toBe('31');
  await tab.pressWithControl('f');
  await tab.page.keyboard.type('harbour');
  await tab.expectText('.highlight.selected', 'harbour');
  await expect.poll(number).toBe('5');
  await tab.check('pdf');

  await tab.page.goto(`${user.node.url}/files`);
  await tab.click('link', 'costs.fods');
  await tab.expectText('.preview td', '12 €');
  await tab.check('spreadsheet');

  await tab.page.goto(`${user.node.url}/admin/audit?user_id=${user.id}`);
  await tab.expectText('tbody', 'Link created');
  await tab.check('audit');
  const path = `/enterprise/audit/events?user_id=${user.id}&category=FILE_ACCESS`;
  const { events } = await user.api<Schemas['EventList']>('GET', path);
  expect(events.map(({ action, payload }) => `${action} ${payload.name}`)).toEqual([
    'file.previewed costs.fods',
    'file.previewed book.pdf',
  ]);
});

test('create and edit a Markdown file', async ({ tab, user }) => {
  const save = async (text: string) => {
    await tab.type(named('textbox', 'Text of the file'), text);
    await tab.expectText('.editor-status', 'Not saved');
    await tab.pressWithControl('s');
    await tab.expectText('.editor-status', /^Saved$/);
    expect(String(await user.read('Notes.md'))).toBe(text);
  };
  await tab.signIn(user);
  await tab.click('button', 'New file');
  await tab.click('menuitem', 'New Markdown file');
  await tab.type(named('textbox', 'Name'), 'Notes');
  await tab.click('button', 'Create');
  await save('# Plan\n\nFirst draft');
  await save('# Better plan\n\nGrüße');
  await tab.check('editor');
  await tab.click('button', 'Preview');
  await tab.expectText('.editor :is(h1, h2, h3)', 'Better plan');
  await tab.check('editor-preview');
});

test('share with a colleague, and copy a link', async ({ tab, user, node }) => {
  const colleague = await User.create(node, { name: 'Design Lead' });
  await user.putFiles({ 'plan.txt': 'the plan' });
  await tab.signIn(user);
  await act(tab, 'plan.txt', 'Share');
  await tab.type(named('combobox', 'Add people, groups or e-mail addresses'), colleague.email);
  await tab.expectText('[role=option]', colleague.name);
  await tab.page.locator('[role=option]').click();
  await tab.check('share');
  await tab.click('button', 'Share', '[role=dialog]');
  await expect
    .poll(() => colleague.api('GET', '/users/me/shared-items'))
    .toMatchObject({ total: 1 });
  await createLink(user, 'plan.txt', 'DOWNLOAD');
  await tab.page.reload();

  await act(tab, 'plan.txt', 'Copy link');
  await tab.expectText('body', 'Link copied.');
  await tab.check('copy-link');
  await tab.page.locator('[role=search] input').click();
  await tab.pressWithControl('v');
  const pasted = () => tab.page.$eval('[role=search] input', (input) => input.value);
  await expect.poll(pasted).toContain(`${node.url}/s`);
  expect(await (await fetch(`${await pasted()}/content`)).text()).toBe('the plan');
});

test('a gallery, a view-only PDF and a drop zone', async ({ tab, user }) => {
  const photos = { 'Trip/1.png': png(0), 'Trip/2.png': png(60), 'Trip/3.png': png(120) };
  await user.putFiles({ ...photos, 'book.pdf': book(), 'Inbox/own.txt': '' });
  await tab.page.goto(await createLink(user, 'Trip', 'DOWNLOAD'));
  await tab.expectImage('[aria-label="Photos and videos"] img');
  await tab.check('gallery');
  await tab.click('link', '1.png');
  await tab.expectText('h1', '1.png');
  await tab.click('link', 'Next');
  await tab.expectText('h1', '2.png');
  await tab.expectImage('main img');
  await tab.check('photo');

  await tab.page.goto(await createLink(user, 'book.pdf', 'VIEW'));
  await tab.expectImage('img[alt="Page 1 of 40"]');
  // Firefox's own viewer would offer Save and Print.
  expect(await tab.page.$$('iframe, embed, object, [href*="/content"]')).toHaveLength(0);
  await tab.check('view-only');

  const folder = test.info().outputPath('Receipts');
  await writeTree(folder, { 'a.txt': 'one', 'b.txt': 'two' });
  await tab.page.goto(await createLink(user, 'Inbox', 'UPLOAD'));
  await tab.type(named('textbox', 'Your name'), 'Eve');
  // WebDriver cannot choose a folder in Firefox.
  const input = await tab.page.locator('input[type=file]:not([webkitdirectory])').waitHandle();
  await input.uploadFile(join(folder, 'a.txt'), join(folder, 'b.txt'));
  await tab.expectText('[role=status]', '2 of 2 files received');
  await tab.check('drop-zone');
  expect((await user.item('Inbox/b.txt')).sender).toEqual({ name: 'Eve' });
});
