//! Bulk operations: one action on a selection of items, with a result for each.
//!
//! A small selection is done by its command, and leaves no row here. A large one is a job.

use node_base::{JobId, Name};
use serde::{Deserialize, Serialize};

use super::acl::Target;
use super::item::ItemId;
use super::tables;
use crate::caller::UserCaller;
use crate::outcome::Refusal;

tables! {
    /// It is deleted with its job.
    BulkJobs(1230, "bulk_jobs"): (JobId,) => BulkJob, owner Job, tenant_archive Omitted;
    /// The tasks of an unfinished job in pages of [`TASKS_PER_PAGE`], by the page's number.
    BulkTasks(1231, "bulk_tasks"): (JobId, u32) => Vec<BulkTask>,
        owner Job, tenant_archive Omitted;
    /// The results of one step, by the number of the first.
    BulkResults(1232, "bulk_results"): (JobId, u32) => Vec<BulkResult>,
        owner Job, tenant_archive Omitted;
}

pub const TASKS_PER_PAGE: usize = 200;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum BulkAction {
    Move,
    Copy,
    Delete,
    /// It also brings back the folders above an item, without their other contents.
    Restore,
    /// Only for items in the trash.
    Purge,
}

/// What a move or copy does if its name is taken.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum OnConflict {
    #[default]
    Fail,
    /// The item gets a numbered name.
    KeepBoth,
    /// A file takes the place of another file, which goes to the trash.
    Replace,
}

/// What to do with one item. It happens completely or not at all.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BulkTask {
    pub item: ItemId,
    /// The task fails if the item has a later revision. In a move or deletion, its contents count.
    pub unchanged_since: Option<u64>,
    /// The folder or share that a move or copy goes to.
    pub to: Option<Target>,
    pub name: Option<String>,
    pub on_conflict: OnConflict,
    /// With [`OnConflict::Replace`], the only file that may be replaced.
    pub replaces: Option<ItemId>,
    /// A file that comes out of the trash once this one has made room for it.
    pub restores: Option<ItemId>,
    /// The selection also has a folder above the item, which stands for it.
    pub is_included: bool,
}

impl BulkTask {
    pub const fn of(item: ItemId) -> Self {
        Self {
            item,
            unchanged_since: None,
            to: None,
            name: None,
            on_conflict: OnConflict::Fail,
            replaces: None,
            restores: None,
            is_included: false,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BulkResult {
    pub item: ItemId,
    pub status: BulkStatus,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum BulkStatus {
    Done(BulkChange),
    /// The item was already where the task would have put it.
    Unchanged,
    Included,
    Failed(Refusal),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BulkChange {
    /// The item itself, its copy, or the file to which a version has returned.
    pub item: ItemId,
    /// Its name after a move, copy or restore, if the caller can read it.
    pub name: Option<Name>,
    /// The task that takes the change back, unless the item has changed again.
    pub undo: Option<BulkTask>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BulkJob {
    /// Every task is authorized as this user, with the current permissions.
    pub caller: UserCaller,
    pub action: BulkAction,
    /// The log index of the command that started it.
    pub started: u64,
    /// A folder with more rows than this gets a job of its own.
    pub rows: u32,
    /// The tasks that have a result.
    pub done: u32,
    pub total: u32,
    /// The job of the next task's folder.
    pub waits_for: Option<BulkWait>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BulkWait {
    pub job: JobId,
    pub item: ItemId,
    /// It lacks the revision, and for a copy the id.
    pub undo: Option<BulkTask>,
}
