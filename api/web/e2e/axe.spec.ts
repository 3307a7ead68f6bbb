import { findViolations } from './support/axe';
import { expect, test } from './support/fixtures';

test('axe reports the faults of a page', { tag: '@quick' }, async ({ page }) => {
  const check = async (body: string, expected: string[], rules?: string[]) => {
    await page.setContent(`<html lang=en><title>Page</title><main><h1>Page</h1>${body}</main>`);
    const found = await findViolations(page, rules);
    expect(found.map((text) => text.split(':')[0])).toEqual(expected);
  };
  const faults = "<button></button><p style='color: #eee'>Faint text</p>";
  await check('<button>Save</button>', []);
  await check(faults, ['button-name', 'color-contrast']);
  await check(faults, ['color-contrast'], ['color-contrast']);
});
