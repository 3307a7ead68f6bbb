import { gzipSync } from 'node:zlib';

import { button, item } from './support/app';
import { expect, test } from './support/fixtures';

test.use({ locale: 'de-DE' });

test(
  'pages follow the browser, then the choice under the account',
  { tag: '@quick' },
  async ({ page, user, newPage, consoleErrors }) => {
    const [file] = await user.putFiles({ 'a.txt': 'a'.repeat(1536) });
    const link = await user.api<{ url: string }>('POST', '/external/links', {
      resource_type: 'file',
      resource_id: file?.id,
      share_id: user.shareId,
      link_type: 'DOWNLOAD',
    });
    await page.goto(link.url);
    await expect(page.locator('.facts span')).toHaveText(['Geteilt von Test User', '1,5 kB']);
    await expect(page.locator('[lang=de] footer')).toContainText(
      'von einem Sprachmodell übersetzt.',
    );
    const refused = await page.request.get('/api/v1/none', {
      headers: { 'Accept-Language': 'de' },
    });
    expect(await refused.text()).toContain('No endpoint matches');

    await user.signIn(page);
    await expect(item(page, 'a.txt')).toContainText('1,5 kB');
    expect(await user.api('GET', '/users/me/language')).toMatchObject({ browser_language: 'de' });
    await page.goto('/account');
    const form = page.locator('form', { has: page.locator('[name=language]') });
    await form.getByRole('combobox').selectOption('Français');
    await form.getByRole('button').click();
    await expect(page.locator('html[lang=fr] h1:not(.visually-hidden)')).toHaveText('Compte');
    await page.goto(link.url);
    await expect(page.getByText('Partagé par Test User')).toBeVisible();

    const other = await newPage();
    await user.signIn(other);
    await expect(other.getByRole('link', { name: 'Corbeille' })).toBeVisible();

    await test.step('without its catalogue, the app is English', async () => {
      consoleErrors.allow(/messages-fr/);
      await page.route('**/messages-fr-*', (route) => route.abort());
      await page.goto('/files');
      await expect(button(page.locator('html[lang=en]'), 'New folder')).toBeVisible();
    });
  },
);

test('the first load has one translation, and stays under 250 KB', async ({ page, user }) => {
  await user.signIn(page);
  const names = { fr: 'Corbeille', nl: 'Prullenbak', es: 'Papelera', de: 'Papierkorb' };
  for (const [language, name] of Object.entries(names)) {
    await user.api('PUT', '/users/me/language', { language });
    await page
      .context()
      .addCookies([{ name: 'scaidrive_language', value: language, url: user.node.url }]);
    await page.goto('/');
    // A new user loads the home page and the checklist.
    await page.locator('.checklist').waitFor();
    await expect(page.getByRole('link', { name })).toBeVisible();
    const urls = await page.evaluate(() =>
      performance.getEntriesByType('resource').map(({ name }) => name),
    );
    expect(urls.join().match(/messages-\w+/g)).toEqual([`messages-${language}`]);
    let compressed = 0;
    for (const url of urls.filter((url) => url.endsWith('.js'))) {
      compressed += gzipSync(await (await fetch(url)).arrayBuffer()).length;
    }
    console.log(`First load in ${language}: ${compressed} bytes of compressed JavaScript`);
    expect(compressed).toBeLessThan(250_000);
  }
  // This screen brings its own translations.
  await page.goto('/receive');
  await expect(page.getByText('Es sind keine Dateien angekommen')).toBeVisible();
});
