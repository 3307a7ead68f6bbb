// Downloads of a folder with everything below it.
import { chmodSync, utimesSync } from 'node:fs';
import { dirname } from 'node:path';

import { BATCH_FILE_BYTES, fetchBatch } from '../download-batch.js';
import { RemoteVersion } from '../download.js';
import { IntegrityError, localError, NetworkError, UnavailableError } from '../errors.js';
import { acceptOnly } from '../options.js';
import { currentShare, orDefault, route, split } from '../places.js';
import { Pool } from '../pool.js';
import { wholeSnapshot } from '../snapshot.js';
import { type Connection, type Transport, transportOf } from '../transport.js';
import type { DriveFile, Ref, Schemas } from '../types.js';
import { affectsAll } from '../upload/many.js';
import { Tally } from '../upload/options.js';
import { hasContent } from '../upload/source.js';
import { LocalTree, type Placed } from './local-tree.js';
import { type FolderOptions, type FolderResult, Outcome } from './outcome.js';
import {
  type Destination,
  modeWith,
  overwrittenError,
  replaceFile,
  secondsOf,
  statusOf,
  wherePossible,
  writeAt,
} from './replace.js';
import { dateOf, type DownloadOptions, hashOf, saveVersion } from './save.js';
import { absolute, modifiedMsOf, sourceOf } from './sources.js';
import { giveWay } from './turns.js';

type Chunk = Schemas['ManifestChunk'];

const BATCH_FILES = 250;
const BATCH_BYTES = 4 << 20;
const REQUESTS_MAX = 4;
/** The files of a batch that are open at once. Their syncs share a commit of the disk's journal. */
const WRITES_MAX = 16;

export interface DownloadFolderOptions extends FolderOptions, DownloadOptions {}

/** A file to download, and the function that receives how many of its bytes are done. */
interface Job extends Placed {
  destination: Destination;
  report: (done: number) => void;
}

/**
 * Copies everything in a folder or share into the local folder `path`, which it creates if needed.
 * It keeps dates, empty folders and the executable bit, and verifies all content.
 *
 * A local file that differs is replaced as by `download`. Nothing is deleted, and no symbolic link
 * below `path` is followed or replaced. If single items fail, it stores the others and then throws
 * `BatchError`. A repeated call fetches only what is still missing.
 */
export async function downloadFolder(
  connection: Connection,
  folder: Ref | undefined,
  path: string | URL,
  options: DownloadFolderOptions = {},
): Promise<FolderResult> {
  acceptOnly(options, 'onProgress', 'exclude', 'keepDates');
  const transport = transportOf(connection).with({ signal: options.signal });
  const root = absolute(path);
  const remote = await orDefault(transport, folder);
  const { folderId } = split(remote);
  const items = await wholeSnapshot(transport, await currentShare(transport, remote), folderId);
  const outcome = new Outcome<DriveFile>();
  const tree = new LocalTree(root, outcome, options.exclude, transport.options.signal);
  const placed = await tree.create(items, folderId);
  await new Download(transport, tree, outcome, options).run(placed);
  await tree.finish();
  return outcome.finish();
}

class Download {
  readonly #pool = new Pool(REQUESTS_MAX);
  readonly #transport: Transport;
  readonly #tally: Tally;

  constructor(
    transport: Transport,
    private readonly tree: LocalTree,
    private readonly outcome: Outcome<DriveFile>,
    private readonly options: DownloadFolderOptions,
  ) {
    this.#transport = transport.with({ signal: this.#pool.signal });
    this.#tally = new Tally(options);
  }

  async run(files: Placed[]): Promise<void> {
    for (const { file } of files) this.#tally.total += file.size;
    this.#tally.add(0);
    let batch: Job[] = [];
    let bytes = 0;
    const flush = async () => {
      const jobs = batch;
      [batch, bytes] = [[], 0];
      if (jobs.length > 0) await this.#pool.add(() => this.#saveBatch(jobs));
    };
    try {
      for (const placed of files) {
        await giveWay();
        const job = await this.#plan(placed);
        if (!job) continue;
        if (job.file.size > BATCH_FILE_BYTES) await this.#pool.add(() => this.#saveSingly(job));
        else if (batch.push(job) >= BATCH_FILES || (bytes += job.file.size) >= BATCH_BYTES)
          await flush();
      }
      await flush();
      await this.#pool.finish();
    } finally {
      await this.#pool.stop();
    }
  }

  /** Returns the job for a file, unless it has failed or is a small one that is there already. */
  async #plan(placed: Placed): Promise<Job | undefined> {
    const { file, localPath: path, isInNewFolder } = placed;
    const { executable, size, checksum_sha256: checksum } = file;
    const modifiedMs = dateOf(file, this.options);
    const destination: Destination = { path, before: undefined, modifiedMs, executable };
    const job = { ...placed, destination, report: this.#tally.part(size) };
    const isOpen = await this.#attempt(job, async () => {
      const before = isInNewFolder ? undefined : statusOf(path);
      if (!before) return;
      if (!before.isFile())
        throw localError('NAME_CONFLICT', 'A local link, folder or special file has this name.');
      await this.tree.requireOwnName(path);
      destination.before = before;
      if (size > BATCH_FILE_BYTES || !checksum) return;
      if (await this.#has(job, [{ offset: 0, size, sha256: checksum }])) this.#keep(job);
    });
    return isOpen && !this.outcome.files.has(job.path) ? job : undefined;
  }

  async #saveBatch(jobs: Job[]): Promise<void> {
    const files = jobs.map(({ file }) => file);
    const contents = await fetchBatch(this.#transport, files, hashOf);
    const writes = new Pool(WRITES_MAX);
    try {
      for (const [at, job] of jobs.entries()) {
        const content = contents[at];
        if (content) await writes.add(() => this.#write(job, content));
      }
      await writes.finish();
    } finally {
      await writes.stop();
    }
    // A single download gets the current version, or the cause of the failure.
    for (const [at, job] of jobs.entries()) if (!contents[at]) await this.#saveSingly(job);
  }

  async #write(job: Job, content: Uint8Array[]): Promise<void> {
    await this.#attempt(job, async () => {
      await replaceFile(job.destination, (fd) => writeAt(fd, content, 0));
      this.#succeed(job);
    });
  }

  async #saveSingly(job: Job): Promise<void> {
    const transport = this.#transport;
    await this.#attempt(job, async () => {
      const file = await transport.json<DriveFile>('GET', route`/files/${job.file}`);
      const remote = await RemoteVersion.open(transport, file, file.version);
      const { path, before } = job.destination;
      const modifiedMs = dateOf(file, this.options);
      job.file = file;
      job.destination = { path, before, modifiedMs, executable: file.executable };
      if (await this.#has(job, remote.manifest.chunks)) return this.#keep(job);
      await saveVersion(transport, remote, job.destination, job.report);
      this.#succeed(job);
    });
  }

  /** Returns whether the local file has this content. */
  async #has({ destination: { path, before } }: Job, chunks: Chunk[]): Promise<boolean> {
    try {
      const { signal } = this.#transport.options;
      return !!before && (await hasContent(sourceOf(path, before), chunks, signal));
    } catch (error) {
      throw error instanceof IntegrityError ? overwrittenError(path) : error;
    }
  }

  /** Gives a file that has the content already its date and mode. */
  #keep(job: Job): void {
    const { path, before, modifiedMs, executable } = job.destination;
    if (before && modifiedMs !== undefined && modifiedMs !== modifiedMsOf(before))
      wherePossible(() => utimesSync(path, new Date(), secondsOf(modifiedMs)));
    if (before && modeWith(before, executable) !== modeWith(before, undefined))
      wherePossible(() => chmodSync(path, modeWith(before, executable)));
    this.outcome.files.set(job.path, job.file);
  }

  #succeed({ path, file, destination }: Job): void {
    this.outcome.files.set(path, file);
    this.tree.recordWrite(dirname(destination.path), destination.modifiedMs);
  }

  /** Runs a step of a job, and returns whether it worked. Only a general failure is thrown. */
  async #attempt(job: Job, step: () => Promise<void>): Promise<boolean> {
    const { signal } = this.#transport.options;
    signal?.throwIfAborted();
    try {
      await step();
    } catch (error) {
      signal?.throwIfAborted();
      if (await this.#isGeneral(error)) throw error;
      this.outcome.fail(job.path, error);
    }
    const hasFailed = this.outcome.errors.has(job.path);
    if (hasFailed || this.outcome.files.has(job.path)) job.report(Infinity);
    return !hasFailed;
  }

  /** The content of one file can be unavailable while the server works. */
  async #isGeneral(error: unknown): Promise<boolean> {
    if (!(error instanceof NetworkError || error instanceof UnavailableError))
      return affectsAll(error);
    const probe = this.#transport.send('GET', '/users/me', { retry: { attempts: 1 } });
    return probe.then(
      () => false,
      () => true,
    );
  }
}
