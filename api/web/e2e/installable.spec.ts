import { choose } from './support/app';
import { expect, separateTaps, test } from './support/fixtures';
import { PHONE } from './support/installed';

test('Chromium can install the app, and the account menu offers it', async ({
  playwright,
  launchOptions,
  user,
  consoleErrors,
}) => {
  // An ordinary context counts as a private window, which installs nothing.
  const profile = test.info().outputPath('profile');
  const options = { ...launchOptions, ...PHONE };
  const context = await playwright.chromium.launchPersistentContext(profile, options);
  try {
    consoleErrors.watch(context);
    await separateTaps(context);
    const page = await context.newPage();
    await page.addInitScript(() =>
      addEventListener('beforeinstallprompt', (event) => {
        const prompt = () => Promise.resolve((document.documentElement.dataset.prompt = 'shown'));
        Object.assign(event, { prompt });
      }),
    );
    await user.signIn(page, `/files/${user.shareId}`);
    const session = await context.newCDPSession(page);
    expect((await session.send('Page.getAppManifest')).errors).toEqual([]);
    expect(await session.send('Page.getInstallabilityErrors')).toEqual({
      installabilityErrors: [],
    });
    const icon = await page.locator('link[rel=apple-touch-icon]').getAttribute('href');
    expect((await fetch(user.node.url + icon)).headers.get('Content-Type')).toBe('image/png');

    await page.locator('.account-button').tap();
    await choose(page, 'Install app');
    await expect(page.locator('html')).toHaveAttribute('data-prompt', 'shown');
    await page.locator('.account-button').tap();
    await expect(page.getByRole('menuitem', { name: 'Sign out' })).toBeVisible();
    await expect(page.getByRole('menuitem', { name: 'Install app' })).toHaveCount(0);
  } finally {
    await context.close();
  }
});
