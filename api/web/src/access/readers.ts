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

export interface Readers {
  named: Reader[];
  /** Only a manager learns of all. A member learns of other members and of their own recipients. */
  isComplete: boolean;
}

const TYPES: Record<string, Resource['type']> = { shr: 'share', fil: 'file' };

/** Returns who else can open a resource, as far as the server lets the user know. */
async function fetchReaders(id: string): Promise<Readers> {
  const type = TYPES[id.slice(0, 3)] ?? 'folder';
  const me = queryClient.getQueryData(meQuery.queryKey);
  if (me?.is_guest) return { named: [], isComplete: false };
  const params = { path: { resource_type: type, resource_id: id } };
  const [may, { grants, effective_grants = [] }] = await Promise.all([
    queryClient.fetchQuery(permissionsQuery({ type, id })),
    unwrap(api.GET('/api/v1/sharing/{resource_type}/{resource_id}', { params })),
  ]);
  const isComplete = may.can_manage_permissions;
  const named = new Map<string, Reader>();
  for (const grant of grants) {
    const { principal_id, principal_type, name, expires_at } = grant;
    const effective = effective_grants.find((one) => one.principal_id === principal_id);
    const hasEnded = !!expires_at && Date.parse(expires_at) <= Date.now();
    // Without the effect of all grants together, the one grant has to do.
    const permissions = effective?.permissions ?? (isComplete || hasEnded ? [] : grant.permissions);
    if (!principal_id || !name || principal_id === me?.id || !permissions.includes('READ'))
      continue;
    const hasGuests = effective?.has_guests ?? grant.is_guest;
    named.set(principal_id, { name, isUser: principal_type === 'user', hasGuests });
  }
  const isPublic =
    grants.some((one) => one.principal_type === 'everyone') ||
    (type === 'share' &&
      (await queryClient.fetchQuery({ ...shareQuery(id), staleTime: 0 })).is_public);
  if (isPublic) named.set('', { name: outsideText.everyone, isUser: false, hasGuests: false });
  return { named: [...named.values()], isComplete };
}

export function readersQuery(id: string) {
  return queryOptions({
    queryKey: ['access', 'readers', id],
    queryFn: () => fetchReaders(id),
    staleTime: 0,
    gcTime: 0,
  });
}
