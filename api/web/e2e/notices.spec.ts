import { act, button, goTo, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';

test(
  'a share arrives in the inbox, opens, and can be followed',
  { tag: '@quick' },
  async ({ page, createUser }) => {
    const [ann, bob] = [await createUser({ name: 'Ann' }), await createUser({ name: 'Bob' })];
    const { id: share } = await ann.createShare('Team');
    await ann.putFiles({ 'plan.txt': 'The plan' }, share);
    await bob.signIn(page, '/notifications');
    await expect(page.getByText('No notifications')).toBeVisible();

    const message = '<img src=x> Please read this.';
    const grant = { recipients: [{ principal_id: bob.id }], role: 'reader', message };
    await ann.api('POST', `/sharing/share/${share}/grants`, grant);
    await expect(button(page, 'Notifications, 1 unread')).toBeVisible();
    await expect(page.getByRole('blockquote')).toHaveText(message);
    await checkScreen(page, 'notices');
    await goTo(page, 'My files');
    await button(page, 'Notifications, 1 unread').click();
    const panel = page.getByRole('dialog', { name: 'Notifications' });
    await expect(panel.locator('.avatar-person')).toHaveText('A');
    await checkScreen(page, 'notices-panel');
    await page.keyboard.press('Escape');
    await expect(button(page, 'Notifications, 1 unread')).toBeFocused();
    await page.keyboard.press('Enter');
    await page.getByRole('link', { name: 'Ann shared “Team” with you' }).click();
    await expect(item(page, 'plan.txt')).toBeVisible();

    await act(page, 'plan.txt', 'Follow');
    await button(page, 'Notifications').click();
    await panel.getByRole('link', { name: 'Following' }).click();
    await expect(page.getByRole('link', { name: 'plan.txt' })).toBeVisible();
    await button(page, 'Unfollow').click();
    await expect(page.getByText('You follow nothing')).toBeVisible();

    await page.getByRole('link', { name: 'Settings' }).click();
    await page.getByLabel('Digests of followed items').selectOption('Every day');
    await expect
      .poll(() => bob.api('GET', '/users/me/notice-preferences'))
      .toMatchObject({ digest_minutes: 1440 });
  },
);
