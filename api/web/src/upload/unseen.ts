// Uploads to a folder whose contents the user cannot see. A name that is taken gets a number.
import { ApiError } from '../api/errors';
import { numberedName, type Place, splitPath } from '../files/items';
import { createFolder } from '../files/operations';
import { type Entry, foldName } from './entry';
import { persist } from './transport';

const ATTEMPTS_MAX = 100;

export const isNameTaken = (error: unknown): boolean =>
  error instanceof ApiError && error.code === 'NAME_CONFLICT';

async function createNumbered(place: Place, name: string): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    try {
      return (await createFolder(place, attempt > 1 ? numberedName(name, attempt, 'folder') : name))
        .id;
    } catch (error) {
      if (!isNameTaken(error) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/** Gives each entry a target. Folders are always new, so that two people's never merge. */
export async function planUnseen(place: Place, entries: Entry[], signal: AbortSignal) {
  const folders = new Map([['', place.folderId]]);
  const ensure = async (path: string): Promise<string> => {
    const [parent, name] = splitPath(path);
    const id =
      folders.get(path) ??
      (await createNumbered({ ...place, folderId: await ensure(parent) }, name));
    folders.set(path, id);
    return id;
  };
  for (const entry of entries) {
    const [parent, path] = splitPath(entry.path);
    const folder = entry.isFolder ? entry.path : parent;
    if (!entry.target?.folderId)
      entry.target = { path, folderId: await persist(signal, () => ensure(folder)), attempt: 1 };
    entry.isRepeat = false;
    if (entry.isFolder) entry.status = 'done';
  }
}

/** Has an entry planned again if its name differs only in case from another one of its job. */
function replanAsNamesake(entry: Entry): boolean {
  const isSimilar = (other: Entry) =>
    other !== entry && foldName(other.path) === foldName(entry.path);
  if (entry.isNamesake || !entry.job.entries.some(isSimilar)) return false;
  Object.assign(entry, { status: 'queued', sent: 0, target: undefined, isNamesake: true });
  return true;
}

/** Queues an entry whose name is taken again under its next name, and returns whether it did. */
export function tryNextName(entry: Entry): boolean {
  const { target } = entry;
  if (!target?.attempt) return replanAsNamesake(entry);
  if (target.attempt >= ATTEMPTS_MAX) return false;
  target.path = numberedName(splitPath(entry.path)[1], ++target.attempt);
  Object.assign(entry, { status: 'queued', sent: 0 });
  return true;
}
