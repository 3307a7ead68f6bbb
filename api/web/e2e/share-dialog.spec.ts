import { act, button } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { dialog, openSharing, submit } from './support/forms';
import { createLink } from './support/links';

test.use({ permissions: ['clipboard-read', 'clipboard-write'] });

test('a file names the folder whose link opens it', async ({ page, user }) => {
  await user.putFiles({ 'Photos/May/a.txt': 'a' });
  await createLink(user, '/Photos', 'DOWNLOAD', { password: 'a long secret' });
  await user.signIn(page, `/files/${user.shareId}/${(await user.item('/Photos/May')).id}`);
  await act(page, 'a.txt', 'Share');
  const file = dialog(page, 'Share “a.txt”');
  await expect(file).toContainText('The link on “Photos” also opens this item.');
  await expect(file).not.toContainText('Only people who already have access');
  await checkScreen(page, 'share-link-above');
  await button(file, 'Share “Photos”').click();
  await expect(dialog(page, 'Share “Photos”')).toContainText('They need the password.');
});

test('a new link says that it lacks the earlier password', async ({ page, user }) => {
  await user.putFiles({ 'a.txt': 'a' });
  await createLink(user, '/a.txt', 'DOWNLOAD', { password: 'a long secret' });
  await user.signIn(page);
  await act(page, 'a.txt', 'Share');
  await page.getByRole('radio', { name: 'People with access' }).click();
  await expect(button(page, 'All links (1)')).toBeVisible();
  await expect(button(page.getByRole('dialog'), 'Copy link')).toBeEnabled();
  await page.getByRole('radio', { name: 'Anyone with the link' }).click();
  await expect(page.getByText('It does not have the password')).toBeVisible();
  await expect(button(page, 'Undo')).toBeHidden();
});

test('a restriction offers to keep a link that was just made', async ({ page, user }) => {
  const share = await user.createShare('Team');
  await user.putFiles({ 'Photos/a.txt': 'a' }, share.id);
  await user.signIn(page, `/files/${share.id}/${(await user.item('/Photos', share.id)).id}`);
  const sharing = await openSharing(page);
  await button(sharing, 'Restrict this folder').waitFor();
  await expect(sharing).not.toContainText('Restricting disables');
  await sharing.getByRole('radio', { name: 'Anyone with the link' }).click();
  await expect(sharing).toContainText('Restricting disables the links on and in this item');
  await button(sharing, 'Restrict this folder').click();
  await page.getByRole('checkbox', { name: /^Keep the link/ }).check();
  await submit(dialog(page, 'Restrict “Photos”?'), 'Restrict');
  await expect(sharing).toContainText('give no access here. Links on this item keep working.');
});

test('an owner is asked before she gives up her restricted folder', async ({ page, user }) => {
  const share = await user.createShare('Team');
  await user.putFiles({ 'Payroll/a.txt': 'a' }, share.id);
  const { id } = await user.item('/Payroll', share.id);
  const restriction = { inherit_from_parent: false, keep_caller: true };
  await user.api('PUT', `/permissions/acl/folder/${id}/inheritance?limit_owners=true`, restriction);
  await user.signIn(page, `/files/${share.id}`);
  const team = await openSharing(page);
  await team.getByRole('button', { name: /^Stop sharing/ }).click();
  const question = page.getByRole('dialog', { name: /^Remove/ });
  await expect(question).toContainText(/You .*Payroll/);
  await submit(question, 'Cancel');

  await page.goto(`/files/${share.id}/${id}`);
  const role = (await openSharing(page)).getByRole('combobox', { name: /Test User/ });
  await role.selectOption('reader');
  await submit(dialog(page, 'Lower your own role?'), 'Cancel');
  await expect(role).toHaveValue('admin');
  await role.selectOption('reader');
  await submit(dialog(page, 'Lower your own role?'), 'Lower my role');
  const mine = `/permissions/effective?resource_type=folder&resource_id=${id}`;
  expect(await user.api('GET', mine)).toMatchObject({ can_read: true, can_write: false });
});
