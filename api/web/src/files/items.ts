import type { Schemas } from '../api/client';
import { locale } from '../messages';

export type Item = Schemas['Item'];
export type FileItem = Extract<Item, { type: 'file' }>;

/** An item on its way to another folder, where it may get another name. */
export type MovedItem = Item & { newName?: string };

export const ROOT = 'root';

/** A folder, or the root of a share. */
export interface Place {
  shareId: string;
  folderId: string;
}

export function parentOf(item: Item): Place {
  const parent = item.type === 'file' ? item.folder_id : item.parent_id;
  return { shareId: item.share_id, folderId: parent ?? ROOT };
}

export function placeOf(folder: { id: string; share_id: string }): Place {
  return { shareId: folder.share_id, folderId: folder.id };
}

export function isSamePlace(one: Place, other: Place): boolean {
  return one.shareId === other.shareId && one.folderId === other.folderId;
}

/** Leaves out the items that are inside a folder of the selection. */
export function topmost<T extends Item>(items: T[]): T[] {
  const folders = new Set(items.filter((item) => !isFile(item)).map((it) => it.share_id + it.path));
  const isInside = (shareId: string, path: string): boolean => {
    const [above] = splitPath(path);
    return above !== '' && (folders.has(shareId + above) || isInside(shareId, above));
  };
  return folders.size === 0 ? items : items.filter((item) => !isInside(item.share_id, item.path));
}

export function isFile(item: Item | undefined): item is FileItem {
  return item?.type === 'file';
}

/** Returns the date that users see: a file's own, or else that of the last change on the server. */
export function modifiedAt(item: { modified_at: string; client_modified_at?: string | null }) {
  return item.client_modified_at ?? item.modified_at;
}

export interface Order {
  sort: 'name' | 'modified_at' | 'size';
  order: 'asc' | 'desc';
}

/** Returns the user's own name for a shared item, or else its name. */
export function shownName(item: { name: string; own_name?: string | null }): string {
  return item.own_name ?? item.name;
}

const collator = new Intl.Collator(locale, { numeric: true });

/** Sorts as a file manager does: folders first, and "2" before "10". */
export function sortItems(items: Item[]): Item[] {
  return items.toSorted(
    (a, b) => Number(isFile(a)) - Number(isFile(b)) || collator.compare(shownName(a), shownName(b)),
  );
}

/** Splits "report.pdf" into "report" and ".pdf". A leading dot does not start an extension. */
export function splitExtension(name: string): [stem: string, extension: string] {
  const dot = name.lastIndexOf('.');
  return dot > 0 ? [name.slice(0, dot), name.slice(dot)] : [name, ''];
}

/** Returns "report (2).pdf" for "report.pdf". */
export function numberedName(name: string, number: number, type: Item['type'] = 'file'): string {
  const [stem, extension] = type === 'file' ? splitExtension(name) : [name, ''];
  return `${stem} (${number})${extension}`;
}

/** Splits "a/b/c" into "a/b" and "c". */
export function splitPath(path: string): [folder: string, name: string] {
  const slash = path.lastIndexOf('/');
  return [path.slice(0, Math.max(slash, 0)), path.slice(slash + 1)];
}
