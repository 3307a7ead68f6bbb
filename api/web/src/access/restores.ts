// A restore returns an item to the readers that it had, unless a guest or link was added meanwhile.

import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { outsideText } from '../messages';
import { fetchOutsiders, type Outsider } from '../sharing/SharingMarks';

const RECENT_MS = 24 * 3_600_000;

async function hasLinkSince(time: number, items: Schemas['TrashEntry'][]): Promise<boolean> {
  for (const share_id of new Set(items.map((item) => item.share_id))) {
    const links = await fetchAll(
      (range) => api.GET('/api/v1/external/links', { params: { query: { share_id, ...range } } }),
      (page) => page.links,
    );
    if (links.some((link) => Date.parse(link.created_at) > time)) return true;
  }
  return false;
}

/** A group counts unless it is known to have no guests. */
async function hasGuestSince(time: number, id: string): Promise<boolean> {
  const resource_type = id.startsWith('shr') ? 'share' : 'folder';
  const params = { path: { resource_type, resource_id: id } } as const;
  const { grants, effective_grants } = await unwrap(
    api.GET('/api/v1/sharing/{resource_type}/{resource_id}', { params }),
  );
  return grants.some(({ principal_type, principal_id, is_guest, granted_at }) => {
    const effective = effective_grants?.find((one) => one.principal_id === principal_id);
    const mayBeGuest = is_guest || (principal_type === 'group' && effective?.has_guests !== false);
    return mayBeGuest && Date.parse(granted_at ?? '') > time;
  });
}

/** Returns the outsiders of the folders `ids` about whom a restore from the trash need not ask. */
export async function formerOutsiders(
  items: Schemas['TrashEntry'][],
  ids: string[],
): Promise<Outsider[]> {
  const deletedAt = items.reduce(
    (first, item) => Math.min(first, Date.parse(item.deleted_at ?? '') || 0),
    Infinity,
  );
  // A user sees only some links and grants, so an old deletion counts as older than all of them.
  if (Date.now() - deletedAt > RECENT_MS) return [];
  let hasNewLink: Promise<boolean> | undefined;
  const former: Outsider[] = [];
  for (const outsider of await fetchOutsiders(ids).catch(() => [])) {
    const isNew =
      outsider.sentence === outsideText.guests
        ? hasGuestSince(deletedAt, outsider.id)
        : (hasNewLink ??= hasLinkSince(deletedAt, items));
    if (!(await isNew.catch(() => true))) former.push(outsider);
  }
  return former;
}
