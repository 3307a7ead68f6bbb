//! Restoring a folder or share to a point in time.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::ItemType;
use super::jobs::Job;
use crate::Time;

/// What to restore, and to which time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct RestorePoint {
    /// The id of a folder or share.
    pub resource_id: String,
    /// Changes after this time are taken back.
    #[param(value_type = String, format = DateTime)]
    pub at: Time,
}

/// Numbers of items. One file can be both moved and reverted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct RestoreCounts {
    /// Files that get their earlier content.
    pub reverted: u64,
    /// Items that get their earlier name or location.
    pub moved: u64,
    /// Items that come out of the trash. A folder counts once.
    pub undeleted: u64,
    /// Newer items that go to the trash. A folder counts once.
    pub trashed: u64,
    /// Items or versions that were permanently deleted, or moved to another share.
    pub unavailable: u64,
    /// Items that a permission, lock or name rule kept from being restored. In an undo, also those
    /// that were changed after the restore.
    pub skipped: u64,
}

/// What a restore would do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestorePreview {
    /// The earliest time that can be restored.
    pub earliest: Time,
    pub counts: RestoreCounts,
    /// False if there are more changes than a preview reads. The restore itself has no limit.
    pub is_complete: bool,
    /// Up to 100 of the affected items.
    pub sample: Vec<RestoreChange>,
}

/// What a restore would do to one item.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestoreChange {
    pub resource_type: ItemType,
    pub resource_id: String,
    /// Its current path in the share.
    pub path: String,
    /// Its name afterwards. Null if it goes to the trash.
    pub restored_name: Option<String>,
    /// One or more actions.
    pub actions: Vec<RestoreAction>,
}

/// One effect of a restore on an item.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RestoreAction {
    Undelete,
    /// Its earlier name or location.
    Move,
    /// Its earlier content.
    Revert,
    Trash,
}

/// A restore, or the undo of one. It is kept as long as its job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Restore {
    /// The id of its job.
    pub id: String,
    pub share_id: String,
    /// Null if the entire share is restored.
    pub folder_id: Option<String>,
    /// Null for an undo.
    pub at: Option<Time>,
    /// The restore that this one undoes.
    pub undoes: Option<String>,
    /// The latest undo of this restore.
    pub undone_by: Option<String>,
    pub counts: RestoreCounts,
    pub job: Job,
}

/// The grants and links that a restore did not bring back.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct LostAccessList {
    /// The first 100.
    pub items: Vec<LostAccess>,
    pub total: u64,
}

impl LostAccessList {
    pub const fn new(items: Vec<LostAccess>, total: u64) -> Self {
        Self { items, total }
    }
}

/// Access to one item that a restore did not bring back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct LostAccess {
    /// The id of the file or folder.
    pub resource_id: String,
    /// Its current path. Null if it is deleted, or the caller cannot read it.
    pub path: Option<String>,
    /// Who had the access: `user`, `group`, `everyone`, `creator_owner`, `link`, or `others` if
    /// only the user who restored the item can open it. More values may follow.
    pub holder_type: String,
    /// The id of the user, group or link.
    pub holder_id: Option<String>,
    /// The name of the user or group.
    pub holder_name: Option<String>,
}

impl LostAccess {
    pub fn new(
        resource_id: String,
        path: Option<String>,
        holder_type: &str,
        holder_id: Option<String>,
    ) -> Self {
        Self {
            resource_id,
            path,
            holder_type: holder_type.to_owned(),
            holder_id,
            holder_name: None,
        }
    }
}

/// Selects the folder or share whose restores are listed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct RestoresQuery {
    /// The id of a folder or share.
    pub resource_id: String,
}

/// Restores and undos, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct RestoreList {
    pub restores: Vec<Restore>,
    /// The earliest time that can be restored.
    pub earliest: Time,
}

impl RestoreList {
    pub const fn new(restores: Vec<Restore>, earliest: Time) -> Self {
        Self { restores, earliest }
    }
}

/// What the undo of a restore would do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct UndoPreview {
    /// The items that get the state that they had before the restore.
    pub undone: u64,
    /// The items that stay as they are, because someone has changed them after the restore.
    pub kept: u64,
    /// Up to 100 of the kept items.
    pub sample: Vec<super::Item>,
}

impl UndoPreview {
    pub const fn new(undone: u64, kept: u64, sample: Vec<super::Item>) -> Self {
        Self { undone, kept, sample }
    }
}
