import { checkScreen, expect, test } from './support/fixtures';
import { button, openSharing } from './support/forms';
import type { User } from './support/user';

const LIMITED = 'Owning an item here does not allow changing its permissions';
const UNLIMITED = 'Members can still change who has access';

/** Bob, who can edit in Ann's team folder, has created `/HR` and a file in it. */
async function createTeam(ann: User, bob: User) {
  const share = await ann.createShare('Sales');
  const recipients = [{ email: bob.email }];
  await ann.api('POST', `/sharing/share/${share.id}/grants`, { recipients, role: 'contributor' });
  await bob.putFiles({ 'HR/letter.txt': 'draft' }, share.id);
  const folder = await ann.item('/HR', share.id);
  const file = await ann.item('/HR/letter.txt', share.id);
  const acl = `/permissions/acl/folder/${folder.id}`;
  const retake = { principal_type: 'user', principal_id: bob.id, ace_type: 'allow' };
  return {
    url: `/files/${share.id}/${folder.id}`,
    turnInheritanceOff: () =>
      ann.api('PUT', `${acl}/inheritance?limit_owners=false`, { inherit_from_parent: false }),
    lift: () => bob.api('PUT', `${acl}/inheritance`, { inherit_from_parent: true }),
    retake: () =>
      bob.api('POST', `/permissions/acl/file/${file.id}`, { ...retake, permissions: ['READ'] }),
    readAcl: () => bob.api('GET', acl),
  };
}

test('a restriction keeps out the creator of the folder', async ({ page, user, createUser }) => {
  const team = await createTeam(user, await createUser());
  await user.signIn(page, team.url);
  const sharing = await openSharing(page);
  await button(sharing, 'Restrict this folder').click();
  await button(sharing, 'Remove restriction').waitFor();
  await expect(team.lift()).rejects.toThrow(/NOT_FOUND/);
  await expect(team.retake()).rejects.toThrow(/NOT_FOUND/);
  await button(page, 'Undo').click();
  await button(sharing, 'Restrict this folder').waitFor();
  await team.retake();
});

test('an earlier restriction says that owners keep their right, and can end it', async ({
  page,
  user,
  createUser,
}) => {
  const team = await createTeam(user, await createUser());
  await team.turnInheritanceOff();
  await team.readAcl();
  await user.signIn(page, team.url);
  const sharing = await openSharing(page);
  await expect(sharing).toContainText(UNLIMITED);
  await button(sharing, 'Advanced').click();
  await sharing.getByRole('tab', { name: 'Permissions' }).click();
  await button(sharing, 'End this right').waitFor();
  await checkScreen(page, 'owners-unlimited');
  await button(sharing, 'End this right').click();
  await expect(sharing).toContainText(LIMITED);
  await checkScreen(page, 'owners-limited');
  await expect(team.readAcl()).rejects.toThrow(/NOT_FOUND/);
});

test('an administrator who is no member sees the padlock', async ({ page, user, createUser }) => {
  const team = await createTeam(user, await createUser());
  await team.turnInheritanceOff();
  const admin = await createUser({ role: 'tenant_admin' });
  await admin.signIn(page, team.url);
  await expect(page.getByRole('img', { name: 'Restricted to selected people' })).toBeVisible();
});

test.describe('on a phone', () => {
  test.use({ viewport: { width: 390, height: 600 }, hasTouch: true, isMobile: true });

  test('a toast leaves the Close button of a sheet free', async ({ page, user, createUser }) => {
    const team = await createTeam(user, await createUser());
    await user.signIn(page, team.url);
    const sharing = await openSharing(page);
    await button(sharing, 'Restrict this folder').tap();
    await button(page, 'Undo').waitFor();
    const gap = async () => {
      const toast = await page.locator('.toast').boundingBox();
      const sheet = await sharing.boundingBox();
      return toast && sheet ? sheet.y - toast.y - toast.height : -1;
    };
    await expect.poll(gap).toBeGreaterThanOrEqual(0);
    await checkScreen(page, 'phone-toast-over-sheet');
    await button(sharing, 'Close').tap();
    await expect(sharing).toBeHidden();
    await expect(button(page, 'Undo')).toBeVisible();
  });
});
