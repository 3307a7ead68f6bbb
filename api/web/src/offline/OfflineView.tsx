import { CircleArrowDown, Upload } from 'lucide-react';
import { lazy, useState } from 'react';
import { useLocation } from 'wouter';

import { offline } from '../api/connection';
import { Button } from '../components/Button';
import { Page } from '../components/Page';
import { EmptyState, OfflineState } from '../components/States';
import { useOwnShareId } from '../files/FolderPage';
import { ROOT } from '../files/items';
import { offlineText, shellText } from '../messages';
import { useStore } from '../store';
import { uploaderTo } from '../upload/checked';
import { chooseFiles } from '../upload/pick';
import { offlineFiles } from './marks';

const OfflineList = lazy(() => import('./OfflineList'));

/**
 * Returns whether the offline files take the place of the current page. The page that was open
 * when the connection ended stays, with its dialogs and its destination for uploads.
 */
export function useIsPageUnavailable(): boolean {
  const [path] = useLocation();
  const isOffline = useStore(offline);
  const [loadedPath, setLoadedPath] = useState<string>();
  if (!isOffline && loadedPath !== path) setLoadedPath(path);
  // What another app shares can wait in the queue.
  return isOffline && loadedPath !== path && path !== '/receive';
}

/** The page "Offline". It is in the first load, because it is needed without a network. */
export function OfflineView() {
  const isOffline = useStore(offline);
  const shareId = useOwnShareId();
  const hasFiles = Object.keys(useStore(offlineFiles)).length > 0;
  const upload = isOffline && shareId && (
    <Button
      className="hide-on-phone"
      icon={Upload}
      onClick={() =>
        chooseFiles('files', uploaderTo({ shareId, folderId: ROOT }, shellText.myFiles))
      }
    >
      {offlineText.upload}
    </Button>
  );
  return (
    <Page
      title={shellText.offlineFiles}
      description={hasFiles ? offlineText.description : undefined}
      actions={upload}
    >
      {hasFiles ? (
        <OfflineList />
      ) : isOffline ? (
        <OfflineState />
      ) : (
        <EmptyState icon={CircleArrowDown} title={offlineText.empty} hint={offlineText.emptyHint} />
      )}
    </Page>
  );
}
