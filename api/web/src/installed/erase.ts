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

/** Deletes every store of user content, also what has not been uploaded. It never rejects. */
export async function eraseLocalContent(): Promise<void> {
  const owner = localOwner();
  writeLocal('owner');
  const steps = [
    eraseCopies,
    () => deleteUploads(owner),
    // Plain HTTP has no Cache Storage.
    () => caches.delete(RECEIVED_CACHE),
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
  if (localOwner() === owner) await eraseLocalContent();
}
