import { useQuery } from '@tanstack/react-query';
import { ArrowLeft, ChevronRight, FolderPlus } from 'lucide-react';
import { useRef, useState } from 'react';

import { MovePreview } from '../access/AccessPreview';
import { useMe } from '../api/queries';
import { Button, IconButton } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Loaded } from '../components/States';
import { commonText, filesText, sharedItemsText, shellText } from '../messages';
import type { Crumb } from './Breadcrumbs';
import { FileIcon } from './FileIcon';
import { isFile, type Item, type Place, placeOf, ROOT } from './items';
import { NameDialog } from './NameDialog';
import { canMoveTo, copyItems, createFolder, moveItems } from './operations';
import {
  fetchChildren,
  fetchRemaining,
  permissionsQuery,
  refreshFiles,
  resourceOf,
  useMyShares,
} from './queries';
import { confiningShares, useSharedFolders, useSharedItems } from './sharedItems';

const FOLDERS_MAX = 2000;

async function fetchSubfolders(place: Place): Promise<Item[]> {
  const order = { natural: true };
  const first = await fetchChildren(place, { ...order, limit: 100 });
  const isEnough = (items: Item[]) => isFile(items.at(-1)) || items.length >= FOLDERS_MAX;
  const items = await fetchRemaining(place, order, first, isEnough);
  return items.filter((item) => !isFile(item));
}

function Choices({ choices, onChoose }: { choices: Crumb[]; onChoose: (choice: Crumb) => void }) {
  if (choices.length === 0) return <p className="state muted">{filesText.noSubfolders}</p>;
  return (
    <ul className="plain-list">
      {choices.map((choice) => (
        <li key={choice.shareId + choice.folderId}>
          <button type="button" className="picker-choice" onClick={() => onChoose(choice)}>
            <FileIcon item={{ type: choice.folderId === ROOT ? 'share' : 'folder', name: '' }} />
            <span className="grow truncate">{choice.name}</span>
            <ChevronRight size={16} className="muted" aria-hidden />
          </button>
        </li>
      ))}
    </ul>
  );
}

interface MoveDialogProps {
  mode: 'move' | 'copy';
  items: Item[];
  /** The way to the folder that is shown first. */
  start: Crumb[];
  onClose: () => void;
}

export default function MoveDialog({ mode, items, start, onClose }: MoveDialogProps) {
  const [trail, setTrail] = useState(start);
  const [isNaming, setNaming] = useState(false);
  const list = useRef<HTMLDivElement>(null);
  const here = trail.at(-1);
  const place = here ?? { shareId: '', folderId: ROOT };
  const shares = useMyShares(useMe().id);
  const sharedFolders = useSharedFolders();
  const sharedItems = useSharedItems().data;
  const folders = useQuery({
    queryKey: ['files', 'subfolders', place.shareId, place.folderId],
    queryFn: () => fetchSubfolders(place),
    enabled: !!here,
  });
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
  const go = (next: Crumb[]) => {
    setTrail(next);
    list.current?.focus();
  };
  const enter = (choice: Crumb) => go([...trail, choice]);
  const isUseful = mode === 'copy' || items.some((item) => canMoveTo(item, place));
  const moving = new Set(items.map((item) => item.id));
  const choicesOf = (found: Item[]) =>
    found
      .filter(({ id }) => !moving.has(id))
      .map((folder) => ({ ...placeOf(folder), name: folder.name }));
  const sharedChoices = choicesOf(sharedFolders).filter(({ shareId }) => isOffered(shareId));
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
              if (here && mode === 'copy') void copyItems(items, here, here.name);
              else if (here) void moveItems(items, here, here.name, { isPreviewed: true });
              onClose();
            }}
          >
            {filesText.pickerSubmit[mode]}
          </Button>
        </>
      }
    >
      <div className="row">
        <IconButton
          icon={ArrowLeft}
          label={filesText.back}
          disabled={!here}
          onClick={() => go(trail.slice(0, -1))}
        />
        <h3 className="grow truncate">{here?.name ?? filesText.allShares}</h3>
        {canCreate && (
          <IconButton
            icon={FolderPlus}
            label={filesText.newFolder}
            onClick={() => setNaming(true)}
          />
        )}
      </div>
      {mode === 'move' && sharedItems?.some(({ id }) => moving.has(id)) && (
        <p className="notice notice-warning">{sharedItemsText.moveWarning}</p>
      )}
      {isConfined && <p className="notice">{sharedItemsText.staysInShare}</p>}
      {canCreate === false && <p className="notice notice-warning">{filesText.cannotAddHere}</p>}
      <div
        ref={list}
        className="picker"
        role="region"
        aria-label={filesText.folders}
        tabIndex={0}
        data-autofocus
      >
        {here ? (
          <Loaded query={folders}>
            {(found) => <Choices choices={choicesOf(found)} onChoose={enter} />}
          </Loaded>
        ) : (
          <Loaded query={shares}>
            {(found) => (
              <>
                {((found.length > 0 && !isConfined) || sharedChoices.length === 0) && (
                  <Choices
                    choices={found
                      .filter((share) => !share.no_access && isOffered(share.id))
                      .map(({ id, name }) => ({ shareId: id, folderId: ROOT, name }))}
                    onChoose={enter}
                  />
                )}
                {sharedChoices.length > 0 && (
                  <>
                    <h4 className="picker-heading small muted">{shellText.sharedWithMe}</h4>
                    <Choices choices={sharedChoices} onChoose={enter} />
                  </>
                )}
              </>
            )}
          </Loaded>
        )}
      </div>
      {mode === 'move' && here && canCreate && (
        <MovePreview items={items.filter((item) => canMoveTo(item, here))} place={here} />
      )}
      {isNaming && (
        <NameDialog
          title={filesText.newFolder}
          submitLabel={commonText.create}
          onClose={() => setNaming(false)}
          onSubmit={async (name) => {
            const folder = await createFolder(place, name);
            setTrail([...trail, { ...placeOf(folder), name: folder.name }]);
            void refreshFiles();
          }}
        />
      )}
    </Dialog>
  );
}
