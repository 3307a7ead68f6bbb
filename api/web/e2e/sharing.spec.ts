import type { Page } from '@playwright/test';

import { act } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, fill, openSharing, pick, row, submit } from './support/forms';
import type { Schemas } from './support/user';

const MARKUP = '<img src=x onerror=alert(1)>';
const ADD = 'Add people, groups or e-mail addresses';

const review = (page: Page, action: string) => submit(dialog(page, /\?$/), action);

test('members, invitations and the settings of a share', async ({ page, createUser, newPage }) => {
  const owner = await createUser({ name: 'Share Owner' });
  const member = await createUser({ name: 'Design Lead' });
  const guest = await createUser({ name: 'Invited Guest' });
  // Gains access when the share becomes public, so that change needs a review.
  await createUser({ name: 'Other Employee' });
  const share = await owner.createShare('Design');
  const memberships = async () => {
    const { members } = await owner.api<Schemas['MemberList']>(
      'GET',
      `/shares/${share.id}/members`,
    );
    return members.find(({ principal_id }) => principal_id === member.id);
  };
  await owner.signIn(page, `/files/${share.id}`);
  const sharing = await openSharing(page);

  await pick(sharing, ADD, member.name);
  await button(sharing, 'Share').press('Enter');
  await expect(sharing.getByLabel('Role of Design Lead')).toHaveValue('contributor');
  await fill(sharing, { 'Role of Design Lead': 'Can manage' });
  await expect.poll(memberships).toMatchObject({ role: 'admin' });
  await choose(sharing, member.name, 'Set end date');
  await submit(dialog(page, 'End date'), 'Save', { 'Last day of access': '2099-03-04' });
  await expect(sharing).toContainText('Access ends Mar 4, 2099');
  await choose(sharing, member.name, 'Remove');
  await review(page, 'Remove');
  await button(page, 'Undo').hover();
  await expect.poll(memberships).toBeUndefined();
  await button(page, 'Undo').click();
  await expect(sharing).toContainText('Access ends Mar 4, 2099');

  for (const email of [guest.email, 'mistake@example.com']) {
    const invitation = { email, role: 'contributor', message: MARKUP };
    await owner.api('POST', `/shares/${share.id}/invitations`, invitation);
  }
  await page.reload();
  await openSharing(page);
  await choose(sharing, 'mistake@example.com', 'Revoke');
  await expect(sharing).not.toContainText('mistake@example.com');
  await choose(sharing, guest.email, 'Send again');
  await expect(page.getByText('Renewed the invitation')).toBeVisible();
  await checkScreen(page, 'sharing-people');

  const guestPage = await newPage();
  await guest.signIn(guestPage, '/shares');
  const invitations = guestPage.getByRole('list', { name: 'Invitations' });
  await expect(invitations).toContainText('Share Owner invited you to “Design”');
  await expect(invitations).toContainText(MARKUP);
  await checkScreen(guestPage, 'sharing-invitation');
  await button(invitations, 'Accept').click();
  await expect(invitations).toBeHidden();
  await choose(guestPage, 'Design', 'Members');
  await expect(dialog(guestPage, 'Design')).toContainText('Ask Share Owner to share');
  await expect(dialog(guestPage, 'Design').getByRole('listitem')).toHaveCount(3);
  await expect(guestPage.getByRole('tab')).toHaveCount(0);

  await button(sharing, 'Advanced').click();
  await sharing.getByRole('tab', { name: 'Settings' }).click();
  await fill(sharing, { 'Everyone in the organization can read this folder': true });
  await review(page, 'Save');
  await expect
    .poll(() => owner.api('GET', `/shares/${share.id}`))
    .toMatchObject({ is_public: true });
  await page.reload();
  await openSharing(page, 'Permissions');
  await sharing.getByRole('tab', { name: 'Permissions' }).press('End');
  await fill(sharing, {
    Name: 'Design 2',
    'Keep trash (days)': '7',
    'File names': 'Any name, case-sensitive',
  });
  await checkScreen(page, 'sharing-settings');
  await button(sharing, 'Save').click();
  await expect
    .poll(() => owner.api('GET', `/shares/${share.id}`))
    .toMatchObject({
      name: 'Design 2',
      is_public: true,
      settings: { trash_retention_days: 7, name_policy: 'any' },
    });
  await page.keyboard.press('Escape');
  await expect(button(page, 'Share folder')).toBeFocused();
  // Other specs share this tenant, and would see a public share.
  await owner.api('PATCH', `/shares/${share.id}`, { is_public: false });
});

test('a folder is shared with a colleague and a guest, and others ask for access', async ({
  page,
  createUser,
  newPage,
  consoleErrors,
}) => {
  consoleErrors.allow(/404.*\/api\/v1\/folders\//);
  const owner = await createUser({ name: 'Offer Author' });
  const colleague = await createUser({ name: 'Sales Colleague' });
  const stranger = await createUser({ name: 'Curious Accountant' });
  await owner.putFiles({ 'Offers/spring.txt': 'prices', 'Private/notes.txt': 'mine' });
  await owner.signIn(page, `/files/${owner.shareId}`);
  await row(page, 'Offers').getByRole('checkbox').check();
  await expect(page.getByRole('button', { name: /^Share( folder)?$/ })).toHaveText(['Share']);
  await button(page, 'Share').click();
  const sharing = dialog(page, 'Share “Offers”');
  await pick(sharing, ADD, colleague.name);
  await pick(sharing, ADD, 'customer@example.net');
  await fill(sharing, { Role: 'Can edit', Message: MARKUP, 'Last day of access': '2099-03-04' });
  await checkScreen(page, 'sharing-add');
  await button(sharing, 'Share').click();
  const guest = sharing.getByRole('listitem').filter({ hasText: 'Guest' });
  await expect(guest).toContainText(/Access ends Mar 4, 2099 · Shared by Offer Author/);
  await expect(sharing.getByLabel('Role of Sales Colleague')).toHaveValue('contributor');
  // The node has no mail server.
  await expect(sharing.getByRole('textbox', { name: /customer@example.net/ })).toHaveValue(/^http/);
  const address = `${owner.node.url}/open/folder/${(await owner.item('/Offers')).id}`;
  await checkScreen(page, 'sharing-added');
  await page.keyboard.press('Escape');
  await expect(row(page, 'Offers').getByRole('img', { name: /^(Shared with|Guests)/ })).toHaveCount(
    2,
  );
  await expect(row(page, 'Private').getByRole('img', { name: /^(Shared|Guests)/ })).toHaveCount(0);
  await checkScreen(page, 'sharing-marks');

  const other = await newPage();
  await stranger.signIn(other, new URL(address).pathname);
  await expect(other.getByRole('main')).not.toContainText('Offers');
  await button(other, 'Ask for access').waitFor();
  await checkScreen(other, 'sharing-no-access');
  await button(other, 'Ask for access').click();
  await submit(dialog(other, 'Ask for access'), 'Send request', { Message: MARKUP });
  await page.goto(`${address}?share=1`);
  await expect(sharing.getByRole('region', { name: 'Requests for access' })).toContainText(MARKUP);
  await checkScreen(page, 'sharing-request');
  await button(sharing, 'Approve').click();
  await expect(sharing.getByLabel('Role of Curious Accountant')).toHaveValue('reader');
  await other.reload();
  await expect(row(other, 'spring.txt')).toBeVisible();
  await button(other, 'Ask to edit').click();
  await submit(dialog(other, 'Ask to edit'), 'Send request');
  await page.reload();
  await button(sharing, 'Decline').click();
  await expect(page.getByText('Declined the request of Curious Accountant')).toBeVisible();
});

test(
  'permission entries, inheritance, effective access and owner',
  { tag: '@quick' },
  async ({ page, createUser }) => {
    const owner = await createUser({ name: 'Finance Owner' });
    const clerk = await createUser({ name: 'Payroll Clerk' });
    const auditor = await createUser({ name: 'External Auditor' });
    const share = await owner.createShare('Finance');
    const membership = { principal_type: 'user', principal_id: clerk.id, role: 'contributor' };
    await owner.api('POST', `/shares/${share.id}/members`, membership);
    await owner.putFiles({ 'Payroll/2026/march.txt': 'figures' }, share.id);
    const [parent, folder] = [
      await owner.item('/Payroll', share.id),
      await owner.item('/Payroll/2026', share.id),
    ];
    await owner.api('POST', `/permissions/acl/folder/${parent.id}`, {
      principal_type: 'user',
      principal_id: clerk.id,
      ace_type: 'deny',
      permissions: ['DELETE'],
    });
    const permissionsOf = async ({ id }: { id: string }) => {
      const query = `resource_type=folder&resource_id=${folder.id}&principal_id=${id}`;
      return (await owner.api<Schemas['Effective']>('GET', `/permissions/effective?${query}`))
        .permissions;
    };
    await owner.signIn(page, `/files/${share.id}/${folder.id}`);
    const sharing = await openSharing(page);
    const openTab = (name: string) => sharing.getByRole('tab', { name }).click();

    await pick(sharing, ADD, auditor.name);
    await button(sharing, 'Share').click();
    await expect(sharing.getByLabel('Role of External Auditor')).toHaveValue('reader');
    await checkScreen(page, 'sharing-folder');

    await button(sharing, 'Advanced').click();
    await button(sharing, 'Add entry').click();
    const entry = dialog(page, 'Add entry');
    await pick(entry, 'User or group', clerk.name);
    await fill(entry, { Type: 'Deny', 'Applies to': 'This folder only', Read: false });
    await button(entry, 'Save').click();
    await expect(entry.getByRole('alert')).toHaveText('Select at least one permission.');
    await checkScreen(page, 'permissions-entry');
    await submit(entry, 'Save', { Write: true });
    await expect(sharing.getByRole('row').nth(1)).toContainText(/Deny.*Payroll Clerk.*Write.*None/);
    await expect(
      row(sharing, /Deny.*Delete/)
        .getByRole('cell')
        .nth(3),
    ).toHaveText('Payroll');
    await expect(row(sharing, /Allow.*Payroll Clerk/)).toContainText(
      /Can edit.*Team folder membership/,
    );
    await checkScreen(page, 'permissions');

    // A second entry of the same kind is merged into the first.
    await button(sharing, 'Add entry').click();
    await pick(entry, 'User or group', auditor.name);
    await submit(entry, 'Save', { Read: false, Create: true });
    expect(await permissionsOf(auditor)).toEqual(['READ', 'CREATE']);
    await choose(sharing, 'Allow External Auditor', 'Edit');
    await submit(dialog(page, 'Edit entry'), 'Save', { 'Applies to': 'Subfolders and files only' });
    await expect(row(sharing, auditor.name)).toHaveText([/Subfolders and files only/]);
    await choose(sharing, 'Allow External Auditor', 'Remove');
    await review(page, 'Remove');
    await expect(row(sharing, auditor.name)).toHaveCount(0);

    await openTab('Effective access');
    await pick(sharing, 'Show access for', clerk.name);
    await expect(row(sharing, /^Read/)).toContainText(
      'AllowedTeam folder membership of Payroll Clerk',
    );
    await expect(row(sharing, /^Write/)).toContainText('Deny entry for Payroll Clerk on this item');
    await expect(row(sharing, /^Delete/)).toContainText(
      'Deny entry for Payroll Clerk on “Payroll”',
    );
    await expect(row(sharing, /^Share/)).toContainText('DeniedNo entry allows it');
    await checkScreen(page, 'permissions-effective');

    await openTab('Permissions');
    const inheritance = dialog(page, 'Restrict this folder');
    await button(sharing, 'Restrict this folder').click();
    await checkScreen(page, 'permissions-inheritance');
    await submit(inheritance, 'Restrict');
    expect(await permissionsOf(clerk)).toEqual([]);
    await button(sharing, 'Remove restriction').click();
    await review(page, 'Remove restriction');
    await button(sharing, 'Restrict this folder').click();
    await submit(inheritance, 'Restrict', { 'Everyone who has access now': true });
    await expect(row(sharing, 'None (copied)')).toHaveCount(3);
    expect(await permissionsOf(clerk)).toEqual(['READ', 'CREATE']);

    await button(sharing, 'Change owner').click();
    await pick(dialog(page, 'Change owner'), 'New owner', clerk.name);
    await submit(dialog(page, 'Change owner'), 'Change owner');
    await expect(sharing.getByText('Owner Payroll Clerk')).toBeVisible();
  },
);

test('a restriction that was carried over is explained and released', async ({
  page,
  createUser,
}) => {
  const owner = await createUser({ name: 'Board Secretary' });
  const share = await owner.createShare('Board');
  await owner.putFiles({ 'may.txt': 'first' }, share.id);
  const original = await owner.item('/may.txt', share.id);
  await owner.api('PUT', `/permissions/acl/file/${original.id}/inheritance`, {
    inherit_from_parent: false,
  });
  await owner.putFiles({ 'may.txt.bak': 'a', 'may.txt~': 'b', 'may 2.txt': 'c' }, share.id);
  await owner.signIn(page, `/files/${share.id}`);

  const sharing = await openSharing(page);
  const carried = sharing.getByRole('table', { name: 'Restrictions that were carried over' });
  await expect(carried.getByRole('checkbox')).toHaveCount(2);
  await checkScreen(page, 'carried-restrictions');
  await carried.getByRole('checkbox', { name: 'may.txt~' }).check();
  await button(sharing, 'Release…').click();
  await submit(dialog(page, 'Release 1 item?'), 'Release');
  await expect(carried.getByRole('checkbox')).toHaveCount(1);
  await page.keyboard.press('Escape');

  await act(page, 'may.txt.bak', 'Share');
  const file = dialog(page, /^Share “may.txt.bak/);
  await button(file, 'Advanced').click();
  await file.getByRole('tab', { name: 'Permissions' }).click();
  await expect(file).toContainText('Restrictions were carried over from “may.txt”');
  await checkScreen(page, 'permissions-origin');
  await button(file, 'Remove restriction').click();
  await expect(file).not.toContainText('carried over');
});
