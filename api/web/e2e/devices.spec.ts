import { checkScreen, expect, test } from './support/fixtures';
import { choose, dialog, row, submit } from './support/forms';

test('an administrator wipes a device and reads its report', async ({ page, user, createUser }) => {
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

  const report = { removed_files: 12, kept_files: 1, kept_paths: ['draft.txt'], is_complete: true };
  await admin.api('POST', '/auth/wipe/report', { token: user.token, report });
  await page.reload();
  await expect(await openDevices()).toContainText('Wiped');
  await checkScreen(page, 'devices');
  await choose(page, 'Lost laptop', 'Wipe report');
  await expect(dialog(page, 'Wipe of “Lost laptop”')).toContainText('draft.txt');
});
