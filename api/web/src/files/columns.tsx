import type { ReactNode } from 'react';

import { useName } from '../api/names';
import { useMe } from '../api/queries';
import { Time } from '../components/Time';
import { formatBytes } from '../format';
import { filesText, shellText } from '../messages';
import { LastAuthor } from '../sharing/Visitor';
import { FolderSize } from './FolderSize';
import { isFile, type Item, modifiedAt, type Order, splitPath } from './items';
import { useMyShares } from './queries';

/** A column of an item list, after the name. */
export interface ItemColumn {
  header: string;
  cell: (item: Item) => ReactNode;
  /** Takes the place of the item's plain name, if it returns anything. */
  name?: (item: Item) => ReactNode;
  /** A second line under the name. It shows at every width. */
  note?: (item: Item) => ReactNode;
  sort?: Order['sort'];
  /** Sets the width, and at which width of the list the column is dropped. */
  kind: 'time' | 'size' | 'person' | 'location' | 'action';
}

export function useShareName(shareId: string): string {
  const shares = useMyShares(useMe().id);
  const mine = shares.data?.find((share) => share.id === shareId);
  const other = useName(shares.data && !mine ? shareId : null);
  return mine?.name ?? other ?? (shares.data && other === null ? shellText.sharedWithMe : '');
}

/** The share and the folders that an item is in. */
export function Location({ item }: { item: { share_id: string; path: string } }) {
  const text = useShareName(item.share_id) + splitPath(item.path)[0].replaceAll('/', ' / ');
  return <span title={text}>{text}</span>;
}

export const modifiedColumn: ItemColumn = {
  header: filesText.modified,
  kind: 'time',
  sort: 'modified_at',
  cell: (item) => <Time value={modifiedAt(item)} />,
};

/** For lists of recent changes, in which a file's own date can be years old. */
export const activityColumn: ItemColumn = {
  header: filesText.lastActivity,
  kind: 'time',
  cell: (item) => <Time value={item.modified_at} />,
};

export const modifiedByColumn: ItemColumn = {
  header: filesText.modifiedBy,
  kind: 'person',
  cell: (item) => <LastAuthor item={item} />,
};

export const sizeColumn: ItemColumn = {
  header: filesText.size,
  kind: 'size',
  sort: 'size',
  cell: (item) =>
    isFile(item) ? formatBytes(item.size) : !item.is_deleted && <FolderSize id={item.id} />,
};

export const locationColumn: ItemColumn = {
  header: filesText.location,
  kind: 'location',
  cell: (item) => <Location item={item} />,
};
