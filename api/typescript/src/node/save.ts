// Downloads to disk that reuse the chunks of the file that they replace.
import { createHash } from 'node:crypto';
import { realpath, stat } from 'node:fs/promises';
import { dirname } from 'node:path';

import { RemoteVersion } from '../download.js';
import { IntegrityError } from '../errors.js';
import { acceptOnly } from '../options.js';
import { route } from '../places.js';
import { type Connection, type Transport, transportOf } from '../transport.js';
import type { DriveFile, Ref, Schemas } from '../types.js';
import { readGroups } from '../upload/chunker.js';
import { reporter, type TransferOptions } from '../upload/options.js';
import {
  type Destination,
  ignoreAbsent,
  overwrittenError,
  replaceFile,
  statusOf,
  syncFolder,
  writeAt,
} from './replace.js';
import { absolute, fileSource } from './sources.js';

type Chunk = Schemas['ManifestChunk'];

/** Adjacent chunks are written together up to this size. */
const WRITE_BYTES = 2 << 20;

export interface DownloadOptions extends TransferOptions {
  /** With `false`, files get the time of the download instead of the server's date. */
  keepDates?: boolean;
}

export function hashOf(pieces: Uint8Array[]): string {
  return pieces.reduce((hash, piece) => hash.update(piece), createHash('sha256')).digest('hex');
}

/** Returns the date that the uploader gave, or else the server's own. */
export function dateOf(file: DriveFile, { keepDates = true }: DownloadOptions): number | undefined {
  return keepDates ? Date.parse(file.client_modified_at ?? file.modified_at) : undefined;
}

/**
 * Replaces `path` with the current version of a file, and fetches only the chunks that it lacks.
 * The local file gets the version's date. Returns that version, to pass to `update` after an edit.
 *
 * The replacement is atomic, and does not happen if another program writes to `path` meanwhile. It
 * keeps the mode, owner and group. Node.js cannot read access control lists, so those are not kept.
 */
export async function download(
  connection: Connection,
  file: Ref,
  path: string | URL,
  options: DownloadOptions = {},
): Promise<DriveFile> {
  acceptOnly(options, 'onProgress', 'keepDates');
  const transport = transportOf(connection).with({ signal: options.signal });
  const fileRoute = route`/files/${file}`;
  const named = absolute(path);
  const target = (await realpath(named).catch(ignoreAbsent)) ?? named;
  const before = statusOf(target);
  if (before && !before.isFile())
    throw new TypeError(`${target} is not a regular file; pass the path of the file to write`);
  // This error names the missing directory. A later one would name the temporary file.
  await stat(dirname(target));
  const current = await transport.json<DriveFile>('GET', fileRoute);
  const remote = await RemoteVersion.open(transport, file, current.version);
  const executable = before ? undefined : current.executable;
  const destination = { path: target, before, modifiedMs: dateOf(current, options), executable };
  await saveVersion(transport, remote, destination, reporter(remote.manifest.size, options));
  await syncFolder(dirname(target));
  return current;
}

/** Writes a version to its destination. `report` receives the bytes that are done. */
export function saveVersion(
  transport: Transport,
  remote: RemoteVersion,
  destination: Destination,
  report: (done: number) => void,
): Promise<void> {
  return replaceFile(destination, async (fd) => {
    const writer = new ChunkWriter(fd, report);
    let missing = remote.manifest.chunks;
    report(0);
    if (destination.before?.size)
      missing = await copyLocal(destination.path, missing, writer, transport.options.signal);
    for await (const [chunk, pieces] of remote.fetch(missing, hashOf))
      await writer.add(chunk, pieces);
    await writer.flush();
  });
}

class ChunkWriter {
  #pieces: Uint8Array[] = [];
  /** The offsets of the pieces that wait. */
  #start = 0;
  #end = 0;
  #done = 0;

  constructor(
    private readonly fd: number,
    private readonly report: (done: number) => void,
  ) {}

  async add({ offset, size }: Chunk, pieces: Uint8Array[]): Promise<void> {
    if (offset !== this.#end || this.#end - this.#start >= WRITE_BYTES) {
      await this.flush();
      this.#start = offset;
    }
    this.#pieces.push(...pieces);
    this.#end = offset + size;
    this.report((this.#done += size));
  }

  flush(): Promise<void> {
    return writeAt(this.fd, this.#pieces.splice(0), this.#start);
  }
}

/** Copies the chunks that the local file has, and returns the others. */
async function copyLocal(path: string, chunks: Chunk[], writer: ChunkWriter, signal?: AbortSignal) {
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
      if (bytes && hashOf([bytes]) === chunk.sha256) await writer.add(chunk, [bytes]);
      else missing.push(chunk);
    }
  } catch (error) {
    throw error instanceof IntegrityError ? overwrittenError(path) : error;
  }
  return missing;
}
