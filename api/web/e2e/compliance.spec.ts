import { buffer } from 'node:stream/consumers';

import { act, goToConsole } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, fill, pick, row, submit } from './support/forms';

test.use({ timezoneId: 'UTC' });

test(
  'a restore, a legal hold and a retention policy',
  { tag: '@quick' },
  async ({ page, startNode, createUser }) => {
    const admin = await createUser({ name: 'Site Admin', role: 'tenant_admin' }, await startNode());
    await admin.putFiles({ 'case/plan.pdf': 'The plan', 'old.txt': 'Old' });
    const second = Math.ceil(Date.now() / 1000) * 1000;
    await admin.signIn(page, `/files/${admin.shareId}`);
    await expect.poll(() => Date.now()).toBeGreaterThan(second);
    await admin.putFiles({ 'case/ransom.txt': 'Pay up' });

    await act(page, 'case', 'Restore to a point in time');
    const restore = dialog(page, /^Restore “/);
    await fill(restore, { 'Restore to': new Date(second).toISOString().replace(/(:00)?\..*/, '') });
    await expect(row(restore, 'ransom.txt')).toContainText('To the trash');
    await checkScreen(page, 'restore-preview');
    await button(restore, 'Restore').click();
    await button(restore, 'Undo').click();
    await submit(dialog(page, 'Undo this restore?'), 'Undo');
    await expect(restore).toContainText('The last restore was undone.');

    await page.goto(`${admin.node.url}/admin/legal-holds`);
    await button(page, 'Add hold').click();
    await submit(dialog(page, 'Add hold'), 'Add hold', { Name: 'Dispute' });
    await pick(dialog(page, 'Add scope'), 'User', 'Site Admin');
    await submit(dialog(page, 'Add scope'), 'Add scope', { 'Only these file names': '*.pdf' });
    await choose(page, 'Dispute', 'Export');
    await expect(row(page, '1 file, 1 version')).toBeVisible();
    await checkScreen(page, 'admin-legal-holds');
    const downloading = page.waitForEvent('download');
    await button(page, 'Download ZIP').click();
    expect((await buffer(await (await downloading).createReadStream())).includes('The plan')).toBe(
      true,
    );

    await goToConsole(page, 'Retention');
    await button(page, 'Add policy').click();
    const policy = { Name: 'Clean up', 'Applies to': 'All files', 'Days until the action': '0' };
    await submit(dialog(page, 'Add policy'), 'Add policy', policy);
    const confirmation = dialog(page, /existing files/);
    await expect(confirmation).toContainText('1 file under a legal hold');
    await checkScreen(page, 'admin-retention-preview');
    await submit(confirmation, 'Apply to 2 files');
    await expect(row(page, 'Clean up')).toContainText('Move to the trash after 0 days');
  },
);
