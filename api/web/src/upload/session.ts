// The part of chunked uploads that is in the first load.
import { api } from '../api/client';
import type { Entry } from './entry';
import { persist } from './transport';

let large: typeof import('./large') | undefined;

/** Browsers may remember a failed import until a reload, so this waits for the server first. */
export async function loadLargeUploads(signal: AbortSignal) {
  if (!large) await persist(signal, () => api.GET('/api/v1/config', { signal, cache: 'no-store' }));
  return (large ??= await import('./large'));
}

/** Ends the entry's session, which counts toward the quota while it is open. */
export function abandonSession(entry: Entry): void {
  const id = entry.sessionId;
  entry.sessionId = undefined;
  // If this fails, the session expires within a day.
  if (id) api.DELETE('/api/v1/uploads/{id}', { params: { path: { id } } }).catch(() => {});
}
