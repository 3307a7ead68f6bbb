import type { Locator } from '@playwright/test';

import { expectNames, expectUploads } from './support/app';
import { expect, test } from './support/fixtures';

/** Pastes what a spreadsheet copies: text, and a picture of it. */
function pasteCells(target: Locator, name: string): Promise<void> {
  return target.evaluate((element, file) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData('text/plain', 'Salary');
    clipboardData.items.add(new File(['picture'], file, { type: 'image/png' }));
    const options = { clipboardData, bubbles: true, cancelable: true };
    element.dispatchEvent(new ClipboardEvent('paste', options));
  }, name);
}

test('a paste into a text field uploads nothing', { tag: '@quick' }, async ({ page, user }) => {
  const [file] = await user.putFiles({ 'plan.md': 'Plan' });
  await user.signIn(page, `/files/${user.shareId}?edit=${file?.id}`);
  await pasteCells(page.getByLabel('Text of the file'), 'editor.png');
  await page.keyboard.press('Escape');
  await expect(page.getByLabel('Text of the file')).toBeHidden();
  await pasteCells(page.locator('input[type=search]').first(), 'search.png');
  await pasteCells(page.locator('body'), 'page.png');
  await expectUploads(page, '1 upload finished');
  await page.goto(`/files/${user.shareId}`);
  await expectNames(page, ['page.png', 'plan.md']);
});
