// Carries out the wipe that was ordered for this browser's sign-in.
import { BASE } from '../api/base';
import { tabLocked } from '../api/client';
import { reportWipe, sessionChannel } from '../api/session';
import { eraseUnasked } from '../installed/erase';
import { OFFLINE_DATABASE, uploadsDatabase } from '../installed/local';

/** Drops what this tab holds in memory, without the question about unsaved work. */
export async function leaveWipedTab(): Promise<void> {
  tabLocked.set(true);
  await eraseUnasked();
  addEventListener('beforeunload', (event) => event.stopImmediatePropagation(), { capture: true });
  location.replace(`${BASE}/signed-out`);
}

/** The order stays pending, and is repeated at the next contact, until the content is gone. */
async function reportIfErased(removedFiles: number): Promise<void> {
  const isLeft = ({ name }: IDBDatabaseInfo) =>
    name === OFFLINE_DATABASE || name?.startsWith(uploadsDatabase('usr_'));
  if (!(await indexedDB.databases()).some(isLeft)) await reportWipe(removedFiles);
}

export async function wipe(removedFiles: number): Promise<void> {
  await eraseUnasked();
  await reportIfErased(removedFiles).catch(() => undefined);
  sessionChannel.postMessage('wiped');
}
