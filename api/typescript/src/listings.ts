// Lists that come in pages.
import type { SendOptions, Transport } from './transport.js';

const PAGE_ROWS = 100;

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
