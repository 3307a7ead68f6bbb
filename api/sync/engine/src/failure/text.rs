//! The messages of the engine's own failures.

use std::fmt::Display;
use std::path::Path;

use api_language::{Message, message};
use api_sync_core::{NameProblem, split};
use bytesize::ByteSize;
use node_base::{Name, NameError, NamePolicy, limits};

use crate::failure::{Cause, Mismatch, call_message};

/// Held paths that a message names.
const NAMED_MAX: usize = 3;

impl Cause {
    #[allow(clippy::too_many_lines, reason = "one arm for each cause")]
    pub(crate) fn message(&self) -> Message {
        match self {
            Self::Shell => "the command failed".into(),
            Self::Call(error) => call_message(error),
            Self::Transfer(error) => error.message(),
            Self::State(error) => error.message(),
            Self::File { doing, path, .. } => file_message(doing, path.display()),
            Self::NoHome => "cannot find the home folder".into(),
            Self::FolderMissing(path) => {
                message!("the folder {path} is missing", path = path.display())
            }
            Self::NoSuchFolder(path) => {
                message!("the folder {path} does not exist", path = path.display())
            }
            Self::NotAFolder(path) => message!("{path} is not a folder", path = path.display()),
            Self::RelativePath(path) => {
                message!("'{path}' is not a full path", path = path.display())
            }
            Self::FolderInTrash(path) => message!("{path} is in the trash", path = path.display()),
            Self::OwnFolder(path) => {
                message!("{path} holds ScaiDrive's own settings or state", path = path.display())
            }
            Self::DiskTooSmall { path, needed, free } => message!(
                "{path} needs {needed}, but its disk has only {free} free",
                path = path.display(),
                needed = Message::size(*needed, ByteSize(*needed)),
                free = Message::size(*free, ByteSize(*free))
            ),
            Self::AlreadySynced(path) => {
                message!("{path} is already synced", path = path.display())
            }
            Self::InsideSynced { path, synced } => message!(
                "{path} is inside the synced folder {synced}",
                path = path.display(),
                synced = synced.display()
            ),
            Self::ContainsSynced { path, synced } => message!(
                "{path} contains the synced folder {synced}",
                path = path.display(),
                synced = synced.display()
            ),
            Self::SyncLoop { root, place } => message!(
                "{root} is being synced with {place}; together, the two syncs would copy a \
                 folder into itself without end",
                root = root.display(),
                place
            ),
            Self::WrongFolder(path, mismatch) => mismatch_message(path, mismatch),
            Self::InUse(path) => {
                message!("another scaidrive process is syncing {path}", path = path.display())
            }
            Self::StateGone => "the sync state of this folder no longer exists".into(),
            Self::OwnerUnknown => {
                "an earlier release synced this folder, and did not record with which server".into()
            }
            Self::RemoteGone(place) => {
                message!("{place} was deleted or moved on the server", place)
            }
            Self::RemoteChanged => {
                "the synced item was moved on the server, or its permissions changed".into()
            }
            Self::UploadOnly => {
                "this folder cannot be synced, because you may upload to it but not read it".into()
            }
            Self::AccessLost { place, namesake } => lost_message(place, namesake.as_deref()),
            Self::SyncedElsewhere { place, path } => message!(
                "{place} is already synced on this computer, at {path}",
                place,
                path = path.display()
            ),
            Self::InvalidExclude(error) => format!("--exclude: {error}").into(),
            Self::InvalidSelection(error) => message!("the selection is not valid: {error}", error),
            Self::SelectionTooLarge(count) => {
                message!("a selection has at most {count} entries", count)
            }
            Self::UnknownSelection(path) => message!(
                "cannot select '{path}': there is no such folder, locally or on the server",
                path
            ),
            Self::InvalidDevicePattern { line } => {
                message!("line {line} of the list for this computer is not a valid pattern", line)
            }
            Self::InvalidSharedPattern { line } => {
                message!("line {line} of the list for everyone is not a valid pattern", line)
            }
            Self::TooManyPatterns { count } => message!(
                "a list has at most {count} patterns; use wildcards to match many items",
                count
            ),
            Self::PatternsChanged => {
                "the patterns were changed elsewhere in the meantime, so yours were not saved"
                    .into()
            }
            Self::NotRunning => "the folder is not being synced right now".into(),
            Self::AlreadyDecided => "that item no longer needs a decision".into(),
            Self::DiskMissing => {
                "the folder's disk seems to be missing, so nothing was deleted".into()
            }
            Self::HeldChanged => "the list of deleted files has changed; review it again".into(),
            Self::ConflictOfKinds => {
                "one of the two is not a file; keep both, then delete what you do not need".into()
            }
            Self::InvalidName(error) => {
                message!("that name is not allowed: {reason}", reason = name_message(error))
            }
            Self::NameTaken(name) => message!("the name {name} is taken", name),
            Self::ItemGone(path) => message!("{path} is not in the local folder", path),
            Self::MovingTooFast => {
                "files and folders are being moved faster than they can be synced".into()
            }
            Self::DeletionDenied { path, detail } => {
                message!("{detail}; it was not deleted, and is downloaded again", detail)
                    .with_subject(path)
            }
            Self::DeletionsHeld { paths, files, is_paused } => {
                held_message(paths, *files, *is_paused).into()
            }
            Self::Unsynced { changes, .. } => {
                format!("{} could not be synced", counted(*changes, "change")).into()
            }
            Self::Interrupted => "the sync was interrupted".into(),
            Self::TransferPanicked => "a transfer task ended unexpectedly; this is a bug".into(),
            Self::Panicked => "the sync stopped because of a bug".into(),
        }
    }
}

/// The catalogue has a key for each verb.
pub(super) fn file_message(doing: &str, path: impl Display) -> Message {
    Message::new(&format!("{doing} {{path}}"), vec![("path", Message::verbatim(path))])
}

/// Explains why the planner has left out the item at `path`.
pub(crate) fn skip_message(reason: &NameProblem, path: &str, policy: NamePolicy) -> Message {
    // The planner keeps only the text of the broken rule.
    let rule = |text: &str, policy| {
        Name::new(split(path).1, policy).err().map_or_else(|| text.into(), |it| name_message(&it))
    };
    match reason {
        NameProblem::Name(text) => {
            message!("the share does not allow this name: {reason}", reason = rule(text, policy))
        }
        NameProblem::LocalName(text) => message!(
            "this system does not allow its name: {reason}",
            reason = rule(text, NamePolicy::Portable)
        ),
        NameProblem::Clash(name) => {
            message!("its name differs only in case or Unicode form from '{name}'", name)
        }
        NameProblem::Renamed(name) => message!(
            "it was renamed to '{name}', which is not synced. It stays on the server; rename it \
             back, or delete it there in the web app",
            name
        )
        .in_terminal(reason.to_string()),
    }
}

fn name_message(error: &NameError) -> Message {
    let message = match error {
        NameError::TooLong(count) => message!(
            "a name has at most {max} bytes, this one has {count}",
            max = limits::NAME_MAX,
            count
        ),
        NameError::Character(it) => {
            let shown = if it.is_control() { format!("{it:?}") } else { format!("'{it}'") };
            message!("a name cannot contain {character}", character = shown)
        }
        NameError::Device(name) => message!("'{name}' is a device name on Windows", name),
        NameError::Empty | NameError::Dots | NameError::Trailing => error.to_string().into(),
    };
    message.with_english(error.to_string())
}

fn mismatch_message(path: &Path, mismatch: &Mismatch) -> Message {
    let path = path.display();
    match mismatch {
        Mismatch::InTrash => message!("{path} is in the trash", path),
        Mismatch::OriginalAt(synced) => message!(
            "{path} is not the synced folder, which is {synced}",
            path,
            synced = synced.display()
        ),
        Mismatch::Unrelated => message!("{path} lacks most files of the synced folder", path),
        Mismatch::Outdated => message!("{path} is an older copy of the synced folder", path),
    }
}

fn lost_message(place: &str, namesake: Option<&str>) -> Message {
    match namesake {
        None => message!(
            "you no longer have access to {place}: it is not shared with you any more, or was \
             deleted",
            place
        ),
        Some(other) => message!(
            "you no longer have access to {place}: it is not shared with you any more, or was \
             deleted. Another item of that name is shared with you as {other}",
            place,
            other
        ),
    }
}

fn held_message(paths: &[String], files: usize, is_paused: bool) -> String {
    let mut named = paths[..paths.len().min(NAMED_MAX)].join(", ");
    if paths.len() > NAMED_MAX {
        named.push_str(", ...");
    }
    let what = match (files, paths.len()) {
        (0, folders) => counted(folders, "folder"),
        (files, _) => counted(files, "file"),
    };
    let rest = if is_paused {
        "The folder is empty and not the one that was synced, so sync is paused: is its disk \
         mounted?"
    } else {
        "Other changes still sync"
    };
    format!(
        "the deletion of {what} ({named}) looks like an accident and was not sent to the \
         server. {rest}"
    )
}

/// `1 file`, `2 files`.
pub fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Like [`counted`] for files, but translatable.
pub fn file_count(count: u64) -> Message {
    if count == 1 { message!("{count} file", count) } else { message!("{count} files", count) }
}
