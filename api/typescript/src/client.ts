// The client: files, folders, transfers, changes, search and tokens.
import { type Api, createApi, createPaginate, type Paginate } from './api.js';
import type { TokenProvider } from './credentials.js';
import { exchange, type TokenLimits } from './exchange.js';
import { ChangeFeed, type FeedOptions } from './feed.js';
import { collect } from './listings.js';
import { refuseUnknown } from './options.js';
import {
  currentShare,
  idOf,
  inShare,
  itemRoute,
  itemType,
  orDefault,
  route,
  split,
} from './places.js';
import { type PassageOptions, passages, search, type SearchOptions } from './search.js';
import { SharingMethods } from './sharing.js';
import { abortable } from './signals.js';
import { children, snapshot } from './snapshot.js';
import { Transport, type TransportOptions } from './transport.js';
import type {
  AttributePatch,
  Attributes,
  DriveFile,
  Folder,
  Item,
  Ref,
  Schemas,
  Token,
  Written,
} from './types.js';
import { cancelUpload, read, stream, update, upload, uploadMany } from './upload.js';

/** The arguments of a free function after its connection. */
type After<F> = F extends (connection: never, ...rest: infer Rest) => unknown ? Rest : never;

/** The result of a write to an item, which is of the same kind. */
type Updated<T> = T extends string
  ? Written<DriveFile> | Written<Folder>
  : 'version_id' extends keyof T
    ? Written<DriveFile>
    : 'parent_id' extends keyof T
      ? Written<Folder>
      : Written<DriveFile> | Written<Folder>;

const COPY_WAIT_MS = 3_600_000;

function targetOf(folder: Ref): Schemas['Target'] {
  const { shareId, folderId = 'root' } = split(folder);
  return { target_share_id: shareId, target_folder_id: folderId };
}

function connect(url: string | URL, token?: TokenProvider, options?: TransportOptions): Transport {
  if (token === undefined)
    throw new TypeError('the token is missing; pass a key, or a function that returns one');
  const transport = new Transport(url, token, options);
  if (transport.url.startsWith('http') || 'location' in globalThis) return transport;
  throw new TypeError("the server's address must start with https:// or http://");
}

/**
 * A client for one server and one identity. It holds no connection, so there is nothing to close.
 *
 * Methods take an id, or any object that has one. Where a share or folder is optional, the default
 * is the one that the token is limited to.
 */
export class Client extends SharingMethods {
  /** Every operation of the API, as in `await client.api.GET('/api/v1/users/me')`. */
  readonly api: Api;
  /** Yields the rows of any list, page after page, as in `paginate('/api/v1/shares', 'shares')`. */
  readonly paginate: Paginate;

  constructor(url: string | URL, token: TokenProvider, options?: TransportOptions);
  constructor(transport: Transport);
  constructor(to: string | URL | Transport, token?: TokenProvider, options?: TransportOptions) {
    super(to instanceof Transport ? to : connect(to, token, options));
    this.api = createApi(this.transport);
    this.paginate = createPaginate(this.transport);
  }

  /** Returns a client with the same token and other options, such as a `signal` for its calls. */
  with(options: TransportOptions): Client {
    return new Client(this.transport.with(options));
  }

  /** Returns the current token, for example to hand one from `actFor` or `narrow` to a page. */
  async token(): Promise<Token> {
    const token = await abortable(this.transport.token(), this.transport.options.signal);
    if (!token) throw new TypeError('this client has no token');
    return { ...token };
  }

  /**
   * Returns a client for the user with this id or e-mail address, limited as by `narrow`. This
   * client needs a service account's key with the scope `users:act`.
   */
  async actFor(user: Ref, ...limit: [] | [resource: Ref, limits?: TokenLimits]): Promise<Client> {
    const [resource, limits] = limit.length === 0 ? ['all'] : limit;
    return new Client(await exchange(this.transport, idOf(user), resource, limits));
  }

  /**
   * Returns a client that is limited to a share, folder or file, and renews its own tokens. With
   * `'all'`, it reaches the same items as this client.
   */
  async narrow(resource: Ref, limits?: TokenLimits): Promise<Client> {
    return new Client(await exchange(this.transport, undefined, resource, limits));
  }

  /** Returns a file's current metadata. */
  async file(file: Ref): Promise<DriveFile> {
    return this.request('GET', route`/files/${file}`);
  }

  /** Returns a folder's current metadata. */
  async folder(folder: Ref): Promise<Folder> {
    return this.request('GET', route`/folders/${folder}`);
  }

  /** Looks up a path. With a token for one folder, it starts with that folder's name. */
  async find(path: string, share?: Ref): Promise<Item> {
    return this.request('GET', route`/shares/${await this.#shareOf(share)}/items`, null, { path });
  }

  /** Yields the items in a folder or in the root of a share. */
  async *children(folder?: Ref): AsyncGenerator<Item, void> {
    const { shareId, folderId } = split(await orDefault(this.transport, folder));
    yield* children(this.transport, shareId, folderId);
  }

  /** Yields everything below a folder or in a share, parents first. */
  async *walk(folder?: Ref): AsyncGenerator<Item, void> {
    const root = await orDefault(this.transport, folder);
    const { folderId } = split(root);
    yield* snapshot(this.transport, await this.#shareOf(root), folderId);
  }

  /** Creates a folder, or throws `NameConflictError`. */
  async createFolder(
    name: string,
    parent?: Ref,
    { attributes }: { attributes?: Attributes } = {},
  ): Promise<Written<Folder> & Pick<Folder, 'share_id'>> {
    const place = await orDefault(this.transport, parent);
    const fields = { name, parent_id: split(place).folderId, attributes };
    return inShare(this.transport, place, async (share_id) => ({
      share_id,
      ...(await this.request<Written<Folder>>('POST', '/folders', { ...fields, share_id })),
    }));
  }

  /** Renames a file or folder. */
  async rename<T extends Ref>(item: T, name: string): Promise<Updated<T>> {
    return this.request('PATCH', itemRoute(item), { name });
  }

  /** Moves a file or folder, which keeps its id. */
  async move<T extends Ref>(item: T, folder: Ref): Promise<Updated<T>> {
    return this.request('POST', `${itemRoute(item)}/move`, targetOf(folder));
  }

  /** Copies a file or folder on the server. A name that is taken throws `NameConflictError`. */
  async copy<T extends Ref>(
    item: T,
    folder: Ref,
    { name, ...rest }: { name?: string } = {},
  ): Promise<Updated<T>> {
    refuseUnknown(rest);
    const body = { ...targetOf(folder), name };
    // The server responds when the copy is complete.
    return this.transport.json('POST', `${itemRoute(item)}/copy`, { body, waitMs: COPY_WAIT_MS });
  }

  /** Moves a file or folder to the trash. */
  async delete(item: Ref): Promise<void> {
    await this.request('DELETE', itemRoute(item));
  }

  /** Returns a share's deleted items, most recent first, without the contents of folders. */
  async trash(share?: Ref): Promise<Schemas['TrashEntry'][]> {
    const query = { share_id: await this.#shareOf(share), limit: 1000 };
    return collect(this.transport, '/trash/items', 'items', query);
  }

  /** Returns an item from the trash to its path. If its name is taken, it gets a suffix. */
  async restore(item: Ref): Promise<Written<Item>> {
    const path = route`/trash/${itemType(item)}/${item}/restore`;
    return this.transport.json('POST', path, { query: { with_folders: true } });
  }

  /** Permanently deletes an item that is in the trash. */
  async purge(item: Ref): Promise<void> {
    await this.request('DELETE', route`/trash/${itemType(item)}/${item}`);
  }

  /** Returns a file's versions, newest first. */
  async versions(file: Ref): Promise<Schemas['Version'][]> {
    return collect(this.transport, route`/files/${file}/versions`, 'versions');
  }

  /** Adds a version with the content of the one with this number. */
  async restoreVersion(file: Ref, version: number): Promise<Written<DriveFile>> {
    return this.request('POST', route`/files/${file}/versions/${version}/restore`);
  }

  /** Deletes the version with this number, which must not be the current one. */
  async deleteVersion(file: Ref, version: number): Promise<void> {
    await this.request('DELETE', route`/files/${file}/versions/${version}`);
  }

  /** Merges attributes into those of an item, and returns the result. `null` removes a key. */
  async setAttributes(item: Ref, attributes: AttributePatch): Promise<Attributes> {
    type Merged = Partial<Schemas['ItemAttributes']>;
    const path = `${itemRoute(item)}/attributes`;
    return (await this.request<Merged>('PATCH', path, { attributes })).attributes ?? {};
  }

  /** Creates a file of any size. It never replaces one. */
  upload(...args: After<typeof upload>): ReturnType<typeof upload> {
    return upload(this.transport, ...args);
  }

  /** Stores many files, small ones in batches, and creates their folders. */
  uploadMany(...args: After<typeof uploadMany>): ReturnType<typeof uploadMany> {
    return uploadMany(this.transport, ...args);
  }

  /** Adds a version, sending only what differs. An old `file` gets `VersionConflictError`. */
  update(...args: After<typeof update>): ReturnType<typeof update> {
    return update(this.transport, ...args);
  }

  /** Returns the unfinished uploads that this token can see. They count toward the quota. */
  async openUploads(): Promise<Schemas['OpenUpload'][]> {
    return collect(this.transport, '/users/me/uploads', 'uploads');
  }

  /** Ends an unfinished upload, and frees its part of the quota. */
  async cancelUpload(upload: string | { session_id: string }): Promise<void> {
    await cancelUpload(this.transport, typeof upload === 'string' ? upload : upload.session_id);
  }

  /** Returns the verified content of a version, by default the current one. */
  read(...args: After<typeof read>): ReturnType<typeof read> {
    return read(this.transport, ...args);
  }

  /** Yields verified pieces of one version, even if the file changes meanwhile. */
  stream(...args: After<typeof stream>): ReturnType<typeof stream> {
    return stream(this.transport, ...args);
  }

  /** Returns the extracted text of a version, by default the current one, with all its pages. */
  async text(file: Ref, options: { version?: number } = {}): Promise<Schemas['FileText']> {
    const get = (version?: number, page?: number) =>
      this.request<Schemas['FileText']>('GET', route`/files/${file}/text`, null, { version, page });
    const text = await get(options.version);
    while (text.next_page) {
      const { pages, next_page } = await get(text.version_number, text.next_page);
      text.pages.push(...pages);
      text.next_page = next_page;
    }
    return text;
  }

  /** Returns the changes of one share, or of everything that the caller can read. */
  changes(share?: Ref, options?: FeedOptions): Promise<ChangeFeed> {
    return ChangeFeed.open(this.transport, share, options);
  }

  /** Finds files and folders by keyword and, if the tenant has a model, by meaning. */
  search(query: string, options?: SearchOptions): Promise<Schemas['SearchResults']> {
    return search(this.transport, query, options);
  }

  /** Returns the best passages that fit `maxTokens`, each with its citation, in `context`. */
  passages(query: string, options?: PassageOptions): Promise<Schemas['SearchContext']> {
    return passages(this.transport, query, options);
  }

  async #shareOf(container: Ref | undefined): Promise<string> {
    return currentShare(this.transport, await orDefault(this.transport, container));
  }
}
