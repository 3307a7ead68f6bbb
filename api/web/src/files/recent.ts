import { useEffect } from 'react';

import { api, fetchAll } from '../api/client';
import { queryClient, useMe } from '../api/queries';
import { isFile, type Item } from './items';
import { openedFiles } from './opened';
import { LISTS } from './queries';
import { withOwnNames } from './sharedItems';
import { type ItemSource, useItemSource } from './source';

type Author = 'me' | 'others' | 'anyone';

const BURST_SHOWN = 3;
const BURST_MS = 5 * 60_000;

function fetchChanged(filter: { by_others?: boolean; include?: string }): Promise<Item[]> {
  return fetchAll(
    (page) => api.GET('/api/v1/users/me/recent', { params: { query: { ...page, ...filter } } }),
    (page) => page.items,
  );
}

/** Keeps the newest few of the files that one person changed in a row, as in a large upload. */
function withoutBursts(newestFirst: Item[]): Item[] {
  const times = new Map<unknown, number[]>();
  return newestFirst.filter((item) => {
    const author = isFile(item) && item.modified_by;
    const later = times.get(author) ?? [];
    const time = Date.parse(item.modified_at);
    const isInBurst = (later.at(-BURST_SHOWN) ?? Infinity) - time < BURST_MS;
    times.set(author, [...later, time]);
    return !isInBurst;
  });
}

async function fetchRecent(userId: string, by: Author): Promise<Item[]> {
  if (by === 'others') return fetchChanged({ by_others: true });
  const opened = openedFiles(userId);
  const lists = await Promise.all([
    fetchChanged({ include: [...opened.keys()].join() }),
    by === 'anyone' ? fetchChanged({ by_others: true }).then(withoutBursts) : [],
  ]);
  const items = [...new Map(lists.flat().map((item) => [item.id, item])).values()];
  const usedAt = (item: Item) =>
    by === 'me' && isFile(item) && item.modified_by !== userId && opened.has(item.id)
      ? (opened.get(item.id) ?? 0)
      : Math.max(opened.get(item.id) ?? 0, Date.parse(item.modified_at));
  return items.sort((one, other) => usedAt(other) - usedAt(one));
}

/** Lists the files that were changed last, and those that the user opened, newest first. */
export function useRecentSource(by: Author): ItemSource {
  const me = useMe();
  // Opening a file changes nothing on the server, so no update would bring it into the list.
  useEffect(() => () => queryClient.removeQueries({ queryKey: [...LISTS, 'recent'] }), []);
  return useItemSource({
    key: ['recent', by],
    pageSize: 100,
    async fetchPage() {
      const items = await withOwnNames(await fetchRecent(me.id, by));
      return { items, total: items.length };
    },
  });
}
