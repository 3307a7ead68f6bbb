import { afterEach, expect, test, vi } from 'vitest';

import { question } from '../access/confirm';
import { outsideText } from '../messages';
import type { Choice } from './plan';
import { questions, uploads } from './uploads';

const children: Record<string, object[]> = {
  to: [{ type: 'folder', id: 'sub', name: 'sub' }],
  sub: [{ type: 'file', id: 'pay', name: 'pay.txt' }],
};
let linked: string[] = [];
let writes = 0;

vi.mock('../api/client', () => ({
  api: {
    GET: (_: string, { params }: { params: { path: { id: string } } }) =>
      Promise.resolve({ items: children[params.path.id], total: 1 }),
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
  send() {
    writes++;
    return Promise.resolve({ results: [{ client_ref: '0', status: 'created' }] });
  },
}));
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
