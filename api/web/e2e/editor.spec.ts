import { readFile } from 'node:fs/promises';

import type { Page } from '@playwright/test';

import { button, choose, expectNames } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { dialog, submit } from './support/forms';
import { open } from './support/pseudo';
import type { Schemas } from './support/user';

const field = (page: Page) => page.getByLabel('Text of the file');
const status = (page: Page) => page.locator('.editor-status');
const alert = (page: Page) => page.locator('.editor').getByRole('alert');

async function save(page: Page, text: string): Promise<void> {
  await field(page).fill(text);
  await field(page).press('ControlOrMeta+s');
}

/** Lets the server handle the next save, and drops its response. */
function loseResponse(page: Page) {
  return page.route(
    /\/files\/batch/,
    async (route) => {
      await route.fetch();
      await route.abort();
    },
    { times: 1 },
  );
}

test('a Markdown file is created, previewed and saved, and leaving asks first', async ({
  page,
  user,
}) => {
  await user.signIn(page);
  await button(page, 'New file').click();
  await choose(page, 'New Markdown file');
  await submit(dialog(page, 'New Markdown file'), 'Create', { Name: 'Notes v1.2' });
  await expect(field(page)).toBeFocused();
  await save(page, '# Plan\n');
  await expect(status(page)).toHaveText('Saved');
  expect(String(await user.read('/Notes v1.2.md'))).toBe('# Plan\n');
  await field(page).fill('# Better plan\n');
  await checkScreen(page, 'editor');
  await button(page, 'Preview').click();
  await expect(page.getByRole('heading', { name: 'Better plan' })).toBeVisible();
  await checkScreen(page, 'editor-preview');
  await button(page, 'Preview').click();

  const warnsOnUnload = () =>
    page.evaluate(() => !dispatchEvent(new Event('beforeunload', { cancelable: true })));
  expect(await warnsOnUnload()).toBe(true);
  const question = dialog(page, 'Save your changes?');
  await page.goBack();
  await expect(question).toBeVisible();
  await checkScreen(page, 'editor-leave');
  await submit(question, 'Keep editing');
  await expect(field(page)).toHaveValue('# Better plan\n');
  await field(page).press('Escape');
  await submit(question, 'Save');
  await expectNames(page, ['Notes v1.2.md']);
  expect(await warnsOnUnload()).toBe(false);

  await page.setViewportSize({ width: 390, height: 800 });
  await page.getByRole('link', { name: 'Notes v1.2.md' }).click();
  await expect(page.getByRole('heading', { name: 'Better plan' })).toBeVisible();
  await button(page.locator('.preview'), 'More actions').click();
  await choose(page, 'Edit');
  await field(page).fill('Dropped');
  await expect(button(page, 'Save')).toBeInViewport({ ratio: 1 });
  await button(page.locator('.editor'), 'Close').click();
  await submit(question, 'Discard');
  await expect(page.getByRole('heading', { name: 'Better plan' })).toBeVisible();
  expect((await user.item('/Notes v1.2.md')).version).toBe(3);
});

test('a save keeps the encoding and line endings, or editing is refused', async ({
  page,
  user,
}) => {
  const kept = {
    'bom.txt': ['efbbbf610d0a', 'é\n', 'c3a90d0a'],
    'wide.txt': ['fffe61000d000a00', 'é\n', 'e9000d000a00'],
    'mixed.txt': ['610d0a620a630d0a', 'd\n', '640d0a'],
    'russian.txt': ['cef2f7b8f20a', 'я\n', 'ff0a'],
  } as const;
  const refused = {
    'old.txt': ['a\rb\n', 'mixes different line endings'],
    'long.txt': ['a'.repeat((512 << 10) + 1), 'larger than 524 kB'],
    'cut.txt': [Buffer.from('äöüß€').subarray(0, -1), 'not valid in the encoding utf-8'],
    'japanese.txt': [Buffer.from('95f18d908f91', 'hex'), 'cannot write the encoding shift_jis'],
  } as const;
  await user.signIn(page);
  for (const [name, [content, reason]] of Object.entries(refused)) {
    const [file] = await user.putFiles({ [name]: content });
    await open(page, `/recent?edit=${file?.id}`);
    await expect(dialog(page, name)).toContainText(reason);
    await expect(field(page)).toHaveCount(0);
  }
  await checkScreen(page, 'editor-refused');
  for (const [name, [before, typed, added]] of Object.entries(kept)) {
    const [file] = await user.putFiles({ [name]: Buffer.from(before, 'hex') });
    await user.api('PATCH', `/files/${file?.id}`, { executable: true });
    await open(page, `/recent?edit=${file?.id}`);
    await expect(dialog(page, name)).toBeVisible();
    await save(page, (await field(page).inputValue()) + typed);
    await expect(status(page)).toHaveText('Saved');
    expect((await user.read(`/${name}`)).toString('hex')).toBe(before + added);
    expect((await user.item(`/${name}`)).executable).toBe(true);
  }
  await save(page, 'Отчёт ✓');
  await expect(alert(page)).toContainText('cannot write “✓” in the encoding windows-1251');
  await checkScreen(page, 'editor-encoding');
  await button(page, 'Save as UTF-8').click();
  await expect(status(page)).toHaveText('Saved');
  expect(String(await user.read('/russian.txt'))).toBe('Отчёт ✓');
});

test('no failed save loses or doubles the text', async ({
  page,
  context,
  user,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/status of (401|409|410|423|507)|ERR_FAILED/);
  const owner = await createUser({ role: 'tenant_admin' });
  const { id: share } = await owner.createShare('Team');
  const member = { principal_type: 'user', principal_id: user.id, role: 'contributor' };
  await owner.api('POST', `/shares/${share}/members`, member);
  const [file] = await owner.putFiles({ 'docs/plan.txt': 'first' }, share);
  const path = `/files/${file?.id}`;
  const expectStored = async (text: string, version: number) => {
    await expect(status(page)).toHaveText('Saved');
    expect(String(await owner.read('/docs/plan.txt', share))).toBe(text);
    expect(await owner.api('GET', path)).toMatchObject({ version });
  };
  await user.signIn(page, `/open/file/${file?.id}`);
  await button(page, 'Edit').click();

  await loseResponse(page);
  await save(page, 'lost');
  await expect(alert(page)).toContainText('The server cannot be reached.');
  await save(page, 'lost, and more');
  await expectStored('lost, and more', 3);

  const lock = await owner.api('POST', `${path}/locks`, {});
  await save(page, 'locked');
  await expect(alert(page)).toContainText('It is locked');
  const downloading = page.waitForEvent('download');
  await button(page, 'Download your text').click();
  expect(await readFile(await (await downloading).path(), 'utf8')).toBe('locked');
  await owner.api('DELETE', `/shares/${share}/locks/${lock.id}`);
  await button(page, 'Save').click();
  await expectStored('locked', 4);

  await owner.api('PUT', `/quotas/users/${owner.id}`, { limit_bytes: 100 });
  await save(page, 'full'.repeat(100));
  await expect(alert(page)).toContainText('quota is full');
  await owner.api('PUT', `/quotas/users/${owner.id}`, { limit_bytes: 1 << 20 });
  await button(page, 'Save').click();
  await expectStored('full'.repeat(100), 5);

  await field(page).fill('deleted');
  await owner.api('DELETE', path);
  await button(page, 'Save').click();
  await expect(alert(page)).toContainText('It is in the trash.');
  await checkScreen(page, 'editor-deleted');
  await button(page, 'Restore and save').click();
  await expectStored('deleted', 6);

  await context.clearCookies();
  await save(page, 'expired');
  await expect(alert(page)).toContainText('Your sign-in has expired.');
  const opening = context.waitForEvent('page');
  await alert(page).getByRole('link', { name: 'Sign in' }).click();
  const tab = await opening;
  await tab.locator('input[name=email]').fill(user.email);
  await tab.locator('input[name=password]').fill(user.password);
  await button(tab, 'Sign in').click();
  await expect(tab.getByText('You are signed in again')).toBeVisible();
  await tab.close();
  await button(page, 'Save').click();
  await expectStored('expired', 7);

  // A colleague saves first, and the response that reports the conflict is lost.
  await owner.api('POST', `${path}/versions/1/restore`);
  await loseResponse(page);
  await save(page, 'mine');
  await expect(alert(page)).toContainText('The server cannot be reached.');
  await button(page, 'Save').click();
  await expect(alert(page)).toContainText('Your text is kept under Conflicts.');
  await checkScreen(page, 'editor-conflict');
  await field(page).press('ControlOrMeta+s');
  await page.getByRole('link', { name: 'Compare both versions' }).click();
  await expect(page.locator('del')).toHaveText('first');
  await expect(page.locator('ins')).toHaveText('mine');
  expect((await user.api<Schemas['ConflictList']>('GET', '/sync/conflicts')).total).toBe(1);
  await expect(field(page)).toHaveCount(0);
});

test('text typed during a conflicting save ends in the same, single conflict', async ({
  page,
  user,
}) => {
  const [file] = await user.putFiles({ 'plan.txt': 'first' });
  await user.signIn(page, `/recent?edit=${file?.id}`);
  await expect(field(page)).toHaveValue('first');
  const theirs = new FormData();
  const item = { client_ref: '0', path: 'plan.txt', replace_file_id: file?.id };
  theirs.append('items', JSON.stringify([{ ...item, base_version_id: file?.version_id }]));
  theirs.append('content', new Blob(['theirs']));
  await user.api('POST', `/files/batch?share_id=${user.shareId}`, theirs);
  await page.route(
    /\/files\/batch/,
    async (route) => {
      await save(page, 'mine, and more');
      await route.continue();
    },
    { times: 1 },
  );
  await save(page, 'mine');
  await expect(field(page)).not.toBeEditable();
  expect(await user.api('GET', '/sync/conflicts')).toMatchObject({ total: 1 });
  await page.getByRole('link', { name: 'Compare both versions' }).click();
  await expect(page.locator('del')).toHaveText('theirs');
  await expect(page.locator('ins')).toHaveText('mine, and more');
});
