import { act, button, expectNames, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { createLink } from './support/links';
import { applyToAll, DELETION, numberedFiles } from './support/tree';
import type { User } from './support/user';

/** Leaves a file in the trash of "My files", of "Sales" and of "Board", which `user` only reads. */
async function fillTrash(user: User, owner: User) {
  const [sales, board] = [await owner.createShare('Sales'), await owner.createShare('Board')];
  const recipients = [{ principal_id: user.id }];
  await owner.api('POST', `/sharing/share/${sales.id}/grants`, { recipients, role: 'contributor' });
  await owner.api('POST', `/sharing/share/${board.id}/grants`, { recipients, role: 'reader' });
  for (const [author, path, shareId] of [
    [owner, 'minutes.txt', board.id],
    [user, 'mine.txt', user.shareId],
    [user, 'Acme/offer.txt', sales.id],
  ] as const) {
    const [file] = await author.putFiles({ [path]: 'text' }, shareId);
    await author.api('DELETE', `/files/${file?.id}`);
  }
  return { sales, board };
}

for (const width of [1366, 390]) {
  test.describe(`at ${width} pixels`, () => {
    test.use({ viewport: { width, height: 800 }, hasTouch: width < 760 });
    test('a team folder’s file is restored in three clicks', async ({ page, user, createUser }) => {
      const { sales } = await fillTrash(user, await createUser());
      await user.signIn(page);
      const counter = await page.evaluateHandle(() => {
        const counted = { clicks: 0 };
        addEventListener('pointerdown', () => counted.clicks++, true);
        return counted;
      });
      const press = width < 760 ? 'tap' : 'click';
      if (width < 760) await button(page, 'Menu').tap();
      await page.getByRole('link', { name: 'Trash' })[press]();
      const location = item(page, 'offer.txt').getByText('Sales / Acme');
      await expect(location.filter({ visible: true })).toHaveCount(1);
      await checkScreen(page, `trash-all-${width}`);
      await button(page, 'Restore offer.txt')[press]();
      await expect(page.getByText('Restored “offer.txt”')).toBeVisible();
      const { clicks } = await counter.jsonValue();
      console.log(`Restore a file at ${width} pixels: ${clicks} clicks`);
      expect(clicks).toBeLessThanOrEqual(3);
      expect(String(await user.read('/Acme/offer.txt', sales.id))).toBe('text');
    });
  });
}

test('the trash is filtered, and emptied where the user may', async ({
  page,
  user,
  createUser,
}) => {
  const owner = await createUser();
  const { sales, board } = await fillTrash(user, owner);
  await user.signIn(page, `/trash?share=${sales.id}`);
  await expect(page.locator('.item')).toHaveText([/offer.txt/]);
  await page.getByRole('combobox', { name: 'Location' }).selectOption('Everywhere');
  await expect(item(page, 'mine.txt')).toContainText('My files');
  await button(page, 'Empty trash').click();
  const question = page.getByRole('dialog');
  await expect(question).toContainText('This deletes 2 items');
  await expect(question.getByText('This empties the trash of')).toHaveText(/: My files, Sales$/);
  await button(question, 'Delete permanently').click();
  await expect(page.getByText('Permanently deleted 2 items.')).toBeVisible();
  await expect(button(page, 'Empty trash')).toHaveCount(0);
  expect(await owner.api('GET', `/trash?share_id=${board.id}`)).toMatchObject({ total: 1 });
});

test('a large trash is paged, searched and opened', async ({ page, user }) => {
  const files = await user.putFiles({ ...numberedFiles(250), 'Old/Deep/budget.txt': 'x' });
  await user.api('DELETE', `/folders/${(await user.item('/Old')).id}`);
  await applyToAll(user, files.slice(0, 250), DELETION);
  const pages: string[] = [];
  page.on('request', (request) => /v1\/trash/.test(request.url()) && pages.push(request.url()));
  await user.signIn(page, '/trash');
  await expect(page.locator('.item').first()).toContainText(/Kept until \w+ \d+, \d{4}/);
  expect(pages.filter((url) => /cursor|offset/.test(url))).toEqual([]);
  await expect(async () => {
    await page.getByRole('grid').press('End');
    await expect(item(page, 'Old')).toBeVisible({ timeout: 1000 });
  }).toPass();
  await page.getByRole('searchbox', { name: 'Find by name or path' }).fill('deep/BUD');
  await expect(page.locator('.item')).toHaveText([/budget.txt/]);
  await page.getByRole('searchbox', { name: 'Find by name or path' }).fill('old');
  await page.getByRole('link', { name: 'Old', exact: true }).click();
  await page.getByRole('link', { name: 'Deep' }).click();
  await expect(page.getByRole('heading', { name: '“Deep” in the trash' })).toBeVisible();
  await checkScreen(page, 'trash-folder');
  await button(page, 'Restore budget.txt').click();
  await expect(page.getByText('Restored “budget.txt”')).toBeVisible();
  expect(String(await user.read('/Old/Deep/budget.txt'))).toBe('x');
});

test('a link to a deleted file leads to it in the trash', async ({ page, user, consoleErrors }) => {
  consoleErrors.allow(/410/);
  const [file, other] = await user.putFiles({ 'plan.txt': 'x', 'other.txt': 'y' });
  for (const deleted of [file, other]) await user.api('DELETE', `/files/${deleted?.id}`);
  await user.signIn(page, `/open/file/${file?.id}`);
  await page.getByRole('link', { name: 'Show in trash' }).click();
  await expect(page.locator('.item')).toHaveText([/plan.txt/]);
});

test('a refused deletion says that the folder has a restricted item', async ({
  page,
  user,
  createUser,
}) => {
  const owner = await createUser();
  const { id } = await owner.createShare('Team');
  const grant = { recipients: [{ principal_id: user.id }], role: 'contributor' };
  await owner.api('POST', `/sharing/share/${id}/grants`, grant);
  await owner.putFiles({ 'Staff/Pay/may.txt': 'x', 'Rules/a.txt': 'x' }, id);
  const deny = async (path: string, permissions: string[]) =>
    owner.api('POST', `/permissions/acl/folder/${(await owner.item(path, id)).id}`, {
      principal_type: 'user',
      principal_id: user.id,
      permissions,
      ace_type: 'deny',
    });
  await deny('/Staff/Pay', ['READ', 'DELETE']);
  await user.signIn(page, `/files/${id}`);
  await act(page, 'Staff', 'Delete');
  await expect(page.getByText(/“Staff”. It contains items that you cannot delete.$/)).toBeVisible();
  await expectNames(page, ['Rules', 'Staff']);

  // The right to delete the folder itself ends while the request is under way.
  await page.route(/\/bulk$/, async (route) => {
    await deny('/Rules', ['DELETE']);
    await route.continue();
  });
  await act(page, 'Rules', 'Delete');
  await expect(page.getByText(/“Rules”. You do not have permission to do this. Ask/)).toBeVisible();
});

test('a member learns whose items Empty trash includes', async ({ page, user, createUser }) => {
  const dan = await createUser({ name: 'Dan' });
  const { id } = await dan.createShare('Team');
  const grant = { recipients: [{ principal_id: user.id }], role: 'contributor' };
  await dan.api('POST', `/sharing/share/${id}/grants`, grant);
  const [plan] = await dan.putFiles({ 'plan.txt': 'x' }, id);
  const [mine] = await user.putFiles({ 'mine.txt': 'x' });
  await dan.fetch('DELETE', `/files/${plan?.id}`);
  await user.fetch('DELETE', `/files/${mine?.id}`);
  await page.setViewportSize({ width: 390, height: 800 });
  await user.signIn(page, '/trash');
  await expect(page.locator('.item', { hasText: 'plan.txt' })).toContainText('· Dan · Team');
  await button(page, 'Empty trash').click();
  const question = page.getByRole('dialog');
  await expect(question).toContainText('In Team, the owner and managers normally can');
  await expect(question).toContainText('This includes 1 item that other people deleted.');
});

test('a restored file is not open to the link of its deleted folder', async ({ user }) => {
  const [file] = await user.putFiles({ 'Offers/spring.txt': 'x', 'Offers/old.txt': 'y' });
  const url = await createLink(user, '/Offers', 'DOWNLOAD');
  const read = async () => (await fetch(url)).text();
  expect(await read()).toContain('spring.txt');
  await user.api('DELETE', `/folders/${(await user.item('/Offers')).id}`);
  await user.api('POST', '/bulk', { action: 'restore', items: [{ id: file?.id }] });
  expect((await user.item('/Offers/spring.txt')).id).toBe(file?.id);
  expect(await read()).not.toContain('spring.txt');
});
