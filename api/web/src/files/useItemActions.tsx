import { useQuery } from '@tanstack/react-query';
import {
  Activity,
  Copy,
  Download,
  Eye,
  FolderInput,
  FolderOpen,
  FolderSearch,
  History,
  Info,
  Pencil,
  Star,
  StarOff,
  Trash2,
  UserPlus,
} from 'lucide-react';
import { type KeyboardEvent, lazy, Suspense, useState } from 'react';
import { useLocation } from 'wouter';

import { useScanState } from '../antivirus/states';
import { offline } from '../api/connection';
import { useMe } from '../api/queries';
import type { MenuEntry } from '../components/Menu';
import { toast } from '../components/Toast';
import { sendAction } from '../installed/sendAction';
import { filesText, grantsText, offlineText, restoreText, sharedItemsText } from '../messages';
import { useFollowAction } from '../notices/follows';
import { useOfflineAction } from '../offline/actions';
import { offlineFiles } from '../offline/marks';
import { RequestDialog } from '../sharing/AskForAccess';
import { useLinkActions } from '../sharing/useLinkActions';
import { hasModifier } from '../shell/keys';
import { useSetParams } from '../shell/params';
import { newVersionAction, VersionQuestion } from '../upload/version';
import type { Crumb } from './Breadcrumbs';
import { putOnClipboard } from './clipboard';
import { useEditorAction } from './editor';
import { isFile, type Item, parentOf, type Place } from './items';
import { NameDialog } from './NameDialog';
import { download, downloadItems } from './download';
import { renameItem, setFavorite, trashItems } from './operations';
import { openUrl, revealUrl, zipUrl } from './paths';
import {
  canReadQuery,
  permissionsQuery,
  resourceOf,
  useFavoriteIds,
  useMayRestore,
} from './queries';
import type { Selection } from './selection';
import { sharedItemsQuery } from './sharedItems';
import { useLeaveAction } from './useLeaveAction';
import { useLockActions } from './useLockActions';

const OwnNameDialog = lazy(() => import('./OwnNameDialog'));
const MoveDialog = lazy(() => import('./MoveDialog'));
export const RestoreDialog = lazy(() => import('./RestoreDialog'));
export const ShareDialog = lazy(() => import('../sharing/ShareDialog'));

type OpenDialog =
  | { kind: 'rename' | 'ownName' | 'share' | 'request' | 'restore'; item: Item }
  | { kind: 'move' | 'copy'; items: Item[] };

interface Context {
  selection: Selection;
  total: number;
  /** The folder that holds all the items, if there is one. */
  folder?: Place;
  trail: Crumb[];
}

/** Returns what the user can do with the selection: as a menu, a toolbar, and keys. */
export function useItemActions({ selection, total, folder, trail }: Context) {
  const [, navigate] = useLocation();
  const setParams = useSetParams();
  const isGuest = useMe().is_guest;
  const [dialog, setDialog] = useState<OpenDialog>();
  const favorites = useFavoriteIds();
  const { items } = selection;
  const one = items.length === 1 ? items[0] : undefined;
  // The server checks each item. This only decides what to offer.
  const ofItem = useQuery({
    ...permissionsQuery(items[0] ?? { type: 'file', id: '' }),
    enabled: !!items[0],
  });
  const ofFolder = useQuery({
    ...permissionsQuery(folder ? resourceOf(folder) : { type: 'file', id: '' }),
    enabled: !!folder,
  });
  const may = ofItem.data ?? ofFolder.data;
  const mayRestore = useMayRestore(one?.share_id, may?.can_manage_permissions);
  const edit = useEditorAction(isFile(one) ? one : undefined);
  const isInfected = useScanState(isFile(one) ? one : undefined)?.status === 'infected';
  const locking = useLockActions(total > 0 ? folder : undefined, one, may?.can_write);
  const follow = useFollowAction(one);
  const keepOffline = useOfflineAction(items);
  const leave = useLeaveAction(folder ? undefined : one);
  const linking = useLinkActions(one && shareTarget(one), may);
  const isFavorite = items.every((item) => favorites?.has(item.id));

  const open = (item: Item) => {
    if (!offline.get())
      return isFile(item) ? setParams({ preview: item.id }) : navigate(openUrl(item));
    if (offlineFiles.get()[item.id]?.stored) navigate(`/offline?preview=${item.id}`);
    else toast(offlineText.unavailable(item.name));
  };
  // A recipient cannot delete or move the shared item itself. No folder's listing has such an item.
  const shared = useQuery({ ...sharedItemsQuery, enabled: !folder && items.length > 0 }).data;
  const isReceived = !folder && !!shared?.some((item) => selection.has(item));
  const canDelete = !isReceived && may?.can_delete;
  const trash = (chosen: Item[]) => {
    selection.clear();
    void trashItems(chosen);
  };
  const parent = one && !folder ? resourceOf(parentOf(one)) : undefined;
  const canReveal = useQuery({
    ...canReadQuery(parent ?? { type: 'folder', id: '' }),
    enabled: !!parent,
  }).data;

  const share: MenuEntry = one &&
    !isGuest && {
      label: filesText.share,
      icon: UserPlus,
      onSelect: () => setDialog({ kind: 'share', item: one }),
    };
  const save: MenuEntry = !isInfected && {
    label: filesText.download,
    icon: Download,
    onSelect: () =>
      folder && !one && items.length === total ? download(zipUrl(folder)) : downloadItems(items),
  };
  const move: MenuEntry = canDelete && {
    label: filesText.moveTo,
    icon: FolderInput,
    onSelect: () => setDialog({ kind: 'move', items }),
  };
  const remove: MenuEntry = canDelete && {
    label: filesText.delete,
    icon: Trash2,
    shortcut: filesText.deleteKey,
    danger: true,
    onSelect: () => trash(items),
  };
  const rename: MenuEntry = one &&
    may?.can_write && {
      label: isReceived ? sharedItemsText.renameForAll : filesText.rename,
      icon: Pencil,
      shortcut: isReceived ? undefined : 'F2',
      onSelect: () => setDialog({ kind: 'rename', item: one }),
    };
  const details: MenuEntry = one && {
    label: filesText.details,
    icon: Info,
    onSelect: () => setParams({ panel: 'details', select: one.id }),
  };
  const reveal: MenuEntry = one &&
    canReveal && {
      label: filesText.showInFolder,
      icon: FolderSearch,
      onSelect: () => navigate(revealUrl(one)),
    };
  const more: MenuEntry[] = [
    {
      label: isFavorite ? filesText.removeFavorite : filesText.addFavorite,
      icon: isFavorite ? StarOff : Star,
      onSelect: () => void setFavorite(items, !isFavorite),
    },
    keepOffline,
    follow,
    'separator',
    isFile(one) && !isInfected && sendAction(one),
    { label: filesText.copyTo, icon: Copy, onSelect: () => setDialog({ kind: 'copy', items }) },
    isReceived && rename,
    isFile(one) && may?.can_write && newVersionAction(one),
    ...locking.menu,
    'separator',
    !folder && details,
    isFile(one) && {
      label: filesText.versions,
      icon: History,
      onSelect: () => setParams({ panel: 'versions', select: one.id }),
    },
    one && {
      label: filesText.activity,
      icon: Activity,
      onSelect: () => setParams({ panel: 'activity', select: one.id }),
    },
    one?.type === 'folder' &&
      mayRestore && {
        label: restoreText.menu,
        icon: History,
        onSelect: () => setDialog({ kind: 'restore', item: one }),
      },
  ];
  // At most nine of these apply to one item. Further actions belong in `more`.
  const menu: MenuEntry[] = [
    one &&
      !isInfected && {
        label: isFile(one) ? filesText.preview : filesText.open,
        icon: isFile(one) ? Eye : FolderOpen,
        onSelect: () => open(one),
      },
    edit,
    folder ? details : reveal,
    save,
    'separator',
    share,
    linking.copy,
    linking.request,
    one &&
      may?.can_write === false &&
      !may.can_manage_permissions && {
        label: grantsText.askToEdit,
        icon: Pencil,
        onSelect: () => setDialog({ kind: 'request', item: one }),
      },
    'separator',
    one && isReceived
      ? {
          label: sharedItemsText.renameForMe,
          icon: Pencil,
          shortcut: 'F2',
          onSelect: () => setDialog({ kind: 'ownName', item: one }),
        }
      : rename,
    move,
    leave,
    remove,
    'separator',
    { more },
  ];

  const onKey = (event: KeyboardEvent, focused: Item): boolean => {
    const key = hasModifier(event) ? `Ctrl+${event.key}` : event.key;
    if (key === 'Enter' || (key === ' ' && isFile(focused))) open(focused);
    else if (key === ' ') selection.toggle(selection.cursor);
    else if (items.length === 0) return false;
    else if (key === 'F2' && one && isReceived) setDialog({ kind: 'ownName', item: one });
    else if (key === 'F2' && one && may?.can_write !== false)
      setDialog({ kind: 'rename', item: one });
    else if ((key === 'Delete' || key === 'Ctrl+Backspace') && canDelete !== false) trash(items);
    else if ((key === 'Ctrl+x' && !isReceived) || key === 'Ctrl+c') {
      putOnClipboard(key === 'Ctrl+x' ? 'move' : 'copy', items);
      // The browser's own event follows, and replaces what the system's clipboard has.
      return false;
    } else return false;
    return true;
  };

  const onClose = () => setDialog(undefined);
  const dialogs = (
    <Suspense>
      {dialog?.kind === 'rename' && (
        <NameDialog
          place={parentOf(dialog.item)}
          title={filesText.rename}
          submitLabel={filesText.rename}
          item={dialog.item}
          onSubmit={(name) => renameItem(dialog.item, name)}
          onClose={onClose}
        />
      )}
      {dialog?.kind === 'ownName' && <OwnNameDialog item={dialog.item} onClose={onClose} />}
      {dialog?.kind === 'share' && (
        <ShareDialog target={shareTarget(dialog.item)} onClose={onClose} />
      )}
      {dialog?.kind === 'request' && (
        <RequestDialog resource={dialog.item} hasAccess onClose={onClose} />
      )}
      {dialog?.kind === 'restore' && (
        <RestoreDialog id={dialog.item.id} name={dialog.item.name} onClose={onClose} />
      )}
      {dialog && 'items' in dialog && (
        <MoveDialog mode={dialog.kind} items={dialog.items} start={trail} onClose={onClose} />
      )}
      {locking.dialog}
      {linking.dialog}
      <VersionQuestion />
    </Suspense>
  );
  const toolbar = [edit, share, linking.copy, save, move, remove];
  return { menu, toolbar, open, onKey, dialogs, favorites, locks: locking.locks };
}

export function shareTarget({ type, id, share_id: shareId, name }: Item) {
  return { type, id, shareId, name };
}
