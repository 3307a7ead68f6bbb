// Downloads to disk that reuse the chunks of the file that they replace.
import type { BigIntStats } from 'node:fs';
import { type FileHandle, open, realpath, rename, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

import { RemoteVersion } from '../download.js';
import { IntegrityError } from '../errors.js';
import { acceptOnly } from '../options.js';
import { route } from '../places.js';
import { type Connection, randomId, transportOf } from '../transport.js';
import type { DriveFile, Ref, Schemas } from '../types.js';
import { readGroups } from '../upload/chunker.js';
import { reporter, type TransferOptions } from '../upload/options.js';
import { sha256 } from '../upload/sha256.js';
import { fileSource, stampOf } from './sources.js';

type Chunk = Schemas['ManifestChunk'];
type Write = (chunk: Chunk, bytes: Uint8Array) => Promise<void>;

function ignoreAbsent(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'ENOENT') return undefined;
  throw error;
}

const statusOf = (path: string) => stat(path, { bigint: true }).catch(ignoreAbsent);

function overwrittenError(path: string): IntegrityError {
  return new IntegrityError(`${path} changed during the download, and was not replaced.`);
}

/**
 * Replaces `path` with the current version of a file, and fetches only the chunks that it lacks.
 * Returns the version that was written, to pass to `update` after an edit.
 *
 * The replacement is atomic, and does not happen if another program writes to `path` meanwhile. It
 * keeps the mode, owner and group. Node.js cannot read access control lists, so those are not kept.
 */
export async function download(
  connection: Connection,
  file: Ref,
  path: string | URL,
  options: TransferOptions = {},
): Promise<DriveFile> {
  acceptOnly(options, 'onProgress');
  const transport = transportOf(connection).with({ signal: options.signal });
  const named = path instanceof URL ? fileURLToPath(path) : resolve(path);
  const target = (await realpath(named).catch(ignoreAbsent)) ?? named;
  const before = await statusOf(target);
  if (before && !before.isFile())
    throw new TypeError(`${target} is not a regular file; pass the path of the file to write`);
  // This error names the missing directory. A later one would name the temporary file.
  await stat(dirname(target));
  const current = await transport.json<DriveFile>('GET', route`/files/${file}`);
  const remote = await RemoteVersion.open(transport, file, current.version);
  const partial = join(dirname(target), `.scaidrive-${randomId()}.part`);
  const handle = await open(partial, 'wx', before ? 0o600 : 0o666);
  try {
    const write = writerTo(handle, reporter(remote.manifest.size, options));
    let missing = remote.manifest.chunks;
    if (before) missing = await copyLocal(target, missing, write, transport.options.signal);
    for await (const [chunk, bytes] of remote.fetch(missing)) await write(chunk, bytes);
    if (before) await copyPermissions(before, handle);
    await handle.sync();
    await handle.close();
    const after = await statusOf(target);
    if ((after && stampOf(after)) !== (before && stampOf(before))) throw overwrittenError(target);
    await rename(partial, target);
    return current;
  } finally {
    await handle.close();
    await rm(partial, { force: true });
  }
}

function writerTo(handle: FileHandle, report: (done: number) => void): Write {
  let written = 0;
  report(0);
  return async ({ offset, size }, bytes) => {
    for (let done = 0; done < size;)
      done += (await handle.write(bytes, done, size - done, offset + done)).bytesWritten;
    report((written += size));
  };
}

/** Copies the chunks that the local file has, and returns the others. */
async function copyLocal(path: string, chunks: Chunk[], write: Write, signal?: AbortSignal) {
  const local = await fileSource(path);
  const offsets = new Map<string, number>();
  const missing: Chunk[] = [];
  try {
    let end = 0;
    for await (const group of readGroups(local, { signal })) {
      for (const { sha256: hash, size } of group) {
        offsets.set(hash, end);
        end += size;
      }
    }
    for (const chunk of chunks) {
      signal?.throwIfAborted();
      // A version with chunks of a fixed size can still match at the same offset.
      const offset = offsets.get(chunk.sha256) ?? chunk.offset;
      const bytes = offset + chunk.size <= local.size && (await local.read(offset, chunk.size));
      if (bytes && (await sha256(bytes)) === chunk.sha256) await write(chunk, bytes);
      else missing.push(chunk);
    }
  } catch (error) {
    throw error instanceof IntegrityError ? overwrittenError(path) : error;
  }
  return missing;
}

/** Where the group cannot be kept, the mode is narrowed so that no user gains access. */
async function copyPermissions(old: BigIntStats, handle: FileHandle): Promise<void> {
  if (process.platform === 'win32') return;
  await handle.chown(-1, Number(old.gid)).catch(() => {});
  const mode = Number(old.mode) & 0o777;
  const keepsGroup = (await handle.stat()).gid === Number(old.gid);
  // The old group's members would count as others.
  await handle.chmod(keepsGroup ? mode : mode & (0o700 | ((mode >> 3) & 0o007)));
  // Only root may give a file away.
  await handle.chown(Number(old.uid), -1).catch(() => {});
}
