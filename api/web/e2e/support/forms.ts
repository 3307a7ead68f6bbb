// Steps that the specs of the sharing dialog and the console have in common.

import type { Locator, Page } from '@playwright/test';

import { expect } from './fixtures';

export const button = (scope: Page | Locator, name: string): Locator =>
  scope.getByRole('button', { name, exact: true });

export const row = (scope: Page | Locator, text: string | RegExp): Locator =>
  scope.getByRole('row').filter({ hasText: text });

export const dialog = (page: Page, name: string | RegExp): Locator =>
  page.getByRole('dialog', { name });

/** A dialog or menu moves the focus in the frame after it opens, which would redirect keys. */
async function waitForInitialFocus(opened: Locator): Promise<void> {
  await opened.evaluate(() => new Promise((resolve) => requestAnimationFrame(resolve)));
}

/** Sets fields by label: text for inputs, an option's label for selects, a boolean for boxes. */
export async function fill(scope: Locator, fields: Record<string, string | boolean>) {
  if (Object.keys(fields).length > 0) await waitForInitialFocus(scope.first());
  for (const [label, value] of Object.entries(fields)) {
    const field = scope.getByLabel(label, { exact: true });
    if (typeof value === 'boolean') await field.setChecked(value);
    else if (await field.evaluate((one) => one.tagName === 'SELECT')) {
      await field.selectOption({ label: value });
    } else await field.fill(value);
  }
}

/** Fills in a dialog, presses its button, and waits until it closes. */
export async function submit(form: Locator, name: string, fields: Parameters<typeof fill>[1] = {}) {
  await fill(form, fields);
  await button(form, name).click();
  await expect(form).toBeHidden();
}

/** Searches in a picker and takes the match, by keyboard. */
export async function pick(scope: Page | Locator, label: string, name: string): Promise<void> {
  const input = scope.getByRole('combobox', { name: label, exact: true });
  const page = input.page();
  await waitForInitialFocus(input);
  await input.fill(name);
  await expect(page.getByRole('listbox').getByRole('option')).toHaveText([new RegExp(name)]);
  await expect(page.getByRole('listbox').getByRole('option')).toHaveAttribute('data-highlighted');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('listbox')).toBeHidden();
}

/** Chooses from a row's menu, by keyboard. */
export async function choose(scope: Page | Locator, name: string, item: string): Promise<void> {
  const trigger = button(scope, `Actions for ${name}`);
  await trigger.press('Enter');
  const entry = trigger.page().getByRole('menuitem', { name: item, exact: true, disabled: false });
  await waitForInitialFocus(entry);
  await entry.press('Enter');
}

/** Opens the sharing dialog of the page's folder or share, or a tab under Advanced. */
export async function openSharing(page: Page, tab?: string): Promise<Locator> {
  await button(page, 'Share folder').click();
  const sharing = dialog(page, /^Share “/);
  if (tab) {
    await button(sharing, 'Advanced').click();
    await sharing.getByRole('tab', { name: tab }).click();
  }
  return sharing;
}
