// Finds out what became of the deleted file of a conflict.

import { useQuery } from '@tanstack/react-query';

import { api, unwrap } from '../api/client';
import { useName } from '../api/names';
import { parentOf, ROOT } from '../files/items';
import type { Conflict } from './conflicts';

async function findInTrash(item_id: string) {
  if (item_id === ROOT) return undefined;
  const page = await unwrap(api.GET('/api/v1/trash/items', { params: { query: { item_id } } }));
  return page.items[0];
}

/** Returns the item itself or the highest folder above it that is in the trash, if any is. */
async function findTrashedTop(id: string) {
  let top = null;
  let next = await findInTrash(id);
  while (next) {
    top = next;
    next = await findInTrash(parentOf(top).folderId);
  }
  return top;
}

/** The server does not restore a folder for one file. It puts a copy beside that folder. */
export function useTrashed({ item, resource_id: id }: Conflict) {
  const { data } = useQuery({
    queryKey: ['files', 'conflict-trash', id],
    queryFn: () => findTrashedTop(id),
    enabled: !item,
  });
  const top = item ? undefined : data;
  const folder = top && top.id !== id ? top : undefined;
  const place = folder && parentOf(folder);
  const destination = useName(place && (place.folderId === ROOT ? place.shareId : place.folderId));
  return { isTrashed: !!top, folder, destination };
}
