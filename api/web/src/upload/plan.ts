// Decides where each file of a job goes, before any content is sent.
import { api, unwrap } from '../api/client';
import { ApiError, errorMessage, UserError } from '../api/errors';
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
import { type Entry, SMALL_MAX, type Target } from './entry';
import { abandonSession } from './large';
import { persist } from './transport';
import { planUnseen } from './unseen';

export type Choice = 'replace' | 'keep' | 'skip';

/** In larger folders, names are looked up one by one instead of listed. */
const LISTED_MAX = 20_000;

type Lookup = (name: string) => Promise<Item | undefined>;

const fold = (name: string) => name.normalize().toLowerCase();

/** The folder that a job uploads to, with what is known of its contents. */
class Destination {
  private readonly lookups = new Map<string, Lookup>();
  private readonly created = new Map<string, string>();

  constructor(private readonly place: Place) {}

  async find(path: string): Promise<Item | undefined> {
    const [parent, name] = splitPath(path);
    const lookup = this.lookups.get(parent) ?? (await this.openFolder(parent));
    this.lookups.set(parent, lookup);
    return lookup(name);
  }

  /** Returns the deepest existing subfolder above a path. */
  async folderAbove(path: string): Promise<Item | undefined> {
    const [parent] = splitPath(path);
    if (parent === '') return undefined;
    const item = await this.find(parent);
    return item?.type === 'folder' ? item : this.folderAbove(parent);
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
    if (isFile(folder)) throw new UserError(uploadText.fileInTheWay(name));
    this.created.set(path, folder.id);
    return folder.id;
  }

  private async openFolder(path: string): Promise<Lookup> {
    const folder = path === '' ? undefined : await this.find(path);
    if (path !== '' && folder?.type !== 'folder') return () => Promise.resolve(undefined);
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
    isFile(item) &&
    item.size === entry.size &&
    item.version_id !== entry.target?.replaces?.versionId &&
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

/**
 * Returns a function that picks the one entry which may replace a file. Several can match it, such
 * as `A.txt` and `a.txt`. The exact name wins, and the server decides on the others as new files.
 */
function replacementPicker(destination: Destination, entries: Entry[]) {
  const groups = new Map<string, Entry[]>();
  for (const entry of entries.filter(({ isFolder }) => !isFolder))
    groups.set(fold(entry.path), [...(groups.get(fold(entry.path)) ?? []), entry]);
  return async (entry: Entry, item: Item): Promise<Entry> => {
    const matches: Entry[] = [];
    for (const other of groups.get(fold(entry.path)) ?? []) {
      if (other === entry || (await destination.find(other.path))?.id === item.id)
        matches.push(other);
    }
    return matches.find(({ path }) => splitPath(path)[1] === item.name) ?? matches[0] ?? entry;
  };
}

/**
 * Gives each entry a target, or ends it. `ask` is called once if some files already exist. Before
 * any change, `confirm` gets the existing subfolders and files that receive content.
 */
export async function plan(
  place: Place,
  entries: Entry[],
  signal: AbortSignal,
  ask: (paths: string[]) => Promise<Choice>,
  confirm: (ids: string[]) => Promise<void>,
): Promise<void> {
  const [first] = entries;
  if (first?.versionOf) return planVersion(first, first.versionOf, signal);
  const may = queryClient.getQueryData(permissionsQuery(resourceOf(place)).queryKey);
  if (first?.target?.attempt || isUploadOnly(may)) return planUnseen(place, entries, signal);
  const destination = new Destination(place);
  const existing = new Map<Entry, Item>();
  for (const entry of entries.filter(({ isFolder }) => !isFolder)) {
    const item = await persist(signal, () => destination.find(entry.target?.path ?? entry.path));
    if (hasArrived(entry, item)) entry.status = 'done';
    else if (item && item.id !== entry.target?.replaces?.fileId) existing.set(entry, item);
  }
  const choice =
    existing.size > 0 ? await ask([...existing.keys()].map(({ path }) => path)) : 'skip';
  const reached = new Set<string>();
  for (const entry of entries.filter(({ status }) => status !== 'done')) {
    const item = existing.get(entry);
    if (item && choice === 'skip') continue;
    const folder = await persist(signal, () => destination.folderAbove(entry.path));
    const replaced = item
      ? choice === 'replace' && isFile(item) && item.id
      : entry.target?.replaces?.fileId;
    for (const id of [folder?.id, replaced]) if (id) reached.add(id);
  }
  await confirm([...reached]);
  const taken = new Set(entries.map(({ path }) => fold(path)));
  const pickReplacement = replacementPicker(destination, first?.job.entries ?? []);

  const assign = async (entry: Entry) => {
    const item = existing.get(entry);
    const [parent, name] = splitPath(entry.path);
    const target: Target = item ? { path: entry.path } : { path: entry.path, ...entry.target };
    if (item && choice === 'replace' && isFile(item)) {
      if ((await pickReplacement(entry, item)) === entry)
        target.replaces = { fileId: item.id, versionId: item.version_id };
    } else if (item) {
      for (
        let number = 2;
        taken.has(fold(target.path)) || (await destination.find(target.path));
        number++
      ) {
        target.path = (parent && `${parent}/`) + numberedName(name, number);
      }
    }
    if (entry.isFolder || entry.size > SMALL_MAX) {
      target.folderId = await destination.ensureFolder(entry.isFolder ? entry.path : parent);
    }
    taken.add(fold(target.path));
    Object.assign(entry, { target, isRepeat: false }, entry.isFolder && { status: 'done' });
  };
  for (const entry of entries.filter(({ status }) => status !== 'done')) {
    // A session is tied to the target that it was opened for.
    if (existing.has(entry)) abandonSession(entry);
    if (existing.has(entry) && choice === 'skip') {
      Object.assign(entry, { status: 'done', message: uploadText.skipped });
      continue;
    }
    await persist(signal, () => assign(entry)).catch((error) => {
      signal.throwIfAborted();
      Object.assign(entry, { status: 'failed', message: errorMessage(error) });
    });
  }
}
