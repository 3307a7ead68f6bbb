import { consoleNavigation, goToConsole } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { button, dialog, fill, row, submit } from './support/forms';

test('a new console has 12 entries, and gains the pages that are used', async ({
  page,
  startNode,
  createUser,
}) => {
  const admin = await createUser({ role: 'super_admin' }, await startNode());
  const navigation = consoleNavigation(page);
  const entries = navigation.locator('a, button');
  const probes: string[] = [];
  page.on('request', (request) => /\?limit=1$/.test(request.url()) && probes.push(request.url()));
  const lastProbe = page.waitForResponse(/admin\/partners\?/);
  await admin.signIn(page, '/admin/users');
  await lastProbe;
  await checkScreen(page, 'console-new');
  await expect(entries.last()).toHaveText('More');
  expect(await entries.count()).toBeLessThanOrEqual(12);
  const before = [...probes];
  await goToConsole(page, 'Jobs');
  await goToConsole(page, 'Groups');
  expect(probes).toEqual(before);

  await page.goto(`${admin.node.url}/admin/partners`);
  await expect(navigation.locator('[aria-current]')).toHaveText('Partners');
  await checkScreen(page, 'console-more');
  await button(page, 'Add partner').click();
  await submit(dialog(page, 'Add partner'), 'Add partner', { Name: 'Reseller' });
  await button(navigation, 'More').click();
  await expect(navigation.getByRole('link').last()).toHaveText('Partners');

  const budget = { kind: 'link_downloads', period: 'day', limit: 9 };
  await admin.api('PUT', `/budgets/user/${admin.id}`, budget);
  await page.goto(`${admin.node.url}/admin/users`);
  await expect(entries).toContainText(['Cluster', 'Budgets', 'Partners', 'More']);
  await expect(entries).toHaveCount(14);
});

test('"Add user" takes several addresses, and reports each that fails', async ({
  page,
  startNode,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/status of 4\d\d.*admin\/users$/);
  const admin = await createUser({ role: 'tenant_admin' }, await startNode());
  await admin.signIn(page, '/admin/users');
  await button(page, 'Add user').click();
  const form = dialog(page, 'Add user');
  await fill(form, { 'E-mail addresses': `typo, ${admin.email}` });
  await button(form, 'Add user').click();
  await expect(form.getByRole('alert')).toHaveText(/typo was not added.*com was not added/);
  await submit(form, 'Add user', {
    'E-mail addresses': `ann@example.org, typo\nBo Li <bo@example.org>; ${admin.email}`,
  });
  const report = dialog(page, '2 users added');
  await expect(report.getByRole('alert')).toContainText([
    /typo was not added\. (?!Is not)/,
    `${admin.email} was not added.`,
  ]);
  for (const email of ['ann@example.org', 'bo@example.org'])
    await expect(report.getByLabel(`Link for ${email}`, { exact: true })).toHaveValue(/welcome/);
  await checkScreen(page, 'users-added');
  await submit(report, 'Done');
  await expect(row(page, 'bo@example.org')).toContainText('Bo Li');
});
