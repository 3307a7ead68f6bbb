// Requests about the items of a share that got the restrictions of another item.
import { api, fetchAll, type Schemas } from '../api/client';

export type Carried = Schemas['CarriedRestriction'];

const PATH = '/api/v1/shares/{id}/carried-restrictions';
/** The most ids that the server accepts in one request. */
const RELEASE_MAX = 1000;

export function fetchCarried(id: string, query: { limit: number; offset: number }) {
  return api.GET(PATH, { params: { path: { id }, query } });
}

/** A release also removes an item's other entries, so the user must pick such an item alone. */
export function isPlainGuess(item: Carried): boolean {
  return item.reason === 'guess' && item.can_release && !item.has_other_entries;
}

/** Returns the guesses of all pages that can be released together. */
export async function fetchPlainGuesses(shareId: string): Promise<Carried[]> {
  const items = await fetchAll(
    (range) => fetchCarried(shareId, range),
    (page) => page.items,
  );
  return items.filter(isPlainGuess);
}

/** Gives the items the permissions of their folders. After a failure, it is safe to repeat. */
export async function releaseCarried(id: string, items: Carried[]): Promise<void> {
  for (let start = 0; start < items.length; start += RELEASE_MAX) {
    const ids = items.slice(start, start + RELEASE_MAX).map((item) => item.resource_id);
    await api.POST(`${PATH}/release`, { params: { path: { id } }, body: { ids } });
  }
}
