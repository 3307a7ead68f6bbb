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
  const copies = countCopies();
  if (hasProfile() || copies > 0) await eraseCopies();
  // The empty token stands for the cookie.
  return wipeIfOrdered(['', ...Object.values(readReceipts())], copies);
}

/** The sign-ins of this browser whose wipe orders it can find without their cookies. */
const RECEIPTS_MAX = 10;

/** By the id of the device, oldest first. */
const readReceipts = () => readLocal<Record<string, string>>('receipts') ?? {};

const countCopies = () => Object.keys(readLocal<object>('offline') ?? {}).length;

async function wipeIfOrdered(tokens: string[], copies: number): Promise<boolean> {
  const check = (token: string) => unwrap(api.POST('/api/v1/auth/wipe/check', { body: { token } }));
  const orders = await Promise.all(tokens.map(check));
  const ordered = tokens.filter((_, at) => orders[at]?.wipe);
  if (ordered.length > 0) await (await loadWipe()).wipe(copies, ordered);
  return ordered.length > 0;
}

/** Carries out a wipe of an earlier sign-in in this browser. Returns whether there was one. */
export function wipeEarlierSignIns({ device_id }: Schemas['SessionStatus']): Promise<boolean> {
  const earlier = Object.entries(readReceipts()).filter(([id]) => id !== device_id);
  const tokens = earlier.map(([, receipt]) => receipt);
  return wipeIfOrdered(tokens, countCopies());
}

/** Call it after `claimStorage`, because a receipt is erased with the content that it covers. */
export function saveReceipt({ device_id, wipe_receipt }: Schemas['SessionStatus']): void {
  if (!device_id || !wipe_receipt || !localOwner()) return;
  const receipts = Object.entries({ ...readReceipts(), [device_id]: wipe_receipt });
  writeLocal('receipts', Object.fromEntries(receipts.slice(-RECEIPTS_MAX)));
}
