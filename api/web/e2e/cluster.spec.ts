import { randomBytes } from 'node:crypto';

import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, row, submit } from './support/forms';

test(
  'nodes are added, watched, drained and removed',
  { tag: '@quick' },
  async ({ page, startNode, createUser }) => {
    const env = { SCAIDRIVE_CHUNKS_CARE_SECONDS: '1' };
    const first = await startNode({ env });
    const admin = await createUser({ role: 'super_admin' }, first);
    const content = randomBytes(300_000);
    await admin.putFiles({ 'data.bin': content });
    await admin.signIn(page, '/admin/cluster');
    const health = page.getByRole('region', { name: 'Health' });
    const card = (id: number) => page.getByRole('region', { name: `Node ${id}` });
    await expect(health).toContainText(/Healthy.*Tolerates no drive or node failure/);

    await button(page, 'Stage changes').click();
    await submit(dialog(page, 'Stage changes'), 'Stage changes');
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
    const drives = page.getByRole('region', { name: 'Drives' });
    const drive = row(drives, third.dataDir);
    await expect(drive).toContainText(/Healthy.*Staged/);
    await button(page, 'Apply staged changes').click();
    const applying = dialog(page, 'Apply staged changes');
    await expect(applying).toContainText('0 now, 0 during the change, 1 afterwards');
    await submit(applying, 'Apply');
    await expect(health).toContainText('Tolerates the failure of 1 node', { timeout: 60_000 });
    await expect(drives).toContainText(/Usable capacity: \d/);

    await button(page, 'Limit rate').click();
    const rate = { 'Per node and second': '50', 'Unit of Per node and second': 'MB' };
    await submit(dialog(page, 'Limit rate'), 'Save', rate);
    await expect(page.getByRole('region', { name: 'Repair' })).toContainText('50 MB/s per node');
    await drives.scrollIntoViewIfNeeded();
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

    // The nodes share one file system, so only an edited preview can show a lack of space.
    await page.route(
      '**/cluster/layout/preview',
      async (route) => {
        const response = await route.fetch();
        const body = (await response.text()).replace('"fits":true', '"fits":false');
        await route.fulfill({ response, body });
      },
      { times: 1 },
    );
    const draining = dialog(page, /^Drain /);
    await button(drive, 'Drain').click();
    await expect(draining.getByRole('alert')).toContainText('does not fit on node 1');
    await expect(button(draining, 'Drain')).toBeDisabled();
    await submit(draining, 'Cancel');
    await button(drive, 'Drain').click();
    await submit(draining, 'Drain');
    await button(drive, 'Use again').click();
    await submit(dialog(page, 'Use this drive again'), 'Use again');
    await expect(drive).toContainText('Active');

    const drain = async (screen?: string) => {
      await choose(page, 'Node 3', 'Drain');
      const accept = draining.getByLabel('I accept that the cluster will tolerate fewer failures');
      await button(draining, 'Drain').click();
      await expect(accept).toBeFocused();
      await accept.check();
      if (screen) await checkScreen(page, screen);
      await submit(draining, 'Drain');
      await expect(card(3)).toContainText(/Draining|Drained/);
    };
    await drain('admin-layout-preview');
    await choose(page, 'Node 3', 'Cancel drain');
    await page.getByRole('dialog').getByRole('button', { name: 'Cancel drain' }).click();
    await expect(card(3)).not.toContainText(/Draining|Drained/);
    await drain();
    await expect(card(3)).toContainText('Drained', { timeout: 60_000 });
    await expect(button(drive, 'Use again')).toBeHidden();
    await choose(page, 'Node 3', 'Remove');
    await submit(dialog(page, 'Remove node 3'), 'Remove');
    await expect(card(3)).toBeHidden();
    expect((await admin.read('/data.bin')).equals(content)).toBe(true);
  },
);

test('the time until redundancy is restored is shown while the cluster grows', async ({
  page,
  startNode,
  createUser,
}) => {
  const env = { SCAIDRIVE_CHUNKS_CARE_SECONDS: '1' };
  const first = await startNode({ env });
  const admin = await createUser({ role: 'super_admin' }, first);
  const names = Array.from({ length: 200 }, (_, number) => `${number}.bin`);
  await admin.putFiles(Object.fromEntries(names.map((name) => [name, randomBytes(200_000)])));
  await admin.signIn(page, '/admin/cluster');
  const health = page.getByRole('region', { name: 'Health' });
  const limitRate = async (megabytes: string) => {
    await button(page, 'Limit rate').click();
    const rate = { 'Per node and second': megabytes, 'Unit of Per node and second': 'MB' };
    await submit(dialog(page, 'Limit rate'), 'Save', rate);
  };
  await limitRate('1');
  await expect(health).not.toContainText('Time until');

  await startNode({ env, join: first });
  const estimate = /Time until redundancy is restored: about \d+ (second|minute)s?\./;
  await expect(health).toContainText(estimate, { timeout: 60_000 });
  await expect(page.getByRole('region', { name: 'Repair' })).not.toContainText('about');
  await health.scrollIntoViewIfNeeded();
  await checkScreen(page, 'admin-cluster-time-left');

  // A real stall takes a minute to be reported.
  await page.route('**/cluster/health?*', async (route) => {
    const response = await route.fetch();
    const report = (await response.json()) as object;
    await route.fulfill({ json: { ...report, time_left: { seconds: null, is_stalled: true } } });
  });
  await expect(health).toContainText('Restoring redundancy makes no progress.');
  await page.unrouteAll({ behavior: 'wait' });

  await limitRate('1000');
  await expect(health).toContainText('Healthy', { timeout: 60_000 });
  await expect(health).not.toContainText(/Time until|no progress/);
});
