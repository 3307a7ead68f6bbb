// Deletes the app's stores by name. `Clear-Site-Data` would hit the origin's other applications.
import { keys, promisifyRequest } from 'idb-keyval';

import {
  localOwner,
  OFFLINE_DATABASE,
  openUserStore,
  RECEIVED_CACHE,
  uploadsDatabase,
  writeLocal,
} from './local';

/** A frozen tab delays a deletion, which the browser then finishes by itself. */
const DELETE_WAIT_MS = 5000;
/** Long enough to sign in, with a second factor. */
const ARRIVAL_MS = 15 * 60_000;

async function deleteDatabase(name: string): Promise<void> {
  await Promise.race([
    promisifyRequest(indexedDB.deleteDatabase(name)),
    new Promise((resume) => setTimeout(resume, DELETE_WAIT_MS)),
  ]);
}

async function deleteUploads(owner: string | undefined): Promise<void> {
  if (owner) await deleteDatabase(uploadsDatabase(owner));
  // Earlier releases kept the uploads of several users.
  for (const { name } of await indexedDB.databases())
    if (name?.startsWith(uploadsDatabase('usr_'))) await deleteDatabase(name);
}

function removeKeys(storage: Storage, pattern: RegExp): void {
  for (const key of Object.keys(storage)) if (pattern.test(key)) storage.removeItem(key);
}

/** Deletes what the server can supply again: the offline files and the user's name. */
export async function eraseCopies(): Promise<void> {
  writeLocal('offline');
  writeLocal('profile');
  await deleteDatabase(OFFLINE_DATABASE).catch(() => undefined);
}

/**
 * Returns the id of a share that another app has just opened this page with. It does not belong to
 * the sign-in that has ended, and must survive the next one.
 */
function arrivingShare(): string | undefined {
  const id =
    location.pathname.endsWith('/receive') && new URLSearchParams(location.search).get('id');
  return id && Math.abs(Date.now() - parseInt(id)) < ARRIVAL_MS ? id : undefined;
}

async function deleteReceived(spared: string | undefined): Promise<unknown> {
  if (!spared) return caches.delete(RECEIVED_CACHE);
  const cache = await caches.open(RECEIVED_CACHE);
  const others = (await cache.keys()).filter(({ url }) => !url.includes(`/${spared}/`));
  return Promise.all(others.map((key) => cache.delete(key)));
}

/** Deletes every store of user content, also what has not been uploaded. It never rejects. */
export async function eraseLocalContent(sparedShare?: string): Promise<void> {
  const owner = localOwner();
  writeLocal('owner');
  writeLocal('receipts');
  const steps = [
    eraseCopies,
    () => deleteUploads(owner),
    // Plain HTTP has no Cache Storage.
    () => deleteReceived(sparedShare),
    () => removeKeys(localStorage, /^opened:usr_/),
    () => removeKeys(sessionStorage, /^upload-[0-9a-f]{32}$/),
  ];
  await Promise.allSettled(steps.map((step) => new Promise((done) => done(step()))));
}

/** Returns whether any tab has saved unfinished uploads, or files from another app wait. */
export async function hasSavedUploads(): Promise<boolean> {
  const owner = localOwner() ?? '';
  const saved = await keys(openUserStore(owner, uploadsDatabase(owner), 'jobs')).catch(() => []);
  if (saved.length > 0) return true;
  try {
    const received = (await caches.has(RECEIVED_CACHE)) && (await caches.open(RECEIVED_CACHE));
    return received && (await received.keys()).length > 0;
  } catch {
    return false;
  }
}

/** Erases everything when the user cannot be asked. Their next start reports lost uploads. */
export async function eraseUnasked(): Promise<void> {
  const owner = localOwner();
  if (await hasSavedUploads()) writeLocal(`cancelled:${owner}`, true);
  // Another tab may have done it meanwhile, and stored the next user's content.
  if (localOwner() === owner) await eraseLocalContent(arrivingShare());
}
