import { act, expectNames, goTo, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';

test('a member starts with team folders and recent work', async ({ page, user, createUser }) => {
  const owner = await createUser({ name: 'Olga Owner' });
  const names = ['Board', 'Design', 'Finance', 'Legal', 'Office', 'People', 'Press', 'Sales'];
  const ids = new Map<string, string>();
  for (const name of [...names, 'Support']) {
    const { id } = await owner.createShare(name);
    const grant = { recipients: [{ principal_id: user.id }], role: 'contributor' };
    await owner.api('POST', `/sharing/share/${id}/grants`, grant);
    ids.set(name, id);
  }
  await owner.putFiles({ 'secret.txt': 'x' }, (await owner.createShare('Private')).id);
  await owner.putFiles({ 'Acme/offer.txt': 'x' }, ids.get('Sales'));
  await user.putFiles({ 'mine.txt': 'x' });
  await user.signIn(page, '/');
  const folders = page.getByRole('region', { name: 'Team folders' });
  await expect(folders.getByRole('link')).toHaveText(['Show all 9', ...names]);
  await expectNames(page, ['mine.txt', 'offer.txt']);
  await expect(item(page, 'offer.txt')).toContainText(/Sales \/ Acme.*Olga Owner/);
  const sidebar = page.getByRole('navigation', { name: 'Main' });
  await expect(sidebar.locator('.nav-folder')).toHaveText(names.slice(0, 6));
  await checkScreen(page, 'home');

  await act(page, 'offer.txt', 'Show in folder');
  await expect(sidebar.locator('[aria-current]')).toHaveText(['Sales']);
  await goTo(page, 'Design');
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('Design');
  await goTo(page, 'My files');
  await expectNames(page, ['mine.txt']);
  await expect(sidebar.locator('[aria-current]')).toHaveText(['My files']);

  const favorite = { resource_type: 'share', resource_id: ids.get('Support') };
  await user.api('POST', '/users/me/favorites', favorite);
  await page.setViewportSize({ width: 390, height: 800 });
  await page.goto('/');
  await expect(folders.getByRole('listitem')).toHaveText(['Support', ...names.slice(0, 3)]);
  await checkScreen(page, 'home-390');
  await folders.getByRole('link', { name: 'Support' }).click();
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('Support');
});

test('a large upload leaves room, and a phone shows folders', async ({
  page,
  user,
  createUser,
}) => {
  const dan = await createUser({ name: 'Dan' });
  const { id } = await dan.createShare('Team');
  const grant = { recipients: [{ principal_id: user.id }], role: 'contributor' };
  await dan.api('POST', `/sharing/share/${id}/grants`, grant);
  await user.putFiles({ 'mine.txt': 'x' });
  const many = Array.from({ length: 40 }, (_, at) => [`Archive/${at}.txt`, 'x'] as const);
  await dan.putFiles(Object.fromEntries(many), id);
  await page.setViewportSize({ width: 390, height: 800 });
  await user.signIn(page, '/');
  await expect(page.locator('.item')).toHaveText([
    ...Array<RegExp>(3).fill(/Team \/ Archive.*Dan/),
    /mine\.txt.*My files/,
  ]);
  await checkScreen(page, 'home-large-upload');
});
