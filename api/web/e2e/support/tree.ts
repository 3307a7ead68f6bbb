import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import type { Download } from '@playwright/test';

import type { Schemas, User } from './user';

export interface Node {
  id: string;
  name: string;
  /** Null in the share's root. */
  parent: string | null;
  isFolder: boolean;
}

/** Returns the live items of a share by id, as the server has them. */
export async function readTree(user: User, shareId = user.shareId): Promise<Map<string, Node>> {
  const tree = new Map<string, Node>();
  const open: (string | null)[] = [null];
  for (const parent of open) {
    for (let cursor: string | null | undefined = ''; cursor != null;) {
      const query = `share_id=${shareId}&limit=1000${cursor && `&cursor=${cursor}`}`;
      const path = `/folders/${parent ?? 'root'}/children?${query}`;
      const page: Schemas['Children'] = await user.api('GET', path);
      for (const { id, name, type } of page.items) {
        tree.set(id, { id, name, parent, isFolder: type === 'folder' });
        if (type === 'folder') open.push(id);
      }
      cursor = page.next_cursor;
    }
  }
  return tree;
}

export async function readPaths(user: User, shareId = user.shareId): Promise<string[]> {
  const tree = await readTree(user, shareId);
  const pathOf = (node?: Node): string =>
    node ? `${pathOf(tree.get(node.parent ?? ''))}/${node.name}` : '';
  return [...tree.values()].map(pathOf).sort();
}

/** Returns small files for `putFiles`, named `f00000.txt` and so on. */
export function numberedFiles(count: number, prefix = '', first = 0): Record<string, string> {
  const numbers = Array.from({ length: count }, (_, at) => String(first + at).padStart(5, '0'));
  return Object.fromEntries(numbers.map((number) => [`${prefix}f${number}.txt`, number]));
}

/** Makes one change to each file as a sync client does, a thousand in a request. */
export async function applyToAll(
  user: User,
  files: Schemas['File'][],
  change: object,
): Promise<void> {
  await user.api('POST', '/sync/devices', { device_id: user.id, device_name: 'Tests' });
  for (let first = 0; first < files.length; first += 1000) {
    const changes = files.slice(first, first + 1000).map(({ id }) => ({
      ...{ client_ref: id, resource_type: 'file', resource_id: id },
      ...change,
    }));
    const body = { share_id: files[0]?.share_id, device_id: user.id, changes };
    await user.api('POST', '/sync/apply', body);
  }
}

export const DELETION = { change_type: 'deleted' };

/** Returns the paths in a downloaded archive, after checking its checksums. */
export async function listArchive(download: Download): Promise<string[]> {
  const script =
    'z = zipfile.ZipFile(sys.argv[1]); assert not z.testzip(); print(*z.namelist(), sep="\\n")';
  const args = ['-c', `import sys, zipfile; ${script}`, await download.path()];
  const { stdout } = await promisify(execFile)('python3', args, { maxBuffer: 1 << 26 });
  return stdout.trim().split('\n').sort();
}
