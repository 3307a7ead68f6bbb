// Sends the chunks that a session lacks, as deltas where that saves bytes.
import {
  ApiError,
  AuthenticationError,
  errorFromResult,
  RateLimitedError,
  UnavailableError,
} from '../errors.js';
import { defaultFetch, type Fetch } from '../fetch.js';
import { Pool } from '../pool.js';
import type { SendOptions, Transport } from '../transport.js';
import type { Schemas } from '../types.js';
import type { BaseVersion, Frame } from './base.js';
import { adjacentRuns, CHUNK_MIN } from './chunker.js';
import { concat, DeltaEncoder, pack } from './delta.js';
import { changedError, readInto, type Source } from './source.js';

/** Slices of a blob stay outside the page's memory. Other bodies are copied several times. */
const BLOB_REQUEST_BYTES = 16 << 20;
const REQUEST_BYTES = 4 << 20;
const HEADER_BYTES = 8;
/** Enough for a request of the smallest chunks. */
const HEADERS_BYTES = HEADER_BYTES * (REQUEST_BYTES / CHUNK_MIN + 1);
const REQUESTS_MAX = 4;
const SIGNED_BLOCKS_MAX = 8192;
/** A delta fails while the server cannot read the base version. Plain chunks do not. */
const DELTA_FAILURES_MAX = 3;

/** Returns whether the server refused this very request, so that another kind may succeed. */
export function isRefusal(error: unknown): error is ApiError {
  const general = [AuthenticationError, RateLimitedError, UnavailableError];
  return error instanceof ApiError && !general.some((kind) => error instanceof kind);
}

const sizeOf = (frames: Frame[]) => frames.reduce((sum, { size }) => sum + size, 0);

export class Sender {
  readonly #requests = new Pool(REQUESTS_MAX);
  readonly #transport: Transport;
  /** The memory of finished requests. Allocating it for each one keeps the collector busy. */
  readonly #spares: ArrayBufferLike[] = [];

  /** `onBytes` receives each change in the number of bytes sent. A retry makes it negative. */
  constructor(
    transport: Transport,
    private readonly path: string,
    private readonly source: Source,
    private readonly base: BaseVersion | undefined,
    private readonly onBytes: (bytes: number) => void,
  ) {
    const { fetch: send = defaultFetch } = transport.options;
    // Node.js copies each body for a redirect, unless that is an error. A session has none.
    const fetch: Fetch = (url, init) => send(url, { ...init, redirect: 'error' });
    this.#transport = transport.with({ fetch, signal: this.#requests.signal });
  }

  /** Starts to send the frames. It waits while too many requests are open. */
  async add(frames: Frame[]): Promise<void> {
    const limit = this.source.blob && !this.base ? BLOB_REQUEST_BYTES : REQUEST_BYTES;
    const batches: Frame[][] = [];
    let room = 0;
    for (const frame of frames) {
      if (frame.size > room) {
        batches.push([]);
        room = limit;
      }
      batches.at(-1)?.push(frame);
      room -= frame.size;
    }
    for (const batch of batches) await this.#requests.add(() => this.#send(batch));
    this.#requests.signal.throwIfAborted();
  }

  /** Waits until the server has all frames. */
  finish(): Promise<void> {
    return this.#requests.finish();
  }

  /** Ends the open requests. */
  stop(): void {
    void this.#requests.stop();
  }

  async #send(batch: Frame[]): Promise<void> {
    const bytes = sizeOf(batch);
    let counted = 0;
    const onUploadProgress = (fraction: number) => {
      const before = counted;
      counted = Math.floor(bytes * fraction);
      if (!this.#requests.signal.aborted) this.onBytes(counted - before);
    };
    const frames = await this.#sendDelta(batch, onUploadProgress).catch((error) => {
      if (isRefusal(error) || error instanceof UnavailableError) return batch;
      throw error;
    });
    if (frames.length === 0) return;
    const body = await this.#body(frames);
    let isRetry = false;
    const beforeAttempt = async () => {
      // A browser reports a file that changed on disk as a network error.
      if (isRetry && this.source.blob) await this.source.read(0, 1);
      isRetry = true;
    };
    for (let attempt = 1; ; attempt++) {
      const [rejected] = await this.#post('chunks/batch', {
        body,
        beforeAttempt,
        onUploadProgress,
      });
      if (!rejected?.error) break;
      const error = errorFromResult(rejected.error);
      if (error.code === 'CHECKSUM_MISMATCH') throw changedError(error);
      await this.#transport.pause(attempt, error);
    }
    if (body instanceof Uint8Array) this.#spares.push(body.buffer);
  }

  async #body(frames: Frame[]): Promise<Blob | Uint8Array> {
    const { blob } = this.source;
    if (blob) {
      const parts = frames.flatMap(({ index, offset, size }) => [
        pack(index, size) as BlobPart,
        blob.slice(offset, offset + size),
      ]);
      return new Blob(parts);
    }
    const length = sizeOf(frames) + HEADER_BYTES * frames.length;
    const spare = this.#spares.pop();
    const room = Math.max(length, Math.min(this.source.size, REQUEST_BYTES) + HEADERS_BYTES);
    const body = new Uint8Array(
      spare && spare.byteLength >= length ? spare : new ArrayBuffer(room),
      0,
      length,
    );
    let end = 0;
    for (const run of adjacentRuns(frames)) {
      // One read puts a run behind the space for its headers, and each chunk then moves forward.
      let from = end + HEADER_BYTES * run.length;
      await readInto(
        this.source,
        (run[0] as Frame).offset,
        body.subarray(from, from + sizeOf(run)),
      );
      for (const { index, size } of run) {
        body.set(pack(index, size), end);
        body.copyWithin(end + HEADER_BYTES, from, (from += size));
        end += HEADER_BYTES + size;
      }
    }
    return body;
  }

  /** Returns each frame with its bytes. Adjacent frames share a read. */
  async #read(frames: Frame[]): Promise<[Frame, Uint8Array][]> {
    const contents: [Frame, Uint8Array][] = [];
    for (const run of adjacentRuns(frames)) {
      const start = (run[0] as Frame).offset;
      const bytes = await this.source.read(start, sizeOf(run));
      for (const frame of run)
        contents.push([frame, bytes.subarray(frame.offset - start).subarray(0, frame.size)]);
    }
    return contents;
  }

  /** Returns the frames that the server still lacks afterwards. */
  async #sendDelta(frames: Frame[], onUploadProgress: (fraction: number) => void) {
    const ranges = this.base?.blocksNear(frames) ?? [];
    if (ranges.length === 0) return frames;
    const policy = this.#transport.options.retry;
    let failures = 0;
    // Only the server's own failures count. An outage of the network would end plain chunks too.
    const isTransient = (error: unknown) =>
      policy.isTransient(error) &&
      !(error instanceof UnavailableError && ++failures >= DELTA_FAILURES_MAX);
    const [encoder, retry] = [new DeltaEncoder(), { isTransient }];
    for (const { first, end } of ranges) {
      for (let block = first; block < end; block += SIGNED_BLOCKS_MAX) {
        const query = { first_block: block, blocks: Math.min(SIGNED_BLOCKS_MAX, end - block) };
        const path = `${this.path}/delta/signatures`;
        const response = await this.#transport.send('GET', path, { query, retry });
        encoder.add(block, new Uint8Array(await response.arrayBuffer()));
      }
    }
    const contents = await this.#read(frames);
    const parts = contents.flatMap(([{ index }, content]) => encoder.encode(index, content));
    this.base?.recordSearch(sizeOf(frames), encoder.matches);
    if (encoder.matches === 0) return frames;
    const rejected = await this.#post('delta', { body: concat(parts), retry, onUploadProgress });
    return frames.filter((frame) => rejected.some(({ index }) => index === frame.index));
  }

  /** Returns the results of the rejected chunks. */
  async #post(route: string, options: SendOptions): Promise<Schemas['ChunkResult'][]> {
    const { results } = await this.#transport.json<Schemas['ChunkResults']>(
      'POST',
      `${this.path}/${route}`,
      { ...options, isRepeatable: true },
    );
    return results.filter(({ status }) => status === 'rejected');
  }
}
