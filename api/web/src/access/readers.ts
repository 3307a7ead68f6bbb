import { queryOptions } from '@tanstack/react-query';

import { api, unwrap } from '../api/client';
import { meQuery, queryClient } from '../api/queries';
import { permissionsQuery, type Resource } from '../files/queries';
import { outsideText } from '../messages';
import { shareQuery } from '../sharing/target';

export interface Reader {
  name: string;
  isUser: boolean;
  /** It is a guest, or a group with a guest. */
  hasGuests: boolean;
}

const TYPES: Record<string, Resource['type']> = { shr: 'share', fil: 'file' };

/** Returns who else can open a resource, or null if the server does not list them all. */
async function fetchReaders(id: string): Promise<Reader[] | null> {
  const type = TYPES[id.slice(0, 3)] ?? 'folder';
  const me = queryClient.getQueryData(meQuery.queryKey);
  const may = await queryClient.fetchQuery(permissionsQuery({ type, id }));
  if (me?.is_guest || !may.can_manage_permissions) return null;
  const params = { path: { resource_type: type, resource_id: id } };
  const { grants, effective_grants = [] } = await unwrap(
    api.GET('/api/v1/sharing/{resource_type}/{resource_id}', { params }),
  );
  const isPublic =
    grants.some((one) => one.principal_type === 'everyone') ||
    (type === 'share' &&
      (await queryClient.fetchQuery({ ...shareQuery(id), staleTime: 0 })).is_public);
  const named = effective_grants
    .filter((one) => one.principal_id !== me?.id && one.permissions.includes('READ'))
    .map(({ principal_id, has_guests }) => {
      const grant = grants.find((one) => one.principal_id === principal_id);
      const isUser = grant?.principal_type === 'user';
      return { name: grant?.name ?? '', isUser, hasGuests: has_guests };
    });
  const everyone = { name: outsideText.everyone, isUser: false, hasGuests: false };
  return isPublic ? [...named, everyone] : named;
}

export function readersQuery(id: string) {
  return queryOptions({
    queryKey: ['access', 'readers', id],
    queryFn: () => fetchReaders(id),
    staleTime: 0,
    gcTime: 0,
  });
}
