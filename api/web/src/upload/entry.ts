import { ApiError, type ErrorCode, errorMessage } from '../api/errors';
import type { Place } from '../files/items';
import { uploadText } from '../messages';
import type { Outsider } from '../sharing/SharingMarks';
import { findRefusedName } from './names';
import { openFiles } from './pick';

/** `missing`: the page was reloaded, and the user has to choose the file again. */
export type Status = 'queued' | 'uploading' | 'paused' | 'missing' | 'failed' | 'done';

/** The part of an entry that survives a reload. */
export interface SavedEntry {
  /** The position in the job. */
  index: number;
  /** Relative to the job's folder, without a leading slash. */
  path: string;
  size: number;
  lastModified: number;
  /** The size and the time are not known yet, and are 0. */
  isUnread?: boolean;
  /** An empty folder to create. */
  isFolder: boolean;
  /** The file that it becomes the next version of, whatever its path is. */
  versionOf?: string;
  /** Set once the destination has been checked. */
  target?: Target;
  sessionId?: string;
  isPaused?: boolean;
  /** Why it failed. Set only in the saved copy. */
  failure?: string;
  /** It failed because the server does not accept a name in its path. */
  hasBadName?: boolean;
  /** Another file of the job has its name, so it gets a number. */
  isNamesake?: boolean;
}

export interface Target {
  /** Differs from the entry's path if the user keeps both files. */
  path: string;
  /** The parent folder. Set for files that are sent in chunks, and with `attempt`. */
  folderId?: string;
  /** Set where the user cannot see which names are taken: 1, or the number in the name. */
  attempt?: number;
  replaces?: { fileId: string; versionId: string };
}

export interface Entry extends SavedEntry {
  job: Job;
  file?: File;
  /** A dropped file that is not opened yet. */
  handle?: FileSystemFileEntry;
  status: Status;
  /** Bytes that the server has. */
  sent: number;
  /** Why it failed, or a remark on its success. */
  message?: string;
  /** Why it is done without an upload: the server has the same content, or the user said so. */
  skipped?: 'identical' | 'declined';
  /** The existing subfolders above it, the outermost first, and then the file that it replaces. */
  reaches?: Reached[];
  abort?: AbortController;
  /** An earlier attempt may have succeeded without the app learning of it. */
  isRepeat?: boolean;
}

/** A folder or file that an upload writes to. Each can have outsiders of its own. */
export interface Reached {
  id: string;
  name: string;
}

/** A job's destination as the user accepted it. */
export interface Accepted {
  name: string;
  outsiders: Outsider[];
}

/** Awaited before each attempt to make content visible. It rejects if the upload must stop. */
export type Guard = () => Promise<void>;

/** The files of one drop or one choice in the file dialog. */
export interface Job {
  id: string;
  place: Place;
  entries: Entry[];
  /** Missing in jobs that an earlier release saved. */
  accepted?: Accepted;
  /** The value of `interruptions` at the last check of access. Unset when the job resumes. */
  checkedAt?: number;
  /** Ends with the last check of access that was requested. */
  checking?: Promise<void>;
  /** Set while the destination is being checked. */
  planning?: AbortController;
  /** The sizes of its next files are being read. */
  isReading?: boolean;
  /** The browser has a copy of the files. */
  isStored?: boolean;
  /** Lets other tabs take the job over. */
  release?: () => void;
}

/** Files up to this size travel whole, many in one request. */
export const SMALL_MAX = 256 << 10;

export const foldName = (name: string): string => name.normalize().toLowerCase();

export function contentOf(entry: Entry): File {
  if (!entry.file) throw new Error('An entry without a file was started');
  return entry.file;
}

/** Learns the size and the time of files, and fails those that cannot be opened. */
export async function readSizes(entries: Entry[]): Promise<void> {
  await openFiles(entries);
  for (const entry of entries) {
    const { size, lastModified } = entry.file ?? {};
    if (entry.file) Object.assign(entry, { size, lastModified, isUnread: false });
    else Object.assign(entry, { status: 'failed', message: uploadText.unreadable });
  }
}

/** Names the folder that a refusal is about. The general messages would blame the file. */
function blameFolder(entry: Entry, code?: ErrorCode): string | undefined {
  const { job, target } = entry;
  const refused = entry.hasBadName && findRefusedName(entry);
  if (refused && refused.isFolder) return uploadText.badFolderName(refused.name);
  const name = job.accepted?.name;
  if (!name || target?.replaces) return undefined;
  if (code === 'TRASHED') return uploadText.destinationTrashed(name);
  // With a target, it may be the upload session that is gone.
  return code === 'NOT_FOUND' && !target ? uploadText.destinationGone(name) : undefined;
}

/** Fails an entry with the server's error, for which `message` is the general text. */
export function refuse(
  entry: Entry,
  error: { code?: ErrorCode; reason?: string } | undefined,
  message: string,
): void {
  entry.status = 'failed';
  entry.hasBadName = error?.reason === 'invalid_name';
  entry.message = blameFolder(entry, error?.code) ?? message;
}

export function fail(failed: Entry[], error: unknown): void {
  const refusal = error instanceof ApiError ? error.body?.error : undefined;
  for (const entry of failed) refuse(entry, refusal, errorMessage(error));
}

/** The fields that a batch item and an upload session have in common. */
export function versionFields({ target, lastModified }: Entry) {
  return {
    replace_file_id: target?.replaces?.fileId,
    base_version_id: target?.replaces?.versionId,
    client_modified_at: new Date(lastModified).toISOString(),
  };
}
