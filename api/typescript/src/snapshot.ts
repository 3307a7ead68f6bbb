// The items of a folder, and of everything below it.
import { NetworkError } from './errors.js';
import { rows } from './listings.js';
import { route } from './places.js';
import type { Transport } from './transport.js';
import type { Item, Schemas } from './types.js';

const CHILDREN_PAGE_ROWS = 1000;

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

/** Returns all items below a share or folder. A listing that breaks off is started again. */
export async function wholeSnapshot(
  transport: Transport,
  shareId: string,
  folderId?: string,
): Promise<Item[]> {
  for (let attempt = 1; ; attempt++) {
    const items: Item[] = [];
    try {
      for await (const item of snapshot(transport, shareId, folderId)) items.push(item);
      return items;
    } catch (error) {
      // The request itself has had its retries.
      if (items.length === 0) throw error;
      await transport.pause(attempt, error);
    }
  }
}

/** Groups items by the id of their folder, which is `undefined` for the root of a share. */
export function byParent(items: Item[]): Map<string | undefined, Item[]> {
  const groups = new Map<string | undefined, Item[]>();
  for (const item of items) {
    const parent = (item.type === 'file' ? item.folder_id : item.parent_id) ?? undefined;
    if (!groups.get(parent)?.push(item)) groups.set(parent, [item]);
  }
  return groups;
}
