import type { Page } from '@playwright/test';

import { goToConsole } from './support/app';
import { checkScreen, expect, test as base } from './support/fixtures';
import { button, choose, dialog, fill, pick, row, submit } from './support/forms';
import type { Schemas, User } from './support/user';

/** These tests change settings of the whole tenant, so each has a node of its own. */
const test = base.extend<{ admin: User }>({
  admin: async ({ startNode, createUser }, use) => {
    const env = { SCAIDRIVE_UPKEEP_ROWS_PER_COMMAND: '20' };
    await use(
      await createUser({ name: 'Site Admin', role: 'super_admin' }, await startNode({ env })),
    );
  },
});

const navigation = (page: Page) => page.getByRole('navigation', { name: 'Administration' });

async function open(page: Page, name: string): Promise<void> {
  await goToConsole(page, name);
  await expect(page.getByRole('heading', { name, level: 1 })).toBeVisible();
}

/** Reads a generated password, and closes its dialog. */
async function takePassword(page: Page): Promise<string> {
  const details = dialog(page, 'Sign-in details');
  const password = await details.getByLabel('Password', { exact: true }).inputValue();
  await submit(details, 'Done');
  return password;
}

async function signIn(page: Page, url: string, email: string, password: string): Promise<void> {
  await page.goto(url);
  await page.locator('input[name=email]').fill(email);
  await page.locator('input[name=password]').fill(password);
  await button(page, 'Sign in').click();
  await expect(button(page, 'Account menu')).toBeVisible();
}

test('the common sections are visible on a desktop and reachable on a phone', async ({
  page,
  admin,
}) => {
  await admin.signIn(page, '/admin');
  const links = navigation(page).getByRole('link');
  await expect(links.last()).toHaveText('Cluster');
  for (const link of await links.all()) await expect(link).toBeInViewport({ ratio: 0.9 });

  await page.setViewportSize({ width: 390, height: 800 });
  await button(page, 'Menu').click();
  await links.last().click();
  await expect(page.getByRole('heading', { name: 'Cluster', level: 1 })).toBeVisible();
  await expect(navigation(page)).toBeHidden();
  await button(page, 'Menu').click();
  await expect(links.last()).toHaveAttribute('aria-current', 'page');
  await expect(links.last()).toBeInViewport({ ratio: 0.9 });
  await checkScreen(page, 'admin-drawer');
  await links.first().click();
  await expect(page).not.toHaveURL(/admin/);
});

test('the overview lists what each role can act on', async ({
  page,
  admin,
  createUser,
  newPage,
  consoleErrors,
}) => {
  const attention = page.getByRole('region', { name: 'Needs attention' });
  const setup = (on: Page) => on.getByRole('region', { name: 'Not set up yet' });
  const owner = await createUser({ name: 'Olga', role: 'tenant_admin' }, admin.node);
  await owner.signIn(page, '/admin');
  await expect(attention).toContainText('Nothing needs attention.');
  await expect(setup(page)).toContainText('Require a second factor');
  await expect(setup(page)).not.toContainText(/three nodes|Add a tenant|colleagues/);

  await owner.putFiles({ 'full.txt': 'x'.repeat(990) });
  await admin.api('PUT', `/quotas/users/${owner.id}`, { limit_bytes: 1000 });
  consoleErrors.allow(/403/);
  await page.route('**/api/v1/webhooks*', (route) => route.fulfill({ status: 403 }));
  await page.reload();
  await expect(attention.getByRole('listitem')).toHaveText([
    /1 quota is nearly or fully used/,
    /Webhooks.*could not be checked/,
  ]);
  await checkScreen(page, 'admin-overview');
  await attention.getByRole('link', { name: 'Quotas' }).click();
  await expect(page).toHaveURL(/admin\/quotas$/);

  const partner = await createUser({ role: 'partner_admin' }, admin.node);
  for (const [user, step] of [
    [partner, 'Add a tenant'],
    [admin, 'three nodes'],
  ] as const) {
    const other = await newPage();
    await user.signIn(other, '/admin');
    await expect(setup(other).getByRole('listitem').last()).toContainText(step);
    await expect(other.getByText('could not be checked')).toHaveCount(0);
    await other.close();
  }
});

test('a local provider can change its model', async ({ page, admin }) => {
  await admin.signIn(page, '/admin/search');
  await button(page, 'Add provider').click();
  await submit(dialog(page, 'Add provider'), 'Add provider', { Name: 'Ours' });
  await expect(row(page, 'Ours')).toContainText('granite-multilingual-107m');
  await choose(page, 'Ours', 'Edit');
  await submit(dialog(page, 'Edit provider'), 'Save', { Model: 'MiniLM (English only)' });
  await expect(row(page, 'Ours')).toContainText('all-MiniLM-L6-v2');
});

test(
  'users, groups, tenants, partners and the audit log',
  { tag: '@quick' },
  async ({ page, admin, newPage }) => {
    await admin.signIn(page, '/admin/users');
    await button(page, 'Add user').click();
    await fill(dialog(page, 'Add user'), {
      'E-mail addresses': 'new@example.com',
      Name: 'New Colleague',
    });
    await checkScreen(page, 'admin-user-form');
    await submit(dialog(page, 'Add user'), 'Add user', { Quota: '5' });
    await expect(page.getByLabel('Link for new@example.com', { exact: true })).toHaveValue(
      /welcome/,
    );
    await submit(dialog(page, 'Welcome link'), 'Done');
    await expect(row(page, 'New Colleague')).toContainText('5 GB');
    await choose(page, 'New Colleague', 'Edit');
    await submit(dialog(page, 'Edit user'), 'Save', { Role: 'Tenant administrator' });
    await choose(page, 'New Colleague', 'Suspend');
    await expect(row(page, 'New Colleague')).toContainText('Suspended');
    await checkScreen(page, 'admin-users');
    await choose(page, 'New Colleague', 'Reactivate');
    await choose(page, 'New Colleague', 'Reset password');
    await submit(dialog(page, 'Reset the password'), 'Reset password');
    const password = await takePassword(page);

    // A tenant administrator has no pages for tenants, partners or the cluster.
    const colleague = await newPage();
    await signIn(colleague, `${admin.node.url}/admin/cluster`, 'new@example.com', password);
    await expect(colleague.getByText('This page is for administrators')).toBeVisible();
    await expect(navigation(colleague).getByRole('link').last()).toHaveText('Settings');
    await colleague.close();

    await open(page, 'Groups');
    await button(page, 'Add group').click();
    await submit(dialog(page, 'Add group'), 'Add group', {
      Name: 'Sales',
      Description: '<i>Field</i>',
    });
    await button(page, '0 members').click();
    const members = dialog(page, 'Members of');
    await pick(members, 'Add a user', 'New Colleague');
    await expect(members.getByLabel('Add a user')).toHaveValue('');
    await pick(members, 'Add a user', 'Site Admin');
    await expect(row(members, '@example.com')).toHaveCount(2);
    await checkScreen(page, 'admin-group-members');
    await button(members, 'Remove Site Admin').click();
    await submit(members, 'Done');
    await expect(row(page, 'Sales')).toContainText('<i>Field</i>1 member');
    await checkScreen(page, 'admin-groups');
    await choose(page, 'Sales', 'Delete');
    await submit(dialog(page, 'Sales'), 'Delete');
    await expect(page.getByText('No groups')).toBeVisible();

    await open(page, 'Users');
    await page.getByLabel('Search users').fill('colleague');
    await expect(page.locator('tbody tr')).toHaveCount(1);
    await choose(page, 'New Colleague', 'Delete');
    await submit(dialog(page, 'New Colleague'), 'Delete');
    await expect(page.getByText('Nothing matches')).toBeVisible();

    await open(page, 'Partners');
    await button(page, 'Add partner').click();
    await submit(dialog(page, 'Add partner'), 'Add partner', {
      Name: 'reseller',
      'Display name': 'Reseller',
    });
    await choose(page, 'Reseller', 'Suspend');
    await submit(dialog(page, 'Reseller'), 'Suspend');
    await expect(row(page, 'Reseller')).toContainText('Suspended');
    await checkScreen(page, 'admin-partners');
    await choose(page, 'Reseller', 'Reactivate');
    await expect(row(page, 'Reseller')).toContainText('Active');
    await choose(page, 'Reseller', 'Show tenants');
    await button(page, 'Add tenant').click();
    await submit(dialog(page, 'Add tenant'), 'Add tenant', {
      Name: 'customer',
      'Display name': 'Customer',
    });
    await choose(page, 'Customer', 'Set quota');
    await submit(dialog(page, 'Quota of'), 'Save', { Limit: '2', 'Unit of Limit': 'TB' });
    await expect(row(page, 'Customer')).toContainText('0 B of 2 TB');
    await checkScreen(page, 'admin-tenants');
    await button(page, 'Add tenant').click();
    await submit(dialog(page, 'Add tenant'), 'Add tenant', {
      Name: 'shop',
      'Display name': 'Shop',
    });
    await choose(page, 'Shop', 'Create key');
    await submit(dialog(page, 'Create key'), 'Create key', { Name: 'Backend' });
    await expect(page.getByRole('textbox', { name: 'API key' })).toHaveValue(/^sdk_/);
    await button(page, 'Done').click();
    await choose(page, 'Customer', 'Add administrator');
    const address = { 'E-mail address': 'it@example.org' };
    await submit(dialog(page, 'Add an administrator'), 'Add administrator', address);
    const customer = await newPage();
    await signIn(customer, `${admin.node.url}/admin`, 'it@example.org', await takePassword(page));
    await expect(customer.getByText('Add your colleagues')).toBeVisible();
    await open(customer, 'Users');
    await expect(customer.locator('tbody tr')).toHaveText([/it@example.org.*Tenant administrator/]);
    await customer.close();

    await open(page, 'Audit log');
    await expect(row(page, 'User suspended')).toContainText(/Site Admin.*New Colleague/);
    await checkScreen(page, 'admin-audit');
    await pick(page, 'User', 'Site Admin');
    await page.getByLabel('Category').selectOption('Sign-in');
    await expect(row(page, 'User suspended')).toHaveCount(0);
    await expect(row(page, 'User password set').first()).toBeVisible();
    await button(page, 'Clear filters').click();
    await button(page, 'Group created').click();
    await checkScreen(page, 'admin-audit-event');
    await submit(dialog(page, 'Group created'), 'Show events of this item');
    await expect(page.locator('tbody tr')).toHaveCount(5);
  },
);

test(
  'quotas, budgets, settings and jobs',
  { tag: '@quick' },
  async ({ page, admin, createUser }) => {
    const user = await createUser({ name: 'Video Editor' }, admin.node);
    const notes = Array.from(
      { length: 32 },
      (_, at) => [`Notes/${at}.txt`, 'x'.repeat(1000)] as const,
    );
    await admin.putFiles(Object.fromEntries(notes));
    await user.putFiles({ 'clip.bin': new Uint8Array(900_000) });
    await admin.signIn(page, '/admin/quotas');

    await button(page, 'Add quota').click();
    const quota = dialog(page, 'Add quota');
    await pick(quota, 'User', user.name);
    await fill(quota, {
      Limit: '1',
      'Unit of Limit': 'MB',
      Enforcement: 'Soft',
      'Grace period (days)': '3',
    });
    await checkScreen(page, 'admin-quota-form');
    await submit(quota, 'Save');
    await expect(row(page, user.name)).toContainText('900 kB of 1 MB');
    await choose(page, user.name, 'Edit');
    const exemption = {
      'Exempt: keep this quota, but do not enforce it': true,
      Reason: 'Deadline',
    };
    await submit(dialog(page, 'Quota of'), 'Save', exemption);
    const largest = page.getByRole('region', { name: 'Largest users' }).getByRole('listitem');
    await expect(largest).toHaveText([/Video Editor900 kB/, /Site Admin32 kB/]);
    await checkScreen(page, 'admin-quotas');
    await choose(page, user.name, 'Remove');
    await expect(page.getByText('No quotas')).toBeVisible();
    await button(page, 'Undo').click();
    await expect(row(page, user.name)).toContainText('Exempt');
    expect(await admin.api('GET', `/quotas/users/${user.id}`)).toMatchObject({
      limit_bytes: 1e6,
      limit_type: 'soft',
      grace_period_days: 3,
      exempt_reason: 'Deadline',
    });

    await open(page, 'Team folders');
    await expect(row(page, user.name)).toContainText('900 kB');
    await checkScreen(page, 'admin-shares');

    // A daily budget starts again at midnight UTC.
    await expect.poll(() => new Date().toISOString(), { timeout: 90_000 }).not.toContain('T23:59');
    await open(page, 'Budgets');
    await button(page, 'Add budget').click();
    const budget = {
      'Applies to': 'Your whole tenant',
      Period: 'Per day',
      Limit: '2',
      'Unit of Limit': 'MB',
    };
    await submit(dialog(page, 'Add budget'), 'Save', budget);
    await user.read('/clip.bin');
    const budgets = page.getByRole('list', { name: 'Budgets' });
    await expect(budgets).toContainText('900 kB of 2 MB');
    await expect(budgets.getByRole('img')).toHaveAccessibleName(/900 kB$/);
    await checkScreen(page, 'admin-budgets');
    await choose(page, 'Downloaded data of Unnamed company', 'Edit');
    await submit(dialog(page, 'Budget of'), 'Save', { Limit: '1' });
    await expect(user.read('/clip.bin')).rejects.toThrow('BUDGET_EXCEEDED');
    await choose(page, 'Downloaded data of Unnamed company', 'Delete');
    await submit(dialog(page, 'Delete'), 'Delete');
    await expect(page.getByText('No budgets')).toBeVisible();

    await open(page, 'Settings');
    const save = async (name: string, fields: Parameters<typeof fill>[1]) => {
      const section = page.getByRole('region', { name });
      await fill(section, fields);
      await button(section, 'Save').click();
    };
    await checkScreen(page, 'admin-settings');
    await save('Storage', { 'Largest file': '100', 'Versions per file': '20' });
    await save('External links', {
      'Require a password on every link': true,
      'Longest lifetime (days)': '30',
    });
    await save('Rate limits', { 'Per user': '9000' });
    await expect
      .poll(
        async () => (await admin.api<Schemas['TenantDetails']>('GET', '/admin/tenant')).settings,
      )
      .toMatchObject({
        max_file_size_bytes: 100e9,
        max_versions: 20,
        link_password_required: true,
        link_max_lifetime_days: 30,
      });
    await expect
      .poll(() => admin.api('GET', '/admin/tenant/rate-limits'))
      .toMatchObject({ user: 9000 });

    await admin.api('POST', `/folders/${(await admin.item('/Notes')).id}/copy`, {
      name: 'Copy',
      target_share_id: admin.shareId,
    });
    await open(page, 'Jobs');
    await expect(row(page, 'Copy a folder')).toContainText(/Succeeded.*Site Admin/);
    await page.getByLabel('Jobs of').selectOption('The whole cluster');
    await expect(row(page, 'Build the listing index')).toContainText('System');
    await checkScreen(page, 'admin-jobs');
  },
);
