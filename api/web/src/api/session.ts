import { queryOptions } from '@tanstack/react-query';

import { BASE } from './base';
import { api, inTurn, tabLocked, unwrap } from './client';

/** Carries `signed-in` and `signed-out` to the browser's other tabs. */
export const sessionChannel = new BroadcastChannel(`${BASE}/session`);

export function fetchSession() {
  return inTurn(() => unwrap(api.GET('/api/v1/auth/session')));
}

export const sessionQuery = queryOptions({ queryKey: ['session'], queryFn: fetchSession });

export function signInUrl(returnTo = location.pathname + location.search): string {
  return `${BASE}/api/v1/auth/session/start?return_to=${encodeURIComponent(returnTo)}`;
}

export async function signOut(): Promise<void> {
  // A renewal in another tab would restore the cookies.
  const { response } = await inTurn(() => api.DELETE('/api/v1/auth/session'));
  sessionChannel.postMessage('signed-out');
  // Back can restore this page from the browser's cache.
  addEventListener('pagehide', () => tabLocked.set(true), { once: true });
  location.assign(response.headers.get('Location') ?? `${BASE}/signed-out`);
}
