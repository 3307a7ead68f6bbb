// The progress and the result of a folder's transfer.
import { BatchError, localError } from '../errors.js';
import type { DriveFile, Written } from '../types.js';
import type { TransferOptions } from '../upload/options.js';

export interface FolderOptions extends TransferOptions {
  /** Returns true to leave out an item. A folder is left out with everything in it. */
  exclude?: (path: string, type: 'file' | 'folder') => boolean;
}

/** The keys are paths below the folder, with `/` between names. */
export interface FolderResult<File = DriveFile> {
  /** The files that both sides have now, also those that needed no transfer. */
  files: Map<string, File>;
  /** What is never transferred, such as symbolic links, with the reason. */
  skipped: Map<string, string>;
}

export class Outcome<File extends Written<DriveFile>> {
  readonly files = new Map<string, File>();
  readonly skipped = new Map<string, string>();
  readonly errors = new Map<string, Error>();

  fail(path: string, error: unknown): void {
    this.errors.set(path, error instanceof Error ? error : new Error(String(error)));
  }

  /** Refuses all paths. Choosing one could replace what an earlier call stored for another. */
  failClash(paths: string[], destination: string): void {
    paths.forEach((path, at) => {
      const cause = `It would have the same name ${destination} as "${paths[at === 0 ? 1 : 0]}".`;
      this.fail(path, localError('NAME_CONFLICT', `${cause} Rename one of them.`));
    });
  }

  /** Returns the result, or throws if any item has failed. */
  finish(): FolderResult<File> {
    if (this.errors.size > 0) throw new BatchError(this.files, this.errors);
    return { files: this.files, skipped: this.skipped };
  }
}

export const below = (folder: string, name: string) => (folder ? `${folder}/${name}` : name);
