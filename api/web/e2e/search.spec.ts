import { act, button, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { dialog, submit } from './support/forms';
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
    const results = page.getByRole('grid', { name: 'Results' }).locator('.item');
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
    await act(page, 'notes.txt', 'Show in folder');
    await expect(item(page, 'notes.txt')).toHaveAttribute('aria-selected', 'true');

    await page.goto(new URL('/search?q=hoto+aproved', page.url()).href);
    await expect(page.getByText('Showing results for “hoto approved”.')).toBeVisible();
    await expect(results.locator('mark')).toHaveText(['hoto', 'approved']);
    await checkScreen(page, 'search-corrected');
  },
);

test('results are selected, changed and paged like a folder’s items', async ({ page, user }) => {
  const scans = Array.from({ length: 120 }, (_, at) => [`Scans/scan ${at}.txt`, 'x'] as const);
  await user.putFiles(Object.fromEntries(scans));
  const [, last] = await user.putFiles({
    'Trips/Zeppelin/plan.txt': `${'Many words come first. '.repeat(9)}The zeppelin lands at noon.`,
    'notes.txt': 'A zeppelin',
  });
  await user.api('POST', '/search', { query: 'x', wait_for_file: last?.id, wait_ms: 60_000 });
  await user.signIn(page, '/search?q=zeppelin');
  const results = page.getByRole('grid', { name: 'Results' }).locator('.item');
  await expect(results).toHaveCount(3);
  await expect(item(page, 'plan.txt').locator('mark')).toBeInViewport({ ratio: 1 });
  await checkScreen(page, 'search-files');

  await act(page, 'plan.txt', 'Details');
  const panel = page.getByRole('region', { name: 'Details' });
  await expect(panel).toContainText(/My files \/ Trips \/ Zeppelin.*Created/);
  await button(panel, 'Close').click();
  await act(page, 'notes.txt', 'Rename');
  await submit(dialog(page, 'Rename'), 'Rename', { Name: 'log.txt' });
  await act(page, 'log.txt', 'Delete');
  await expect(page.getByText('Moved “log.txt” to the trash.')).toBeVisible();
  await expect(results).toHaveCount(2);
  await item(page, 'Zeppelin').getByRole('checkbox').check();
  const download = page.waitForEvent('download');
  await button(page, 'Download').click();
  expect((await download).suggestedFilename()).toBe('Zeppelin.zip');
  await button(page, 'Share').click();
  await expect(dialog(page, 'Share “Zeppelin”')).toBeVisible();

  await page.goto('/search?q=scan&type=document');
  await expect(page.getByText('120 results')).toBeVisible();
  await page.getByRole('grid').press('End');
  await expect(page.locator('.item[aria-rowindex="121"]')).toContainText('scan');
  await page.keyboard.press('Control+a');
  await expect(page.getByText('120 selected')).toBeVisible();
});
