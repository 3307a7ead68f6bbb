import { beforeEach, expect, test, vi } from 'vitest';

import type { Schemas } from '../api/client';
import { outsideText } from '../messages';
import { formerOutsiders } from './restores';

const hoursAgo = (hours: number) => new Date(Date.now() - hours * 3_600_000).toISOString();
let outside: object | undefined;
let grants: object[] = [];
let links: object[] = [];
let reads = 0;

vi.mock('../api/client', () => ({
  api: {
    GET() {
      reads++;
      const effective_grants = [{ principal_id: 'staff', has_guests: false }];
      return Promise.resolve({ grants, effective_grants, links });
    },
    POST: () => Promise.resolve({ marks: [], outside_access: { acme: outside } }),
  },
  unwrap: (body: unknown) => body,
  fetchAll: async (read: () => unknown, pick: (page: unknown) => unknown) => pick(await read()),
}));

beforeEach(() => void ([outside, grants, links, reads] = [undefined, [], [], 0]));

async function accepted(deletedHoursAgo: number): Promise<string[]> {
  const entry = { share_id: 'team', deleted_at: hoursAgo(deletedHoursAgo) };
  const former = await formerOutsiders([entry as Schemas['TrashEntry']], ['acme']);
  return former.map(({ sentence }) => sentence);
}

const guest = { principal_type: 'user', principal_id: 'gus', is_guest: true };

test.each<[name: string, grant: object, granted: number, deleted: number, asks: boolean]>([
  ['an earlier guest', guest, 3, 2, false],
  ['a later guest', guest, 1, 2, true],
  ['a later colleague', { principal_type: 'user', principal_id: 'bob' }, 1, 2, false],
  ['a later group', { principal_type: 'group', principal_id: 'mixed' }, 1, 2, true],
  ['a later group of members', { principal_type: 'group', principal_id: 'staff' }, 1, 2, false],
  ['an old deletion', guest, 50, 25, true],
])('a restore asks about guests after %s', async (_, grant, granted, deleted, asks) => {
  outside = { has_guests: true };
  grants = [{ ...grant, granted_at: hoursAgo(granted) }];
  expect((await accepted(deleted)).includes(outsideText.guests)).toBe(!asks);
});

test.each([
  [3, false],
  [1, true],
])('a restore asks about a link of %i hours: %s', async (hours, asks) => {
  [outside, links] = [{ has_open_link: true }, [{ created_at: hoursAgo(hours) }]];
  expect((await accepted(2)).includes(outsideText.openLink)).toBe(!asks);
});

test('a restore lists no links or grants where there are no outsiders', async () => {
  expect(await accepted(2)).toEqual([]);
  expect(reads).toBe(0);
});
