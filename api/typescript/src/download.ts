// Downloads that verify each chunk, and continue after a broken connection.
import { BodyReader } from './body.js';
import { IntegrityError } from './errors.js';
import { acceptOnly } from './options.js';
import { idOf, route } from './places.js';
import { type Connection, type Transport, transportOf } from './transport.js';
import type { DriveFile, Ref, Schemas } from './types.js';
import { adjacentRuns } from './upload/chunker.js';
import { concat } from './upload/delta.js';
import { reporter, type TransferOptions } from './upload/options.js';
import { sha256 } from './upload/sha256.js';

type Chunk = Schemas['ManifestChunk'];
type Bytes = Uint8Array<ArrayBuffer>;

export interface ReadOptions extends TransferOptions {
  /** A version's number. The default is the current version. */
  version?: number;
}

export interface StreamOptions extends ReadOptions {
  /** The first byte: 0. */
  offset?: number;
  /** The most bytes to yield. The default is the rest of the file. */
  length?: number;
}

/** Returns the SHA-256 of content that is in pieces. */
export type Hasher = (pieces: Uint8Array[]) => string | Promise<string>;

/** The content of one version of a file. */
export class RemoteVersion {
  private constructor(
    private readonly transport: Transport,
    private readonly fileId: string,
    private readonly version: number,
    readonly manifest: Schemas['Manifest'],
  ) {}

  static async open(transport: Transport, file: Ref, number?: number): Promise<RemoteVersion> {
    const path = route`/files/${file}`;
    const version = number ?? (await transport.json<DriveFile>('GET', path)).version;
    const manifest = await transport.json<Schemas['Manifest']>('GET', `${path}/manifest`, {
      query: { version },
    });
    return new RemoteVersion(transport, idOf(file), version, manifest);
  }

  /** Yields chunks with their verified bytes, in pieces. Adjacent ones share a request. */
  async *fetch(chunks: Chunk[], hash: Hasher): AsyncGenerator<[Chunk, Uint8Array[]], void> {
    for (const run of adjacentRuns(chunks)) {
      for (let next = 0, failures = 0; next < run.length;) {
        const start = (run[next] as Chunk).offset;
        const response = await this.#request(start, run.at(-1) as Chunk);
        const body = new BodyReader(response);
        try {
          // A proxy may ignore the range.
          if (response.status !== 206) await body.skip(start);
          for (; next < run.length; next++) {
            const chunk = run[next] as Chunk;
            yield [chunk, await this.#verified(chunk, body, hash)];
            failures = 0;
          }
        } catch (error) {
          await this.transport.pause(++failures, error);
        } finally {
          await body.close();
        }
      }
    }
  }

  /** Like `fetch`, but yields each chunk as one array. */
  async *fetchJoined(chunks: Chunk[]): AsyncGenerator<[Chunk, Bytes], void> {
    let joined: Bytes = new Uint8Array();
    const hash = (pieces: Uint8Array[]) => sha256((joined = concat(pieces)));
    for await (const [chunk] of this.fetch(chunks, hash)) yield [chunk, joined];
  }

  #request(start: number, last: Chunk): Promise<Response> {
    return this.transport.send('GET', route`/files/${this.fileId}/content`, {
      query: { version: this.version },
      headers: { Range: `bytes=${start}-${last.offset + last.size - 1}` },
      cache: 'no-store',
      stream: true,
    });
  }

  async #verified(chunk: Chunk, body: BodyReader, hash: Hasher): Promise<Uint8Array[]> {
    this.transport.options.signal?.throwIfAborted();
    const pieces = await body.take(chunk.size);
    if ((await hash(pieces)) === chunk.sha256) return pieces;
    const place = `${this.fileId} at offset ${chunk.offset}`;
    throw new IntegrityError(`The bytes of ${place} arrived corrupt.`);
  }
}

/** Returns the verified content of a version. */
export async function read(
  connection: Connection,
  file: Ref,
  options: ReadOptions = {},
): Promise<Bytes> {
  acceptOnly(options, 'onProgress', 'version');
  const transport = transportOf(connection).with({ signal: options.signal });
  const remote = await RemoteVersion.open(transport, file, options.version);
  const content = new Uint8Array(remote.manifest.size);
  const report = reporter(content.length, options);
  report(0);
  for await (const [{ offset, size }, bytes] of remote.fetchJoined(remote.manifest.chunks)) {
    content.set(bytes, offset);
    report(offset + size);
  }
  return content;
}

/** Yields verified pieces of one version, even if the file changes meanwhile. */
export async function* stream(
  connection: Connection,
  file: Ref,
  options: StreamOptions = {},
): AsyncGenerator<Bytes, void> {
  acceptOnly(options, 'onProgress', 'version', 'offset', 'length');
  const { offset: start = 0, length = Number.MAX_SAFE_INTEGER } = options;
  if (![start, length].every((number) => Number.isSafeInteger(number) && number >= 0))
    throw new RangeError('`offset` and `length` must be integers that are not negative');
  const transport = transportOf(connection).with({ signal: options.signal });
  const remote = await RemoteVersion.open(transport, file, options.version);
  const end = Math.min(start + length, remote.manifest.size);
  const report = reporter(Math.max(end - start, 0), options);
  const chunks = remote.manifest.chunks.filter(
    ({ offset, size }) => Math.max(offset, start) < Math.min(offset + size, end),
  );
  report(0);
  for await (const [{ offset, size }, bytes] of remote.fetchJoined(chunks)) {
    report(Math.min(offset + size, end) - start);
    yield bytes.subarray(Math.max(start - offset, 0), end - offset);
  }
}
