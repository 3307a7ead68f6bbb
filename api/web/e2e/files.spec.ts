import { readFile } from 'node:fs/promises';

import { act, button, choose, expectNames, goTo, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';

test(
  'browse, organize and undo with the mouse',
  { tag: ['@quick', '@axe'] },
  async ({ page, user }) => {
    await user.putFiles({
      'b10.txt': 'ten',
      'b2.txt': 'two, and longer',
      'Work/plan.md': '# Plan',
    });
    await user.signIn(page);
    await expectNames(page, ['Work', 'b2.txt', 'b10.txt']);
    await checkScreen(page, 'files');
    await button(page, 'Name').click();
    await expectNames(page, ['Work', 'b10.txt', 'b2.txt']);
    await button(page, 'Name').click();

    await item(page, 'b2.txt').dragTo(item(page, 'Work'));
    await expectNames(page, ['Work', 'b10.txt']);
    await button(page, 'Undo').click();
    await expectNames(page, ['Work', 'b2.txt', 'b10.txt']);

    await item(page, 'b2.txt').click({ button: 'right' });
    await checkScreen(page, 'context-menu');
    await choose(page, 'Copy');
    await page.getByRole('dialog').getByRole('button', { name: 'Work' }).click();
    await checkScreen(page, 'folder-picker');
    await button(page, 'Copy here').click();
    await expect(page.getByText('Copied “b2.txt” to “Work”.')).toBeVisible();

    await item(page, 'b10.txt').click({ modifiers: ['Shift'] });
    await expect(page.getByText('2 selected')).toBeVisible();
    const [zip] = await Promise.all([
      page.waitForEvent('download'),
      button(page, 'Download').click(),
    ]);
    expect(await readFile(await zip.path(), 'latin1')).toMatch(/^PK.*b10\.txt/s);
    await button(page, 'Clear selection').click();
    const [file] = await Promise.all([
      page.waitForEvent('download'),
      act(page, 'b10.txt', 'Download'),
    ]);
    expect([file.suggestedFilename(), await readFile(await file.path(), 'utf8')]).toEqual([
      'b10.txt',
      'ten',
    ]);

    await act(page, 'b10.txt', 'Add to favorites');
    // The reload below would cancel the request.
    await expect.poll(() => user.api('GET', '/users/me/favorites')).toMatchObject({ total: 1 });
    await page.getByRole('link', { name: 'Work' }).click();
    await expectNames(page, ['b2.txt', 'plan.md']);
    await page.reload();
    await user.putFiles({ 'Work/live.txt': 'from another client' });
    await expectNames(page, ['b2.txt', 'live.txt', 'plan.md']);
    await goTo(page, 'Favorites');
    await expectNames(page, ['b10.txt']);
    await checkScreen(page, 'favorites');
    await goTo(page, 'Recent');
    await act(page, 'live.txt', 'Show in folder');
    await expect(item(page, 'live.txt')).toHaveAttribute('aria-selected', 'true');
    await button(page, 'Show as grid').click();
    await checkScreen(page, 'grid');
  },
);

test(
  'the keyboard, the trash and a refused name',
  { tag: '@quick' },
  async ({ page, user, consoleErrors }) => {
    await user.putFiles({ 'a.txt': 'a', 'b.txt': 'b', 'Work/c.txt': 'c' });
    await user.signIn(page);
    const grid = page.getByRole('grid');
    const { keyboard } = page;
    await expect(grid).toBeFocused();
    await keyboard.press('End');
    await keyboard.press('F2');
    await expect(page.getByRole('textbox', { name: 'Name' })).toBeFocused();
    consoleErrors.allow(/422/);
    await keyboard.type('x:\n');
    await expect(page.getByRole('alert')).toContainText(':');
    await checkScreen(page, 'rename');
    await page.getByRole('textbox', { name: 'Name' }).fill('z.txt');
    await keyboard.press('Enter');
    await expectNames(page, ['Work', 'a.txt', 'z.txt']);
    await expect(grid).toBeFocused();

    await keyboard.press('Shift+F10');
    await expect(page.getByRole('menuitem', { name: 'Rename' })).toBeVisible();
    await keyboard.press('ArrowDown');
    await expect(page.getByRole('menu').locator('[data-highlighted]')).toHaveCount(1);
    await keyboard.press('Escape');
    await expect(grid).toBeFocused();
    for (const key of ['Control+x', 'Home', 'Enter']) await keyboard.press(key);
    await expectNames(page, ['c.txt']);
    await button(page, 'New folder').waitFor();
    await keyboard.press('Control+v');
    await expectNames(page, ['c.txt', 'z.txt']);
    await keyboard.press('Control+a');
    await expect(page.getByText('2 selected')).toBeVisible();
    await keyboard.press('Delete');
    await expect(page.getByText('Moved 2 items to the trash.')).toBeVisible();
    await checkScreen(page, 'empty-folder');
    await keyboard.press('Control+z');
    await expectNames(page, ['c.txt', 'z.txt']);
    await keyboard.press('Backspace');
    await expect(item(page, 'Work')).toHaveAttribute('aria-selected', 'true');
    await keyboard.press('Shift+ArrowDown');
    await expect(page.getByText('2 selected')).toBeVisible();
    await keyboard.press('Delete');
    await expect(page.getByText('Moved 2 items to the trash.')).toBeVisible();
    await keyboard.press('?');
    await expect(page.getByRole('dialog', { name: 'Keyboard shortcuts' })).toBeVisible();
    await keyboard.press('Escape');

    await goTo(page, 'Trash');
    await item(page, 'a.txt').click();
    await checkScreen(page, 'trash');
    await button(page, 'Restore').click();
    await expect(page.getByText('Restored “a.txt”.')).toBeVisible();
    await button(page, 'Empty trash').click();
    // What is deleted after the question stays in the trash.
    await page.getByRole('dialog').waitFor();
    const [late] = await user.putFiles({ 'late.txt': 'late' });
    await user.fetch('DELETE', `/files/${late?.id}`);
    await item(page, 'late.txt').waitFor();
    await button(page.getByRole('dialog'), 'Delete permanently').click();
    await expect(page.getByText('Permanently deleted 1 item.')).toBeVisible();
    await expect(page.locator('.item')).toHaveText([/late.txt/]);
    await goTo(page, 'My files');
    await expectNames(page, ['a.txt']);
  },
);

test('shares, items shared with a reader, and signing out', async ({ page, user, createUser }) => {
  const owner = await createUser({ name: 'Share Owner' });
  await owner.putFiles({ 'Private/Open/note.txt': 'note' });
  const { id } = await owner.item('/Private/Open');
  await owner.api('POST', `/permissions/acl/folder/${id}`, {
    principal_type: 'user',
    principal_id: user.id,
    permissions: ['READ'],
    ace_type: 'allow',
  });
  await user.signIn(page, '/shared');
  await expect(item(page, 'Open')).toContainText('Share Owner');
  await checkScreen(page, 'shared');
  await item(page, 'Open').dblclick();
  await expect(page.getByText('Read-only')).toBeVisible();
  await item(page, 'note.txt').click();
  await expect(button(page, 'Download')).toBeVisible();
  await expect(button(page, 'Delete')).toHaveCount(0);

  await goTo(page, 'Team folders');
  await button(page, 'New team folder').click();
  await page.getByRole('textbox', { name: 'Name' }).fill('Design');
  await button(page, 'Create').click();
  await button(page, 'New folder').click();
  await page.getByRole('textbox', { name: 'Name' }).fill('Drafts');
  await button(page, 'Create').click();
  await expectNames(page, ['Drafts']);
  await page.setViewportSize({ width: 390, height: 800 });
  await button(page, 'Menu').click();
  await checkScreen(page, 'drawer');
  await goTo(page, 'Team folders');
  await page.setViewportSize({ width: 1280, height: 800 });
  await expect(page.getByRole('row', { name: 'Design' })).toContainText('Owner');
  await checkScreen(page, 'shares');

  const [readable = '', receipts = ''] = await page.evaluate(() => {
    const { 'scaidrive::receipts': receipts, ...others } = { ...localStorage };
    return [document.cookie + JSON.stringify(others), String(receipts)];
  });
  expect(readable).not.toMatch(/scaidrive_(access|refresh)|eyJ|token/);
  // The receipt for a wipe looks like a token, but opens nothing.
  const [receipt] = Object.values(JSON.parse(receipts) as Record<string, string>);
  const headers = { Authorization: `Bearer ${receipt}` };
  expect((await fetch(`${user.node.url}/api/v1/users/me`, { headers })).status).toBe(401);
  await button(page, 'Account menu').click();
  await choose(page, 'Sign out');
  await expect(page.getByText('You are signed out')).toBeVisible();
  expect(await page.evaluate(() => document.cookie + JSON.stringify(localStorage))).toBe('{}');
  await checkScreen(page, 'signed-out');
  expect((await page.request.get('/api/v1/users/me')).status()).toBe(401);
});
