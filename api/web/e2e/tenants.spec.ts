import { mkdir } from 'node:fs/promises';

import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, fill, row, submit } from './support/forms';

test('a tenant is exported, deleted and imported again', async ({
  page,
  startNode,
  createUser,
}, info) => {
  const node = await startNode({ env: { SCAIDRIVE_UPKEEP_ROUND_MS: '100' } });
  const admin = await createUser({ name: 'Site Admin', role: 'super_admin' }, node);
  await node.command(['tenant', 'add', 'blue']);
  await node.command(['user', 'add', 'bo@blue.example', '--tenant', 'blue']);
  const archive = info.outputPath('archive');
  await mkdir(archive, { recursive: true });
  const tenants = page.getByRole('table', { name: 'Tenants', exact: true });
  const deletions = page.getByRole('table', { name: 'Pending deletions' });
  const job = { timeout: 60_000 };
  await admin.signIn(page, '/admin/tenants');

  await choose(tenants, 'blue', 'Export tenant');
  const exporting = dialog(page, 'Export “blue”');
  const key = await exporting.getByLabel('Export key', { exact: true }).inputValue();
  await checkScreen(page, 'tenant-export');
  await submit(exporting, 'Export tenant', {
    Path: archive,
    'I have saved this key outside the cluster': true,
  });
  await expect(row(page, 'Export to')).toContainText('Succeeded', job);

  const deleting = dialog(page, 'Delete “blue”?');
  const name = 'Type “blue” to confirm';
  await choose(tenants, 'blue', 'Delete tenant');
  await fill(deleting, { [name]: 'red' });
  await button(deleting, 'Delete tenant').click();
  await expect(deleting).toContainText('The name does not match.');
  await submit(deleting, 'Delete tenant', { [name]: 'blue' });
  await expect(deletions).toContainText('Scheduled');
  await expect(row(tenants, 'blue')).toContainText('Suspended');
  await checkScreen(page, 'tenant-deletion');
  await choose(deletions, 'blue', 'Cancel deletion');
  await expect(deletions).toBeHidden();
  await expect(row(tenants, 'blue')).toContainText('Active');

  await choose(tenants, 'blue', 'Delete tenant');
  await submit(deleting, 'Delete tenant', { [name]: 'blue', 'Grace period in days': '0' });
  await expect(row(tenants, 'blue')).toBeHidden(job);
  await expect.poll(() => node.command(['tenant', 'deletions']), job).not.toContain('blue');

  await button(page, 'Import tenant').click();
  await submit(dialog(page, 'Import tenant'), 'Import tenant', {
    Path: archive,
    'Export key': key,
  });
  await expect(row(tenants, 'blue')).toContainText('Active', job);
  expect(await node.command(['user', 'list', '--tenant', 'blue'])).toContain('bo@blue.example');
});
