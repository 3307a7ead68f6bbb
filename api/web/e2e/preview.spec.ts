import { act, button, choose, goTo } from './support/app';
import { edit, syncEdit } from './support/edits';
import { checkScreen, expect, test } from './support/fixtures';
import { pdf, png, wav } from './support/samples';

const SCRIPT = '<script>console.error("ran")</script><img src=x onerror=console.error(1)>';

test(
  'previews show each type, and scripts in files and names stay text',
  { tag: '@quick' },
  async ({ page, user }) => {
    const share = await user.createShare('Any names', { name_policy: 'any' });
    await user.putFiles(
      {
        '1.png': png(),
        '2.pdf': pdf('Quarterly report'),
        '3.md': `# Notes\n\n- [x] **done**\n\n[link](javascript:alert(1))\n\n${SCRIPT}`,
        '4.html': SCRIPT,
        '5.svg':
          '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9" onload="console.error(1)"/>',
        '6.wav': wav(),
        '7 <img src=x>.txt': Buffer.from('\ufeffGrüße', 'utf16le'),
        '8.bin': Buffer.alloc(9),
      },
      share.id,
    );
    await user.signIn(page, `/files/${share.id}`);
    await page.getByRole('link', { name: '1.png' }).click();
    const viewer = page.getByRole('region', { name: 'Preview' });
    const next = () => page.keyboard.press('ArrowRight');
    await expect(viewer.getByRole('img')).toHaveJSProperty('naturalWidth', 480);
    await checkScreen(page, 'preview-image');
    await next();
    await expect(viewer.locator('.textLayer')).toHaveText('Quarterly report');
    await checkScreen(page, 'preview-pdf');
    await next();
    await expect(viewer.getByRole('heading', { name: 'Notes' })).toBeVisible();
    await expect(viewer).toContainText(SCRIPT);
    await expect(viewer.getByRole('link')).toHaveCount(0);
    await checkScreen(page, 'preview-markdown');
    await next();
    await expect(viewer.locator('pre:has(.hljs-name)')).toHaveText(SCRIPT);
    await checkScreen(page, 'preview-code');
    await next();
    await expect(viewer.getByRole('img')).toHaveJSProperty('naturalWidth', 9);
    await next();
    await expect(viewer.locator('audio')).toHaveJSProperty('duration', 1);
    await next();
    await expect(page.getByRole('dialog', { name: '7 <img src=x>.txt' })).toContainText('Grüße');
    await next();
    await expect(viewer).toContainText('This file has no preview');
    await page.keyboard.press('Escape');
    await expect(page.getByRole('grid')).toBeFocused();
  },
);

test(
  'versions are restored, and conflicts compared and resolved',
  { tag: '@quick' },
  async ({ page, user }) => {
    const [file] = await user.putFiles({ 'plan.txt': 'Title\nfirst\nEnd' });
    if (!file) throw new Error('The file is missing');
    await edit(user, file, 'Title\nsecond\nEnd');
    await user.signIn(page);
    await act(page, 'plan.txt', 'Versions');
    await button(page, 'Actions for Version 1').click();
    await choose(page, 'Restore this version');
    await expect(page.getByText('Version 3', { exact: true })).toBeVisible();
    await checkScreen(page, 'versions');
    expect(String(await user.read('/plan.txt'))).toContain('first');
    await page.getByRole('tab', { name: 'Details' }).click();
    await checkScreen(page, 'details');

    // An open conflict, and then one of which the server has made a copy.
    await edit(user, file, 'Title\nfrom a laptop\nEnd');
    await goTo(page, 'Recent');
    await goTo(page, 'Conflicts');
    for (const text of ['from a laptop', 'from a phone']) {
      await page.getByRole('link', { name: 'plan.txt' }).click();
      await expect(page.locator('ins')).toHaveText(text);
      await checkScreen(page, 'conflict');
      await button(page, 'Use this change').click();
      await expect(page.getByText('No conflicts')).toBeVisible();
      expect(String(await user.read('/plan.txt'))).toContain(text);
      if (text === 'from a phone') break;
      await syncEdit(user, file, 'Title\nfrom a phone\nEnd');
      await goTo(page, 'Recent');
      await goTo(page, 'Conflicts');
      await expect(page.getByText('Copy kept')).toBeVisible();
      await checkScreen(page, 'conflicts');
    }
  },
);
