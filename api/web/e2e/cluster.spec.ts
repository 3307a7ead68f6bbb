import { randomBytes } from 'node:crypto';

import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, submit } from './support/forms';

test('nodes are added, watched, drained and removed', async ({ page, startNode, createUser }) => {
  // Re-encoding must not pause because the machine's disk is nearly full.
  const env = { SCAIDRIVE_CHUNKS_CARE_SECONDS: '1', SCAIDRIVE_UPKEEP_FREE_PERCENT: '0' };
  const first = await startNode({ env });
  const admin = await createUser({ role: 'super_admin' }, first);
  const content = randomBytes(300_000);
  await admin.putFiles({ 'data.bin': content });
  await admin.signIn(page, '/admin/cluster');
  const health = page.getByRole('region', { name: 'Health' });
  const card = (id: number) => page.getByRole('region', { name: `Node ${id}` });
  await expect(health).toContainText(/Healthy.*Tolerates no drive or node failure/);

  await button(page, 'Add node').click();
  const adding = dialog(page, 'Add node');
  await adding.getByLabel('Number of nodes').fill('2');
  await page.keyboard.press('Enter');
  const commands = await adding.getByLabel('Commands', { exact: true }).inputValue();
  expect(commands).toContain(`--via ${first.clusterAddress}`);
  await checkScreen(page, 'admin-add-node');
  await submit(adding, 'Done');
  const joinToken = /--token (\S+)/.exec(commands)?.[1] ?? '';
  await startNode({ env, join: first, joinToken });
  const third = await startNode({ env, join: first, joinToken });
  await expect(health).toContainText('Tolerates the failure of 1 node', { timeout: 60_000 });
  await expect(card(3).getByRole('list', { name: 'Drives' })).toContainText('Drive 1');

  await button(page, 'Limit rate').click();
  const rate = { 'Per node and second': '50', 'Unit of Per node and second': 'MiB' };
  await submit(dialog(page, 'Limit rate'), 'Save', rate);
  await expect(page.getByRole('region', { name: 'Repair' })).toContainText('50 MiB/s per node');
  await health.scrollIntoViewIfNeeded();
  await checkScreen(page, 'admin-cluster');

  await third.kill();
  await expect(health).toContainText(/Degraded.*Node 3 is down/, { timeout: 60_000 });
  await expect(card(3)).toContainText('Down');
  await checkScreen(page, 'admin-cluster-degraded');
  await page.getByRole('link', { name: 'Overview' }).click();
  await expect(page.getByRole('region', { name: 'Needs attention' })).toContainText(
    /Node 3 is down.*Start node 3/,
    { timeout: 60_000 },
  );
  await page.goBack();
  await third.run();

  const drain = async () => {
    await choose(page, 'Node 3', 'Drain');
    await submit(dialog(page, 'Drain node 3'), 'Drain');
    await expect(card(3)).toContainText(/Draining|Drained/);
  };
  await drain();
  await choose(page, 'Node 3', 'Cancel drain');
  await expect(card(3)).not.toContainText(/Draining|Drained/);
  await drain();
  await expect(card(3)).toContainText('Drained', { timeout: 60_000 });
  await choose(page, 'Node 3', 'Remove');
  await submit(dialog(page, 'Remove node 3'), 'Remove');
  await expect(card(3)).toBeHidden();
  expect((await admin.read('/data.bin')).equals(content)).toBe(true);
});
