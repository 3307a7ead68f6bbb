// The trash as a list that grows while the user scrolls. The server pages it by cursor.
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useState } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { LISTS } from './queries';
import type { ItemSource } from './source';

export interface TrashScope {
  share_id?: string;
  folder_id?: string;
  item_id?: string;
  q?: string;
}

const FIRST_PAGE = 100;
const PAGE_MAX = 1000;

/** If there are more than `count` entries, `total` has one row more, which stands for the rest. */
async function fetchTrash(scope: TrashScope, count: number) {
  const items: Schemas['TrashEntry'][] = [];
  let cursor: string | undefined;
  do {
    const query = { ...scope, cursor, limit: Math.min(count - items.length, PAGE_MAX) };
    const page = await unwrap(api.GET('/api/v1/trash/items', { params: { query } }));
    items.push(...page.items);
    cursor = page.next_cursor ?? undefined;
  } while (cursor && items.length < count);
  return { items, total: items.length + (cursor ? 1 : 0) };
}

export function useTrashSource(scope: TrashScope): ItemSource {
  const [count, setCount] = useState(FIRST_PAGE);
  const { data, error, refetch, isPlaceholderData } = useQuery({
    queryKey: [...LISTS, 'trash', scope, count],
    queryFn: () => fetchTrash(scope, count),
    placeholderData: keepPreviousData,
    // The change feed does not announce what others purge, or what expires.
    staleTime: 0,
    gcTime: 0,
  });
  const loaded = data?.items ?? [];
  const hasMore = !!data && data.total > loaded.length;
  return {
    total: data?.total,
    loaded,
    error: data ? null : error,
    retry: refetch,
    show(_, last) {
      const isNearEnd = last + FIRST_PAGE / 4 >= loaded.length && loaded.length >= count;
      if (hasMore && isNearEnd && !isPlaceholderData) setCount(2 * loaded.length);
    },
    fetchRange: async (first, last) =>
      last < loaded.length
        ? loaded.slice(first, last + 1)
        : (await fetchTrash(scope, Infinity)).items.slice(first),
  };
}
