import { checkScreen, expect, test } from './support/fixtures';
import { button, dialog, fill, row, submit } from './support/forms';

test(
  'storage, devices and password',
  { tag: '@quick' },
  async ({ page, node, user, newPage, consoleErrors }) => {
    await node.command(['quota', 'set', 'user', user.email, '1000000']);
    await user.putFiles({
      'kept.bin': new Uint8Array(300 * 1000),
      'old.bin': new Uint8Array(100 * 1000),
    });
    await user.api('DELETE', `/files/${(await user.item('/old.bin')).id}`);
    const device = { device_id: 'laptop', device_name: 'Laptop', platform: 'linux' };
    await user.api('POST', '/sync/devices', device);
    await user.signIn(page, '/account');

    const storage = page.getByRole('region', { name: 'Storage' });
    await expect(storage).toContainText('400 kB of 1 MB');
    await expect(storage.getByRole('listitem')).toHaveText([
      'Files 300 kB',
      'Old versions 0 B',
      'Trash 100 kB',
      'Free 600 kB',
    ]);
    const clients = page.getByRole('region', { name: 'Sync clients' });
    const act = async (name: string, action: string) => {
      await button(clients, `Actions for ${name}`).click();
      await page.getByRole('menuitem', { name: action }).click();
    };
    await act('Laptop', 'Rename');
    await submit(dialog(page, 'Rename device'), 'Save', { Name: 'Work laptop' });
    await expect(row(clients, 'Work laptop')).toContainText('linux');
    await storage.scrollIntoViewIfNeeded();
    await checkScreen(page, 'account');
    await act('Work laptop', 'Remove');
    await submit(dialog(page, 'Work laptop'), 'Remove');
    await expect(page.getByText('No devices')).toBeVisible();

    const form = page.getByRole('region', { name: 'Password' });
    const change = async (current: string, repeated: string) => {
      await fill(form, {
        'Current password': current,
        'New password': 'a new passphrase',
        'Repeat new password': repeated,
      });
      await button(form, 'Change password').press('Enter');
    };
    await change(user.password, 'a different one');
    await expect(form.getByRole('alert')).toHaveText('The new passwords do not match.');
    consoleErrors.allow(/422.*me\/password/);
    await change('not the password', 'a new passphrase');
    await expect(form.getByRole('alert')).toContainText('Current password: ');
    // The notice of the change can make the page reload its lists before it has the new cookie.
    consoleErrors.allow(/status of 401/);
    await change(user.password, 'a new passphrase');
    await expect(page.getByText('Your password was changed.')).toBeVisible();
    await Object.assign(user, { password: 'a new passphrase' }).signIn(await newPage(), '/account');

    // The session that changed the password stays signed in, and is no administrator's.
    await page.goto('/admin/users');
    await expect(page.getByText('This page is for administrators')).toBeVisible();
  },
);
