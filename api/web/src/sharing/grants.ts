import { queryOptions } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { permissionsText } from '../messages';
import { type Role, ROLE_PERMISSIONS } from './entries';
import { ACL_PATH, resourceParams, type Target } from './target';

export type Grant = Schemas['AccessGrant'];

export const SHARING_PATH = '/api/v1/sharing/{resource_type}/{resource_id}';
const GRANT_PATH = `${SHARING_PATH}/grants/{principal_id}` as const;
const MEMBER_PATH = '/api/v1/shares/{id}/members/{principal_id}';

export function nameOf({ principal_type: type, name }: Grant): string {
  return type === 'user' || type === 'group'
    ? (name ?? permissionsText.deletedPrincipal)
    : permissionsText.principals[type];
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
  create: (body: Schemas['CreateGrants']) => Promise<Schemas['CreatedGrants'] | undefined>;
  change: (principal_id: string, body: Schemas['PatchGrant']) => Promise<unknown>;
  remove: (principal_id: string) => Promise<unknown>;
}

function currentRoutes(target: Target): Grants {
  const params = resourceParams(target);
  const of = (principal_id: string) => ({ path: { ...params.path, principal_id } });
  return {
    create: (body) => unwrap(api.POST(`${SHARING_PATH}/grants`, { params, body })),
    change: (id, body) => api.PATCH(GRANT_PATH, { params: of(id), body }),
    remove: (id) => api.DELETE(GRANT_PATH, { params: of(id) }),
  };
}

function principal(principal_id: string) {
  const isGroup = principal_id.startsWith('grp_');
  return { principal_type: isGroup ? ('group' as const) : ('user' as const), principal_id };
}

/** What the routes for members and ACL entries cannot do goes to the current ones, and fails. */
function olderRoutes(target: Target): Grants {
  const [current, id] = [currentRoutes(target), target.id];
  const isShare = target.type === 'share';
  const allow = (principal_id: string, role: Role) => {
    const kind = { ace_type: 'allow', applies_to: 'this_and_children' } as const;
    const body = { ...principal(principal_id), ...kind, permissions: ROLE_PERMISSIONS[role] };
    return api.POST(ACL_PATH, { params: resourceParams(target), body });
  };
  return {
    async create(body) {
      const { recipients, role, expires_at, message } = body;
      const ids = recipients.flatMap(({ principal_id }) => principal_id ?? []);
      if (ids.length < recipients.length || message || (expires_at && !isShare))
        return current.create(body);
      for (const one of ids) {
        const member = { ...principal(one), role, expires_at };
        await (isShare
          ? api.POST('/api/v1/shares/{id}/members', { params: { path: { id } }, body: member })
          : allow(one, role as Role));
      }
      return undefined;
    },
    change(principal_id, body) {
      const { role, expires_at } = body;
      if (!isShare)
        return role ? allow(principal_id, role as Role) : current.change(principal_id, body);
      const params = { path: { id, principal_id } };
      return api.PATCH(MEMBER_PATH, { params, body: { role: role ?? undefined, expires_at } });
    },
    remove: (principal_id) =>
      isShare
        ? api.DELETE(MEMBER_PATH, { params: { path: { id, principal_id } } })
        : api.DELETE(ACL_PATH, {
            params: resourceParams(target),
            body: { ...principal(principal_id), ace_type: 'allow' },
          }),
  };
}

export function grantsOf(target: Target, sharing: Schemas['Sharing']): Grants {
  return sharing.awaits_upgrade ? olderRoutes(target) : currentRoutes(target);
}
