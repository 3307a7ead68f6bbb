import { Camera, FileUp, Menu as MenuIcon, NotebookPen, Plus } from 'lucide-react';
import { useEffect, useState } from 'react';
import { Link, useLocation, useRoute } from 'wouter';

import { offline } from '../api/connection';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { ContextMenu, type MenuEntry } from '../components/Menu';
import { toast } from '../components/Toast';
import { useTrail } from '../files/Breadcrumbs';
import { createActions } from '../files/createActions';
import { useOwnShareId } from '../files/FolderPage';
import { type Place, ROOT } from '../files/items';
import { folderUrl } from '../files/paths';
import { photoName } from '../installed/names';
import { commonText, filesText, newFileText, shellText } from '../messages';
import { useStore } from '../store';
import { uploaderTo } from '../upload/checked';
import { chooseFiles, openDialog } from '../upload/pick';
import { useBrand } from './brand';
import { type Destination, Navigation, useDestinations } from './Navigation';

function takePhoto(onTaken: (file: File) => void): void {
  openDialog({ accept: 'image/*', capture: 'environment' }, (files) => files.forEach(onTaken));
}

interface AddSheetProps {
  place: Place;
  actions: MenuEntry[];
  onClose: () => void;
}

/** Offers those of the folder's create actions that suit a phone, and the camera. */
function AddSheet({ place, actions, onClose }: AddSheetProps) {
  const name = useTrail(place).trail.at(-1)?.name || filesText.folder;
  const offered = actions.filter((one) => !!one && one !== 'separator' && 'label' in one);
  const find = (wanted: string) => offered.find(({ label }) => label === wanted);
  const isOnline = !useStore(offline);
  const note = isOnline && find(newFileText.markdown);
  const camera = () => {
    const send = uploaderTo(place, name, { showsReaders: true });
    takePhoto((file) => send([{ path: photoName(file), file, isOnlyCopy: true }]));
  };
  return (
    <ContextMenu
      label={shellText.add}
      header={<strong>{name}</strong>}
      items={[
        find(filesText.uploadFiles),
        { label: shellText.takePhoto, icon: Camera, onSelect: camera },
        isOnline && find(filesText.newFolder),
        note && { ...note, label: shellText.newNote, icon: NotebookPen },
      ]}
      onClose={onClose}
    />
  );
}

function uploadToOwnFiles(place: Place): MenuEntry {
  const onSelect = () => chooseFiles('files', uploaderTo(place, shellText.myFiles));
  return { label: filesText.uploadFiles, icon: FileUp, onSelect };
}

/** Adds to the open folder. On any other page, it first opens the user's own files. */
function AddButton() {
  const [path, navigate] = useLocation();
  const [, params] = useRoute('/files/:shareId/:folderId?');
  const actions = useStore(createActions);
  const ownId = useOwnShareId();
  const place = params ? { shareId: params.shareId, folderId: params.folderId ?? ROOT } : undefined;
  const own = ownId ? { shareId: ownId, folderId: ROOT } : undefined;
  // Without a connection no other folder can be opened, so the files go to the user's own.
  const fallback = useStore(offline) && !actions ? own : undefined;
  const target = fallback ? path : place ? actions && path : own && folderUrl(own);
  const [openAt, setOpenAt] = useState<string>();
  useEffect(() => setOpenAt((at) => (at === path ? at : undefined)), [path]);
  return (
    <>
      <Button
        variant="primary"
        className="bottom-add"
        aria-label={shellText.add}
        aria-haspopup="menu"
        data-unavailable={!target || undefined}
        onClick={() => {
          if (!target) return void toast(shellText.openFolderToAdd);
          setOpenAt(target);
          if (!place && !fallback) navigate(target);
        }}
      >
        <Plus size={26} aria-hidden />
      </Button>
      {openAt === path && fallback && (
        <AddSheet
          place={fallback}
          actions={[uploadToOwnFiles(fallback)]}
          onClose={() => setOpenAt(undefined)}
        />
      )}
      {openAt === path && place && actions && (
        <AddSheet place={place} actions={actions} onClose={() => setOpenAt(undefined)} />
      )}
    </>
  );
}

function Tab({ href, icon: Icon, label, isCurrent }: Destination) {
  return (
    <Link href={href} className="bottom-tab" aria-current={isCurrent ? 'page' : undefined}>
      <Icon size={22} aria-hidden />
      {label}
    </Link>
  );
}

/** A phone's navigation: the three most used pages, "+", and a sheet with all pages. */
export default function BottomBar() {
  const company = useBrand()?.name ?? commonText.product;
  const [path] = useLocation();
  const [isOpen, setOpen] = useState(false);
  useEffect(() => setOpen(false), [path]);
  const [first, second, third] = useDestinations().flat();
  return (
    <nav className="bottom-bar" aria-label={shellText.navigation}>
      {first && <Tab {...first} />}
      {second && <Tab {...second} />}
      <AddButton />
      {third && <Tab {...third} />}
      <button
        type="button"
        className="bottom-tab"
        aria-haspopup="dialog"
        onClick={() => setOpen(true)}
      >
        <MenuIcon size={22} aria-hidden />
        {commonText.menu}
      </button>
      {isOpen && (
        <Dialog title={company} onClose={() => setOpen(false)}>
          {/* A link to the current page does not change the path. */}
          <div
            role="presentation"
            onClick={({ target }) => (target as Element).closest('a') && setOpen(false)}
          >
            <Navigation />
          </div>
        </Dialog>
      )}
    </nav>
  );
}
