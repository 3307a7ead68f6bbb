import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';

import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, fill, row, submit } from './support/forms';

test(
  'a connector is set up, mapped and run',
  { tag: '@quick' },
  async ({ page, startNode, createUser }) => {
    const node = await startNode({ env: { SCAIDRIVE_EGRESS_ALLOW: '127.0.0.1/32' } });
    const admin = await createUser({ name: 'Site Admin', role: 'tenant_admin' }, node);
    await admin.api('POST', '/shares', {
      name: 'Books',
      share_type: 'project',
      owner_id: admin.id,
    });
    const server = createServer((socket) => socket.destroy());
    await once(server.listen(0, '127.0.0.1').unref(), 'listening');
    await admin.signIn(page, '/admin/connectors');

    await button(page, 'Add connector').click();
    const form = dialog(page, 'Add connector');
    await form.getByText('More options').click();
    await fill(form, {
      Name: 'Finance',
      Server: '127.0.0.1',
      Port: String((server.address() as AddressInfo).port),
      'SMB share name': 'finance',
      'User name': 'scaidrive',
      Password: 'secret',
      'ScaiDrive team folder': 'Books',
      'Leave out': '*.tmp\n/Old files',
    });
    await checkScreen(page, 'admin-connector-form');
    await submit(form, 'Add connector');
    await choose(page, 'Finance', 'Test connection');
    await expect(page.getByText('The connection failed.')).toBeVisible();

    await choose(page, 'Finance', 'Identity mappings');
    const mappings = dialog(page, /^Identity mappings/);
    const buffer = Buffer.from(`Source;Target\r\nCORP\\ann;${admin.email}\r\n`);
    await mappings
      .getByLabel('Replace the table')
      .setInputFiles({ name: 'map.csv', mimeType: 'application/vnd.ms-excel', buffer });
    await submit(mappings, 'Save');
    await choose(page, 'Finance', 'Identity mappings');
    await expect(mappings.getByLabel('Target of CORP\\ann')).toHaveValue(admin.email);
    await checkScreen(page, 'admin-connector-mappings');
    await submit(mappings, 'Save', { 'Target of CORP\\ann': 'nobody' });

    await button(page, 'Sync now: Finance').click();
    await expect(row(page, 'Finance')).toContainText('Needs attention');
    await checkScreen(page, 'admin-connectors');
    await choose(page, 'Finance', 'Run history');
    await expect(row(dialog(page, /^Runs/), 'On request')).toContainText(/Failed.*1 error/);
    await checkScreen(page, 'admin-connector-runs');
    await page.keyboard.press('Escape');

    await choose(page, 'Finance', 'Edit');
    await submit(dialog(page, 'Edit connector'), 'Save', { Direction: 'Only into ScaiDrive' });
    expect(await admin.api('GET', '/smb-connectors')).toMatchObject({
      connectors: [
        {
          sync_direction: 'smb_to_scaidrive',
          sync_permissions: true,
          exclude_patterns: { patterns: ['*.tmp', '/Old files'] },
        },
      ],
    });
  },
);
