import { useQuery } from '@tanstack/react-query';
import { CircleArrowDown, CircleMinus } from 'lucide-react';

import type { MenuEntry } from '../components/Menu';
import { toastError } from '../components/Toast';
import { isFile, type Item } from '../files/items';
import { offlineText } from '../messages';
import { useStore } from '../store';
import { loadCopies, offlineFiles, policyQuery } from './marks';

export function OfflineMark({ id }: { id: string }) {
  if (!useStore(offlineFiles)[id]?.stored) return null;
  const label = offlineText.available;
  return (
    <span className="item-shared" role="img" aria-label={label} title={label}>
      <CircleArrowDown size={14} aria-hidden />
    </span>
  );
}

/** The menu entry that marks the selection, or removes its marks. Folders cannot be marked. */
export function useOfflineAction(items: Item[]): MenuEntry {
  const marked = useStore(offlineFiles);
  const files = items.filter(isFile);
  const applies = files.length > 0 && files.length === items.length;
  const isAllowed = useQuery({ ...policyQuery, enabled: applies }).data?.is_allowed;
  const isMarked = files.every(({ id }) => id in marked);
  return (
    applies &&
    (isMarked || isAllowed) && {
      label: isMarked ? offlineText.remove : offlineText.keep,
      icon: isMarked ? CircleMinus : CircleArrowDown,
      onSelect: () =>
        void loadCopies()
          .then(({ keep, remove }) => (isMarked ? remove(files.map(({ id }) => id)) : keep(files)))
          .catch(toastError),
    }
  );
}
