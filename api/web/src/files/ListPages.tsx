import { useQuery } from '@tanstack/react-query';
import { Clock, Inbox, Star } from 'lucide-react';
import { Link, useSearchParams } from 'wouter';

import type { Schemas } from '../api/client';
import { queryClient, useMe } from '../api/queries';
import { Select } from '../components/Field';
import { Page } from '../components/Page';
import { Person } from '../components/Person';
import { EmptyState } from '../components/States';
import { Time } from '../components/Time';
import { browsingText, filesText, sharedItemsText, shellText } from '../messages';
import Invitations from '../sharing/Invitations';
import { useSetParams } from '../shell/params';
import { Browser } from './Browser';
import {
  activityColumn,
  type ItemColumn,
  locationColumn,
  modifiedByColumn,
  modifiedColumn,
  sizeColumn,
} from './columns';
import { FileIcon } from './FileIcon';
import { type Item, shownName, sortItems } from './items';
import { itemUrl } from './paths';
import { favoritesQuery, useMyShares } from './queries';
import { useRecentSource } from './recent';
import { type SharedItem, sharedItemsQuery, useSharedItems, withOwnNames } from './sharedItems';
import { useItemSource } from './source';

const COLUMNS = [locationColumn, modifiedColumn, sizeColumn];
const SHARED_COLUMNS: ItemColumn[] = [
  {
    header: sharedItemsText.sharedBy,
    kind: 'person',
    cell: (item: SharedItem) =>
      item.shared_by ? (
        (item.shared_by_name ?? <Person id={item.shared_by} />)
      ) : (
        <>
          {sharedItemsText.ownerPrefix} <Person id={item.owner_id} />
        </>
      ),
  },
  {
    header: sharedItemsText.sharedAt,
    kind: 'time',
    cell: (item: SharedItem) => item.shared_at && <Time value={item.shared_at} />,
  },
  modifiedColumn,
  sizeColumn,
];
const mountNameColumn: ItemColumn = {
  header: sharedItemsText.mountName,
  kind: 'location',
  cell: (item: SharedItem) => <span title={item.mount_name}>{item.mount_name}</span>,
};

function useSortedSource(key: string, fetchItems: () => Promise<Item[]>) {
  return useItemSource({
    key: [key],
    pageSize: 100,
    async fetchPage() {
      const items = sortItems(await fetchItems());
      return { items, total: items.length };
    },
  });
}

interface NamedLink {
  id: string;
  name: string;
  /** Default: a share. */
  resource_type?: Schemas['ResourceType'];
}

function ShareLinks({ shares }: { shares?: NamedLink[] }) {
  if (!shares?.length) return null;
  return (
    <div className="row wrap">
      {shares.map(({ id, name, resource_type: type = 'share' }) => (
        <Link key={id} className="button button-secondary" href={itemUrl(type, id)}>
          <FileIcon item={{ type, name }} size={16} />
          {name}
        </Link>
      ))}
    </div>
  );
}

export function RecentPage() {
  const [params] = useSearchParams();
  const setParams = useSetParams();
  const by = params.get('by') === 'others' ? 'others' : '';
  const source = useRecentSource(by || 'me');
  const hint = by ? undefined : browsingText.emptyRecentHint;
  const empty = <EmptyState icon={Clock} title={filesText.emptyRecent} hint={hint} />;
  const columns = [locationColumn, activityColumn, ...(by ? [modifiedByColumn] : []), sizeColumn];
  return (
    <Page title={shellText.recent} fill>
      <Browser label={shellText.recent} source={source} columns={columns} empty={empty}>
        <Select
          label={browsingText.show}
          hideLabel
          value={by}
          options={[
            { value: '', label: browsingText.byYou },
            { value: 'others', label: browsingText.byOthers },
          ]}
          onChange={({ target }) => setParams({ by: target.value }, { replace: true })}
        />
      </Browser>
    </Page>
  );
}

export function FavoritesPage() {
  const source = useSortedSource('favorites', async () => {
    const favorites = await queryClient.fetchQuery({ ...favoritesQuery, staleTime: 0 });
    return withOwnNames(favorites.flatMap((favorite) => favorite.item ?? []));
  });
  // Shares, and items that an administrator can open only with the override.
  const shares = useQuery(favoritesQuery).data?.filter((favorite) => !favorite.item);
  const empty = (
    <EmptyState icon={Star} title={filesText.emptyFavorites} hint={filesText.emptyFavoritesHint} />
  );
  return (
    <Page title={shellText.favorites} fill>
      <ShareLinks
        shares={shares?.map(({ resource_id: id, resource_type, name }) => ({
          id,
          resource_type,
          name,
        }))}
      />
      <Browser label={shellText.favorites} source={source} columns={COLUMNS} empty={empty}>
        <p className="muted">{filesText.favoritesHint}</p>
      </Browser>
    </Page>
  );
}

export function SharedPage() {
  const source = useSortedSource('shared', () =>
    queryClient.fetchQuery({ ...sharedItemsQuery, staleTime: 0 }),
  );
  const hasOtherNames = useSharedItems().data?.some((item) => item.mount_name !== shownName(item));
  const me = useMe();
  const myShares = useMyShares(me.id).data;
  // A guest starts here, also one who was given only whole shares.
  const shares = me.is_guest ? myShares : undefined;
  const empty = shares?.length ? (
    <EmptyState icon={Inbox} title={sharedItemsText.onlyShares} />
  ) : (
    <EmptyState icon={Inbox} title={filesText.emptyShared} hint={filesText.emptySharedHint}>
      <Link className="button button-secondary" href="/shares">
        {filesText.goToShares}
      </Link>
    </EmptyState>
  );
  return (
    <Page title={shellText.sharedWithMe} fill>
      <Invitations />
      <ShareLinks shares={shares} />
      <Browser
        label={shellText.sharedWithMe}
        source={source}
        columns={hasOtherNames ? [mountNameColumn, ...SHARED_COLUMNS] : SHARED_COLUMNS}
        empty={empty}
      >
        <p className="muted">{filesText.sharedHint}</p>
      </Browser>
    </Page>
  );
}
