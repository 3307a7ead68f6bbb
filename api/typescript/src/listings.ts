// Lists that come in pages, and snapshots.
import { NetworkError } from './errors.js';
import { route } from './places.js';
import type { SendOptions, Transport } from './transport.js';
import type { Item, Schemas } from './types.js';

const PAGE_ROWS = 100;
const CHILDREN_PAGE_ROWS = 1000;

type Page = Record<string, unknown> & { total?: number; next_cursor?: string | null };

/** Yields the rows in the field `key` of each page. It prefers cursors to offsets. */
export async function* rows<Row>(
  transport: Transport,
  path: string,
  key: string,
  options: SendOptions = {},
): AsyncGenerator<Row, void> {
  let query: Record<string, unknown> = { ...options.query };
  query.limit ??= PAGE_ROWS;
  for (;;) {
    const page = await transport.json<Page>('GET', path, { ...options, query });
    const found = page[key];
    if (!Array.isArray(found)) throw new TypeError(`the response has no list named \`${key}\``);
    yield* found as Row[];
    const offset = Number(query.offset ?? 0) + found.length;
    if (page.next_cursor) query = { ...query, offset: undefined, cursor: page.next_cursor };
    else if (query.cursor || page.next_cursor === null || found.length === 0) return;
    else if (offset < (page.total ?? 0)) query = { ...query, offset };
    else return;
  }
}

/** Returns all pages of a list, so that a caller who deletes entries shifts no offset. */
export async function collect<Row>(
  transport: Transport,
  path: string,
  key: string,
  query?: Record<string, unknown>,
): Promise<Row[]> {
  const all: Row[] = [];
  for await (const row of rows<Row>(transport, path, key, { query })) all.push(row);
  return all;
}

export function children(
  transport: Transport,
  shareId: string | undefined,
  folderId: string | undefined,
): AsyncGenerator<Item, void> {
  const query = { share_id: shareId, limit: CHILDREN_PAGE_ROWS };
  return rows(transport, route`/folders/${folderId ?? 'root'}/children`, 'items', { query });
}

/** Yields the items below a share or folder, and returns the cursor that follows them. */
export async function* snapshot(
  transport: Transport,
  shareId: string,
  folderId?: string,
): AsyncGenerator<Item, string> {
  const query = { share_id: shareId, folder_id: folderId };
  const { body } = await transport.send('GET', '/sync/snapshot', { query, stream: true });
  const reader = body?.getReader();
  const decoder = new TextDecoder();
  try {
    for (let rest = '', part; (part = (await reader?.read())?.value);) {
      const lines = (rest + decoder.decode(part, { stream: true })).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) {
        const entry = JSON.parse(line) as Item | Schemas['SnapshotEnd'];
        if (!('id' in entry)) return entry.cursor;
        if (entry.id !== folderId) yield entry;
      }
    }
  } finally {
    await reader?.cancel().catch(() => {});
  }
  throw new NetworkError('The listing broke off before its end. Start it again.');
}
