//! Every reason for which the engine fails, with its exit code and hint.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use api_client::CallError;
use api_language::Message;

use crate::failure::{Exit, Failure, FailureKind, StateError, TransferError};

#[derive(Debug)]
pub enum Cause {
    /// The command line or the desktop client raised it, with its own message.
    Shell,
    Call(CallError),
    Transfer(TransferError),
    State(StateError),
    File {
        doing: String,
        path: PathBuf,
        kind: io::ErrorKind,
    },
    NoHome,

    FolderMissing(PathBuf),
    NoSuchFolder(PathBuf),
    NotAFolder(PathBuf),
    RelativePath(PathBuf),
    FolderInTrash(PathBuf),
    OwnFolder(PathBuf),
    DiskTooSmall {
        path: PathBuf,
        needed: u64,
        free: u64,
    },
    AlreadySynced(PathBuf),
    InsideSynced {
        path: PathBuf,
        synced: PathBuf,
    },
    ContainsSynced {
        path: PathBuf,
        synced: PathBuf,
    },
    SyncLoop {
        root: PathBuf,
        place: String,
    },
    WrongFolder(PathBuf, Mismatch),
    InUse(PathBuf),
    StateGone,
    OwnerUnknown,
    RemoteGone(String),
    RemoteChanged,
    UploadOnly,
    /// `namesake` is the place of another shared item, which may have replaced this one.
    AccessLost {
        place: String,
        namesake: Option<String>,
    },
    SyncedElsewhere {
        place: String,
        path: PathBuf,
    },

    InvalidExclude(globset::Error),
    InvalidSelection(globset::Error),
    SelectionTooLarge(usize),
    UnknownSelection(String),
    InvalidDevicePattern {
        line: usize,
    },
    InvalidSharedPattern {
        line: usize,
    },
    TooManyPatterns {
        count: usize,
    },
    PatternsChanged,

    NotRunning,
    AlreadyDecided,
    DiskMissing,
    HeldChanged,
    ConflictOfKinds,
    InvalidName(node_base::NameError),
    NameTaken(String),
    ItemGone(String),

    MovingTooFast,
    DeletionDenied {
        path: String,
        detail: Message,
    },
    DeletionsHeld {
        paths: Vec<String>,
        files: usize,
        is_paused: bool,
    },
    Unsynced {
        changes: usize,
        exit: Exit,
    },
    Interrupted,
    TransferPanicked,
    Panicked,
}

/// Why a state cannot continue in a folder.
#[derive(Debug)]
pub enum Mismatch {
    InTrash,
    OriginalAt(PathBuf),
    Unrelated,
    Outdated,
}

impl Cause {
    fn exit(&self) -> Exit {
        match self {
            Self::File { kind: io::ErrorKind::ResourceBusy, .. } => Exit::Conflict,
            Self::FolderMissing(_)
            | Self::NoSuchFolder(_)
            | Self::StateGone
            | Self::RemoteGone(_)
            | Self::AccessLost { .. }
            | Self::UnknownSelection(_)
            | Self::AlreadyDecided
            | Self::ItemGone(_) => Exit::NotFound,
            Self::NotAFolder(_)
            | Self::RelativePath(_)
            | Self::FolderInTrash(_)
            | Self::OwnFolder(_)
            | Self::DiskTooSmall { .. }
            | Self::SyncLoop { .. }
            | Self::InvalidExclude(_)
            | Self::InvalidSelection(_)
            | Self::SelectionTooLarge(_)
            | Self::InvalidDevicePattern { .. }
            | Self::InvalidSharedPattern { .. }
            | Self::TooManyPatterns { .. }
            | Self::ConflictOfKinds
            | Self::InvalidName(_) => Exit::Usage,
            Self::AlreadySynced(_)
            | Self::InsideSynced { .. }
            | Self::ContainsSynced { .. }
            | Self::WrongFolder(..)
            | Self::SyncedElsewhere { .. }
            | Self::RemoteChanged
            | Self::DiskMissing
            | Self::HeldChanged
            | Self::PatternsChanged
            | Self::NameTaken(_)
            | Self::MovingTooFast => Exit::Conflict,
            Self::InUse(_) | Self::NotRunning => Exit::Unavailable,
            Self::DeletionDenied { .. } | Self::UploadOnly => Exit::NotAllowed,
            Self::Unsynced { exit, .. } => *exit,
            _ => Exit::Failed,
        }
    }

    fn hint(&self) -> Option<&'static str> {
        Some(match self {
            Self::NoHome => "set the HOME variable",
            Self::FolderMissing(_) => {
                "connect its disk; if you moved it, continue from its new location"
            }
            Self::NoSuchFolder(_) => "create it first, or mount its disk",
            Self::FolderInTrash(_) | Self::OwnFolder(_) => "choose another folder",
            Self::DiskTooSmall { .. } => {
                "select fewer folders, free some space, or choose another disk"
            }
            Self::AlreadySynced(_) | Self::InsideSynced { .. } | Self::ContainsSynced { .. } => {
                "choose a folder outside your synced folders"
            }
            Self::SyncLoop { .. } => {
                "choose folders that are not nested, or --exclude the inner one"
            }
            Self::WrongFolder(_, Mismatch::InTrash) => "restore it from the trash first",
            Self::WrongFolder(..) => {
                "choose the folder that you moved, or set this one up as a new synced folder"
            }
            Self::InUse(_) => "wait for it to end, or stop it",
            Self::StateGone => "set up the folder again",
            Self::RemoteGone(_) => "restore it, or stop syncing this folder",
            Self::UnknownSelection(_) => {
                "give its path relative to the synced folder, for example docs/2026"
            }
            Self::AccessLost { namesake: Some(_), .. } => {
                "your local files and changes are kept; if the other item replaces this one, sync \
                 it with a new folder and copy your changes there"
            }
            Self::AccessLost { .. } => {
                "your local files and changes are kept, and sync continues when access returns; \
                 ask the person who shared it"
            }
            Self::SyncedElsewhere { .. } => {
                "work with it there; to keep it in another place, move its synced folder, or \
                 leave it out of the one that contains it"
            }
            Self::UploadOnly => {
                "your local files are kept; upload them in the web app, or ask the folder's owner \
                 for permission to edit"
            }
            Self::MovingTooFast | Self::RemoteChanged => "sync again",
            Self::DeletionDenied { .. } => {
                "to remove it from this device only, leave it out with --exclude and then delete it"
            }
            Self::DeletionsHeld { .. } => {
                "stop any running sync of this folder, then run it with --once --accept-deletions \
                 to delete on the server too, or with --once --merge to download the files again"
            }
            Self::Panicked => "pause the folder and resume it",
            _ => return None,
        })
    }
}

impl From<Cause> for Failure {
    fn from(cause: Cause) -> Self {
        let kind = match cause {
            Cause::Call(error) => return error.into(),
            Cause::Transfer(error) => return error.into(),
            Cause::State(error) => return error.into(),
            Cause::FolderMissing(_) => FailureKind::FolderMissing,
            Cause::DiskTooSmall { .. } => FailureKind::DiskFull,
            Cause::InUse(_) => FailureKind::InUse,
            _ => FailureKind::Other,
        };
        let needs_user_action = matches!(
            cause,
            Cause::StateGone
                | Cause::RemoteGone(_)
                | Cause::UploadOnly
                | Cause::InvalidExclude(_)
                | Cause::UnknownSelection(_)
        );
        let (hint, plain) =
            (cause.hint().map(Message::from), Self::new(cause.exit(), cause.message()));
        Self { kind, needs_user_action, hint, cause: Arc::new(cause), ..plain }
    }
}
