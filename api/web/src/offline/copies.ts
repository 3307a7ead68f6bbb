// Stores, refreshes and removes the content of offline files.
import { delMany, get, keys, set } from 'idb-keyval';

import { fetchCurrentState, hasScanStates } from '../antivirus/states';
import { api, probe, request, unwrap } from '../api/client';
import { ApiError, errorMessage, isWithheld } from '../api/errors';
import { meQuery, queryClient } from '../api/queries';
import { toast } from '../components/Toast';
import { type FileItem, modifiedAt } from '../files/items';
import { contentUrl } from '../files/paths';
import { OFFLINE_DATABASE, localOwner, openUserStore, writeLocal } from '../installed/local';
import { keepShell } from '../installed/shell';
import { filesText, offlineText, withheldText } from '../messages';
import { inlineUrl } from '../preview/text';
import { type OfflineFile, type OfflineFiles, policyQuery, readOfflineFiles } from './marks';
import { DAY_MS, isAccessLost, isExpired } from './rules';

/** Each file costs a request in every check. */
const FILES_MAX = 500;
const STALL_MS = 60_000;
const CHECK_EVERY_MS = 2000;
const EXPIRE_EVERY_MS = 60_000;

type ServerFile = Omit<FileItem, 'type'>;

export interface Copy {
  content: Blob;
  versionId: string;
  /** The server's guess for text. */
  encoding: string | null;
}

const me = queryClient.getQueryData(meQuery.queryKey);
const store = openUserStore(me?.id ?? '', OFFLINE_DATABASE, 'copies');
const ignore = () => undefined;
const subject = (files: { name: string }[]) =>
  filesText.subject(files.length, files[0]?.name ?? '');

/** Changes the list as it is now, which another tab may have written. */
function edit(change: (files: OfflineFiles) => void): boolean {
  if (localOwner() !== me?.id) return false;
  const files = readOfflineFiles();
  change(files);
  return writeLocal('offline', Object.keys(files).length > 0 ? files : undefined);
}

function update(id: string, fields: Partial<OfflineFile>): void {
  edit((files) => files[id] && Object.assign(files[id], fields));
}

export const readCopy = (id: string) => get<Copy>(id, store);

export async function remove(ids: string[]): Promise<void> {
  if (ids.length === 0) return;
  // If the page closes midway, the list still names what is left. A download can end in between.
  await delMany(ids, store).catch(ignore);
  edit((files) => ids.forEach((id) => delete files[id]));
  await delMany(ids, store).catch(ignore);
}

async function removeAndSay(files: OfflineFile[], say: (subject: string) => string) {
  if (files.length > 0) toast(say(subject(files)), { persistent: true });
  await remove(files.map(({ id }) => id));
}

function removeExpired(): void {
  const expired = Object.values(readOfflineFiles()).filter((file) => isExpired(file, Date.now()));
  void removeAndSay(expired, offlineText.expired);
}

/** Gives up when no data arrives, so that one download cannot hold up the others. */
async function fetchCopy(file: ServerFile): Promise<Copy> {
  const abort = new AbortController();
  const watch = () => setTimeout(() => abort.abort(), STALL_MS);
  let stall = watch();
  const progress = new TransformStream({
    transform(part, output) {
      clearTimeout(stall);
      stall = watch();
      if (file.id in readOfflineFiles()) output.enqueue(part);
      else abort.abort();
    },
  });
  try {
    // The app cannot erase the browser's HTTP cache.
    const options = { cache: 'no-store', signal: abort.signal } as const;
    const { body, headers } = await request(inlineUrl(contentUrl(file.id, file.version)), options);
    const content = await new Response(body?.pipeThrough(progress), { headers }).blob();
    if (content.size !== file.size) throw new ApiError(0);
    return { content, versionId: file.version_id, encoding: headers.get('x-text-encoding') };
  } finally {
    clearTimeout(stall);
  }
}

/** Stores the file's current version. If that fails, an earlier copy stays. */
async function storeCopy(file: ServerFile): Promise<void> {
  const { id, size, version_id: versionId } = file;
  if (!(id in readOfflineFiles())) return;
  if ((await readCopy(id))?.versionId !== versionId) {
    // Safari before version 17 has `storage` without `estimate`.
    const { quota = Infinity, usage = 0 } = (await navigator.storage?.estimate?.()) ?? {};
    if (size > quota - usage) throw new DOMException('', 'QuotaExceededError');
    const copy = await fetchCopy(file);
    if (id in readOfflineFiles()) await set(id, copy, store);
  }
  if (id in readOfflineFiles())
    update(id, { stored: { versionId, size, modifiedAt: modifiedAt(file) }, problem: undefined });
  else await remove([id]);
}

/** The version can be gone by its turn, or hidden from a guest. That does not end the access. */
async function storeNewest(file: ServerFile): Promise<void> {
  try {
    await storeCopy(file);
  } catch (error) {
    const newest = isAccessLost(error) && (await fetchFile(file.id));
    if (!newest || newest.version_id === file.version_id) throw error;
    await storeNewest(newest);
  }
}

let downloads: Promise<unknown> = Promise.resolve();

const isDiskFull = (error: unknown) => (error as Error | null)?.name === 'QuotaExceededError';

/** Downloads one file at a time, in one tab. Resolves with the error, if there is one. */
function download(file: ServerFile): Promise<unknown> {
  const run = () => storeNewest(file);
  downloads = downloads
    .then<unknown>(() => navigator.locks?.request(`offline-${file.id}`, run) ?? run())
    .catch(async (error: unknown) => {
      if (isAccessLost(error)) await remove([file.id]);
      else update(file.id, { problem: isDiskFull(error) ? 'full' : 'failed' });
      return error ?? new ApiError(0);
    });
  return downloads;
}

function checkedNow({ name, path }: ServerFile, days: number) {
  return { name, path, checkedAt: Date.now(), expiresAt: Date.now() + days * DAY_MS };
}

let shell: Promise<boolean> | undefined;

/** Returns whether the app itself is stored, or cannot be in this browser. */
function storeShell(): Promise<boolean> {
  return (shell ??= keepShell().then(
    () => true,
    () => {
      shell = undefined;
      return false;
    },
  ));
}

/** Marks files and stores them, and says how that went. */
export async function keep(files: FileItem[]): Promise<void> {
  navigator.storage?.persist?.().catch(ignore);
  const policy = await queryClient.fetchQuery({ ...policyQuery, staleTime: 0 });
  const fail = (message: string) => void toast(message, { isError: true });
  if (!policy.is_allowed) return fail(offlineText.turnedOff);
  const ids = new Set([...Object.keys(readOfflineFiles()), ...files.map(({ id }) => id)]);
  if (ids.size > FILES_MAX) return fail(offlineText.tooMany(FILES_MAX));
  const isMarked = edit((marked) => {
    for (const file of files)
      marked[file.id] ??= { id: file.id, ...checkedNow(file, policy.expiry_days) };
  });
  if (!isMarked) return fail(offlineText.full(subject(files)));
  const dismiss = toast(offlineText.storing(subject(files)), { persistent: true });
  // A search result lacks some fields, and a list may be out of date.
  const fetchAndStore = (file: FileItem) => fetchFile(file.id).then(download, () => download(file));
  const [hasShell, errors] = await Promise.all([
    storeShell(),
    Promise.all(files.map(fetchAndStore)),
  ]);
  dismiss();
  const kept = files.filter(({ id }) => readOfflineFiles()[id]?.stored);
  const having = (test: (error: unknown) => boolean) => files.filter((_, at) => test(errors[at]));
  const isRefusal = (error: unknown) => isAccessLost(error) || isWithheld(error);
  const [tooLarge, refused] = [having(isDiskFull), having(isRefusal)];
  const failed = [...tooLarge, ...refused];
  const pending = having(Boolean).filter(
    (file) => !failed.includes(file) && file.id in readOfflineFiles(),
  );
  await remove(failed.filter((file) => !kept.includes(file)).map(({ id }) => id));
  if (kept.length > 0) toast(hasShell ? offlineText.stored(subject(kept)) : offlineText.noShell);
  if (tooLarge.length > 0) fail(offlineText.full(subject(tooLarge)));
  if (refused.length > 0)
    fail(`${offlineText.notStored(subject(refused))} ${errorMessage(errors.find(isRefusal))}`);
  if (pending.length > 0) fail(`${offlineText.notStored(subject(pending))} ${offlineText.retries}`);
}

function fetchFile(id: string): Promise<ServerFile> {
  return unwrap(api.GET('/api/v1/files/{id}', { params: { path: { id } }, cache: 'no-store' }));
}

/** Returns the file, or nothing if the user may no longer have it. */
async function fetchIfAllowed(id: string): Promise<ServerFile | undefined> {
  try {
    const file = await fetchFile(id);
    if (file.is_deleted) return undefined;
    // A content rule can block a guest's download of a file that stays visible.
    if (me?.is_guest) await probe(contentUrl(id)).catch(ignoreWithheld);
    return file;
  } catch (error) {
    if (isAccessLost(error)) return undefined;
    throw error;
  }
}

function ignoreWithheld(error: unknown): void {
  if (!isWithheld(error)) throw error;
}

/** Returns the numbers of the current versions that are infected, by file id. */
async function findInfected(ids: string[]): Promise<Map<string, number>> {
  const isScanned = ids[0] && (await hasScanStates(ids[0]));
  const states = isScanned ? (await Promise.all(ids.map(fetchCurrentState))).flat() : [];
  const infected = states.filter(({ status }) => status === 'infected');
  return new Map(infected.map(({ file_id, version }) => [file_id, version]));
}

async function check(ids: string[]): Promise<void> {
  const policy = await queryClient.fetchQuery({ ...policyQuery, staleTime: 0, retry: false });
  if (!policy.is_allowed)
    return removeAndSay(Object.values(readOfflineFiles()), () => offlineText.turnedOff);
  void storeShell();
  const present = await keys<string>(store).catch(() => ids);
  await remove(present.filter((id) => !(id in readOfflineFiles())));
  const infectedVersions = await findInfected(ids).catch(ignore);
  const lost: OfflineFile[] = [];
  const infected: OfflineFile[] = [];
  for (const id of ids) {
    const file = await fetchIfAllowed(id).catch(() => 'unknown' as const);
    const marked = readOfflineFiles()[id];
    if (!marked || file === 'unknown') continue;
    // Newer signatures can find malware in a version that was delivered.
    const isInfected =
      file &&
      marked.stored?.versionId === file.version_id &&
      infectedVersions?.get(id) === file.version;
    if (!file || isInfected) {
      (file ? infected : lost).push(marked);
      await remove([id]);
      continue;
    }
    update(id, checkedNow(file, policy.expiry_days));
    if (marked.stored?.versionId !== file.version_id || !present.includes(id)) void download(file);
  }
  if (lost.length > 0) toast(offlineText.lost(subject(lost)), { persistent: true });
  if (infected.length > 0) toast(withheldText.copyRemoved(subject(infected)), { persistent: true });
}

const due = new Set<string>();
let isChecking = false;

/** Checks files with the server. A burst of changes causes one check at a time. */
export async function refresh(ids: string[]): Promise<void> {
  ids.forEach((id) => due.add(id));
  if (isChecking) return;
  isChecking = true;
  while (due.size > 0) {
    const batch = [...due];
    due.clear();
    await check(batch).catch(ignore);
    await new Promise((resume) => setTimeout(resume, CHECK_EVERY_MS));
  }
  isChecking = false;
}

removeExpired();
setInterval(removeExpired, EXPIRE_EVERY_MS);
document.addEventListener('visibilitychange', () => document.hidden || removeExpired());
