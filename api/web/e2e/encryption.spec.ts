import { execFileSync } from 'node:child_process';

import { checkScreen, expect, test } from './support/fixtures';
import { button, dialog, submit } from './support/forms';
import { binary } from './support/node';

test(
  'encryption is turned on and a key is rotated',
  { tag: ['@quick', '@axe'] },
  async ({ page, startNode, createUser }) => {
    const key = test.info().outputPath('encryption.key');
    execFileSync(binary('scaidrived'), ['encryption', 'new-key', key], { env: {}, stdio: 'pipe' });
    const env = {
      SCAIDRIVE_ENCRYPTION_KEY_FILE: key,
      SCAIDRIVE_UPKEEP_ROUND_MS: '100',
    };
    const node = await startNode({ env });
    const admin = await createUser({ role: 'super_admin' }, node);
    await admin.putFiles({ 'note.txt': 'A secret' });
    await admin.signIn(page, '/admin/encryption');
    const region = (name: string) => page.getByRole('region', { name, exact: true });
    await expect(region('Turn on encryption')).toBeVisible();
    await checkScreen(page, 'admin-encryption-off');

    const recovery = test.info().outputPath('recovery.key');
    await node.command(['encryption', 'enable', '--recovery-key-file', recovery, '--wait']);
    await page.reload();
    await expect(region('Status')).toContainText('Encrypted');
    await expect(region('Root key')).toContainText(/Key file.*Available/);
    await checkScreen(page, 'admin-encryption');

    const version = page.getByRole('cell').nth(1);
    await expect(version).toHaveText('1');
    await button(page, 'Rotate').click();
    await submit(dialog(page, /Rotate the key of/), 'Rotate');
    await expect(version).toHaveText('2');
  },
);
