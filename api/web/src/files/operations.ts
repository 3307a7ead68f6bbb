// Changes to items. Each shows its result at once, and takes it back if the server refuses.
import type { QueryKey } from '@tanstack/react-query';

import {
  checkOutsiders,
  confirmCopy,
  confirmMove,
  confirmOutsiders,
  type Findings,
} from '../access/confirm';
import { keepChosenLinks, type LinkChoice } from '../access/endedLinks';
import { formerOutsiders } from '../access/restores';
import { hasScanStates } from '../antivirus/states';
import { api, type Schemas, unwrap } from '../api/client';
import { ApiError, errorMessage, UserError } from '../api/errors';
import { queryClient } from '../api/queries';
import { toast, toastError } from '../components/Toast';
import {
  commonText,
  detailsText,
  filesText,
  outsideText,
  sharedItemsText,
  trashText,
} from '../messages';
import type { Outsider } from '../sharing/SharingMarks';
import {
  isSamePlace,
  type Item,
  type MovedItem,
  numberedName,
  parentOf,
  type Place,
  ROOT,
} from './items';
import { contentUrl, zipUrl } from './paths';
import {
  favoritesQuery,
  type ItemPage,
  LISTS,
  permissionsQuery,
  refreshFiles,
  type Resource,
  resourceOf,
  RESULTS,
} from './queries';
import { confiningShares } from './sharedItems';
import { confirmRemoval } from './SourceWarning';
import { offerUndo } from './undo';

const CONCURRENT_REQUESTS = 4;
const SLOW_MS = 1000;
/** How many numbered names a copy tries. */
const COPY_NAMES_MAX = 100;
/** Keeps the address of a ZIP download within the 8 KiB that proxies accept. */
const ZIP_ITEMS_MAX = 200;

const routeOf = (item: Item) =>
  item.type === 'file' ? '/api/v1/files/{id}' : '/api/v1/folders/{id}';
const paramsOf = ({ id }: Item) => ({ path: { id } });
const subject = (items: { name: string }[]) =>
  filesText.subject(items.length, items[0]?.name ?? '');

/** Removes items from the lists under `queryKey`, and returns a function that puts them back. */
function hide(items: Item[], queryKey: QueryKey): () => void {
  const ids = new Set(items.map((item) => item.id));
  void queryClient.cancelQueries({ queryKey, predicate: (query) => !!query.state.data });
  const before = queryClient.getQueriesData<ItemPage>({ queryKey });
  queryClient.setQueriesData<ItemPage>({ queryKey }, (page) => {
    if (!page) return page;
    const kept = page.items.filter((item) => !ids.has(item.id));
    return { ...page, items: kept, total: page.total - (page.items.length - kept.length) };
  });
  return () => before.forEach(([key, page]) => queryClient.setQueryData(key, page));
}

/** Applies `change` to each item, reports failures, and returns the results of the rest. */
async function applyToEach<T>(
  items: Item[],
  change: (item: Item) => Promise<T>,
  hideFrom: QueryKey[] = [],
  concurrency = CONCURRENT_REQUESTS,
): Promise<T[]> {
  const rollbacks = hideFrom.map((queryKey) => hide(items, queryKey));
  const results: T[] = [];
  const failures: { item: Item; error: unknown }[] = [];
  let dismiss = () => {};
  const slow = setTimeout(() => {
    dismiss = toast(filesText.working(subject(items)), { persistent: true });
  }, SLOW_MS);
  const pending = items.values();
  const work = async () => {
    for (const item of pending) {
      try {
        results.push(await change(item));
      } catch (error) {
        failures.push({ item, error });
      }
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  clearTimeout(slow);
  dismiss();
  if (failures[0]) {
    rollbacks.forEach((rollBack) => rollBack());
    const { item, error } = failures[0];
    toast(filesText.failed(item.name, failures.length - 1, errorMessage(error)), { isError: true });
  }
  void refreshFiles();
  return results;
}

/** An item is restored into its folder, or into the root of its share if that folder is gone. */
function restoreTargets(items: Item[]): string[] {
  return [...new Set(items.flatMap((item) => [resourceOf(parentOf(item)).id, item.share_id]))];
}

function restoreAction(items: { name: string }[]) {
  const title = outsideText.titles.restore(subject(items));
  return { title, subject: subject(items), submitLabel: trashText.restore };
}

/** If the user may delete a folder itself, the server refuses only because of what is in it. */
async function explainRefusal(item: Item, error: unknown): Promise<never> {
  const isDenied = error instanceof ApiError && error.body?.error.reason === 'access_denied';
  if (!isDenied || item.type !== 'folder') throw error;
  const may = await queryClient
    .fetchQuery({ ...permissionsQuery(item), staleTime: 0 })
    .catch(() => undefined);
  throw may?.can_delete ? new UserError(filesText.containsUndeletable) : error;
}

export async function trashItems(items: Item[]): Promise<void> {
  const [isConfirmed, { outsiders = [] }] = await Promise.all([
    confirmRemoval(items),
    checkOutsiders(restoreTargets(items)),
  ]);
  if (!isConfirmed) return;
  const remove = async (item: Item) => {
    await api
      .DELETE(routeOf(item), { params: paramsOf(item) })
      .catch((error) => explainRefusal(item, error));
    return item;
  };
  const trashed = await applyToEach(items, remove, [LISTS, RESULTS]);
  if (trashed.length > 0)
    offerUndo(filesText.trashed(subject(trashed)), () => restoreItems(trashed, outsiders));
}

/**
 * Returns the ids of the restored items. Asks first if outsiders other than the `earlier` ones can
 * open their folders. Without `earlier`, it asks about those added since the deletion.
 */
export async function restoreItems(
  items: Schemas['TrashEntry'][],
  earlier?: Outsider[],
): Promise<string[]> {
  const targets = restoreTargets(items);
  const seen = earlier ?? (await formerOutsiders(items, targets));
  const action = restoreAction(items);
  if (!(await confirmOutsiders(targets, action, seen))) return [];
  const restore = async ({ type, id, name }: Item) => {
    const params = { path: { type, id } };
    return { name, ...(await unwrap(api.POST('/api/v1/trash/{type}/{id}/restore', { params }))) };
  };
  // A retained item needs its folder, and a retained version its file, to be restored first.
  const isVersion = (item: Schemas['TrashEntry']) => Number(item.retained?.cause === 'version');
  const ordered = items.toSorted(
    (one, other) =>
      isVersion(one) - isVersion(other) ||
      (other.deleted_at ?? '').localeCompare(one.deleted_at ?? ''),
  );
  const concurrency = items.some((item) => item.retained) ? 1 : CONCURRENT_REQUESTS;
  const restored = await applyToEach(ordered, restore, [[...LISTS, 'trash']], concurrency);
  if (restored.length > 0) toast(filesText.restored(subject(restored)));
  return restored.map(({ id }) => id);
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

export async function purgeItems(items: Item[]): Promise<void> {
  const purge = async (item: Item) => {
    const path = { type: item.type, id: item.id };
    await api.DELETE('/api/v1/trash/{type}/{id}', { params: { path } });
    return item;
  };
  const purged = await applyToEach(items, purge, [LISTS]);
  if (purged.length > 0) toast(filesText.purged(subject(purged)));
}

function targetOf({ shareId, folderId }: Place) {
  return folderId === ROOT ? { target_share_id: shareId } : { target_folder_id: folderId };
}

type Move = MovedItem & { replaced?: Item };

/** A file is replaced only after its successor has arrived, so a refused move loses nothing. */
async function moveItem(item: MovedItem, place: Place, replaced?: Item): Promise<Move> {
  const params = paramsOf(item);
  await api
    .POST(`${routeOf(item)}/move`, { params, body: { ...targetOf(place), name: item.newName } })
    .catch((error) => rethrowClash(error, place, item.name));
  if (replaced) {
    await api.DELETE(routeOf(replaced), { params: paramsOf(replaced) });
    await api.PATCH(routeOf(item), { params, body: { name: item.name } });
  }
  return { ...item, replaced };
}

export function canMoveTo(item: Item, place: Place): boolean {
  return item.id !== place.folderId && !isSamePlace(parentOf(item), place);
}

/** Returns the items that were moved. */
async function moveIfConfirmed(...request: Parameters<typeof confirmMove>): Promise<Move[]> {
  const [wanted, place, action, seen] = request;
  if (wanted.length === 0) return [];
  const { items, replaced } = await (await import('./takenNames')).settleNames(wanted, place);
  const links: LinkChoice = new Map();
  // Access is checked last, so that no other dialog stands between the check and the move.
  const isConfirmed =
    items.length > 0 &&
    (replaced.size === 0 || (await confirmRemoval([...replaced.values()]))) &&
    (await confirmRemoval(items, place)) &&
    (await confirmMove(items, place, { ...action, subject: subject(items), links }, seen));
  if (!isConfirmed) return [];
  const move = (item: Item) => moveItem(item, place, replaced.get(item.id));
  const moved = await applyToEach(items, move, [[...LISTS, 'folder']]);
  await keepChosenLinks(links);
  return moved;
}

/** Returns items from `place` to the folders that they were listed in. */
async function moveBack(items: Move[], place: Place): Promise<void> {
  const parent = place.folderId === ROOT ? null : place.folderId;
  const origins = new Map(items.map(parentOf).map((origin) => [resourceOf(origin).id, origin]));
  for (const origin of origins.values()) {
    const group = items
      .filter((item) => isSamePlace(parentOf(item), origin))
      .map((item) => ({
        ...item,
        share_id: place.shareId,
        folder_id: parent,
        parent_id: parent,
        newName: item.newName && item.name,
      }));
    const title = outsideText.titles.moveBack(subject(group));
    const action = { title, subject: subject(group), submitLabel: commonText.undo };
    const back = new Set((await moveIfConfirmed(group, origin, action)).map(({ id }) => id));
    const replaced = group.flatMap((item) => (back.has(item.id) && item.replaced) || []);
    if (replaced.length > 0) await restoreItems(replaced);
  }
}

/** Asks first if the move changes access, unless the user has seen that already. */
export async function moveItems(
  items: Item[],
  place: Place,
  placeName: string,
  seen?: Findings,
): Promise<void> {
  const movable = items.filter((item) => canMoveTo(item, place));
  const leaving = movable.filter((item) => item.share_id !== place.shareId);
  if ((await confiningShares(leaving)).length > 0) {
    toast(sharedItemsText.staysInShare);
    return;
  }
  const action = {
    submitLabel: filesText.pickerSubmit.move,
    title: outsideText.titles.move(subject(movable), placeName),
    subject: subject(movable),
  };
  const moved = await moveIfConfirmed(movable, place, action, seen);
  if (moved.length === 0) return;
  const description = filesText.moved(subject(moved), placeName);
  offerUndo(description, () => moveBack(moved, place));
}

/** Asks first if the copies may get new readers, or outsiders can open the destination. */
export async function copyItems(
  items: Item[],
  place: Place,
  placeName: string,
  seen?: Findings,
): Promise<void> {
  if (!(await confirmCopy(items, place, placeName, seen))) return;
  const copies = await applyToEach(items, async (item) => {
    for (let number = isSamePlace(parentOf(item), place) ? 2 : 1; ; number++) {
      const name = number === 1 ? item.name : numberedName(item.name, number, item.type);
      const request = { params: paramsOf(item), body: { ...targetOf(place), name } };
      try {
        const copy = await unwrap(api.POST(`${routeOf(item)}/copy`, request));
        return { name, ...copy, type: item.type } as Item;
      } catch (error) {
        const isTaken = error instanceof ApiError && error.code === 'NAME_CONFLICT';
        if (!isTaken || number === COPY_NAMES_MAX) throw error;
      }
    }
  });
  if (copies.length === 0) return;
  const message = filesText.copied(
    subject(copies.length === 1 && items.length === 1 ? items : copies),
    placeName,
  );
  offerUndo(message, () => trashItems(copies));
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
  const rename = (to: string) =>
    api.PATCH(routeOf(item), { params: paramsOf(item), body: { name: to } });
  await rename(name);
  await refreshFiles();
  offerUndo(filesText.renamed(name), () => applyToEach([item], () => rename(item.name)));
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

export function download(url: string, name = ''): void {
  const link = document.createElement('a');
  link.href = url;
  link.download = name;
  link.click();
}

/** Downloads the content of a file, or says why the virus scan withholds it. */
export function downloadContent(fileId: string, url: string): void {
  const mayDownload = async () =>
    !(await hasScanStates(fileId)) || (await import('../antivirus/refusal')).confirmDelivery(url);
  // The server decides in any case, so a failed check does not stop the download.
  void mayDownload()
    .catch(() => true)
    .then((isAllowed) => isAllowed && download(url));
}

/** Downloads a file as it is, and anything else as ZIP. `folder` is the items' common parent. */
export function downloadItems(items: Item[], folder?: Place): void {
  if (folder && items.length > 1) {
    for (let start = 0; start < items.length; start += ZIP_ITEMS_MAX) {
      const part = items.slice(start, start + ZIP_ITEMS_MAX);
      download(
        zipUrl(
          folder,
          part.map((item) => item.id),
        ),
      );
    }
    return;
  }
  for (const { type, id, share_id: shareId } of items) {
    if (type === 'file') downloadContent(id, contentUrl(id));
    else download(zipUrl({ shareId, folderId: id }));
  }
}
