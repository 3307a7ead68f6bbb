// Finds and creates the folders of a share for one upload of many files.
import { NameConflictError, NotFoundError, PermissionDeniedError } from '../errors.js';
import { route } from '../places.js';
import { children } from '../snapshot.js';
import type { Transport } from '../transport.js';
import type { Folder, Item } from '../types.js';

/** A folder's id, or `undefined` for the root of the share. */
type Parent = string | undefined;

export function ignoreHidden(error: unknown): undefined {
  if (error instanceof NotFoundError || error instanceof PermissionDeniedError) return undefined;
  throw error;
}

export class Tree {
  /** Ids by folder and name. */
  readonly #listings = new Map<Parent, Map<string, string>>();
  readonly #folders = new Map<string, Promise<string>>();

  constructor(
    private readonly transport: Transport,
    private readonly shareId: string,
  ) {}

  /** Returns the folder at a path below `root`, and creates what is missing. Calls may overlap. */
  async ensurePath(root: Parent, names: string[]): Promise<Parent> {
    let parent = root;
    for (const name of names) {
      const key = `${parent}/${name}`;
      const folder = this.#folders.get(key) ?? this.#ensureFolder(parent, name);
      this.#folders.set(key, folder);
      parent = await folder;
    }
    return parent;
  }

  async #ensureFolder(parent: Parent, name: string): Promise<string> {
    const listing = this.#listing(parent);
    let id = listing.get(name);
    if (id?.startsWith('fld_')) return id;
    try {
      const body = { share_id: this.shareId, parent_id: parent, name };
      id = (await this.transport.json<Folder>('POST', '/folders', { body })).id;
    } catch (error) {
      id = error instanceof NameConflictError ? await this.holderOf(parent, name) : undefined;
      if (!id?.startsWith('fld_')) throw error;
    }
    listing.set(name, id);
    return id;
  }

  /** Returns the id of the item that has taken a name, if that is certain. */
  async holderOf(parent: Parent, name: string): Promise<string | undefined> {
    const listing = this.#listing(parent);
    const list = async () => {
      for await (const item of children(this.transport, this.shareId, parent))
        listing.set(item.name, item.id);
    };
    if (!listing.has(name)) await list().catch(ignoreHidden);
    if (listing.has(name)) return listing.get(name);
    // The share's name policy decides which other spellings are the same name.
    const found = await this.lookUp(parent, name);
    return [...listing.values()].find((id) => id === found);
  }

  /** Returns the id of the item at a path below a folder, if one is visible. */
  async lookUp(parent: Parent, relative: string): Promise<string | undefined> {
    const { transport, shareId } = this;
    try {
      const start = parent && (await transport.json<Folder>('GET', route`/folders/${parent}`)).path;
      const query = { path: `${start?.replace(/\/$/, '') ?? ''}/${relative}` };
      return (await transport.json<Item>('GET', route`/shares/${shareId}/items`, { query })).id;
    } catch (error) {
      return ignoreHidden(error);
    }
  }

  #listing(parent: Parent): Map<string, string> {
    const listing = this.#listings.get(parent) ?? new Map<string, string>();
    this.#listings.set(parent, listing);
    return listing;
  }
}
