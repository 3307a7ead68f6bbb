// The options of uploads, and their reports of progress.
import type { Abortable, AttributePatch } from '../types.js';
import type { Chunker } from './chunker.js';
import type { Source } from './source.js';

/** Bytes of content. `done` includes those that did not have to be transferred. */
export interface Progress {
  done: number;
  total: number;
}

export interface TransferOptions extends Abortable {
  /** `done` never falls, and reaches `total` before the call succeeds. */
  onProgress?: (progress: Progress) => void;
}

export interface CommitOptions extends TransferOptions {
  /** Is awaited before each attempt to make the content visible. It throws to prevent that. */
  beforeCommit?: () => unknown;
}

export interface SessionOptions extends CommitOptions {
  /** Are merged into the file's attributes, in the same commit as the content. */
  attributes?: AttributePatch;
  /**
   * Receives the id of the upload's session, to store for `resume`. It receives `undefined` when
   * the upload has ended a session that cannot continue.
   *
   * With this option or `resume`, a session survives an abort or a failure. It counts toward the
   * quota until it is completed, `cancelUpload` ends it, or it has been idle for a day.
   */
  onSession?: (id: string | undefined) => unknown;
  /**
   * Continues the session of an earlier call. The upload starts again if that session has ended, or
   * was for other content or another destination.
   */
  resume?: string;
  /** Moves hashing to another thread. See `workerChunker`. */
  chunker?: Chunker;
}

export interface UploadOptions extends SessionOptions {
  /** The default is that of the replaced version, or else follows from the name. */
  mimeType?: string;
  /** When the content was last changed. The default is the date of a `fileSource` or `File`. */
  clientModifiedAt?: Date;
}

/** Returns the given time, or else the content's own, unless that is outside the API's years. */
export function formatTime(time: Date | undefined, { modifiedAt }: Source): string | undefined {
  const year = modifiedAt?.getUTCFullYear() ?? NaN;
  if (time === undefined) return year >= 0 && year <= 9999 ? modifiedAt?.toISOString() : undefined;
  if (time instanceof Date && !Number.isNaN(time.getTime())) return time.toISOString();
  throw new TypeError('`clientModifiedAt` must be a valid Date');
}

/** Returns a function that reports a number of bytes, unless it has reported as many before. */
export function reporter(total: number, { onProgress }: TransferOptions): (done: number) => void {
  let reported = -1;
  return (done) => {
    if (done > reported) onProgress?.({ done: (reported = done), total });
  };
}

/** The progress of many transfers as one. */
export class Tally {
  total = 0;
  #done = 0;
  #reported = -1;

  constructor(private readonly options: TransferOptions) {}

  add(bytes: number): void {
    this.#done += bytes;
    if (this.#done <= this.#reported) return;
    this.#reported = this.#done;
    this.options.onProgress?.({ done: this.#done, total: this.total });
  }

  /** Returns a function that receives how much of `size` bytes is done. It ignores any excess. */
  part(size: number): (done: number) => void {
    let counted = 0;
    return (done) => {
      const before = counted;
      counted = Math.max(counted, Math.min(done, size));
      this.add(counted - before);
    };
  }
}
