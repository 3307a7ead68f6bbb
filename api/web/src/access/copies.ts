// A copy has the permissions of its destination alone, so it can be more open than its original.

import { api, unwrap } from '../api/client';
import { meQuery, queryClient } from '../api/queries';
import { type Item, parentOf, type Place } from '../files/items';
import { fetchItem, resourceOf } from '../files/queries';
import { readersQuery } from './readers';

/** Each file takes up to four requests. */
const CHECKED_MAX = 20;

/** Looks the item up again, because it may have moved since it was selected. */
async function hasSameReaders({ type, id }: Item, place: Place): Promise<boolean> {
  const from = resourceOf(parentOf(await fetchItem(type, id))).id;
  const query = { from, to: resourceOf(place).id };
  return (await unwrap(api.GET('/api/v1/permissions/compare', { params: { query } }))).is_equal;
}

async function keepsReaders(file: Item, place: Place): Promise<boolean> {
  if (queryClient.getQueryData(meQuery.queryKey)?.is_guest) return hasSameReaders(file, place);
  const path = { resource_type: 'file', resource_id: file.id } as const;
  const [sharing, isSame] = await Promise.all([
    unwrap(api.GET('/api/v1/sharing/{resource_type}/{resource_id}', { params: { path } })),
    hasSameReaders(file, place),
  ]);
  return isSame && !sharing.is_restricted && !sharing.has_denials;
}

/** For a guest, whose previews leave out everyone else. False only if that is certain. */
export async function moveMayGainReaders(items: Item[], place: Place): Promise<boolean> {
  if (items.length > CHECKED_MAX) return true;
  const checks = items.map((item) => hasSameReaders(item, place).catch(() => false));
  return (await Promise.all(checks)).includes(false);
}

/** False only if it is certain that no selected item, and nothing in one, is restricted. */
async function hasRestrictions(items: Item[]): Promise<boolean> {
  const selected = new Set(items.map(({ id }) => id));
  for (const share_id of new Set(items.map((item) => item.share_id))) {
    const params = { query: { share_id } };
    const restricted = (await unwrap(api.GET('/api/v1/sync/restrictions', { params }))).items;
    if (restricted.length > CHECKED_MAX || restricted.some(({ id }) => selected.has(id)))
      return true;
    const folders = items.filter((item) => item.type === 'folder' && item.share_id === share_id);
    for (const { id } of folders.length > 0 ? restricted : []) {
      const query = { item_id: id };
      if ((await unwrap(api.GET('/api/v1/trash/items', { params: { query } }))).items[0]) continue;
      const { path } = await fetchItem(id.startsWith('fil_') ? 'file' : 'folder', id);
      if (folders.some((folder) => path.startsWith(`${folder.path}/`))) return true;
    }
  }
  return false;
}

/** Checks a selection by the folders that it is in. A few items are looked up again first. */
async function selectionKeepsReaders(selected: Item[], place: Place): Promise<boolean> {
  const items =
    selected.length > CHECKED_MAX
      ? selected
      : await Promise.all(selected.map(({ type, id }) => fetchItem(type, id)));
  const samples = [...new Map(items.map((item) => [resourceOf(parentOf(item)).id, item])).values()];
  if (samples.length > CHECKED_MAX || (await hasRestrictions(items))) return false;
  return (await Promise.all(samples.map((item) => hasSameReaders(item, place)))).every(Boolean);
}

/** Only managers learn of deny entries. A folder may contain restricted items. */
export async function copyMayGainReaders(items: Item[], place: Place): Promise<boolean> {
  const readers = await queryClient
    .fetchQuery(readersQuery(resourceOf(place).id))
    .catch(() => null);
  if (readers?.isComplete && readers.named.length === 0) return false;
  if (items.length > CHECKED_MAX || items.some((item) => item.type === 'folder'))
    return !(await selectionKeepsReaders(items, place).catch(() => false));
  const checks = items.map((file) => keepsReaders(file, place).catch(() => false));
  return (await Promise.all(checks)).includes(false);
}
