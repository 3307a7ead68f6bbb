// A restore returns an item to the readers that it had, unless a link was created meanwhile.

import { api, fetchAll, type Schemas } from '../api/client';
import { meQuery, queryClient } from '../api/queries';
import { outsideText } from '../messages';
import type { Outsider } from '../sharing/SharingMarks';

const RECENT_MS = 24 * 3_600_000;

/** A user sees only some links, so an old deletion counts as older than any link. */
async function mayHaveNewLink(items: Schemas['TrashEntry'][]): Promise<boolean> {
  const deletedAt = Math.min(...items.map((item) => Date.parse(item.deleted_at ?? '') || 0));
  if (Date.now() - deletedAt > RECENT_MS) return true;
  for (const share_id of new Set(items.map((item) => item.share_id))) {
    const links = await fetchAll(
      (range) => api.GET('/api/v1/external/links', { params: { query: { share_id, ...range } } }),
      (page) => page.links,
    );
    if (links.some((link) => Date.parse(link.created_at) > deletedAt)) return true;
  }
  return false;
}

/** Returns the outsiders of the folders `ids` about whom a restore from the trash need not ask. */
export async function formerOutsiders(
  items: Schemas['TrashEntry'][],
  ids: string[],
): Promise<Outsider[]> {
  const { guests, openLink, restrictedLink } = outsideText;
  // The server names no outsiders to a guest.
  if (queryClient.getQueryData(meQuery.queryKey)?.is_guest) return [];
  const asksAboutLinks = await mayHaveNewLink(items).catch(() => true);
  const sentences = asksAboutLinks ? [guests] : [guests, openLink, restrictedLink];
  return ids.flatMap((id) => sentences.map((sentence) => ({ id, sentence })));
}
