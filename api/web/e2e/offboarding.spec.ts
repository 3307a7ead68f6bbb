import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, fill, pick, row, submit } from './support/forms';

test(
  'off-boarding a user, and a hold afterwards',
  { tag: '@quick' },
  async ({ page, startNode, createUser, consoleErrors }) => {
    // The dialog first asks for an earlier off-boarding.
    consoleErrors.allow(/404.*\/offboarding$/);
    const node = await startNode();
    const admin = await createUser({ name: 'Site Admin', role: 'tenant_admin' }, node);
    const leaver = await createUser({ name: 'Old Owner' }, node);
    const successor = await createUser({ name: 'New Owner' }, node);
    await leaver.putFiles({ 'case/plan.txt': 'The plan' });

    await admin.signIn(page, '/admin/users');
    await choose(page, 'Old Owner', 'Off-board');
    const form = dialog(page, 'Off-board Old Owner');
    await pick(form, 'Successor', 'New Owner');
    await expect(form).toContainText('Team folders to hand over');
    await checkScreen(page, 'offboarding-preview');
    await button(form, 'Off-board').click();
    await expect(form).toContainText('New Owner has taken over');
    await checkScreen(page, 'offboarding-result');
    await button(form, 'Done').click();
    await expect(row(page, 'Old Owner')).toContainText('Off-boarded');
    expect(String(await successor.read('case/plan.txt', leaver.shareId))).toBe('The plan');

    await page.goto(`${node.url}/admin/legal-holds`);
    await button(page, 'Add hold').click();
    await submit(dialog(page, 'Add hold'), 'Add hold', { Name: 'Dispute' });
    await pick(dialog(page, 'Add scope'), 'User', 'Old Owner');
    await submit(dialog(page, 'Add scope'), 'Add scope');
    await choose(page, 'Dispute', 'Export');
    await expect(row(page, '1 file, 1 version')).toBeVisible();
  },
);

test('deciding about what a suspended administrator set up', async ({
  page,
  newPage,
  startNode,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/404.*\/offboarding$/);
  // The sign-in with a paused password.
  consoleErrors.allow(/403.*authorize/);
  const node = await startNode();
  const admin = await createUser({ name: 'Site Admin', role: 'tenant_admin' }, node);
  const leaver = await createUser({ name: 'Old Admin', role: 'tenant_admin' }, node);
  const robot = await leaver.api('POST', '/admin/service-accounts', {
    name: 'Robot',
    scopes: ['files:read'],
  });
  for (const name of ['Export', 'Import', 'Report']) {
    await leaver.api('POST', `/admin/service-accounts/${robot.id}/keys`, { name });
  }
  for (const email of ['ann@example.com', 'bob@example.com']) {
    const { id } = await admin.api('POST', '/admin/users', { email });
    await leaver.api('POST', `/admin/users/${id}/password`, { password: email });
  }
  await leaver.api('POST', '/sync/devices', { device_id: 'laptop', device_name: 'Laptop' });
  await admin.api('POST', `/admin/users/${leaver.id}/suspend`);

  const colleague = await newPage();
  await colleague.goto(node.url);
  await colleague.locator('[name=email]').fill('ann@example.com');
  await colleague.locator('[name=password]').fill('ann@example.com');
  await button(colleague, 'Sign in').click();
  await expect(colleague.getByRole('alert')).toContainText('Ask an administrator to adopt it');

  await admin.signIn(page, '/admin');
  const attention = page.getByRole('region', { name: 'Needs attention' });
  await expect(attention).toContainText('are paused');
  await expect(attention).toContainText('await off-boarding');
  await page.goto(`${node.url}/admin/service-accounts`);
  await button(page, '3 keys').click();
  await row(page, 'Export').getByRole('link', { name: 'Paused until adopted' }).click();
  const keys = page.getByRole('region', { name: 'API key' });
  await expect(row(keys, 'Export')).toContainText(leaver.email);
  await checkScreen(page, 'offboarding-undecided');
  await choose(keys, 'Export (Robot)', 'Adopt');
  await submit(dialog(page, /^Adopt/), 'Adopt');
  await expect(row(keys, 'Export')).toBeHidden();
  await button(keys, 'End all').click();
  await submit(dialog(page, 'End “API key (2)”?'), 'End');
  await expect(keys).toBeHidden();
  expect(await admin.api('GET', `/admin/service-accounts/${robot.id}/keys`)).toMatchObject({
    keys: [{ name: 'Export' }],
  });

  await choose(page, 'Old Admin', 'Off-board');
  const form = dialog(page, 'Off-board Old Admin');
  await pick(form, 'Successor', 'Site Admin');
  await expect(form).toContainText('will lose their password: 2');
  await checkScreen(page, 'offboarding-passwords');
  await fill(form, {
    'Keep all: Password set for another user (2)': true,
    'Wipe their devices': true,
  });
  await expect(form).not.toContainText('will lose their password');
  await button(form, 'Off-board').click();
  await expect(form).toContainText('Devices that will be wiped: 1');
  await button(form, 'Done').click();
  await expect(page.getByText('Nothing needs a decision')).toBeVisible();
  await colleague.locator('[name=password]').fill('ann@example.com');
  await button(colleague, 'Sign in').click();
  await expect(colleague.getByRole('link', { name: 'Trash' })).toBeVisible();
  await colleague.close();
});

test('a suspension, demotion or deletion lists what it pauses', async ({
  page,
  startNode,
  createUser,
}) => {
  const node = await startNode();
  const admin = await createUser({ name: 'Site Admin', role: 'tenant_admin' }, node);
  for (const name of ['Ann', 'Bob', 'Cleo']) {
    const other = await createUser({ name: `${name} Admin`, role: 'tenant_admin' }, node);
    const account = { name: `Robot of ${name}`, scopes: ['files:read'] };
    const robot = await admin.api('POST', '/admin/service-accounts', account);
    await other.api('POST', `/admin/service-accounts/${robot.id}/keys`, { name: 'Export' });
  }
  await admin.signIn(page, '/admin/users');

  await choose(page, 'Ann Admin', 'Suspend');
  const suspension = dialog(page, 'Ann Admin');
  await expect(suspension.getByRole('listitem')).toHaveText(['Export (Robot of Ann) (API key)']);
  await checkScreen(page, 'pause-warning');
  await submit(suspension, 'Suspend', { 'Adopt them, so that they keep working': true });
  await expect(row(page, 'Ann Admin')).toContainText('Suspended');
  expect(await admin.api('GET', '/admin/belongings')).toMatchObject({ items: [] });

  await choose(page, 'Bob Admin', 'Edit');
  await fill(dialog(page, 'Edit user'), { Role: 'User' });
  await button(dialog(page, 'Edit user'), 'Save').click();
  await submit(dialog(page, 'Bob Admin'), 'Save');
  expect(await admin.api('GET', '/admin/belongings')).toMatchObject({
    items: [{ name: 'Export (Robot of Bob)', is_paused: true }],
  });

  await choose(page, 'Cleo Admin', 'Delete');
  const deletion = dialog(page, 'Cleo Admin');
  await button(deletion, 'Delete').click();
  await expect(deletion.getByRole('listitem')).toHaveText(['Export (Robot of Cleo) (API key)']);
  await submit(deletion, 'Delete', { 'Adopt them, so that they keep working': true });
  expect(await admin.api('GET', '/admin/belongings')).toMatchObject({
    items: [{ name: 'Export (Robot of Bob)' }],
    awaiting_offboarding: [{ display_name: 'Ann Admin' }, { is_deleted: true }],
  });
});
