// The roles of the share dialog: those of members, and the limited ones that are ACL entries.
import type { Schemas } from '../api/client';
import { sharingText } from '../messages';
import { type Permission, type Role, roleOf } from './entries';

type LimitedRole = Schemas['LimitedRoleName'];
export type GrantRole = Role | LimitedRole;

const BY_RANK: GrantRole[] = ['uploader', 'reader', 'editor', 'contributor', 'admin'];
const IN_MENU: GrantRole[] = ['reader', 'contributor', 'editor', 'uploader', 'admin'];
const LIMITED: Record<string, LimitedRole> = { 'READ,WRITE,CREATE': 'editor', CREATE: 'uploader' };

export const rankOf = (role?: GrantRole): number => (role ? BY_RANK.indexOf(role) : -1);

export const isLimited = (role: GrantRole): role is LimitedRole =>
  role === 'editor' || role === 'uploader';

/** Returns a grant's role, unless it is the owner's or its permissions match none. */
export function grantRoleOf(grant: {
  role?: Schemas['RoleName'] | null;
  permissions: Permission[];
}): GrantRole | undefined {
  if (grant.role) return grant.role === 'owner' ? undefined : grant.role;
  // An imported grant, or a share's setting, can add SHARE to a role.
  const basic = grant.permissions.filter((one) => one !== 'SHARE');
  return LIMITED[basic.join()] ?? roleOf(basic);
}

type Given = Pick<
  Schemas['AccessGrant'],
  'principal_id' | 'inherited_from' | 'role' | 'permissions'
>;

/** Whether a member manages the share through an entry of their own, which no role changes. */
export function isRaisedByEntry(member: Given, grants: Given[]): boolean {
  const manages = (grant: Given) => grant.permissions.includes('MANAGE_PERMISSIONS');
  const own = grants.filter((one) => one.principal_id === member.principal_id);
  return !manages(member) && own.some((one) => !one.inherited_from && manages(one));
}

/** Names a grant's role. Only the Advanced pages list single permissions. */
export function describeGrant(grant: Parameters<typeof grantRoleOf>[0]): string {
  const role = grant.role ?? grantRoleOf(grant) ?? roleOf(grant.permissions);
  if (role) return sharingText.roles[role];
  return grant.permissions.length > 0 ? sharingText.customAccess : sharingText.noAccess;
}

/** Returns the fields that name a role in a request. */
export function roleFields(role: GrantRole): { role: Role; limited_role?: LimitedRole } {
  return isLimited(role) ? { role: 'reader', limited_role: role } : { role };
}

/** Returns the roles that the user can give, and the current one. */
export function grantOptions(sharing: Schemas['Sharing'], current?: GrantRole) {
  const offered = [...sharing.grantable_roles, ...(sharing.grantable_limited_roles ?? []), current];
  return IN_MENU.filter((role) => offered.includes(role)).map((value) => ({
    value,
    label: sharingText.roles[value],
  }));
}
