import type { Page, Request } from '@playwright/test';

import { expectNames, item, unfoldConsole } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, row } from './support/forms';
import { pdf, png } from './support/samples';
import type { Schemas, User } from './support/user';

/** Returns a function that waits until the page has stopped sending requests. */
function watchRequests(page: Page): () => Promise<void> {
  const pending = new Set<Request>();
  let sent = 0;
  page.on('request', (request) => {
    if (/sync\/events|[?&]wait=/.test(request.url())) return;
    pending.add(request);
    sent++;
  });
  page.on('requestfinished', (request) => pending.delete(request));
  page.on('requestfailed', (request) => pending.delete(request));
  // Requests that a navigation cuts off may never be reported as ended.
  page.on('framenavigated', (frame) => frame === page.mainFrame() && pending.clear());
  return async () => {
    await page.locator('main h1').first().waitFor();
    await expect(page.locator('.state-loading')).toHaveCount(0);
    let seen = -1;
    const isQuiet = () => {
      const hasEnded = pending.size === 0 && seen === sent;
      seen = pending.size === 0 ? sent : -1;
      return hasEnded;
    };
    await expect.poll(isQuiet, { intervals: [50] }).toBe(true);
  };
}

/** Returns a function that lists the administrator's events since its last call. */
function watchEvents(admin: User): () => Promise<string[]> {
  let after = 0;
  return async () => {
    // The node commits its buffered events before it responds.
    const path = `/enterprise/audit/events?user_id=${admin.id}&after=${after}&limit=100`;
    const { events } = await admin.api<Schemas['EventList']>('GET', path);
    after = events[0]?.number ?? after;
    const described = events.map(({ action, payload }) => `${action} ${payload.name ?? ''}`);
    return described.filter((event) => !event.startsWith('user.signed_in')).sort();
  };
}

/** Fills a share with everything that a page of the console or a list can show. */
async function fillShare(owner: User, admin: User) {
  const share = (await owner.createShare('Payroll', { conflict_resolution: 'MANUAL' })).id;
  const files = {
    'HR/2026/pay.pdf': pdf('Salaries'),
    'HR/2026/team.png': png(),
    'HR/2026/Old/notes.txt': 'Bonus plans',
    'broken.pdf': '%PDF-1.4',
    'deleted.txt': 'Gone',
    'Guide/guide.md': '![one](img/1.png) ![two](img/2.png)',
    'Guide/img/1.png': png(1),
    'Guide/img/2.png': png(2),
  };
  const [pay, team, notes, , deleted] = await owner.putFiles(files, share);
  if (!pay || !team || !notes || !deleted) throw new Error('A file is missing.');
  const folder = (await owner.item('HR/2026', share)).id;
  await owner.api('DELETE', `/files/${deleted.id}`);
  const onPay = { resource_type: 'file', resource_id: pay.id };
  await owner.api('POST', '/external/links', { ...onPay, share_id: share, link_type: 'VIEW' });
  await owner.api('POST', `/files/${team.id}/locks`, {});
  await owner.api('POST', `/files/${pay.id}/comments`, { text: 'Checked' });
  for (const content of ['Second', 'Conflicting']) {
    await fetch(
      `${owner.node.url}/api/v1/files/${notes.id}/content?base_version_id=${notes.version_id}`,
      {
        method: 'PUT',
        headers: {
          Authorization: `Bearer ${owner.token}`,
          'Content-Type': 'application/octet-stream',
        },
        body: content,
      },
    );
  }
  expect(await owner.api('GET', '/sync/conflicts')).toMatchObject({ total: 1 });

  const hold = await admin.api('POST', '/enterprise/legal-holds', { name: 'Dispute' });
  const scope = { scope_type: 'folder', scope_id: folder };
  await admin.api('POST', `/enterprise/legal-holds/${hold.id}/items`, scope);
  const policy = { name: 'Keep', minimum_days: 1, scope_type: 'share', scope_ids: [share] };
  await admin.api('POST', '/enterprise/retention-policies', policy);
  await admin.api('PUT', `/quotas/shares/${share}`, { limit_bytes: 1 << 20 });
  await admin.api('POST', '/users/me/favorites', onPay);
  const unreadable = () =>
    owner.api<Schemas['UnreadableFiles']>('GET', '/search/unreadable?cause=failed');
  await expect.poll(unreadable).toMatchObject({ total: 1 });
  return { share, folder };
}

test('the audit log records what an administrator opens, and no page that draws itself', async ({
  page,
  startNode,
  createUser,
}) => {
  const node = await startNode();
  const admin = await createUser({ name: 'Site Admin', role: 'super_admin' }, node);
  const owner = await createUser({ name: 'Olga Owner' }, node);
  const { share, folder } = await fillShare(owner, admin);
  const [settle, newEvents] = [watchRequests(page), watchEvents(admin)];
  await newEvents();

  // Both navigations are drawn from the app's tables of pages, so a new page is covered.
  const linksOfNavigation = () =>
    page
      .locator('nav.navigation a')
      .evaluateAll((all) => all.map((a) => a.getAttribute('href') ?? ''));
  await admin.signIn(page, '/admin/audit');
  await settle();
  await unfoldConsole(page);
  const paths = await linksOfNavigation();
  await page.goto(`${node.url}/shares`);
  await settle();
  paths.push(...(await linksOfNavigation()), '/recent?by=others', '/notifications', '/admin/audit');
  expect(paths).toEqual(expect.arrayContaining(['/admin/shares', '/admin/partners', '/links']));
  for (const path of new Set(paths)) {
    await page.goto(node.url + path);
    await settle();
    expect.soft(await newEvents(), path).toEqual([]);
  }

  await test.step('a change elsewhere, a reload and suggestions', async () => {
    await page.goto(`${node.url}/files/${admin.shareId}`);
    await settle();
    await owner.putFiles({ 'later.txt': 'Bonus' }, share);
    // The event stream delivers changes in order.
    await admin.putFiles({ 'own bonus.txt': 'Bonus' });
    await expect(item(page, 'own bonus.txt')).toBeVisible();
    expect(await newEvents()).toEqual(['file.created own bonus.txt']);
    const suggested = page.waitForResponse(/\/search\?/);
    await page.getByRole('search').locator('input').fill('salaries');
    expect(await (await suggested).json()).toMatchObject({ total: 0 });
    await page.goto(`${node.url}/admin/audit`);
    await settle();
    await page.reload();
    await expect(row(page, 'Link created')).toContainText('pay.pdf');
    await settle();
    expect(await newEvents()).toEqual([]);
  });

  await test.step('a folder with thumbnails and breadcrumbs, then a file', async () => {
    await page.goto(`${node.url}/files/${share}/${folder}`);
    await expectNames(page, ['Old', 'pay.pdf', 'team.png']);
    await expect(page.locator('.breadcrumbs')).toContainText(/Payroll.*HR.*2026/);
    await button(page, 'Show as grid').click();
    await expect(page.locator('.thumbnail img')).toHaveCount(2);
    await settle();
    // One event is for the folder, and one for its listing.
    expect(await newEvents()).toEqual(['permission.overridden 2026', 'permission.overridden 2026']);
    await item(page, 'pay.pdf').dblclick();
    await expect(page.getByText('Salaries')).toBeAttached();
    await settle();
    expect(await newEvents()).toEqual(['file.previewed pay.pdf', 'permission.overridden pay.pdf']);
  });

  await test.step('the images in a document count as opened only after a click', async () => {
    await page.goto(`${node.url}/open/file/${(await owner.item('Guide/guide.md', share)).id}`);
    for (const alt of ['one', 'two']) await expect(page.getByAltText(alt)).toBeVisible();
    await settle();
    const events = await newEvents();
    expect(events).toContain('file.previewed guide.md');
    expect(events.filter((event) => event.endsWith('.png'))).toEqual([]);
    await page.getByAltText('one').click();
    await expect(page.getByAltText('1.png')).toBeVisible();
    await settle();
    expect(await newEvents()).toEqual(['file.previewed 1.png', 'permission.overridden 1.png']);
    // The page still holds the image, and the server must learn of the second opening.
    await page.goBack();
    const { id } = await owner.item('Guide/img/1.png', share);
    const requested = page.waitForRequest((request) => request.url().includes(`${id}/content`));
    await page.getByAltText('one').click();
    await requested;
  });

  await test.step('lists that need the override ask first', async () => {
    await page.goto(`${node.url}/admin/search`);
    await page.getByRole('button', { name: /^Show \d+ files?$/ }).click();
    await expect(row(page, 'broken.pdf')).toBeVisible();
    expect(await newEvents()).toEqual(['permission.overridden Payroll']);
    const { id } = await owner.item('later.txt', share);
    const link = { share_id: share, resource_type: 'file', resource_id: id, link_type: 'DOWNLOAD' };
    await owner.api('POST', '/external/links', link);
    await page.goto(`${node.url}/links`);
    await choose(row(page, 'later.txt'), 'Item that you cannot read', 'Open as administrator');
    await expect(page.getByRole('dialog').getByRole('textbox').first()).toHaveValue(/\/share\//);
    expect(await newEvents()).toEqual(['permission.overridden later.txt']);
  });

  await test.step('the list of shares is searched and sorted beyond its first page', async () => {
    for (let number = 1; number <= 50; number++) await owner.createShare(`Archive ${number}`);
    await page.goto(`${node.url}/admin/shares`);
    const names = page.locator('tbody .identity-name');
    await expect(names).toHaveCount(50);
    await expect(row(page, 'Payroll')).toHaveCount(0);
    await page.getByLabel('Sort by').selectOption('Largest first');
    await expect(names.first()).toHaveText('Payroll');
    await page.getByLabel('Sort by').selectOption('Name, Z to A');
    await page.getByLabel('Search team folders').fill('archive 5');
    await expect(names).toHaveText(['Archive 50', 'Archive 5']);
    await checkScreen(page, 'admin-shares-search');
    expect(await newEvents()).toEqual([]);
  });
});
