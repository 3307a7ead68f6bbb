// Lists a local folder for an upload.
import { isUtf8 } from 'node:buffer';
import { type BigIntStats, lstatSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';

import { localError } from '../errors.js';
import type { DriveFile, Written } from '../types.js';
import type { Source } from '../upload/source.js';
import { below, type FolderOptions, type Outcome } from './outcome.js';
import { sourceOf, strictStampOf } from './sources.js';
import { giveWay } from './turns.js';

/** Partial downloads, and the trash and the filters of a synced folder. */
const OWN_NAME = /^\.scaidrive-(.*\.part$|trash$|filters\.)/;
/** The names that desktops, NFS and FUSE give to what the user has deleted. */
const DELETED_NAME = /^(\.Trash(es|-.*)?|\$RECYCLE\.BIN|\.(nfs|fuse_hidden)[\da-fA-F]{8,})$/;

export interface LocalItem {
  name: string;
  /** Below the uploaded folder. */
  path: string;
  /** Absent for a folder. */
  source?: Source;
}

/** Returns the files and folders that are directly in `root`/`folder`, and records the rest. */
export async function listLocal(
  root: string,
  folder: string,
  outcome: Outcome<Written<DriveFile>>,
  exclude: FolderOptions['exclude'],
): Promise<LocalItem[]> {
  const inspect = (bytes: Buffer): LocalItem | undefined => {
    const name = bytes.toString();
    const path = below(folder, name);
    const localPath = join(root, path);
    const isValid = isUtf8(bytes);
    const exact = isValid
      ? localPath
      : Buffer.concat([Buffer.from(join(root, folder, '/')), bytes]);
    let status: BigIntStats;
    try {
      status = lstatSync(exact, { bigint: true });
    } catch (error) {
      return void outcome.fail(path, error);
    }
    if (exclude?.(path, status.isDirectory() ? 'folder' : 'file')) return;
    if (OWN_NAME.test(name)) outcome.skipped.set(path, 'it belongs to ScaiDrive');
    else if (DELETED_NAME.test(name)) outcome.skipped.set(path, 'it holds deleted content');
    else if (status.isSymbolicLink()) outcome.skipped.set(path, 'it is a symbolic link');
    else if (!status.isFile() && !status.isDirectory())
      outcome.skipped.set(path, 'it is a special file');
    else if (!isValid) outcome.fail(path, localError('VALIDATION', 'The name is not UTF-8.'));
    else if (status.isDirectory()) return { name, path };
    else return { name, path, source: sourceOf(localPath, status, strictStampOf) };
  };
  const names = await readdir(join(root, folder), 'buffer').catch((error: unknown) => {
    if (!folder) throw error;
    outcome.fail(folder, error);
    return [];
  });
  const items: LocalItem[] = [];
  for (const name of names) {
    await giveWay();
    const item = inspect(name);
    if (item) items.push(item);
  }
  return items;
}
