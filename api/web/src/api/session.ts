import { queryOptions } from '@tanstack/react-query';

import { eraseLocalContent } from '../installed/erase';
import { readLocal, writeLocal } from '../installed/local';
import { BASE } from './base';
import { api, inTurn, tabLocked, unwrap } from './client';

/** Carries `signed-in`, `signed-out` and `wiped` to the browser's other tabs. */
export const sessionChannel = new BroadcastChannel(`${BASE}/session`);

/** Ends the session at the server, and returns the identity provider's sign-out page. */
async function endSession(): Promise<string | null> {
  // A renewal in another tab would restore the cookies.
  const { response } = await inTurn(() => api.DELETE('/api/v1/auth/session'));
  writeLocal('signOut');
  return response.headers.get('Location');
}

/** Closes the wipe order of a receipt or of the cookie's session, if there is one. */
export function reportWipe(removed_files: number, token = ''): Promise<unknown> {
  const report = { removed_files, kept_files: 0, is_complete: true };
  return api.POST('/api/v1/auth/wipe/report', { body: { token, report } });
}

/** Completes a sign-out that could not reach the server. Only the server can remove its cookies. */
export async function finishSignOut(): Promise<void> {
  if (!readLocal('signOut')) return;
  // Everything is erased, and a wipe that was ordered meanwhile cannot be found without the cookie.
  await reportWipe(0).catch(() => undefined);
  const page = await endSession();
  if (page === null) return;
  location.assign(page);
  // Going on to the sign-in page would cancel that navigation.
  await new Promise(() => undefined);
}

export async function fetchSession() {
  await finishSignOut();
  return inTurn(() => unwrap(api.GET('/api/v1/auth/session')));
}

export const sessionQuery = queryOptions({ queryKey: ['session'], queryFn: fetchSession });

export function signInUrl(returnTo = location.pathname + location.search): string {
  return `${BASE}/api/v1/auth/session/start?return_to=${encodeURIComponent(returnTo)}`;
}

export async function signOut(): Promise<void> {
  const isNoted = writeLocal('signOut', true);
  await eraseLocalContent();
  const page = await endSession().catch((error: unknown) => {
    if (!isNoted) throw error;
  });
  sessionChannel.postMessage('signed-out');
  // Without the server and the service worker, no page would load.
  if (page === undefined && !navigator.serviceWorker?.controller) return tabLocked.set(true);
  // Back can restore this page from the browser's cache.
  addEventListener('pagehide', () => tabLocked.set(true), { once: true });
  location.assign(page ?? `${BASE}/signed-out`);
}
