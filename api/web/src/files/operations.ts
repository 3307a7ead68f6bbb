// Changes to single items, and the entry points of the changes to selections.
import { confirmOutsiders } from '../access/confirm';
import { api, unwrap } from '../api/client';
import { ApiError } from '../api/errors';
import { queryClient } from '../api/queries';
import { toast, toastError } from '../components/Toast';
import { detailsText, filesText, outsideText, trashText } from '../messages';
import { isSamePlace, type Item, parentOf, type Place } from './items';
import { favoritesQuery, refreshFiles, type Resource } from './queries';
import type * as Changes from './selectionChanges';
import { offerUndo } from './undo';

const loadChanges = () => import('./selectionChanges');

export const trashItems = (items: Item[]): Promise<void> =>
  loadChanges().then((changes) => changes.trashItems(items), toastError);

export const moveItems: typeof Changes.moveItems = (...request) =>
  loadChanges().then((changes) => changes.moveItems(...request), toastError);

export const copyItems: typeof Changes.copyItems = (...request) =>
  loadChanges().then((changes) => changes.copyItems(...request), toastError);

export function subjectOf(items: { name: string }[]): string {
  return filesText.subject(items.length, items[0]?.name ?? '');
}

export function restoreAction(items: { name: string }[]) {
  const title = outsideText.titles.restore(subjectOf(items));
  return { title, subject: subjectOf(items), submitLabel: trashText.restore };
}

/** Asks first if outsiders can open the file, because they get the restored content. */
export async function restoreVersion({ id, name }: Item, number: number): Promise<void> {
  const action = { ...restoreAction([{ name }]), description: detailsText.version(number) };
  if (!(await confirmOutsiders([id], action))) return;
  await api.POST('/api/v1/files/{id}/versions/{number}/restore', {
    params: { path: { id, number } },
  });
  toast(detailsText.versionRestored(number));
  await refreshFiles();
}

export function canMoveTo(item: Item, place: Place): boolean {
  return item.id !== place.folderId && !isSamePlace(parentOf(item), place);
}

/** Throws a request's error again, or a better one if a name with other capitals caused it. */
export async function rethrowClash(error: unknown, place: Place, name: string): Promise<never> {
  if (!(error instanceof ApiError && error.code === 'NAME_CONFLICT')) throw error;
  const clash = import('./caseClash').then((module) => module.explainCaseClash(place, name));
  throw (await clash.catch(() => undefined)) ?? error;
}

/** Throws if the name is refused, so that the dialog can show why. */
export async function renameItem(item: Item, name: string): Promise<void> {
  if (name === item.name) return;
  const route = item.type === 'file' ? '/api/v1/files/{id}' : '/api/v1/folders/{id}';
  const rename = (to: string, headers = {}) =>
    api.PATCH(route, { params: { path: { id: item.id } }, body: { name: to }, headers });
  const { response } = await rename(name);
  // A proxy that compresses the response marks its tag as weak.
  const revision = response.headers.get('ETag')?.replace(/^W\//, '') ?? '""';
  await refreshFiles();
  const message = filesText.renamed(name);
  offerUndo(message, async () =>
    (await loadChanges()).undoOne(name, message, rename(item.name, { 'If-Match': revision })),
  );
}

/** The server returns only the id to a user who may not read the new folder. */
export async function createFolder(
  { shareId, folderId }: Place,
  name: string,
): Promise<Pick<Item, 'type' | 'id' | 'name' | 'share_id'>> {
  const body = { name, share_id: shareId, parent_id: folderId };
  return { ...body, ...(await unwrap(api.POST('/api/v1/folders', { body }))), type: 'folder' };
}

export async function setFavorite(resources: Resource[], isFavorite: boolean): Promise<void> {
  const { queryKey } = favoritesQuery;
  const before = queryClient.getQueryData(queryKey);
  const bodies = resources.map(({ type, id }) => ({ resource_type: type, resource_id: id }));
  const ids = new Set(resources.map(({ id }) => id));
  queryClient.setQueryData(queryKey, [
    ...(before ?? []).filter((favorite) => !ids.has(favorite.resource_id)),
    ...(isFavorite ? bodies : []).map((body) => ({
      ...body,
      name: '',
      share_id: '',
      created_at: '',
    })),
  ]);
  try {
    for (const body of bodies) {
      if (isFavorite) await api.POST('/api/v1/users/me/favorites', { body });
      else await api.DELETE('/api/v1/users/me/favorites', { body });
    }
  } catch (error) {
    queryClient.setQueryData(queryKey, before);
    toastError(error);
  }
  await refreshFiles();
}
