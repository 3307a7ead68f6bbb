//! Legal holds, retention policies, eDiscovery exports and point-in-time restores.

use node_base::{
    ExportId, FileId, FolderId, GroupId, HoldItemId, JobId, LegalHoldId, Name, RetentionPolicyId,
    ShareId, TenantId, Timestamp, UserId, VersionId,
};
use serde::{Deserialize, Serialize};

use super::acl::Target;
use super::item::{ItemId, Parent};
use super::key::{KeyReader, Part};
use super::people::Principal;
use super::tables;
use crate::caller::UserCaller;

tables! {
    LegalHolds(235, "legal_holds"): (TenantId, LegalHoldId) => LegalHold,
        owner Tenant, tenant_archive Exported;
    HoldItems(236, "hold_items"): (TenantId, LegalHoldId, HoldItemId) => HoldItem,
        owner Tenant, tenant_archive Exported, where deleted_with LegalHolds[0, 1];
    RetentionPolicies(237, "retention_policies"): (TenantId, RetentionPolicyId) => RetentionPolicy,
        owner Tenant, tenant_archive Exported;
    /// The rules that apply to the files of a subject.
    Bindings(238, "rule_bindings"): (TenantId, Subject, RuleId) => Binding,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore Nothing;
    /// The reverse index of [`Bindings`].
    RuleSubjects(239, "rule_subjects"): (TenantId, RuleId, Subject) => (),
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore Nothing,
        where child_of Bindings[0, 2, 1];
    /// Rules that have ended. Their bindings have no effect and are deleted in bounded steps.
    RetiredRules(240, "retired_rules"): (TenantId, RuleId) => (),
        owner Tenant, tenant_archive Exported;
    /// The log index at which a tenant's rules last changed. A tenant without bindings has no row,
    /// so that every check costs it one lookup.
    RuleRevisions(241, "rule_revisions"): (TenantId,) => u64, owner Tenant, tenant_archive Exported;
    /// How far expiry has come past protected trash (0) and versions (1) in a share.
    ExpiryCursors(242, "expiry_cursors"): (TenantId, ShareId, u8) => ExpiryCursor,
        owner Tenant, tenant_archive Omitted;
    /// One row per tenant with a retention policy that has an action.
    RetentionRuns(243, "retention_runs"): (TenantId,) => RetentionRun,
        owner Tenant, tenant_archive Exported;
    Exports(244, "ediscovery_exports"): (TenantId, ExportId) => Export,
        owner Tenant, tenant_archive Exported;
    /// Kept as long as the job, oldest first.
    Restores(245, "restores"): (JobId,) => Restore, owner Job, tenant_archive Omitted;
    /// What the change feed says about each item that changed after a restore's point in time.
    RestoreHistories(246, "restore_histories"): (JobId, ItemId) => PastState,
        owner Job, tenant_archive Omitted, on_item copy Nothing, move Nothing, restore Nothing;
    RestoreTasks(247, "restore_tasks"): (JobId, ItemId) => RestoreTask,
        owner Job, tenant_archive Omitted, on_item copy Nothing, move Nothing, restore Nothing;
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LegalHold {
    pub name: String,
    pub description: String,
    pub created_by: UserId,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    pub released: Option<(Timestamp, UserId)>,
}

/// One scope of a legal hold.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HoldItem {
    pub subject: Subject,
    /// Comma-separated wildcard patterns for file names. `None` matches every file.
    pub include: Option<String>,
    pub exclude: Option<String>,
    pub created_by: UserId,
    pub created_at: Timestamp,
}

/// A set of files that a rule can apply to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Subject {
    Tenant,
    /// The files that the user owns, and all files in the user's shares.
    User(UserId),
    /// The files in the group's shares, and those of its members.
    Group(GroupId),
    Share(ShareId),
    Folder(FolderId),
    File(FileId),
}

impl Subject {
    /// Returns the text of its id, which is empty for the tenant.
    pub fn id_text(self) -> String {
        match self {
            Self::Tenant => String::new(),
            Self::User(id) => id.to_string(),
            Self::Group(id) => id.to_string(),
            Self::Share(id) => id.to_string(),
            Self::Folder(id) => id.to_string(),
            Self::File(id) => id.to_string(),
        }
    }
}

impl From<ItemId> for Subject {
    fn from(item: ItemId) -> Self {
        match item {
            ItemId::Folder(id) => Self::Folder(id),
            ItemId::File(id) => Self::File(id),
        }
    }
}

impl From<Principal> for Subject {
    fn from(principal: Principal) -> Self {
        match principal {
            Principal::User(id) => Self::User(id),
            Principal::Group(id) => Self::Group(id),
        }
    }
}

impl Part for Subject {
    const NAMES_ITEM: bool = true;

    fn write(&self, bytes: &mut Vec<u8>) {
        let (kind, id) = match self {
            Self::Tenant => (0, [0; 16]),
            Self::User(id) => (1, id.to_bytes()),
            Self::Group(id) => (2, id.to_bytes()),
            Self::Share(id) => (3, id.to_bytes()),
            Self::Folder(id) => (4, id.to_bytes()),
            Self::File(id) => (5, id.to_bytes()),
        };
        bytes.push(kind);
        bytes.extend(id);
    }

    fn read(reader: &mut KeyReader<'_>) -> Option<Self> {
        let ([kind], id) = (reader.array::<1>()?, reader.array::<16>()?);
        match kind {
            0 => Some(Self::Tenant),
            1 => Some(Self::User(UserId::from_bytes(id))),
            2 => Some(Self::Group(GroupId::from_bytes(id))),
            3 => Some(Self::Share(ShareId::from_bytes(id))),
            4 => Some(Self::Folder(FolderId::from_bytes(id))),
            5 => Some(Self::File(FileId::from_bytes(id))),
            _ => None,
        }
    }
}

/// A rule that protects files from permanent deletion.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RuleId {
    Hold(LegalHoldId, HoldItemId),
    Policy(RetentionPolicyId),
}

impl Part for RuleId {
    fn write(&self, bytes: &mut Vec<u8>) {
        match self {
            Self::Hold(hold, item) => {
                bytes.push(0);
                bytes.extend(hold.to_bytes());
                bytes.extend(item.to_bytes());
            }
            Self::Policy(policy) => {
                bytes.push(1);
                bytes.extend(policy.to_bytes());
            }
        }
    }

    fn read(reader: &mut KeyReader<'_>) -> Option<Self> {
        let ([kind], id) = (reader.array::<1>()?, reader.array::<16>()?);
        match kind {
            0 => {
                let item = HoldItemId::from_bytes(reader.array()?);
                Some(Self::Hold(LegalHoldId::from_bytes(id), item))
            }
            1 => Some(Self::Policy(RetentionPolicyId::from_bytes(id))),
            _ => None,
        }
    }
}

/// Why a rule applies to a subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Binding {
    /// The subject left the rule's scope. It stays protected, but a policy's action spares it.
    Pinned,
    /// The rule names the subject.
    Scope,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionPolicy {
    pub name: String,
    pub description: String,
    pub terms: RetentionTerms,
    pub created_by: UserId,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
}

/// What a retention policy does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionTerms {
    pub scope: Vec<Subject>,
    pub trigger: RetentionTrigger,
    /// Days after the trigger during which nothing can be permanently deleted.
    pub minimum_days: u32,
    /// Days after the trigger at which the action is due. `None` means never.
    pub retention_days: Option<u32>,
    pub action: RetentionAction,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RetentionTrigger {
    Creation,
    Modification,
}

/// Ordered by precedence: of several actions that are due, the greatest is taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RetentionAction {
    /// Makes the file read-only.
    Archive,
    /// Hides the file from everyone but administrators.
    Quarantine,
    /// Moves the file to the trash.
    Delete,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionRun {
    /// The latest job.
    pub job: JobId,
    /// The last file that the job has examined.
    pub after: Option<FileId>,
    pub next_at: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpiryCursor {
    /// The last entry that was skipped: its time, item and version number.
    pub after: (Timestamp, ItemId, u32),
    /// The rule revision and the time at which the pass began.
    pub revision: u64,
    pub started_at: Timestamp,
}

/// The versions that a legal hold covers and that existed at `created_at`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Export {
    pub hold: LegalHoldId,
    pub hold_name: String,
    pub contents: ExportContents,
    pub created_by: UserId,
    pub created_at: Timestamp,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportContents {
    pub files: u64,
    pub versions: u64,
    pub bytes: u64,
    /// The last file of each archive but the last.
    pub part_ends: Vec<FileId>,
}

/// Why a compliance rule rejects a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum ComplianceRefusal {
    #[error("a legal hold covers the content")]
    LegalHold,
    #[error("a retention policy keeps the content until {until}")]
    Retention { until: Timestamp },
    #[error("another restore is running in the share")]
    RestoreRunning,
}

/// The folder or share whose contents are restored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreRoot {
    pub share: ShareId,
    pub folder: Parent,
}

impl RestoreRoot {
    pub fn target(self) -> Target {
        self.folder.map_or(Target::Share(self.share), |folder| Target::Item(ItemId::Folder(folder)))
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Restore {
    /// Every step is authorized as this user, with the current permissions.
    pub caller: UserCaller,
    pub root: RestoreRoot,
    pub source: RestoreSource,
    pub phase: RestorePhase,
    pub counts: RestoreCounts,
    pub undone_by: Option<JobId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RestoreSource {
    PointInTime(Timestamp),
    /// The state that this restore replaced.
    Undo(JobId),
}

/// The phases of a restore, in order. Each holds the position from which it continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RestorePhase {
    /// Reads the change feed backwards, from this entry.
    Read(u64),
    /// Decides what to do with each item.
    Plan(Option<ItemId>),
    /// Brings back locations, names and contents.
    Revert(Option<ItemId>),
    /// Moves newer items to the trash.
    Trash(Option<ItemId>),
    /// Replaces `Read` if an item has been in another share (feature level 3). Reads the tenant's
    /// feed backwards. `has_gap` is set once a change in another share is no longer kept.
    ReadTenant { entry: u64, share_entry: u64, has_gap: bool },
}

/// Numbers of items. One item can be both moved and reverted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreCounts {
    /// Files that get their earlier content.
    pub reverted: u64,
    /// Items that get their earlier name or location.
    pub moved: u64,
    pub undeleted: u64,
    pub trashed: u64,
    /// Items or versions that were permanently deleted, or moved to another share.
    pub unavailable: u64,
    /// Items that a permission, lock or name rule kept from being restored.
    pub skipped: u64,
}

/// An item at a restore's point in time. `None` means that this has not changed since.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastState {
    pub location: Option<(Parent, Name)>,
    /// Whether it existed and was not itself in the trash.
    pub was_live: Option<bool>,
    /// A file may have other content. A folder may have changes inside that no feed lists.
    pub is_updated: bool,
}

/// A state that a restore gives to an item, or takes from it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ItemTarget {
    /// `None` means in the trash.
    pub location: Option<(Parent, Name)>,
    /// `None` leaves the content as it is.
    pub version: Option<VersionId>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreTask {
    pub target: ItemTarget,
    /// The state before the restore first changed the item, which an undo brings back.
    pub replaced: Option<ItemTarget>,
    pub is_done: bool,
}

impl RestoreCounts {
    pub fn include(&mut self, more: Self) {
        self.reverted += more.reverted;
        self.moved += more.moved;
        self.undeleted += more.undeleted;
        self.trashed += more.trashed;
        self.unavailable += more.unavailable;
        self.skipped += more.skipped;
    }
}
