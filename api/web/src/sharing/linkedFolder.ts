import { api, unwrap } from '../api/client';
import { parentOf, ROOT } from '../files/items';
import { canRead, fetchItem } from '../files/queries';
import { describeLinks } from './SharingMarks';
import type { Target } from './target';

/** Returns the readable folders above an item, nearest first. */
async function foldersAbove({ type, id }: Target): Promise<{ id: string; name: string }[]> {
  if (type === 'share') return [];
  const { folderId } = parentOf(await fetchItem(type, id));
  if (folderId === ROOT || !(await canRead({ type: 'folder', id: folderId }))) return [];
  const params = { path: { id: folderId } };
  const [parent, { ancestors }] = await Promise.all([
    fetchItem('folder', folderId),
    unwrap(api.GET('/api/v1/folders/{id}/ancestors', { params })),
  ]);
  return [parent, ...ancestors].filter((folder) => folder.id !== ROOT);
}

/** Returns the nearest folder above an item that has a link, as far as the user may know. */
export async function fetchLinkedFolder(target: Target): Promise<Target | null> {
  const folders = await foldersAbove(target);
  if (folders.length === 0) return null;
  const body = { ids: folders.map(({ id }) => id) };
  const { marks, outside_access } = await unwrap(api.POST('/api/v1/sharing-marks', { body }));
  const hasLink = (id: string) =>
    marks.some((mark) => mark.id === id && mark.has_links) && describeLinks(outside_access?.[id]);
  const found = folders.find(({ id }) => hasLink(id));
  return found ? { type: 'folder', id: found.id, name: found.name, shareId: target.shareId } : null;
}
