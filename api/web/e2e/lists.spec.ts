import { act, button, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';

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
