// Keeps unfinished jobs in IndexedDB. Uploads work without it, but then do not survive a reload.
import { delMany, get, keys, set, type UseStore } from 'idb-keyval';

import type { Place } from '../files/items';
import { openUserStore, uploadsDatabase } from '../installed/local';
import { uploadText } from '../messages';
import type { Accepted, Entry, Job, SavedEntry } from './entry';

/** Browsers copy the files that they store, so only small jobs are stored with their content. */
const COPIED_BYTES_MAX = 64 << 20;
const COPIED_FILES_MAX = 100;

interface SavedJob {
  place: Place;
  accepted?: Accepted;
  entries: SavedEntry[];
}

let store: UseStore | undefined;
/** The jobs that this tab runs, or waits to take over. */
const known = new Set<string>();
const ignore = () => undefined;

export function openSavedJobs(userId: string): void {
  store = openUserStore(userId, uploadsDatabase(userId), 'jobs');
  known.clear();
}

/** Waits until no other tab runs the job, and keeps others from running it. */
function lock(id: string): Promise<() => void> {
  return new Promise((acquired) => {
    const hold = () => new Promise<void>((release) => acquired(release));
    // Without locks (plain HTTP), only the tab that started a job continues it.
    if (navigator.locks) void navigator.locks.request(`upload-${id}`, hold);
    else if (sessionStorage.getItem(`upload-${id}`)) acquired(ignore);
  });
}

/** With `keepsAll`, the content is stored whatever its size. Returns whether it was stored. */
export async function saveNewJob(job: Job, keepsAll: boolean): Promise<boolean> {
  known.add(job.id);
  if (!navigator.locks) sessionStorage.setItem(`upload-${job.id}`, 'mine');
  job.release = await lock(job.id);
  const bytes = job.entries.reduce((sum, entry) => sum + entry.size, 0);
  const isSmall = job.entries.length <= COPIED_FILES_MAX && bytes <= COPIED_BYTES_MAX;
  const files = new Map(job.entries.map(({ index, file }) => [index, file]));
  const isOpen = job.entries.some(({ status }) => status !== 'done');
  const isCopied = isOpen && (isSmall || keepsAll);
  const [copied] = await Promise.allSettled([
    store && isCopied && set(`files/${job.id}`, files, store),
    saveJob(job),
  ]);
  job.isStored = isCopied && copied.status === 'fulfilled';
  return copied.status === 'fulfilled';
}

/** Stores the unfinished entries of a job, or removes it if there are none. */
export async function saveJob(job: Job): Promise<void> {
  const { place, accepted, release } = job;
  if (!store || !release) return;
  const open = job.entries.filter((entry) => entry.status !== 'done');
  if (open.length === 0) {
    job.release = undefined;
    await delMany([`job/${job.id}`, `files/${job.id}`], store).catch(ignore);
    return release();
  }
  const entries = open.map((entry): SavedEntry => {
    const { index, path, size, lastModified, isFolder, versionOf, target, sessionId } = entry;
    return {
      ...{ index, path, size, lastModified, isFolder, versionOf, target, sessionId },
      isUnread: entry.isUnread,
      hasBadName: entry.hasBadName,
      isNamesake: entry.isNamesake,
      isPaused: entry.status === 'paused',
      failure: entry.status === 'failed' ? (entry.message ?? uploadText.status.failed) : undefined,
    };
  });
  await set(`job/${job.id}`, { place, accepted, entries } satisfies SavedJob, store).catch(ignore);
}

/** Calls `adopt` with each saved job as soon as the tab that ran it is gone. */
export async function restoreJobs(adopt: (job: Job) => void): Promise<void> {
  const restore = async (id: string) => {
    const release = await lock(id);
    const saved = await get<SavedJob>(`job/${id}`, store);
    if (!saved) return release();
    const files = await get<Map<number, File | undefined>>(`files/${id}`, store).catch(ignore);
    const job: Job = { id, place: saved.place, accepted: saved.accepted, entries: [], release };
    job.isStored = !!files;
    job.entries = saved.entries.map(({ failure, ...entry }): Entry => {
      const file = files?.get(entry.index);
      const status = !file && !entry.isFolder ? 'missing' : entry.isPaused ? 'paused' : 'queued';
      const restored: Entry = { ...entry, job, file, status, sent: 0, isRepeat: true };
      return failure ? { ...restored, status: 'failed', message: failure } : restored;
    });
    adopt(job);
  };
  const saved = (await keys<string>(store).catch(ignore)) ?? [];
  for (const id of saved.filter((key) => key.startsWith('job/')).map((key) => key.slice(4))) {
    if (!known.has(id)) restore(id).catch(ignore);
    known.add(id);
  }
}
