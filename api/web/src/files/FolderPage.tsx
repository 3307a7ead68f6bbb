import { useQuery } from '@tanstack/react-query';
import {
  ClipboardPaste,
  Download,
  FileCode,
  FilePlus,
  FileText,
  FileUp,
  FolderOpen,
  FolderPlus,
  FolderUp,
  History,
  Upload,
  UserPlus,
} from 'lucide-react';
import { lazy, Suspense, useState } from 'react';
import { Redirect, useLocation } from 'wouter';

import { ApiError } from '../api/errors';
import { useMe } from '../api/queries';
import { useChecklistState } from '../checklist/preference';
import { Button, IconButton } from '../components/Button';
import { Menu, type MenuEntry } from '../components/Menu';
import { Page, useTitle } from '../components/Page';
import { EmptyState, Loaded, Loading } from '../components/States';
import { toast } from '../components/Toast';
import {
  browsingText,
  commonText,
  filesText,
  newFileText,
  restoreText,
  shellText,
} from '../messages';
import { AskToEdit } from '../sharing/AskForAccess';
import { FolderPeople } from '../sharing/FolderPeople';
import { OutsideNotice, useOutsideReaders } from '../sharing/SharingMarks';
import { hasModifier, useGlobalKeys } from '../shell/keys';
import { useStore } from '../store';
import { uploaderTo } from '../upload/checked';
import { chooseFiles } from '../upload/pick';
import { Breadcrumbs, useTrail } from './Breadcrumbs';
import { Browser } from './Browser';
import { usePaste } from './clipboard';
import { modifiedByColumn, modifiedColumn, sizeColumn } from './columns';
import { usePublishCreateActions } from './createActions';
import { useDropTarget } from './drag';
import { useEditorFormats } from './editor';
import { ItemProblem } from './ItemProblem';
import type { Sorting } from './ItemList';
import { type Place, ROOT } from './items';
import { NameDialog } from './NameDialog';
import { download } from './download';
import { createFolder } from './operations';
import { folderUrl, zipUrl } from './paths';
import { orderPreference, sortPreference } from './preferences';
import {
  isOwnShare,
  isUploadOnly,
  permissionsQuery,
  refreshFiles,
  resourceOf,
  useMayRestore,
  useMyShares,
} from './queries';
import { useFolderSource } from './source';
import { RestoreDialog, ShareDialog } from './useItemActions';

const Greeting = lazy(async () => ({ default: (await import('../checklist/Checklist')).Greeting }));
const NewFileDialog = lazy(() => import('../preview/editor/NewFileDialog'));

const COLUMNS = [modifiedColumn, modifiedByColumn, sizeColumn];

function useSorting(): Sorting {
  const sort = useStore(sortPreference);
  const order = useStore(orderPreference);
  const onSort = (next: Sorting['sort']) => {
    const isAscending = next === sort ? order === 'desc' : next === 'name';
    sortPreference.set(next);
    orderPreference.set(isAscending ? 'asc' : 'desc');
  };
  return { sort, order, onSort };
}

export function useOwnShareId(): string | undefined {
  const me = useMe();
  return useMyShares(me.id).data?.find((share) => isOwnShare(share, me.id))?.id;
}

function OfficeHint() {
  return (
    <p className="office-hint small muted">
      {newFileText.needsOffice} {useMe().is_admin ? newFileText.readManual : newFileText.askAdmin}
    </p>
  );
}

function Folder({ place }: { place: Place }) {
  const [, navigate] = useLocation();
  const isGuest = useMe().is_guest;
  const sorting = useSorting();
  const source = useFolderSource(place, { sort: sorting.sort, order: sorting.order });
  const { trail, error } = useTrail(place);
  const name = trail.at(-1)?.name || filesText.folder;
  const may = useQuery(permissionsQuery(resourceOf(place))).data;
  const mayRestore = useMayRestore(place.shareId, may?.can_manage_permissions);
  const writable = may?.can_create ? place : undefined;
  const onlyUploads = isUploadOnly(may);
  const isOwn = useOwnShareId() === place.shareId;
  const [checklist] = useChecklistState();
  const greets = isOwn && place.folderId === ROOT && checklist !== 'hidden';
  const [dialog, setDialog] = useState<'folder' | 'text' | 'markdown' | 'share' | 'restore'>();
  const drop = useDropTarget(writable, name, { showsReaders: true });
  const readers = useOutsideReaders(resourceOf(place).id);
  const dropHint = [filesText.dropHint(name), readers].filter(Boolean).join(' · ');
  const paste = usePaste(writable, name);
  const lacksOffice = useEditorFormats()?.edit.length === 0;
  useTitle(name);
  useGlobalKeys((event) => {
    const parent = trail.at(-2);
    if (event.key !== 'Backspace' || hasModifier(event) || !parent) return;
    navigate(`${folderUrl(parent)}?select=${place.folderId}`);
  });

  const upload = (kind: 'files' | 'folder') => {
    const send = uploaderTo(place, name, { showsReaders: true });
    chooseFiles(kind, (picked) => {
      send(picked);
      if (kind === 'folder') toast(browsingText.emptyFoldersOmitted);
    });
  };
  const uploadMenu: MenuEntry[] = [
    { label: filesText.uploadFiles, icon: FileUp, onSelect: () => upload('files') },
    { label: filesText.uploadFolder, icon: FolderUp, onSelect: () => upload('folder') },
  ];
  const newFileMenu: MenuEntry[] = [
    { label: newFileText.text, icon: FileText, onSelect: () => setDialog('text') },
    { label: newFileText.markdown, icon: FileCode, onSelect: () => setDialog('markdown') },
  ];
  const createMenu: MenuEntry[] = onlyUploads
    ? uploadMenu
    : [
        ...uploadMenu,
        { label: filesText.newFolder, icon: FolderPlus, onSelect: () => setDialog('folder') },
        ...newFileMenu,
        paste && { label: filesText.paste, icon: ClipboardPaste, onSelect: paste },
      ];
  usePublishCreateActions(writable && createMenu);

  const actual = trail.at(-1);
  if (actual && actual.shareId !== place.shareId)
    return <Redirect replace to={folderUrl(actual)} />;
  if (error instanceof ApiError && !error.isTransient && error.status !== 401) {
    return (
      <Page title={name}>
        <ItemProblem resource={resourceOf(place)} error={error} onRetry={refreshFiles} />
      </Page>
    );
  }

  const origin =
    trail[0]?.folderId === ROOT
      ? isOwn
        ? undefined
        : { href: '/shares', name: shellText.shares }
      : trail[0] && { href: '/shared', name: shellText.sharedWithMe };
  const empty = (
    <EmptyState
      icon={FolderOpen}
      title={onlyUploads ? filesText.uploadOnly : filesText.emptyFolder}
      hint={
        onlyUploads
          ? filesText.uploadOnlyHint
          : writable
            ? filesText.emptyFolderHint
            : filesText.emptyReadOnlyHint
      }
    >
      {writable && (
        <Button icon={Upload} onClick={() => upload('files')}>
          {filesText.uploadFiles}
        </Button>
      )}
    </EmptyState>
  );
  const create = (
    <>
      <Menu
        align="start"
        trigger={
          <Button variant="primary" icon={Upload}>
            {filesText.upload}
          </Button>
        }
        items={uploadMenu}
      />
      {!onlyUploads && (
        <>
          <Button className="toolbar-button" icon={FolderPlus} onClick={() => setDialog('folder')}>
            <span>{filesText.newFolder}</span>
          </Button>
          <Menu
            align="start"
            trigger={
              <Button className="toolbar-button" icon={FilePlus}>
                <span>{newFileText.menu}</span>
              </Button>
            }
            header={lacksOffice && <OfficeHint />}
            items={newFileMenu}
          />
        </>
      )}
    </>
  );
  const onClose = () => setDialog(undefined);

  return (
    <div className="page page-fill folder-page" data-drop-hint={dropHint} {...drop}>
      <div className="row">
        <Breadcrumbs trail={trail} origin={origin} />
        <FolderPeople resource={resourceOf(place)} onOpen={() => setDialog('share')} />
        {may && !may.can_create && !may.can_write && (
          <>
            <span className="badge">{filesText.readOnly}</span>
            {!may.can_manage_permissions && <AskToEdit resource={resourceOf(place)} />}
          </>
        )}
        {!!source.total && (
          <IconButton
            icon={Download}
            label={filesText.downloadFolder}
            onClick={() => download(zipUrl(place))}
          />
        )}
        {mayRestore && (
          <IconButton
            icon={History}
            label={restoreText.menu}
            onClick={() => setDialog('restore')}
          />
        )}
        {may && !isGuest && (
          <Button
            className="toolbar-button share-folder"
            icon={UserPlus}
            onClick={() => setDialog('share')}
          >
            <span>{filesText.shareFolder}</span>
          </Button>
        )}
      </div>
      <OutsideNotice id={resourceOf(place).id} />
      <Browser
        label={name}
        source={source}
        columns={COLUMNS}
        sorting={sorting}
        folder={place}
        trail={trail}
        empty={
          <Suspense fallback={<Loading />}>
            {greets ? <Greeting>{empty}</Greeting> : empty}
          </Suspense>
        }
        backgroundMenu={writable && createMenu}
        create={writable && create}
      />
      {dialog === 'folder' && (
        <NameDialog
          place={place}
          title={filesText.newFolder}
          submitLabel={commonText.create}
          onClose={onClose}
          onSubmit={async (folderName) => {
            await createFolder(place, folderName);
            await refreshFiles();
          }}
        />
      )}
      <Suspense>
        {(dialog === 'text' || dialog === 'markdown') && (
          <NewFileDialog kind={dialog} place={place} onClose={onClose} />
        )}
        {dialog === 'restore' && (
          <RestoreDialog id={resourceOf(place).id} name={name} onClose={onClose} />
        )}
        {dialog === 'share' && (
          <ShareDialog
            target={{ ...resourceOf(place), shareId: place.shareId, name }}
            onClose={onClose}
          />
        )}
      </Suspense>
    </div>
  );
}

export function FolderPage({ params }: { params: { shareId: string; folderId?: string } }) {
  const place = { shareId: params.shareId, folderId: params.folderId ?? ROOT };
  return <Folder key={folderUrl(place)} place={place} />;
}

/** Sends a user to their own files, and a guest to what was shared with them. */
export function MyFilesPage() {
  const me = useMe();
  const ownId = useOwnShareId();
  const elsewhere = me.is_guest ? '/shared' : '/shares';
  return (
    <Loaded query={useMyShares(me.id)}>
      {() => <Redirect replace to={ownId ? `/files/${ownId}` : elsewhere} />}
    </Loaded>
  );
}
