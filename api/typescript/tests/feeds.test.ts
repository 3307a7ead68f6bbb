// Many followed feeds beside other calls.
import { expect, onTestFinished, test } from 'vitest';

import { setUp } from './support/server.js';

const FEEDS = 200;

test(`other calls finish while ${FEEDS} followed feeds wait, and each feed then wakes`, async () => {
  const { client, wire, share, folder } = await setUp();
  const polls = { started: 0, ended: 0 };
  wire.intercept = async ({ url }, forward) => {
    if (!new URL(url).searchParams.has('wait')) return forward();
    polls.started += 1;
    return forward().finally(() => (polls.ended += 1));
  };
  const medianMs = async () => {
    const times = [];
    for (let call = 0; call < 21; call++) {
      const start = performance.now();
      await client.me();
      times.push(performance.now() - start);
    }
    return times.sort((a, b) => a - b)[10]?.toFixed(1);
  };
  const idleMs = await medianMs();

  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const { cursor } = await client.changes(share, { cursor: 'latest' });
  // Derived clients share whatever their source holds.
  const reader = await client.narrow(share, { permissions: ['READ'] });
  const firstChanges = Array.from({ length: FEEDS }, async () => {
    const feed = await reader.changes(share, { cursor, follow: true, signal: stop.signal });
    for await (const change of feed) return change.new_path;
  });
  const woken = Promise.allSettled(firstChanges);
  await expect.poll(() => polls.started, { timeout: 60_000 }).toBe(FEEDS);

  // Behind a limited pool of connections, these calls would wait for a poll to end.
  const busyMs = await medianMs();
  expect((await reader.folder(folder)).name).toBe('Project');
  expect(polls).toEqual({ started: FEEDS, ended: 0 });
  console.log(`me(): ${idleMs} ms without feeds, ${busyMs} ms with ${FEEDS}`);

  await client.upload(new Blob(['news']), 'news.txt', folder);
  const expected = { status: 'fulfilled', value: '/Project/news.txt' };
  expect(await woken).toEqual(firstChanges.map(() => expected));
});
