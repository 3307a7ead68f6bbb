//! Commands for connectors. A connector syncs a folder with its *source*, an SMB share or a
//! SharePoint library. A *record* is an item's state at the last sync, and changes atomically with
//! the item. A `Belonging` is something that keeps working after the user who set it up has left.

use node_base::{
    ConflictId, ConnectorId, Generation, JobId, PermissionSet, Sha256, TenantId, UploadId, UserId,
};
use serde::{Deserialize, Serialize};

use super::{JobLease, NewFile, ParentRef, TypedOutput, commands};
use crate::outcome::{CommandOutput, Refusal};
use crate::table::acl::{AppliesTo, Effect, Target, Trustee};
use crate::table::belonging::Belonging;
use crate::table::connector::{
    Connector, IdentityMapping, KeptBackReason, PathList, RunCounts, RunMode, RunReport,
    SourcePrincipal, SourceReaders, SyncRecord,
};
use crate::table::import::GroupBond;
use crate::table::item::ItemId;
use crate::table::save::SaveSign;

/// The kind of the job that executes one run. Its checkpoint is the connector's id.
pub const CONNECTOR_JOB: &str = "connector";
/// The most changes in one [`ApplyChanges`], and the most items that one deletion covers.
pub const CHANGES_MAX: usize = 500;
/// The most rows of a mapping table.
pub const MAPPINGS_MAX: usize = 20_000;
/// The most source principals that are listed for a connector.
pub const PRINCIPALS_MAX: usize = 2_000;

commands! {
    pub enum ConnectorCommand in Command::Connector {
        Create { row: Box<Connector> } -> ConnectorId, feature_level 2, by User,
            escalates_to WriteContent, outlives_caller Created, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        /// `base` is the [`ETag`](crate::table::etag) of the row that the caller read.
        Update { id: ConnectorId, base: u64, row: Box<Connector> } -> (), feature_level 2, by User,
            escalates_to WriteContent, outlives_caller Changed(Belonging::Connector(*id)),
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens Refused;
        Delete { id: ConnectorId } -> (), feature_level 2, by User, escalates_to Nothing,
            outlives_caller Changed(Belonging::Connector(*id)), tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        SetPaused { id: ConnectorId, is_paused: bool } -> (), feature_level 2, by User,
            escalates_to Nothing,
            outlives_caller Changed(Belonging::Connector(*id)) if !*is_paused,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens Refused;
        SetMappings { id: ConnectorId, mappings: Vec<IdentityMapping> } -> (), feature_level 2,
            by User, escalates_to WriteContent, outlives_caller Changed(Belonging::Connector(*id)),
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens Refused;
        /// Fails with `AlreadyExists` while a run is in progress.
        StartRun { tenant: TenantId, id: ConnectorId, mode: RunMode }
            -> JobId, feature_level 2, by User | Node, escalates_to Nothing, tenant_alive ViaRows,
            guests IfPermitted, scoped_tokens Refused;
        /// Applies each change on its own, as the connector's account.
        ApplyChanges { run: RunLease, changes: Vec<ConnectorChange> }
            -> ChangeResults, feature_level 2, by Node, escalates_to Nothing, tenant_alive ViaRows;
        ReportRun { run: RunLease, report: RunReport, end: Option<RunEnd> }
            -> (), feature_level 2, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Deletes records that no connector uses any more, and returns how many rows it touched.
        DeleteStaleRecords { limit: u32 } -> u32, feature_level 2, by Node, escalates_to Nothing,
            tenant_alive ViaRows;
        /// Stores a run's lists, sorted by kind, before it reports its end.
        ReportRunPaths { run: RunLease, lists: Vec<PathList> } -> (), feature_level 3, by Node,
            escalates_to Nothing, tenant_alive ViaRows;
        /// Accepts the imported permissions of a folder that is no longer synced.
        KeepPermissions { target: Target } -> (), feature_level 5, by User, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens Refused;
        /// Records whether the SMB share has restrictions of its own.
        SetSourceRestricted { run: RunLease, is_restricted: bool } -> (), feature_level 5, by Node,
            escalates_to Nothing, tenant_alive ViaRows;
        /// Stores hashes of a run's locked paths before it reports its end. The list is empty if
        /// the run has other errors too.
        ReportLocks { run: RunLease, paths: Vec<u64> } -> (), feature_level 6, by Node,
            escalates_to Nothing, tenant_alive ViaRows;
        /// Lists up to [`CHANGES_MAX`] items as kept back, or unlists them if there is no reason.
        /// `author` gets one notice about them.
        ReportKeptBack {
            run: RunLease, items: Vec<ItemId>, reason: Option<KeptBackReason>,
            author: Option<UserId>
        } -> (), feature_level 6, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Notifies a user that the source has refused their deletion or move, with its answer.
        ReportRefusal { run: RunLease, user: UserId, target: Target, answer: String } -> (),
            feature_level 6, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Lets the next run publish up to [`CHANGES_MAX`] items that are kept back.
        ReleaseKeptBack { id: ConnectorId, items: Vec<ItemId> } -> (), feature_level 6, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted, scoped_tokens Refused;
        /// Replaces the bonds that a user has on these items of a move.
        SetMoveBonds { run: RunLease, user: UserId, bonds: Vec<GroupBond> } -> (), feature_level 7,
            by Node, escalates_to Nothing, tenant_alive ViaRows;
    }
}

/// A node's right to change a connector's share and records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunLease {
    pub tenant: TenantId,
    pub connector: ConnectorId,
    pub lease: JobLease,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunEnd {
    /// Why the run stopped early.
    pub failure: Option<String>,
    /// Only from a run that read all permissions.
    pub principals: Option<Vec<SourcePrincipal>>,
    /// What a dry run would have done.
    pub planned: Option<RunCounts>,
}

/// A change of one item, its permissions and its record: all of it happens, or nothing.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ConnectorChange {
    pub action: ChangeAction,
    pub acl: Option<ImportedAcl>,
    /// For new content, apply fills in the version and the conflict.
    pub record: Option<SyncRecord>,
    /// Added to the run's counts.
    pub counts: RunCounts,
}

impl From<ChangeAction> for ConnectorChange {
    fn from(action: ChangeAction) -> Self {
        Self { action, acl: None, record: None, counts: RunCounts::default() }
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ChangeAction {
    CreateFolder {
        parent: ParentRef,
        name: String,
    },
    /// A stale base version raises a conflict, which the connector's strategy resolves.
    CommitFile(Box<NewFile>),
    CompleteUpload {
        upload: UploadId,
        sha256: Sha256,
    },
    Move {
        item: ItemId,
        to: ParentRef,
        name: String,
    },
    /// Moves it to the trash, unless it or anything in it differs from its record.
    Delete(ItemId),
    /// Leaves the item's content and place alone.
    Keep(ItemId),
    /// Deletes the item's record.
    Forget(ItemId),
    /// Like `Delete`, for a file that a program seems to be saving. Needs level 3.
    DeleteDuringSave(ItemId, SaveSign),
    /// Restores an item that the connector has deleted. Needs level 3.
    Return {
        item: ItemId,
        to: ParentRef,
        name: String,
    },
    /// The item can no longer return. Needs level 3.
    ForgetDeparture(ItemId),
    /// Like `Keep`, for a user's item that the connector has just created at the source. Records
    /// who wrote it. Needs level 4.
    KeepAuthored {
        item: ItemId,
        source_owner: u64,
    },
    /// Restores a synchronized item that a user has moved to the trash. Needs level 5.
    Restore(ItemId),
    /// Like `Keep`, and records that the source may have had the item. Needs level 5.
    MarkPublished(ItemId),
    /// Like `Keep`, and records or forgets who can read the item at the source. Needs level 6.
    NoteReaders(ItemId, Option<Box<SourceReaders>>),
    /// Copies a file for the user whose edit the source does not accept. That user owns the copy,
    /// which is the change's item. Needs level 6.
    CopyForUser {
        item: ItemId,
        user: UserId,
        to: ParentRef,
        name: String,
    },
    /// Like `CopyForUser`, with the content of the version that has this number. Needs level 7.
    CopyVersionForUser {
        item: ItemId,
        version: u32,
        user: UserId,
        to: ParentRef,
        name: String,
    },
}

/// The complete ACL of an item.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedAcl {
    pub inherits: bool,
    /// Sorted.
    pub entries: Vec<ImportedEntry>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedEntry {
    pub layer: u16,
    pub effect: Effect,
    pub trustee: Trustee,
    pub applies_to: AppliesTo,
    pub permissions: PermissionSet,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppliedChange {
    pub item: ItemId,
    /// The version in the item's new record.
    pub version: Option<node_base::VersionId>,
    pub conflict: Option<ConflictId>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChangeResults {
    /// In the order of the changes.
    pub results: Vec<Result<AppliedChange, Refusal>>,
    /// Chunk copies that deduplication made unnecessary.
    pub redundant: Vec<(Sha256, Generation)>,
}

impl TypedOutput for ChangeResults {
    fn from_output(stored: CommandOutput) -> Option<Self> {
        if let CommandOutput::ConnectorChanges(results) = stored { Some(results) } else { None }
    }
}

impl TypedOutput for ConnectorId {
    fn from_output(stored: CommandOutput) -> Option<Self> {
        if let CommandOutput::Connector(id) = stored { Some(id) } else { None }
    }
}
