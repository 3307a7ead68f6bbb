import './navigation.css';

import { useQuery } from '@tanstack/react-query';
import {
  CircleArrowDown,
  Clock,
  FolderOpen,
  GitCompareArrows,
  House,
  Inbox,
  Link2,
  ListChecks,
  type LucideIcon,
  Settings,
  Star,
  Trash2,
  Users,
} from 'lucide-react';
import { Fragment, lazy, Suspense } from 'react';
import { Link, useLocation } from 'wouter';

import { myQuotaQuery, useMe } from '../api/queries';
import { useChecklistState } from '../checklist/preference';
import { Meter } from '../components/Meter';
import { useConflictCount } from '../conflicts/count';
import { useOwnShareId } from '../files/FolderPage';
import { itemUrl } from '../files/paths';
import { useMyShares, useTeamFolders } from '../files/queries';
import { formatBytes } from '../format';
import { shellText } from '../messages';
import { activateConsoleMessages } from '../messages/active';
import { offlineFiles } from '../offline/marks';
import { useStore } from '../store';
import { ErrorBoundary } from './ErrorBoundary';

const AdminNavigation = lazy(() =>
  activateConsoleMessages().then(() => import('../admin/AdminNavigation')),
);

function Storage() {
  const { data } = useQuery(myQuotaQuery);
  if (!data) return null;
  const { used_bytes: used, quota_bytes: limit } = data;
  const text =
    limit == null
      ? shellText.storageUsed(formatBytes(used))
      : shellText.storageUsedOf(formatBytes(used), formatBytes(limit));
  return (
    <Link href="/account" className="storage small">
      <strong>{shellText.storage}</strong>
      {limit != null && <Meter label={shellText.storage} value={used} max={limit} />}
      <span className="muted">{text}</span>
    </Link>
  );
}

export function Navigation({ className = '' }: { className?: string }) {
  const me = useMe();
  const [path] = useLocation();
  if (!me.is_admin || path.split('/')[1] !== 'admin')
    return <MainNavigation className={className} />;
  return (
    <ErrorBoundary resetKey={path}>
      <Suspense fallback={<div className={className} />}>
        <AdminNavigation className={className} />
      </Suspense>
    </ErrorBoundary>
  );
}

export interface Destination {
  id:
    | 'home'
    | 'myFiles'
    | 'shares'
    | 'sharedWithMe'
    | 'recent'
    | 'favorites'
    | 'offlineFiles'
    | 'links'
    | 'conflicts'
    | 'trash'
    | 'administration'
    | 'getStarted';
  href: string;
  icon: LucideIcon;
  label: string;
  isCurrent: boolean;
  /** How many things wait for the user there. */
  count?: number;
}

/** Returns the pages that the user can go to, in groups, with the most used ones first. */
export function useDestinations(): Destination[][] {
  const me = useMe();
  const [path] = useLocation();
  const [checklist] = useChecklistState();
  const ownId = useOwnShareId();
  const [, first, shareId] = path.split('/');
  const shares = useMyShares(me.id).data;
  const isMember = shares?.some(({ id }) => id === shareId);
  const inFiles = shareId === ownId ? '/files' : isMember || !me.is_guest ? '/shares' : '/shared';
  const section = first !== 'files' ? `/${first}` : shares && inFiles;
  const conflicts = useConflictCount(first === 'conflicts');
  const hasOffline = Object.keys(useStore(offlineFiles)).length > 0;
  const to = (id: Destination['id'], href: string, icon: LucideIcon, count?: number) => ({
    ...{ id, href, icon, count },
    label: shellText[id],
    isCurrent: href === section,
  });
  const groups = [
    [
      !me.is_guest && to('home', '/', House),
      !me.is_guest && to('myFiles', '/files', FolderOpen),
      (!me.is_guest || !!shares?.length) && to('shares', '/shares', Users),
      to('sharedWithMe', '/shared', Inbox),
      to('recent', '/recent', Clock),
      to('favorites', '/favorites', Star),
      (hasOffline || first === 'offline') && to('offlineFiles', '/offline', CircleArrowDown),
    ],
    [
      !me.is_guest && to('links', '/links', Link2),
      (conflicts.hasAny || first === 'conflicts') &&
        to('conflicts', '/conflicts', GitCompareArrows, conflicts.open),
      to('trash', '/trash', Trash2),
    ],
    [
      me.is_admin && to('administration', '/admin', Settings),
      checklist === 'open' && to('getStarted', '/start', ListChecks),
    ],
  ];
  return groups.map((group) => group.filter((one) => !!one)).filter((group) => group.length > 0);
}

function NavigationLink({ href, icon: Icon, label, isCurrent, count }: Destination) {
  return (
    <Link href={href} className="nav-link" aria-current={isCurrent ? 'page' : undefined}>
      <Icon size={18} aria-hidden />
      <span className="grow">{label}</span>
      {!!count && <span className="badge badge-warning">{count}</span>}
    </Link>
  );
}

/** More team folders would push Trash out of sight. */
const FOLDERS_MAX = 6;

/** The link to all team folders, followed by the first ones and the open one. */
function TeamFolderLinks(destination: Destination) {
  const [, first, shareId] = useLocation()[0].split('/');
  const openId = first === 'files' ? shareId : undefined;
  const folders = (useTeamFolders(useMe().id) ?? []).filter(
    ({ id }, at) => at < FOLDERS_MAX || id === openId,
  );
  const isInFolder = folders.some(({ id }) => id === openId);
  return (
    <>
      <NavigationLink {...destination} isCurrent={destination.isCurrent && !isInFolder} />
      {folders.map(({ id, name }) => (
        <Link
          key={id}
          href={itemUrl('share', id)}
          className="nav-link nav-folder"
          title={name}
          aria-current={id === openId ? 'page' : undefined}
        >
          <span className="truncate">{name}</span>
        </Link>
      ))}
    </>
  );
}

function MainNavigation({ className }: { className: string }) {
  const me = useMe();
  return (
    <nav className={`navigation ${className}`} aria-label={shellText.navigation}>
      {useDestinations().map((group, at) => (
        <Fragment key={at}>
          {at > 0 && <hr />}
          {group.map((destination) =>
            destination.id === 'shares' ? (
              <TeamFolderLinks key={destination.id} {...destination} />
            ) : (
              <NavigationLink key={destination.id} {...destination} />
            ),
          )}
        </Fragment>
      ))}
      {!me.is_guest && <Storage />}
    </nav>
  );
}
