// The JSON of the desktop process. api/desktop/src/model.rs defines and documents it.

export interface Snapshot {
  version: string;
  language: string;
  status: 'up_to_date' | 'syncing' | 'paused' | 'offline' | 'needs_attention';
  paused: boolean;
  paused_until_ms: number | null;
  account: { server: string; user: string | null; expired: boolean } | null;
  last_server: string | null;
  sign_in:
    { state: 'idle' } | { state: 'waiting'; url: string } | { state: 'failed'; error: Problem };
  folders: Folder[];
  default_folder: string;
  account_folder: { path: string; offers: Offer[]; error: Problem | null } | null;
  unsynced: Unsynced | null;
  moving: Move | null;
  news: { key: string; text: string }[];
  settings: Preferences;
  activity: Activity[];
  notices: string[];
  proxy_warning: string | null;
  update: { title: string; text: string; download_url: string | null } | null;
  preset_server: string | null;
  preset_start_at_login: boolean | null;
}

export interface Problem {
  code: string;
  message: string;
  hint: string | null;
}

export interface Offer {
  id: string;
  name: string;
  bytes: number | null;
  reason: 'large' | 'no_space' | 'manual' | 'failed';
}

export interface Unsynced {
  folder: string;
  items: {
    path: string;
    reason: 'dragged' | 'kept' | 'stopped' | 'outside' | 'in_use' | 'failed' | 'waiting';
    /** The path that a dragged item, or something in it, had before. */
    origin?: string;
  }[];
  total: number;
}

export interface Move {
  from: string;
  to: string;
  bytes_done: number;
  bytes_total: number;
  error: Problem | null;
}

export interface Selection {
  select: string[];
  excluded: string[];
}

export interface Folder extends Selection {
  id: string;
  name: string;
  path: string;
  share_id: string;
  item_id: string | null;
  is_single_file: boolean;
  remote_path: string;
  status:
    | 'up_to_date'
    | 'syncing'
    | 'paused'
    | 'offline'
    | 'signed_out'
    | 'missing'
    | 'other_process'
    | 'failed';
  paused: boolean;
  paused_until_ms: number | null;
  error: Problem | null;
  progress: Progress | null;
  conflicts: { path: string; copy: string; is_own: boolean }[];
  held_deletions: HeldDeletions | null;
  delayed_deletions: HeldDeletions | null;
  questions: MoveQuestion[];
  skipped: Skipped[];
  skipped_groups: SkippedGroup[];
}

export interface ConflictSide {
  is_own: boolean;
  author: string | null;
  modified_ms: number;
  bytes: number;
  can_open: boolean;
}

/** Held deletions and moves have causes too, but the process lists them elsewhere. */
export type SkipCause =
  | 'formerly_ignored'
  | 'infected'
  | 'not_allowed'
  | 'quota'
  | 'disk_full'
  | 'refused'
  | 'failed'
  | 'name_not_allowed'
  | 'name_not_supported'
  | 'name_clash'
  | 'name_taken'
  | 'renamed'
  | 'unsynced'
  | 'open'
  | 'busy'
  | 'not_scanned'
  | 'invalid_pattern'
  | 'beside_single_file'
  | 'unchecked'
  | 'kept_local'
  | 'own_folder'
  | 'link';

export interface Skipped {
  path: string;
  cause: SkipCause;
  reason: string;
  proposed_name: string | null;
}

export interface SkippedGroup {
  cause: SkipCause;
  count: number;
  can_retry: boolean;
  can_ignore: boolean;
}

export interface TrashUsage {
  bytes: number;
  files: number;
  unconfirmed_files: number;
}

export interface IgnorePatterns {
  device: string;
  shared: string | null;
  revision: string;
}

export interface Progress {
  files_done: number;
  files_total: number;
  bytes_done: number;
  bytes_total: number;
  bytes_per_second: number | null;
  seconds_left: number | null;
}

export interface MoveQuestion {
  id: string;
  paths: string[];
  count: number;
  from: string;
  to: string;
  change: {
    gaining: AffectedReaders;
    losing: AffectedReaders;
    changes_owner: boolean;
    ends_links?: boolean;
    is_complete: boolean;
  };
  /** A colleague moved the items, and they have unsent changes here. */
  is_incoming: boolean;
}

export interface AffectedReaders {
  has_users: boolean;
  has_guests: boolean;
  has_links: boolean;
  user_count: number | null;
  names: string[];
}

export interface HeldDeletions {
  id: string;
  paths: string[];
  files: number;
  disk_missing: boolean;
}

export interface Activity {
  id: number;
  time_ms: number;
  folder_id: string;
  kind: 'uploaded' | 'downloaded' | 'moved' | 'deleted_locally' | 'deleted_on_server';
  path: string;
  item_id: string | null;
  is_own: boolean;
  author_id: string | null;
  undo: 'restore_version' | 'move_back' | 'restore_from_trash' | null;
  is_undone: boolean;
}

export interface Preferences {
  upload_bytes_per_second: number | null;
  download_bytes_per_second: number | null;
  proxy: { mode: 'system' | 'none' } | { mode: 'manual'; url: string };
  start_at_login: boolean;
  mute_inbox: boolean;
  ask_above_bytes: number | null;
  manual_shares: boolean;
  language: string | null;
}

export interface Share {
  id: string;
  name: string;
  kind: 'share' | 'folder' | 'file';
  personal: boolean;
  shared_by: string | null;
  /** The name of its directory in the account folder. */
  directory: string;
  suggested_path: string;
}

export interface RemoteEntry {
  name: string;
  is_folder: boolean;
}

export interface RemoteListing {
  entries: RemoteEntry[];
  truncated: boolean;
}

export interface Sizes {
  bytes: number;
  folders: Record<string, number>;
}

export interface Link {
  url: string;
  is_restricted: boolean;
  expires_ms: number | null;
  warnings: string[];
}

/** What the first sync does with the files that a directory already has. */
export interface CopyCounts {
  path: string;
  identical: number;
  identical_bytes: number;
  outdated: number;
  new: number;
  /** The share has or had at least half of them. */
  is_copy: boolean;
}

export interface LocalCheck {
  exists: boolean;
  is_empty: boolean;
  free_bytes: number | null;
}

export interface LocalListing {
  path: string;
  parent: string | null;
  separator: string;
  folders: { name: string; path: string }[];
  truncated: boolean;
  roots: { name: string; path: string }[];
}

/** A file's time can be far outside the range of a `Date`. */
export const isoTime = (ms: number): string =>
  new Date(Math.max(-8.64e15, Math.min(ms, 8.64e15))).toISOString();

export const isSignedIn = ({ account }: Snapshot): boolean => !!account && !account.expired;

/** A signed-out folder has an error if it belongs to another account. */
export const isStopped = ({ status, error }: Folder): boolean =>
  status === 'missing' || status === 'failed' || (status === 'signed_out' && !!error);

/** Items that the user keeps local are listed, but need nothing. */
export const needsAttention = ({ cause }: SkippedGroup): boolean => cause !== 'kept_local';

/** Counts the decisions that wait for the user. */
export function countIssues(folder: Folder): number {
  if (folder.status === 'missing') return 1;
  const groups = folder.skipped_groups.filter(needsAttention);
  const lists = folder.conflicts.length + folder.questions.length + groups.length;
  return lists + Number(isStopped(folder)) + Number(!!folder.held_deletions);
}

/**
 * Returns the folders that were taken over from the command line and wait to be resumed. Beside a
 * folder that syncs they need no decision, because they may be one-off copies.
 */
export function unconfirmedFolders({ folders }: Snapshot): Folder[] {
  return folders.every(({ status, error }) => status === 'paused' && !!error) ? folders : [];
}
