// Puts content in the place of a local file: atomically, durably, and only if no other program has
// written to that file meanwhile.
import type { BigIntStats } from 'node:fs';
import { type FileHandle, lstat, open, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { IntegrityError } from '../errors.js';
import { randomId } from '../transport.js';
import { stampOf } from './sources.js';

/** A path to write, and what the file there is to be like. */
export interface Destination {
  path: string;
  /** The file that is there now. */
  before: BigIntStats | undefined;
  /** Milliseconds since 1970. By default, the time of the write. */
  modifiedMs: number | undefined;
  /** By default, as the replaced file. */
  executable: boolean | undefined;
}

export function ignoreAbsent(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'ENOENT') return undefined;
  throw error;
}

/** Some file systems store no times or modes, or cannot sync a directory. */
export function ignoreUnsupported(error: NodeJS.ErrnoException): void {
  if (!['EPERM', 'EACCES', 'EINVAL', 'ENOSYS', 'ENOTSUP', 'EISDIR'].includes(error.code ?? ''))
    throw error;
}

export const statusOf = (path: string) => lstat(path, { bigint: true }).catch(ignoreAbsent);

export function overwrittenError(path: string): IntegrityError {
  return new IntegrityError(`${path} changed during the download, and was not replaced.`);
}

/** Returns a name that sync and `uploadFolder` leave out. */
export const partialName = () => `.scaidrive-${randomId()}.part`;

/**
 * Returns a time for `utimes`, which truncates to microseconds: the added half keeps .123 from
 * becoming .122999. It would take a negative number for the present, but not such a string.
 */
export const secondsOf = (ms: number) => String((ms + (ms < 0 ? 0 : 0.0005)) / 1000);

/** Lets those who can read a file execute it, or none. A mode that agrees is kept. */
export function modeWith(old: BigIntStats, executable: boolean | undefined): number {
  const mode = Number(old.mode) & 0o777;
  if (executable === undefined || executable === !!(mode & 0o100)) return mode;
  return executable ? mode | 0o100 | ((mode & 0o044) >> 2) : mode & 0o666;
}

export async function writeAt(handle: FileHandle, pieces: Uint8Array[], offset: number) {
  let written = pieces.length > 0 ? (await handle.writev(pieces, offset)).bytesWritten : 0;
  // After a short write, the next one reports the cause.
  for (const piece of pieces) {
    for (let done = Math.min(written, piece.length); done < piece.length;)
      done += (await handle.write(piece, done, piece.length - done, offset + done)).bytesWritten;
    written = Math.max(written - piece.length, 0);
    offset += piece.length;
  }
}

/** Calls `fill` with a temporary file, and renames that. `syncFolder` makes the name durable. */
export async function replaceFile(
  { path, before, modifiedMs, executable }: Destination,
  fill: (handle: FileHandle) => Promise<void>,
): Promise<void> {
  const partial = join(dirname(path), partialName());
  const handle = await open(partial, 'wx', before ? 0o600 : executable ? 0o777 : 0o666);
  try {
    await fill(handle);
    if (modifiedMs !== undefined)
      await handle.utimes(new Date(), secondsOf(modifiedMs)).catch(ignoreUnsupported);
    if (before) await copyPermissions(before, modeWith(before, executable), handle);
    await handle.sync();
    await handle.close();
    const after = await statusOf(path);
    if ((after && stampOf(after)) !== (before && stampOf(before))) throw overwrittenError(path);
    await rename(partial, path);
  } catch (error) {
    await handle.close();
    await rm(partial, { force: true });
    throw error;
  }
}

/** Makes the names in a folder durable. */
export async function syncFolder(path: string): Promise<void> {
  const handle = await open(path).catch(ignoreUnsupported);
  if (!handle) return;
  try {
    await handle.sync().catch(ignoreUnsupported);
  } finally {
    await handle.close();
  }
}

/** Where the group cannot be kept, the mode is narrowed so that no user gains access. */
async function copyPermissions(old: BigIntStats, mode: number, handle: FileHandle): Promise<void> {
  if (process.platform === 'win32') return;
  await handle.chown(-1, Number(old.gid)).catch(() => {});
  const keepsGroup = (await handle.stat()).gid === Number(old.gid);
  // The old group's members would count as others.
  await handle.chmod(keepsGroup ? mode : mode & (0o700 | ((mode >> 3) & 0o007)));
  // Only root may give a file away.
  await handle.chown(Number(old.uid), -1).catch(() => {});
}
