import fc from 'fast-check';
import { expect, test } from 'vitest';

import type { Schemas } from '../api/client';
import { ApiError } from '../api/errors';
import { fetchTrash } from './trash';

const entry = (id: string, second: number) =>
  ({ id, deleted_at: new Date(second * 1000).toISOString() }) as Schemas['TrashEntry'];

test('the pages of the joined trash have every entry once, newest first', async () => {
  const seconds = fc.array(fc.nat(50), { maxLength: 250, size: 'max' });
  const shares = fc.array(seconds, { minLength: 1, maxLength: 3 });
  const property = fc.asyncProperty(shares, async (times) => {
    const lists = times.map((list, share) =>
      list.toSorted((a, b) => b - a).map((second, at) => entry(`${share}/${at}`, second)),
    );
    const fetchPage = (location: string, limit: number, offset: number) => {
      const list = lists[Number(location)] ?? [];
      return Promise.resolve({ items: list.slice(offset, offset + limit), total: list.length });
    };
    const all = lists.flat();
    const joined: Schemas['TrashEntry'][] = [];
    for (let offset = 0; offset <= all.length; offset += 100) {
      const page = await fetchTrash(Object.keys(lists), offset, 100, fetchPage);
      expect(page.total).toBe(all.length);
      joined.push(...page.items);
    }
    expect(joined.map(({ id }) => id).sort()).toEqual(all.map(({ id }) => id).sort());
    const order = joined.map(({ deleted_at }) => deleted_at);
    expect(order).toEqual(order.toSorted().reverse());
  });
  await fc.assert(property, { seed: 1, numRuns: 30 });
});

test('a lost team folder is left out, and any other failure is reported', async () => {
  const join = (locations: string[]) =>
    fetchTrash(locations, 0, 100, (location) =>
      location === 'mine'
        ? Promise.resolve({ items: [entry('a', 1)], total: 1 })
        : Promise.reject(new ApiError(Number(location))),
    );
  expect(await join(['403', 'mine', '404'])).toMatchObject({ total: 1 });
  await expect(join(['mine', '503'])).rejects.toThrow(ApiError);
  await expect(join(['403'])).rejects.toThrow(ApiError);
});
