// Ids in paths, and the share or folder that an argument or a token stands for.
import { localError, NotFoundError, PermissionDeniedError } from './errors.js';
import { segment } from './segment.js';
import type { Transport } from './transport.js';
import type { Ref, Schemas } from './types.js';

export function idOf(resource: Ref): string {
  if (typeof resource === 'string') return resource;
  if (typeof resource?.id !== 'string') {
    const hint = resource instanceof Promise ? '; `await` it first' : '';
    throw new TypeError(`expected an id, or an object from the server that has one${hint}`);
  }
  return resource.id === 'root' && resource.share_id ? resource.share_id : resource.id;
}

/** The prefix of each kind of id, and how to get one from a name. */
const KINDS = {
  file: ['fil_', '`find` looks up a path'],
  folder: ['fld_', '`find` looks up a path'],
  share: ['shr_', '`shares` lists the shares with their names'],
  user: ['usr_', '`users({ search })` looks up a name or an address'],
  group: ['grp_', '`groups` lists the groups with their names'],
  tenant: ['tnt_', '`tenants` lists the tenants with their names'],
} as const;

type Kind = keyof typeof KINDS;

export function kindOf(id: string): Kind | undefined {
  if (id === 'root') return 'folder';
  return (Object.keys(KINDS) as Kind[]).find((kind) => id.startsWith(KINDS[kind][0]));
}

function adviceFor(found: Kind | undefined, expected: Kind[]): string {
  if (!found)
    return `pass an id: ${[...new Set(expected.map((it) => KINDS[it][1]))].join(', and ')}`;
  if (expected.join() === 'file' && (found === 'folder' || found === 'share'))
    return '`downloadFolder` and `uploadFolder` transfer a folder, and `children` lists it';
  if (found === 'share') return 'a share has its own methods, such as `deleteShare`';
  if (found === 'file' && expected.includes('folder'))
    return 'pass its `folder_id` for its folder, or use `download` or `read` for its content';
  if (expected.includes('share') && (found === 'file' || found === 'folder'))
    return 'pass its `share_id`';
  return 'check the order of the arguments';
}

/** Returns the id of a resource of one of these kinds. The server would only say "not found". */
export function idOfKind(resource: Ref, ...kinds: Kind[]): string {
  const id = idOf(resource);
  const found = kindOf(id);
  if (found && kinds.includes(found)) return id;
  const given = found ? `the ${found} ${id}` : JSON.stringify(id);
  throw new TypeError(
    `expected a ${kinds.join(' or ')}, but got ${given}; ${adviceFor(found, kinds)}`,
  );
}

/** The kinds of id that may follow a name in a path. */
const KINDS_AFTER = new Map<string | undefined, Kind[]>([
  ['files', ['file']],
  ['folders', ['folder']],
  ['shares', ['share']],
  ['share', ['share']],
  ['users', ['user']],
  ['service-accounts', ['user']],
  ['groups', ['group']],
  ['members', ['user', 'group']],
  ['tenants', ['tenant']],
]);

/** A template tag that escapes each id of a path, and checks its kind. */
export function route(parts: TemplateStringsArray, ...resources: (Ref | number)[]): string {
  const ids = resources.map((resource, at) => {
    if (typeof resource === 'number') return segment(String(resource));
    const kinds = KINDS_AFTER.get(parts[at]?.split('/').at(-2));
    return segment(kinds ? idOfKind(resource, ...kinds) : idOf(resource));
  });
  return parts.reduce((path, part, at) => path + part + (ids[at] ?? ''), '');
}

export function itemType(item: Ref): 'file' | 'folder' {
  return kindOf(idOfKind(item, 'file', 'folder')) === 'file' ? 'file' : 'folder';
}

export function itemRoute(item: Ref): string {
  return `/${itemType(item)}s/${segment(idOf(item))}`;
}

/** Returns the id of a share or that of a folder. */
export function split(container: Ref): { shareId?: string; folderId?: string } {
  const id = idOfKind(container, 'folder', 'share');
  return kindOf(id) === 'share' ? { shareId: id } : { folderId: id };
}

type Limit = Partial<Schemas['TokenLimit']>;

export async function tokenLimit(transport: Transport): Promise<Limit> {
  return (await transport.json<Schemas['Me']>('GET', '/users/me')).limit ?? {};
}

/** Like `tokenLimit`, but throws if the token's resource is out of reach. */
export async function liveLimit(transport: Transport): Promise<Limit> {
  const limit = await tokenLimit(transport);
  if (!limit.resource_id || limit.share_id) return limit;
  const cause = 'it was deleted, or the user lost access to it';
  throw localError('NOT_FOUND', `The token's ${limit.resource_type} is gone: ${cause}.`);
}

/** Returns `container`, or else the share or folder that the token is limited to. */
export async function orDefault(transport: Transport, container?: Ref): Promise<Ref> {
  if (container !== undefined) return container;
  const { resource_type: type, resource_id: id, share_id } = await liveLimit(transport);
  if (id && share_id && (type === 'folder' || type === 'share')) return { id, share_id };
  throw new TypeError('name a share or folder, because the token is not limited to one');
}

/** Returns the id of the share that now holds the resource. */
export async function currentShare(transport: Transport, resource: Ref): Promise<string> {
  const id = idOfKind(resource, 'share', 'folder', 'file');
  if (kindOf(id) === 'share') return id;
  try {
    return (await transport.json<{ share_id: string }>('GET', itemRoute(id))).share_id;
  } catch (error) {
    // Without READ, only the token's limit shows the share.
    const shareId = error instanceof PermissionDeniedError && (await liveLimit(transport)).share_id;
    if (!shareId) throw error;
    return shareId;
  }
}

/** Calls `write` with the resource's share, and again if that was out of date. */
export async function inShare<T>(
  transport: Transport,
  resource: Ref,
  write: (shareId: string) => Promise<T>,
): Promise<T> {
  const known = typeof resource === 'object' && resource?.share_id;
  if (!known) return write(await currentShare(transport, resource));
  try {
    return await write(known);
  } catch (error) {
    if (!(error instanceof NotFoundError)) throw error;
    const shareId = await currentShare(transport, resource);
    if (shareId === known) throw error;
    return write(shareId);
  }
}
