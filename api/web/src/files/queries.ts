// Every query that a change to a file can affect has a key that starts with 'files'.
import { queryOptions, useQuery } from '@tanstack/react-query';

import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { invalidate, mySharesQuery, queryClient } from '../api/queries';
import { shellText } from '../messages';
import { type Item, type Order, type Place, ROOT } from './items';

/** The value of every query whose key starts with `LISTS`, so that one edit can update them all. */
export interface ItemPage {
  items: Item[];
  total: number;
}
export const LISTS = ['files', 'list'] as const;
/** Lists too, but a search can cost money, so only the user's own changes repeat it. */
export const RESULTS = ['search', 'results'] as const;

export async function refreshFiles(): Promise<void> {
  void invalidate(['quota']);
  void invalidate(['search']);
  await invalidate(['files']);
}

type ListOrder = Partial<Order> & { natural?: boolean; client_time?: boolean };
type ChildrenQuery = ListOrder & { limit: number; offset?: number; cursor?: string };

export function fetchChildren({ shareId, folderId }: Place, query: ChildrenQuery) {
  const params = { path: { id: folderId }, query: { share_id: shareId, ...query } };
  return unwrap(api.GET('/api/v1/folders/{id}/children', { params }));
}

/** Adds the pages that follow `first`, until `isEnough` or the end of the folder. */
export async function fetchRemaining(
  place: Place,
  order: ListOrder,
  first: Schemas['Children'],
  isEnough: (items: Item[]) => boolean = () => false,
): Promise<Item[]> {
  const items = [...first.items];
  for (let cursor = first.next_cursor; cursor && !isEnough(items);) {
    const page = await fetchChildren(place, { ...order, cursor, limit: 1000 });
    items.push(...page.items);
    cursor = page.next_cursor;
  }
  return items;
}

export async function fetchItem(type: Item['type'], id: string): Promise<Item> {
  const params = { path: { id } };
  return type === 'file'
    ? { ...(await unwrap(api.GET('/api/v1/files/{id}', { params }))), type }
    : { ...(await unwrap(api.GET('/api/v1/folders/{id}', { params }))), type };
}

export function itemQuery(type: Item['type'], id: string) {
  return queryOptions({ queryKey: ['files', 'item', id], queryFn: () => fetchItem(type, id) });
}

export interface Resource {
  type: Schemas['ResourceType'];
  id: string;
}

export function resourceOf({ shareId, folderId }: Place): Resource {
  return folderId === ROOT ? { type: 'share', id: shareId } : { type: 'folder', id: folderId };
}

/** Uses the batch route, which reports a hidden item as denied instead of failing. */
export function canReadQuery({ type, id }: Resource) {
  const body = { checks: [{ resource_type: type, resource_id: id, permission: 'READ' as const }] };
  return queryOptions({
    queryKey: ['permissions', 'read', id],
    queryFn: async () => {
      const { results } = await unwrap(api.POST('/api/v1/permissions/check/batch', { body }));
      return results[0]?.allowed ?? false;
    },
  });
}

export function canRead(resource: Resource): Promise<boolean> {
  return queryClient.fetchQuery(canReadQuery(resource));
}

export function permissionsQuery({ type, id }: Resource) {
  const query = { resource_type: type, resource_id: id };
  return queryOptions({
    queryKey: ['permissions', 'mine', id],
    queryFn: () => unwrap(api.GET('/api/v1/permissions/effective', { params: { query } })),
  });
}

/** Recognizes the role "Upload only" by its two entries in one ACL, for READ and for CREATE. */
export function isUploadOnly(may?: Schemas['Effective']): boolean {
  if (!may?.can_create || may.can_write) return false;
  const [read, create] = ['READ', 'CREATE'].map((name) =>
    may.explain.find(({ permission }) => permission === name),
  );
  return (
    read?.reason === create?.reason &&
    read?.resource_id === create?.resource_id &&
    read?.ace_id !== create?.ace_id
  );
}

/**
 * Returns whether the user may restore a folder to a point in time. That takes the right to manage
 * its whole share, which is checked only for users who manage the folder.
 */
export function useMayRestore(shareId: string | undefined, managesFolder = false): boolean {
  const { data } = useQuery({
    queryKey: ['permissions', 'restore', shareId],
    queryFn: async () => {
      const check = {
        resource_type: 'share' as const,
        resource_id: shareId ?? '',
        permission: 'MANAGE_PERMISSIONS' as const,
      };
      const body = { checks: [check] };
      const { results } = await unwrap(api.POST('/api/v1/permissions/check/batch', { body }));
      return results[0]?.allowed ?? false;
    },
    enabled: !!shareId && managesFolder,
  });
  return managesFolder && !!data;
}

export const favoritesQuery = queryOptions({
  queryKey: ['files', 'favorites'],
  queryFn: () =>
    fetchAll(
      (query) => api.GET('/api/v1/users/me/favorites', { params: { query } }),
      (page) => page.favorites,
    ),
});

export function useFavoriteIds(): Set<string> | undefined {
  return useQuery({ ...favoritesQuery, select: idsOf }).data;
}

function idsOf(favorites: Schemas['Favorite'][]): Set<string> {
  return new Set(favorites.map((favorite) => favorite.resource_id));
}

export function isOwnShare(share: Schemas['MyShare'], userId: string): boolean {
  return share.type === 'personal' && share.owner_id === userId;
}

/** Returns the user's shares, with the personal one first and named as in the navigation. */
export function useMyShares(userId: string) {
  return useQuery({
    ...mySharesQuery,
    select: (shares) => [
      ...shares
        .filter((share) => isOwnShare(share, userId))
        .map((share) => ({ ...share, name: shellText.myFiles })),
      ...shares
        .filter((share) => !isOwnShare(share, userId))
        .sort((a, b) => a.name.localeCompare(b.name)),
    ],
  });
}

/** Returns the team folders that the user can open: the favorites first, and then by name. */
export function useTeamFolders(userId: string): Schemas['MyShare'][] | undefined {
  const favorites = useFavoriteIds();
  const rank = ({ id }: { id: string }) => Number(!favorites?.has(id));
  return useMyShares(userId)
    .data?.filter((share) => !isOwnShare(share, userId) && !share.no_access)
    .sort((a, b) => rank(a) - rank(b));
}
