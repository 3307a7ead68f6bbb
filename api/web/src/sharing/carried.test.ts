import { expect, test, vi } from 'vitest';

import { type Carried, fetchPlainGuesses, releaseCarried } from './carried';

let listed: Carried[] = [];
const released: string[][] = [];

vi.mock('../api/client', async (original) => ({
  ...(await original<object>()),
  api: {
    GET(_: string, { params }: { params: { query: { limit: number; offset: number } } }) {
      const { limit, offset } = params.query;
      const items = listed.slice(offset, offset + limit);
      return Promise.resolve({ data: { items, total: listed.length } });
    },
    POST: (_: string, { body }: { body: { ids: string[] } }) => released.push(body.ids),
  },
}));
vi.mock('../api/base', () => ({ BASE: '' }));

function guess(id: string, fields: Partial<Carried> = {}): Carried {
  return {
    resource_type: 'file',
    resource_id: id,
    path: `/${id}`,
    reason: 'guess',
    carried_over_at: '2027-01-01T00:00:00Z',
    has_other_entries: false,
    can_release: true,
    ...fields,
  };
}

const guesses = (length: number) => Array.from({ length }, (_, at) => guess(`file${at}`));

test('all guesses are those of every page that are safe to release together', async () => {
  listed = [
    guess('copy', { reason: 'content' }),
    guess('foreign', { can_release: false }),
    guess('mixed', { has_other_entries: true }),
    ...guesses(250),
  ];
  expect(await fetchPlainGuesses('share')).toEqual(guesses(250));
});

test('a release sends each id once, and at most 1,000 in a request', async () => {
  const items = guesses(2001);
  await releaseCarried('share', items);
  expect(released.map((ids) => ids.length)).toEqual([1000, 1000, 1]);
  expect(released.flat()).toEqual(items.map((item) => item.resource_id));
});
