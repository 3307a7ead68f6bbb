import type { Locator, Page } from '@playwright/test';

import { act, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { button, dialog, openSharing, pick, submit } from './support/forms';
import type { Schemas, User } from './support/user';

const ADD = 'Add people, groups or e-mail addresses';
const PADLOCK = { name: 'Restricted to selected people' };

test.use({ permissions: ['clipboard-read', 'clipboard-write'] });

const copied = (page: Page) => page.evaluate(() => navigator.clipboard.readText());

const grant = (owner: User, resource: string, email: string, role = 'contributor') =>
  owner.api('POST', `/sharing/${resource}/grants`, { recipients: [{ email }], role });

const restrict = (owner: User, resource: string) =>
  owner.api('PUT', `/permissions/acl/${resource}/inheritance`, { inherit_from_parent: false });

async function createTeam(ann: User, bob: User) {
  const share = await ann.createShare('Sales');
  await grant(ann, `share/${share.id}`, bob.email);
  await ann.putFiles({ 'Acme/quote.txt': 'price', 'Notes.md': 'notes' }, share.id);
  const folder = await ann.item('/Acme', share.id);
  const link = { resource_type: 'folder', resource_id: folder.id, share_id: share.id };
  return {
    share,
    folder,
    url: `/files/${share.id}`,
    createLink: () => ann.api('POST', '/external/links', { ...link, link_type: 'VIEW' }),
    links: async () =>
      (await ann.api<Schemas['LinkList']>('GET', `/external/links?share_id=${share.id}`)).links,
  };
}

test('Copy link leaves access as it is, for every role and kind of item', async ({
  page,
  node,
  createUser,
}) => {
  const [ann, bob, manager, viewer] = await Promise.all([1, 2, 3, 4].map(() => createUser()));
  const admin = await createUser({ role: 'tenant_admin' });
  if (!ann || !bob || !manager || !viewer) throw new Error('A user is missing.');
  const { share, url, links } = await createTeam(ann, bob);
  await grant(ann, `share/${share.id}`, manager.email, 'admin');
  await grant(ann, `share/${share.id}`, viewer.email, 'reader');
  await grant(ann, `share/${share.id}`, 'copier@example.net');
  await bob.putFiles({ 'Own/a.txt': 'a', 'own.txt': 'b' }, share.id);
  const addresses = new Map<string, string>();
  for (const name of ['Acme', 'Notes.md', 'Own', 'own.txt']) {
    const { id } = await ann.item(`/${name}`, share.id);
    addresses.set(name, `${name.includes('.') ? 'file' : 'folder'}/${id}`);
  }
  const access = () =>
    Promise.all(
      [...addresses.values(), `share/${share.id}`].map((one) => ann.api('GET', `/sharing/${one}`)),
    );
  const copyEach = async () => {
    for (const [name, address] of addresses) {
      await act(page, name, 'Copy link');
      await expect.poll(() => copied(page)).toBe(`${node.url}/open/${address}`);
    }
  };
  const before = await access();
  for (const user of [ann, manager, bob, viewer, admin]) {
    await page.goto('about:blank');
    await page.context().clearCookies();
    await user.signIn(page, url);
    const sharing = await openSharing(page);
    await button(sharing, 'Copy link').click();
    await expect.poll(() => copied(page)).toContain(share.id);
    await submit(sharing, 'Close');
    await copyEach();
  }
  const token = await node.command(['token', '--user', 'copier@example.net']);
  await page.route('**/api/v1/**', (route) => {
    const headers = { ...route.request().headers(), authorization: `Bearer ${token}` };
    return route.continue({ headers });
  });
  await page.reload();
  await expect(item(page, 'Acme')).toBeVisible();
  await expect(page.getByRole('link', { name: 'My files' })).toHaveCount(0);
  await copyEach();
  expect(await access()).toEqual(before);
  expect(await links()).toEqual([]);
});

for (const width of [1366, 390]) {
  test.describe(`at ${width} pixels`, () => {
    const hasTouch = width === 390;
    test.use({ viewport: { width, height: 800 }, hasTouch });

    test('sharing and restricting take three clicks from the listing', async ({
      page,
      createUser,
    }) => {
      const ann = await createUser({ name: 'Ann Lee' });
      const bob = await createUser({ name: 'Bob Ray' });
      const colleague = await createUser({ name: `Cy Fox ${width}` });
      const guest = `gus${width}@example.net`;
      const { folder, url, links } = await createTeam(ann, bob);
      const sharingOf = () => ann.api<Schemas['Sharing']>('GET', `/sharing/folder/${folder.id}`);
      await ann.signIn(page, url);
      const sharing = dialog(page, 'Share “Acme”');
      const press = (control: Locator) => (hasTouch ? control.tap() : control.click());
      const count = async (task: string, steps: () => Promise<void>) => {
        await page.goto(url);
        const counter = await page.evaluateHandle(() => {
          const counted = { clicks: 0 };
          addEventListener('pointerdown', () => counted.clicks++, true);
          return counted;
        });
        await press(button(page, 'Actions for Acme'));
        await press(page.getByRole('menuitem', { name: 'Share', exact: true }));
        await steps();
        expect(await counter.jsonValue(), task).toEqual({ clicks: 3 });
      };

      for (const name of [colleague.name, guest])
        await count(`share with ${name}`, async () => {
          await expect(sharing.getByRole('combobox', { name: ADD })).toBeFocused();
          await pick(sharing, ADD, name);
          await press(button(sharing, 'Share'));
          await expect(sharing.getByLabel(`Role of ${name}`)).toHaveValue('reader');
        });

      await count('share by link', async () => {
        await expect(sharing.getByRole('radio', { name: 'People with access' })).toBeChecked();
        await expect(sharing.getByRole('button', { name: /link|^Copy/i })).toHaveText([
          'Copy link',
        ]);
        await checkScreen(page, `share-dialog-${width}`);
        await press(sharing.getByRole('radio', { name: 'Anyone with the link' }));
        await expect(page.getByText('Link copied. Anyone with the link')).toBeVisible();
      });
      const content = `${await copied(page)}/content?path=/quote.txt`;
      expect(await (await fetch(content)).text()).toBe('price');
      await button(sharing, 'Link settings').waitFor();
      await checkScreen(page, `share-dialog-link-${width}`);
      await button(sharing, 'Link settings').click();
      await submit(dialog(page, 'Edit link'), 'Save', { 'Expires after': '2099-03-04' });
      await expect(sharing).toContainText('It expires on Mar');
      await sharing.getByRole('radio', { name: 'People with access' }).click();
      await expect.poll(async () => (await fetch(content)).ok).toBe(false);
      await button(page, 'Undo').click();
      await expect.poll(links).toMatchObject([{ status: 'active' }]);

      // With a link inside, a restriction first asks whether to keep it.
      for (const { id } of await links()) await ann.api('DELETE', `/external/links/${id}`);
      const before = await sharingOf();
      await count('restrict', async () => {
        await expect(sharing).toContainText('from the folders above for Bob Ray.');
        await press(button(sharing, 'Restrict this folder'));
        await expect(button(sharing, 'Remove restriction')).toBeVisible();
      });
      await expect(bob.api('GET', `/folders/${folder.id}`)).rejects.toThrow();
      await button(page, 'Undo').click();
      await expect.poll(sharingOf).toEqual(before);
    });
  });
}

test('a new team folder asks for members, who can edit', async ({ page, user, createUser }) => {
  const member = await createUser({ name: 'First Member' });
  await user.signIn(page, '/shares?new=1');
  const form = dialog(page, 'New team folder');
  await pick(form, 'Members', member.name);
  await checkScreen(page, 'new-team-folder');
  await submit(form, 'Create', { Name: 'Launch' });
  const sharing = await openSharing(page);
  await expect(sharing.getByLabel('Role', { exact: true })).toHaveValue('contributor');
  const role = sharing.getByLabel('Role of First Member');
  await expect(role.locator(':checked')).toHaveText('Can edit');
  await expect(role).toContainText(/Can view.*Can edit.*Can manage/);

  // A lower role needs no confirmation.
  await role.selectOption({ label: 'Can view' });
  await expect
    .poll(async () => (await member.api<Schemas['MyShares']>('GET', '/users/me/shares')).shares)
    .toContainEqual(expect.objectContaining({ name: 'Launch', role: 'reader' }));
});

test('a warning names people and items', async ({ page, node, user, createUser }) => {
  const ann = await createUser({ name: 'Ann Lee' });
  const { share, folder, url, createLink } = await createTeam(ann, user);
  const gus = 'gus@example.net';
  await grant(ann, `folder/${folder.id}`, gus);
  await createLink();
  await ann.signIn(page, url);
  await item(page, 'Notes.md').dragTo(item(page, 'Acme'));
  const move = dialog(page, 'Move “Notes.md” to “Acme”?');
  await expect(move.locator('.notice')).toHaveText([
    'Anyone with the link to “Acme” will be able to open “Notes.md”.',
    `${gus} (guest) will be able to open and edit “Notes.md”.`,
  ]);
  await checkScreen(page, 'warning-move');
  await submit(move, 'Cancel');

  const { x = 0, y = 0 } = (await item(page, 'Acme').boundingBox()) ?? {};
  const session = await page.context().newCDPSession(page);
  const data = { items: [], files: [test.info().file], dragOperationsMask: 1 };
  for (const type of ['dragEnter', 'dragOver', 'drop'] as const)
    await session.send('Input.dispatchDragEvent', { type, x: x + 200, y: y + 20, data });
  const upload = dialog(page, 'Upload “simple-sharing.spec.ts” to “Acme”?');
  await expect(upload).toContainText(`${gus} (guest) will be able to open “simple-sharing`);
  await checkScreen(page, 'warning-upload');
  await submit(upload, 'Cancel');

  // Restoring what a guest has just deleted gives it no new readers.
  const { id } = await ann.item('/Acme/quote.txt', share.id);
  const headers = { Authorization: `Bearer ${await node.command(['token', '--user', gus])}` };
  await fetch(`${node.url}/api/v1/files/${id}`, { method: 'DELETE', headers });
  await page.goto(`/trash?share=${share.id}`);
  await act(page, 'quote.txt', 'Restore');
  await expect(page.getByText('Restored “quote.txt”')).toBeVisible();

  await ann.api('DELETE', `/files/${id}`);
  await createLink();
  await page.reload();
  await act(page, 'quote.txt', 'Restore');
  await expect(dialog(page, 'Restore “quote.txt”?')).toContainText('Anyone with the link to');
});

test('a restore asks about a guest who came after the deletion', async ({ page, user }) => {
  const { id } = await user.createShare('Sales');
  const [costs] = await user.putFiles({ 'Acme/costs.txt': 'costs' }, id);
  await user.api('DELETE', `/files/${costs?.id}`);
  await grant(user, `folder/${(await user.item('/Acme', id)).id}`, 'gus@example.net');
  await user.signIn(page, `/trash?share=${id}`);
  await act(page, 'costs.txt', 'Restore');
  await expect(dialog(page, 'Restore “costs.txt”?')).toContainText('gus@example.net (guest) will');
});

test('a member who may not share is sent to the owner', async ({ page, user, createUser }) => {
  const ann = await createUser({ name: 'Ann Lee' });
  const { share, url } = await createTeam(ann, user);
  await user.putFiles({ 'Own/a.txt': 'a' }, share.id);
  await user.signIn(page, url);
  const sharing = dialog(page, /^Share “/);
  for (const name of ['Acme', 'Own']) {
    await page.goto(url);
    await act(page, name, 'Share');
    const ask = sharing.getByRole('link', { name: 'Ask Ann Lee to share' });
    await expect(ask).toHaveAttribute('href', new RegExp(`^mailto:${ann.email}.*${name}.*fld_`));
    await expect(sharing.getByRole('combobox', { name: ADD })).toHaveCount(0);
    await expect(sharing.getByRole('radio', { name: 'Anyone with the link' })).toBeDisabled();
  }
  await checkScreen(page, 'ask-to-share');

  await button(sharing, 'Restrict this folder').click();
  await button(sharing, 'Give access').waitFor();
  await checkScreen(page, 'add-back');
  await button(sharing, 'Give access').click();
  await expect(sharing.getByLabel('Role of Ann Lee')).toHaveValue('contributor');
});

test('a restricted item has a padlock', async ({ page, user, createUser }) => {
  const ann = await createUser();
  const { share, folder, url } = await createTeam(ann, user);
  const [pay, open] = await ann.putFiles({ 'pay.txt': 'a', 'open.txt': 'b' }, share.id);
  for (const resource of [`folder/${folder.id}`, `file/${pay?.id}`]) {
    await restrict(ann, resource);
    await grant(ann, resource, user.email);
  }
  await grant(ann, `file/${open?.id}`, user.email);
  const padlocked = page.locator('.item').filter({ has: page.getByRole('img', PADLOCK) });
  for (const viewer of [ann, user]) {
    await page.goto('about:blank');
    await page.context().clearCookies();
    await viewer.signIn(page, url);
    await expect(padlocked).toHaveText([/Acme/, /pay.txt/]);
    await checkScreen(page, 'padlock-rows');
    await page.goto(`${url}/${folder.id}`);
    await expect(page.getByRole('img', PADLOCK)).toBeVisible();
    await checkScreen(page, 'padlock-header');
  }
});

test('a restore says when it cannot list lost access', async ({
  page,
  user,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/lost-access/);
  const bob = await createUser();
  const { share } = await createTeam(user, bob);
  const { id } = await user.item('/Notes.md', share.id);
  await grant(user, `file/${id}`, 'lost@example.net');
  await bob.api('DELETE', `/files/${id}?permanent=true`);
  await page.route('**/lost-access', (route) => route.fulfill({ status: 400 }), { times: 1 });
  await user.signIn(page, `/trash?share=${share.id}`);
  await button(page, 'Restore Notes.md').click();
  const alert = page.getByRole('alert').filter({ hasText: 'whether all access was restored' });
  await button(alert, 'Try again').click();
  await expect(page.getByRole('table', { name: 'Access that was not restored: 1' })).toBeVisible();
  await expect(alert).toHaveCount(0);
});
