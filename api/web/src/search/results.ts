// Search results as a list of items.
import { api, type Schemas, unwrap } from '../api/client';
import type { Item } from '../files/items';
import type { ItemPage } from '../files/queries';
import { withOwnNames } from '../files/sharedItems';
import { searchFields } from './filters';

export const RESULTS_PAGE = 50;
/** The server skips at most this many results. */
const RESULTS_MAX = 10_000;

export type Hit = Schemas['HighlightedResult'];
export type ResultItem = Item & { hit?: Hit };
export type ResultPage = ItemPage & Pick<Schemas['SearchResults'], 'semantic' | 'suggestion'>;

/** A hit has what a row and its actions need. Only the side panel needs more, and fetches it. */
function toItem(hit: Hit): ResultItem {
  const parent = hit.folder_id ?? null;
  const own =
    hit.type === 'file'
      ? { folder_id: parent, version: hit.version_number }
      : { parent_id: parent };
  return { ...hit, ...own, is_deleted: false, hit } as unknown as ResultItem;
}

export async function fetchResults(
  params: URLSearchParams,
  isHybrid: boolean,
  offset: number,
): Promise<ResultPage> {
  const body = { ...searchFields(params), limit: RESULTS_PAGE, offset };
  const route = isHybrid ? '/api/v1/search/hybrid' : '/api/v1/search';
  const { results, total, has_more, semantic, suggestion } = await unwrap(
    api.POST(route, { body }),
  );
  return {
    items: await withOwnNames(results.map(toItem)),
    total: has_more ? Math.min(total, RESULTS_MAX) : offset + results.length,
    semantic,
    suggestion,
  };
}
