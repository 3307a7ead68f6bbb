import { useQuery } from '@tanstack/react-query';
import { useMemo, useState } from 'react';

import { MovePreview } from '../access/AccessPreview';
import { type Findings, moveWarning } from '../access/confirm';
import { DestinationNotice } from '../access/DestinationNotice';
import { movesOf, type Preview, previewKey } from '../access/preview';
import { queryClient } from '../api/queries';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { commonText, filesText, sharedItemsText } from '../messages';
import { shownOutsiders } from '../sharing/SharingMarks';
import type { Crumb } from './Breadcrumbs';
import { FolderBrowser } from './FolderBrowser';
import { type Item, type Place, ROOT, topmost } from './items';
import { NewSubfolder } from './NewSubfolder';
import { canMoveTo, copyItems, moveItems } from './operations';
import { permissionsQuery, resourceOf } from './queries';
import { confiningShares } from './sharedItems';

interface MoveDialogProps {
  mode: 'move' | 'copy';
  items: Item[];
  /** The way to the folder that is shown first. */
  start: Crumb[];
  onClose: () => void;
}

/** Returns what the dialog says about a destination. It may be outdated or still loading. */
function shownFindings(moved: Item[], place: Place): Findings {
  const changes = movesOf(
    moved.filter((item) => canMoveTo(item, place)),
    place,
  );
  return {
    preview: queryClient.getQueryData<Preview>(previewKey(JSON.stringify(changes))),
    outsiders: shownOutsiders(resourceOf(place).id),
    warning: moveWarning(moved, place),
  };
}

export default function MoveDialog({ mode, start, onClose, ...selected }: MoveDialogProps) {
  const items = useMemo(() => topmost(selected.items), [selected.items]);
  const [trail, setTrail] = useState(start);
  const here = trail.at(-1);
  const place = here ?? { shareId: '', folderId: ROOT };
  const canCreate = useQuery({ ...permissionsQuery(resourceOf(place)), enabled: !!here }).data
    ?.can_create;
  const confining =
    useQuery({
      queryKey: ['permissions', 'confining', ...new Set(items.map((item) => item.share_id))],
      queryFn: () => confiningShares(items),
      enabled: mode === 'move',
    }).data ?? [];
  const isConfined = mode === 'move' && confining.length > 0;
  const isOffered = (shareId: string) => !isConfined || confining.every((id) => id === shareId);
  const isUseful = mode === 'copy' || items.some((item) => canMoveTo(item, place));
  const moving = new Set(items.map((item) => item.id));
  const subject = filesText.subject(items.length, items[0]?.name ?? '');
  return (
    <Dialog
      title={filesText.pickerTitle[mode](subject)}
      onClose={onClose}
      footer={
        <>
          <Button onClick={onClose}>{commonText.cancel}</Button>
          <Button
            variant="primary"
            disabled={!canCreate || !isUseful || !isOffered(place.shareId)}
            onClick={() => {
              if (here && mode === 'copy')
                void copyItems(items, here, here.name, shownFindings([], here));
              else if (here) void moveItems(items, here, here.name, shownFindings(items, here));
              onClose();
            }}
          >
            {filesText.pickerSubmit[mode]}
          </Button>
        </>
      }
    >
      <FolderBrowser
        trail={trail}
        onChange={setTrail}
        hiddenIds={moving}
        isOffered={isConfined ? isOffered : undefined}
        action={canCreate && <NewSubfolder trail={trail} onChange={setTrail} />}
      >
        {isConfined && <p className="notice">{sharedItemsText.staysInShare}</p>}
        {canCreate === false && <p className="notice notice-warning">{filesText.cannotAddHere}</p>}
      </FolderBrowser>
      {here && canCreate && (
        <div className="choices picker-notices">
          <DestinationNotice
            place={here}
            subject={subject}
            moved={mode === 'move' ? items : undefined}
          />
        </div>
      )}
      {mode === 'move' && here && canCreate && (
        <MovePreview items={items.filter((item) => canMoveTo(item, here))} place={here} />
      )}
    </Dialog>
  );
}
