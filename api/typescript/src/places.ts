// Ids in paths, and the share or folder that an argument or a token stands for.
import { localError, NotFoundError, PermissionDeniedError } from './errors.js';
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

/** Escapes an id, so that one from an untrusted source cannot select another route. */
export function segment(id: string): string {
  if (/^\.*$/.test(id)) throw new TypeError(`"${id}" is not an id`);
  return encodeURIComponent(id);
}

/** A template tag that escapes each id of a path. */
export function route(parts: TemplateStringsArray, ...resources: (Ref | number)[]): string {
  const ids = resources.map((it) => segment(typeof it === 'number' ? String(it) : idOf(it)));
  return parts.reduce((path, part, at) => path + part + (ids[at] ?? ''), '');
}

export function itemType(item: Ref): 'file' | 'folder' {
  return idOf(item).startsWith('fil_') ? 'file' : 'folder';
}

export function itemRoute(item: Ref): string {
  return `/${itemType(item)}s/${segment(idOf(item))}`;
}

/** Returns the id of a share or that of a folder. */
export function split(container: Ref): { shareId?: string; folderId?: string } {
  const id = idOf(container);
  // The server would take an empty id for none, and so widen a search or use the share's root.
  segment(id);
  return id.startsWith('shr_') ? { shareId: id } : { folderId: id };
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
  const id = idOf(resource);
  if (id.startsWith('shr_')) return id;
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
