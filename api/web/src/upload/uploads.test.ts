import { Transport } from 'scaidrive';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';

import { question } from '../access/confirm';
import { ApiError } from '../api/errors';
import { outsideText } from '../messages';
import { uploaderTo } from './checked';
import { type Entry, SMALL_MAX } from './entry';
import { uploads } from './uploads';

const initial = { isLinked: false, failure: 0, refusals: 0, failingChecks: 0, writes: 0 };
let server = { ...initial };
let stored = new Map<string, unknown>();

function write() {
  if (server.failure) {
    server.refusals++;
    throw new ApiError(server.failure);
  }
  server.writes++;
  return { results: [{ client_ref: '0', status: 'created' }] };
}

function respond(path: string): unknown {
  if (/\/complete$|\/files\/batch/.test(path)) return write();
  if (!path.endsWith('/sharing-marks')) return { session_id: 'one', total_chunks: 1, missing: [] };
  if (server.failingChecks-- > 0) throw new ApiError(0);
  return { marks: [], outside_access: { to: { has_open_link: server.isLinked } } };
}

vi.mock('../api/client', () => {
  const send = (path: string) => Promise.resolve(path).then(respond);
  const fetch = (url: string) =>
    send(url).then(
      (body) => Response.json(body),
      ({ status }: ApiError) => new Response(null, { status }),
    );
  vi.stubGlobal('fetch', fetch);
  return {
    transport: { with: (options: object) => new Transport('', undefined, options) },
    requireTabUser: () => undefined,
    api: { GET: send, POST: send, DELETE: send },
    unwrap: (body: unknown) => body,
    randomId: () => crypto.randomUUID(),
    sessionExpired: { get: () => false },
  };
});
vi.mock('./plan', () => ({
  plan(_: unknown, entries: Entry[]) {
    for (const entry of entries)
      Object.assign(entry, { target: { path: entry.path, folderId: 'to' }, isRepeat: false });
    return Promise.resolve();
  },
}));
vi.mock('idb-keyval', () => ({
  createStore: () => ({}),
  keys: () => Promise.resolve([...stored.keys()]),
  get: (key: string) => Promise.resolve(stored.get(key)),
  set: (key: string, value: unknown) => Promise.resolve(stored.set(key, value)),
  delMany: (keys: string[]) => Promise.resolve(keys.map((key) => stored.delete(key))),
}));
vi.stubGlobal('addEventListener', () => undefined);
vi.stubGlobal('navigator', { locks: { request: (_: string, hold: () => void) => hold() } });
vi.stubGlobal(
  'Worker',
  class extends EventTarget {
    postMessage({ size }: File, [port]: MessagePort[]) {
      port?.postMessage([{ size }]);
    }
  },
);

beforeEach(() => {
  server = { ...initial };
  uploads.start('ann');
});
afterEach(() => {
  uploads.remove();
  question.set(undefined);
});

const until = <T>(read: () => T) => vi.waitUntil(read, { interval: 1, timeout: 4000 });
const allAre = (wanted: string) => uploads.entries().every(({ status }) => status === wanted);
const pick = (size: number) => [
  { path: 'pay.txt', file: new File([new Uint8Array(size)], 'pay.txt', { lastModified: 1 }) },
];

async function answer(isConfirmed: boolean) {
  await until(() => question.get() ?? server.writes);
  expect(server.writes).toBe(0);
  const asked = question.get();
  expect(asked?.outsiders).toMatchObject([{ sentence: outsideText.openLink }]);
  question.set(undefined);
  asked?.resolve(isConfirmed);
}

/** Starts an upload whose last request fails with this status. */
async function interrupt(size: number, failure: number, isLinked = false) {
  server = { ...initial, failure, isLinked };
  uploaderTo({ shareId: 'team', folderId: 'to' }, 'To')(pick(size));
  if (isLinked) await answer(true);
  await until(() => server.refusals);
}

async function reload(keyPrefix = '') {
  const kept = [...stored].filter(([key]) => key.startsWith(keyPrefix));
  uploads.remove();
  stored = new Map(kept);
  uploads.start('ann');
  await until(() => uploads.entries().length);
}

function pauseAndResume() {
  uploads.pause();
  uploads.resume();
}

for (const size of [1, SMALL_MAX + 1]) {
  const routes: [name: string, failure: number, resume: () => unknown][] = [
    ['a pause', 503, pauseAndResume],
    ['a failure', 507, () => uploads.resume()],
    ['a reload', 503, reload],
    ['choosing the file again', 507, () => reload('job/').then(() => uploads.supply(pick(size)))],
    ['an outage', 503, () => (server.failingChecks = 1)],
    ['a new sign-in', 401, () => undefined],
  ];
  for (const [name, failure, resume] of routes) {
    test(`an upload of ${size} B asks about a new link after ${name}`, async () => {
      await interrupt(size, failure);
      server = { ...initial, isLinked: true };
      await resume();
      await answer(false);
      await until(() => allAre('paused'));
      uploads.resume();
      await answer(true);
      await until(() => allAre('done'));
      expect(server.writes).toBe(1);
    });

    test(`an upload of ${size} B does not ask about a known link after ${name}`, async () => {
      await interrupt(size, failure, true);
      server.failure = 0;
      await resume();
      await until(() => allAre('done'));
      expect(server.writes).toBe(1);
    });
  }
}

test.each([
  ['', 'done'],
  ['job/', 'missing'],
])('a failed upload is still failed after a reload that keeps "%s"', async (kept, retried) => {
  await interrupt(1, 507);
  await until(() => allAre('failed'));
  const message = uploads.entries()[0]?.message;
  server.failure = 0;
  await reload(kept);
  expect(uploads.entries()).toMatchObject([{ status: 'failed', message }]);
  uploads.resume();
  await until(() => allAre(retried));
});

test('uploads that resume together ask in turn', async () => {
  await interrupt(1, 507);
  await interrupt(2, 507);
  server = { ...initial, isLinked: true };
  uploads.resume();
  await answer(false);
  await answer(true);
  await until(() => !uploads.isBusy());
  expect(uploads.entries().map(({ status }) => status)).toEqual(['paused', 'done']);
});
