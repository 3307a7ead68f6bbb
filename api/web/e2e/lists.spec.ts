import { utimes } from 'node:fs/promises';

import { act, button, drop, expectNames, item, writeTree } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { createLink } from './support/links';

test(
  'folder sizes, and the activity of a share, a folder and a file',
  { tag: '@quick' },
  async ({ page, user }) => {
    const scans = Array.from({ length: 30 }, (_, at) => [`Scans/${at}.bin`, 'x'] as const);
    await user.putFiles(Object.fromEntries(scans));
    const [draft] = await user.putFiles({
      'Work/draft.bin': 'x',
      'Work/Old/notes.bin': 'x'.repeat(34_000),
    });
    await user.api('PATCH', `/files/${draft?.id}`, { name: 'plan.bin' });
    await user.api('POST', `/files/${draft?.id}/move`, { target_share_id: user.shareId });
    await user.signIn(page);
    await expect(item(page, 'Work')).toContainText('34 kB');
    await user.putFiles({ 'Work/Old/more.bin': 'x'.repeat(2000) });
    await expect(item(page, 'Work')).toContainText('36 kB');

    const panel = page.getByRole('region', { name: 'Details' });
    const events = panel.getByRole('listitem');
    const history = [
      /^Moved “plan.bin” from “Work” to “My files”You/,
      /^Renamed “draft.bin” to “plan.bin”/,
      /^Added “draft.bin”/,
    ];
    await button(page, 'Details').click();
    await expect(panel).toContainText('33 files, 3 folders');
    await panel.getByRole('tab', { name: 'Activity' }).click();
    await expect(events).toHaveCount(30);
    await button(page, 'Show older activity').click();
    await expect(panel.getByRole('link', { name: 'Added “Scans”' })).toBeVisible();

    await act(page, 'Work', 'Activity');
    await expect(events).toHaveCount(7);
    await expect(events).toContainText(history);
    await act(page, 'plan.bin', 'Activity');
    await expect(events).toHaveText(history);
    await checkScreen(page, 'activity');
  },
);

test('files show their own dates, and sort by them', async ({ page, user }, info) => {
  const years = { 'plan.txt': 2003, 'budget.txt': 2001, 'notes.txt': 2002 };
  for (const [name, year] of Object.entries(years)) {
    const [file] = await user.putFiles({ [`Work/${name}`]: 'Stored' });
    const client_modified_at = `${year}-06-15T12:00:00Z`;
    await user.api('PATCH', `/files/${file?.id}`, { client_modified_at });
  }
  const folder = await user.item('/Work');
  const plan = await user.item('/Work/plan.txt');
  const date = item(page, 'plan.txt').locator('time');
  await user.signIn(page, `/open/folder/${folder.id}`);
  await expect(date).toHaveText('Jun 15, 2003');
  await button(page, 'Modified').click();
  await expectNames(page, ['plan.txt', 'notes.txt', 'budget.txt']);

  const chosen = info.outputPath('plan.txt');
  await writeTree(info.outputPath(), { 'plan.txt': 'Newer content' });
  await utimes(chosen, new Date(), new Date('2004-06-15T12:00:00Z'));
  await drop(page, [chosen]);
  await expect(page.getByRole('dialog')).toContainText(/Yours: Jun 15, 2004.*Stored: Jun 15, 2003/);
  await button(page, 'Skip').click();
  await act(page, 'plan.txt', 'Details');
  await expect(page.getByRole('region', { name: 'Details' })).toContainText('ModifiedJun 15, 2003');

  await user.api('GET', `/search?q=plan&wait_for_file=${plan.id}&wait_ms=60000`);
  await page.goto(`${user.node.url}/search?q=plan`);
  await expect(date).toHaveText('Jun 15, 2003');
  await page.goto(`${user.node.url}/recent`);
  await expect(page.getByRole('columnheader', { name: 'Last activity' })).toBeVisible();
  await expect(date).toHaveAttribute('datetime', plan.modified_at);

  await page.goto(await createLink(user, '/Work', 'DOWNLOAD'));
  await expect(page.locator('time[datetime^="2003-06-15"]')).toBeVisible();
});
