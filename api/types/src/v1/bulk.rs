//! Bulk operations: one action on a selection of files and folders.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::error::ItemError;
use super::jobs::Job;

/// What to do with the items. `delete` moves them to the trash, and `purge` deletes items in the
/// trash permanently.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum BulkAction {
    Move,
    Copy,
    Delete,
    Restore,
    Purge,
}

/// What a move or copy does if the name is taken. `keep_both` gives the item a numbered name.
/// `replace` moves the other item to the trash, and fails unless both are files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum OnConflict {
    Fail,
    KeepBoth,
    Replace,
}

/// One item of a selection. Its fields override those of the request.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct BulkItem {
    /// The id of a file or folder.
    pub id: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// Its name after a move or copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on_conflict: Option<OnConflict>,
    /// With `replace`, the only file that may be replaced. Another of that name is a conflict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<String>,
    /// A revision. If the item has changed since, it fails with `PRECONDITION_FAILED`. For a
    /// move or deletion, a change of its contents counts too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unchanged_since: Option<u64>,
    /// A file that is restored from the trash once this item has been moved or deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restores: Option<String>,
}

impl BulkItem {
    pub fn new(id: String) -> Self {
        Self { id, ..Self::default() }
    }
}

/// An action and its items.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct BulkRequest {
    pub action: BulkAction,
    /// At most 100,000.
    pub items: Vec<BulkItem>,
    /// The id of the folder or share that a move or copy goes to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// The default is `fail`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on_conflict: Option<OnConflict>,
}

impl BulkRequest {
    pub const fn new(action: BulkAction, items: Vec<BulkItem>) -> Self {
        Self { action, items, to: None, on_conflict: None }
    }
}

/// `unchanged` means that the item was already there. `included` means that the selection has a
/// folder above the item, whose result counts for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum BulkStatus {
    Done,
    Unchanged,
    Included,
    Failed,
}

/// What happened to one item. A failed item has not changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct BulkResult {
    pub id: String,
    pub status: BulkStatus,
    /// The id of the copy, or of the file to which a version has returned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub result_id: Option<String>,
    /// Its name after a move, copy or restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Send it with the operation's `undo_action` to take the change back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo: Option<BulkItem>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<ItemError>,
}

impl BulkResult {
    pub const fn new(id: String, status: BulkStatus) -> Self {
        Self { id, status, result_id: None, name: None, undo: None, error: None }
    }
}

/// A bulk operation with a page of its results.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct BulkOperation {
    /// Null if the operation is finished and all results are here.
    pub job: Option<Job>,
    /// The number of different items.
    pub total: u32,
    /// In the order in which the items were handled, which can differ from that of the request.
    pub results: Vec<BulkResult>,
    /// Null for a restore or a purge.
    pub undo_action: Option<BulkAction>,
}

/// Selects the results of a bulk job.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct BulkQuery {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 10_000, default = 10_000)]
    pub limit: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}

/// The items of an archive.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct ArchiveSelection {
    /// Up to 100,000 ids of files and folders, separated by commas.
    pub ids: String,
}
