import type { Page } from '@playwright/test';

import { button, item, openMore } from './support/app';
import { startCollabora } from './support/collabora';
import { checkScreen, expect, test } from './support/fixtures';
import { countRequests } from './support/pseudo';
import type { User } from './support/user';

/** Returns the entries of an item's menu, once the permissions that decide them have arrived. */
async function entriesOf(page: Page, name: string): Promise<string[]> {
  await item(page, name).click({ button: 'right' });
  await page.getByRole('menuitem', { name: 'More', exact: true }).waitFor();
  await page.waitForFunction(() => !Number(document.body.dataset.pending));
  const entries = await page.getByRole('menuitem').locator('.grow').allTextContents();
  await page.keyboard.press('Escape');
  await expect(page.getByRole('menu')).toHaveCount(0);
  return entries;
}

test('a menu has at most nine entries before More, for every role', async ({
  page,
  startNode,
  createUser,
}) => {
  // An office editor adds an entry.
  const node = await startNode({ env: { SCAIDRIVE_WOPI_DISCOVERY_URL: await startCollabora() } });
  const [owner, user] = [await createUser({}, node), await createUser({}, node)];
  const files = { 'Plans/a.txt': 'a', 'plan.odt': 'plan' };
  await page.addInitScript(countRequests);
  await user.signIn(page);
  const check = async (role: string, path: string) => {
    await page.goto(node.url + path);
    for (const name of ['Plans', 'plan.odt']) {
      const entries = await entriesOf(page, name);
      console.log(`${role}, ${name}: ${entries.length - 1} entries before More`);
      expect(entries.at(-1)).toBe('More');
      expect(entries.length - 1, entries.join()).toBeLessThanOrEqual(9);
      expect(entries).toContain('Copy link');
      expect(entries).toContain('Share');
    }
  };
  for (const role of ['reader', 'editor', 'contributor', 'admin']) {
    const { id } = await owner.createShare(role);
    await owner.putFiles(files, id);
    const recipients = [{ principal_id: user.id }];
    const roles = role === 'editor' ? { role: 'contributor', limited_role: role } : { role };
    await owner.api('POST', `/sharing/share/${id}/grants`, { recipients, ...roles });
    await check(role, `/files/${id}`);
  }
  await owner.putFiles(files);
  await user.putFiles(files);
  const items = Object.entries({ folder: '/Plans', file: '/plan.odt' });
  for (const role of ['reader', 'contributor']) {
    for (const [type, path] of items) {
      const grant = { recipients: [{ principal_id: user.id }], role };
      await owner.api('POST', `/sharing/${type}/${(await owner.item(path)).id}/grants`, grant);
    }
    await check(`${role} of one item`, '/shared');
  }
  for (const [type, path] of items) {
    const favorite = { resource_type: type, resource_id: (await user.item(path)).id };
    await user.api('POST', '/users/me/favorites', favorite);
  }
  await check('owner, in a list', '/favorites');
  await check('owner', `/files/${user.shareId}`);
  await item(page, 'plan.odt').click({ button: 'right' });
  await openMore(page);
  await expect(page.getByRole('menuitem', { name: 'Versions' })).toBeVisible();
  await checkScreen(page, 'menu-more');
});

test('a selection leaves Upload and New folder, and Conflicts needs a conflict', async ({
  page,
  user,
}) => {
  await user.putFiles({ 'plan.txt': 'plan' });
  await user.signIn(page);
  await item(page, 'plan.txt').click();
  await expect(button(page, 'Delete')).toBeVisible();
  await checkScreen(page, 'toolbar-selection');
  await expect(page.getByRole('link', { name: 'Conflicts' })).toHaveCount(0);
  for (const language of ['en', 'de', 'fr']) {
    await user.api('PUT', '/users/me/language', { language });
    await page.reload();
    await expect(page.locator('html')).toHaveAttribute('lang', language);
    await item(page, 'plan.txt').click();
    const toolbar = page.locator('.toolbar[data-selecting]');
    await toolbar.locator('.lucide-trash-2').waitFor({ state: 'attached' });
    for (const width of [770, 990, 1110, 1366, 1410, 1940, 1280]) {
      await page.setViewportSize({ width, height: 800 });
      for (const icon of ['upload', 'folder-plus', 'ellipsis'])
        await expect(toolbar.locator(`.lucide-${icon}`)).toBeVisible();
      const overflow = await toolbar.evaluate((it) => it.scrollWidth - it.clientWidth);
      expect.soft(overflow, `${language} at ${width} pixels`).toBe(0);
    }
  }
});

test('New file says when there is no office server', async ({
  page,
  user,
  createUser,
  startNode,
}) => {
  const open = async (person: User) => {
    await page.goto('about:blank');
    await page.context().clearCookies();
    await person.signIn(page);
    await button(page, 'New file').click();
    await page.waitForFunction(() => !Number(document.body.dataset.pending));
    return page.getByRole('menu');
  };
  await page.addInitScript(countRequests);
  const hint = 'Documents and spreadsheets need an office server.';
  await expect(await open(user)).toContainText(`${hint} Ask an administrator.`);
  const admin = await createUser({ role: 'tenant_admin' });
  await expect(await open(admin)).toContainText('read “Office editing” in the manual');
  await checkScreen(page, 'new-file-no-office');
  const node = await startNode({ env: { SCAIDRIVE_WOPI_DISCOVERY_URL: await startCollabora() } });
  await expect(await open(await createUser({}, node))).not.toContainText(hint);
});
