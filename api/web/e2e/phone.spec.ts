import type { Locator, Page } from '@playwright/test';

import { button, expectNames, expectUploads, item } from './support/app';
import { checkScreen, expect } from './support/fixtures';
import { pdf, png } from './support/samples';
import { test } from './support/smtp';

const SCREEN = { width: 390, height: 800 };
const LONG = 'Master agreement with Northwind Traders 2027.pdf';

test.use({ viewport: SCREEN, hasTouch: true, isMobile: true });

type Finger = [x: number, y: number];

const entry = (page: Page, name: string) => page.getByRole('menuitem', { name, exact: true });
const bar = (page: Page) => page.locator('.bottom-bar');

async function boxOf(locator: Locator) {
  const box = await locator.boundingBox();
  if (!box) throw new Error('The element is not visible');
  return { ...box, bottom: box.y + box.height };
}

async function expectSheet(sheet: Locator): Promise<void> {
  await expect.poll(() => boxOf(sheet)).toMatchObject({ x: 0, width: 390, bottom: SCREEN.height });
}

/** Puts fingers down, moves them through the positions, and lifts them after `held`. */
async function touch(page: Page, positions: Finger[][], held?: () => Promise<void>) {
  const session = await page.context().newCDPSession(page);
  for (const [at, fingers] of positions.entries()) {
    const touchPoints = fingers.map(([x, y], id) => ({ x, y, id }));
    const type = at === 0 ? 'touchStart' : 'touchMove';
    await session.send('Input.dispatchTouchEvent', { type, touchPoints });
  }
  await held?.();
  await session.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] });
}

const swipe = (page: Page, ...xs: number[]) =>
  touch(
    page,
    xs.map((x) => [[x, 400]]),
  );

test('menus and questions are sheets, and Back closes them', async ({ page, user }) => {
  await user.putFiles({ 'Plans/a.txt': 'a', 'Plans/b.txt': 'b' });
  await user.signIn(page, `/files/${user.shareId}`);
  await item(page, 'Plans').tap();
  const [menu, dialog] = [page.getByRole('menu'), page.getByRole('dialog')];
  const open = () => button(page, 'Actions for b.txt').tap();
  await open();
  await expectSheet(menu);
  await expect(menu).toContainText('b.txt');
  await expect(entry(page, 'Rename')).toHaveText('Rename');
  await checkScreen(page, 'phone-menu');
  await page.goBack();
  await expect(menu).toBeHidden();
  await expectNames(page, ['a.txt', 'b.txt']);

  await test.step('a tap beside the sheet only closes it', async () => {
    await button(page, 'Account menu').tap();
    await expectSheet(menu);
    const { y } = await boxOf(page.locator('.item').first());
    await page.touchscreen.tap(150, y + 20);
    await expect(menu).toBeHidden();
    await expect(page).not.toHaveURL(/preview/);
  });

  await open();
  await entry(page, 'Rename').tap();
  await expectSheet(dialog);
  expect((await boxOf(dialog)).height).toBeLessThan(300);
  await checkScreen(page, 'phone-question');
  await page.goBack();
  await expect(dialog).toBeHidden();
  await expectNames(page, ['a.txt', 'b.txt']);

  await test.step('Back closes only the upper of two sheets', async () => {
    await open();
    await entry(page, 'Move').tap();
    await button(dialog, 'New folder').tap();
    await expect(page.locator('.dialog')).toHaveCount(2);
    await page.goBack();
    await expect(page.locator('.dialog')).toHaveCount(1);
    await page.waitForFunction(() => history.state !== null);
    await page.goBack();
    await expect(page.locator('.dialog')).toHaveCount(0);
    await expectNames(page, ['a.txt', 'b.txt']);
  });

  await test.step('More shows the rest in the same sheet', async () => {
    await open();
    await entry(page, 'More').tap();
    await expect(entry(page, 'Versions')).toBeVisible();
    await expectSheet(menu);
    await checkScreen(page, 'phone-more');
    await page.goBack();
  });

  await test.step('a closed sheet costs no extra step back', async () => {
    await open();
    await entry(page, 'Preview').tap();
    await expect(page.locator('.preview pre')).toHaveText('b');
    await page.goBack();
    await expect(page.locator('.preview')).toBeHidden();
    await open();
    await entry(page, 'Rename').tap();
    await button(dialog, 'Cancel').tap();
    await page.goBack();
    await expectNames(page, ['Plans']);
  });
});

test('Back closes a sheet over a preview, and then the preview', async ({ page, user }) => {
  await user.putFiles({ 'a.txt': 'a' });
  await user.signIn(page, `/files/${user.shareId}`);
  await item(page, 'a.txt').tap();
  await button(page.locator('.preview'), 'More actions').tap();
  await entry(page, 'Details').tap();
  await button(page.locator('.preview'), 'More actions').tap();
  await page.goBack();
  await expect(page.getByRole('menu')).toBeHidden();
  await expect(page.locator('.facts')).toBeVisible();
  await page.goBack();
  await expect(page.locator('.preview')).toBeHidden();
});

test('the bottom bar navigates, and adds files, photos, folders and notes', async ({
  page,
  user,
}) => {
  await user.signIn(page, '/recent');
  await expectSheet(bar(page));
  await button(page, 'Add').tap();
  await expect(page.getByRole('menu')).toContainText('My files');
  await expect(page.getByRole('menuitem')).toHaveText([
    'Upload files',
    'Take a photo',
    'New folder',
    'New note',
  ]);
  await checkScreen(page, 'phone-add');
  const chooser = page.waitForEvent('filechooser');
  await entry(page, 'Take a photo').tap();
  expect(await (await chooser).element().getAttribute('capture')).toBe('environment');
  await (await chooser).setFiles({ name: 'image.png', mimeType: 'image/png', buffer: png() });
  await expectUploads(page, '1 upload finished');
  await expect(page.locator('.item')).toHaveCount(1);
  const { y: top } = await boxOf(bar(page));
  expect((await boxOf(page.locator('.uploads'))).bottom).toBeLessThanOrEqual(top);
  await expect(page.locator('.toolbar').getByRole('button', { name: /Upload|New/ })).toHaveCount(0);

  await button(page, 'Add').tap();
  await entry(page, 'New folder').tap();
  await page.getByRole('textbox', { name: 'Name' }).fill('Receipts');
  await button(page, 'Create').tap();
  await button(page, 'Actions for Receipts').tap();
  await entry(page, 'Delete').tap();
  expect((await boxOf(page.locator('.toast'))).bottom).toBeLessThanOrEqual(top);
  await checkScreen(page, 'phone-uploads');

  await button(page, 'Menu').tap();
  await checkScreen(page, 'phone-navigation');
  await page.getByRole('link', { name: 'Trash' }).tap();
  await expectNames(page, ['Receipts']);
  await expect(page.getByRole('dialog')).toBeHidden();
});

test('a row shows the whole name, and a long press selects it', async ({ page, user }) => {
  const team = await user.createShare('Sales');
  const files = { [LONG]: pdf('Terms'), 'Beach.png': png(), 'Offer.docx': 'x', 'Old/a.txt': 'a' };
  const inFolder = Object.entries(files).map(
    ([name, data]) => [`Contracts/${name}`, data] as const,
  );
  await user.putFiles(Object.fromEntries(inFolder), team.id);
  const thumbnails: string[] = [];
  page.on('request', (sent) => sent.url().includes('/thumbnail') && thumbnails.push(sent.url()));
  const folder = await user.item('/Contracts', team.id);
  await user.signIn(page, `/files/${team.id}/${folder.id}`);
  const row = item(page, LONG);
  await expect(row.locator('.item-facts')).toHaveText(/(now|ago).*\d+\sB/);
  const name = row.getByRole('link');
  expect(await name.evaluate((it) => it.scrollHeight - it.clientHeight)).toBeLessThan(4);
  await expect(item(page, 'Beach.png').locator('img')).toHaveJSProperty('naturalWidth', 128);
  expect(thumbnails.join()).not.toContain((await user.item('/Contracts/Offer.docx', team.id)).id);
  await expect(page.getByRole('checkbox')).toHaveCount(0);
  expect((await boxOf(page.locator('.breadcrumbs'))).width).toBeGreaterThan(240);
  await checkScreen(page, 'phone-rows');

  const { y } = await boxOf(row);
  await touch(page, [[[150, y + 30]]], () => expect(row.getByRole('checkbox')).toBeChecked());
  expect((await boxOf(row)).y).toBe(y);
  await item(page, 'Old').tap();
  await expect(page.getByText('2 selected')).toBeVisible();
  await expectSheet(page.locator('.toolbar'));
  await checkScreen(page, 'phone-selection');
  await page.getByRole('checkbox', { name: 'Select all' }).tap();
  await expect(page.getByText('4 selected')).toBeVisible();
  await button(page, 'Clear selection').tap();

  await button(page, 'Actions for Beach.png').tap();
  await entry(page, 'Rename').tap();
  await button(page, 'Cancel').tap();
  await item(page, 'Old').tap();
  await expectNames(page, ['a.txt']);

  await page.getByRole('link', { name: 'Contracts' }).tap();
  await page.setViewportSize({ width: 1366, height: 768 });
  await expect(item(page, 'Beach.png').locator('.item-name img')).toBeVisible();
  await checkScreen(page, 'list-thumbnails');
});

test('a photo fills the screen, and can be swiped and zoomed', async ({ page, user }) => {
  await user.putFiles({ '1.png': png(0), '2.png': png(90, 300, 600) });
  await user.signIn(page, `/files/${user.shareId}`);
  await item(page, '1.png').tap();
  const photo = (name: string) => page.getByRole('img', { name });
  const width = async () => Math.round((await boxOf(photo('2.png'))).width);
  await expect(photo('1.png')).toHaveJSProperty('naturalWidth', 480);
  expect(await photo('1.png').boundingBox()).toEqual({ x: 0, y: 0, ...SCREEN });
  await checkScreen(page, 'phone-photo');
  await swipe(page, 300, 200, 100);
  await expect(photo('2.png')).toHaveJSProperty('naturalWidth', 300);

  const pinch = (...spans: number[]) =>
    touch(
      page,
      spans.map((span) => [
        [195 - span, 400],
        [195 + span, 400],
      ]),
    );
  await pinch(50, 75, 100);
  await expect.poll(width).toBe(780);
  // A swipe moves an enlarged photo, as far as its edge.
  await swipe(page, 350, 200, 20);
  await expect.poll(async () => Math.round((await boxOf(photo('2.png'))).x)).toBe(-390);
  await pinch(100, 60, 20);
  await expect.poll(width).toBe(390);
  await swipe(page, 100, 200, 300);
  await expect(photo('1.png')).toBeVisible();
  await page.touchscreen.tap(195, 400);
  await expect(button(page, 'Close')).toBeHidden();
  await page.goBack();
  await expectNames(page, ['1.png', '2.png']);
});

/** Runs in the page. Returns what scrolls sideways, apart from a row of tabs. */
function findWide(): string[] {
  return [...document.querySelectorAll('html, body *:not(.tab-list, input)')]
    .filter((it) => it.matches('html') || /auto|scroll/.test(getComputedStyle(it).overflowX))
    .filter((it) => it.scrollWidth > Math.min(it.clientWidth, 390) + 1)
    .map((it) => `${it.tagName}.${it.className}: ${it.scrollWidth}`);
}

test('every page of a member and a guest fits', async ({ page, smtp, startNode, createUser }) => {
  const node = await startNode({ env: smtp.env });
  const user = await createUser({}, node);
  const owner = await createUser({ name: 'Olga Oppenheimer-Rodriguez' }, node);
  const team = await owner.createShare('Marketing and communications');
  const [file] = await owner.putFiles({ [`Contracts/${LONG}`]: pdf('Terms') }, team.id);
  const folder = await owner.item('/Contracts', team.id);
  const guest = 'eve.with.a.long.address@partner.example.net';
  const grant = (resource: string, email: string) =>
    owner.api('POST', `/sharing/${resource}/grants`, {
      recipients: [{ email }],
      role: 'contributor',
    });
  await grant(`share/${team.id}`, user.email);
  for (const email of [user.email, guest]) await grant(`folder/${folder.id}`, email);
  const [own, old] = await user.putFiles({ [LONG]: pdf('Draft'), [`Old ${LONG}`]: 'old' });
  await user.api('DELETE', `/files/${old?.id}`);
  await user.api('POST', '/users/me/app-passwords', { name: 'Scanner in the hall' });
  const link = { resource_type: 'file', resource_id: own?.id, share_id: user.shareId };
  await user.api('POST', '/external/links', { ...link, link_type: 'DOWNLOAD' });

  const contracts = `/files/${team.id}/${folder.id}`;
  const common = ['/', contracts, '/shared', '/trash', '/account'];
  const check = async (name: string) => {
    await checkScreen(page, `phone-${name}`);
    expect.soft(await page.evaluate(findWide), `${name} at ${page.url()}`).toEqual([]);
  };
  const visit = async (who: string, paths: string[]) => {
    for (const [at, path] of paths.entries()) {
      await page.goto(node.url + path);
      await page.locator('h1, h2').first().waitFor();
      await check(`${who}-${at}`);
    }
  };
  await user.signIn(page);
  await visit('member', [
    ...common,
    ...['/shares', '/recent', '/favorites', '/search?q=Master', '/conflicts', '/links'],
    ...['/notifications', '/notifications/following', '/start', '/connect'],
    `${contracts}?panel=details&select=${file?.id}`,
    `${contracts}?preview=${file?.id}`,
    `/files/${user.shareId}`,
  ]);
  await button(page, `Actions for ${LONG}`).tap();
  await entry(page, 'Share').tap();
  await page.locator('.dialog').waitFor();
  await check('share');

  await page.goto('about:blank');
  await page.context().clearCookies();
  const invitation = await smtp.find(guest, /shared/);
  await page.goto(/http\S+\/oidc\/guest\S+/.exec(invitation.body)?.[0] ?? '');
  await button(page, 'Send code').tap();
  const { body } = await smtp.find(guest, /sign-in code/);
  await page.getByLabel('Code').fill(/\b\d{6,8}\b/.exec(body)?.[0] ?? '');
  await button(page, 'Verify').tap();
  await bar(page).waitFor();
  await visit('guest', common);
  await button(page, 'Add').tap();
  await expect(page.locator('.toast')).toContainText('Open a folder that you can edit');

  await page.locator('h1').evaluate((title) => (title.style.width = '500px'));
  expect(await page.evaluate(findWide), 'the check finds a wide element').not.toEqual([]);
});
