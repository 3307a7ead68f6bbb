import { confirmAccessChange } from '../access/confirm';
import { api, type Schemas, unwrap } from '../api/client';
import { toast } from '../components/Toast';
import { runAction } from '../forms/Forms';
import { accessText, commonText, permissionsText as text, sharingText } from '../messages';
import { ACCESS_KEYS, ACL_PATH, resourceParams, type Target } from './target';

export type Entry = Schemas['AclEntry'];
export type Permission = Schemas['PermissionName'];
export type Role = Exclude<Schemas['RoleName'], 'owner'>;

export const PERMISSIONS = Object.keys(text.names) as Permission[];

const ROLE_PERMISSIONS: Record<Role, Permission[]> = {
  reader: ['READ'],
  contributor: ['READ', 'WRITE', 'CREATE', 'DELETE'],
  admin: PERMISSIONS,
};
export const ROLES = Object.keys(ROLE_PERMISSIONS) as Role[];

/** Returns the role that has exactly these permissions. */
export function roleOf(permissions: Permission[]): Role | undefined {
  return ROLES.find((role) =>
    PERMISSIONS.every((one) => ROLE_PERMISSIONS[role].includes(one) === permissions.includes(one)),
  );
}

/** Names a set of permissions by its role, or lists it. */
export function describeAccess(permissions: Permission[]): string {
  const role = roleOf(permissions);
  return role ? sharingText.roles[role] : listPermissions(permissions);
}

export function listPermissions(permissions: Permission[]): string {
  if (roleOf(permissions) === 'admin') return text.allPermissions;
  const names = PERMISSIONS.filter((one) => permissions.includes(one));
  return names.map((one) => text.names[one]).join(', ') || text.none;
}

export function principalName({ principal_type: type, principal_name: name }: Entry): string {
  return type === 'user' || type === 'group'
    ? (name ?? text.deletedPrincipal)
    : text.principals[type];
}

/** A member's role is listed as an entry, but is changed as a membership. */
export const isMembership = (entry: Entry): boolean => entry.id.startsWith('member:');
export const isExplicit = (entry: Entry): boolean => !entry.inherited_from && !isMembership(entry);

type Draft = Pick<
  Entry,
  'principal_type' | 'principal_id' | 'ace_type' | 'applies_to' | 'permissions'
>;

function bodyOf({ principal_type, principal_id, ace_type, applies_to, permissions }: Draft) {
  return { principal_type, principal_id, ace_type, applies_to, permissions };
}

function put(target: Target, draft: Draft): Promise<Entry> {
  return unwrap(api.POST(ACL_PATH, { params: resourceParams(target), body: bodyOf(draft) }));
}

function remove(target: Target, { id }: Entry) {
  return api.DELETE(ACL_PATH, { params: resourceParams(target), body: { id } });
}

/** Adds an entry, in place of `replaced` if given. */
export async function saveEntry(target: Target, draft: Draft, replaced?: Entry): Promise<void> {
  // The server overwrites an entry with the same key. Windows merges the two, and so do we.
  const { entries } = await unwrap(api.GET(ACL_PATH, { params: resourceParams(target) }));
  const hasSameKey = (entry: Entry) =>
    isExplicit(entry) &&
    entry.layer === 0 &&
    entry.principal_type === draft.principal_type &&
    (entry.principal_id ?? null) === (draft.principal_id ?? null) &&
    entry.ace_type === draft.ace_type &&
    entry.applies_to === draft.applies_to;
  const twin = entries.find(hasSameKey);
  const kept = twin && twin.id !== replaced?.id ? twin.permissions : [];
  await put(target, { ...draft, permissions: [...new Set([...kept, ...draft.permissions])] });
  if (replaced && replaced.id !== twin?.id) await remove(target, replaced);
}

async function restoreEntry(target: Target, entry: Entry): Promise<void> {
  const title = accessText.titles.restoreEntry(principalName(entry));
  const action = { title, submitLabel: commonText.undo };
  if (await confirmAccessChange(target, { add_entry: bodyOf(entry) }, action))
    await saveEntry(target, entry);
}

export function removeEntry(target: Target, entry: Entry): void {
  const undo = {
    label: commonText.undo,
    onSelect: () => void runAction(ACCESS_KEYS, restoreEntry(target, entry)),
  };
  // A copied entry cannot be put back at its place in the order, nor any entry with its end date.
  const action = entry.layer === 0 && !entry.expires_at ? undo : undefined;
  void runAction(ACCESS_KEYS, remove(target, entry), () =>
    toast(text.removed(principalName(entry)), { action }),
  );
}
