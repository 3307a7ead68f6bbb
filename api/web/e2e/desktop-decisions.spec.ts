// What the desktop page shows so that a user can decide: conflicts, undo, skipped items, pauses.
import { rename, symlink } from 'node:fs/promises';

import type { Page } from '@playwright/test';

import type { Snapshot } from '../src/desktop/model';
import { button, choose, goTo, writeTree } from './support/app';
import { Desktop } from './support/desktop';
import { test as base, checkScreen, expect } from './support/fixtures';
import type { Schemas, User } from './support/user';

const test = base.extend<{ desktop: Desktop }>({
  desktop: async ({ context }, use) => {
    const desktop = new Desktop();
    try {
      await desktop.start();
      await use(desktop);
      // An open page would log the lost connection.
      await Promise.all(context.pages().map((page) => page.goto('about:blank')));
    } finally {
      await desktop.dispose();
    }
  },
});

async function post<T>(desktop: Desktop, path: string, body: object): Promise<T> {
  const response = await fetch(`${desktop.url}/api${path}`, {
    method: 'POST',
    headers: { Authorization: `Bearer ${desktop.secret}`, 'Content-Type': 'application/json' },
    body: JSON.stringify(body),
  });
  expect(response.ok, path).toBe(true);
  return (await response.json()) as T;
}

/** Signs in, syncs the share with the folder `Team`, and opens the page. */
async function startSync(page: Page, desktop: Desktop, user: User, shareId: string) {
  await page.goto(
    (await post<{ url: string }>(desktop, '/sign-in', { server: user.node.url })).url,
  );
  await page.locator('input[name=email]').fill(user.email);
  await page.locator('input[name=password]').fill(user.password);
  await button(page, 'Sign in').click();
  await expect
    .poll(async () => (await desktop.api<Snapshot>('GET', '/state')).account)
    .toBeTruthy();
  await post(desktop, '/folders', { path: desktop.path('Team'), share_id: shareId });
  await expect
    .poll(async () => (await desktop.api<Snapshot>('GET', '/state')).folders[0]?.status)
    .toBe('up_to_date');
  await page.goto(await desktop.pageUrl());
}

test('the page gives the facts and the controls for each decision', async ({
  page,
  desktop,
  createUser,
  consoleErrors,
}) => {
  const user = await createUser({ role: 'tenant_admin' });
  const colleague = await createUser({ name: 'Second Member' });
  const share = (await colleague.createShare('Team')).id;
  const member = { principal_type: 'user', principal_id: user.id, role: 'contributor' };
  await colleague.api('POST', `/shares/${share}/members`, member);
  const theirs = { 'plan.txt': 'their plan', 'run.sh': 'echo', 'Old/notes.txt': 'notes' };
  const [, , notes] = await colleague.putFiles(theirs, share);
  await writeTree(desktop.path('Team'), { 'plan.txt': 'mine', 'run.sh': 'true', 'why?': '' });
  for (const at of [1, 2, 3, 4]) await symlink('plan.txt', desktop.path(`Team/link[${at}]`));
  await startSync(page, desktop, user, share);
  const dialog = page.getByRole('dialog');
  const countEvents = async () => {
    const path = `/enterprise/audit/events?user_id=${user.id}`;
    return (await user.api<Schemas['EventList']>('GET', path)).total;
  };
  const eventsBefore = await countEvents();

  await test.step('the two sides of a conflict', async () => {
    await goTo(page, 'Needs attention');
    const side = (file: string, name: string) =>
      page.getByRole('listitem').filter({ hasText: file }).getByRole('group', { name });
    await expect(side('plan.txt', 'Your version')).toContainText(/You · .*\d:\d\d.* · 4\sB/);
    await expect(side('plan.txt', 'Their version')).toContainText(/Second Member · .* · 10\sB/);
    await button(side('plan.txt', 'Their version'), 'Open').click();
    await desktop.expectFile('.opened').toBe(`${desktop.path('Team/plan.txt')}\n`);
    await expect(side('run.sh', 'Their version').getByRole('button')).toHaveText('Show in folder');
    await checkScreen(page, 'desktop-conflict-sides');
  });

  await test.step('authors are looked up without an audit event', async () => {
    await goTo(page, 'Activity');
    const row = page.getByRole('listitem').filter({ hasText: 'notes.txt' });
    await expect(row).toContainText('Changed by Second Member');
    expect(await countEvents()).toBe(eventsBefore);
  });

  await test.step('skipped items by cause', async () => {
    await goTo(page, 'Needs attention');
    const links = page.getByRole('listitem', { name: 'Symbolic links and special files' });
    await expect(links).toContainText('Show 4 items');
    await expect(button(page, 'Try again')).toHaveCount(0);
    await button(page, 'Edit ignore patterns').scrollIntoViewIfNeeded();
    await checkScreen(page, 'desktop-skipped');
    await button(links, 'Ignore all').click();
    await page.getByRole('heading', { name: /^1 item skipped/ }).waitFor();
  });

  await test.step('the editor names a wrong line, and notices another edit', async () => {
    consoleErrors.allow(/status of 40[09].*\/patterns$/);
    await button(page, 'Edit ignore patterns').click();
    const [device, shared] = [
      dialog.getByLabel('On this computer'),
      dialog.getByLabel('For everyone'),
    ];
    await expect(device).toHaveValue(/^\/link\[\[]1\[]]\n/);
    await shared.fill('*.o\n[z-a]');
    await button(dialog, 'Save').click();
    await expect(dialog.getByRole('alert')).toContainText('Line 2 of the list for everyone');
    await checkScreen(page, 'desktop-patterns');
    await colleague.putFiles({ '.scaidriveignore': '*.bak\n' }, share);
    await desktop.expectFile('Team/.scaidriveignore').toBe('*.bak\n');
    await shared.fill('*.o');
    await button(dialog, 'Save').click();
    await expect(dialog.getByRole('alert')).toContainText('changed elsewhere');
    await button(dialog, 'Discard my edits and reload').click();
    await expect(shared).toHaveValue('*.bak\n');
    await device.fill(`${await device.inputValue()}why[?]`);
    await button(dialog, 'Save').click();
    await page.getByRole('heading', { name: /skipped/ }).waitFor({ state: 'detached' });
  });

  await test.step('versions, the local trash and undo', async () => {
    await goTo(page, 'Activity');
    await button(page, 'Actions for notes.txt').click();
    const opened = page.context().waitForEvent('request', (it) => it.url().includes('/open/file/'));
    await choose(page, 'Show versions');
    expect((await opened).url()).toBe(`${user.node.url}/open/file/${notes?.id}?versions`);
    await expect.poll(() => page.context().pages()).toHaveLength(2);
    await page.context().pages()[1]?.close();

    await colleague.api('DELETE', `/files/${notes?.id}`);
    const removed = page.getByRole('listitem').filter({ hasText: 'Removed from this computer' });
    await expect(removed).toContainText('Changed by Second Member');
    await button(removed, 'Actions for notes.txt').click();
    await choose(page, 'Show in the local trash');
    await desktop.expectFile('.opened').toMatch(/\/trash\/.*\/Old\n$/);
    await checkScreen(page, 'desktop-activity');
    await button(removed, 'Undo the change to notes.txt').click();
    await checkScreen(page, 'desktop-undo');
    await button(dialog, 'Undo').click();
    await desktop.expectFile('Team/Old/notes.txt').toBe('notes');
    await expect(removed).toContainText('Undone');
  });

  await test.step('the local trash is emptied', async () => {
    await goTo(page, 'Settings');
    const trash = page.getByRole('region', { name: 'Local trash' });
    await expect(trash).toContainText(/has 1 file \(5\sB\)/);
    await button(trash, 'Empty the local trash').click();
    await button(dialog, 'Empty the local trash').click();
    await expect(trash).toContainText('The local trash is empty.');
  });

  await test.step('a proposed name is accepted', async () => {
    await writeTree(desktop.path('Team'), { 'Meeting 10:30.txt': 'minutes' });
    await goTo(page, 'Needs attention');
    await page.getByText('It would sync as “Meeting 10-30.txt”.').waitFor();
    await button(page, 'Use this name').click();
    await desktop.expectFile('Team/Meeting 10-30.txt').toBe('minutes');
  });

  await test.step('a pause that ends by itself', async () => {
    await goTo(page, 'Folders');
    await button(page, 'Pause for a limited time').click();
    await choose(page, 'Pause for 2 hours');
    await expect(page.getByRole('region', { name: 'Sync status' })).toContainText('Paused until');
    await checkScreen(page, 'desktop-timed-pause');
  });
});

test('a drag that changes access waits for an answer', async ({ page, desktop, createUser }) => {
  const user = await createUser();
  const colleague = await createUser({ name: 'Outside Reader' });
  const share = (await user.createShare('Team')).id;
  const [other, pay] = await user.putFiles({ 'Open/other.txt': 'other', 'pay.txt': 'pay' }, share);
  await user.api('POST', `/permissions/acl/folder/${other?.folder_id}`, {
    principal_type: 'user',
    principal_id: colleague.id,
    ace_type: 'allow',
    permissions: ['READ'],
  });
  await startSync(page, desktop, user, share);
  await goTo(page, 'Needs attention');
  const drag = () => rename(desktop.path('Team/pay.txt'), desktop.path('Team/Open/pay.txt'));
  const title = page.getByRole('heading', { name: 'Move “pay.txt” to “~/Team/Open”?' });
  await drag();
  await expect(title).toBeVisible();
  await expect(page.getByRole('list', { name: 'Would gain access' })).toHaveText('Outside Reader');
  await checkScreen(page, 'desktop-move-question');
  await button(page, 'Move back').click();
  await desktop.expectFile('Team/pay.txt').toBe('pay');
  await expect(title).toBeHidden();
  await expect
    .poll(async () => (await desktop.api<Snapshot>('GET', '/state')).status)
    .toBe('up_to_date');
  await drag();
  await button(page, 'Move anyway').click();
  await expect
    .poll(async () => (await user.api<{ folder_id: string }>('GET', `/files/${pay?.id}`)).folder_id)
    .toBe(other?.folder_id);
});
