// The local folders of a download: safe names for the server's items, and durable entries.
import { utimesSync } from 'node:fs';
import { lstat, mkdir, readFile, realpath, rm, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

import { localError } from '../errors.js';
import { broadKey, clashes } from '../names.js';
import { Pool } from '../pool.js';
import { byParent } from '../snapshot.js';
import type { DriveFile, Item } from '../types.js';
import { below, type FolderOptions, type Outcome } from './outcome.js';
import { ignoreAbsent, partialName, secondsOf, syncFolder, wherePossible } from './replace.js';

const SYNCS_MAX = 16;
const WINDOWS_DEVICE = /^(con|prn|aux|nul|conin\$|conout\$|clock\$|(com|lpt)[\d¹²³]) *(\.|$)/i;

/** A file of the server, and its place on the disk. */
export interface Placed {
  file: DriveFile;
  /** Below the downloaded folder. */
  path: string;
  localPath: string;
  isInNewFolder: boolean;
}

/** Returns whether a name stands for one entry of its folder, and so cannot lead out of it. */
export function isSafeName(name: string, platform = process.platform): boolean {
  if (/^\.{0,2}$|[/\0]/.test(name)) return false;
  return platform !== 'win32' || !(/[\\:*?"<>|]|[. ]$/.test(name) || WINDOWS_DEVICE.test(name));
}

/** Creates a folder, and returns whether it is new. */
async function makeFolder(path: string): Promise<boolean> {
  try {
    await mkdir(path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    if ((await lstat(path)).isDirectory()) return false;
    throw localError('NAME_CONFLICT', 'A local link or file has this name.');
  }
}

/** Returns the groups of items that this disk takes for one. It tries names that are alike. */
async function clashesIn(folder: string, items: Item[]): Promise<Item[][]> {
  const alike = clashes(items, ({ name }) => broadKey(name)).flat();
  if (alike.length === 0) return [];
  const trial = join(folder, partialName());
  await mkdir(trial);
  try {
    // Each name gets the id of the first item that could create it.
    const holders = new Map<Item, string>();
    for (const item of alike) {
      const path = join(trial, item.name);
      await writeFile(path, item.id, { flag: 'wx' }).catch(() => {});
      // A name that the disk refuses fails later, with its own error.
      holders.set(item, (await readFile(path, 'utf8').catch(() => '')) || item.id);
    }
    return clashes(alike, (item) => holders.get(item) ?? '');
  } finally {
    await rm(trial, { recursive: true, force: true });
  }
}

export class LocalTree {
  /** The folders that this download has created, with the date of their newest file. */
  readonly #created = new Map<string, number | undefined>();
  /** The folders that have new entries. */
  readonly #changed = new Set<string>();

  constructor(
    private readonly root: string,
    private readonly outcome: Outcome<DriveFile>,
    private readonly exclude: FolderOptions['exclude'],
    private readonly signal: AbortSignal | undefined,
  ) {}

  /** Creates the folders, and returns the places of the files. Nothing is below a failed folder. */
  async create(items: Item[], rootId: string | undefined): Promise<Placed[]> {
    await this.#createRoot();
    const children = byParent(items);
    const listed = new Set([rootId, ...items.map(({ id }) => id)]);
    for (const [parent, siblings] of children) {
      if (listed.has(parent)) continue;
      for (const { id, path } of siblings) {
        const cause = `It is in a folder that you may not read. Download ${id} by itself.`;
        this.outcome.fail(path, localError('PERMISSION_DENIED', cause));
      }
    }
    const files: Placed[] = [];
    const folders = [{ id: rootId, path: '', localPath: this.root }];
    for (const parent of folders) {
      this.signal?.throwIfAborted();
      const isInNewFolder = this.#created.has(parent.localPath);
      const siblings = children.get(parent.id) ?? [];
      children.delete(parent.id);
      for (const item of await this.#accept(siblings, parent.path, parent.localPath)) {
        const path = below(parent.path, item.name);
        const localPath = join(parent.localPath, item.name);
        if (item.type === 'file') files.push({ file: item, path, localPath, isInNewFolder });
        else if (await this.#createFolder(path, localPath))
          folders.push({ id: item.id, path, localPath });
      }
    }
    return files;
  }

  /** Refuses a name such as `REPORT~1.TXT`, which Windows resolves to another item. */
  async requireOwnName(path: string): Promise<void> {
    if (process.platform !== 'win32' || !/~\d/.test(basename(path))) return;
    if (broadKey(basename(await realpath(path))) !== broadKey(basename(path)))
      throw localError('NAME_CONFLICT', 'This is the short name of another local item.');
  }

  recordWrite(folder: string, modifiedMs: number | undefined): void {
    this.#changed.add(folder);
    if (modifiedMs === undefined) return;
    for (let above = folder; this.#created.has(above); above = dirname(above)) {
      if ((this.#created.get(above) ?? -Infinity) >= modifiedMs) return;
      this.#created.set(above, modifiedMs);
    }
  }

  /** Gives each new folder the date of its newest file, and makes all new entries durable. */
  async finish(): Promise<void> {
    const pool = new Pool(SYNCS_MAX);
    for (const folder of this.#changed) {
      await pool.add(async () => {
        const date = this.#created.get(folder);
        if (date !== undefined)
          wherePossible(() => utimesSync(folder, new Date(), secondsOf(date)));
        await syncFolder(folder);
      });
    }
    await pool.finish();
  }

  async #createRoot(): Promise<void> {
    const status = await stat(this.root).catch(ignoreAbsent);
    if (status?.isDirectory()) return;
    if (status) throw new TypeError(`${this.root} is not a folder; pass the folder to write into`);
    const missing = [this.root];
    for (let above = dirname(this.root); above !== missing[0]; above = dirname(above)) {
      if (await stat(above).catch(ignoreAbsent)) break;
      missing.unshift(above);
    }
    await mkdir(this.root, { recursive: true });
    for (const folder of missing) this.#changed.add(dirname(folder));
    this.#created.set(this.root, undefined);
  }

  /** Returns the items of one folder that are wanted, and can have their names on this disk. */
  async #accept(siblings: Item[], path: string, localPath: string): Promise<Item[]> {
    const pathOf = (item: Item) => below(path, item.name);
    const accepted = new Set<Item>();
    for (const item of siblings) {
      if (this.exclude?.(pathOf(item), item.type)) continue;
      if (isSafeName(item.name)) accepted.add(item);
      else this.outcome.fail(pathOf(item), localError('VALIDATION', 'The name is invalid here.'));
    }
    try {
      for (const group of await clashesIn(localPath, [...accepted])) {
        this.outcome.failClash(group.map(pathOf), 'on this disk');
        for (const item of group) accepted.delete(item);
      }
    } catch (error) {
      // The folder takes no new entries.
      for (const item of accepted) this.outcome.fail(pathOf(item), error);
      return [];
    }
    return [...accepted];
  }

  async #createFolder(path: string, localPath: string): Promise<boolean> {
    try {
      if (await makeFolder(localPath)) {
        this.#created.set(localPath, undefined);
        this.#changed.add(dirname(localPath));
      } else await this.requireOwnName(localPath);
      return true;
    } catch (error) {
      this.outcome.fail(path, error);
      return false;
    }
  }
}
