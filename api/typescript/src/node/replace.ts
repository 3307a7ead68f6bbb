// Puts content in the place of a local file: atomically, durably, and only if no other program has
// written to that file meanwhile.
import {
  type BigIntStats,
  closeSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsync,
  futimesSync,
  lstatSync,
  openSync,
  renameSync,
  rmSync,
  writev,
  writevSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';

import { IntegrityError } from '../errors.js';
import { randomId } from '../transport.js';
import { stampOf, SYNC_BYTES_MAX } from './sources.js';
import { giveWay } from './turns.js';

const fsyncAsync = promisify(fsync);
const writevAsync = promisify(writev);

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
function ignoreUnsupported(error: NodeJS.ErrnoException): void {
  if (!['EPERM', 'EACCES', 'EINVAL', 'ENOSYS', 'ENOTSUP', 'EISDIR'].includes(error.code ?? ''))
    throw error;
}

/** Returns the result of a call, or `undefined` if it is not supported. */
export function wherePossible<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    return void ignoreUnsupported(error as NodeJS.ErrnoException);
  }
}

export const statusOf = (path: string) => lstatSync(path, { bigint: true, throwIfNoEntry: false });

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

export async function writeAt(fd: number, pieces: Uint8Array[], offset: number): Promise<void> {
  for (let rest = pieces, size; (size = rest.reduce((sum, { length }) => sum + length, 0)) > 0;) {
    let written =
      size <= SYNC_BYTES_MAX
        ? writevSync(fd, rest, offset)
        : (await writevAsync(fd, rest, offset)).bytesWritten;
    if (written === size) return;
    // After a short write, the next one reports the cause.
    offset += written;
    rest = rest.map((piece) => {
      const done = Math.min(written, piece.length);
      written -= done;
      return piece.subarray(done);
    });
  }
}

/** Calls `fill` with a temporary file, and renames that. `syncFolder` makes the name durable. */
export async function replaceFile(
  { path, before, modifiedMs, executable }: Destination,
  fill: (fd: number) => Promise<void>,
): Promise<void> {
  await giveWay();
  const partial = join(dirname(path), partialName());
  const fd = openSync(partial, 'wx', before ? 0o600 : executable ? 0o777 : 0o666);
  try {
    try {
      await fill(fd);
      if (modifiedMs !== undefined)
        wherePossible(() => futimesSync(fd, new Date(), secondsOf(modifiedMs)));
      if (before) copyPermissions(before, modeWith(before, executable), fd);
      await fsyncAsync(fd);
    } finally {
      closeSync(fd);
    }
    const after = statusOf(path);
    if ((after && stampOf(after)) !== (before && stampOf(before))) throw overwrittenError(path);
    renameSync(partial, path);
  } catch (error) {
    rmSync(partial, { force: true });
    throw error;
  }
}

/** Makes the names in a folder durable. */
export async function syncFolder(path: string): Promise<void> {
  const fd = wherePossible(() => openSync(path, 'r'));
  if (fd === undefined) return;
  await fsyncAsync(fd)
    .catch(ignoreUnsupported)
    .finally(() => closeSync(fd));
}

/** Where the group cannot be kept, the mode is narrowed so that no user gains access. */
function copyPermissions(old: BigIntStats, mode: number, fd: number): void {
  if (process.platform === 'win32') return;
  const changeOwner = (uid: number, gid: number) => {
    try {
      fchownSync(fd, uid, gid);
    } catch {
      // Only root may give a file away, or to a group that the caller is not in.
    }
  };
  changeOwner(-1, Number(old.gid));
  const keepsGroup = fstatSync(fd).gid === Number(old.gid);
  // The old group's members would count as others.
  fchmodSync(fd, keepsGroup ? mode : mode & (0o700 | ((mode >> 3) & 0o007)));
  changeOwner(Number(old.uid), -1);
}
