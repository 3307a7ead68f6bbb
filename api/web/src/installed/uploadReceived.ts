import { confirmOutsiders, uploadAction } from '../access/confirm';
import { offline } from '../api/connection';
import type { Crumb } from '../files/Breadcrumbs';
import { resourceOf } from '../files/queries';
import { filesText } from '../messages';
import { shownOutsiders } from '../sharing/SharingMarks';
import type { Picked } from '../upload/pick';
import { revision, uploads } from '../upload/uploads';

/** Resolves when each of these files is committed, or has left the queue. */
function finished(picked: Picked[]): Promise<void> {
  const files = new Set(picked.map(({ file }) => file));
  return new Promise((resolve) => {
    const check = () => {
      if (uploads.entries().some((one) => one.status !== 'done' && files.has(one.file))) return;
      stop();
      resolve();
    };
    const stop = revision.subscribe(check);
    check();
  });
}

/**
 * Queues staged files, and returns false if the user declines a warning. It calls `erase` once the
 * queue has its own copy. Without room for that, the staged one stays until the commit.
 */
export async function uploadReceived(
  { name, ...place }: Crumb,
  picked: Picked[],
  erase: () => Promise<void>,
): Promise<boolean> {
  const { id } = resourceOf(place);
  const action = uploadAction(filesText.subject(picked.length, picked[0]?.path ?? ''), name);
  const seen = shownOutsiders(id);
  // The queue asks when the connection is back.
  const outsiders = offline.get() ? seen : await confirmOutsiders([id], action, seen);
  if (!outsiders) return false;
  uploads
    .add(place, picked, { name, outsiders })
    .then((isStored) => (isStored ? undefined : finished(picked)))
    .then(erase)
    // What stays behind expires.
    .catch(() => undefined);
  return true;
}
