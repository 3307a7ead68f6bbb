import { act, button, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';

test(
  'the details show attributes, edit tags and search for one',
  { tag: '@quick' },
  async ({ page, user }) => {
    const [plan] = await user.putFiles({ 'plan.txt': 'The plan', 'notes.txt': 'Notes' });
    const path = `/files/${plan?.id}/attributes`;
    await user.api('PATCH', path, { attributes: { customer: '<b>Acme</b>', tags: ['draft'] } });
    await user.signIn(page);

    await act(page, 'plan.txt', 'Details');
    await expect(page.locator('.attributes dd')).toHaveText(['<b>Acme</b>']);
    const field = page.getByLabel('Add a tag');
    await field.fill('R&D, legal');
    await field.press('Enter');
    await button(page, 'Remove tag “draft”').click();
    await expect(field).toBeFocused();
    await expect
      .poll(() => user.api('GET', path))
      .toEqual({ attributes: { customer: '<b>Acme</b>', tags: ['R&D', 'legal'] } });
    const tags = page.getByRole('list', { name: 'Tags' }).getByRole('link');
    await expect(tags).toHaveText(['R&D', 'legal']);
    await checkScreen(page, 'attributes');

    const attributes = [{ key: 'tags', value: 'R&D' }];
    await user.api('POST', '/search', { attributes, wait_for_file: plan?.id, wait_ms: 60_000 });
    await tags.first().click();
    const results = page.getByRole('grid', { name: 'Results' }).locator('.item');
    await expect(results).toHaveText([/plan\.txt/]);
    await button(page, 'Tag: R&D').click();
    await expect(page.getByText('Search names and contents')).toBeVisible();
  },
);

test('lists show tags, and search finds them in any case', async ({ page, user }) => {
  const [plan, notes] = await user.putFiles({ 'plan.txt': 'The plan', 'notes.txt': 'Notes' });
  const setTags = async (id: string | undefined, tags: string[]) => {
    const saved = await user.api('PATCH', `/files/${id}/attributes`, { attributes: { tags } });
    await user.api('POST', '/search', { query: 'txt', wait_for_file: id, wait_ms: 60_000 });
    return saved;
  };
  expect(await setTags(plan?.id, ['Légal', 'LÉGAL'])).toEqual({ attributes: { tags: ['Légal'] } });
  await setTags(notes?.id, ['légal', 'draft', 'Acme', 'urgent', '2027']);
  await user.signIn(page);
  const badges = item(page, 'notes.txt').locator('.item-tags .badge');
  await expect(badges).toHaveText(['légal', 'draft', 'Acme', '+2']);
  await checkScreen(page, 'tags-list');

  for (const query of ['tag=LÉGAL', 'q=legal']) {
    await page.goto(`/search?${query}`);
    await expect(page.locator('.item')).toHaveText([/légal/i, /légal/i]);
  }
  await checkScreen(page, 'tags-search');
  await setTags(plan?.id, []);
  expect(await user.api('GET', '/search?q=legal')).toMatchObject({ total: 1 });
});
