// Ties what this browser keeps to a sign-in.
import type { Schemas } from '../api/client';
import { meQuery, mySharesQuery, queryClient } from '../api/queries';
import { isOwnShare } from '../files/queries';
import { eraseCopies, eraseUnasked } from '../installed/erase';
import { localOwner, readLocal, writeLocal } from '../installed/local';
import { brandQuery } from '../shell/brand';

/** The server ends a password's session after 30 days without use. */
const PASSWORD_SESSION_MS = 29 * 86_400_000;

/** What the app needs to start without the server. */
interface Profile {
  me: Schemas['Me'];
  /** Only the user's own, as the destination of uploads. */
  shares: Schemas['MyShare'][];
  brand?: Schemas['Brand'];
  /** The sign-in cannot expire before this time. */
  validUntil: number;
}

export const hasProfile = () => !!readLocal('profile');

/** Makes the signed-in user the owner of the browser's storage, and erases another user's. */
export async function claimStorage(userId: string): Promise<void> {
  if (![userId, undefined].includes(localOwner())) await eraseUnasked();
  if (!readLocal('signOut')) writeLocal('owner', userId);
}

export async function saveProfile(session: Schemas['SessionStatus']): Promise<void> {
  // An identity provider does not say how long it will renew a sign-in.
  const validMs = session.can_change_password
    ? PASSWORD_SESSION_MS
    : (session.expires_in ?? 0) * 900;
  const validUntil = Date.now() + validMs;
  const me = await queryClient.ensureQueryData(meQuery);
  const all = await queryClient.ensureQueryData(mySharesQuery);
  const shares = all.filter((share) => isOwnShare(share, me.id));
  const branded = queryClient.getQueryData(brandQuery.queryKey);
  const brand = branded && { ...branded, logo: null };
  if (localOwner() === me.id)
    writeLocal('profile', { me, shares, brand, validUntil } satisfies Profile);
}

/** Fills the queries that the shell needs from the profile, and returns its user's id. */
export function restoreProfile(): string | undefined {
  const profile = readLocal<Profile>('profile');
  if (!profile) return undefined;
  const stale = { updatedAt: 1 };
  queryClient.setQueryData(meQuery.queryKey, profile.me, stale);
  queryClient.setQueryData(mySharesQuery.queryKey, profile.shares, stale);
  queryClient.setQueryData(brandQuery.queryKey, profile.brand, stale);
  return profile.me.id;
}

/**
 * Erases content after the server has refused the sign-in. The server gives no reason, but a
 * sign-in that ends early was revoked. One that may have expired keeps its waiting uploads.
 */
export async function eraseAfterRefusal(): Promise<void> {
  const profile = readLocal<Profile>('profile');
  if (profile && Date.now() < profile.validUntil) await eraseUnasked();
  else if (profile || readLocal('offline')) await eraseCopies();
}
