import { BASE } from '../api/base';
import { type FileItem, type Item, parentOf, type Place, placeOf, ROOT } from './items';

export function folderUrl({ shareId, folderId }: Place): string {
  return folderId === ROOT ? `/files/${shareId}` : `/files/${shareId}/${folderId}`;
}

/** The address of an item that stays valid when the item is renamed or moved. */
export function itemUrl(type: Item['type'] | 'share', id: string): string {
  return type === 'share' ? `/files/${id}` : `/open/${type}/${id}`;
}

export function openUrl(item: Item): string {
  return item.type === 'folder' ? folderUrl(placeOf(item)) : itemUrl('file', item.id);
}

/** The address of an item's folder, with the item selected. */
export function revealUrl(item: Item): string {
  return `${folderUrl(parentOf(item))}?select=${item.id}`;
}

export function contentUrl(id: string, version?: number): string {
  return `${BASE}/api/v1/files/${id}/content${version === undefined ? '' : `?version=${version}`}`;
}

/** The version keeps the browser from showing a cached picture of older content. */
export function thumbnailUrl(file: FileItem, size: 128 | 256 | 512 = 256): string {
  return `${BASE}/api/v1/files/${file.id}/thumbnail?size=${size}&v=${file.version_id}`;
}

export function zipUrl({ shareId, folderId }: Place): string {
  return `${BASE}/api/v1/folders/${folderId}/content?share_id=${shareId}`;
}
