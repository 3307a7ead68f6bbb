//! Describes a finished step for a list of recent changes: who made it, and how to undo it.

use std::path::Path;

use api_sync_core::Step;
use serde::{Deserialize, Serialize};

use crate::remote::authors::{AuthorKey, Authors};
use crate::transfer::engine::StepItem;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SyncedChange {
    pub kind: ChangeKind,
    /// After a move, the new path.
    pub path: String,
    /// The id on the server.
    pub item_id: Option<String>,
    pub author: Author,
    pub undo: Option<Undo>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    Uploaded,
    Downloaded,
    Moved,
    DeletedLocally,
    DeletedOnServer,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Author {
    ThisDevice,
    /// With the user's id.
    User(String),
    Unknown,
}

/// The operation on the server that reverses a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Undo {
    /// Restores the version `previous`, if `current` still is the file's version.
    RestoreVersion { current: String, previous: String },
    /// Moves the item back to `from`, if it still is where the change put it.
    MoveBack { from: String },
    /// Restores the item from the trash, if a file still has this version.
    RestoreFromTrash { version_id: Option<String> },
}

impl SyncedChange {
    /// An item that went with its folder is reported as that folder, once for each such item.
    fn of_removal(path: &str, item: Option<&StepItem>, authors: &Authors) -> Self {
        let own = (path, item.map_or("", |it| it.id.as_str()));
        let above = item.into_iter().flat_map(|it| &it.above).map(|it| (&*it.0, &*it.1));
        let (mut top, mut user) = (own, None);
        // The feed has one row for a deleted folder, and none for its contents.
        for next in std::iter::once(own).chain(above) {
            (top, user) = (next, authors.get(&AuthorKey::Deletion(next.1.to_owned())));
            if user.is_some() {
                break;
            }
        }
        let version_id = item.filter(|_| top == own).and_then(|it| it.version_id.clone());
        Self {
            kind: ChangeKind::DeletedLocally,
            path: top.0.to_owned(),
            item_id: Some(top.1.to_owned()).filter(|id| !id.is_empty()),
            // An item that went to another share, or that the user lost, is in no trash.
            undo: user.is_some().then_some(Undo::RestoreFromTrash { version_id }),
            author: user.map_or(Author::Unknown, Author::User),
        }
    }

    /// Returns `None` for a step that is not worth listing.
    pub(super) fn of(step: &Step, item: Option<&StepItem>, authors: &Authors) -> Option<Self> {
        let author = |key| authors.get(&key).map_or(Author::Unknown, Author::User);
        let item_id = item.map(|item| item.id.as_str());
        let restore_version = || {
            let (current, previous) = (item?.version_id.clone()?, item?.replaced.clone()?);
            Some(Undo::RestoreVersion { current, previous })
        };
        // A path in another synced folder is absolute.
        let is_inside =
            |from: &str| [from, step.path()].iter().all(|it| Path::new(it).is_relative());
        let (kind, id, author, undo) = match step {
            Step::Upload { .. } => {
                (ChangeKind::Uploaded, item_id, Author::ThisDevice, restore_version())
            }
            Step::Download { id, version_id, .. } => {
                let author = author(AuthorKey::Version(version_id.clone()));
                (ChangeKind::Downloaded, Some(id.as_str()), author, restore_version())
            }
            Step::MoveRemote { from, id, wanted, .. } => {
                let can_undo = wanted.is_none() && is_inside(from);
                let undo = can_undo.then(|| Undo::MoveBack { from: from.clone() });
                (ChangeKind::Moved, Some(id.as_str()), Author::ThisDevice, undo)
            }
            // Sync also moves items by itself: out of the way, or back after a refusal.
            Step::MoveLocal { from, id, wanted, .. } => {
                let is_followed = wanted.is_none();
                let author =
                    if is_followed { author(AuthorKey::Move(id.clone())) } else { Author::Unknown };
                let undo = (author != Author::Unknown && is_inside(from))
                    .then(|| Undo::MoveBack { from: from.clone() });
                (ChangeKind::Moved, Some(id.as_str()), author, undo)
            }
            Step::DeleteLocalFile { .. } | Step::DeleteLocalFolder { .. } => {
                return Some(Self::of_removal(step.path(), item, authors));
            }
            Step::DeleteRemote { id, version_id, .. } => {
                let undo = Undo::RestoreFromTrash { version_id: version_id.clone() };
                (ChangeKind::DeletedOnServer, Some(id.as_str()), Author::ThisDevice, Some(undo))
            }
            _ => return None,
        };
        let item_id = id.filter(|id| !id.is_empty()).map(str::to_owned);
        let undo = undo.filter(|_| item_id.is_some());
        Some(Self { kind, path: step.path().to_owned(), item_id, author, undo })
    }
}
