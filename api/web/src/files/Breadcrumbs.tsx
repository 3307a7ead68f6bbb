import { useQuery } from '@tanstack/react-query';
import { ArrowLeft, ChevronRight, Ellipsis } from 'lucide-react';
import { Link, useLocation } from 'wouter';

import { api, unwrap } from '../api/client';
import { queryClient, useLastError } from '../api/queries';
import { IconButton } from '../components/Button';
import { Menu } from '../components/Menu';
import { usePhone } from '../components/phone';
import { filesText } from '../messages';
import { useShareName } from './columns';
import { useDropTarget } from './drag';
import { type Place, ROOT, shownName } from './items';
import { folderUrl } from './paths';
import { itemQuery } from './queries';
import { withOwnNames } from './sharedItems';

export interface Crumb extends Place {
  name: string;
}

/** Returns the folder and its ancestors, up to the first that the user may not read. */
async function fetchTrail(place: Place): Promise<Crumb[]> {
  if (place.folderId === ROOT) return [{ ...place, name: '' }];
  const folder = await queryClient.fetchQuery(itemQuery('folder', place.folderId));
  const params = { path: { id: folder.id } };
  const { ancestors } = await unwrap(api.GET('/api/v1/folders/{id}/ancestors', { params }));
  let folders: { id: string; name: string }[] = [...ancestors.toReversed(), folder];
  if (folders[0]?.id !== ROOT) folders = await withOwnNames(folders);
  return folders.map((crumb) => ({
    shareId: folder.share_id,
    folderId: crumb.id,
    name: shownName(crumb),
  }));
}

export function useTrail(place: Place) {
  const shareName = useShareName(place.shareId);
  const query = useQuery({
    queryKey: ['files', 'trail', place.shareId, place.folderId],
    queryFn: () => fetchTrail(place),
  });
  const trail = (query.data ?? []).map((crumb) =>
    crumb.folderId === ROOT ? { ...crumb, name: shareName } : crumb,
  );
  return { trail, error: useLastError(query) };
}

function Ancestor({ crumb }: { crumb: Crumb }) {
  return (
    <li>
      <Link className="truncate" href={folderUrl(crumb)} {...useDropTarget(crumb, crumb.name)}>
        {crumb.name || filesText.folder}
      </Link>
      <ChevronRight size={16} aria-hidden />
    </li>
  );
}

const ANCESTORS_SHOWN = 2;

function Folded({ crumbs }: { crumbs: Crumb[] }) {
  const [, navigate] = useLocation();
  if (crumbs.length === 0) return null;
  return (
    <li className="breadcrumbs-folded">
      <Menu
        align="start"
        trigger={<IconButton icon={Ellipsis} label={filesText.parentFolders} />}
        items={crumbs.map((crumb) => ({
          label: crumb.name,
          onSelect: () => navigate(folderUrl(crumb)),
        }))}
      />
      <ChevronRight size={16} aria-hidden />
    </li>
  );
}

interface BreadcrumbsProps {
  trail: Crumb[];
  /** The list that leads to the first folder of the trail. */
  origin?: { href: string; name: string };
}

function Ancestors({ trail, origin }: BreadcrumbsProps) {
  const ancestors = trail.slice(0, -1);
  const folded = ancestors.slice(0, -ANCESTORS_SHOWN);
  return (
    <>
      {origin && folded.length === 0 && (
        <li>
          <Link className="truncate" href={origin.href}>
            {origin.name}
          </Link>
          <ChevronRight size={16} aria-hidden />
        </li>
      )}
      <Folded crumbs={folded} />
      {ancestors.slice(-ANCESTORS_SHOWN).map((crumb) => (
        <Ancestor key={crumb.folderId} crumb={crumb} />
      ))}
    </>
  );
}

/** A phone has room only for an arrow to the parent. */
function Up({ trail, origin }: BreadcrumbsProps) {
  const parent = trail.at(-2);
  const up = parent ? { href: folderUrl(parent), name: parent.name || filesText.folder } : origin;
  if (!up) return null;
  return (
    <li className="breadcrumbs-up">
      <Link className="button button-icon" href={up.href} aria-label={up.name}>
        <ArrowLeft size={22} aria-hidden />
      </Link>
    </li>
  );
}

export function Breadcrumbs(props: BreadcrumbsProps) {
  const { trail } = props;
  return (
    <nav className="breadcrumbs" aria-label={filesText.breadcrumbs}>
      <ol className="plain-list">
        {usePhone() ? <Up {...props} /> : <Ancestors {...props} />}
        <li aria-current="page">
          <h1 className="truncate">
            {trail.at(-1)?.name || <span className="visually-hidden">{filesText.folder}</span>}
          </h1>
        </li>
      </ol>
    </nav>
  );
}
