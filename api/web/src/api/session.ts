import { queryOptions } from '@tanstack/react-query';

import { BASE } from './base';
import { api, inTurn, unwrap } from './client';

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
  location.assign(response.headers.get('Location') ?? `${BASE}/signed-out`);
}
