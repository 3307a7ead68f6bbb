// Two users work on one file: conflicts, merges, locks, deletions, mentions and their notices.
import type { Page } from '@playwright/test';

import { button, expectNames } from './support/app';
import { edit, syncEdit } from './support/edits';
import { checkScreen, expect } from './support/fixtures';
import { dialog, submit } from './support/forms';
import { pdf, png } from './support/samples';
import { test } from './support/smtp';
import type { Schemas, User, UserOptions } from './support/user';

const field = (page: Page) => page.getByLabel('Text of the file');
const status = (page: Page) => page.locator('.editor-status');
const editor = (page: Page) => page.locator('.editor');
const merging = (page: Page) => dialog(page, 'Merge both changes');
const inbox = (page: Page) => page.getByRole('list', { name: 'Inbox' });

async function save(page: Page, text: string): Promise<void> {
  await field(page).fill(text);
  await field(page).press('ControlOrMeta+s');
}

/** Ann's team folder with one file, in which Bob can edit. */
async function team(
  createUser: (options: UserOptions) => Promise<User>,
  path = 'plan.txt',
  content: string | Uint8Array = 'one\ntwo\nthree\n',
) {
  const ann = await createUser({ name: 'Ann Lee' });
  const bob = await createUser({ name: 'Bob Ray' });
  const { id: share } = await ann.createShare('Team');
  const member = { principal_type: 'user', principal_id: bob.id, role: 'contributor' };
  await ann.api('POST', `/shares/${share}/members`, member);
  const [file] = await ann.putFiles({ [path]: content }, share);
  if (!file) throw new Error('The file is missing');
  const read = async () => String(await ann.read(`/${path}`, share));
  return { ann, bob, share, file, read };
}

const openConflicts = async (user: User) =>
  (await user.api<Schemas['ConflictList']>('GET', '/sync/conflicts')).total;

for (const [source, send] of [
  ['an upload', edit],
  ['a sync client', syncEdit],
] as const) {
  test(`Keep both ends the conflict of ${source} for both`, async ({
    page,
    newPage,
    createUser,
  }) => {
    const { ann, bob, share, file } = await team(createUser);
    await edit(ann, file, 'by Ann');
    const id = await send(bob, file, 'by Bob');
    const other = await newPage();
    await ann.signIn(other, '/conflicts');
    await expect(other.getByRole('link', { name: 'plan.txt' })).toBeVisible();
    await bob.signIn(page, `/conflicts/${id}`);
    await button(page, 'Keep both').click();
    for (const shown of [page, other]) await expect(shown.getByText('No conflicts')).toBeVisible();
    await page.goto(`/conflicts/${id}`);
    await expect(page.getByRole('main')).toContainText('The conflict is resolved.');
    await checkScreen(page, 'conflict-finished');
    const children = `/folders/root/children?share_id=${share}`;
    expect((await ann.api<Schemas['Children']>('GET', children)).items).toHaveLength(2);
  });

  test(`the Conflicts page merges the edit of ${source}`, async ({ page, createUser }) => {
    const { ann, bob, share, file, read } = await team(createUser, 'plan.txt', 'a\r\nb\r\nc\r\nd');
    await edit(ann, file, 'Ann\r\nb\r\nc\r\nAnn ends');
    await bob.signIn(page, `/conflicts/${await send(bob, file, 'a\r\nBob\r\nc\r\nBob ends')}`);
    await button(page, 'Merge…').click();
    await expect(merging(page).locator('ins')).toHaveText(['Ann', 'Bob']);
    await expect(button(page, 'Save merged text')).toBeDisabled();
    await checkScreen(page, 'conflict-merge');
    await merging(page).getByRole('radio', { name: 'Conflicting change' }).check();
    await submit(merging(page), 'Save merged text');
    await expect(page.getByText('No conflicts')).toBeVisible();
    expect(await read()).toBe('Ann\r\nBob\r\nc\r\nBob ends');
    await page.goto(`/files/${share}`);
    await expectNames(page, ['plan.txt']);
  });
}

test('both authors get a notice and a mail, and many conflicts give few', async ({
  page,
  smtp,
  startNode,
  createUser,
}) => {
  const node = await startNode({ env: smtp.env });
  const { ann, bob, share, file } = await team((options) => createUser(options, node));
  await ann.signIn(page, '/notifications');
  await edit(ann, file, 'by Ann');
  await edit(bob, file, 'by Bob');
  const sentence = 'Your change to “plan.txt” conflicts with one by Bob Ray';
  await expect(inbox(page)).toContainText(sentence);
  await smtp.find(ann.email, /plan\.txt.* conflicts with one by Bob Ray/);
  await smtp.find(bob.email, /plan\.txt.* conflicts with one by Ann Lee/);
  const names = Array.from({ length: 12 }, (_, at) => [`${at}.txt`, 'first'] as const);
  for (const next of await ann.putFiles(Object.fromEntries(names), share)) {
    await edit(ann, next, 'by Ann');
    await syncEdit(bob, next, 'by Bob');
  }
  await page.reload();
  await expect(inbox(page).getByRole('link')).toHaveCount(5);
  await expect(inbox(page)).toContainText('More items have conflicts.');
  await checkScreen(page, 'notices-conflicts');
  await page.getByRole('link', { name: sentence }).click();
  await expect(page.locator('ins')).toHaveText('by Bob');
});

test(
  'an editor that is overtaken says so, and merges before saving',
  { tag: '@quick' },
  async ({ page, createUser }) => {
    const { ann, bob, file, read } = await team(createUser);
    await ann.signIn(page, `/recent?edit=${file.id}`);
    await save(page, 'ONE\ntwo\nthree\n');
    await expect(status(page)).toHaveText('Saved');
    await edit(bob, await bob.api('GET', `/files/${file.id}`), 'ONE\nTWO\nthree\n');
    await expect(status(page)).toHaveText('Out of date');
    await expect(editor(page)).toContainText('Bob Ray saved a newer version');
    await checkScreen(page, 'editor-outdated');
    await field(page).fill('ONE\ntwo\nTHREE\n');
    await button(page, 'Merge…').click();
    await submit(merging(page), 'Save merged text');
    await expect(status(page)).toHaveText('Saved');
    expect([await read(), await openConflicts(ann)]).toEqual(['ONE\nTWO\nTHREE\n', 0]);
  },
);

test('two editors see each other, their conflict and its end', async ({
  page,
  newPage,
  createUser,
}) => {
  const { ann, bob, share, file, read } = await team(createUser);
  const other = await newPage();
  await ann.signIn(other, `/recent?edit=${file.id}`);
  await save(other, 'ONE\ntwo\nthree\n');
  await expect(status(other)).toHaveText('Saved');
  await bob.signIn(page, `/recent?edit=${file.id}`);
  await expect(editor(page)).toContainText('Ann Lee has it open');
  await save(other, 'ONE\nTWO\nthree\n');
  await expect(status(page)).toHaveText('Out of date');
  await save(page, 'ONE\ntwo\nTHREE\n');
  for (const shown of [page, other]) await expect(status(shown)).toHaveText('In conflict');
  await expect(editor(other)).toContainText('A change by Bob Ray conflicts with this version.');
  await button(page, 'Merge…').click();
  await expect(merging(page).locator('ins')).toHaveText(['TWO', 'THREE']);
  await checkScreen(page, 'editor-merge');
  await submit(merging(page), 'Save merged text');
  await expect(status(page)).toHaveText('Saved');
  expect([await read(), await openConflicts(ann)]).toEqual(['ONE\nTWO\nTHREE\n', 0]);
  await button(other, 'Load the new version').click();
  await expect(field(other)).toHaveValue('ONE\nTWO\nTHREE\n');

  await button(editor(page), 'Close').click();
  await other.goto('/files');
  await expect
    .poll(() => ann.api('GET', `/shares/${share}/open-files`))
    .toMatchObject({ total: 0 });
});

test('both sides of a document have a preview', async ({ page, createUser }) => {
  const { ann, bob, share } = await team(createUser);
  await bob.signIn(page);
  const rtf = (text: string) => `{\\rtf1\\paperw12000\\paperh900\\margt100\\margb100 ${text}}`;
  const sides = ['Current version', 'Conflicting change'].map((name) =>
    page.getByRole('region', { name }),
  );
  const collide = async (name: string, make: (text: string) => string | Uint8Array) => {
    const [file] = await ann.putFiles({ [name]: make('First') }, share);
    if (!file) throw new Error('The file is missing');
    await edit(ann, file, make('By Ann'));
    const id = await edit(bob, file, make('By Bob Ray'));
    await page.goto(`/conflicts/${id}`);
    return id;
  };
  for (const [name, make] of [
    ['plan.rtf', rtf],
    ['plan.pdf', pdf],
  ] as const) {
    await collide(name, make);
    for (const [at, side] of sides.entries())
      await expect(side).toContainText(at ? 'By Bob Ray' : 'By Ann', { timeout: 60_000 });
    await checkScreen(page, `conflict-${name}`);
  }
  const id = await collide('plan.png', (text) => png(0, text.length, 9));
  for (const [at, side] of sides.entries())
    await expect(side.getByRole('img')).toHaveJSProperty('naturalWidth', at ? 10 : 6);
  const pages = `/sync/conflicts/${id}/rendition/pages?page=1`;
  expect((await bob.fetch('GET', pages)).headers.get('content-type')).toMatch(/^image/);
  await expect((await createUser()).fetch('GET', pages)).rejects.toThrow('NOT_FOUND');
});

test('the editor warns of a lock before the user types', async ({ page, createUser }) => {
  const { ann, bob, file } = await team(createUser);
  await ann.api('POST', `/files/${file.id}/locks`, { note: 'New figures' });
  await bob.signIn(page, `/recent?edit=${file.id}`);
  await expect(editor(page)).toContainText(/Locked by Ann Lee.*New figures.*You cannot save/);
  await checkScreen(page, 'editor-locked');
});

test('Restore and save brings back a deleted folder with only that file', async ({
  page,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/status of 410/);
  const { ann, bob, share, file, read } = await team(createUser, 'docs/2027/plan.txt');
  await ann.putFiles({ 'docs/other.txt': 'other' }, share);
  await bob.signIn(page, `/recent?edit=${file.id}`);
  await field(page).fill('kept');
  await ann.api('DELETE', `/folders/${(await ann.item('/docs', share)).id}`);
  await field(page).press('ControlOrMeta+s');
  await button(editor(page).getByRole('alert'), 'Restore and save').click();
  await expect(status(page)).toHaveText('Saved');
  expect(await read()).toBe('kept');
  await expect(ann.item('/docs/other.txt', share)).rejects.toThrow();
});

test('an open preview says that its file was deleted', async ({
  page,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/status of 410/);
  const { ann, bob, file } = await team(createUser);
  await bob.signIn(page, `/open/file/${file.id}`);
  const preview = dialog(page, 'plan.txt');
  await expect(preview).toContainText('three');
  await ann.api('DELETE', `/files/${file.id}`);
  await expect(preview.getByRole('alert')).toContainText('This file was moved to the trash.');
  await expect(button(preview, 'Edit')).toBeHidden();
  await checkScreen(page, 'preview-deleted');
  await ann.api('POST', `/trash/file/${file.id}/restore`);
  await expect(preview).toContainText('three');
});

test('a typed name notifies its person, and one that reaches no one says so', async ({
  page,
  createUser,
}) => {
  const { ann, bob, file } = await team(createUser);
  await createUser({ name: 'Cleo Fox' });
  await ann.signIn(page, `/recent?preview=${file.id}&side=comments`);
  await page.getByLabel('Add a comment').fill('@bob ray, ask @Cleo Fox and @Dan.');
  await button(page, 'Comment').click();
  await expect(page.locator('.comment-text strong')).toHaveText(['@bob ray']);
  await expect(page.getByText('Not mentioned: Cleo Fox, Dan.')).toBeVisible();
  const { notices } = await bob.api<Schemas['NoticeList']>('GET', '/users/me/notices');
  expect(notices[0]).toMatchObject({ notice_type: 'mentioned', author_name: 'Ann Lee' });
});

test('a declined request names its item, or else the request', async ({ page, createUser }) => {
  const { ann, file } = await team(createUser);
  const [secret] = await ann.putFiles({ 'salaries.txt': 'secret' });
  const cleo = await createUser();
  const grant = { recipients: [{ principal_id: cleo.id }], role: 'reader' };
  await ann.api('POST', `/sharing/file/${file.id}/grants`, grant);
  for (const id of [file.id, secret?.id]) {
    const request = { role: 'contributor', message: id === file.id ? 'A typo' : 'For the audit' };
    await cleo.fetch('POST', `/sharing/file/${id}/requests`, request);
    await ann.api('DELETE', `/sharing/file/${id}/requests/${cleo.id}`);
  }
  await cleo.signIn(page, '/notifications');
  await expect(inbox(page)).toContainText('Your request for access to “plan.txt” was declined');
  await expect(inbox(page)).toContainText(/to a file was declinedYou asked on .*For the audit/);
  await expect(inbox(page)).not.toContainText('salaries');
});

test('a successor learns what she now owns', async ({ page, createUser }) => {
  const { ann, bob, share } = await team(createUser);
  const admin = await createUser({ role: 'tenant_admin' });
  await bob.signIn(page, '/notifications');
  await admin.api('POST', `/admin/users/${ann.id}/offboarding`, { successor_id: bob.id });
  await expect(inbox(page)).toContainText('You now own what belonged to Ann Lee');
  await expect(inbox(page)).toContainText('Team folders: 2 · Files: 1');
  await checkScreen(page, 'notices-handover');
  await inbox(page).getByRole('link', { name: 'Team', exact: true }).click();
  await expect(page).toHaveURL(new RegExp(`/files/${share}`));
});
