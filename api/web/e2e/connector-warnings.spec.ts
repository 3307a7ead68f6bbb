import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import { act, expectNames, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, submit } from './support/forms';
import type { Schemas, User } from './support/user';

const env = { SCAIDRIVE_EGRESS_ALLOW: '127.0.0.1/32' };

/** Connects the folder "Library" of a new share to a service that rejects every secret. */
async function connect(admin: User) {
  // The error response of RFC 6749, section 5.2, with Entra's code for a wrong secret.
  const error = {
    error: 'invalid_client',
    error_description: 'AADSTS7000215: Invalid client secret.',
  };
  const server = createServer((_, response) => response.writeHead(401).end(JSON.stringify(error)));
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const share = await admin.createShare('Team');
  return admin.api<Schemas['SharePointConnector']>('POST', '/sharepoint-connectors', {
    name: 'Marketing',
    target_share_id: share.id,
    target_path: 'Library',
    site_url: 'https://example.com/sites/marketing',
    login_url: url,
    graph_url: url,
    azure_tenant_id: 'example.com',
    azure_client_id: 'app',
    azure_client_secret: 'expired',
    watch_changes: false,
  });
}

test('a user confirms what deletes files at the source', async ({
  page,
  startNode,
  createUser,
}) => {
  const node = await startNode({ env });
  const admin = await createUser({ role: 'tenant_admin' }, node);
  const user = await createUser({}, node);
  const share = (await connect(admin)).target_share_id;
  const member = { principal_type: 'user', principal_id: user.id, role: 'contributor' };
  await admin.api('POST', `/shares/${share}/members`, member);
  await user.putFiles({ 'Library/a.txt': 'a', 'Library/b.txt': 'b', 'own.txt': 'c' }, share);
  await user.signIn(page, `/files/${share}`);
  await act(page, 'own.txt', 'Delete');
  await expectNames(page, ['Library']);
  await item(page, 'Library').dblclick();

  const deletion = dialog(page, 'Delete in both places?');
  await act(page, 'a.txt', 'Delete');
  await expect(deletion).toContainText('also deletes “a.txt” in SharePoint (Marketing)');
  await expect(button(deletion, 'Cancel')).toBeFocused();
  await checkScreen(page, 'source-warning');
  await submit(deletion, 'Cancel');
  await act(page, 'b.txt', 'Delete');
  await submit(deletion, 'Delete in both places');
  await expectNames(page, ['a.txt']);

  await act(page, 'a.txt', 'Move');
  await button(page, 'Back').click();
  await expect(page.locator('.access-preview').getByRole('status')).toBeAttached();
  await button(page, 'Move here').click();
  await submit(dialog(page, 'Move out of a connected folder?'), 'Move anyway');
  await expect(page.getByText(/^Moved “a.txt”/)).toBeVisible();
  expect(String(await user.read('a.txt', share))).toBe('a');
});

test('the console shows why a connector fails, and what it would do', async ({
  page,
  startNode,
  createUser,
}) => {
  const admin = await createUser({ role: 'tenant_admin' }, await startNode({ env }));
  const connector = await connect(admin);
  await admin.signIn(page, '/admin/connectors');
  await button(page, 'Sync now: Marketing').click();
  await expect(page.getByRole('main').getByRole('alert')).toContainText(
    /Marketing needs attention.*Invalid client secret/,
  );
  await checkScreen(page, 'admin-connector-failure');
  const dry = dialog(page, 'Dry run of Marketing');
  await choose(page, 'Marketing', 'Dry run');
  await expect(dry.getByRole('alert')).toContainText('Invalid client secret');
  await submit(dry, 'Close');

  // tests/tests/connectors/previews.rs checks the lists against real sources.
  const held = Array.from({ length: 30 }, (_, at) => `Plans/${at}.docx`);
  const { runs } = await admin.api<Schemas['ConnectorRunList']>(
    'GET',
    `/sharepoint-connectors/${connector.id}/runs`,
  );
  const run = { ...runs[1], status: 'partial', pulled: 1200, held_deletions: 30, errors: [] };
  const lists: Schemas['ConnectorPathList'][] = [
    { type: 'held_at_source', total: 30, entries: held },
    { type: 'pull', total: 1200, entries: ['new.txt', 'other.txt'] },
    { type: 'skip_hidden', total: 1, entries: ['.DS_Store'] },
    { type: 'unmapped', total: 1, entries: ['Site Visitors'] },
  ];
  const respond = (url: RegExp, json: object) =>
    page.route(url, (route) => route.fulfill({ json }));
  await respond(/\/runs\/job_/, { run, skipped: 1, lists });
  await respond(/\/runs\?/, { runs: [run], total: 1 });
  await respond(/\/sharepoint-connectors\?/, {
    connectors: [{ ...connector, held_deletions: 30 }],
    total: 1,
  });
  await choose(page, 'Marketing', 'Dry run');
  await expect(dry).toContainText('30 held deletions, 1 item skipped');
  for (const entry of ['Plans/0.docx', '.DS_Store', 'Site Visitors'])
    await expect(dry.getByText(entry)).toBeVisible();
  await checkScreen(page, 'admin-connector-dry-run');
  await dry.getByText('Copy into ScaiDrive').click();
  await expect(dry.getByText('Only the first 2 are listed.')).toBeVisible();
  await submit(dry, 'Close');
  await button(page, 'Review deletions').click();
  await expect(dialog(page, 'Review deletions').getByRole('listitem')).toHaveText(held);
  await checkScreen(page, 'admin-connector-deletions');
  await respond(/\/deletions\?/, run);
  await page.getByLabel('Delete them on the other side too').check();
  const confirmation = page.waitForRequest(/\/deletions\?run_id=job_/);
  await submit(dialog(page, 'Review deletions'), 'Apply');
  await confirmation;
});

test('an author sees what is kept back, and an administrator releases it', async ({
  page,
  startNode,
  createUser,
}) => {
  const admin = await createUser({ role: 'tenant_admin' }, await startNode({ env }));
  await connect(admin);
  // tests/tests/connectors/kept_back.rs checks these responses against a source.
  const kept = { message: '', can_release: true, is_released: false };
  const items: Schemas['KeptBackItem'][] = [
    { ...kept, id: 'fil_1', path: '/a.txt', reason: 'private' },
    { ...kept, id: 'fil_2', path: '/b.txt', reason: 'private' },
    { ...kept, id: 'fil_3', path: '/c.txt', reason: 'restricted', can_release: false },
  ];
  const notice = {
    id: 1,
    notice_type: 'changed',
    kept_back: 'private',
    created_at: new Date().toISOString(),
    resource_name: 'a.txt',
    web_path: '/open/file/fil_1',
    changes: [{ resource_type: 'file', resource_id: 'fil_2', name: 'b.txt' }],
  };
  await page.route(/\/kept-back\?/, (route) => route.fulfill({ json: { items, total: 3 } }));
  await page.route(/\/kept-back\/release/, (route) => route.fulfill({ status: 204 }));
  await page.route(/\/me\/notices(\?|$)/, (route) =>
    route.fulfill({ json: { notices: [notice], unread_count: 1 } }),
  );
  await admin.signIn(page, '/notifications');
  await expect(page.getByRole('main')).toContainText(
    /“a.txt” was not copied.*Ask an administrator to release it.*b.txt/,
  );

  await page.goto(new URL('/admin/connectors', page.url()).href);
  await choose(page, 'Marketing', 'Items kept back');
  await expect(page.getByLabel('/c.txt')).toBeDisabled();
  await page.getByLabel('/b.txt').check();
  await checkScreen(page, 'admin-connector-kept-back');
  const release = page.waitForRequest(/\/kept-back\/release/);
  const run = page.waitForRequest(/\/sync$/);
  await submit(dialog(page, 'Items kept back'), 'Release');
  expect((await release).postDataJSON()).toEqual({ ids: ['fil_2'] });
  await run;
});
