//! The steps of a sync plan.

use std::collections::BTreeMap;

use node_base::{Sha256, Timestamp};

use crate::tree::{RemoteFile, Stamp, split};

/// The file on the server that an upload is a new version of.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Replaced {
    pub id: String,
    pub version_id: String,
}

/// Steps run in plan order. Consecutive steps of one kind may run concurrently, except that a
/// folder comes before its contents.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    /// Moves a local item: to follow the server, to undo a refused move, or out of the way.
    MoveLocal {
        from: String,
        to: String,
        /// Empty if the server does not have the item.
        id: String,
        /// The path that it lost to another item, if it becomes a conflict copy.
        wanted: Option<String>,
    },
    /// Moves an item on the server.
    MoveRemote {
        from: String,
        to: String,
        id: String,
        is_folder: bool,
        /// The path that it lost to another item, if it becomes a conflict copy.
        wanted: Option<String>,
    },
    /// Moves base entries, all at once: see [`crate::rebased`].
    Rebase {
        paths: BTreeMap<String, Option<String>>,
    },
    /// Renames a local item to a conflict copy, which a later step uploads.
    KeepBeside {
        from: String,
        to: String,
    },
    /// Deletes an unchanged file that was deleted on the server.
    DeleteLocalFile {
        path: String,
        stamp: Stamp,
    },
    /// Deletes a folder that was deleted on the server, if it is empty.
    DeleteLocalFolder {
        path: String,
    },
    /// Propagates a local deletion, including a folder's contents.
    DeleteRemote {
        path: String,
        id: String,
        is_folder: bool,
        version_id: Option<String>,
    },
    MakeLocalFolder {
        path: String,
        id: String,
    },
    MakeRemoteFolder {
        path: String,
    },
    /// Records in the base an item that is equal on both sides.
    Adopt {
        path: String,
    },
    /// Sets the executable bit on the server.
    MarkRemote {
        path: String,
        id: String,
        executable: bool,
    },
    /// Sets the executable bit locally.
    MarkLocal {
        path: String,
        executable: bool,
    },
    Download {
        path: String,
        id: String,
        version_id: String,
        size: u64,
        checksum: Option<Sha256>,
        modified: Option<Timestamp>,
        executable: Option<bool>,
        /// The local file to replace. If it has changed by then, it is kept.
        over: Option<Stamp>,
    },
    Upload {
        path: String,
        stamp: Stamp,
        executable: bool,
        replaces: Option<Replaced>,
    },
    /// Removes from the base an item that neither side has.
    Forget {
        path: String,
    },
}

impl Step {
    pub(crate) fn download(path: &str, file: &RemoteFile, over: Option<Stamp>) -> Self {
        Self::Download {
            path: path.to_owned(),
            id: file.id.clone(),
            version_id: file.version_id.clone(),
            size: file.size,
            checksum: file.checksum,
            modified: file.modified,
            executable: file.executable,
            over,
        }
    }

    /// Returns the path of the item that must be left alone for the step not to be made.
    pub(crate) fn subject(&self) -> &str {
        if let Self::KeepBeside { from, .. } = self { from } else { self.path() }
    }

    pub(crate) fn sends_new_item(&self) -> bool {
        matches!(self, Self::Upload { replaces: None, .. } | Self::MakeRemoteFolder { .. })
    }

    /// Returns the id of the folder that it takes to another parent on the server.
    pub(crate) fn moved_folder(&self) -> Option<&str> {
        let Self::MoveRemote { from, to, id, is_folder: true, .. } = self else { return None };
        (split(from).0 != split(to).0).then_some(id.as_str())
    }

    /// Returns whether it neither creates, moves nor deletes an item, apart from a conflict copy.
    pub(crate) fn concerns_only_content(&self) -> bool {
        matches!(
            self,
            Self::Upload { replaces: Some(_), .. }
                | Self::Download { .. }
                | Self::KeepBeside { .. }
                | Self::Adopt { .. }
                | Self::MarkLocal { .. }
                | Self::MarkRemote { .. }
                | Self::Forget { .. }
        )
    }

    /// Returns a move or a new folder with other paths.
    #[must_use]
    pub fn with_paths(&self, convert: impl Fn(&str) -> String) -> Self {
        let mut step = self.clone();
        match &mut step {
            Self::MoveLocal { from, to, .. } | Self::MoveRemote { from, to, .. } => {
                (*from, *to) = (convert(from), convert(to));
            }
            Self::MakeLocalFolder { path, .. } | Self::MakeRemoteFolder { path } => {
                *path = convert(path);
            }
            _ => {}
        }
        step
    }

    /// Returns the affected path; for a move, its destination.
    pub fn path(&self) -> &str {
        match self {
            Self::MoveLocal { to, .. }
            | Self::MoveRemote { to, .. }
            | Self::KeepBeside { to, .. } => to,
            Self::DeleteLocalFile { path, .. }
            | Self::DeleteLocalFolder { path }
            | Self::DeleteRemote { path, .. }
            | Self::MakeLocalFolder { path, .. }
            | Self::MakeRemoteFolder { path }
            | Self::Adopt { path }
            | Self::MarkRemote { path, .. }
            | Self::MarkLocal { path, .. }
            | Self::Download { path, .. }
            | Self::Upload { path, .. }
            | Self::Forget { path } => path,
            Self::Rebase { .. } => "",
        }
    }
}
