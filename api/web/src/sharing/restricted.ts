// Finds out whether a listed item is restricted, which neither a listing nor its marks say.

import { queryOptions, useQuery } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import type { Resource } from '../files/queries';

const PAGE_SIZE = 1000;
const PAGES_MAX = 5;
const STALE_MS = 60_000;

/**
 * Returns the items that have an entry for the user. Only such an entry can admit the user to a
 * restricted item, so no other row needs a request of its own.
 */
async function fetchCandidates(): Promise<Record<string, Resource['type']>> {
  const found: Record<string, Resource['type']> = {};
  let cursor: string | undefined;
  for (let count = 0; count < PAGES_MAX; count++) {
    const params = { path: { id: 'me' }, query: { limit: PAGE_SIZE, cursor } };
    const pending = api.GET('/api/v1/users/{id}/access', { params });
    const page = (await unwrap(pending)) as Schemas['UserAccessReport'];
    for (const { place, access } of page.entries) {
      const { resource_id: id, resource_type: type } = place;
      if (id && type && access.reasons.some((reason) => reason.place?.resource_id === id))
        found[id] = type;
    }
    if (!page.next_cursor) break;
    cursor = page.next_cursor;
  }
  return found;
}

/** With the override, drawing a list would add to an administrator's audit trail. */
export function ownSharingQuery({ type, id }: Resource) {
  const params = {
    path: { resource_type: type, resource_id: id },
    query: { admin_override: false },
  };
  return queryOptions({
    queryKey: ['shares', 'people', id],
    queryFn: () => unwrap(api.GET('/api/v1/sharing/{resource_type}/{resource_id}', { params })),
    staleTime: STALE_MS,
  });
}

export function useIsRestricted(id: string): boolean {
  const type = useQuery({
    queryKey: ['shares', 'own-entries'],
    queryFn: fetchCandidates,
    enabled: !useMe().is_guest,
    staleTime: STALE_MS,
  }).data?.[id];
  const { data } = useQuery({
    ...ownSharingQuery({ type: type ?? 'folder', id }),
    enabled: !!type,
    gcTime: 10_000,
  });
  return !!data?.is_restricted;
}
