import { type QueryKey, useQueries, useQuery } from '@tanstack/react-query';
import { useState } from 'react';

import { fetchFolderSize } from './FolderSize';
import { isFile, type Item, type Order, type Place } from './items';
import { fetchChildren, fetchRemaining, type ItemPage, LISTS } from './queries';

/** A list of items of which only the visible part may be loaded. */
export interface ItemSource {
  /** `undefined` until the first page has arrived. */
  total: number | undefined;
  error: Error | null;
  retry: () => unknown;
  /** The loaded items by position. The array has holes where pages are not loaded. */
  loaded: (Item | undefined)[];
  /** Loads the pages around these positions. */
  show: (first: number, last: number) => void;
  /** Returns the items from `first` to `last`, loaded or not. */
  fetchRange: (first: number, last: number) => Promise<Item[]>;
}

interface SourceOptions<Page> {
  /** The start of the query keys. Default: `LISTS`. */
  root?: QueryKey;
  key: QueryKey;
  pageSize: number;
  /** The first page may hold the entire list. */
  fetchPage: (offset: number) => Promise<Page>;
  /** A faster way to get many items than page by page. */
  fetchMany?: (offset: number, count: number) => Promise<Item[]>;
}

export function useItemSource<Page extends ItemPage>(
  options: SourceOptions<Page>,
): ItemSource & { head?: Page } {
  const { root = LISTS, key, pageSize, fetchPage, fetchMany } = options;
  const [firstPage, setFirstPage] = useState(0);
  const [lastPage, setLastPage] = useState(0);
  const pageQuery = (page: number) => ({
    queryKey: [...root, ...key, page],
    queryFn: () => fetchPage(page * pageSize),
    gcTime: page === 0 ? 300_000 : 10_000,
  });
  const head = useQuery(pageQuery(0));
  const total = head.data?.total;
  const pages: number[] = [];
  if (head.data && head.data.items.length < head.data.total) {
    const end = Math.min(lastPage, Math.floor((head.data.total - 1) / pageSize));
    for (let page = Math.max(firstPage, 1); page <= end; page++) pages.push(page);
  }
  const rest = useQueries({ queries: pages.map(pageQuery) });

  const loaded: (Item | undefined)[] = [...(head.data?.items ?? [])];
  pages.forEach((page, at) => {
    rest[at]?.data?.items.forEach((item, index) => (loaded[page * pageSize + index] = item));
  });
  const failed = [head, ...rest].find((query) => query.isError && !query.data);

  return {
    head: head.data,
    total,
    loaded,
    error: failed?.error ?? null,
    retry: () => failed?.refetch(),
    show(first, last) {
      setFirstPage(Math.floor(first / pageSize));
      setLastPage(Math.floor((last + pageSize / 4) / pageSize));
    },
    async fetchRange(first, last) {
      const count = last - first + 1;
      const known = loaded.slice(first, last + 1).filter((item) => item !== undefined);
      if (known.length === count) return known;
      const items = fetchMany ? await fetchMany(first, count) : [];
      while (!fetchMany && items.length < count) {
        const page = await fetchPage(first + items.length);
        if (page.items.length === 0) break;
        items.push(...page.items);
      }
      return items.slice(0, count);
    },
  };
}

const FOLDER_PAGE = 100;
/** Folders up to this size are loaded completely, so that typing a name finds any item. */
const LOADED_MAX = 2000;

/** The server sorts only files by size, because it counts folders on demand. */
async function sortFolders(items: Item[], order: Order['order']): Promise<Item[]> {
  const folders = items.filter((item) => !isFile(item));
  const sized = await Promise.all(
    folders.map(async (folder) => ({ folder, size: await fetchFolderSize(folder.id) })),
  );
  sized.sort((one, other) => (one.size - other.size) * (order === 'asc' ? 1 : -1));
  return [...sized.map(({ folder }) => folder), ...items.filter(isFile)];
}

export function useFolderSource(place: Place, sorting: Order): ItemSource {
  const order = { ...sorting, natural: true, client_time: true };
  return useItemSource({
    key: ['folder', place.shareId, place.folderId, order],
    pageSize: FOLDER_PAGE,
    async fetchPage(offset) {
      const page = await fetchChildren(place, { ...order, offset, limit: FOLDER_PAGE });
      if (offset > 0) return page;
      const isWhole = page.total <= LOADED_MAX;
      const listed = isWhole ? await fetchRemaining(place, order, page) : page.items;
      const hasAllFolders = isWhole || isFile(listed.at(-1));
      const items =
        order.sort === 'size' && hasAllFolders ? await sortFolders(listed, order.order) : listed;
      return { items, total: isWhole ? items.length : page.total };
    },
    async fetchMany(offset, count) {
      const first = await fetchChildren(place, { ...order, offset, limit: Math.min(count, 1000) });
      return fetchRemaining(place, order, first, (items) => items.length >= count);
    },
  });
}
