import type { Page } from '@playwright/test';

import { act, button, expectNames, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { dialog } from './support/forms';

const question = (page: Page) => dialog(page, '“offer.txt” already exists');

test('a move onto a taken name keeps both, and can be undone', async ({ page, user }) => {
  await user.putFiles({ 'offer.txt': 'new', 'Client/offer.txt': 'old' });
  await user.signIn(page);
  await act(page, 'offer.txt', 'Move');
  const picker = page.getByRole('dialog');
  await button(picker, 'Client').click();
  await expect(picker).toContainText('A name is already taken here.');
  await expect(picker).not.toContainText('could not be checked');
  await button(picker, 'Move here').click();
  await question(page).waitFor();
  await checkScreen(page, 'move-taken-name');
  await button(question(page), 'Keep both').click();
  await button(page, 'Undo').hover();
  expect(String(await user.read('/Client/offer (2).txt'))).toBe('new');
  await button(page, 'Undo').click();
  await expectNames(page, ['Client', 'offer.txt']);
});

test('a drag onto a taken name skips or replaces, and can be undone', async ({ page, user }) => {
  await user.putFiles({ 'offer.txt': 'new', 'Client/offer.txt': 'old' });
  const stored = () => user.read('/Client/offer.txt').then(String, () => '');
  await user.signIn(page);
  for (const choice of ['Skip', 'Replace']) {
    await item(page, 'offer.txt').dragTo(item(page, 'Client'));
    await expect(question(page)).toContainText('it goes to the trash');
    expect(await stored()).toBe('old');
    await button(question(page), choice).click();
    await expect(question(page)).toBeHidden();
  }
  await button(page, 'Undo').hover();
  expect(await stored()).toBe('new');
  await button(page, 'Undo').click();
  await expect.poll(stored).toBe('old');
  expect(String(await user.read('/offer.txt'))).toBe('new');
});
