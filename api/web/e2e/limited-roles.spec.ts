import { expectUploads, seededBytes, writeTree } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { button, fill, openSharing, pick, row } from './support/forms';

test('a user uploads without seeing, and then edits without deleting', async ({
  page,
  createUser,
  newPage,
  consoleErrors,
}, info) => {
  consoleErrors.allow(/409/);
  const owner = await createUser({ name: 'Tender Owner' });
  const sender = await createUser({ name: 'Tender Sender' });
  const share = await owner.createShare('Tenders');
  await owner.putFiles(
    { 'offer.txt': 'first', 'scan.bin': 'first', 'bid/a.txt': 'first' },
    share.id,
  );
  await owner.signIn(page, `/files/${share.id}`);
  const sharing = await openSharing(page);
  await pick(sharing, 'Add people, groups or e-mail addresses', sender.name);
  await fill(sharing, { Role: 'Upload only' });
  await button(sharing, 'Share').click();
  await expect(sharing.getByLabel('Role of Tender Sender')).toHaveValue('uploader');

  const other = await newPage();
  await sender.signIn(other, '/shares');
  await expect(row(other, 'Tenders')).toContainText('Upload only');
  await row(other, 'Tenders').getByRole('link').click();
  await expect(other.getByText('You can upload files here')).toBeVisible();
  await checkScreen(other, 'upload-only');
  const [folder, scan] = [info.outputPath('bid'), seededBytes('scan', 300_000)];
  await writeTree(folder, { 'offer.txt': 'second', 'scan.bin': scan });
  for (const [name, paths, stored] of [
    ['Upload files', [`${folder}/offer.txt`, `${folder}/scan.bin`], '/scan (2).bin'],
    ['Upload a folder', [folder], '/bid (2)/scan.bin'],
  ] as const) {
    const chooser = other.waitForEvent('filechooser');
    await button(other, 'Upload').click();
    await other.getByRole('menuitem', { name }).click();
    await (await chooser).setFiles([...paths]);
    await expect(() => owner.item(stored, share.id)).toPass();
    await expectUploads(other, '2 uploads finished');
  }
  expect(String(await owner.read('/offer.txt', share.id))).toBe('first');
  expect(String(await owner.read('/offer (2).txt', share.id))).toBe('second');

  await fill(sharing, { 'Role of Tender Sender': 'Can edit but not delete' });
  await row(other, 'offer.txt').click({ button: 'right' });
  await expect(other.getByRole('menuitem', { name: 'Rename' })).toBeVisible();
  await expect(other.getByRole('menuitem', { name: /Delete|Move/, disabled: false })).toHaveCount(
    0,
  );
  await checkScreen(page, 'sharing-limited-role');
  await fill(sharing, { 'Role of Tender Sender': 'Can view' });
  await expect
    .poll(() =>
      sender.api('GET', `/permissions/effective?resource_type=share&resource_id=${share.id}`),
    )
    .toMatchObject({ permissions: ['READ'] });
});

test('an administrator sets the default quota', async ({ page, createUser }) => {
  const admin = await createUser({ name: 'A Quota Admin', role: 'tenant_admin' });
  await admin.signIn(page, '/admin/quotas');
  await page.getByLabel('Storage for each user', { exact: true }).fill('50');
  await button(page, 'Save').click();
  await expect(page.getByText('Saved')).toBeVisible();
  await checkScreen(page, 'admin-default-quota');
  await page.getByRole('link', { name: 'Users', exact: true }).click();
  await expect(row(page, /50 Gi?B \(default\)/).first()).toBeVisible();
  // Other specs share this tenant.
  await admin.api('PUT', '/quotas/defaults', { user_limit_bytes: null });
});
