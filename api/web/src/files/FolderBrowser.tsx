import './files.css';

import { useQuery } from '@tanstack/react-query';
import { ArrowLeft, ChevronRight } from 'lucide-react';
import { type ReactNode, useRef } from 'react';

import { useMe } from '../api/queries';
import { IconButton } from '../components/Button';
import { Loaded } from '../components/States';
import { filesText, shellText } from '../messages';
import type { Crumb } from './Breadcrumbs';
import { FileIcon } from './FileIcon';
import { isFile, type Item, type Place, placeOf, ROOT } from './items';
import { fetchChildren, fetchRemaining, useMyShares } from './queries';
import { useSharedFolders } from './sharedItems';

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

interface FolderBrowserProps {
  /** The way to the open folder. Empty for the list of shares. */
  trail: Crumb[];
  onChange: (trail: Crumb[]) => void;
  hiddenIds?: Set<string>;
  /** Confines the choice to some shares. */
  isOffered?: (shareId: string) => boolean;
  /** Shown beside the open folder's name. */
  action?: ReactNode;
  /** Shown above the list. */
  children?: ReactNode;
}

/** Browses shares and folders. The open one is the choice. */
export function FolderBrowser(props: FolderBrowserProps): ReactNode {
  const { trail, onChange, hiddenIds, isOffered = () => true, action, children } = props;
  const isConfined = props.isOffered !== undefined;
  const list = useRef<HTMLDivElement>(null);
  const here = trail.at(-1);
  const place = here ?? { shareId: '', folderId: ROOT };
  const shares = useMyShares(useMe().id);
  const sharedFolders = useSharedFolders();
  const folders = useQuery({
    queryKey: ['files', 'subfolders', place.shareId, place.folderId],
    queryFn: () => fetchSubfolders(place),
    enabled: !!here,
  });
  const go = (next: Crumb[]) => {
    onChange(next);
    list.current?.focus();
  };
  const enter = (choice: Crumb) => go([...trail, choice]);
  const choicesOf = (found: Item[]) =>
    found
      .filter(({ id }) => !hiddenIds?.has(id))
      .map((folder) => ({ ...placeOf(folder), name: folder.name }));
  const sharedChoices = choicesOf(sharedFolders).filter(({ shareId }) => isOffered(shareId));
  return (
    <>
      <div className="row">
        <IconButton
          icon={ArrowLeft}
          data-repeats
          label={filesText.back}
          disabled={!here}
          onClick={() => go(trail.slice(0, -1))}
        />
        <h3 className="grow truncate">{here?.name ?? filesText.allShares}</h3>
        {action}
      </div>
      {children}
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
    </>
  );
}
