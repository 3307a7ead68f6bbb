// Carries out the wipe that was ordered for this browser's sign-in.
import { BASE } from '../api/base';
import { tabLocked } from '../api/client';
import { reportWipe, sessionChannel } from '../api/session';
import { eraseUnasked } from '../installed/erase';
import { OFFLINE_DATABASE, readLocal, uploadsDatabase, writeLocal } from '../installed/local';

/** Drops what this tab holds in memory, without the question about unsaved work. */
export async function leaveWipedTab(): Promise<void> {
  tabLocked.set(true);
  await eraseUnasked();
  addEventListener('beforeunload', (event) => event.stopImmediatePropagation(), { capture: true });
  location.replace(`${BASE}/signed-out`);
}

async function isErased(): Promise<boolean> {
  const isLeft = ({ name }: IDBDatabaseInfo) =>
    name === OFFLINE_DATABASE || name?.startsWith(uploadsDatabase('usr_'));
  return !(await indexedDB.databases()).some(isLeft);
}

/** `tokens` are those that have found an order. */
export async function wipe(removedFiles: number, tokens: string[]): Promise<void> {
  const receipts = readLocal('receipts');
  await eraseUnasked();
  const report = async () => {
    if (!(await isErased())) return false;
    for (const token of tokens) await reportWipe(removedFiles, token);
    return true;
  };
  // The order stays pending, and is repeated at the next contact, until the content is gone.
  if (!(await report().catch(() => false))) writeLocal('receipts', receipts);
  sessionChannel.postMessage('wiped');
}
