import { UserPen } from 'lucide-react';
import { useContext } from 'react';

import { locksText } from '../messages';
import type { Item } from './items';
import { FolderOpenMarks } from './openFiles';

/** Says who has the item open. Empty if nobody has. */
function useDescription(item: Item): string {
  const marks = useContext(FolderOpenMarks).filter((mark) => mark.resource_id === item.id);
  return marks.map((mark) => locksText.hasOpen(mark.holder_name)).join(' · ');
}

/** The mark beside the name of a file that another user has open. */
export function OpenMark({ item }: { item: Item }) {
  const description = useDescription(item);
  if (!description) return null;
  return (
    <span className="item-open" role="img" aria-label={description} title={description}>
      <UserPen size={14} aria-hidden />
    </span>
  );
}

export function OpenNotice({ item }: { item: Item }) {
  const description = useDescription(item);
  return description ? <p className="notice lock-notice">{description}</p> : null;
}
