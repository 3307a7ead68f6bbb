import { ApiError } from '../api/errors';

/** Returns why a file that was open can no longer be fetched, if the error says so. */
export function whyGone(error: unknown): 'trashed' | 'unavailable' | undefined {
  if (!(error instanceof ApiError)) return undefined;
  if (error.code === 'TRASHED') return 'trashed';
  return error.status === 403 || error.status === 404 ? 'unavailable' : undefined;
}
