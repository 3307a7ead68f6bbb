import { checkScreen, expect, test } from './support/fixtures';
import { choose, dialog, row, submit } from './support/forms';

test(
  'an administrator wipes a device and reads its report',
  { tag: '@quick' },
  async ({ page, user, createUser }) => {
    const admin = await createUser({ name: 'Device Admin', role: 'tenant_admin' });
    const device = { device_id: 'lost', device_name: 'Lost laptop', platform: 'linux' };
    await user.api('POST', '/sync/devices', device);
    await user.api('POST', '/users/me/app-passwords', { name: 'Backup' });
    const openDevices = async () => {
      await choose(page, user.name, 'Devices');
      return row(dialog(page, `Devices of ${user.name}`), 'Lost laptop');
    };

    await admin.signIn(page, `/admin/users?search=${user.email}`);
    const laptop = await openDevices();
    await choose(page, 'Lost laptop', 'Wipe');
    await expect(dialog(page, 'Wipe “Lost laptop”?')).toContainText('keep working: Backup.');
    await submit(dialog(page, 'Wipe “Lost laptop”?'), 'Wipe');
    await expect(laptop).toContainText('Wipe pending');
    await expect(user.api('GET', '/users/me')).rejects.toThrow('AUTH_TOKEN_INVALID');

    const report = {
      removed_files: 12,
      kept_files: 1,
      kept_paths: ['draft.txt'],
      is_complete: true,
    };
    await admin.api('POST', '/auth/wipe/report', { token: user.token, report });
    await page.reload();
    await expect(await openDevices()).toContainText('Wiped');
    await checkScreen(page, 'devices');
    await choose(page, 'Lost laptop', 'Wipe report');
    await expect(dialog(page, 'Wipe of “Lost laptop”')).toContainText('draft.txt');
  },
);

test('a revoked Nextcloud client is shown as out of reach', async ({ page, user, createUser }) => {
  const admin = await createUser({ name: 'Wipe Admin', role: 'tenant_admin' });
  const { secret } = await user.api<{ secret: string }>('POST', '/users/me/app-passwords', {
    name: 'Laptop',
  });
  const laptop = row(dialog(page, `Devices of ${user.name}`), 'Laptop');
  await admin.signIn(page, `/admin/users?search=${user.email}`);
  await choose(page, user.name, 'Devices');
  await choose(page, 'Laptop', 'Revoke');
  await expect(dialog(page, 'Revoke “Laptop”?')).toContainText('cannot be wiped afterwards');
  await submit(dialog(page, 'Revoke “Laptop”?'), 'Revoke');
  await expect(laptop).toContainText('Revoked');

  await page.request.post('/index.php/core/wipe/check', { form: { token: secret } });
  await page.reload();
  await choose(page, user.name, 'Devices');
  await expect(laptop).toContainText('Cannot be wiped');
  await choose(page, 'Laptop', 'Wipe');
  await expect(dialog(page, 'Wipe “Laptop”?')).toContainText(/has signed out.*Android app/);
});
