// The links that still open an item after it is restricted.

import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';

import { api, fetchAll, unwrap } from '../api/client';
import { Checkbox } from '../components/Field';
import { restrictionText as text } from '../messages';
import { sharingQuery } from './grants';
import { describeLinks } from './SharingMarks';
import type { Target } from './target';

const byId = (id: string) => ({ params: { path: { id } } });

async function fetchFolderIds({ type, id }: Target): Promise<string[]> {
  const folder =
    type === 'file' ? (await unwrap(api.GET('/api/v1/files/{id}', byId(id)))).folder_id : id;
  if (!folder) return [];
  const { ancestors } = await unwrap(api.GET('/api/v1/folders/{id}/ancestors', byId(folder)));
  return [folder, ...ancestors.map((ancestor) => ancestor.id)];
}

/** Returns the active links on the target and above it that the user manages. */
async function fetchLinks(target: Target) {
  const ids = [target.id, target.shareId, ...(await fetchFolderIds(target).catch(() => []))];
  const query = { share_id: target.shareId, status: 'active' } as const;
  const links = await fetchAll(
    (range) => api.GET('/api/v1/external/links', { params: { query: { ...query, ...range } } }),
    (page) => page.links,
  );
  return links.filter((link) => link.link_type !== 'UPLOAD' && ids.includes(link.resource_id));
}

/** Returns a warning with a checkbox for each link, and a function that revokes the checked ones. */
export function useLinksAbove(target: Target) {
  const isLinked = !!describeLinks(useQuery(sharingQuery(target)).data?.outside_access);
  const { data: links = [] } = useQuery({
    queryKey: ['links', 'above', target.id],
    queryFn: () => fetchLinks(target),
    enabled: isLinked,
    staleTime: 0,
  });
  const [checked, setChecked] = useState<Record<string, boolean>>({});
  const revoke = async () => {
    for (const { id } of links)
      if (checked[id]) await api.DELETE('/api/v1/external/links/{id}', byId(id));
  };
  const warning = isLinked && (
    <div className="stack">
      <p className="notice notice-warning">{text.linkAbove}</p>
      {links.map(({ id, resource_name, custom_name, short_url }) => (
        <Checkbox
          key={id}
          label={text.revokeLink(resource_name ?? '…')}
          hint={custom_name ?? short_url}
          checked={!!checked[id]}
          onChange={() => setChecked({ ...checked, [id]: !checked[id] })}
        />
      ))}
    </div>
  );
  return { warning, revoke };
}
