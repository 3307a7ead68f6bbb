import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';

import type { Page } from '@playwright/test';

import { expect, test } from './support/fixtures';
import { button, fill } from './support/forms';
import type { Schemas } from './support/user';

interface Destination {
  url: string;
  token: string;
  shareId: string;
  folderId: string;
}

const servers: Server[] = [];

test.afterEach(() => {
  for (const server of servers.splice(0)) server.close().closeAllConnections();
});

/** Serves an empty page on a new loopback port, and returns its origin. */
async function startSite(): Promise<string> {
  const server = createServer((_, response) => {
    response.setHeader('Content-Type', 'text/html').end('<!doctype html><title>Site</title>');
  });
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Narrows a token to a folder, as the site's backend would. */
async function exchange(url: string, token: string, folderId: string, permissions: string) {
  const body = new URLSearchParams({
    grant_type: 'urn:ietf:params:oauth:grant-type:token-exchange',
    subject_token: token,
    subject_token_type: 'urn:ietf:params:oauth:token-type:access_token',
    resource: `urn:scaidrive:${folderId}`,
    permissions,
  });
  const response = await fetch(`${url}/api/v1/auth/token`, { method: 'POST', body });
  if (!response.ok) throw new Error(`The exchange failed: ${await response.text()}`);
  return ((await response.json()) as { access_token: string }).access_token;
}

/** Uploads a form from the page. Returns the status, or 'blocked' if the page cannot read it. */
function uploadForm(page: Page, to: Destination, name: string): Promise<number | 'blocked'> {
  return page.evaluate(
    ({ url, token, shareId, folderId, name }) => {
      const body = new FormData();
      body.append('share_id', shareId);
      body.append('folder_id', folderId);
      body.append('file', new Blob([`content of ${name}`]), name);
      const headers = { Authorization: `Bearer ${token}` };
      return fetch(`${url}/api/v1/files`, { method: 'POST', headers, body }).then(
        (response) => response.status,
        () => 'blocked' as const,
      );
    },
    { ...to, name },
  );
}

/** Uploads in a session from the page, and then asks for the first bytes of the new file. */
function uploadAndRead(page: Page, to: Destination, name: string) {
  return page.evaluate(
    async ({ url, token, shareId, folderId, name }) => {
      const send = (method: string, path: string, headers: Record<string, string>, body?: string) =>
        fetch(`${url}/api/v1${path}`, {
          method,
          headers: { Authorization: `Bearer ${token}`, ...headers },
          body,
        });
      const post = async (path: string, body: object) => {
        const headers = { 'Content-Type': 'application/json', 'Idempotency-Key': name + path };
        const response = await send('POST', path, headers, JSON.stringify(body));
        if (!response.ok) throw new Error(await response.text());
        return (await response.json()) as { session_id: string; file_id: string };
      };
      const content = `content of ${name}`;
      const session = await post('/uploads', {
        share_id: shareId,
        folder_id: folderId,
        file_name: name,
        file_size: content.length,
      });
      const path = `/uploads/${session.session_id}`;
      await send(
        'PUT',
        `${path}/chunks/0`,
        { 'Content-Type': 'application/octet-stream' },
        content,
      );
      const file = await post(`${path}/complete`, {});
      const read = await send('GET', `/files/${file.file_id}/content`, { Range: 'bytes=0-6' });
      return {
        status: read.status,
        range: read.headers.get('Content-Range'),
        text: await read.text(),
      };
    },
    { ...to, name },
  );
}

test('a page on a listed origin uploads with a folder token, and nothing else does', async ({
  page,
  startNode,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/status of (40[134]|422)|CORS policy|net::ERR_FAILED/);
  const [node, listed, unlisted] = await Promise.all([startNode(), startSite(), startSite()]);
  const { url } = node;
  const admin = await createUser({ role: 'tenant_admin' }, node);
  const { shareId } = admin;
  const createFolder = async (name: string) =>
    (await admin.api('POST', '/folders', { share_id: shareId, name })).id;
  const [inbox, other] = [await createFolder('Inbox'), await createFolder('Other')];
  const namesIn = async (id: string) => {
    const { items } = await admin.api<Schemas['Children']>('GET', `/folders/${id}/children`);
    return items.map((item) => item.name).sort();
  };
  const destination = async (permissions: string): Promise<Destination> => {
    const token = await exchange(url, admin.token, inbox, permissions);
    return { url, token, shareId, folderId: inbox };
  };
  const [creator, reader] = [await destination('CREATE'), await destination('READ CREATE')];

  await test.step('the administrator lists the origin', async () => {
    await admin.signIn(page, '/admin/settings');
    const section = page.getByRole('region', { name: 'Access from other websites' });
    await fill(section, { 'Allowed origins': `${listed}/upload` });
    await button(section, 'Save').click();
    await expect(section).toContainText('is not an origin');
    await fill(section, { 'Allowed origins': `${listed}/` });
    await button(section, 'Save').click();
    await expect(section.getByLabel('Allowed origins')).toHaveValue(listed);
  });

  await test.step('its page uploads, and reads only with READ', async () => {
    await page.goto(listed);
    expect(await uploadForm(page, creator, 'form.txt')).toBe(201);
    expect(await uploadAndRead(page, creator, 'blind.txt')).toMatchObject({ status: 404 });
    expect(await uploadAndRead(page, reader, 'read.txt')).toEqual({
      status: 206,
      range: 'bytes 0-6/19',
      text: 'content',
    });
    for (const name of ['form.txt', 'blind.txt']) {
      expect(String(await admin.read(`/Inbox/${name}`))).toBe(`content of ${name}`);
    }
  });

  await test.step('another folder, a bad token and the session cookies are refused', async () => {
    expect(await uploadForm(page, { ...reader, folderId: other }, 'outside.txt')).toBe(404);
    expect(await uploadForm(page, { ...reader, token: 'expired' }, 'late.txt')).toBe(401);
    // Both ports are one site, so the browser does send the cookies.
    const withCookies = await page.evaluate(
      (me) => fetch(me, { credentials: 'include' }).then((response) => response.status, String),
      `${url}/api/v1/users/me`,
    );
    expect(withCookies).toContain('TypeError');
  });

  await test.step("another tenant's token is refused", async () => {
    await node.command(['tenant', 'add', 'blue']);
    await node.command(['user', 'add', 'bo@blue.example', '--tenant', 'blue']);
    const own = await node.command(['token', '--user', 'bo@blue.example', '--tenant', 'blue']);
    const call = async <T>(path: string, body?: object) => {
      const response = await fetch(`${url}/api/v1${path}`, {
        method: body ? 'POST' : 'GET',
        headers: { Authorization: `Bearer ${own}`, 'Content-Type': 'application/json' },
        body: JSON.stringify(body),
      });
      return (await response.json()) as T;
    };
    const share = await call<Schemas['Share']>('/shares', { name: 'Blue' });
    const folder = await call<Schemas['Folder']>('/folders', { share_id: share.id, name: 'Inbox' });
    const token = await exchange(url, own, folder.id, 'CREATE');
    const blue = { url, token, shareId: share.id, folderId: folder.id };
    expect(await uploadForm(page, blue, 'blue.txt')).toBe(403);
    expect(await call(`/folders/${folder.id}/children`)).toMatchObject({ items: [] });
  });

  await test.step('a third origin is refused', async () => {
    await page.goto(unlisted);
    expect(await uploadForm(page, reader, 'unlisted.txt')).toBe('blocked');
  });
  expect(await namesIn(inbox)).toEqual(['blind.txt', 'form.txt', 'read.txt']);
  expect(await namesIn(other)).toEqual([]);
});
