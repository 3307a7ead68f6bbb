import { button, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { pdf, png } from './support/samples';

test(
  'search highlights, filters and opens results; the grid has thumbnails',
  { tag: '@quick' },
  async ({ page, user }) => {
    await user.putFiles({
      'Finance/notes.txt': 'The <b>budget</b> for next year is approved & final.',
      'Budget 2027.pdf': pdf('Travel budget by team'),
      'photo.png': png(),
    });
    const pending = async () =>
      (await user.api<{ keyword_pending: number }>('GET', '/search/health')).keyword_pending;
    await expect.poll(pending, { timeout: 150_000 }).toBe(0);
    await user.signIn(page);
    await button(page, 'Show as grid').click();
    await expect(item(page, 'photo.png').locator('img')).toHaveJSProperty('naturalWidth', 256);
    await checkScreen(page, 'thumbnails');
    await page.keyboard.press('/');
    await page.keyboard.type('budget\n');
    const results = page.getByRole('list', { name: 'Results' }).getByRole('listitem');
    await expect(results).toHaveCount(2);
    const notes = results.filter({ hasText: 'notes.txt' });
    await expect(notes).toContainText('The <b>budget</b> for next year is approved & final');
    await expect(notes.locator('mark')).toHaveText('budget');
    await checkScreen(page, 'search');
    await page.getByRole('combobox', { name: 'Type' }).selectOption('Documents');
    await expect(results).toHaveCount(1);
    await notes.getByRole('link').click();
    await expect(page.getByRole('region', { name: 'Preview' })).toContainText('next year');
    await page.goBack();
    await button(page, 'Show in folder').click();
    await expect(item(page, 'notes.txt')).toHaveAttribute('aria-selected', 'true');

    await page.goto(new URL('/search?q=hoto+aproved', page.url()).href);
    await expect(page.getByText('Showing results for “hoto approved”.')).toBeVisible();
    await expect(results.locator('mark')).toHaveText(['hoto', 'approved']);
    await checkScreen(page, 'search-corrected');
  },
);
