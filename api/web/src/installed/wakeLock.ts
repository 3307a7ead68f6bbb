import { offline } from '../api/connection';
import { questions, revision, uploads } from '../upload/uploads';

/**
 * A phone stops the page when its screen turns off. A computer does not, and its screen must still
 * lock during a long upload.
 */
export function keepAwakeDuringUploads(): void {
  if (!navigator.wakeLock || !matchMedia('(pointer: coarse)').matches) return;
  let held: Promise<WakeLockSentinel | undefined> | undefined;
  const update = () => {
    // The browser releases the lock of a hidden page, so a page that returns needs a new one.
    const isWaiting = document.hidden || offline.get() || questions.get().length > 0;
    if (!isWaiting && uploads.isBusy()) {
      // A phone that saves power refuses.
      held ??= navigator.wakeLock.request('screen').catch(() => undefined);
    } else {
      void held?.then((lock) => lock?.release());
      held = undefined;
    }
  };
  for (const store of [revision, questions, offline]) store.subscribe(update);
  document.addEventListener('visibilitychange', update);
}
