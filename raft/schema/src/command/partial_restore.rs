//! Commands that restore one share, folder or file from a backup, or repair lost content.

use node_base::{JobId, Sha256, TenantId, Timestamp};
use serde::{Deserialize, Serialize};

use super::output::RedundantCopies;
use super::{JobLease, LeaseStatus, NewChunk, ParentRef, commands};
use crate::backup_target::StoredTarget;
use crate::table::acl::Entry;
use crate::table::antivirus::ScanVerdict;
use crate::table::attribute::Attributes;
use crate::table::dav::Properties;
use crate::table::item::{Item, ItemId, Version};
use crate::table::partial_restore::{Cursor, Issue, Selection};
use crate::table::people::Principal;
use crate::table::quota::Quota;
use crate::table::share::{Member, Share};
use crate::table::sharing::ShareV1;
use crate::table::transfer::WrappedKey;

pub const ACTIONS_MAX: usize = 100;
/// The kind of the job that replaces lost chunks from the scheduled backups.
pub const REPAIR_JOB: &str = "backup_repair";
/// The most chunks that one command replaces.
pub const REPAIR_CHUNKS_MAX: usize = 1_000;

commands! {
    pub enum PartialRestoreCommand in Command::PartialRestore {
        /// Starts a restore, or returns the unfinished one of the same selection.
        StartRestore { snapshot: u32, backup_at: Timestamp, selection: Selection }
            -> JobId, feature_level 3, by User | Node, escalates_to WriteContent,
            outlives_caller Nothing, tenant_alive ViaRows, guests IfPermitted,
            scoped_tokens Refused;
        ApplyBatch { lease: JobLease, tenant: TenantId, batch: Box<Batch> }
            -> LeaseStatus, feature_level 3, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Applies a batch together with the restrictions made since the backup. There is one
        /// origin for each item, in the same order. The issues are added to the report.
        ApplyRestrictedBatch {
            lease: JobLease,
            tenant: TenantId,
            batch: Box<Batch>,
            origins: Vec<Origin>,
            issues: Vec<Issue>,
        } -> LeaseStatus, feature_level 4, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Starts a repair, or returns the unfinished one.
        StartRepair {} -> JobId, feature_level 4, by User | Node, escalates_to Nothing,
            tenant_alive ViaRows, guests IfPermitted, scoped_tokens Refused;
        /// Replaces those of the chunks that are recorded as lost.
        RepairChunks { tenant: TenantId, chunks: Vec<NewChunk> }
            -> RedundantCopies, feature_level 4, by Node, escalates_to Nothing,
            tenant_alive ViaRows;
        /// Like `StartRestore`, from a backup location other than that of the schedule.
        StartRestoreFrom {
            snapshot: u32,
            backup_at: Timestamp,
            selection: Selection,
            source: Box<RestoreSource>,
        } -> JobId, feature_level 5, by Node, escalates_to Nothing, tenant_alive ViaRows;
    }
}

/// The backup location to read. It is the job's checkpoint, so it is erased when the job ends.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RestoreSource {
    pub target: StoredTarget,
    /// `None` for the cluster's own keys, or the key that is stored in the target.
    pub key: Option<WrappedKey>,
}

/// The identity of an item in the backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    pub item: ItemId,
    /// Digests of the links on its folders and share that showed it.
    pub links: Vec<Sha256>,
}

/// Consecutive actions of a restore.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Batch {
    /// How many batches came before it.
    pub number: u64,
    /// The number of items to restore, in the first batch.
    pub total: Option<u64>,
    pub actions: Vec<Action>,
    /// The names of the users and groups in these actions that no longer exist.
    pub missing_principals: Vec<String>,
    /// `None` ends the job.
    pub next: Option<Cursor>,
}

/// Items come in depth-first order. A version follows the pages of its manifest, and is not
/// restored if chunks were left out because they are unreadable.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Action {
    /// Creates the share that is the destination.
    Share(Box<SavedShare>),
    Destination(ParentRef),
    Page(Vec<NewChunk>),
    Item(Box<SavedItem>),
    /// An older version of the last file.
    Version {
        path: String,
        version: Box<SavedVersion>,
    },
    /// Comments on the last file, after its versions. Needs feature level 4.
    Comments(Vec<super::comment::SavedComment>),
    /// Attributes of the item of the previous action, which has this depth. Needs feature level 4.
    Attributes {
        depth: u32,
        attributes: Attributes,
    },
    /// The backup knows that this version of the last file is infected. It is in the same batch as
    /// the version. Needs feature level 7.
    Infection {
        number: u32,
        verdict: ScanVerdict,
    },
}

impl Action {
    /// Returns the chunks that must be stored before the action is applied.
    pub fn chunks_mut(&mut self) -> Option<&mut Vec<NewChunk>> {
        match self {
            Self::Share(_)
            | Self::Destination(_)
            | Self::Comments(_)
            | Self::Attributes { .. }
            | Self::Infection { .. } => None,
            Self::Page(chunks) => Some(chunks),
            Self::Item(item) => item.version.as_mut().map(|version| &mut version.chunks),
            Self::Version { version, .. } => Some(&mut version.chunks),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SavedShare {
    #[serde(serialize_with = "ShareV1::write", deserialize_with = "ShareV1::read")]
    pub row: Share,
    /// The name to use instead, if a live share has the same.
    pub new_name: Option<String>,
    pub members: Vec<(Principal, Member)>,
    pub entries: Vec<Entry>,
    pub quota: Option<Quota>,
}

/// An item of the backup. Entries that stand for a membership state what it gave at the time.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SavedItem {
    pub path: String,
    /// The number of restored folders between the destination and the item.
    pub depth: u32,
    pub row: Item,
    pub entries: Vec<Entry>,
    /// What the item inherited, nearest first, if this job does not restore its parent.
    pub inherited: Option<Vec<Entry>>,
    pub properties: Option<Properties>,
    /// A file's current version.
    pub version: Option<SavedVersion>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SavedVersion {
    pub number: u32,
    /// Its `content` is ignored.
    pub row: Version,
    /// Empty if the content came in pages.
    pub chunks: Vec<NewChunk>,
}
