import { queryOptions, useQuery } from '@tanstack/react-query';

import { api, fetchAll, type Schemas } from '../api/client';
import { type Item, sortItems } from './items';
import { canRead } from './queries';

export type SharedItem = Schemas['SharedItem'];

/** The topmost items that were shared with the user. */
export const sharedItemsQuery = queryOptions({
  queryKey: ['files', 'shared-items'],
  queryFn: () =>
    fetchAll(
      (query) => api.GET('/api/v1/users/me/shared-items', { params: { query } }),
      (page) => page.items,
    ),
});

export function useSharedItems() {
  return useQuery(sharedItemsQuery);
}

/** Returns the shared folders in order. Those with the same name have their unique one instead. */
export function useSharedFolders() {
  const folders = (useSharedItems().data ?? []).filter((item) => item.type === 'folder');
  const isAmbiguous = (name: string) => folders.filter((other) => other.name === name).length > 1;
  return sortItems(
    folders.map((folder) =>
      isAmbiguous(folder.name) ? { ...folder, name: folder.mount_name || folder.name } : folder,
    ),
  );
}

/** Returns the shares that these items cannot leave, because the user cannot read their root. */
export async function confiningShares(items: Item[]): Promise<string[]> {
  const ids = [...new Set(items.map((item) => item.share_id))];
  // The server decides if the check fails.
  const areOpen = await Promise.all(
    ids.map((id) => canRead({ type: 'share', id }).catch(() => true)),
  );
  return ids.filter((_, index) => !areOpen[index]);
}
