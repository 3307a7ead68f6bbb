import type { Locator, Page } from '@playwright/test';

import { act, expectNames, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, openSharing, pick, submit } from './support/forms';
import { createLink } from './support/links';
import type { Schemas, User } from './support/user';

const ADD = 'Add people, groups or e-mail addresses';
const GUESTS = 'Guests can open this.';
const HISTORY = 'earlier versions, comments and deleted items';

/** Runs a task, and checks the number of clicks that the page received meanwhile. */
async function withinThreeClicks(page: Page, task: string, steps: () => Promise<void>) {
  const counter = await page.evaluateHandle(() => {
    const counted = { clicks: 0 };
    addEventListener('pointerdown', () => counted.clicks++, true);
    return counted;
  });
  await test.step(task, steps);
  const { clicks } = await counter.jsonValue();
  console.log(`${task}: ${clicks} clicks`);
  expect(clicks, task).toBeGreaterThan(0);
  expect(clicks, task).toBeLessThanOrEqual(3);
}

const person = (sharing: Locator, name: string) =>
  sharing
    .getByRole('region', { name: 'People with access' })
    .getByRole('listitem')
    .filter({ hasText: name });

const grant = (owner: User, resource: string, email: string) =>
  owner.api('POST', `/sharing/${resource}/grants`, {
    recipients: [{ email }],
    role: 'contributor',
  });

async function createTeam(owner: User, member: User) {
  const share = await owner.createShare('Sales');
  await grant(owner, `share/${share.id}`, member.email);
  const [quote] = await owner.putFiles(
    { 'Acme/quote.txt': 'price', 'costs.txt': 'ours' },
    share.id,
  );
  const folder = await owner.item('/Acme', share.id);
  const query = `resource_type=folder&resource_id=${folder.id}&principal_id=${member.id}`;
  const memberAccess = async () =>
    (await owner.api<Schemas['Effective']>('GET', `/permissions/effective?${query}`)).permissions;
  return { share, folder, quote, memberAccess, url: `/files/${share.id}/${folder.id}` };
}

for (const width of [1280, 390]) {
  test(`share, restrict and undo a guest's deletion at ${width} pixels`, async ({
    page,
    node,
    user,
    createUser,
  }) => {
    const owner = await createUser({ name: 'Olga Owner' });
    const colleague = await createUser({ name: `Carl Colleague ${width}` });
    const guest = `eve${width}@example.net`;
    const { share, quote, memberAccess, url } = await createTeam(owner, user);
    await page.setViewportSize({ width, height: 800 });
    await owner.signIn(page, url);
    const sharing = dialog(page, 'Share “Acme”');

    await withinThreeClicks(page, 'share with a colleague and an outsider', async () => {
      await button(page, 'Share folder').click();
      await expect(sharing.getByRole('combobox', { name: ADD })).toBeFocused();
      await pick(sharing, ADD, colleague.name);
      await pick(sharing, ADD, guest);
      await expect(sharing.getByLabel(`Include ${HISTORY}`)).not.toBeChecked();
      await expect(sharing.getByRole('tab')).toHaveCount(0);
      await checkScreen(page, `outsiders-add-${width}`);
      await button(sharing, 'Share').click();
      await expect(person(sharing, colleague.name)).toBeVisible();
      await expect(person(sharing, guest)).not.toContainText(HISTORY);
    });
    await sharing.getByLabel(`Role of ${guest}`).selectOption('contributor');
    await submit(sharing, 'Close');
    await expect(page.getByRole('note')).toHaveText(GUESTS);
    await checkScreen(page, `outsiders-folder-${width}`);

    await withinThreeClicks(page, 'restrict a folder', async () => {
      await button(page, 'Share folder').click();
      await button(sharing, 'Restrict this folder').click();
    });
    await expect(button(sharing, 'Remove restriction')).toBeVisible();
    expect(await memberAccess()).toEqual([]);
    await checkScreen(page, `outsiders-restricted-${width}`);
    await submit(sharing, 'Close');

    const headers = { Authorization: `Bearer ${await node.command(['token', '--user', guest])}` };
    for (const path of [`files/${quote?.id}`, `trash/file/${quote?.id}`])
      expect((await fetch(`${node.url}/api/v1/${path}`, { method: 'DELETE', headers })).ok).toBe(
        true,
      );
    await expectNames(page, []);
    await withinThreeClicks(page, 'undo a permanent deletion', async () => {
      if (width < 760) await button(page, 'Menu').click();
      await page.getByRole('link', { name: 'Trash' }).click();
      await expect(item(page, 'quote.txt')).toContainText(`Permanently deleted by ${guest}`);
      await checkScreen(page, `outsiders-trash-${width}`);
      await button(page, 'Restore quote.txt').click();
      await expect(page.getByText('Restored “quote.txt”')).toBeVisible();
    });
    expect(String(await owner.read('/Acme/quote.txt', share.id))).toBe('price');

    await expect(page.getByText('Access that was not restored')).toBeHidden();
    const costs = await owner.item('/costs.txt', share.id);
    await grant(owner, `file/${costs.id}`, guest);
    await user.api('DELETE', `/files/${costs.id}?permanent=true`);
    await page.reload();
    await button(page, 'Restore costs.txt').click();
    const lost = page.getByRole('table', { name: 'Access that was not restored: 1' });
    await expect(lost.getByRole('row', { name: '/costs.txt' })).toContainText(guest);
    await checkScreen(page, `outsiders-lost-access-${width}`);
  });
}

test('a contributor sees who reads a folder, and what a deletion does', async ({
  page,
  user,
  createUser,
}) => {
  const owner = await createUser();
  const { share, folder, url } = await createTeam(owner, user);
  await grant(owner, `folder/${folder.id}`, 'client@example.net');
  const link = { resource_type: 'folder', resource_id: folder.id, share_id: share.id };
  await owner.api('POST', '/external/links', { ...link, link_type: 'VIEW' });
  const readers = `${GUESTS} Anyone with the link can open this.`;
  await user.signIn(page, url);
  await expect(page.getByRole('note')).toHaveText(readers);
  await expect(item(page, 'quote.txt').getByRole('img', { name: /can open/ })).toHaveCount(2);
  await act(page, 'quote.txt', 'Details');
  await page.getByRole('tab', { name: 'Comments' }).click();
  await expect(page.locator('.composer')).toContainText('Guests can read new comments.');
  await checkScreen(page, 'outsiders-comment');

  await page.goto(`/files/${share.id}`);
  const question = page.getByRole('dialog');
  const dataTransfer = await page.evaluateHandle(() => new DataTransfer());
  await item(page, 'costs.txt').dispatchEvent('dragstart', { dataTransfer });
  await item(page, 'Acme').dispatchEvent('drop', { dataTransfer, ctrlKey: true });
  await expect(question).toContainText(/The guests of “Acme” will.*link to “Acme” will/);
  await expect(button(question, 'Copy here')).toBeVisible();
  await submit(question, 'Cancel');
  const { x = 0, y = 0 } = (await item(page, 'Acme').boundingBox()) ?? {};
  const session = await page.context().newCDPSession(page);
  const data = { items: [], files: [test.info().file], dragOperationsMask: 1 };
  for (const type of ['dragEnter', 'dragOver', 'drop'] as const)
    await session.send('Input.dispatchDragEvent', { type, x: x + 200, y: y + 20, data });
  await expect(question).toContainText(/The guests of “Acme” will.*link to “Acme” will/);
  await checkScreen(page, 'outsiders-upload');
  await submit(question, 'Cancel');

  await user.putFiles({ 'draft.txt': 'mine' });
  await page.goto('/files');
  await act(page, 'draft.txt', 'Move');
  for (const step of ['Back', 'Sales', 'Acme']) await button(question, step).click();
  await expect(question).toContainText(
    'The guests of “Acme” will be able to open “draft.txt”. Anyone with the link can open this.',
  );
  await expect(question).toContainText('Its members will also see earlier versions.');
  await checkScreen(page, 'outsiders-move');

  await user.fetch('DELETE', `/files/${(await user.item('/costs.txt', share.id)).id}`);
  await page.goto(`/trash?share=${share.id}`);
  await act(page, 'costs.txt', 'Delete permanently');
  await expect(question).toContainText('The team folder’s owner and managers normally can');
});

test('a warning names the guests whom a contributor may know', async ({
  page,
  user,
  createUser,
}) => {
  const owner = await createUser({ name: 'Olga Owner' });
  const { share, folder } = await createTeam(owner, user);
  await grant(owner, `share/${share.id}`, 'gus@example.net');
  await grant(owner, `folder/${folder.id}`, 'hidden@example.net');
  await user.putFiles({ 'Notes.md': 'mine' });
  const warning = (subject: string) =>
    new RegExp(
      `gus\\S* \\(guest\\) and any other guests of “Acme” will be able to open “${subject}`,
    );
  const question = page.getByRole('dialog');
  await user.signIn(page);
  await act(page, 'Notes.md', 'Move');
  for (const step of ['Back', 'Sales', 'Acme']) await button(question, step).click();
  await expect(question).toContainText(warning('Notes.md'));
  await expect(question).toContainText(/Olga Owner.* and anyone else with access to “Acme” will/);
  await expect(question).not.toContainText('hidden');
  await checkScreen(page, 'outsiders-named');

  await page.goto(`/files/${share.id}`);
  const { x = 0, y = 0 } = (await item(page, 'Acme').boundingBox()) ?? {};
  const session = await page.context().newCDPSession(page);
  const data = { items: [], files: [test.info().file], dragOperationsMask: 1 };
  for (const type of ['dragEnter', 'dragOver', 'drop'] as const)
    await session.send('Input.dispatchDragEvent', { type, x: x + 200, y: y + 20, data });
  await expect(question).toContainText(warning('outsiders.spec.ts'));
});

test('a person has one row, with the effective role and the history', async ({
  page,
  user,
  createUser,
}) => {
  const member = await createUser({ name: 'Mia Member' });
  const { memberAccess, url } = await createTeam(user, member);
  const guest = 'historian@example.net';
  await user.signIn(page, url);
  const sharing = await openSharing(page);
  await pick(sharing, ADD, member.name);
  await pick(sharing, ADD, guest);
  await sharing.getByLabel(`Include ${HISTORY}`).check();
  await button(sharing, 'Share').click();
  await expect(person(sharing, guest)).toContainText(HISTORY);
  await expect(person(sharing, member.name)).toHaveText([/The role “Can view” has no effect/]);
  await expect(sharing.getByLabel('Role of Mia Member')).toHaveValue('contributor');
  await checkScreen(page, 'outsiders-role');
  await choose(sharing, guest, 'Hide earlier history');
  await expect(person(sharing, guest)).not.toContainText(HISTORY);
  await button(sharing, 'Restrict to “Can view”').click();
  await submit(dialog(page, 'Restrict this folder'), 'Restrict');
  await expect(sharing.getByLabel('Role of Mia Member')).toHaveValue('reader');
  expect(await memberAccess()).toEqual(['READ']);
});

test('Copy link creates no link that is more open', async ({ page, context, user }) => {
  await user.putFiles({ 'Acme/quote.txt': 'price' });
  const url = await createLink(user, 'Acme', 'VIEW', { allowed_ips: ['192.0.2.0/24'] });
  await context.grantPermissions(['clipboard-read', 'clipboard-write']);
  await user.signIn(page, `/files/${user.shareId}/${(await user.item('Acme')).id}`);
  const sharing = await openSharing(page);
  await button(sharing, 'Copy link').click();
  await expect(page.getByText('Link copied. It works only for 192.0.2.0/24.')).toBeVisible();
  expect(await page.evaluate(() => navigator.clipboard.readText())).toBe(url);
  await checkScreen(page, 'outsiders-link');
  await submit(sharing, 'Close');
  await act(page, 'quote.txt', 'Copy link');
  await expect(page.getByText('Link copied. Only people who already have access')).toBeVisible();
  expect(await user.api('GET', '/external/links')).toMatchObject({ total: 1 });

  await user.putFiles({ 'Inbox/application.txt': 'private' });
  await createLink(user, 'Inbox', 'UPLOAD');
  await page.goto(`/files/${user.shareId}`);
  await act(page, 'Inbox', 'Copy link');
  await expect(page.getByText('Link copied. Only people who already have access')).toBeVisible();
  expect(await user.api('GET', '/external/links')).toMatchObject({ total: 2 });
});

test('the owner takes access to a folder that a member closed', async ({
  page,
  user,
  createUser,
}) => {
  const owner = await createUser({ name: 'Olga Owner' });
  const { share } = await createTeam(owner, user);
  await user.putFiles({ 'Closed/plan.txt': 'plan' }, share.id);
  const acl = `/permissions/acl/folder/${(await user.item('/Closed', share.id)).id}`;
  await user.api('PUT', `${acl}/inheritance`, {
    inherit_from_parent: false,
    copy_inherited: false,
    keep_caller: true,
  });
  await user.api('POST', acl, {
    principal_type: 'user',
    principal_id: owner.id,
    ace_type: 'deny',
    permissions: ['READ'],
  });
  await owner.signIn(page, `/files/${share.id}`);
  const inside = (await openSharing(page)).getByRole('region', { name: 'Shared inside' });
  await expect(inside).toContainText('Restricted folder');
  await button(inside, 'Take access').click();
  await submit(
    page.getByRole('dialog').filter({ hasText: 'deny entries that keep' }).last(),
    'Take access',
  );
  await expect(inside).toContainText('/Closed · Can manage');
  await expect(inside).not.toContainText('Restricted folder');
});

test('restricting a folder hides it from a link above it', async ({ page, user }) => {
  await user.putFiles({ 'Acme/sub/quote.txt': 'price' });
  const url = await createLink(user, '/Acme', 'DOWNLOAD');
  await user.signIn(page, `/files/${user.shareId}/${(await user.item('/Acme/sub')).id}`);
  const sharing = await openSharing(page);
  await expect(sharing).toContainText('A link on a folder above leaves it out');
  const content = `${url}/content?path=/sub/quote.txt`;
  expect((await page.request.get(content)).status()).toBe(200);
  await button(sharing, 'Restrict this folder').click();
  await button(sharing, 'Remove restriction').waitFor();
  expect((await page.request.get(content)).status()).toBe(404);
});
