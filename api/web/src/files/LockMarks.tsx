import { Lock as LockIcon } from 'lucide-react';

import { knownOr } from '../api/enums';
import { formatDateTime } from '../format';
import { locksText as text } from '../messages';
import type { Item } from './items';
import { type Lock, useLocksOf } from './locks';

function describe({ source, holder_name, expires_at }: Lock): string {
  const heldBy = text.heldBy[knownOr(text.heldBy, source, 'manual')];
  return heldBy(holder_name, formatDateTime(expires_at));
}

/** The padlock beside a locked item's name. */
export function LockMark({ item }: { item: Item }) {
  const [lock] = useLocksOf(item);
  return (
    lock && (
      <span className="item-lock" role="img" aria-label={describe(lock)} title={describe(lock)}>
        <LockIcon size={14} aria-hidden />
      </span>
    )
  );
}

/** Says who has locked an item, until when, and why. */
export function LockNotices({ item }: { item: Item }) {
  return useLocksOf(item).map((lock) => (
    <div key={lock.id} className="notice notice-warning lock-notice">
      <p>{describe(lock)}</p>
      {lock.resource_id !== item.id && <p>{text.onFolder(lock.path)}</p>}
      {lock.note && <p>{text.quoted(lock.note)}</p>}
    </div>
  ));
}
