//! The JSON of the local API. The page and the tray both show a [`Snapshot`].
//!
//! An absent value is `null`. Times are milliseconds since 1970. A path inside a synced folder or
//! a share has forward slashes and no leading one; the root is the empty string.

pub(crate) mod account_folder;

use api_language::{Language, Message};
use api_sync::account::Popup;
use api_sync::folder::{MoveQuestion, SkipCause};
use serde::{Deserialize, Serialize};

use crate::activity::Activity;

pub(crate) use api_sync::control::PauseLength;

/// Everything that the process knows without asking the server.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub(crate) struct Snapshot {
    pub(crate) version: &'static str,
    /// The language of all text in it.
    #[serde(serialize_with = "serialize_tag")]
    pub(crate) language: Language,
    pub(crate) status: Status,
    /// All folders are paused, whatever their own setting is.
    pub(crate) paused: bool,
    /// When that pause ends by itself.
    pub(crate) paused_until_ms: Option<i64>,
    /// `None` before the first sign-in and after signing out.
    pub(crate) account: Option<Account>,
    /// The server of a synced folder, to offer after signing out.
    pub(crate) last_server: Option<String>,
    pub(crate) sign_in: SignIn,
    pub(crate) folders: Vec<Folder>,
    #[serde(flatten)]
    pub(crate) layout: account_folder::Layout,
    pub(crate) settings: Preferences,
    /// Newest first.
    pub(crate) activity: Vec<Activity>,
    pub(crate) alerts: Vec<Alert>,
    /// Messages that stay until their cause ends or the user dismisses them.
    pub(crate) notices: Vec<String>,
    /// The latest inbox entries, oldest first.
    pub(crate) inbox: Vec<Popup>,
    /// Why the system's proxy settings cannot be used.
    pub(crate) proxy_warning: Option<String>,
    /// The server is newer than the app.
    pub(crate) update: Option<Update>,
    /// The administrator's values for the first steps.
    pub(crate) preset_server: Option<String>,
    pub(crate) preset_start_at_login: Option<bool>,
}

fn serialize_tag<S: serde::Serializer>(it: &Language, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_str(it.tag())
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Update {
    pub(crate) version: String,
    pub(crate) title: String,
    pub(crate) text: String,
    /// From the administrator's preset.
    pub(crate) download_url: Option<String>,
    pub(crate) is_unannounced: bool,
}

/// What the tray icon shows.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Status {
    UpToDate,
    Syncing,
    Paused,
    Offline,
    /// There is an alert, or no folder has been chosen yet.
    #[default]
    NeedsAttention,
}

/// Something that only the user can resolve.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Alert {
    /// Stays the same while the cause lasts, so that the user is notified once.
    pub(crate) key: String,
    pub(crate) title: String,
    pub(crate) text: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Account {
    /// The server's URL, which is also that of the web app.
    pub(crate) server: String,
    /// An e-mail address or a name; `None` until the server has been reached.
    pub(crate) user: Option<String>,
    /// The server no longer accepts the saved sign-in.
    pub(crate) expired: bool,
}

/// The sign-in that the page started.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub(crate) enum SignIn {
    #[default]
    Idle,
    Waiting {
        url: String,
    },
    Failed {
        error: Problem,
    },
}

/// An error for the user. It is also the body of every error response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Problem {
    pub(crate) code: ProblemCode,
    pub(crate) message: Message,
    pub(crate) hint: Option<Message>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ProblemCode {
    /// The secret or ticket is missing or wrong. Only this code has the status 401.
    Unauthorized,
    Forbidden,
    Invalid,
    TooLarge,
    NotFound,
    Conflict,
    SignedOut,
    Offline,
    UntrustedCertificate,
    EmailNeeded,
    Unencrypted,
    Failed,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub(crate) struct Folder {
    pub(crate) id: String,
    /// The last component of `path`.
    pub(crate) name: String,
    /// The absolute local path.
    pub(crate) path: String,
    pub(crate) share_id: String,
    /// The id of the synced folder or file; `None` for an entire share.
    pub(crate) item_id: Option<String>,
    /// It holds a single shared file.
    pub(crate) is_single_file: bool,
    /// The synced folder's path in the share.
    pub(crate) remote_path: String,
    /// For display: `Team:/reports`.
    pub(crate) place: String,
    pub(crate) status: FolderStatus,
    /// There is an alert about this folder.
    pub(crate) needs_attention: bool,
    /// The folder's own setting.
    pub(crate) paused: bool,
    /// When that pause ends by itself.
    pub(crate) paused_until_ms: Option<i64>,
    /// Why the folder is offline, missing or failed, or was adopted paused.
    pub(crate) error: Option<Problem>,
    pub(crate) last_sync_ms: Option<i64>,
    pub(crate) progress: Option<Progress>,
    /// The subfolders that are synced; empty for all.
    pub(crate) select: Vec<String>,
    /// The subfolders that are left out.
    pub(crate) excluded: Vec<String>,
    /// How many periodic scans of all files have ended.
    pub(crate) rescans: u64,
    pub(crate) conflicts: Vec<Conflict>,
    pub(crate) held_deletions: Option<HeldDeletions>,
    /// They are sent by themselves, so they need no decision.
    pub(crate) delayed_deletions: Option<HeldDeletions>,
    /// A question that two folders report is listed in only one of them.
    pub(crate) questions: Vec<MoveQuestion>,
    /// The first items of each cause.
    pub(crate) skipped: Vec<Skipped>,
    pub(crate) skipped_groups: Vec<SkippedGroup>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum FolderStatus {
    /// Nothing is left to transfer. There may be conflicts, held deletions and skipped files.
    UpToDate,
    #[default]
    Syncing,
    Paused,
    Offline,
    SignedOut,
    /// The local folder was moved or deleted, or its disk is not mounted.
    Missing,
    /// A `scaidrive sync` command holds the folder. The app takes over when it ends.
    OtherProcess,
    /// See `error`. The folder is retried.
    Failed,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Progress {
    pub(crate) files_done: u64,
    pub(crate) files_total: u64,
    pub(crate) bytes_done: u64,
    pub(crate) bytes_total: u64,
    pub(crate) bytes_per_second: Option<u64>,
    pub(crate) seconds_left: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Conflict {
    /// The path of the original.
    pub(crate) path: String,
    /// The path of the conflict copy.
    pub(crate) copy: String,
    /// The copy has this device's version.
    pub(crate) is_own: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct HeldDeletions {
    /// Identifies this set of deletions, so that a decision applies only to what the user saw.
    pub(crate) id: String,
    /// The first of the topmost paths.
    pub(crate) paths: Vec<String>,
    pub(crate) files: usize,
    /// The folder is empty and looks like the mount point of a missing disk.
    pub(crate) disk_missing: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Skipped {
    pub(crate) path: String,
    pub(crate) reason: String,
    /// A free name with which the item would sync, if its own is the cause.
    pub(crate) proposed_name: Option<String>,
    pub(crate) cause: SkipCause,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct SkippedGroup {
    pub(crate) cause: SkipCause,
    pub(crate) count: usize,
    pub(crate) can_retry: bool,
    pub(crate) can_ignore: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Preferences {
    /// For all folders together; `None` is unlimited.
    pub(crate) upload_bytes_per_second: Option<u64>,
    pub(crate) download_bytes_per_second: Option<u64>,
    pub(crate) proxy: Proxy,
    pub(crate) start_at_login: bool,
    /// New inbox entries are not shown.
    pub(crate) mute_inbox: bool,
    /// A new share above this size is offered instead of added; `None` is 500 MB.
    pub(crate) ask_above_bytes: Option<u64>,
    /// Every new share is offered instead of added.
    pub(crate) manual_shares: bool,
    /// The language that was chosen on the page.
    pub(crate) language: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "mode", rename_all = "snake_case")]
pub(crate) enum Proxy {
    #[default]
    System,
    None,
    Manual {
        url: String,
    },
}

/// A share or a shared item, which can be synced.
#[derive(Debug, Serialize)]
pub(crate) struct Share {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) kind: ShareKind,
    pub(crate) personal: bool,
    /// The name of the user who shared a folder or file.
    pub(crate) shared_by: Option<String>,
    /// The name of its directory in the account folder.
    pub(crate) directory: String,
    /// A local folder to offer for it, which may not exist yet.
    pub(crate) suggested_path: String,
}

#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ShareKind {
    Share,
    Folder,
    File,
}

/// The subfolders of a local folder.
#[derive(Debug, Serialize)]
pub(crate) struct LocalListing {
    pub(crate) path: String,
    pub(crate) parent: Option<String>,
    pub(crate) separator: char,
    pub(crate) folders: Vec<LocalFolder>,
    pub(crate) truncated: bool,
    /// The home folder and the drives.
    pub(crate) roots: Vec<LocalFolder>,
}

#[derive(Debug, Serialize)]
pub(crate) struct LocalFolder {
    pub(crate) name: String,
    pub(crate) path: String,
}
