import { join } from 'node:path';

import {
  act,
  button,
  expectNames,
  expectUploads,
  goTo,
  item,
  openMore,
  writeTree,
} from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import * as forms from './support/forms';

test('a non-member edits, moves, finds and restores shared items', async ({
  page,
  user,
  createUser,
}, { outputDir }) => {
  const owner = await createUser({ name: 'Olga Owner' });
  await owner.putFiles({ 'Private/Docs/zebra.txt': 'first', 'Private/plan.txt': 'first' });
  await user.putFiles({ 'zebra notes.txt': 'mine' });
  for (const [type, path] of [
    ['folder', '/Private/Docs'],
    ['file', '/Private/plan.txt'],
  ] as const) {
    const { id } = await owner.item(path);
    const body = { recipients: [{ principal_id: user.id }], role: 'contributor' };
    await owner.api('POST', `/sharing/${type}/${id}/grants`, body);
  }
  const plan = async () => String(await owner.read('/Private/plan.txt'));
  await writeTree(outputDir, { 'chosen.txt': 'chosen', 'dropped.txt': 'dropped' });
  await user.signIn(page, '/shared');
  await expect(item(page, 'Docs')).toContainText('Olga Owner');
  await expect(item(page, 'Docs').locator('time')).toHaveCount(2);

  const chooser = page.waitForEvent('filechooser');
  await act(page, 'plan.txt', 'Upload a new version');
  await (await chooser).setFiles(join(outputDir, 'chosen.txt'));
  await expect.poll(plan).toBe('chosen');
  await expectUploads(page, '1 upload finished');
  const { x = 0, y = 0 } = (await item(page, 'plan.txt').boundingBox()) ?? {};
  const session = await page.context().newCDPSession(page);
  const data = { items: [], files: [join(outputDir, 'dropped.txt')], dragOperationsMask: 1 };
  for (const type of ['dragEnter', 'dragOver', 'drop'] as const)
    await session.send('Input.dispatchDragEvent', { type, x: x + 200, y: y + 20, data });
  await button(page.getByRole('dialog'), 'Upload a new version').click();
  await expect.poll(plan).toBe('dropped');

  await item(page, 'plan.txt').click({ button: 'right' });
  await openMore(page);
  await expect(page.getByRole('menuitem', { name: 'Rename for everyone' })).toBeVisible();
  await expect(page.getByRole('menuitem', { name: /^(Delete|Move)/ })).toHaveCount(0);
  await page.reload();
  await item(page, 'Docs').getByRole('link').click();
  await act(page, 'zebra.txt', 'Delete');
  await expect(page.getByText('Moved “zebra.txt” to the trash.')).toBeVisible();
  await goTo(page, 'Trash');
  await act(page, 'zebra.txt', 'Restore');
  await expect(page.getByText('Restored “zebra.txt”')).toBeVisible();
  expect(String(await owner.read('/Private/Docs/zebra.txt'))).toBe('first');

  await page.goto('/search?q=zebra');
  const results = page.locator('.item');
  await expect(results).toHaveCount(2);
  await page.getByLabel('Location').selectOption('Shared with me / Docs');
  await expect(results).toHaveCount(1);

  await goTo(page, 'My files');
  await act(page, 'zebra notes.txt', 'Move');
  const dialog = page.getByRole('dialog');
  await button(dialog, 'Back').click();
  await expect(button(dialog, 'Docs')).toBeVisible();
  await checkScreen(page, 'shared-move');
  await button(dialog, 'Docs').click();
  await expect(dialog.locator('.access-preview').getByRole('status')).toBeVisible();
  await button(dialog, 'Move here').click();
  await expect
    .poll(() => owner.read('/Private/Docs/zebra notes.txt').then(String, () => ''))
    .toBe('mine');
});

test('grants inside a share end when the recipient leaves or the owner says so', async ({
  page,
  user,
  createUser,
  newPage,
}) => {
  const owner = await createUser({ name: 'Olga Owner' });
  await owner.putFiles({ 'Docs/a.txt': 'first', 'plan.txt': 'first' });
  const [docs, plan] = [await owner.item('/Docs'), await owner.item('/plan.txt')];
  const grant = (resource: string) =>
    owner.api('POST', `/sharing/${resource}/grants`, {
      recipients: [{ principal_id: user.id }],
      role: 'contributor',
    });
  await grant(`folder/${docs.id}`);
  await grant(`file/${plan.id}`);
  await user.signIn(page, '/shared');
  await item(page, 'Docs').getByRole('link').click();
  await act(page, 'a.txt', 'Move');
  const picker = page.getByRole('dialog');
  await button(picker, 'Back').click();
  await expect(picker).toContainText('cannot move to another team folder');
  await expect(button(picker, 'Docs')).toBeVisible();
  await expect(button(picker, 'My files')).toHaveCount(0);
  await button(picker, 'Cancel').click();
  await goTo(page, 'Shared with me');
  await act(page, 'plan.txt', 'Remove from my list');
  await expectNames(page, ['Docs']);
  expect(String(await owner.read('/plan.txt'))).toBe('first');

  await grant(`share/${docs.share_id}`);
  const other = await newPage();
  await owner.signIn(other, `/files/${docs.share_id}`);
  const sharing = await forms.openSharing(other);
  const inside = sharing.getByRole('region', { name: 'Shared inside' });
  await expect(inside).toContainText('/Docs · Can edit');
  await forms.choose(sharing, user.name, 'Remove');
  await forms.submit(forms.dialog(other, /^Remove .*\?$/), 'Remove');
  const question = forms.dialog(other, 'still has access');
  await expect(question).toContainText('/Docs');
  await checkScreen(other, 'grants-inside');
  await forms.submit(question, 'Remove this access too');
  await expect(inside).toHaveCount(0);
  expect(await user.api('GET', '/users/me/shared-items')).toMatchObject({ total: 0 });
});

test('a reader gives two folders of one name their own names', async ({
  page,
  user,
  createUser,
  consoleErrors,
}) => {
  const owner = await createUser({ name: 'Olga Owner' });
  await owner.putFiles({ 'Acme/Invoices/a.txt': 'a', 'Birch/Invoices/b.txt': 'b' });
  for (const path of ['/Acme/Invoices', '/Birch/Invoices']) {
    const body = { recipients: [{ principal_id: user.id }], role: 'reader' };
    await owner.api('POST', `/sharing/folder/${(await owner.item(path)).id}/grants`, body);
  }
  await user.signIn(page, '/shared');
  const form = forms.dialog(page, 'Rename for me');
  await item(page, 'Invoices').first().click({ button: 'right' });
  await page.getByRole('menuitem', { name: 'Rename for me' }).click();
  await forms.submit(form, 'Save', { Name: 'Acme' });
  await expectNames(page, ['Acme', 'Invoices']);

  consoleErrors.allow(/422.*shared-items/);
  await act(page, 'Invoices', 'Rename for me');
  await forms.fill(form, { Name: 'acme' });
  await button(form, 'Save').click();
  await expect(form).toContainText(/another shared item/i);
  await checkScreen(page, 'own-name');
  await forms.submit(form, 'Save', { Name: 'Birch' });
  await item(page, 'Birch').getByRole('link').click();
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('Birch');
  expect(String(await owner.read('/Birch/Invoices/b.txt'))).toBe('b');
});
