import { BASE } from '../api/base';
import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { type FileItem, isFile, type Item, parentOf } from '../files/items';
import { contentUrl } from '../files/paths';
import {
  canRead,
  fetchChildren,
  fetchItem,
  fetchRemaining,
  refreshFiles,
  resourceOf,
} from '../files/queries';

/** The most chunks that one request may declare. */
const DECLARED_MAX = 10_000;

export type Resolution = 'SERVER_WINS' | 'CLIENT_WINS' | 'KEEP_BOTH';

export type Conflict = Schemas['Conflict'] & {
  /** Absent if the item was deleted or is hidden. */
  item?: Item;
  /** The file that the server made of the other content, if it kept both by itself. */
  copy?: FileItem;
};

/** Whether `name` is the copy that the server made of `original` at `time`. */
export function isCopyName(name: string, original: string, time: string): boolean {
  const stamp = time.slice(0, 19).replace('T', ' ').replaceAll(':', '.');
  const parts = /^(.*) \(conflict of (.*)\)(.*)$/s.exec(name);
  return !!parts && !!parts[2]?.includes(stamp) && `${parts[1]}${parts[3]}` === original;
}

async function findItem(conflict: Schemas['Conflict']): Promise<Item | undefined> {
  const { resource_type: type, resource_id: id } = conflict;
  return (await canRead({ type, id })) ? fetchItem(type, id).catch(() => undefined) : undefined;
}

/** Whether the server kept both sides as the conflict arose, so that no user has decided yet. */
function isKeptUndecided({ resolution, created_at, resolved_at }: Schemas['Conflict']): boolean {
  return resolution === 'KEEP_BOTH' && resolved_at === created_at;
}

export const needsDecision = ({ status, copy }: Conflict): boolean => status === 'open' || !!copy;

/** Finds the items and copies of conflicts. Each folder is listed once. */
function locateAll(conflicts: Schemas['Conflict'][]): Promise<Conflict[]> {
  const folders = new Map<string, Promise<Item[]>>();
  const siblingsOf = (item: Item) => {
    const place = parentOf(item);
    const load = async () =>
      (await canRead(resourceOf(place)))
        ? fetchRemaining(place, {}, await fetchChildren(place, { limit: 1000 }))
        : [];
    const siblings = folders.get(place.shareId + place.folderId) ?? load();
    folders.set(place.shareId + place.folderId, siblings);
    return siblings;
  };
  const locate = async (conflict: Schemas['Conflict']): Promise<Conflict> => {
    const item = await findItem(conflict);
    if (!item || !isKeptUndecided(conflict)) return { ...conflict, item };
    const copy = (await siblingsOf(item))
      .filter(isFile)
      .find(({ name }) => isCopyName(name, item.name, conflict.created_at));
    return { ...conflict, item, copy };
  };
  return Promise.all(conflicts.map(locate));
}

/** Returns the open conflicts, and those among the newest 100 whose copy awaits a decision. */
export async function fetchConflicts(): Promise<Conflict[]> {
  const list = (query: object) => api.GET('/api/v1/sync/conflicts', { params: { query } });
  const open = await fetchAll(list, (page) => page.conflicts);
  const recent = (await unwrap(list({ include_resolved: true, limit: 100 }))).conflicts;
  return (await locateAll([...open, ...recent.filter(isKeptUndecided)])).filter(needsDecision);
}

export async function fetchConflict(id: string): Promise<Conflict> {
  const found = await unwrap(api.GET('/api/v1/sync/conflicts/{id}', { params: { path: { id } } }));
  return (await locateAll([found]))[0] ?? found;
}

/** The address of the content that did not become the current version, if there is one. */
export function otherContentUrl({
  id,
  copy,
  client_version: version,
}: Conflict): string | undefined {
  if (copy) return contentUrl(copy.id, copy.version);
  return version ? `${BASE}/api/v1/sync/conflicts/${id}/content` : undefined;
}

/** Makes the copy's content the newest version of the file. No content is transferred. */
async function adoptCopy(file: FileItem, copy: FileItem): Promise<void> {
  const manifest = await unwrap(
    api.GET('/api/v1/files/{id}/manifest', { params: { path: { id: copy.id } } }),
  );
  const chunks = manifest.chunks.map(({ sha256, size }) => ({ sha256, size }));
  const body = {
    share_id: file.share_id,
    file_name: file.name,
    file_size: manifest.size,
    chunks: [],
    replace_file_id: file.id,
    base_version_id: file.version_id,
    client_modified_at: copy.client_modified_at,
  };
  const params = { path: { id: (await unwrap(api.POST('/api/v1/uploads', { body }))).session_id } };
  for (let start = 0; start < chunks.length; start += DECLARED_MAX) {
    await api.POST('/api/v1/uploads/{id}/chunks', {
      params,
      body: { chunks: chunks.slice(start, start + DECLARED_MAX) },
    });
  }
  await api.POST('/api/v1/uploads/{id}/complete', { params, body: {} });
}

export async function resolve({ id, item, copy }: Conflict, resolution: Resolution): Promise<void> {
  if (copy && resolution === 'KEEP_BOTH') {
    // Without the mark it is an ordinary file, for the desktop app and the command line too.
    const body = { name: copy.name.replaceAll(' (conflict of ', ' (') };
    await api.PATCH('/api/v1/files/{id}', { params: { path: { id: copy.id } }, body });
  } else if (copy) {
    if (resolution === 'CLIENT_WINS' && isFile(item)) await adoptCopy(item, copy);
    await api.DELETE('/api/v1/files/{id}', { params: { path: { id: copy.id } } });
  } else {
    await api.POST('/api/v1/sync/conflicts/{id}/resolve', {
      params: { path: { id }, query: { resolution } },
    });
  }
  // The list that follows must not show the conflict again.
  await refreshFiles();
}
