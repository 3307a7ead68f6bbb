import { expect, test, vi } from 'vitest';

import { Client, NetworkError } from '../src/index.js';
import { all, failure, names } from './support/all.js';
import { setUp } from './support/server.js';

test('a feed continues after a break, after its end and from a stored cursor', async () => {
  const { client, share } = await setUp();
  const feed = await client.changes(share, { cursor: 'latest' });
  for (const name of 'abc') await client.createFolder(name, share);
  for await (const change of feed) if (change.name === 'a') break;
  const stored = feed.cursor;
  expect(await names(feed)).toEqual(['b', 'c']);
  await client.createFolder('d', share);
  expect(await names(feed)).toEqual(['d']);
  expect(await names(await client.changes(share, { cursor: stored }))).toEqual([...'abcd']);
  expect(await names(await client.changes(share, { cursor: feed.cursor }))).toEqual([]);
});

test('a followed feed waits for changes until it is aborted', async () => {
  const { client, wire, share } = await setUp();
  const controller = new AbortController();
  const options = { cursor: 'latest', follow: true, signal: controller.signal };
  const feed = await client.changes(share, options);
  const changes = feed[Symbol.asyncIterator]();
  const first = changes.next();
  await client.createFolder('New', share);
  expect((await first).value).toMatchObject({ change_type: 'created', name: 'New' });
  await expect(all(feed)).rejects.toThrow('another loop');
  wire.intercept = (_, forward) => {
    const response = forward();
    controller.abort('enough');
    return response;
  };
  expect(await failure(changes.next())).toBe('enough');
});

test('a reset lists what the feed covers, and the feed continues after it', async () => {
  const { client, share, folder } = await setUp();
  await client.createFolder('Outside', share);
  const feeds = [await client.changes(share), await (await client.narrow(folder)).changes()];
  expect((await names(feeds[0]!.reset())).sort()).toEqual(['Outside', 'Project']);
  expect(await names(feeds[1]!.reset())).toEqual(['Project']);
  await client.createFolder('Later', folder);
  for (const feed of feeds) expect(await names(feed)).toEqual(['Later']);
});

test('a listing without its last line is an error, and keeps the cursor', async () => {
  const { client, wire, share } = await setUp();
  const feed = await client.changes(share);
  wire.intercept = async (_, forward) =>
    new Response((await (await forward()).text()).replace(/.*\n$/, ''));
  await expect(all(feed.reset())).rejects.toThrow(NetworkError);
  expect(feed.cursor).toBeUndefined();
});

test.each([
  ['Mozilla/5.0', 2],
  ['Node.js/22', 9],
])('nine feeds in %s hold %i connections', async (userAgent, expected) => {
  vi.stubGlobal('document', {});
  vi.stubGlobal('navigator', { userAgent });
  const controller = new AbortController();
  const urls: string[] = [];
  const fetch = (url: string) => {
    if (urls.push(url) === 9) controller.abort();
    return new Promise<Response>(() => {});
  };
  const client = new Client('https://drive.test', 'abc', { fetch, signal: controller.signal });
  const follow = async () => all(await client.changes('shr_1', { follow: true }));
  await Promise.allSettled(Array.from({ length: 9 }, follow));
  vi.unstubAllGlobals();
  expect(urls.filter((url) => url.includes('wait=60'))).toHaveLength(expected);
});
