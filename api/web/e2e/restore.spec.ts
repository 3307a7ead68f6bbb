import { checkScreen, expect, test } from './support/fixtures';
import { button, dialog, submit } from './support/forms';

test('a restored cluster is resumed from its banner', async ({ page, startNode, createUser }) => {
  const restore = test.info().outputPath('backups');
  await (await startNode()).command(['backup', '--to', restore]);
  const copy = await startNode({ restore });
  const admin = await createUser({ role: 'super_admin' }, copy);
  await admin.signIn(page, '/admin/users');
  const banner = page.getByRole('region', { name: 'Paused after a restore' });
  await expect(banner).toContainText(
    'Paused: connectors, webhooks, SIEM forwarding, mail, directory sync, backups, expiry, ' +
      'links, purges.',
  );
  await expect(banner).toContainText('Access that ended after the backup is back.');
  await checkScreen(page, 'admin-paused');

  await button(page, 'Resume mail').click();
  await submit(dialog(page, 'Resume mail'), 'Resume');
  await expect(banner).toContainText(
    'Paused: connectors, webhooks, SIEM forwarding, directory sync, backups, expiry, ' +
      'links, purges.',
  );
  await button(page, 'Resume all').click();
  await submit(dialog(page, 'Resume all'), 'Resume');
  await expect(banner).toBeHidden();
  expect(JSON.parse(await copy.command(['status', '--json']))).toMatchObject({ paused: [] });
});
