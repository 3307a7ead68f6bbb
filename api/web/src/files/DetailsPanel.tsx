import { useQuery } from '@tanstack/react-query';
import { Check, Info, Link2, Minus, UserPlus, X } from 'lucide-react';
import { type ReactNode, Suspense, useState } from 'react';
import { useSearchParams } from 'wouter';

import { ScanNotice, Verdict } from '../antivirus/ScanDetails';
import { useScanState } from '../antivirus/states';
import { BASE } from '../api/base';
import { Comments } from '../comments/Comments';
import { Button, IconButton } from '../components/Button';
import { Person } from '../components/Person';
import { EmptyState, Loaded } from '../components/States';
import { Tabs } from '../components/Tabs';
import { toast } from '../components/Toast';
import { formatBytes, formatDateTime } from '../format';
import {
  commentsText,
  commonText,
  detailsText,
  filesText,
  linkActionsText,
  withheldText,
} from '../messages';
import { OutsideNotice } from '../sharing/SharingMarks';
import { LastAuthor, Visitor } from '../sharing/Visitor';
import { useSetParams } from '../shell/params';
import { Activity } from './Activity';
import { Attributes } from './Attributes';
import type { Crumb } from './Breadcrumbs';
import { Location } from './columns';
import { Thumbnail } from './FileIcon';
import { useFolderSize } from './FolderSize';
import { isFile, type Item, modifiedAt } from './items';
import { kindOf } from './kinds';
import { LockNotices } from './LockMarks';
import { OpenNotice } from './OpenMarks';
import { itemUrl } from './paths';
import { permissionsQuery, resourceOf } from './queries';
import { ShareDialog, shareTarget } from './useItemActions';
import { Versions } from './Versions';

const fact = (term: string, value: ReactNode) => (
  <>
    <dt>{term}</dt>
    <dd>{value}</dd>
  </>
);

function SizeFacts({ id }: { id: string }) {
  const counted = useFolderSize(id);
  if (!counted) return counted === undefined && fact(filesText.size, detailsText.counting);
  return (
    <>
      {fact(filesText.size, formatBytes(counted.size))}
      {fact(detailsText.contents, detailsText.counts(counted.file_count, counted.folder_count))}
    </>
  );
}

function Facts({ item }: { item: Item }) {
  const scan = useScanState(isFile(item) ? item : undefined);
  return (
    <div className="stack">
      <Thumbnail item={item} />
      {scan && <ScanNotice state={scan} />}
      <LockNotices item={item} />
      <OpenNotice item={item} />
      <dl className="facts">
        {fact(
          detailsText.type,
          isFile(item) ? detailsText.kinds[kindOf(item.name)] : filesText.folder,
        )}
        {isFile(item) ? fact(filesText.size, formatBytes(item.size)) : <SizeFacts id={item.id} />}
        {fact(filesText.location, <Location item={item} />)}
        {fact(filesText.owner, <Person id={item.owner_id} />)}
        {fact(filesText.modified, formatDateTime(modifiedAt(item)))}
        {isFile(item) && fact(filesText.modifiedBy, <LastAuthor item={item} />)}
        {item.sender && fact(linkActionsText.sentBy, <Visitor name={item.sender.name} />)}
        {fact(detailsText.created, formatDateTime(item.created_at))}
        {scan && fact(withheldText.scan, <Verdict state={scan} />)}
      </dl>
      <Attributes item={item} />
    </div>
  );
}

async function copyAddress(item: Item): Promise<void> {
  const url = location.origin + BASE + itemUrl(item.type, item.id);
  try {
    await navigator.clipboard.writeText(url);
    toast(detailsText.addressCopied);
  } catch {
    // Browsers offer the clipboard only over HTTPS and on localhost.
    toast(url, { persistent: true });
  }
}

function Access({ item }: { item: Item }) {
  const [isSharing, setSharing] = useState(false);
  return (
    <Loaded query={useQuery(permissionsQuery(item))}>
      {(may) => (
        <div className="stack">
          <OutsideNotice id={item.id} />
          <h3>{detailsText.yourAccess}</h3>
          <ul className="plain-list access-list">
            {may.explain
              .filter(({ permission }) => permission !== 'CREATE' || !isFile(item))
              .map(({ permission, allowed }) => {
                const Icon = allowed ? Check : Minus;
                return (
                  <li key={permission} className={allowed ? 'row' : 'row muted'}>
                    <Icon
                      size={16}
                      role="img"
                      aria-label={allowed ? detailsText.allowed : detailsText.notAllowed}
                    />
                    {detailsText.permissions[permission]}
                  </li>
                );
              })}
          </ul>
          {(may.can_share || may.can_manage_permissions) && (
            <Button icon={UserPlus} onClick={() => setSharing(true)}>
              {detailsText.manageAccess}
            </Button>
          )}
          <Button icon={Link2} onClick={() => void copyAddress(item)}>
            {detailsText.copyAddress}
          </Button>
          <Suspense>
            {isSharing && (
              <ShareDialog target={shareTarget(item)} onClose={() => setSharing(false)} />
            )}
          </Suspense>
        </div>
      )}
    </Loaded>
  );
}

interface DetailsPanelProps {
  tab: string;
  items: Item[];
  /** The open folder or share, which the panel describes while nothing is selected. */
  folder?: Crumb;
  /** Set in a preview, which keeps the tab itself. An empty tab closes the panel. */
  onTab?: (tab: string) => void;
  /** The id of a comment to point out. */
  highlighted?: string;
}

export default function DetailsPanel(props: DetailsPanelProps) {
  const { tab, items, folder, onTab, highlighted } = props;
  const setParams = useSetParams();
  const setTab = onTab ?? ((panel: string) => setParams({ panel }, { replace: !!panel }));
  // A preview covers the panel of the list, and has its own.
  const isCovered = useSearchParams()[0].has('preview') && !onTab;
  const item = items.length === 1 ? items[0] : undefined;
  const subject =
    items.length === 0
      ? folder && { ...resourceOf(folder), share_id: folder.shareId, name: folder.name }
      : item;
  const tabs = [
    { value: 'details', label: filesText.details },
    ...(isFile(item) ? [{ value: 'comments', label: commentsText.title }] : []),
    ...(isFile(item) ? [{ value: 'versions', label: filesText.versions }] : []),
    { value: 'activity', label: filesText.activity },
    ...(item ? [{ value: 'access', label: detailsText.access }] : []),
  ];
  const shown = tabs.some(({ value }) => value === tab) ? tab : 'details';
  const bytes = items.filter(isFile).reduce((sum, file) => sum + file.size, 0);
  return (
    <section className="details-panel" aria-label={filesText.details}>
      <div className="row">
        <h2 className="grow truncate" title={subject?.name}>
          {subject?.name ?? filesText.details}
        </h2>
        <IconButton icon={X} label={commonText.close} onClick={() => setTab('')} />
      </div>
      {subject ? (
        <Tabs label={filesText.details} tabs={tabs} value={shown} onChange={setTab}>
          {shown === 'details' &&
            (item ? (
              <Facts item={item} />
            ) : (
              <div className="stack">
                <dl className="facts">
                  <SizeFacts id={subject.id} />
                </dl>
                <p className="small muted">{detailsText.nothingSelectedHint}</p>
              </div>
            ))}
          {shown === 'comments' && item && !isCovered && (
            <Comments key={item.id} file={item.id} highlighted={highlighted} />
          )}
          {shown === 'versions' && isFile(item) && <Versions key={item.id} file={item} />}
          {shown === 'activity' && (
            <Activity key={subject.id} id={subject.id} shareId={subject.share_id} />
          )}
          {shown === 'access' && item && <Access item={item} />}
        </Tabs>
      ) : items.length > 0 ? (
        <EmptyState
          icon={Info}
          title={filesText.selected(items.length)}
          hint={detailsText.filesSize(formatBytes(bytes))}
        />
      ) : (
        <EmptyState
          icon={Info}
          title={detailsText.nothingSelected}
          hint={detailsText.nothingSelectedHint}
        />
      )}
    </section>
  );
}
