// Ties what this browser keeps to a sign-in.
import { api, type Schemas, unwrap } from '../api/client';
import { meQuery, mySharesQuery, queryClient } from '../api/queries';
import { isOwnShare } from '../files/queries';
import { eraseCopies, eraseUnasked } from '../installed/erase';
import { localOwner, readLocal, writeLocal } from '../installed/local';
import { brandQuery } from '../shell/brand';

/** What the app needs to start without the server. */
interface Profile {
  me: Schemas['Me'];
  /** Only the user's own, as the destination of uploads. */
  shares: Schemas['MyShare'][];
  brand?: Schemas['Brand'];
}

export const hasProfile = () => !!readLocal('profile');

/** Makes the signed-in user the owner of the browser's storage, and erases another user's. */
export async function claimStorage(userId: string): Promise<void> {
  if (![userId, undefined].includes(localOwner())) await eraseUnasked();
  if (!readLocal('signOut')) writeLocal('owner', userId);
}

export async function saveProfile(): Promise<void> {
  const me = await queryClient.ensureQueryData(meQuery);
  const all = await queryClient.ensureQueryData(mySharesQuery);
  const shares = all.filter((share) => isOwnShare(share, me.id));
  const branded = queryClient.getQueryData(brandQuery.queryKey);
  const brand = branded && { ...branded, logo: null };
  if (localOwner() === me.id) writeLocal('profile', { me, shares, brand } satisfies Profile);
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

export const loadWipe = () => import('./wipe');

/**
 * Erases the offline copies after the server has refused the sign-in. Unsent work may be the user's
 * only copy, so it goes only if a wipe was ordered. Returns whether one was.
 */
export async function eraseAfterRefusal(): Promise<boolean> {
  const copies = Object.keys(readLocal<object>('offline') ?? {}).length;
  if (hasProfile() || copies > 0) await eraseCopies();
  // The empty token stands for the cookie.
  const order = await unwrap(api.POST('/api/v1/auth/wipe/check', { body: { token: '' } }));
  if (order.wipe) await (await loadWipe()).wipe(copies);
  return order.wipe;
}
