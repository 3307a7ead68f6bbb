import { Transport } from 'scaidrive';
import { afterEach, expect, test, vi } from 'vitest';

import { question } from '../access/confirm';
import { ApiError } from '../api/errors';
import { outsideText } from '../messages';
import type { Choice } from './plan';
import { questions, uploads } from './uploads';

const children: Record<string, object[]> = {
  to: ['sub', 'closed'].map((id) => ({ type: 'folder', id, name: id })),
  sub: [{ type: 'file', id: 'pay', name: 'pay.txt' }],
};
let linked: string[] = [];
let writes = 0;
let refusals = 0;

vi.mock('../api/client', () => ({
  api: {
    GET(_: string, { params }: { params: { path: { id: string } } }) {
      const items = children[params.path.id];
      if (params.path.id !== 'closed') return Promise.resolve({ items, total: items?.length });
      refusals++;
      return Promise.reject(new ApiError(403));
    },
    POST: () =>
      Promise.resolve({
        marks: [],
        outside_access: Object.fromEntries(linked.map((id) => [id, { has_open_link: true }])),
      }),
  },
  unwrap: (body: unknown) => body,
  randomId: () => crypto.randomUUID(),
}));
vi.mock('./transport', async (original) => ({
  ...(await original<object>()),
  uploadTransport: () => new Transport(''),
}));
vi.stubGlobal('fetch', () => {
  writes++;
  return Promise.resolve(Response.json({ results: [{ client_ref: '0', status: 'created' }] }));
});
vi.mock('./saved', () => ({ saveJob: () => undefined, saveNewJob: () => Promise.resolve(true) }));

afterEach(() => uploads.remove());

const until = <T>(read: () => T) => vi.waitUntil(read, { interval: 1, timeout: 4000 });

test.each<[path: string, links: string[], choice: Choice | undefined, asks: boolean]>([
  ['sub/new.txt', ['sub'], undefined, true],
  ['sub/new/new.txt', ['sub'], undefined, true],
  ['sub/pay.txt', ['pay'], 'replace', true],
  ['sub/pay.txt', ['pay'], 'keep', false],
  ['sub/pay.txt', ['sub', 'pay'], 'skip', false],
  ['new.txt', ['sub'], undefined, false],
  ['sub/pay.txt', ['to', 'sub', 'pay'], 'replace', false],
])('an upload of %s with links on %j (%s) asks: %s', async (path, links, choice, asks) => {
  [linked, writes] = [links, 0];
  const outsiders = links.includes('to') ? [{ id: 'to', sentence: outsideText.openLink }] : [];
  const picked = [{ path, file: new File(['pay'], 'pay.txt') }];
  void uploads.add({ shareId: 'team', folderId: 'to' }, picked, { name: 'To', outsiders });
  for (const isConfirmed of asks ? [false, true] : [true]) {
    if (choice) (await until(() => questions.get()[0])).answer([choice]);
    await until(() => question.get() ?? !uploads.isBusy());
    const asked = question.get();
    expect(!!asked).toBe(asks);
    question.set(undefined);
    asked?.resolve(isConfirmed);
    await until(() => !uploads.isBusy());
    expect(writes).toBe(Number(isConfirmed && choice !== 'skip'));
    uploads.resume();
  }
});

test('a subfolder that cannot be listed fails only the files that go into it', async () => {
  [linked, refusals] = [[], 0];
  const paths = ['closed/a.txt', 'new.txt', 'closed/b.txt'];
  const picked = paths.map((path) => ({ path, file: new File(['a'], 'a.txt') }));
  void uploads.add({ shareId: 'team', folderId: 'to' }, picked, { name: 'To', outsiders: [] });
  await until(() => !uploads.isBusy());
  expect(uploads.entries().map(({ status }) => status)).toEqual(['failed', 'done', 'failed']);
  expect(refusals).toBe(1);
});
