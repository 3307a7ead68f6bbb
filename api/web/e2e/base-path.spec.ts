import { once } from 'node:events';
import { createServer, request } from 'node:http';

import { act, expectNames, goTo, item } from './support/app';
import { expect, test } from './support/fixtures';
import { freePort } from './support/node';

test(
  'the app works below the path of the public URL',
  { tag: '@quick' },
  async ({ page, startNode, createUser }) => {
    const port = await freePort();
    const base = `http://127.0.0.1:${port}/drive`;
    const node = await startNode({ flags: ['--public-url', base] });
    const outside: string[] = [];
    const proxy = createServer((incoming, response) => {
      const { url = '', method, headers } = incoming;
      if (!url.startsWith('/drive/')) outside.push(url);
      const forwarded = request(
        node.url + url.replace('/drive', ''),
        { method, headers },
        (reply) => {
          reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers));
        },
      );
      incoming.pipe(forwarded.on('error', () => response.destroy()));
    });
    await once(proxy.listen(port, '127.0.0.1'), 'listening');
    try {
      const user = await createUser({}, node);
      await user.putFiles({ 'note.txt': 'Below a path' });
      await user.signIn(page, '/files', base);
      await expectNames(page, ['note.txt']);
      const download = page.waitForEvent('download');
      await act(page, 'note.txt', 'Download');
      expect((await download).url()).toContain('/drive/api/v1/files/');
      await goTo(page, 'Trash');
      await page.goBack();
      await item(page, 'note.txt').dblclick();
      await expect(page).toHaveURL(/\d\/drive\/files\/.*preview=/);
      await page.reload();
      await expect(page.getByText('Below a path')).toBeVisible();
      expect(outside.filter((url) => url !== '/favicon.ico')).toEqual([]);
    } finally {
      await page.close();
      proxy.close().closeAllConnections();
    }
  },
);
