// When an offline copy has to go.
import { ApiError, isWithheld } from '../api/errors';

export const DAY_MS = 86_400_000;

/** A clock that is set back by more than a day does not prolong a copy. */
export function isExpired(file: { checkedAt: number; expiresAt: number }, now: number): boolean {
  return now >= file.expiresAt || now < file.checkedAt - DAY_MS;
}

/**
 * Only the server's own refusal counts. A proxy or a hotel's portal can send any status. A version
 * that the virus scan withholds does not end the access to the last good copy.
 */
export function isAccessLost(error: unknown): boolean {
  if (isWithheld(error)) return false;
  if (!(error instanceof ApiError) || !error.code) return false;
  return error.code === 'TRASHED' || [403, 404, 410].includes(error.status);
}
