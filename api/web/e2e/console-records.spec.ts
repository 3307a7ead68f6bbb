// The audit log, backups and device lists show what happened, in plain words.

import { choose as chooseAction } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { button, dialog, fill, row, submit } from './support/forms';

const ADMIN = { name: 'Site Admin', role: 'super_admin' } as const;

test('a refused deletion is audited', async ({ page, startNode, createUser }) => {
  const node = await startNode();
  const admin = await createUser(ADMIN, node);
  const user = await createUser({ name: 'Una User' }, node);
  const [plan, tax] = await user.putFiles({ 'case/plan.txt': 'a', 'tax.txt': 'b' });
  const hold = await admin.api('POST', '/enterprise/legal-holds', { name: 'Dispute' });
  const scope = { scope_type: 'file', scope_id: plan?.id };
  await admin.api('POST', `/enterprise/legal-holds/${hold.id}/items`, scope);
  const policy = { name: 'Tax years', scope_type: 'tenant', minimum_days: 100 };
  await admin.api('POST', '/enterprise/retention-policies', policy);
  const folder = await user.item('/case');
  for (const path of [`/folders/${folder.id}`, `/files/${tax?.id}`])
    await expect(user.api('DELETE', `${path}?permanent=true`)).rejects.toThrow('BLOCKED');

  await admin.signIn(page, '/admin/audit');
  for (const [title, facts] of Object.entries({
    'Deletion refused by a legal hold': ['/case/plan.txt', 'Dispute'],
    'Deletion refused by a retention policy': ['/tax.txt', 'Tax years', 'Kept until'],
  })) {
    await expect(row(page, title)).toContainText('Una User');
    await button(page, title).click();
    for (const fact of facts) await expect(dialog(page, title).locator('dl')).toContainText(fact);
    await checkScreen(page, 'admin-refused-deletion');
    await page.keyboard.press('Escape');
  }
});

test('“Find in all backups” finds a newer backup', async ({ page, startNode, createUser }) => {
  const admin = await createUser(ADMIN, await startNode());
  await admin.putFiles({ 'report-1.txt': 'a' });
  await admin.signIn(page, '/admin/backups');
  await button(page, 'Set up backups').click();
  await submit(dialog(page, 'Set up backups'), 'Test and save', {
    Path: test.info().outputPath('target'),
    'Create the directory if it is missing': true,
    // No scheduled run must start during the test.
    'Time of day (UTC)': new Date(Date.now() - 3_600_000).toISOString().slice(11, 16),
    'I have saved this key outside the cluster': true,
  });
  await expect(row(page, 'Complete')).toHaveCount(1);
  const find = page.getByRole('region', { name: 'Find in all backups' });
  await find.getByRole('textbox').fill('report*');
  await find.getByRole('textbox').press('Enter');
  await expect(row(find, 'report-')).toHaveCount(1);
  await admin.putFiles({ 'report-2.txt': 'b' });
  await button(page, 'Back up now').click();
  await expect(row(page, 'Complete')).toHaveCount(2);
  await find.getByRole('textbox').press('Enter');
  await expect(row(find, 'report-')).toHaveCount(2);
  await expect(find).not.toContainText('default');
});

test('a size is shown rounded', async ({ page, createUser }) => {
  await (await createUser(ADMIN)).signIn(page, '/admin/settings');
  await expect(page.getByLabel('Largest file', { exact: true })).toHaveValue('5.4');
});

test('an error names fields by their labels', async ({ page, createUser, consoleErrors }) => {
  consoleErrors.allow(/422.*retention-policies/);
  await (await createUser(ADMIN)).signIn(page, '/admin/retention');
  await button(page, 'Add policy').click();
  const form = dialog(page, 'Add policy');
  await fill(form, { Name: 'Empty', 'Applies to': 'All files' });
  await button(form, 'Add policy').click();
  await expect(form.getByRole('alert')).toContainText('Enter the days to keep');
  await fill(form, { 'Days to keep': '10', 'Days until the action': '5' });
  await button(form, 'Add policy').click();
  await expect(form.getByRole('alert')).toContainText(/^Days [^_]+$/);
});

test('the audit log and quotas use names and units', async ({ page, startNode, createUser }) => {
  const admin = await createUser(ADMIN, await startNode());
  await admin.api('PUT', '/quotas/tenant', { limit_bytes: 2e9 });
  await admin.api('PATCH', '/admin/tenant', { settings: { max_file_size_bytes: 1e9 } });
  await admin.signIn(page, '/admin/audit');
  await page.getByRole('button', { name: /^Tenant .*(updated|changed)/ }).click();
  const facts = page.getByRole('dialog').locator('dl');
  await expect(facts).toContainText('Largest file1 GBLargest file, before5.4 GB');
  await expect(facts).not.toContainText('default');
  await page.keyboard.press('Escape');
  await button(page, 'User signed in').click();
  await expect(facts).toContainText('Chrome (Linux)');
  await page.goto(`${admin.node.url}/admin/quotas`);
  await expect(row(page, 'of 2 GB')).toContainText('Unnamed company');
});

test('the audit log explains an administrator of another tenant', async ({
  page,
  startNode,
  createUser,
}) => {
  const node = await startNode();
  const operator = await createUser(ADMIN, node);
  const { partner_id } = await operator.api<{ partner_id: string }>('GET', '/users/me');
  const tenant = await operator.api('POST', `/admin/partners/${partner_id}/tenants`, {
    name: 'blue',
  });
  const email = 'bo@blue.example';
  const path = `/admin/tenants/${tenant.id}/administrators`;
  const { password } = await operator.api<{ password: string }>('POST', path, { email });
  await page.goto(`${node.url}/admin/audit`);
  await page.locator('[name=email]').fill(email);
  await page.locator('[name=password]').fill(password);
  await button(page, 'Sign in').click();
  await expect(row(page, 'Administrator from outside your organization').first()).toBeVisible();
  await expect(page.getByText('Unknown user')).toHaveCount(0);
});

test.describe('on a phone', () => {
  test.use({ viewport: { width: 390, height: 800 }, hasTouch: true, isMobile: true });

  test('devices show when they were last seen', async ({ page, user }) => {
    await user.api('POST', '/sync/devices', { device_id: 'laptop', device_name: 'Laptop' });
    await user.signIn(page, '/account');
    const rows = row(page, /Laptop|Chrome \(/);
    await expect(rows.first()).toBeVisible();
    for (const one of await rows.all()) await expect(one.getByText('Last seen:')).toBeVisible();
    await checkScreen(page, 'devices-phone');
  });

  test('a file is kept offline without a storage estimate', async ({ page, user }) => {
    await page.addInitScript(() => {
      for (const name of ['estimate', 'persist'])
        Reflect.deleteProperty(StorageManager.prototype, name);
    });
    await user.putFiles({ 'plan.txt': 'The plan' });
    await user.signIn(page);
    await button(page, 'Actions for plan.txt').tap();
    await chooseAction(page, 'Make available offline');
    await expect(page.getByText('Available offline: “plan.txt”')).toBeVisible();
  });
});
