import type { Page } from '@playwright/test';

import { act, button, expectNames, expectUploads, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { png } from './support/samples';
import { listArchive, numberedFiles, readPaths } from './support/tree';
import type { User } from './support/user';

async function team(owner: User, member: User): Promise<string> {
  const { id } = await owner.createShare('Team');
  const grant = { recipients: [{ principal_id: member.id }], role: 'contributor' };
  await owner.api('POST', `/sharing/share/${id}/grants`, grant);
  return id;
}

async function selectAll(page: Page, count: number): Promise<void> {
  await page.locator('.item').first().waitFor();
  await page.getByRole('grid').press('Control+a');
  await expect(page.getByText(`${count.toLocaleString('en')} selected`)).toBeVisible();
}

async function moveTo(page: Page, folder: string, trail: string[] = []): Promise<void> {
  await button(page.locator('.toolbar'), 'Move').click();
  const picker = page.getByRole('dialog');
  for (const name of [...trail, folder]) await button(picker, name).click();
  await button(picker, 'Move here').click();
}

async function downloadSelection(page: Page): Promise<string[]> {
  const download = page.waitForEvent('download');
  await button(page.locator('.toolbar'), 'Download').click();
  return listArchive(await download);
}

test(
  'a selection from several folders is one archive',
  { tag: '@quick' },
  async ({ page, user }) => {
    await user.putFiles({ ...numberedFiles(6, 'A/'), ...numberedFiles(6, 'B/', 5) });
    await user.signIn(page, '/recent');
    await selectAll(page, 12);
    const names = await downloadSelection(page);
    expect(names).toHaveLength(12);
    expect(names).toEqual(expect.arrayContaining(['f00005.txt', 'f00005 (2).txt']));
  },
);

test('a large selection is downloaded, moved, deleted and restored whole', async ({
  page,
  user,
}) => {
  const files = numberedFiles(1000, 'From/');
  await user.putFiles(files);
  await user.putFiles({ ...numberedFiles(101, 'From/', 1000), 'From/To/keep.txt': 'x' });
  const from = await user.item('/From');
  await user.signIn(page, `/files/${user.shareId}/${from.id}`);
  await selectAll(page, 1102);
  await item(page, 'To').click({ modifiers: ['Control'], position: { x: 400, y: 20 } });
  expect(await downloadSelection(page)).toHaveLength(1101);
  await moveTo(page, 'To');
  await expect(page.getByText('Moved 1,101 items to “To”.')).toBeVisible();
  await expectNames(page, ['To']);
  await page.getByRole('link', { name: 'To', exact: true }).click();
  await expect(page.getByText('1,102 items', { exact: true })).toBeVisible();
  await selectAll(page, 1102);
  await page.keyboard.press('Delete');
  await expect(page.getByText('Moved 1,102 items to the trash.')).toBeVisible();
  expect(await readPaths(user)).toEqual(['/From', '/From/To']);
  await page.keyboard.press('Control+z');
  await expect(page.getByText(/^Undone: Moved 1,102 items/)).toBeVisible();
  expect(await readPaths(user)).toHaveLength(1104);
});

test('an undo leaves a colleague’s later change', async ({
  page,
  user,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/412/);
  const colleague = await createUser();
  const id = await team(user, colleague);
  const [a, b] = await user.putFiles({ 'a.txt': 'a', 'b.txt': 'b', 'c.txt': 'c', 'To/x': 'x' }, id);
  await user.signIn(page, `/files/${id}`);
  await act(page, 'a.txt', 'Rename');
  await page.getByRole('textbox', { name: 'Name' }).fill('mine.txt');
  await page.keyboard.press('Enter');
  await expect(page.getByText('Renamed to “mine.txt”.')).toBeVisible();
  await colleague.api('PATCH', `/files/${a?.id}`, { name: 'theirs.txt' });
  await page.getByRole('grid').press('Control+z');
  await expect(page.getByRole('alert')).toContainText('It was changed in the meantime');
  await expectNames(page, ['To', 'b.txt', 'c.txt', 'theirs.txt']);
  await page.keyboard.press('Control+z');
  await expect(page.getByText('There is nothing to undo.')).toBeVisible();

  await item(page, 'b.txt').click({ position: { x: 400, y: 20 } });
  await page.keyboard.press('Shift+ArrowDown');
  await moveTo(page, 'To');
  await expect(page.getByText('Moved 2 items to “To”.')).toBeVisible();
  await colleague.api('PATCH', `/files/${b?.id}`, { name: 'final.txt' });
  await button(page, 'Undo').click();
  await expect(page.getByText('Undone for “c.txt”.')).toBeVisible();
  expect(await readPaths(user, id)).toEqual([
    '/To',
    '/To/final.txt',
    '/To/x',
    '/c.txt',
    '/theirs.txt',
  ]);
});

test('restored files return to their deleted folder', async ({ page, user }) => {
  const files = await user.putFiles(numberedFiles(3, 'Plans/2027/'));
  const whole = await readPaths(user);
  for (const { id } of files.slice(0, 2)) await user.api('DELETE', `/files/${id}`);
  await user.api('DELETE', `/folders/${(await user.item('/Plans')).id}`);
  await user.signIn(page, '/trash');
  await button(page, 'Restore f00000.txt').dblclick();
  await expect(page.getByText('Restored “f00000.txt”.')).toBeVisible();
  expect(await readPaths(user)).toEqual(whole.slice(0, 3));
  await expect(page.locator('.item')).toHaveCount(2);
  await selectAll(page, 2);
  await button(page.locator('.toolbar'), 'Restore').click();
  await expect(page.getByText('Restored 2 items.')).toBeVisible();
  expect(await readPaths(user)).toEqual(whole);
});

test('a move that cannot replace a locked file changes nothing', async ({
  page,
  user,
  createUser,
}) => {
  const colleague = await createUser();
  const id = await team(user, colleague);
  const [, locked] = await user.putFiles({ 'a.txt': 'new', 'To/a.txt': 'old' }, id);
  await colleague.api('POST', `/files/${locked?.id}/locks`, {});
  await user.signIn(page, `/files/${id}`);
  await item(page, 'a.txt').click({ position: { x: 400, y: 20 } });
  await moveTo(page, 'To');
  await button(page, 'Replace').click();
  await expect(page.getByRole('alert')).toContainText(
    'That did not work for “a.txt”. It is locked',
  );
  expect(await readPaths(user, id)).toEqual(['/To', '/To/a.txt', '/a.txt']);
  await expectNames(page, ['To', 'a.txt']);
});

test('a folder stands for its selected files', async ({ page, user }) => {
  const files = await user.putFiles({ 'Tiger/a.txt': 'a', 'Tiger/b.txt': 'b', 'To/a.txt': 'x' });
  const folder = await user.item('/Tiger');
  await user.api('POST', '/users/me/favorites', {
    resource_type: 'folder',
    resource_id: folder.id,
  });
  for (const { id } of files.slice(0, 2))
    await user.api('POST', '/users/me/favorites', { resource_type: 'file', resource_id: id });
  await user.signIn(page, '/favorites');
  await selectAll(page, 3);
  await moveTo(page, 'To', ['My files']);
  await expect(page.getByText('Moved “Tiger” to “To”.')).toBeVisible();
  expect(await readPaths(user)).toContain('/To/Tiger/b.txt');
  await selectAll(page, 3);
  await page.keyboard.press('Delete');
  await expect(page.getByText('Moved “Tiger” to the trash.')).toBeVisible();
  await expect(page.getByRole('alert')).toHaveCount(0);
});

test('an editor copies a folder without its hidden part', async ({ page, user, createUser }) => {
  const owner = await createUser();
  const id = await team(owner, user);
  await owner.putFiles({ 'Staff/rules.txt': 'x', 'Staff/Pay/may.txt': 'x' }, id);
  const deny = { principal_type: 'user', principal_id: user.id, ace_type: 'deny' };
  const pay = await owner.item('/Staff/Pay', id);
  await owner.api('POST', `/permissions/acl/folder/${pay.id}`, { ...deny, permissions: ['READ'] });
  await user.signIn(page, `/files/${id}`);
  await act(page, 'Staff', 'Copy');
  const picker = page.getByRole('dialog');
  await button(picker, 'Back').click();
  await button(picker, 'My files').click();
  await button(picker, 'Copy here').click();
  await expect(page.getByText('Copied “Staff” to “My files”.')).toBeVisible();
  expect(await readPaths(user)).toEqual(['/Staff', '/Staff/rules.txt']);
});

test('a lost response repeats the request, and copies once', async ({
  page,
  user,
  consoleErrors,
}) => {
  consoleErrors.allow(/ERR_FAILED/);
  await user.putFiles({ 'a.txt': 'a' });
  await user.signIn(page);
  const lose = async (route: Parameters<Parameters<Page['route']>[1]>[0]) => {
    await route.fetch();
    await route.abort();
  };
  await page.route(/\/(bulk|copy)$/, lose, { times: 1 });
  await act(page, 'a.txt', 'Copy');
  await button(page, 'Copy here').click();
  await expect(page.getByText('Copied “a.txt” to “My files”.')).toBeVisible();
  expect(await readPaths(user)).toEqual(['/a (2).txt', '/a.txt']);
});

test('an old restore can be undone, and keeps later work', async ({ page, user, createUser }) => {
  const colleague = await createUser();
  const id = await team(user, colleague);
  const files = await user.putFiles({ 'A/one.txt': '1', 'A/two.txt': '2', 'B/x.txt': 'x' }, id);
  const [a, b] = [await user.item('/A', id), await user.item('/B', id)];
  const at = b.created_at > (files[2]?.created_at ?? '') ? b.created_at : files[2]?.created_at;
  for (const file of files.slice(0, 2))
    await user.api('PATCH', `/files/${file.id}`, { name: `bad-${file.name}` });
  for (const folder of [a, b, b, b, b, b, b]) {
    const restore = await user.api('POST', '/restores', { resource_id: folder.id, at });
    const read = () => user.api<{ status: string }>('GET', `/jobs/${restore.id}`);
    await expect.poll(async () => (await read()).status).toBe('succeeded');
  }
  await colleague.api('PATCH', `/files/${files[0]?.id}`, { name: 'later.txt' });
  await user.signIn(page, `/files/${id}/${a.id}`);
  await button(page, 'Restore to a point in time').click();
  await page.getByLabel('Restore to', { exact: true }).fill('2020-01-01T00:00');
  await expect(
    page.getByText(/^The earliest time that can be restored is \w+ \d+, /),
  ).toBeVisible();
  await button(page, 'Undo').click();
  const question = page.getByRole('dialog', { name: 'Undo this restore?' });
  await expect(question).toContainText('/A/later.txt');
  await checkScreen(page, 'undo-restore');
  await button(question, 'Undo').click();
  await expect(page.getByText('The last restore was undone.')).toBeVisible();
  expect(await readPaths(user, id)).toEqual([
    '/A',
    '/A/bad-two.txt',
    '/A/later.txt',
    '/B',
    '/B/x.txt',
  ]);
});

test('a quota’s refusal names it, with its figures', async ({
  page,
  user,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/507|413|403/);
  const admin = await createUser({ role: 'tenant_admin' });
  await user.putFiles({ 'a.bin': new Uint8Array(600_000) });
  await admin.api('PUT', `/quotas/user/${user.id}`, { limit_bytes: 1e6 });
  await user.signIn(page);
  await act(page, 'a.bin', 'Copy');
  await button(page, 'Copy here').click();
  await expect(page.getByRole('alert')).toContainText(
    'Your quota is not enough. 400 kB of 1 MB is free.',
  );
  await expect(page.getByRole('alert')).not.toContainText('trash');
});

test('a double click creates one app password', async ({ page, user }) => {
  await user.signIn(page, '/account');
  await button(page, 'Create app password').click();
  const form = page.getByRole('dialog');
  await form.getByRole('textbox').first().fill('Scanner');
  const box = await form.locator('button[type=submit]').boundingBox();
  await page.mouse.move((box?.x ?? 0) + 10, (box?.y ?? 0) + 10);
  const created = page.waitForResponse((it) => it.request().method() === 'POST');
  for (const clickCount of [1, 2]) {
    await page.mouse.down({ clickCount });
    await page.mouse.up({ clickCount });
    await created;
  }
  expect(await user.api('GET', '/users/me/app-passwords')).toMatchObject({ total: 1 });
});

test('lists sort folders by size, and reveal an item in a large folder', async ({ page, user }) => {
  await user.putFiles({
    'A/small.txt': 'x',
    'B/large.txt': 'x'.repeat(999),
    'C/medium.txt': 'xxxx',
  });
  for (const first of [0, 1000]) await user.putFiles(numberedFiles(1000, 'A/Many/', first));
  const [last] = await user.putFiles(numberedFiles(20, 'A/Many/', 2000));
  await user.signIn(page);
  await button(page, 'Size').click();
  await expectNames(page, ['A', 'B', 'C']);
  await button(page, 'Size').click();
  await expectNames(page, ['C', 'B', 'A']);
  await button(page, 'Name').click();
  await page.goto(`/files/${user.shareId}/${last?.folder_id}?select=${last?.id}`);
  await expect(item(page, 'f02000.txt')).toHaveAttribute('aria-selected', 'true');
});

test('Ctrl+V pastes what was copied last', async ({ page, user, context }) => {
  await context.grantPermissions(['clipboard-read', 'clipboard-write']);
  const copyPicture = () =>
    page.evaluate(
      async (bytes) => {
        const blob = new Blob([new Uint8Array(bytes)], { type: 'image/png' });
        await navigator.clipboard.write([new ClipboardItem({ 'image/png': blob })]);
      },
      [...png()],
    );
  await user.putFiles({ 'a.txt': 'a' });
  await user.signIn(page);
  await item(page, 'a.txt').click({ position: { x: 400, y: 20 } });
  await copyPicture();
  await page.keyboard.press('Control+c');
  await page.keyboard.press('Control+v');
  await expectNames(page, ['a (2).txt', 'a.txt']);
  await copyPicture();
  await page.keyboard.press('Control+v');
  await expectUploads(page, '1 upload finished');
  expect(await readPaths(user)).toEqual(['/a (2).txt', '/a.txt', '/image.png']);
});

test('a pasted folder asks only if it has something restricted', async ({
  page,
  user,
  createUser,
}) => {
  const colleague = await createUser();
  const id = await team(user, colleague);
  await user.putFiles({ 'Open/a.txt': 'a', 'Staff/Pay/may.txt': 'x' }, id);
  const deny = { principal_type: 'user', principal_id: colleague.id, ace_type: 'deny' };
  const pay = await user.item('/Staff/Pay', id);
  await user.api('POST', `/permissions/acl/folder/${pay.id}`, { ...deny, permissions: ['READ'] });
  await user.signIn(page, `/files/${id}`);
  const duplicate = async (name: string) => {
    await item(page, name).click({ position: { x: 400, y: 20 } });
    await button(page, 'New folder').waitFor();
    await page.keyboard.press('Control+c');
    await page.keyboard.press('Control+v');
  };
  await duplicate('Open');
  await expectNames(page, ['Open', 'Open (2)', 'Staff']);
  await duplicate('Staff');
  await expect(page.getByRole('dialog')).toContainText('Copies keep no restrictions');
});

test('a cut item is pasted under the name that it has by then', async ({ page, user }) => {
  const [file] = await user.putFiles({ 'a.txt': 'a', 'To/a.txt': 'other' });
  await user.signIn(page);
  await item(page, 'a.txt').click({ position: { x: 400, y: 20 } });
  await page.keyboard.press('Control+x');
  await user.api('PATCH', `/files/${file?.id}`, { name: 'final.txt' });
  await page.getByRole('link', { name: 'To', exact: true }).click();
  await expectNames(page, ['a.txt']);
  await button(page, 'New folder').waitFor();
  await page.keyboard.press('Control+v');
  await expectNames(page, ['a.txt', 'final.txt']);
});
