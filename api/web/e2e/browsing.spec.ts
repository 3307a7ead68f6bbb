import { button, choose, expectNames, expectUploads, goTo, item, writeTree } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';

test('Back returns to the same place, and a phone shows the folder’s name', async ({
  page,
  user,
}) => {
  const deep = 'Folder 85/Office of the director/Contracts and agreements';
  const files = Array.from({ length: 120 }, (_, at) => [`Folder ${at + 1}/a.bin`, 'x'] as const);
  await user.putFiles({ ...Object.fromEntries(files), [`${deep}/a.bin`]: 'x' });
  await user.signIn(page);
  const grid = page.getByRole('grid');
  await grid.evaluate((list) => (list.scrollTop = 3500));
  await item(page, 'Folder 85').getByRole('link').click();
  await expectNames(page, ['Office of the director', 'a.bin']);
  await page.goBack();
  await expect(item(page, 'Folder 85')).toHaveAttribute('aria-selected', 'true');
  await expect(grid).toHaveJSProperty('scrollTop', 3500);
  await page.goForward();
  await expectNames(page, ['Office of the director', 'a.bin']);
  await goTo(page, 'My files');
  await expect(item(page, 'Folder 1')).toBeInViewport();

  await page.setViewportSize({ width: 390, height: 800 });
  const { id } = await user.item(`/${deep}`);
  await page.goto(`/files/${user.shareId}/${id}`);
  const heading = page.getByRole('heading', { name: 'Contracts and agreements' });
  const clipped = await heading.evaluate((it) => [
    it.scrollWidth - it.clientWidth,
    it.scrollHeight - it.clientHeight,
  ]);
  expect(Math.max(...clipped)).toBeLessThan(5);
  await checkScreen(page, 'breadcrumbs');
  await page.getByRole('link', { name: 'Office of the director' }).click();
  await expectNames(page, ['Contracts and agreements']);
});

test('a chosen folder arrives without its system files', async ({ page, user }, info) => {
  const paths = ['plan.txt', '.DS_Store', '~$plan.docx', 'Photos/Thumbs.db'];
  await writeTree(info.outputPath('Trip'), Object.fromEntries(paths.map((path) => [path, 'x'])));
  await user.signIn(page);
  await button(page, 'Upload').click();
  const chooser = page.waitForEvent('filechooser');
  await choose(page, 'Upload a folder');
  await (await chooser).setFiles(info.outputPath('Trip'));
  await expect(page.getByText('leaves out empty folders')).toBeVisible();
  await page.getByText('Skipped 3 system files').hover();
  await expectUploads(page, '2 uploads finished');
  await expect(user.item('/Trip/.DS_Store')).rejects.toThrow('NOT_FOUND');
  expect(await user.item('/Trip/Photos')).toMatchObject({ type: 'folder' });
  await button(page, 'Upload anyway').click();
  await expectUploads(page, '3 uploads finished');
  expect(String(await user.read('/Trip/.DS_Store'))).toBe('x');
});

test('a suggested file is opened and becomes recent', async ({ page, user, createUser }) => {
  const owner = await createUser({ name: 'Share Owner' });
  const share = await owner.createShare('Finance');
  await owner.putFiles({ 'quarterly.txt': 'figures', 'other.txt': 'x' }, share.id);
  await owner.putFiles({ 'quarterly secret.txt': 'figures' });
  const grant = { recipients: [{ principal_id: user.id }], role: 'contributor' };
  await owner.api('POST', `/sharing/share/${share.id}/grants`, grant);
  await user.putFiles({ 'mine.txt': 'x' });
  await expect.poll(() => user.api('GET', '/search?q=quart')).toMatchObject({ total: 1 });
  await user.signIn(page, '/recent');
  await expectNames(page, ['mine.txt']);

  await page.getByRole('search').getByRole('combobox').fill('quart');
  const options = page.getByRole('listbox', { name: 'Suggestions' }).getByRole('option');
  await expect(options).toHaveText(['quarterly.txtFinance']);
  await page.keyboard.press('ArrowDown');
  await checkScreen(page, 'suggestions');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('region', { name: 'Preview' })).toContainText('figures');
  await page.keyboard.press('Escape');

  await goTo(page, 'Recent');
  await expectNames(page, ['quarterly.txt', 'mine.txt']);
  await page.getByRole('combobox', { name: 'Show' }).selectOption('Changed by others');
  await expectNames(page, ['other.txt', 'quarterly.txt']);
  await checkScreen(page, 'recent');

  const admin = await createUser({ role: 'tenant_admin' });
  const { id } = await owner.item('/quarterly secret.txt');
  const recent = await admin.api('GET', `/users/me/recent?by_others=true&include=${id}`);
  expect(JSON.stringify(recent)).not.toContain(id);
  const sharing = await owner.api<object>('GET', `/sharing/file/${id}`);
  expect(sharing).toMatchObject({ grants: [{ principal_id: owner.id, role: 'owner' }] });
});
