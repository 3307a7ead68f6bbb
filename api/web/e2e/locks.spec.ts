import type { Page } from '@playwright/test';

import { act, button, item } from './support/app';
import { startCollabora } from './support/collabora';
import { checkScreen, expect, test } from './support/fixtures';
import { dialog, submit } from './support/forms';

async function checkSaveAs(tab: Page): Promise<void> {
  const editor = tab.frameLocator('iframe');
  await expect(editor.getByRole('textbox')).toHaveValue('The plan');
  await editor.getByRole('textbox').fill('A better plan');
  await editor.getByText('Save as').click();
  await expect(tab.getByLabel('File name')).toHaveValue('plan.odt');
  await checkScreen(tab, 'editor-save-as');
  await submit(dialog(tab, 'Save as'), 'Cancel');
  await editor.getByText('Save as').click();
  await submit(dialog(tab, 'Save as'), 'Save', { 'File name': 'plan v1.2' });
  await expect(tab).toHaveTitle('plan v1.2.odt · ScaiDrive');
  await editor.getByText('Export as PDF').click();
  await submit(dialog(tab, 'Export as'), 'Save');
  await expect(editor.getByRole('status')).toHaveText('plan v1.2.pdf');
  await tab.reload();
  await expect(editor.getByRole('textbox')).toHaveValue('A better plan');
}

test(
  'locks, the editor and connecting a device',
  { tag: '@quick' },
  async ({ page, startNode, createUser }) => {
    const discovery = await startCollabora();
    const node = await startNode({ env: { SCAIDRIVE_WOPI_DISCOVERY_URL: discovery } });
    const [ann, bob] = [
      await createUser({ name: 'Ann' }, node),
      await createUser({ name: 'Bob' }, node),
    ];
    const { id: share } = await ann.createShare('Team');
    const member = { principal_type: 'user', principal_id: bob.id, role: 'contributor' };
    await ann.api('POST', `/shares/${share}/members`, member);
    const [plan] = await ann.putFiles({ 'plan.odt': 'The plan', 'notes.txt': 'Notes' }, share);
    await bob.api('POST', `/files/${plan?.id}/locks`, { note: 'Updating the figures' });
    await ann.signIn(page, `/files/${share}`);

    const padlock = (name: string) => item(page, name).getByRole('img', { name: /^Locked by/ });
    await expect(padlock('plan.odt')).toHaveAccessibleName(/^Locked by Bob until/);
    await act(page, 'notes.txt', 'Lock…');
    await submit(dialog(page, /^Lock “notes.txt”/), 'Lock');
    await expect(padlock('notes.txt')).toHaveAccessibleName(/^Locked by Ann until/);
    await act(page, 'plan.odt', 'Details');
    await expect(page.getByRole('region', { name: 'Details' })).toContainText(
      'Updating the figures',
    );
    await checkScreen(page, 'locks');
    await act(page, 'plan.odt', 'Break lock…');
    await submit(dialog(page, /^Break the lock/), 'Break lock');
    await act(page, 'notes.txt', 'Unlock');
    await expect(page.locator('.item-lock')).toHaveCount(0);

    const opening = page.context().waitForEvent('page');
    await act(page, 'plan.odt', 'Open in editor');
    const tab = await opening;
    await checkSaveAs(tab);
    await tab.close();
    await expect(item(page, 'plan v1.2.pdf')).toBeVisible();
    await expect(item(page, 'plan (2).odt')).toHaveCount(0);

    await page.goto(`${node.url}/connect?platform=macos`);
    await button(page, 'Create an app password').click();
    const value = (label: string) => page.getByLabel(label, { exact: true }).inputValue();
    const headers = {
      Authorization: `Basic ${btoa(`${await value('User name')}:${await value('App password')}`)}`,
      Depth: '1',
    };
    const listing = await fetch(await value('WebDAV address'), { method: 'PROPFIND', headers });
    expect(await listing.text()).toContain('Team');
    await checkScreen(page, 'connect');
  },
);

test('a document that a colleague has open is marked', async ({ page, createUser }) => {
  const owner = await createUser({ name: 'Plan Owner' });
  const writer = await createUser({ name: 'Plan Writer' });
  const share = await owner.createShare('Plans');
  await owner.api('POST', `/shares/${share.id}/members`, {
    principal_type: 'user',
    principal_id: writer.id,
    role: 'contributor',
  });
  await owner.putFiles({ 'plan.odt': 'a', 'closed.odt': 'b' }, share.id);
  const route = `/files/${(await owner.item('/plan.odt', share.id)).id}/open`;
  await writer.fetch('PUT', route);
  await owner.signIn(page, `/files/${share.id}`);
  const mark = { name: 'Plan Writer has it open' };
  await expect(item(page, 'plan.odt').getByRole('img', mark)).toBeVisible();
  await expect(page.getByRole('img', mark)).toHaveCount(1);
  await checkScreen(page, 'open-document');

  await writer.fetch('DELETE', route);
  await page.reload();
  await expect(item(page, 'plan.odt')).toBeVisible();
  await expect(page.getByRole('img', mark)).toHaveCount(0);
});
