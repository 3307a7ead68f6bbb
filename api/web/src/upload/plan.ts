// Decides where each file of a job goes, before any content is sent.
import { api, unwrap } from '../api/client';
import { ApiError, UserError } from '../api/errors';
import { queryClient } from '../api/queries';
import { isFile, type Item, numberedName, type Place, ROOT, splitPath } from '../files/items';
import { createFolder } from '../files/operations';
import {
  fetchChildren,
  fetchItem,
  fetchRemaining,
  isUploadOnly,
  permissionsQuery,
  resourceOf,
} from '../files/queries';
import { uploadText } from '../messages';
import {
  type Entry,
  fail,
  foldName as fold,
  type Reached,
  readSizes,
  SMALL_MAX,
  type Target,
} from './entry';
import type { createComparison } from './identical';
import { abandonSession } from './session';
import { persist } from './transport';
import { planUnseen } from './unseen';

/** `later`: the user closed the question. */
export type Choice = 'replace' | 'keep' | 'skip' | 'later';

/** A chosen file, and the different item that has its name. */
export interface Clash {
  entry: Entry;
  item: Item;
}

/** In larger folders, names are looked up one by one instead of listed. */
const LISTED_MAX = 20_000;

type Lookup = (name: string) => Promise<Item | undefined>;

/** Returns a lookup that repeats a refusal, so that the server is not asked for each file. */
function refusing(error: unknown): Lookup {
  if (!(error instanceof ApiError && [403, 404].includes(error.status))) throw error;
  return () => Promise.reject(error);
}

/** The folder that a job uploads to, with what is known of its contents. */
class Destination {
  private readonly lookups = new Map<string, Lookup>();
  private readonly created = new Map<string, string>();
  private readonly absent = new Set<string>();

  constructor(private readonly place: Place) {}

  /** Returns the outermost folder above a path that is known not to exist. */
  absentAbove(path: string): string | undefined {
    for (let end = path.indexOf('/'); end > 0; end = path.indexOf('/', end + 1))
      if (this.absent.has(path.slice(0, end))) return path.slice(0, end);
    return undefined;
  }

  async find(path: string): Promise<Item | undefined> {
    const [parent, name] = splitPath(path);
    const lookup = this.lookups.get(parent) ?? (await this.openFolder(parent).catch(refusing));
    this.lookups.set(parent, lookup);
    return lookup(name);
  }

  /** Returns the existing subfolders above a path, the outermost first. */
  async foldersAbove(path: string): Promise<Reached[]> {
    const [parent] = splitPath(path);
    if (parent === '') return [];
    const [outer, item] = [await this.foldersAbove(parent), await this.find(parent)];
    return item?.type === 'folder' ? [...outer, { id: item.id, name: item.name }] : outer;
  }

  /** Returns the id of a folder, which is created with its parents if it does not exist. */
  async ensureFolder(path: string): Promise<string> {
    if (path === '') return this.place.folderId;
    const known = this.created.get(path);
    if (known) return known;
    const [parent, name] = splitPath(path);
    const place = { ...this.place, folderId: await this.ensureFolder(parent) };
    const folder =
      (await this.find(path)) ??
      (await createFolder(place, name).catch(async (error) => {
        // Another upload, or an attempt whose response was lost, may have created it meanwhile.
        const isTaken = error instanceof ApiError && error.code === 'NAME_CONFLICT';
        const other = isTaken && (await (await this.byName(place))(name));
        if (!other) throw error;
        return other;
      }));
    if (folder.type === 'file') throw new UserError(uploadText.fileInTheWay(name));
    this.created.set(path, folder.id);
    return folder.id;
  }

  private async openFolder(path: string): Promise<Lookup> {
    const folder = path === '' ? undefined : await this.find(path);
    if (path !== '' && folder?.type !== 'folder') {
      this.absent.add(path);
      return () => Promise.resolve(undefined);
    }
    const place = { ...this.place, folderId: folder?.id ?? this.place.folderId };
    const first = await fetchChildren(place, { limit: 1000 });
    if (first.total > LISTED_MAX) return this.byName(place);
    const listed = this.byListing(await fetchRemaining(place, {}, first));
    let onServer: Lookup | undefined;
    return async (name) => {
      const item = await listed(name);
      if (!item || item.name.normalize() === name.normalize()) return item;
      // In a case-sensitive share, this is another item.
      onServer ??= await this.byName(place);
      return onServer(name);
    };
  }

  private byListing(items: Item[]): Lookup {
    const exact = new Map(items.map((item) => [item.name, item]));
    const folded = new Map(items.map((item) => [fold(item.name), item]));
    return (name) => Promise.resolve(exact.get(name) ?? folded.get(fold(name)));
  }

  private async byName({ shareId, folderId }: Place): Promise<Lookup> {
    const base = folderId === ROOT ? '' : (await fetchItem('folder', folderId)).path;
    // The path of a shared folder leaves out the names that the user may not read.
    if (base.includes('/…/')) {
      const place = { shareId, folderId };
      const first = await fetchChildren(place, { limit: 1000 });
      return this.byListing(await fetchRemaining(place, {}, first));
    }
    return async (name) => {
      const params = { path: { id: shareId }, query: { path: `${base}/${name}` } };
      return unwrap(api.GET('/api/v1/shares/{id}/items', { params })).catch((error) => {
        if (error instanceof ApiError && error.status === 404) return undefined;
        throw error;
      });
    };
  }
}

/** Returns whether an earlier attempt has stored the entry as this item. */
function hasArrived(entry: Entry, item: Item | undefined): boolean {
  return (
    !!entry.isRepeat &&
    !!entry.target &&
    isFile(item) &&
    item.size === entry.size &&
    item.version_id !== entry.target.replaces?.versionId &&
    Date.parse(item.client_modified_at ?? '') === entry.lastModified
  );
}

/** Does not look into the file's folder, which the user may be unable to read. */
async function planVersion(entry: Entry, fileId: string, signal: AbortSignal): Promise<void> {
  const item = await persist(signal, () => fetchItem('file', fileId));
  if (hasArrived(entry, item)) entry.status = 'done';
  else if (isFile(item))
    entry.target ??= { path: item.name, replaces: { fileId, versionId: item.version_id } };
  entry.isRepeat = false;
}

function numberedPath(path: string, number: number): string {
  const [parent, name] = splitPath(path);
  return (parent && `${parent}/`) + numberedName(name, number);
}

function skip(entry: Entry, skipped: Entry['skipped']): void {
  abandonSession(entry);
  Object.assign(entry, { status: 'done', skipped });
}

/** Returns a handler that fails one entry, so that the others of its job go on. */
const failOnly = (entry: Entry, signal: AbortSignal) => (error: unknown) => {
  signal.throwIfAborted();
  fail([entry], error);
};

const isOpen = ({ status }: Entry) => status !== 'done' && status !== 'failed';

/**
 * Ends the entries that the server has already, marks those whose name another entry takes, and
 * returns the ones that the user has to decide on.
 */
async function findClashes(destination: Destination, entries: Entry[], signal: AbortSignal) {
  const find = (path: string) => persist(signal, () => destination.find(path));
  let compare: ReturnType<typeof createComparison> | undefined;
  const matched = new Set<string>();
  const skipIfIdentical = async (entry: Entry, item: Item) => {
    if (entry.isUnread) await readSizes([entry]);
    const { file } = entry;
    if (!file || !isFile(item) || item.size !== file.size || matched.has(item.id)) return false;
    const isSame = (compare ??= (await import('./identical')).createComparison(signal));
    if (!(await persist(signal, () => isSame(file, item)))) return false;
    matched.add(item.id);
    skip(entry, 'identical');
    return true;
  };

  // Several entries can want one name: three photos `image.jpg`, or `A.txt` and `a.txt`.
  const rivals = new Map<string, { item?: Item; group: Entry[] }>();
  for (const entry of entries) {
    const path = entry.target?.path ?? entry.path;
    const item = destination.absentAbove(path)
      ? undefined
      : ((await find(path).catch(failOnly(entry, signal))) ?? undefined);
    if (item && entry.isUnread) await readSizes([entry]);
    if (!isOpen(entry)) continue;
    if (entry.isFolder) {
      if (item?.type === 'folder') skip(entry, 'identical');
    } else if (hasArrived(entry, item)) entry.status = 'done';
    else if (!item || item.id !== entry.target?.replaces?.fileId) {
      if (item) entry.target = undefined;
      if (entry.isNamesake || (item && (await skipIfIdentical(entry, item)))) continue;
      const key = item?.id ?? `/${path.normalize()}`;
      rivals.set(key, { item, group: [...(rivals.get(key)?.group ?? []), entry] });
    }
  }
  const clashes: Clash[] = [];
  for (const { item, group } of rivals.values()) {
    const exact = item && group.find(({ path }) => splitPath(path)[1] === item.name);
    const holder = item && matched.has(item.id) ? undefined : (exact ?? group[0]);
    for (const entry of group) entry.isNamesake = entry !== holder;
    if (item && holder) clashes.push({ entry: holder, item });
  }
  // An earlier upload of the same files has numbered them.
  for (const entry of entries.filter((one) => one.isNamesake && !one.target && isOpen(one))) {
    for (let number = 2; ; number++) {
      const item = await find(numberedPath(entry.path, number));
      if (!item || (await skipIfIdentical(entry, item))) break;
    }
  }
  return clashes;
}

/**
 * Gives each entry a target, or ends it. `ask` is called once if some files exist with other
 * content. Before any change, `confirm` is called, when each entry has its `reaches`.
 */
export async function plan(
  place: Place,
  entries: Entry[],
  signal: AbortSignal,
  ask: (clashes: Clash[]) => Promise<Choice[]>,
  confirm: () => Promise<void>,
): Promise<void> {
  const [first] = entries;
  if (first?.versionOf) return planVersion(first, first.versionOf, signal);
  // After a reload, the folder's permissions are not loaded yet.
  const permissions = { ...permissionsQuery(resourceOf(place)), retry: false };
  const may = await persist(signal, () => queryClient.ensureQueryData(permissions)).catch(
    () => undefined,
  );
  if (first?.target?.attempt || isUploadOnly(may)) return planUnseen(place, entries, signal);
  const destination = new Destination(place);
  const clashes = await findClashes(destination, entries, signal);
  const choices = clashes.length > 0 ? await ask(clashes) : [];
  const decided = new Map<Entry, Target['replaces']>();
  const postponed = new Set<Entry>();
  for (const [at, { entry, item }] of clashes.entries()) {
    if (choices[at] === 'skip') skip(entry, 'declined');
    else if (choices[at] === 'later') postponed.add(Object.assign(entry, { status: 'paused' }));
    else if (choices[at] === 'keep' || !isFile(item)) decided.set(entry, undefined);
    else decided.set(entry, { fileId: item.id, versionId: item.version_id });
  }
  const open = entries.filter((entry) => isOpen(entry) && !postponed.has(entry));
  const above = new Map<string, Reached[]>();
  for (const entry of open) {
    const parent = destination.absentAbove(entry.path) ?? splitPath(entry.path)[0];
    const folders =
      above.get(parent) ?? (await persist(signal, () => destination.foldersAbove(entry.path)));
    above.set(parent, folders);
    entry.reaches = [...folders];
    const id = (decided.get(entry) ?? entry.target?.replaces)?.fileId;
    if (id) entry.reaches.push({ id, name: splitPath(entry.path)[1] });
  }
  await confirm();
  const needsName = (entry: Entry) => entry.isNamesake || decided.has(entry);
  const rivals = open.some(needsName) ? first?.job.entries : [];
  const taken = new Set(
    rivals?.flatMap(({ path, target }) => [fold(path), fold(target?.path ?? path)]),
  );

  const assign = async (entry: Entry) => {
    const target: Target = { path: entry.path, replaces: decided.get(entry), ...entry.target };
    if (!entry.target && !target.replaces && needsName(entry)) {
      let number = 2;
      do target.path = numberedPath(entry.path, number++);
      while (taken.has(fold(target.path)) || (await destination.find(target.path)));
    }
    if (entry.isFolder || entry.size > SMALL_MAX) {
      const folder = entry.isFolder ? entry.path : splitPath(entry.path)[0];
      target.folderId = await destination.ensureFolder(folder);
    }
    taken.add(fold(target.path));
    Object.assign(entry, { target, isRepeat: false }, entry.isFolder && { status: 'done' });
  };
  for (const entry of open) {
    // A session is tied to the target that it was opened for.
    if (!entry.target) abandonSession(entry);
    if (entry.isFolder || entry.size > SMALL_MAX || needsName(entry)) {
      await persist(signal, () => assign(entry)).catch(failOnly(entry, signal));
    } else {
      entry.target ??= { path: entry.path };
      entry.isRepeat = false;
    }
  }
}
