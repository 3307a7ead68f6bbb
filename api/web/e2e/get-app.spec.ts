import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { checkScreen, expect, test } from './support/fixtures';
import { button, fill } from './support/forms';

const WINDOWS = 'scaidrive-desktop-0.6.0-x86_64-setup.exe';
const DEBIAN = 'scaidrive-desktop_0.6.0_amd64.deb';
const LINKED = 'scaidrive-desktop_0.6.0_arm64.deb';
const EXPIRY = 'Days without a connection until they expire';

test.describe('on Windows', () => {
  test.use({ userAgent: 'Mozilla/5.0 (Windows NT 10.0; Win64; x64) Chrome/150.0 Safari/537.36' });

  test('"Get the app" ends in a download', async ({ page, startNode, createUser }, info) => {
    const directory = info.outputPath('installers');
    const node = await startNode({ env: { SCAIDRIVE_HTTP_INSTALLERS_DIR: directory } });
    const admin = await createUser({ role: 'super_admin' }, node);
    const ann = await createUser({}, node);

    await admin.signIn(page, '/connect');
    await expect(page.getByRole('textbox', { name: 'Folder for installers' })).toHaveValue(
      directory,
    );
    await checkScreen(page, 'get-app-administrator');

    await page.goto('about:blank');
    await page.context().clearCookies();
    await ann.signIn(page, '/connect');
    await expect(page.getByText('Ask your administrator for it.')).toBeVisible();

    const content = Buffer.alloc(1_500_000, 'installer');
    await mkdir(directory, { recursive: true });
    for (const name of [WINDOWS, DEBIAN]) await writeFile(join(directory, name), content);
    await symlink(DEBIAN, join(directory, LINKED));
    await page.reload();
    await expect(page.getByRole('link', { name: /Debian/ })).toHaveText(['Debian / Ubuntu']);
    await checkScreen(page, 'get-app');
    const started = page.waitForEvent('download');
    await page.getByRole('link', { name: 'Download for Windows' }).click();
    const download = await started;
    expect(download.suggestedFilename()).toBe(WINDOWS);
    expect(content.equals(await readFile(await download.path()))).toBe(true);
    expect((await page.request.get(`${node.url}/api/v1/installers/${LINKED}`)).status()).toBe(404);
  });
});

test.describe('on Android', () => {
  test.use({ userAgent: 'Mozilla/5.0 (Linux; Android 16) Chrome/150.0 Mobile Safari/537.36' });

  test('"Get the app" installs the web app', async ({ page, createUser }) => {
    await (await createUser()).signIn(page, '/connect');
    await expect(page.getByText('On Android, open')).toBeVisible();
    await expect(page.getByText('On an iPhone')).toBeHidden();
    await checkScreen(page, 'get-app-phone');
    await page.evaluate(() => {
      const prompt = () => Promise.resolve((document.body.dataset.prompted = 'yes'));
      dispatchEvent(Object.assign(new Event('beforeinstallprompt'), { prompt }));
    });
    await button(page.getByRole('region', { name: 'Use the app' }), 'Install the app').click();
    await expect(page.locator('body')).toHaveAttribute('data-prompted', 'yes');
  });
});

test('an administrator turns offline files off', async ({ page, startNode, createUser }) => {
  const node = await startNode();
  const admin = await createUser({ role: 'tenant_admin' }, node);
  const ann = await createUser({}, node);
  await admin.signIn(page, '/admin/settings');
  const card = page.getByRole('region', { name: 'Offline files' });
  await expect(card.getByLabel(EXPIRY)).toHaveValue('30');
  await fill(card, { 'Allow offline files': false, [EXPIRY]: '7' });
  await button(card, 'Save').click();
  await expect
    .poll(() => ann.api('GET', '/users/me/offline-policy'))
    .toEqual({ is_allowed: false, expiry_days: 7 });
  await card.scrollIntoViewIfNeeded();
  await checkScreen(page, 'offline-policy');
});
