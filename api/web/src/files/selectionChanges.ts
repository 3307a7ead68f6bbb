// What the user can do with a selection. Each asks its questions, and then is one operation on the
// server. Its undo is another, which leaves out what someone has changed in between.
import {
  checkOutsiders,
  confirmCopy,
  confirmMove,
  confirmOutsiders,
  type Findings,
} from '../access/confirm';
import { keepChosenLinks, type LinkChoice } from '../access/endedLinks';
import { formerOutsiders } from '../access/restores';
import { api, type Schemas, unwrap } from '../api/client';
import { ApiError, errorMessage } from '../api/errors';
import { queryClient } from '../api/queries';
import { toast } from '../components/Toast';
import {
  changesText as text,
  commonText,
  filesText,
  outsideText,
  sharedItemsText,
} from '../messages';
import {
  reasonOf,
  reportFailures,
  type Result,
  runBulk,
  runOperation,
  SELECTION_MAX,
} from './bulk';
import { explainCaseClash } from './caseClash';
import { type Item, type MovedItem, parentOf, type Place, ROOT, topmost } from './items';
import { canMoveTo, restoreAction, subjectOf } from './operations';
import { LISTS, permissionsQuery, refreshFiles, resourceOf, RESULTS } from './queries';
import { confiningShares } from './sharedItems';
import { confirmRemoval } from './SourceWarning';
import { settleNames } from './takenNames';
import { offerUndo } from './undo';

type Request = Schemas['BulkRequest'];
type Named = { id: string; name: string };
/** Returns a better reason for a failure than the general one, if there is one. */
type Explain<T> = (item: T, error: Schemas['ItemError']) => Promise<string | undefined>;

const FOLDER_LISTS = [...LISTS, 'folder'];
const TRASH_LISTS = [...LISTS, 'trash'];
const byId = (items: Named[]) => items.map(({ id }) => ({ id }));

/** Runs a request and reports its failures. Returns the items that are now as the user wanted. */
async function change<T extends Named>(
  items: T[],
  request: Request,
  hideFrom: readonly (readonly string[])[] = [],
  explain?: Explain<T>,
) {
  const { results, undoAction } = await runBulk(subjectOf(items), request, [...hideFrom]);
  const known = new Map(items.map((item) => [item.id, item]));
  const outcomes = results.flatMap((result) => {
    const item = known.get(result.id);
    return item && result.status !== 'included' ? [{ ...item, result }] : [];
  });
  const failed = outcomes.flatMap((item) =>
    item.result.error ? [{ item, error: item.result.error }] : [],
  );
  const better =
    failed[0] && (await explain?.(failed[0].item, failed[0].error).catch(() => undefined));
  reportFailures(
    failed.map(({ item, error }, index) => ({
      name: item.name,
      reason: (index === 0 && better) || reasonOf(error),
    })),
  );
  return { done: outcomes.filter(({ result }) => !result.error), undoAction };
}

type Done<T> = { done: (T & { result: Result })[]; undoAction?: Request['action'] | null };

/** Reports an action. `confirm` asks the questions of its undo about the items that it changed. */
function report<T extends Named>(
  message: string,
  { done, undoAction: action }: Done<T>,
  confirm: (changed: Done<T>['done']) => Promise<unknown>,
  afterUndo?: () => Promise<void>,
): void {
  const changed = done.filter(({ result }) => result.undo);
  if (done.length === 0) return;
  if (changed.length === 0 || !action) return void toast(message);
  offerUndo(message, async () => {
    if (!(await confirm(changed))) return;
    const items = changed.flatMap(({ result }) => result.undo ?? []);
    const named = changed.map(({ id, name, result }) => ({
      id: result.undo?.id ?? id,
      name: result.name ?? name,
    }));
    const undone = (await change(named, { action, items })).done;
    await afterUndo?.();
    const renamed = undone.filter(
      ({ name, result }) => action === 'restore' && (result.name ?? name) !== name,
    );
    const names = renamed.map(({ result }) => ({ name: result.name ?? '' }));
    const note = names.length > 0 ? ` ${text.nameWasTaken(subjectOf(names))}` : '';
    if (undone.length === changed.length) toast(text.undone(message) + note);
    else if (undone.length > 0) toast(text.undoneFor(subjectOf(undone)));
  });
}

/** Reports the undo of a change that is not a bulk operation. */
export async function undoOne(name: string, message: string, undo: Promise<unknown>) {
  try {
    await undo;
    toast(text.undone(message));
  } catch (error) {
    const hasChanged = error instanceof ApiError && error.code === 'PRECONDITION_FAILED';
    reportFailures([{ name, reason: hasChanged ? text.changedSince : errorMessage(error) }]);
  }
  await refreshFiles();
}

/** A restored item returns to its folder, or to a new one in the nearest folder that is left. */
function restoreTargets(items: Item[]): string[] {
  return [...new Set(items.flatMap((item) => [resourceOf(parentOf(item)).id, item.share_id]))];
}

/** If the user may delete a folder itself, the server refuses only because of what is in it. */
const explainDeletion: Explain<Item> = async (item, error) => {
  if (error.reason !== 'access_denied' || item.type !== 'folder') return undefined;
  const may = await queryClient.fetchQuery({ ...permissionsQuery(item), staleTime: 0 });
  return may.can_delete ? filesText.containsUndeletable : undefined;
};

export async function trashItems(items: Item[]): Promise<void> {
  const [isConfirmed, { outsiders = [] }] = await Promise.all([
    confirmRemoval(items),
    checkOutsiders(restoreTargets(items)),
  ]);
  if (!isConfirmed) return;
  const request: Request = { action: 'delete', items: byId(items) };
  const outcome = await change(items, request, [LISTS, RESULTS], explainDeletion);
  report(filesText.trashed(subjectOf(outcome.done)), outcome, (changed) =>
    confirmOutsiders(restoreTargets(changed), restoreAction(changed), outsiders),
  );
}

/** Returns the ids of the restored items. Asks first about outsiders added since the deletion. */
export async function restoreItems(items: Schemas['TrashEntry'][]): Promise<string[]> {
  const targets = restoreTargets(items);
  const seen = await formerOutsiders(items, targets);
  if (!(await confirmOutsiders(targets, restoreAction(items), seen))) return [];
  const { done } = await change(items, { action: 'restore', items: byId(items) }, [TRASH_LISTS]);
  const names = done.map(({ name, result }) => ({ name: result.name ?? name }));
  if (done.length > 0) toast(filesText.restored(subjectOf(names)));
  return done.map(({ id, result }) => result.result_id ?? id);
}

export async function purgeItems(items: Item[]): Promise<void> {
  const explain: Explain<Item> = (_, { code }) =>
    Promise.resolve(code === 'TRASHED' ? text.purgeWithFolder : undefined);
  const { done } = await change(items, { action: 'purge', items: byId(items) }, [LISTS], explain);
  if (done.length > 0) toast(filesText.purged(subjectOf(done)));
}

/** Deletes what the preview has counted, and nothing that was deleted later. */
export async function emptyTrash(preview: Schemas['EmptyTrashPreview']): Promise<void> {
  const body = { share_ids: preview.share_ids, unchanged_since: preview.unchanged_since };
  const failed = new Map<string, Schemas['ItemError']>();
  let purged = 0;
  for (let hasMore = true; hasMore;) {
    const { results } = await runOperation(filesText.items(preview.total), (headers) =>
      unwrap(api.POST('/api/v1/trash/empty', { body, headers })),
    );
    const count = results.filter(({ error }) => !error).length;
    results.forEach(({ id, error }) => error && failed.set(id, error));
    purged += count;
    hasMore = results.length === SELECTION_MAX && count > 0;
  }
  await refreshFiles();
  if (purged > 0) toast(filesText.purged(filesText.items(purged)));
  // What is left is at the top of the list that has just been read.
  const pages = queryClient.getQueriesData<{ items: Named[] }>({ queryKey: TRASH_LISTS });
  const names = new Map(
    pages.flatMap(([, page]) => page?.items ?? []).map((it) => [it.id, it.name]),
  );
  reportFailures(
    [...failed].map(([id, error]) => ({
      name: names.get(id) ?? text.unnamed,
      reason: reasonOf(error),
    })),
  );
}

/** Asks the questions of a move that returns items from `place` to their folders. */
async function confirmMoveBack(items: MovedItem[], place: Place, links: LinkChoice) {
  const parent = place.folderId === ROOT ? null : place.folderId;
  const groups = new Map<string, { origin: Place; group: MovedItem[] }>();
  for (const item of items) {
    const origin = parentOf(item);
    const found = groups.get(resourceOf(origin).id) ?? { origin, group: [] };
    const moved = { share_id: place.shareId, folder_id: parent, parent_id: parent };
    found.group.push({ ...item, ...moved, newName: item.newName && item.name });
    groups.set(resourceOf(origin).id, found);
  }
  for (const { origin, group } of groups.values()) {
    const subject = subjectOf(group);
    const title = outsideText.titles.moveBack(subject);
    const action = { title, subject, submitLabel: commonText.undo, links };
    if (!(await confirmRemoval(group, origin)) || !(await confirmMove(group, origin, action)))
      return false;
  }
  return true;
}

/** Asks first if the move changes access, unless the user has seen that already. */
export async function moveItems(
  selected: Item[],
  place: Place,
  placeName: string,
  seen?: Findings,
): Promise<void> {
  const movable = topmost(selected).filter((item) => canMoveTo(item, place));
  if (movable.length === 0) return;
  const leaving = movable.filter((item) => item.share_id !== place.shareId);
  if ((await confiningShares(leaving)).length > 0) return void toast(sharedItemsText.staysInShare);
  const { items, replaced } = await settleNames(movable, place);
  const subject = subjectOf(items);
  const links: LinkChoice = new Map();
  const title = outsideText.titles.move(subject, placeName);
  const action = { submitLabel: filesText.pickerSubmit.move, title, subject, links };
  // Access is checked last, so that no other dialog stands between the check and the move.
  const isConfirmed =
    items.length > 0 &&
    (replaced.size === 0 || (await confirmRemoval([...replaced.values()]))) &&
    (await confirmRemoval(items, place)) &&
    (await confirmMove(items, place, action, seen));
  if (!isConfirmed) return;
  // The server numbers the name that an item has by then, and replaces only the file that was shown.
  const tasks = items.map(({ id, newName }): Schemas['BulkItem'] => {
    const replaces = replaced.get(id)?.id;
    return { id, replaces, on_conflict: replaces ? 'replace' : newName ? 'keep_both' : 'fail' };
  });
  const explain: Explain<Item> = async ({ name }, { code }) =>
    code === 'NAME_CONFLICT' ? (await explainCaseClash(place, name))?.message : undefined;
  const request: Request = { action: 'move', items: tasks, to: resourceOf(place).id };
  const outcome = await change<MovedItem>(items, request, [FOLDER_LISTS], explain);
  await keepChosenLinks(links);
  const back: LinkChoice = new Map();
  report(
    filesText.moved(subjectOf(outcome.done), placeName),
    outcome,
    (changed) => confirmMoveBack(changed, place, back),
    () => keepChosenLinks(back),
  );
}

/** Asks first if the copies may get new readers, or outsiders can open the destination. */
export async function copyItems(
  items: Item[],
  place: Place,
  placeName: string,
  seen?: Findings,
): Promise<void> {
  if (!(await confirmCopy(items, place, placeName, seen))) return;
  const to = resourceOf(place).id;
  const request: Request = { action: 'copy', items: byId(items), to, on_conflict: 'keep_both' };
  const outcome = await change(items, request);
  const parent = place.folderId === ROOT ? null : place.folderId;
  const there = { share_id: place.shareId, folder_id: parent, parent_id: parent };
  report(filesText.copied(subjectOf(outcome.done), placeName), outcome, (changed) =>
    confirmRemoval(
      changed.map((item) => ({ ...item, ...there, id: item.result.result_id ?? item.id })),
    ),
  );
}
