import { button, expectNames, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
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
      if (width < 760) await button(page, 'Open navigation').tap();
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
  await expectNames(page, ['offer.txt']);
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
