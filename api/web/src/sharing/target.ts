import { queryOptions } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';

/** The share, folder or file that the sharing dialog is about. */
export interface Target {
  type: Schemas['ResourceType'];
  id: string;
  shareId: string;
  name: string;
}

/** The queries that a change of access makes stale. */
export const ACCESS_KEYS = ['access', 'shares', 'files', 'quota', 'links'];

export const ACL_PATH = '/api/v1/permissions/acl/{resource_type}/{resource_id}';

export function resourceParams({ type, id }: Target) {
  return { path: { resource_type: type, resource_id: id } };
}

export function aclQuery(target: Target) {
  return queryOptions({
    queryKey: ['access', 'acl', target.id],
    queryFn: () => unwrap(api.GET(ACL_PATH, { params: resourceParams(target) })),
  });
}

/** The permissions of `userId`, or of the signed-in user. */
export function effectiveQuery(target: Target, userId?: string) {
  const query = { ...resourceParams(target).path, principal_id: userId };
  return queryOptions({
    queryKey: ['access', 'effective', target.id, userId],
    queryFn: () => unwrap(api.GET('/api/v1/permissions/effective', { params: { query } })),
  });
}

export function shareQuery(id: string) {
  return queryOptions({
    queryKey: ['access', 'share', id],
    queryFn: () => unwrap(api.GET('/api/v1/shares/{id}', { params: { path: { id } } })),
  });
}

export function patchShare(id: string, body: Schemas['PatchShare']) {
  return api.PATCH('/api/v1/shares/{id}', { params: { path: { id } }, body });
}

/** Whether the user may do what only an owner may. */
export function actsAsOwner(me: Schemas['Me'], ownerId: string): boolean {
  return me.is_admin || ownerId === me.id || me.groups.some((group) => group.id === ownerId);
}
