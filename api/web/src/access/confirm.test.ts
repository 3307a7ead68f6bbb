import { beforeEach, expect, test, vi } from 'vitest';

import { queryClient } from '../api/queries';
import type { Item } from '../files/items';
import { restoreVersion } from '../files/operations';
import { copyItems, moveItems, restoreItems, trashItems } from '../files/selectionChanges';
import { undoLast } from '../files/undo';
import { outsideText } from '../messages';
import { uploaderTo } from '../upload/checked';
import { question } from './confirm';

const file = {
  type: 'file',
  id: 'pay',
  name: 'pay.txt',
  share_id: 'team',
  folder_id: 'from',
} as Item;
const place = { shareId: 'team', folderId: 'to' };
const initial = {
  folder: 'from',
  isLinked: false,
  isDown: false,
  disclosure: 'summary',
  writes: 0,
};
let server = { ...initial };

function respond(route: string, from?: string): unknown {
  const { folder, isLinked, isDown, disclosure } = server;
  const link = { has_open_link: isLinked };
  switch (route.replace('/api/v1/', '')) {
    case 'GET connectors/affected-sources':
      return { sources: [] };
    case 'GET folders/{id}/children':
      return { items: [] };
    case 'GET files/{id}':
      return { ...file, folder_id: folder };
    case 'GET permissions/effective':
      return { can_manage_permissions: true };
    case 'GET permissions/compare':
      return { is_equal: from !== 'restricted' };
    case 'GET sharing/{resource_type}/{resource_id}':
      return {};
    case 'POST permissions/preview': {
      const others_gain = disclosure !== 'own' && (isLinked || folder === 'restricted');
      return { disclosure, others_gain, is_complete: true };
    }
    case 'POST sharing-marks':
      if (isDown) throw new Error('Unavailable');
      return { marks: [], outside_access: isLinked ? { from: link, to: link, pay: link } : {} };
    case 'POST bulk':
      server.writes++;
      return {
        total: 1,
        undo_action: 'move',
        results: [{ id: 'pay', status: 'done', undo: file }],
      };
    default:
      server.writes++;
      return file;
  }
}

vi.mock('../api/client', () => {
  const send =
    (method: string) => (path: string, init: { params?: { query?: { from?: string } } }) =>
      Promise.resolve().then(() => respond(`${method} ${path}`, init.params?.query?.from));
  const api = { GET: send('GET'), POST: send('POST'), DELETE: send('DELETE') };
  return {
    api,
    unwrap: (body: unknown) => body,
    randomId: () => 'key',
    sessionExpired: { get: () => false },
  };
});
vi.mock('../components/Toast', () => ({ toast: () => () => undefined, toastError: vi.fn() }));
vi.mock('../upload/uploads', () => ({ uploads: { add: () => server.writes++ } }));

beforeEach(() => {
  server = { ...initial };
  question.set(undefined);
  queryClient.clear();
});

/** Waits for a question that comes before any write. */
async function nextQuestion() {
  const asked = await vi.waitUntil(() => question.get(), { interval: 1, timeout: 4000 });
  expect(server.writes).toBe(0);
  question.set(undefined);
  return asked;
}

const picked = [{ path: 'pay.txt' }];
const routes: [name: string, act: () => unknown, prepare?: () => Promise<void>][] = [
  ['a move', () => moveItems([file], place, 'To', { outsiders: [] })],
  ['a copy', () => copyItems([file], place, 'To', { outsiders: [] })],
  ['an upload', () => uploaderTo(place, 'To', { showsReaders: true })(picked)],
  ['a new version', () => uploaderTo(place, 'To', { versionOf: file.id })(picked)],
  ['a restore', () => restoreItems([file])],
  ['the restore of a version', () => restoreVersion(file, 1)],
  ['the undo of a move', undoLast, () => moveItems([file], place, 'To')],
  ['the undo of a deletion', undoLast, () => trashItems([file])],
];

for (const [name, act, prepare] of routes) {
  const start = async (change: Partial<typeof server>) => {
    await prepare?.();
    server = { ...initial, ...change };
    act();
  };

  test(`${name} does not ask if access stays the same`, async () => {
    await start({});
    await expect.poll(() => server.writes).toBe(1);
  });

  test(`${name} asks if the check fails, and again about a link created meanwhile`, async () => {
    await start({ isDown: true });
    const first = await nextQuestion();
    expect(first.isUnchecked).toBe(true);
    server = { ...initial, isLinked: true };
    first.resolve(true);
    const second = await nextQuestion();
    expect(second.outsiders).toMatchObject([{ sentence: outsideText.openLink }]);
    second.resolve(true);
    await expect.poll(() => server.writes).toBe(1);
  });
}

test.each([
  ['a copy', copyItems, 'summary'],
  ['a move', moveItems, 'summary'],
  ['a move by a guest', moveItems, 'own'],
])('%s asks if the file has since moved to a restricted folder', async (_, act, disclosure) => {
  server = { ...initial, folder: 'restricted', disclosure };
  const done = act([file], place, 'To', { outsiders: [] });
  (await nextQuestion()).resolve(false);
  await done;
  expect(server.writes).toBe(0);
});
