// The upload queue. Entries are mutable, and `revision` tells the panel when to read them again.
import { randomId } from '../api/client';
import { offline } from '../api/connection';
import { isUploadingMany } from '../api/refresh';
import { toast } from '../components/Toast';
import { isSamePlace, numberedName, type Place, splitPath } from '../files/items';
import { refreshFiles } from '../files/queries';
import { browsingText, offlineText } from '../messages';
import { createStore } from '../store';
import { type Accepted, type Entry, fail, foldName, type Job, readSizes, SMALL_MAX } from './entry';
import { reviewExposures } from './exposure';
import { openFiles, type Picked, READ_AT_ONCE } from './pick';
import { type Choice, type Clash, plan } from './plan';
import { openSavedJobs, restoreJobs, saveJob, saveNewJob } from './saved';
import { abandonSession, loadLargeUploads } from './session';
import { sendSmallFiles } from './small';
import { splitSystemFiles } from './systemFiles';
import { interruptions } from './transport';
import { isNameTaken, tryNextName } from './unseen';

const TASKS_MAX = 3;
const BATCH_FILES_MAX = 200;
const BATCH_BYTES_MAX = 4 << 20;
const SAVE_EVERY_MS = 1000;
/** Saving a long queue takes longer, so it is done less often. */
const SAVE_PAUSE_PER_ENTRY_MS = 0.5;

export interface Question {
  id: string;
  clashes: Clash[];
  /** Takes one choice for each clash. */
  answer: (choices: Choice[]) => void;
}

export const revision = createStore(0);
/** Jobs that wait for the user to say what happens to files that already exist. */
export const questions = createStore<Question[]>([]);

let jobs: Job[] = [];
let tasks = 0;
let saving: ReturnType<typeof setTimeout> | undefined;

const entries = () => jobs.flatMap((job) => job.entries);
const isActive = ({ status }: Entry) => status === 'queued' || status === 'uploading';
const lacksFile = (entry: Entry) =>
  !entry.file && !entry.handle && !entry.isFolder && entry.status !== 'done';
const isWaiting = (entry: Entry) => entry.status === 'queued' && !entry.abort;
const needsPlan = (entry: Entry) => isWaiting(entry) && (!entry.target || !!entry.isRepeat);
/** A file that turned out to be large after planning. Only a batch creates its own folders. */
const needsFolder = (entry: Entry) =>
  isWaiting(entry) && entry.size > SMALL_MAX && !entry.versionOf && !entry.target?.folderId;
const isReady = (entry: Entry) =>
  isWaiting(entry) && !entry.isUnread && !needsPlan(entry) && !needsFolder(entry);
const isUnplanned = (entry: Entry) => needsPlan(entry) || needsFolder(entry);

function save(): void {
  clearTimeout(saving);
  const pause = Math.max(SAVE_EVERY_MS, entries().length * SAVE_PAUSE_PER_ENTRY_MS);
  saving = tasks > 0 ? setTimeout(save, pause) : undefined;
  jobs.forEach((job) => void saveJob(job));
}

function ask(clashes: Clash[]): Promise<Choice[]> {
  return new Promise((resolve) => {
    const answer = (choices: Choice[]) => {
      questions.set(questions.get().filter((question) => question.answer !== answer));
      resolve(choices);
    };
    questions.set([...questions.get(), { id: randomId(), clashes, answer }]);
  });
}

/**
 * Asks about new outsiders after an interruption, or if the job `hasReached` further items. Pauses
 * the job and rejects on a refusal.
 */
async function recheck(job: Job, signal: AbortSignal, hasReached: boolean): Promise<void> {
  signal.throwIfAborted();
  if (!hasReached && job.checkedAt === interruptions.get()) return;
  const open = job.entries.filter(({ status }) => status !== 'done');
  if (!open.some(isActive) || !(await reviewExposures(job, open, signal))) {
    uploads.pause(job.entries);
    throw new Error('The upload is paused');
  }
  job.checkedAt = interruptions.get();
}

/** The tasks of a job take turns, so that one answer serves them all. */
function recheckInTurn(job: Job, signal: AbortSignal, hasReached = false): Promise<void> {
  const turn = Promise.resolve(job.checking).then(() => recheck(job, signal, hasReached));
  job.checking = turn.catch(() => undefined);
  return turn;
}

async function planJob(job: Job): Promise<void> {
  const pending = job.entries.filter(isUnplanned);
  for (const entry of pending) entry.reaches = undefined;
  job.planning = new AbortController();
  const { signal } = job.planning;
  const confirm = () => {
    const open = pending.filter(({ status }) => status !== 'done' && status !== 'failed');
    const hasReached = open.some(({ reaches }) => reaches?.length);
    return open.length > 0 ? recheckInTurn(job, signal, hasReached) : Promise.resolve();
  };
  // Planning creates folders.
  await recheckInTurn(job, signal)
    .then(() => plan(job.place, pending, signal, ask, confirm))
    .catch((error) => fail(pending.filter(isUnplanned), error));
  job.planning = undefined;
  advance();
}

/** Returns the next large file of a job, or its next batch of small ones. */
function nextTask(job: Job): Entry[] {
  const ready = job.planning ? [] : job.entries.filter(isReady);
  const [first] = ready;
  if (!first || first.size > SMALL_MAX) return ready.slice(0, 1);
  let bytes = 0;
  return ready
    .filter(({ size }) => size <= SMALL_MAX)
    .slice(0, BATCH_FILES_MAX)
    .filter(({ size }) => (bytes += size) <= BATCH_BYTES_MAX);
}

async function run(job: Job, batch: Entry[]): Promise<void> {
  const abort = new AbortController();
  const [first] = batch;
  const guard = () => recheckInTurn(job, abort.signal);
  tasks += 1;
  for (const entry of batch)
    Object.assign(entry, { status: 'uploading', message: undefined, abort });
  try {
    if (first && first.size > SMALL_MAX) {
      const { sendLargeFile } = await loadLargeUploads(abort.signal);
      await sendLargeFile(first, abort.signal, guard);
    } else await sendSmallFiles(job.place, batch, abort.signal, guard);
  } catch (error) {
    if (first && isNameTaken(error) && tryNextName(first)) abandonSession(first);
    else if (!abort.signal.aborted) fail(batch, error);
  }
  for (const entry of batch) {
    entry.abort = undefined;
    // An interrupted batch may have arrived.
    if (abort.signal.aborted && entry.size <= SMALL_MAX) entry.isRepeat = true;
    if (entry.status === 'uploading') entry.status = abort.signal.aborted ? 'queued' : 'failed';
    if (entry.status === 'done') entry.file = undefined;
    else if (!job.entries.includes(entry)) abandonSession(entry);
  }
  tasks -= 1;
  advance();
  if (tasks === 0) void refreshFiles();
}

async function read(job: Job, unread: Entry[]): Promise<void> {
  job.isReading = true;
  tasks += 1;
  await readSizes(unread);
  // Reading files from a dialog blocks the page, which needs a turn between two reads.
  await new Promise((resume) => setTimeout(resume));
  job.isReading = false;
  tasks -= 1;
  advance();
}

function wantsPlan({ entries: all, isReading }: Job): boolean {
  if (all.some(needsPlan)) return true;
  // One plan serves many large files, once no batch can create their folders at the same time.
  const isBatched = (entry: Entry) => entry.size <= SMALL_MAX && (!!entry.abort || isReady(entry));
  return !isReading && all.some(needsFolder) && !all.some(isBatched);
}

/** Starts whatever can start. Call it after every change to an entry. */
function advance(): void {
  for (const job of jobs) {
    if (!job.planning && wantsPlan(job)) void planJob(job);
    while (tasks < TASKS_MAX) {
      const batch = nextTask(job);
      if (batch.length === 0) break;
      void run(job, batch);
    }
    if (job.planning || job.isReading || tasks >= TASKS_MAX) continue;
    const unread = job.entries.filter((entry) => entry.isUnread && isWaiting(entry));
    if (unread.length > 0) void read(job, unread.slice(0, READ_AT_ONCE));
  }
  if (tasks === 0 || saving === undefined) save();
  isUploadingMany.set(tasks > 0 && jobs.some((job) => job.entries.length > READ_AT_ONCE));
  revision.set(revision.get() + 1);
}

/** Gives files to the entries that lost theirs in a reload, and returns the files left over. */
function reattach(picked: Picked[], candidates: Entry[]): Picked[] {
  if (candidates.length === 0) return picked;
  const stamp = (path: string, file: { size: number; lastModified: number }) =>
    `${file.size}/${file.lastModified}/${path}`;
  const byPath = new Map<string, Entry[]>();
  for (const entry of candidates) {
    const key = entry.isUnread ? entry.path : stamp(entry.path, entry);
    byPath.set(key, [...(byPath.get(key) ?? []), entry]);
  }
  // The last file of a folder can be chosen by itself.
  const [only] = candidates.length === 1 ? candidates : [];
  if (only) byPath.set(stamp(splitPath(only.path)[1], only), [only]);
  return picked.filter(({ path, file }) => {
    const entry = file && (byPath.get(path) ?? byPath.get(stamp(path, file)))?.find(lacksFile);
    if (!entry) return true;
    Object.assign(entry, { file, status: 'queued', message: undefined });
    entry.job.checkedAt = undefined;
    return false;
  });
}

const missing = () => entries().filter(lacksFile);

/**
 * Numbers files whose names other waiting uploads take, as a camera's `image.jpg` does, and drops
 * those that wait already. The jobs start together later, and would not see each other's files.
 */
function avoidWaitingNames(place: Place, picked: Picked[]): Picked[] {
  const others = entries().filter(
    (entry) => isActive(entry) && isSamePlace(entry.job.place, place),
  );
  const byPath = new Map(others.map((entry) => [foldName(entry.path), entry]));
  const taken = new Set([...others, ...picked].map(({ path }) => foldName(path)));
  return picked.flatMap((one) => {
    const { path, file } = one;
    if (!byPath.has(foldName(path))) return [one];
    const [parent, name] = splitPath(path);
    for (let number = 2, free = path; ; number++) {
      const other = byPath.get(foldName(free));
      if (!file || (other?.size === file.size && other.lastModified === file.lastModified))
        return [];
      free = (parent && `${parent}/`) + numberedName(name, number);
      if (taken.has(foldName(free))) continue;
      taken.add(foldName(free));
      return [{ path: free, file }];
    }
  });
}

/** With `isOnlyCopy` or offline, resolves to whether the files would survive a reload. */
function enqueue(place: Place, picked: Picked[], accepted: Accepted, versionOf?: string) {
  // Storing files, or matching them with earlier uploads, needs them all.
  const needsAll = offline.get() || missing().length > 0;
  const create = () => createJob(place, picked, accepted, versionOf);
  return needsAll && picked.some(({ handle }) => handle)
    ? openFiles(picked).then(create)
    : create();
}

function createJob(place: Place, picked: Picked[], accepted: Accepted, versionOf?: string) {
  const isOffline = offline.get();
  const unattached = reattach(
    picked,
    missing().filter(
      (entry) => isSamePlace(entry.job.place, place) && entry.versionOf === versionOf,
    ),
  );
  const fresh = isOffline && !versionOf ? avoidWaitingNames(place, unattached) : unattached;
  const checkedAt = isOffline ? undefined : interruptions.get();
  const job: Job = { id: randomId(), place, entries: [], accepted, checkedAt };
  job.entries = fresh.map(({ path, file, handle }, index): Entry => {
    const isFolder = !file && !handle;
    const known = isOffline || index < READ_AT_ONCE ? file : undefined;
    return {
      job,
      index,
      path,
      file,
      handle,
      versionOf,
      isFolder,
      isUnread: !isFolder && !known,
      size: known?.size ?? 0,
      lastModified: known?.lastModified ?? 0,
      status: 'queued',
      sent: 0,
    };
  });
  let saved = Promise.resolve(false);
  if (fresh.length > 0) {
    if (!uploads.isUnfinished()) jobs = [];
    jobs.push(job);
    saved = saveNewJob(job, isOffline || picked.some(({ isOnlyCopy }) => isOnlyCopy));
    void saved.then((isSaved) => {
      if (isOffline && !isSaved) toast(offlineText.uploadNotSaved, { isError: true });
    });
  }
  advance();
  return saved;
}

export const uploads = {
  entries,
  isBusy: () => entries().some(isActive),
  isUnfinished: () => entries().some(({ status }) => status !== 'done'),

  /** Takes over the uploads that this user's closed or reloaded tabs left unfinished. */
  start(userId: string): void {
    openSavedJobs(userId);
    const restore = () =>
      void restoreJobs((job) => {
        jobs.push(job);
        advance();
      });
    restore();
    // Another tab may have queued uploads during the outage, and be closed by now.
    offline.subscribe(restore);
    addEventListener('beforeunload', (event) => {
      save();
      // Offline, leaving delays nothing. Without locks, no other tab could take a job over.
      const canWait = ({ job }: Entry) => offline.get() && job.isStored && !!navigator.locks;
      if (!entries().filter(isActive).every(canWait)) event.preventDefault();
    });
  },

  /** With `versionOf`, the one picked file becomes the next version of that file. */
  add(place: Place, picked: Picked[], accepted: Accepted, versionOf?: string): Promise<boolean> {
    const { kept, skipped } = splitSystemFiles(picked);
    const saved = enqueue(place, kept, accepted, versionOf);
    if (skipped.length === 0) return saved;
    const action = {
      label: browsingText.uploadAnyway,
      onSelect: () => void enqueue(place, skipped, accepted),
    };
    toast(browsingText.systemFilesSkipped(skipped.length), { action });
    return saved;
  },

  /** Continues uploads with files that were chosen again, and returns whether any matched. */
  supply(picked: Picked[]): boolean {
    const unused = reattach(picked, missing());
    advance();
    return unused.length < picked.length;
  },

  pause(chosen = entries()): void {
    for (const entry of chosen.filter(isActive)) {
      entry.status = 'paused';
      entry.abort?.abort();
    }
    advance();
    save();
  },

  /** Continues paused entries and repeats failed ones. */
  resume(chosen = entries()): void {
    for (const entry of chosen.filter(({ status }) => status === 'paused' || status === 'failed')) {
      entry.job.checkedAt = undefined;
      entry.isRepeat ||= entry.status === 'failed';
      Object.assign(entry, { status: lacksFile(entry) ? 'missing' : 'queued', message: undefined });
    }
    advance();
  },

  /** Removes entries from the queue, and cancels those that are not finished. */
  remove(chosen = entries()): void {
    const removed = new Set(chosen);
    for (const entry of chosen) {
      if (entry.abort) entry.abort.abort();
      else if (entry.status !== 'done') abandonSession(entry);
    }
    for (const job of jobs) {
      job.entries = job.entries.filter((entry) => !removed.has(entry));
      if (job.entries.length === 0) job.planning?.abort();
    }
    save();
    jobs = jobs.filter((job) => job.entries.length > 0);
    advance();
  },
};
