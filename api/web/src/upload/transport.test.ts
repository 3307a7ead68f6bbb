import { Transport } from 'scaidrive';
import { afterEach, expect, test, vi } from 'vitest';

import { ApiError } from '../api/errors';
import { uploadTransport, waiting } from './transport';

let isSignedIn = true;
const open: (() => void)[] = [];

vi.mock('../api/client', () => ({
  transport: { with: (options: object) => new Transport('', undefined, options) },
  requireTabUser: () => (isSignedIn ? Promise.resolve() : Promise.reject(new ApiError(401))),
  sessionExpired: { get: () => !isSignedIn },
}));
vi.stubGlobal('fetch', () => new Promise((respond) => open.push(() => respond(new Response()))));
vi.useFakeTimers();

afterEach(() => void (open.length = 0));

/** Sends five requests with content, of which the last has to wait. */
async function fillQueue() {
  const options = { body: new Blob(['a']), onUploadProgress: () => {} };
  const sent = Array.from({ length: 5 }, () => uploadTransport().send('POST', '/a', options));
  await vi.advanceTimersByTimeAsync(0);
  expect(open).toHaveLength(4);
  return sent;
}

async function respondToAll() {
  open.splice(0).forEach((respond) => respond());
  await vi.advanceTimersByTimeAsync(0);
}

test('a request that waits for its turn does not count as stalled', async () => {
  const sent = await fillQueue();
  await vi.advanceTimersByTimeAsync(100_000);
  await respondToAll();
  await vi.advanceTimersByTimeAsync(100_000);
  expect([open.length, waiting.get()]).toEqual([1, 0]);
  await respondToAll();
  await Promise.all(sent);
});

test('a request that was queued before a sign-out waits for its user', async () => {
  const sent = await fillQueue();
  isSignedIn = false;
  await respondToAll();
  await vi.advanceTimersByTimeAsync(60_000);
  expect([open.length, waiting.get()]).toEqual([0, 1]);
  isSignedIn = true;
  await vi.advanceTimersByTimeAsync(1000);
  await respondToAll();
  await Promise.all(sent);
});
