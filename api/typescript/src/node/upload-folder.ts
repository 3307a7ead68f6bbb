// Uploads of a local folder with everything below it.
import { stat } from 'node:fs/promises';

import { collect } from '../listings.js';
import { clashes, portableKey } from '../names.js';
import { acceptOnly } from '../options.js';
import { route } from '../places.js';
import { byParent, wholeSnapshot } from '../snapshot.js';
import { type Connection, type Transport, transportOf } from '../transport.js';
import type { DriveFile, Item, Ref, Schemas, Share, Written } from '../types.js';
import {
  affectsAll,
  Batch,
  destinationOf,
  type EmptyFolder,
  isSmall,
  type Upload,
} from '../upload/many.js';
import { Tally } from '../upload/options.js';
import { hasContent, type Source } from '../upload/source.js';
import { ignoreHidden } from '../upload/tree.js';
import { type FolderOptions, type FolderResult, Outcome } from './outcome.js';
import { hashOf } from './save.js';
import { listLocal } from './scan.js';
import { absolute } from './sources.js';

export interface UploadFolderOptions extends FolderOptions {
  /** With `false`, a file that the server has with other content fails, and gets no version. */
  overwrite?: boolean;
}

type Policy = Schemas['NamePolicyName'];

interface Planned extends Upload {
  content: Source;
  /** The server's file of this name. */
  existing: DriveFile | undefined;
}

/**
 * Copies everything in the local folder `path` into a folder or share, by default the one that the
 * token is limited to. It keeps dates, empty folders and the executable bit, and verifies content.
 *
 * A file that differs from the server's gets a new version. Nothing is deleted, and symbolic links
 * are skipped. If single items fail, it stores the others and then throws `BatchError`. A repeated
 * call sends only what is still missing.
 */
export async function uploadFolder(
  connection: Connection,
  path: string | URL,
  folder?: Ref,
  options: UploadFolderOptions = {},
): Promise<FolderResult<Written<DriveFile>>> {
  acceptOnly(options, 'onProgress', 'exclude', 'overwrite');
  const transport = transportOf(connection).with({ signal: options.signal });
  const root = absolute(path);
  if (!(await stat(root)).isDirectory())
    throw new TypeError(`${root} is not a folder; for a file, use \`upload\` with \`fileSource\``);
  const { shareId, folderId } = await destinationOf(transport, folder);
  return new FolderUpload(transport, shareId, folderId, options).run(root);
}

/** A caller who can read only a folder of the share learns the policy from that folder. */
async function namePolicy(transport: Transport, shareId: string): Promise<Policy> {
  const share = await transport.json<Share>('GET', route`/shares/${shareId}`).catch(ignoreHidden);
  if (share) return share.settings.name_policy;
  const shared = collect<Schemas['SharedItem']>(transport, '/users/me/shared-items', 'items');
  const item = (await shared.catch(ignoreHidden))?.find(({ share_id }) => share_id === shareId);
  return item?.name_policy ?? 'portable';
}

class FolderUpload {
  readonly #outcome = new Outcome<Written<DriveFile>>();
  readonly #tally: Tally;
  readonly #files: Planned[] = [];
  readonly #emptyFolders: EmptyFolder[] = [];
  /** Whether the tenant may have lost content, which an upload repairs. */
  #mayBeLost = true;

  constructor(
    private readonly transport: Transport,
    private readonly shareId: string,
    private readonly folderId: string | undefined,
    private readonly options: UploadFolderOptions,
  ) {
    this.#tally = new Tally(options);
  }

  async run(root: string): Promise<FolderResult<Written<DriveFile>>> {
    const { transport, shareId, folderId } = this;
    const [policy, items = []] = await Promise.all([
      namePolicy(transport, shareId),
      wholeSnapshot(transport, shareId, folderId).catch(ignoreHidden),
    ]);
    await this.#plan(root, byParent(items), policy);
    for (const { content } of this.#files) this.#tally.total += content.size;
    this.#tally.add(0);
    const batch = new Batch(transport, shareId, folderId, this.#tally);
    const { files, errors } = await batch.run(this.#uploads());
    for (const [path, file] of files) this.#outcome.files.set(path, file);
    for (const [path, error] of errors) this.#outcome.fail(path.replace(/\/$/, ''), error);
    return this.#outcome.finish();
  }

  async #plan(
    root: string,
    children: Map<string | undefined, Item[]>,
    policy: Policy,
  ): Promise<void> {
    const outcome = this.#outcome;
    const keyOf = ({ name }: { name: string }) => (policy === 'any' ? name : portableKey(name));
    const folders = [{ path: '', isNew: false, remote: children.get(this.folderId) ?? [] }];
    for (const { path: folder, isNew, remote } of folders) {
      this.transport.options.signal?.throwIfAborted();
      const local = new Set(await listLocal(root, folder, outcome, this.options.exclude));
      for (const group of clashes(local, keyOf)) {
        const paths = group.map(({ path }) => path);
        outcome.failClash(paths, 'in the share');
        for (const item of group) local.delete(item);
      }
      if (isNew && local.size === 0 && !outcome.errors.has(folder))
        this.#emptyFolders.push({ path: `${folder}/` });
      const byKey = new Map(remote.map((item) => [keyOf(item), item]));
      for (const item of local) {
        const { path, source: content } = item;
        const found = byKey.get(keyOf(item));
        if (content) {
          const existing = found?.type === 'file' ? found : undefined;
          this.#files.push({ path, content, existing });
        } else if (found?.type === 'folder')
          folders.push({ path, isNew: false, remote: children.get(found.id) ?? [] });
        else folders.push({ path, isNew: true, remote: [] });
      }
    }
  }

  /**
   * Yields what the server lacks. Small files come last: a caller without `READ` cannot learn the
   * ids of the folders that a batch creates, and the other uploads need those.
   */
  async *#uploads(): AsyncGenerator<Upload | EmptyFolder, void> {
    const { overwrite = true } = this.options;
    yield* this.#emptyFolders;
    for (const wantsSmall of [false, true]) {
      for (const { existing, ...upload } of this.#files) {
        const replaces = overwrite ? existing : undefined;
        if (isSmall(upload.content.size, replaces) !== wantsSmall) continue;
        if (existing && (await this.#isStored(upload.content, existing))) {
          this.#outcome.files.set(upload.path, existing);
          this.#tally.add(existing.size);
        } else yield { ...upload, replaces };
      }
    }
  }

  /** A file that cannot be compared counts as different, so that its upload reports the cause. */
  async #isStored(source: Source, file: DriveFile): Promise<boolean> {
    const { size, modifiedAt, executable = file.executable } = source;
    const { signal } = this.transport.options;
    signal?.throwIfAborted();
    if (size !== file.size || executable !== file.executable) return false;
    if (modifiedAt?.getTime() !== Date.parse(file.client_modified_at ?? '')) return false;
    try {
      if (!this.#mayBeLost && file.checksum_status === 'verified' && isSmall(size))
        return hashOf([await source.read(0, size)]) === file.checksum_sha256;
      const path = route`/files/${file}/manifest`;
      const manifest = await this.transport.json<Schemas['Manifest']>('GET', path);
      this.#mayBeLost = manifest.is_lost != null;
      if (manifest.is_lost || manifest.version_id !== file.version_id) return false;
      return await hasContent(source, manifest.chunks, signal);
    } catch (error) {
      signal?.throwIfAborted();
      if (affectsAll(error)) throw error;
      return false;
    }
  }
}
