import { useQuery } from '@tanstack/react-query';
import { lazy, Suspense } from 'react';
import { Redirect, useSearchParams } from 'wouter';

import { useLastError } from '../api/queries';
import { Page } from '../components/Page';
import { Loaded } from '../components/States';
import { filesText } from '../messages';
import { ItemProblem } from './ItemProblem';
import { parentOf } from './items';
import { itemUrl, openUrl, revealUrl } from './paths';
import { canRead, fetchItem, type Resource, resourceOf } from './queries';

const OpenSharing = lazy(() => import('../sharing/OpenSharing'));

async function locate({ type, id }: Resource, view: Record<string, string>): Promise<string> {
  if (type === 'share') return itemUrl(type, id);
  const item = await fetchItem(type, id);
  if (item.type === 'folder') return openUrl(item);
  const hasFolder = await canRead(resourceOf(parentOf(item)));
  const query = new URLSearchParams({ preview: id, ...view });
  return hasFolder ? `${revealUrl(item)}&${query}` : `/shared?${query}`;
}

function OpenItem({ resource, search }: { resource: Resource; search: URLSearchParams }) {
  const comment = search.get('comment');
  const view = { ...(comment && { comment }), ...(search.has('versions') && { side: 'versions' }) };
  const url = useQuery({
    queryKey: ['locate', resource.id, view],
    queryFn: () => locate(resource, view),
    gcTime: 0,
  });
  const error = useLastError(url);
  if (error) return <ItemProblem resource={resource} error={error} onRetry={url.refetch} />;
  return <Loaded query={url}>{(to) => <Redirect replace to={to} />}</Loaded>;
}

/**
 * Finds an item by its id, wherever it is now, and opens it. `?share` opens its sharing, and
 * `?versions` a file's versions.
 */
export function OpenPage({ params: { type, id } }: { params: { type: string; id: string } }) {
  const [search] = useSearchParams();
  const resource: Resource = { type: type === 'folder' || type === 'share' ? type : 'file', id };
  return (
    <Page title={filesText.open}>
      <Suspense>
        {search.has('share') ? (
          <OpenSharing resource={resource} />
        ) : (
          <OpenItem resource={resource} search={search} />
        )}
      </Suspense>
    </Page>
  );
}
