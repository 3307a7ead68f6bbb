// The server lists the trash of one share at a time. This joins those lists.
import { api, type Schemas, unwrap } from '../api/client';
import { ApiError } from '../api/errors';
import { SHARED, trashPages } from './queries';

type TrashList = Schemas['TrashList'];
type FetchPage = (location: string, limit: number, offset: number) => Promise<TrashList>;

/** The most entries that the server returns at once. */
export const TRASH_PAGE = 100;

export const fetchTrashPage: FetchPage = (location, limit, offset) => {
  const query = { limit, offset };
  return location === SHARED
    ? unwrap(api.GET('/api/v1/users/me/shared-items/trash', { params: { query } }))
    : unwrap(api.GET('/api/v1/trash', { params: { query: { share_id: location, ...query } } }));
};

/** Returns the page that was read before, unless `forgetTrash` has dropped it. */
export const recallTrashPage: FetchPage = (location, limit, offset) => {
  const pages = trashPages.get(location) ?? new Map<number, Promise<TrashList>>();
  const page = pages.get(offset) ?? fetchTrashPage(location, limit, offset);
  trashPages.set(location, pages.set(offset, page));
  page.catch(() => pages.delete(offset));
  return page;
};

/** Returns `count` entries from `offset` of the trash of all locations, newest first. */
export async function fetchTrash(
  locations: string[],
  offset: number,
  count: number,
  fetchPage = fetchTrashPage,
): Promise<TrashList> {
  // With several lists, any entry before `offset` decides what follows it.
  const start = locations.length === 1 ? offset : 0;
  const read = async (location: string): Promise<TrashList> => {
    const items: TrashList['items'] = [];
    for (;;) {
      const page = await fetchPage(location, TRASH_PAGE, start + items.length);
      items.push(...page.items);
      if (page.items.length === 0 || start + items.length >= Math.min(offset + count, page.total))
        return { items, total: page.total };
    }
  };
  // A team folder that the user has just lost must not hide the others.
  const skipLost = (error: unknown): TrashList => {
    const isLost = error instanceof ApiError && [403, 404, 410].includes(error.status);
    if (!isLost || locations.length === 1) throw error;
    return { items: [], total: 0 };
  };
  const lists = await Promise.all(locations.map((location) => read(location).catch(skipLost)));
  const timeOf = (entry: Schemas['TrashEntry']) => Date.parse(entry.deleted_at ?? '') || 0;
  const items = lists.flatMap((list) => list.items).sort((a, b) => timeOf(b) - timeOf(a));
  return {
    items: items.slice(offset - start, offset - start + count),
    total: lists.reduce((sum, list) => sum + list.total, 0),
  };
}
