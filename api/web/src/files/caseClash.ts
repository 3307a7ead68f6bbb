// Explains a name that is refused although the folder shows no item with that spelling.
import { UserError } from '../api/errors';
import { errorsText } from '../messages';
import { foldName } from '../upload/entry';
import type { Item, Place } from './items';
import { fetchChildren, fetchRemaining } from './queries';

/** A larger folder is not listed in full just to compare names. */
const LISTED_MAX = 5000;

export async function fetchNeighbours(place: Place): Promise<Item[]> {
  const first = await fetchChildren(place, { limit: 1000 });
  return fetchRemaining(place, {}, first, ({ length }) => length >= LISTED_MAX);
}

/** Returns an error that names the item whose name differs from `name` only in case, if any. */
export async function explainCaseClash(place: Place, name: string): Promise<UserError | undefined> {
  const items = await fetchNeighbours(place);
  const similar = items.filter((item) => foldName(item.name) === foldName(name));
  const isExact = (item: Item) => item.name.normalize() === name.normalize();
  if (!similar[0] || similar.some(isExact)) return undefined;
  return new UserError(errorsText.caseClash(similar[0].name));
}
