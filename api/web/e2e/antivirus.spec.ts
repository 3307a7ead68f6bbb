import { readFile } from 'node:fs/promises';

import type { Page } from '@playwright/test';

import { act, button, consoleNavigation, item, seededBytes } from './support/app';
import { marked, SCANNED_BYTES_MAX, SIGNATURE, test } from './support/clamd';
import { checkScreen, expect } from './support/fixtures';
import { choose, dialog, row, submit } from './support/forms';
import { checkText, checkTours, countRequests, open } from './support/pseudo';
import type { Schemas, User } from './support/user';

const REFUSAL =
  'The virus scanner found malware in this file, so it cannot be opened or downloaded. Use an';

test.beforeEach(({ consoleErrors }) => consoleErrors.allow(/status of 403.*\/content/));

const mark = (page: Page, name: string) => item(page, name).locator('.item-scan');
const alert = (page: Page, text: string) => page.getByRole('alert').filter({ hasText: text });

/** Creates a file or its next version, and returns its id. */
async function put(user: User, name: string, content: string | Buffer): Promise<string> {
  const existing = await user.item(name).catch(() => undefined);
  if (!existing) return (await user.putFiles({ [name]: content }))[0]?.id ?? '';
  const response = await fetch(`${user.node.url}/api/v1/files/${existing.id}/content`, {
    method: 'PUT',
    headers: { Authorization: `Bearer ${user.token}` },
    body: Buffer.from(content),
  });
  expect(response.status).toBe(200);
  return existing.id;
}

async function expectStatus(user: User, id: string, status: string): Promise<void> {
  const states = () => user.api<Schemas['ScanStateList']>('POST', '/scan-states', { ids: [id] });
  await expect.poll(async () => (await states()).states[0]?.status).toBe(status);
}

async function downloaded(page: Page, start: () => Promise<void>): Promise<Buffer> {
  const [download] = await Promise.all([page.waitForEvent('download'), start()]);
  return readFile(await download.path());
}

test(
  'an infected file is marked and refused until an administrator releases it',
  { tag: '@quick' },
  async ({ page, startNode, createUser, clamd }) => {
    const admin = await createUser({ name: 'Ada', role: 'tenant_admin' }, await startNode());
    await clamd.enable(admin.node);
    await expectStatus(admin, await put(admin, 'notes.txt', 'Harmless'), 'clean');
    await expectStatus(admin, await put(admin, 'invoice.txt', marked('Pay')), 'infected');
    await admin.signIn(page);
    await expect(mark(page, 'invoice.txt')).toHaveText('Infected');
    await expect(mark(page, 'notes.txt')).toHaveCount(0);
    const downloads: string[] = [];
    page.on('download', (download) => downloads.push(download.suggestedFilename()));
    await item(page, 'invoice.txt').click({ button: 'right' });
    await expect(page.getByRole('menuitem', { name: 'Details' })).toBeVisible();
    await expect(page.getByRole('menuitem', { name: /Preview|Download/ })).toHaveCount(0);
    await page.keyboard.press('Escape');
    await checkScreen(page, 'antivirus-list');
    await downloaded(page, () => act(page, 'notes.txt', 'Download'));
    expect(downloads).toEqual(['notes.txt']);

    await button(page, 'Notifications, 1 unread').click();
    const inbox = dialog(page, 'Notifications');
    await expect(inbox).toContainText(`Version 1 was blocked because of “${SIGNATURE}”.`);
    await checkScreen(page, 'antivirus-notice');
    await inbox.getByRole('link', { name: 'Malware was found in “invoice.txt”' }).click();
    await expect(row(page, '/invoice.txt')).toContainText(`Blocked${SIGNATURE}Ada`);
    await checkScreen(page, 'antivirus-console');
    await choose(page, 'invoice.txt', 'Release');
    await submit(dialog(page, 'Release “invoice.txt”?'), 'Release');
    await expect(row(page, '/invoice.txt')).toContainText('Released');

    await page.goBack();
    await expect(mark(page, 'invoice.txt')).toHaveAccessibleName('Flagged, but released');
    const content = await downloaded(page, () => act(page, 'invoice.txt', 'Download'));
    expect(content.toString()).toBe(marked('Pay'));
  },
);

test('a good version stays usable, and replaces a deleted infected one', async ({
  page,
  startNode,
  createUser,
  newPage,
  clamd,
}) => {
  const admin = await createUser({ role: 'tenant_admin' }, await startNode());
  const user = await createUser({ name: 'Uma' }, admin.node);
  await clamd.enable(admin.node);
  const id = await put(user, 'plan.txt', 'The good plan');
  await expectStatus(user, id, 'clean');
  await user.signIn(page);
  await act(page, 'plan.txt', 'Make available offline');
  await expect(page.getByText('Available offline: “plan.txt”')).toBeVisible();
  await act(page, 'plan.txt', 'Details');
  const panel = page.getByRole('region', { name: 'Details' });
  await expect(panel).toContainText('No malware found');

  clamd.signal('SIGSTOP');
  await put(user, 'plan.txt', marked('The bad plan'));
  await expect(mark(page, 'plan.txt')).toHaveAccessibleName('Not scanned yet');
  await expect(panel).toContainText('Not scanned yet');
  await expect(panel).not.toContainText('No malware found');
  // The policy allows what is not scanned, so the offline copy is now the marked version.
  await expect
    .poll(() => page.evaluate(() => JSON.stringify(localStorage)))
    .toContain((await user.item('plan.txt')).version_id);
  clamd.signal('SIGCONT');
  await expect(mark(page, 'plan.txt')).toHaveText('Infected');
  await expect(panel.getByRole('note')).toContainText(SIGNATURE);
  await expect(
    page.getByText('Removed “plan.txt” from this device, because the virus'),
  ).toBeVisible();
  await checkScreen(page, 'antivirus-details');

  await page.goto(`${user.node.url}/open/file/${id}`);
  const preview = dialog(page, 'plan.txt');
  await expect(preview.getByRole('alert')).toContainText(`This file is blocked${REFUSAL}`);
  await button(preview, 'Versions').click();
  const versions = preview.getByRole('list', { name: 'Versions' }).getByRole('listitem');
  await expect(versions).toHaveText([/Version 2.*Infected/, /^Version 1(?!.*(Infected|scanned))/]);
  await checkScreen(page, 'antivirus-preview');
  await choose(preview, 'Version 1', 'Preview');
  await expect(preview).toContainText('The good plan');

  const consolePage = await newPage();
  await admin.signIn(consolePage, '/admin');
  const attention = consolePage.getByRole('region', { name: 'Needs attention' });
  await expect(attention).toContainText('1 infected file version is blocked.');
  await consoleNavigation(consolePage).getByRole('link', { name: 'Virus scanning' }).click();
  await choose(consolePage, 'plan.txt', 'Release');
  await submit(dialog(consolePage, /^Release/), 'Release');
  await expect(row(consolePage, '/plan.txt')).toContainText('Released');
  await choose(consolePage, 'plan.txt', 'Block again');
  await expect(row(consolePage, '/plan.txt')).toContainText('Blocked');
  await choose(consolePage, 'plan.txt', 'Delete');
  await checkScreen(consolePage, 'antivirus-delete');
  await submit(dialog(consolePage, 'Delete version 2 of “plan.txt”?'), 'Delete');
  await expect(consolePage.getByText('No infected files have been found.')).toBeVisible();
  expect((await user.read('plan.txt')).toString()).toBe('The good plan');
  await consoleNavigation(consolePage).getByRole('link', { name: 'Audit' }).click();
  for (const title of [
    'Malware found in a file',
    'Released file blocked again',
    'Infected version',
  ])
    await expect(row(consolePage, title)).toBeVisible();
  await consolePage.close();
});

test('the policy decides about files that are not scanned', async ({
  page,
  startNode,
  createUser,
  clamd,
}) => {
  const admin = await createUser({ role: 'tenant_admin' }, await startNode());
  await clamd.enable(admin.node);
  const large = seededBytes('large', 2 * SCANNED_BYTES_MAX);
  await expectStatus(admin, await put(admin, 'large.zip', large), 'not_scanned');
  await expectStatus(admin, await put(admin, 'kept.txt', 'Good'), 'clean');
  await admin.signIn(page);
  await expect(mark(page, 'large.zip')).toHaveAccessibleName('Not scanned: too large');
  const content = await downloaded(page, () => act(page, 'large.zip', 'Download'));
  expect(content.equals(large)).toBe(true);
  await act(page, 'kept.txt', 'Make available offline');
  await expect(page.getByText('Available offline: “kept.txt”')).toBeVisible();

  await open(page, '/admin/antivirus');
  await page.getByLabel('Block them').check();
  await button(page, 'Save').click();
  await expect(page.getByText('Saved')).toBeVisible();
  await open(page, '/files');
  await act(page, 'large.zip', 'Download');
  await expect(alert(page, 'Not scanned: too large. Your organization blocks')).toBeVisible();

  await put(admin, 'kept.txt', marked('Bad'));
  await open(page, '/offline');
  await expect(page.getByText('A newer version could not be downloaded yet.')).toBeVisible();
  await page.locator('.offline-list').getByText('kept.txt').click();
  await expect(dialog(page, 'kept.txt')).toContainText('Good');

  clamd.signal('SIGSTOP');
  const id = await put(admin, 'new.txt', 'Worth the wait');
  await open(page, `/open/file/${id}`);
  await expect(dialog(page, 'new.txt')).toContainText('Waiting for the virus scan…');
  await checkScreen(page, 'antivirus-waiting');
  clamd.signal('SIGCONT');
  await expect(dialog(page, 'new.txt')).toContainText('Worth the wait');

  clamd.signal('SIGKILL');
  await put(admin, 'later.txt', 'No scanner');
  await open(page, '/admin/antivirus');
  await expect(page.getByRole('region', { name: 'Status' })).toContainText('Scanner down');
  await checkScreen(page, 'antivirus-down');
  await open(page, '/admin');
  await expect(page.getByText('A virus scanner is not working.')).toBeVisible();
  await open(page, '/files');
  await expect(mark(page, 'later.txt')).toHaveAccessibleName('Not scanned yet');
  await button(page, 'Show as grid').click();
  await expect(mark(page, 'kept.txt')).toHaveAccessibleName('Infected');
  await checkScreen(page, 'antivirus-grid');
});

test('without a scanner, the app asks for no verdicts', async ({ page, createUser }) => {
  const admin = await createUser({ role: 'super_admin' });
  await put(admin, 'notes.txt', marked('Unseen'));
  const asked: string[] = [];
  page.on('request', (request) => {
    if (request.method() === 'HEAD' || request.url().includes('scan-states'))
      asked.push(request.url());
  });
  await admin.signIn(page);
  await downloaded(page, () => act(page, 'notes.txt', 'Download'));
  await act(page, 'notes.txt', 'Preview');
  await button(dialog(page, 'notes.txt'), 'Versions').click();
  await expect(dialog(page, 'notes.txt')).toContainText(/Unseen.*Version 1/);
  await open(page, '/admin/antivirus');
  await expect(page.getByText('scaidrived antivirus enable --clamd')).toBeVisible();
  await checkScreen(page, 'antivirus-off');
  expect(asked).toEqual([]);
});

test.describe('in the pseudo-locale', () => {
  test.use({ locale: 'en-XA' });

  test('no text is English or clipped', async ({ page, startNode, createUser, clamd }) => {
    await page.addInitScript(countRequests);
    const admin = await createUser({ name: 'Аня', role: 'tenant_admin' }, await startNode());
    await clamd.enable(admin.node);
    const id = await put(admin, 'ф.txt', marked('1'));
    await expectStatus(admin, id, 'infected');
    await admin.signIn(page);
    await mark(page, 'ф.txt').waitFor();
    const actions = 'Actions for ф.txt';
    await checkTours(page, '/files', [`${actions} > Details > Versions`]);
    await checkTours(page, '/notifications');
    await checkTours(page, '/admin/antivirus', [`${actions} > Release…`, `${actions} > Delete…`]);
    await open(page, `/recent?preview=${id}`);
    await page.locator('.viewer .lucide-shield-x').waitFor();
    await checkText(page, 'a blocked preview');
  });
});
