// Looks for untranslated and clipped text. Each test has its own node with only Cyrillic names,
// which do not count as English.
import { unfoldConsole } from './support/app';
import { Desktop } from './support/desktop';
import { expect, test } from './support/fixtures';
import {
  checkText,
  checkTours,
  countRequests,
  findClipped,
  findUntranslated,
  open,
  press,
} from './support/pseudo';
import { pdf } from './support/samples';
import type { User } from './support/user';

test.use({ locale: 'en-XA' });
test.beforeEach(({ page }) => page.addInitScript(countRequests));

const name = 'Имя';
const ROW = `Actions for ${name}`;
const FILE = 'Actions for ф.txt';

const APP = {
  '/': [],
  '/files': [
    'Upload',

    'Account menu > Keyboard shortcuts',
    'New file > New Markdown file…',
    `${FILE} > Preview… > Versions`,
    `${FILE} > Move…`,
    `${FILE} > More > Lock…`,
    `${FILE} > Details > Versions > Activity`,
    `${ROW} > Share… > Advanced > Links > Create link`,
    `${ROW} > Share… > Advanced > Add entry`,
    `${ROW} > Share… > Advanced > Who has access`,
    `${ROW} > Share… > Advanced > Restrict this folder`,
  ],
  '/shares': ['New team folder', `${ROW} > Members… > Advanced > Settings`],
  '/shared': [],
  '/start': [],
  '/recent': [],
  '/favorites': [],
  '/notifications': ['Notifications…'],
  '/notifications/following': [],
  '/trash': ['Empty trash'],
  '/search?q=ж': [],
  '/conflicts': [],
  '/links': [],
  '/receive': [],
  '/account': ['Create app password', 'Set up', 'Access report'],
  '/connect': ['Windows > Phone or tablet'],
};

/** Pages that are not listed here are checked without their dialogs. */
const CONSOLE: Record<string, string[]> = {
  '/admin/users': ['Add user', 'Import users', 'Actions for Боря > Off-board'],
  '/admin/groups': ['Add group'],
  '/admin/guests': ['Guest limits'],
  '/admin/single-sign-on': ['Add provider'],
  '/admin/directory': ['Connect directory'],
  '/admin/service-accounts': ['Add service account'],
  '/admin/quotas': ['Add quota'],
  '/admin/budgets': ['Add budget'],
  '/admin/search': ['Add provider', 'Add policy'],
  '/admin/connectors': ['Add connector'],
  '/admin/webhooks': ['Add webhook'],
  '/admin/content-rules': ['Add rule'],
  '/admin/legal-holds': ['Add hold'],
  '/admin/retention': ['Add policy'],
  '/admin/tenants': ['Add tenant'],
  '/admin/partners': ['Add partner'],
  '/admin/cluster': ['Add node', 'Stage changes'],
};

async function createLink(user: User, link_type: string, settings = {}): Promise<string> {
  const { id } = await user.item(`/${name}`);
  const link = { resource_type: 'folder', resource_id: id, share_id: user.shareId, link_type };
  return (await user.api<{ url: string }>('POST', '/external/links', { ...link, ...settings })).url;
}

test('the checks find English and clipped text', async ({ page }) => {
  await page.setContent(`<p title="Help">[Sáávéé] ann@example.com</p><p>Save</p>
    <p style="width: 20px; overflow: hidden">[Cúút]</p>
    <button style="width: 20px">[Wíídéé]</button>`);
  expect(await page.evaluate(findUntranslated)).toEqual(['Help', 'Save']);
  expect(await page.evaluate(findClipped)).toEqual(['[Cúút]', '[Wíídéé]']);
});

test('the app', async ({ page, startNode, createUser, consoleErrors }) => {
  const user = await createUser({ name: 'Аня' }, await startNode());
  const [old] = await user.putFiles({ 'с.txt': '1', 'ф.txt': '2', [`${name}/ф.txt`]: '3' });
  await user.api('DELETE', `/files/${old?.id}`);
  await user.api('POST', '/users/me/app-passwords', { name });
  await user.createShare(name);
  await createLink(user, 'DOWNLOAD');
  await user.signIn(page);
  for (const [path, tours] of Object.entries(APP)) await checkTours(page, path, tours);

  consoleErrors.allow(/status of (409|410|422)/);
  await open(page, '/files');
  await press(page, 'New folder');
  for (const [refused, reason] of [
    [name, 'ééxíísts'],
    ['ж:', 'áállóówééd'],
  ] as const) {
    await page.getByRole('dialog').getByRole('textbox').fill(refused);
    await press(page, 'Create');
    await expect(page.getByRole('dialog').getByRole('alert')).toContainText(reason);
    await checkText(page, 'a refused name');
  }
  await press(page, 'Cancel');
  const file = { name: 'н.txt', mimeType: 'text/plain', buffer: Buffer.from('4') };
  await page.getByRole('button', { name: '[ÚÚplóóáád]' }).click();
  const chooser = page.waitForEvent('filechooser');
  await page.getByRole('menuitem').first().click();
  await (await chooser).setFiles(file);
  await expect(page.locator('.uploads h2')).toContainText('fííníí');
  await checkText(page, 'an upload');

  const [book, notes] = await user.putFiles({ 'к.pdf': pdf('1'), 'з.md': '1' });
  await open(page, `/recent?preview=${book?.id}`);
  await page.locator('.pdf-find input').fill('ж');
  await expect(page.locator('.pdf-find')).toContainText('máátchéés');
  await checkText(page, 'a PDF');
  await open(page, `/recent?edit=${notes?.id}`);
  await page.locator('.editor-text').fill('2');
  await user.api('DELETE', `/files/${notes?.id}`);
  await press(page, 'Save');
  await page.locator('.editor-notice').waitFor();
  await checkText(page, 'a failed save');
  await press(page, 'Close');
  await page.locator('.dialog').waitFor();
  await checkText(page, 'unsaved text');
  await press(page, 'Discard');
});

test('the console', async ({ page, startNode, createUser, consoleErrors }) => {
  consoleErrors.allow(/404.*\/offboarding$/);
  const node = await startNode();
  const admin = await createUser({ name: 'Аня', role: 'super_admin' }, node);
  await createUser({ name: 'Боря' }, node);
  for (const path of ['/admin/groups', '/admin/service-accounts', '/enterprise/legal-holds']) {
    await admin.api('POST', path, { name });
  }
  await admin.api('POST', '/enterprise/dlp/rules', {
    name,
    rule_type: 'keyword',
    pattern: name,
    action: 'warn',
  });
  await admin.api('PUT', '/quotas/tenant', { limit_bytes: 1 << 30 });
  await admin.api('PUT', `/budgets/user/${admin.id}`, {
    kind: 'link_downloads',
    period: 'day',
    limit: 9,
  });
  await admin.signIn(page, '/admin');
  await unfoldConsole(page);
  const paths = await page
    .locator('nav a[href^="/admin"]')
    .evaluateAll((links: HTMLAnchorElement[]) => links.map((link) => link.pathname));
  expect(paths).toEqual(expect.arrayContaining(Object.keys(CONSOLE)));
  for (const path of paths) await checkTours(page, path, CONSOLE[path]);
  await checkTours(page, '/admin/mail', ['Set up mail']);
  await admin.api('POST', '/cluster/layout/stage');
  await checkTours(page, '/admin/cluster', ['Apply staged changes']);
});

test('sign-in and link pages', async ({ page, startNode, createUser, consoleErrors }) => {
  consoleErrors.allow(/status of 4\d\d/);
  const user = await createUser({ name: 'Аня' }, await startNode());
  await user.putFiles({ [`${name}/ф.txt`]: '1' });
  const visit = async (screen: string, url: string) => {
    await page.goto(new URL(url, user.node.url).href);
    await checkText(page, screen);
  };
  const submit = async (screen: string, fields: Record<string, string>) => {
    for (const [id, value] of Object.entries(fields)) await page.locator(`#${id}`).fill(value);
    await Promise.all([page.waitForEvent('load'), page.locator('form button').first().click()]);
    await checkText(page, screen);
  };
  await visit('sign-in', '/api/v1/auth/session/start');
  await submit('wrong password', { email: user.email, password: 'wrong' });
  await visit('unknown client', '/oidc/authorize');
  await visit('code', '/api/v1/auth/callback?code=1');
  await visit('device', '/oidc/device');
  await submit('device code', { email: user.email, password: user.password });
  await submit('wrong device code', { code: 'B' });

  const { password } = user;
  const expires_at = new Date(Date.now() + 86_400_000).toISOString();
  await visit(
    'gate',
    await createLink(user, 'DOWNLOAD', { password, expires_at, max_downloads: 2 }),
  );
  await submit('wrong link password', { password: 'wrong' });
  await submit('folder', { password });
  await visit('file', `${page.url()}?file=ф.txt`);
  await visit('unknown link', '/s/none');
  const once = await createLink(user, 'VIEW', { max_views: 1 });
  await visit('limited link', once);
  await submit('last view', {});
  await page.context().clearCookies();
  await visit('used link', once);
  await visit('drop zone', await createLink(user, 'UPLOAD', { max_file_size: 5 }));
  const files = ['1', '123456'].map((text) => ({
    name: `${text}.txt`,
    mimeType: 'text/plain',
    buffer: Buffer.from(text),
  }));
  await page.locator('#sender').fill('Ю');
  await page.locator('#files').setInputFiles(files);
  await page.locator('.received').waitFor();
  await checkText(page, 'uploads');
});

test('the desktop page', async ({ page, startNode, createUser }) => {
  const [desktop, user] = [new Desktop(), await createUser({ name: 'Аня' }, await startNode())];
  try {
    await desktop.start();
    await page.goto(await desktop.pageUrl());
    await page.getByRole('textbox').first().fill(user.node.url);
    await checkText(page, 'server address');
    const [tab] = await Promise.all([page.context().waitForEvent('page'), press(page, 'Continue')]);
    await tab.locator('#email').fill(user.email);
    await tab.locator('#password').fill(user.password);
    await tab.locator('form button').first().click();
    await expect(tab.locator('h1')).toContainText('dóónéé');
    await tab.close();
    await page.getByRole('checkbox', { name: /fííléés/ }).waitFor();
    await checkText(page, 'first folders');
    await press(page, 'Start syncing');
    await page.getByRole('heading', { name: /úúp tóó/ }).waitFor();
    for (const step of ['Folders', 'Activity', 'Needs attention', 'Settings', 'Sign out']) {
      await press(page, step);
      await checkText(page, `desktop ${step}`);
    }
    // An open page would log the lost connection.
    await page.goto('about:blank');
  } finally {
    await desktop.dispose();
  }
});
