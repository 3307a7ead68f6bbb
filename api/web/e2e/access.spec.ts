import { readFile } from 'node:fs/promises';

import { act, expectNames, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { button, dialog, openSharing, pick, row, submit } from './support/forms';

test('who has access, and who would gain it', { tag: '@quick' }, async ({ page, createUser }) => {
  const owner = await createUser({ name: 'Report Owner' });
  const partner = await createUser({ name: 'Project Partner' });
  const share = await owner.createShare('Projects');
  await owner.putFiles({ 'Shared/brief.txt': 'brief', 'salaries.txt': 'figures' }, share.id);
  const folder = await owner.item('/Shared', share.id);
  await owner.api('POST', '/external/links', {
    resource_type: 'folder',
    resource_id: folder.id,
    share_id: share.id,
    link_type: 'VIEW',
  });
  await owner.signIn(page, `/files/${share.id}/${folder.id}`);

  const sharing = await openSharing(page, 'Permissions');
  await button(sharing, 'Add entry').click();
  const entry = dialog(page, 'Add entry');
  await pick(entry, 'User or group', partner.name);
  const changes = page.getByRole('region', { name: 'Changes in access' });
  await expect(changes).toHaveText(/Project Partner.*Gains: Can view$/);
  await checkScreen(page, 'access-entry');
  await submit(entry, 'Save');

  await sharing.getByRole('tab', { name: 'Who has access' }).click();
  await expect(row(sharing, partner.name)).toContainText(/Can view.*Entry on Projects\/Shared/);
  await expect(row(sharing, 'Link: View only')).toContainText('by Report Owner');
  await checkScreen(page, 'access-report');
  const downloading = page.waitForEvent('download');
  await button(sharing, 'Export as CSV').click();
  expect(await readFile(await (await downloading).path(), 'utf8')).toContain(partner.email);

  await page.goto(`/files/${share.id}`);
  const review = dialog(page, /^(Move|Copy) .*\?$/);
  await item(page, 'salaries.txt').dragTo(item(page, 'Shared'));
  await expect(review).toContainText(/link to “Shared”.*Project Partner will be able to open/);
  await checkScreen(page, 'access-move');
  await submit(review, 'Cancel');
  expect(await owner.read('/salaries.txt', share.id)).toEqual(Buffer.from('figures'));
  await item(page, 'salaries.txt').dragTo(item(page, 'Shared'));
  await submit(review, 'Move here');
  await expectNames(page, ['Shared']);

  await page.goto('/account');
  await button(page, 'Access report').click();
  await expect(row(dialog(page, 'Your access'), 'Projects')).toContainText('Can manage');
  await checkScreen(page, 'access-user');
});

test('a copy or an undo asks before it lifts a restriction', async ({ page, user, createUser }) => {
  const reader = await createUser({ name: 'Team Reader' });
  const share = await user.createShare('Payroll');
  const member = { principal_type: 'user', principal_id: reader.id, role: 'reader' };
  await user.api('POST', `/shares/${share.id}/members`, member);
  const [pay] = await user.putFiles({ 'pay.txt': 'a', 'note.txt': 'b', 'HR/c.txt': 'c' }, share.id);
  const folder = await user.item('/HR', share.id);
  for (const target of [`file/${pay?.id}`, `folder/${folder.id}`])
    await user.api('PUT', `/permissions/acl/${target}/inheritance`, { inherit_from_parent: false });
  await user.signIn(page, `/files/${share.id}`);
  const review = dialog(page, /^(Move|Copy) .*\?$/);

  for (const name of ['pay.txt', 'HR']) {
    await act(page, name, 'Copy');
    await button(page, 'Copy here').click();
    await expect(review).toContainText(`Team Reader will be able to open “${name}”.`);
    await submit(review, 'Cancel');
  }
  await item(page, 'note.txt').dragTo(item(page, 'HR'));
  await submit(review, 'Move here');
  await button(page, 'Undo').click();
  await expect(review).toContainText('Team Reader will be able to open “note.txt”.');
  await submit(review, 'Cancel');
  await expectNames(page, ['HR', 'pay.txt']);
});
