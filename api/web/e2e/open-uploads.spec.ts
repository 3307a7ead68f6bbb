import { checkScreen, expect, test } from './support/fixtures';
import { dialog, submit } from './support/forms';

test('the account page cancels an open upload', async ({ page, createUser }) => {
  const ann = await createUser({ name: 'Ann' });
  const { id } = await ann.createShare('Scans');
  await ann.api('POST', '/uploads', { share_id: id, file_name: 'scan.pdf', file_size: 6 << 20 });
  await ann.signIn(page, '/account');
  const row = page.getByRole('row', { name: /scan\.pdf/ });
  await expect(row).toContainText('MB');
  await checkScreen(page, 'open-uploads');
  await row.getByRole('button').click();
  await page.getByRole('menuitem', { name: 'Cancel upload' }).click();
  await submit(dialog(page, 'Cancel upload'), 'Cancel upload');
  await expect(page.getByRole('heading', { name: 'Open uploads' })).toBeHidden();
});
