import { queryOptions } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { permissionsText } from '../messages';
import { resourceParams, type Target } from './target';

export type Grant = Schemas['AccessGrant'];

export const SHARING_PATH = '/api/v1/sharing/{resource_type}/{resource_id}';
const GRANT_PATH = `${SHARING_PATH}/grants/{principal_id}` as const;

export function nameOf({ principal_type: type, name }: Grant): string {
  return type === 'user' || type === 'group'
    ? (name ?? permissionsText.deletedPrincipal)
    : permissionsText.principals[type];
}

export function hasEnded({ expires_at }: Grant): boolean {
  return expires_at != null && Date.parse(expires_at) <= Date.now();
}

export function sharingQuery({ type, id }: Pick<Target, 'type' | 'id'>) {
  const params = { path: { resource_type: type, resource_id: id } };
  return queryOptions({
    queryKey: ['access', 'sharing', id],
    queryFn: () => unwrap(api.GET(SHARING_PATH, { params })),
    staleTime: 0,
  });
}

/** The changes that the share dialog makes. */
export interface Grants {
  create: (body: Schemas['CreateGrants']) => Promise<Schemas['CreatedGrants']>;
  change: (principal_id: string, body: Schemas['PatchGrant']) => Promise<unknown>;
  remove: (principal_id: string) => Promise<unknown>;
}

export function grantsOf(target: Target): Grants {
  const params = resourceParams(target);
  const of = (principal_id: string) => ({ path: { ...params.path, principal_id } });
  return {
    create: (body) => unwrap(api.POST(`${SHARING_PATH}/grants`, { params, body })),
    change: (id, body) => api.PATCH(GRANT_PATH, { params: of(id), body }),
    remove: (id) => api.DELETE(GRANT_PATH, { params: of(id) }),
  };
}
