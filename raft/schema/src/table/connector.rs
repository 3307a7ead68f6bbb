//! Connectors: server-side syncs between a folder and a *source* (an SMB share or a SharePoint
//! library). A run compares both sides with the records of the last sync. Its *deletion guard*
//! holds mass deletions until an administrator confirms them.

use node_base::{
    ConflictId, ConnectorId, Duration, FolderId, JobId, Sha256, ShareId, TenantId, Timestamp,
    UserId, VersionId,
};
use serde::{Deserialize, Serialize};

use super::acl::{Target, Trustee};
use super::item::{ItemId, Items, Parent};
use super::people::Principal;
use super::share::{ConflictStrategy, Shares};
use super::tables;
use crate::secret::SealedSecret;

tables! {
    Connectors(183, "connectors"): (TenantId, ConnectorId) => Connector,
        owner Tenant, tenant_archive Exported;
    ConnectorStates(184, "connector_states"): (TenantId, ConnectorId) => ConnectorState,
        owner Tenant, tenant_archive Exported, where deleted_with Connectors[0, 1];
    /// By number, oldest first.
    ConnectorRuns(185, "connector_runs"): (TenantId, ConnectorId, u64) => Run,
        owner Tenant, tenant_archive Exported, where deleted_with Connectors[0, 1];
    /// By [`ConnectorState::generation`] and item.
    SyncRecords(186, "connector_records"): (TenantId, ConnectorId, u32, ItemId) => SyncRecord,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing;
    /// Generations of records that wait to be deleted.
    StaleRecords(187, "stale_connector_records"): (TenantId, ConnectorId, u32) => (),
        owner Tenant, tenant_archive Exported;
    IdentityMappings(188, "identity_mappings"): (TenantId, ConnectorId) => Vec<IdentityMapping>,
        owner Tenant, tenant_archive Exported, where deleted_with Connectors[0, 1];
    /// The principals that the last complete run found in the source's permissions.
    SourcePrincipals(189, "source_principals"): (TenantId, ConnectorId) => Vec<SourcePrincipal>,
        owner Tenant, tenant_archive Exported, where deleted_with Connectors[0, 1];
    /// By the number of the run. A run with nothing to list has no row.
    RunPaths(315, "connector_run_paths"): (TenantId, ConnectorId, u64) => Vec<PathList>,
        owner Tenant, tenant_archive Exported,
        where deleted_with Connectors[0, 1], child_of ConnectorRuns[0, 1, 2];
    /// What the deletion guard remembers, oldest first.
    RecentDeletions(660, "connector_deletions"): (TenantId, ConnectorId) => Vec<DeletionCount>,
        owner Tenant, tenant_archive Exported, where deleted_with Connectors[0, 1];
    /// The users whose membership ended or was reduced while a connector imported permissions into
    /// the share. Its ACLs give them no more than their roles do. `Everyone` stands for all who are
    /// not members, once the share has stopped being public.
    RoleLimits(661, "role_limits"): (TenantId, ShareId, Trustee) => (),
        owner Tenant, tenant_archive Exported, where deleted_with Shares[0, 1];
    /// The items that a user created in the share, and a connector then created at its source.
    AuthoredItems(662, "connector_authored_items"): (TenantId, ItemId) => AuthoredItem,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where deleted_with Items[0, 1];
    /// The folder that a run found at [`Connector::target_path`]. It stays the target wherever it
    /// moves, and the row outlives it, so that no other folder takes its place unnoticed.
    ConnectorTargets(875, "connector_targets"): (TenantId, ConnectorId) => FolderId,
        owner Tenant, tenant_archive Exported, where deleted_with Connectors[0, 1];
    /// Folders whose imported permissions are no longer refreshed, until an administrator decides.
    /// A row outlives its connector. That of a purged folder goes when the next one is added.
    FormerTargets(894, "former_connector_targets"): (TenantId, Target) => FormerTarget,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing;
    /// The files that a retention policy has deleted, keyed like [`SyncRecords`]. Their deletion at
    /// the source needs confirmation. A row outlives the file and the policy, but not the record.
    RetentionDeletions(896, "connector_retention_deletions"):
        (TenantId, ConnectorId, u32, ItemId) => (),
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing;
    /// The connectors whose sources may have had a user's item, and may have restricted it.
    PublishedItems(897, "connector_published_items"): (TenantId, ItemId) => Vec<ConnectorId>,
        owner Tenant, tenant_archive Exported,
        on_item copy Nothing, move Nothing, restore Run(Published), where deleted_with Items[0, 1];
    /// The connectors whose SMB share had restrictions of its own when a run could last read them.
    RestrictedSources(898, "connector_restricted_sources"): (TenantId, ConnectorId) => (),
        owner Tenant, tenant_archive Exported, where deleted_with Connectors[0, 1];
    /// Who could read an item at each source, for connectors that do not import permissions. A row
    /// outlasts the item's record, and decides whether the item may return there.
    ItemReaders(899, "connector_item_readers"):
        (TenantId, ItemId) => Vec<(ConnectorId, SourceReaders)>,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where deleted_with Items[0, 1];
    /// The paths that the last run found locked, if it had no other errors.
    LockedPaths(889, "connector_locked_paths"): (TenantId, ConnectorId) => Vec<LockedPath>,
        owner Tenant, tenant_archive Exported, where deleted_with Connectors[0, 1];
    /// The items that each connector's last complete run did not copy to its source, because they
    /// could have gained readers there.
    KeptBackItems(888, "connector_kept_back_items"):
        (TenantId, ItemId) => Vec<(ConnectorId, KeptBack)>,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where deleted_with Items[0, 1];
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptBack {
    /// As in [`ConnectorState::generation`].
    pub generation: u32,
    pub reason: KeptBackReason,
    /// The item's folder when an administrator released it. The release holds only there.
    pub released_in: Option<Parent>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum KeptBackReason {
    /// It is not known to have been open at the source.
    Private,
    /// Its imported permissions admit fewer users than it would have at the source.
    MoreReaders,
    /// It, or a folder above it, has its own permissions in the share.
    Restricted,
    /// It is a conflict copy, and its original is not beside it at the source.
    ConflictCopy,
    /// A folder above it is kept back.
    Folder,
}

impl KeptBackReason {
    /// The other reasons end with a change in the share, or with the release of the folder.
    pub const fn is_releasable(self) -> bool {
        matches!(self, Self::Private | Self::MoreReaders)
    }
}

/// How long a file can stay locked before that is a problem. Documents stay open for a working day.
pub const LOCK_PERIOD: Duration = Duration::from_secs(24 * 3_600);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockedPath {
    /// A hash of the path.
    pub path: u64,
    /// The first of the consecutive runs that found it locked.
    pub since: Timestamp,
}

/// An item's permissions at the source, when a run last read them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceReaders {
    /// As in [`ConnectorState::generation`].
    pub generation: u32,
    /// The item's folder then. That folder may have kept out users whom the item admits.
    pub parent: Parent,
    /// A hash of the source's id and content tag.
    pub content: u64,
    /// `None` if they could not be read, or name too many principals.
    pub readers: Option<Readers>,
}

/// The principals that an ACL names for reading, as sorted hashes of their ids. 0 is everyone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Readers {
    pub allowed: Vec<u64>,
    pub denied: Vec<u64>,
    /// Inheritance is switched off at the source.
    pub is_protected: bool,
}

/// How long the deletion guard counts a deletion.
pub const DELETION_PERIOD: Duration = Duration::from_secs(3_600);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerTarget {
    pub connector: ConnectorId,
    pub connector_name: String,
}

/// The files that a connector deleted in about one minute.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletionCount {
    /// The time of the last of them.
    pub at: Timestamp,
    pub files: DeletedFiles,
}

impl DeletionCount {
    /// A count from the future, left by a wrong clock, is not recent.
    pub fn is_recent(&self, now: Timestamp) -> bool {
        self.at <= now && now.since(self.at) < DELETION_PERIOD
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletedFiles {
    pub at_source: u64,
    pub in_share: u64,
}

impl DeletedFiles {
    pub fn include(&mut self, more: Self) {
        self.at_source = self.at_source.saturating_add(more.at_source);
        self.in_share = self.in_share.saturating_add(more.in_share);
    }
}

/// At the source, the connector's account owns the item in place of the user who owns it here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuthoredItem {
    pub connector: ConnectorId,
    pub generation: u32,
    /// A hash of the id of the owner that the source gave it.
    pub source_owner: u64,
}

/// What an administrator configures.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Connector {
    pub name: String,
    pub description: String,
    pub source: SourceSettings,
    /// The folder at the source. Empty for all of it.
    pub base_path: String,
    /// The password or client secret.
    pub secret: SealedSecret,
    pub share: ShareId,
    /// The folder in the share, as names joined by `/`. Empty for its root.
    pub target_path: String,
    pub rules: SyncRules,
    /// 0 turns the schedule off.
    pub interval_minutes: u32,
    /// Whether a change on either side starts a run.
    pub watches_changes: bool,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConnectorKind {
    Smb,
    SharePoint,
}

impl ConnectorKind {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Smb => "smb",
            Self::SharePoint => "sharepoint",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SourceSettings {
    Smb(SmbSettings),
    SharePoint(SharePointSettings),
}

impl SourceSettings {
    pub const fn kind(&self) -> ConnectorKind {
        match self {
            Self::Smb(_) => ConnectorKind::Smb,
            Self::SharePoint(_) => ConnectorKind::SharePoint,
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SmbSettings {
    pub host: String,
    pub port: u16,
    pub share: String,
    pub domain: Option<String>,
    pub username: String,
    pub requires_encryption: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharePointSettings {
    pub site_url: Option<String>,
    pub site_id: Option<String>,
    pub drive_id: Option<String>,
    pub library_name: Option<String>,
    pub tenant_id: String,
    pub client_id: String,
    /// `None` for Microsoft's global cloud.
    pub login_url: Option<String>,
    pub graph_url: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncRules {
    pub direction: Direction,
    /// The source takes the role of the client.
    pub conflicts: ConflictStrategy,
    /// Without a dot. If there are any, only files with one of them are synchronized.
    pub extensions: Vec<String>,
    /// Glob patterns.
    pub excluded: Vec<String>,
    pub hidden_files: bool,
    pub system_files: bool,
    pub permissions: bool,
    pub versions: bool,
    pub identity_matching: IdentityMatching,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Direction {
    Both,
    /// The source is never changed.
    Import,
    /// The share is never changed.
    Export,
}

/// How a principal without a row in the mapping table is matched.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum IdentityMatching {
    Email,
    DisplayName,
    TableOnly,
}

/// What changes as a connector runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectorState {
    /// The service account that owns imported items and appears in the audit log.
    pub account: UserId,
    /// Rises when the source or the target changes, which invalidates all records.
    pub generation: u32,
    pub is_paused: bool,
    /// The number of the newest run, or 0.
    pub last_run: u64,
    /// The job of the newest run, until that run reports its end.
    pub job: Option<JobId>,
    /// Consecutive runs that failed or had errors.
    pub error_count: u32,
    /// Why the last run failed as a whole.
    pub failure: Option<String>,
    /// Deletions of files that wait for an administrator.
    pub held_deletions: u64,
    pub last_sync_at: Option<Timestamp>,
    pub next_sync_at: Option<Timestamp>,
    pub files_synced: u64,
    pub bytes_synced: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    pub job: JobId,
    pub mode: RunMode,
    pub status: RunStatus,
    pub started_at: Timestamp,
    pub finished_at: Option<Timestamp>,
    pub counts: RunCounts,
    pub report: RunReport,
}

impl Run {
    pub fn fail(&mut self, at: Timestamp, message: &str) {
        (self.status, self.finished_at) = (RunStatus::Failed, Some(at));
        self.report.error_count += 1;
        self.report
            .errors
            .insert(0, PathError { path: String::new(), message: message.to_owned() });
    }
}

/// Why a run started, and what it may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunMode {
    Manual,
    Scheduled,
    /// Started by a change. It reads the permissions of changed items only.
    Change,
    DryRun,
    /// May delete this many files despite the deletion guard.
    ConfirmDeletions(u64),
    /// Copies what is missing on one side back from the other.
    RejectDeletions,
    /// Like `ConfirmDeletions`, for the deletions that `run` lists. Needs
    /// `feature::CONNECTOR_REVIEWS`.
    ConfirmListed {
        files: u64,
        run: JobId,
    },
}

impl RunMode {
    /// Returns the most files that a confirmation may delete.
    pub const fn confirmed_files(self) -> Option<u64> {
        match self {
            Self::ConfirmDeletions(files) | Self::ConfirmListed { files, .. } => Some(files),
            _ => None,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunStatus {
    Running,
    Succeeded,
    /// Some paths had errors.
    Partial,
    Failed,
}

/// Committed together with the changes that they count.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunCounts {
    pub pulled: u64,
    pub pushed: u64,
    pub moved: u64,
    pub deleted: u64,
    pub conflicts: u64,
    pub bytes: u64,
}

impl RunCounts {
    pub fn include(&mut self, more: Self) {
        self.pulled = self.pulled.saturating_add(more.pulled);
        self.pushed = self.pushed.saturating_add(more.pushed);
        self.moved = self.moved.saturating_add(more.moved);
        self.deleted = self.deleted.saturating_add(more.deleted);
        self.conflicts = self.conflicts.saturating_add(more.conflicts);
        self.bytes = self.bytes.saturating_add(more.bytes);
    }
}

/// What the node that executes a run has observed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunReport {
    /// Files at the source that the rules select.
    pub found: u64,
    /// Files to pull and push in all, including those already done.
    pub transfers: u64,
    pub held_deletions: u64,
    /// Includes errors beyond [`Self::LISTED_MAX`].
    pub error_count: u64,
    pub errors: Vec<PathError>,
    /// The first actions of a dry run.
    pub planned: Vec<PlannedAction>,
}

impl RunReport {
    /// The most errors, and the most planned actions, that a run keeps.
    pub const LISTED_MAX: usize = 200;
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PathError {
    /// Relative to the connector's folder. Empty for an error of the whole run.
    pub path: String,
    pub message: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedAction {
    pub path: String,
    pub kind: ActionKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ActionKind {
    Pull,
    Push,
    /// Both sides changed the file. It is a conflict unless the contents are equal.
    Compare,
    MoveInShare,
    MoveAtSource,
    DeleteInShare,
    DeleteAtSource,
}

/// The paths that a run treats in one way.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PathList {
    pub kind: PathListKind,
    /// Includes the paths beyond the limits.
    pub total: u64,
    pub paths: Vec<String>,
}

impl PathList {
    pub const PATHS_MAX: usize = 1_000;
    /// Of all paths in one list.
    pub const BYTES_MAX: usize = 64 << 10;

    pub fn is_within_limits(&self) -> bool {
        self.paths.len() <= Self::PATHS_MAX
            && self.paths.iter().map(String::len).sum::<usize>() <= Self::BYTES_MAX
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum PathListKind {
    /// Deletions that wait for an administrator.
    Held(ActionKind),
    /// Only in a dry run.
    Planned(ActionKind),
    Skipped(SkipReason),
    /// Has the names of principals instead of paths.
    Unmapped,
    /// Has one hash of all held deletions, listed or not. Needs `feature::CONNECTOR_REVIEWS`.
    HeldDigest,
    /// The topmost items whose ACL admits a user who may not traverse a folder on the way. Needs
    /// `feature::COMPLETE_IMPORTS`, as do the lists of a move below.
    Narrowed,
    /// The topmost copies that are closed, because the source does not list them.
    Closed,
    /// The topmost copies that users have renamed or moved.
    Detached,
    /// The topmost items whose ACL names users in place of a Unix group.
    ByUser,
}

/// The rule that leaves a path out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SkipReason {
    /// The hidden attribute, or a name that starts with a dot.
    Hidden,
    System,
    FileType,
    Pattern,
}

/// An item as it was when it was last in sync.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncRecord {
    /// The nearest folder above it that has a record, or the target folder. Renaming a folder
    /// therefore changes one record.
    pub parent: Parent,
    /// The path below `parent`: usually one name.
    pub name: String,
    pub source: SourceStamp,
    /// The version that corresponds to the source's content. `None` for a folder, and after a
    /// conflict.
    pub version: Option<VersionId>,
    /// Of the source's content, if known.
    pub sha256: Option<Sha256>,
    /// The conflict that holds the source's content. The file is skipped while it is open.
    pub conflict: Option<ConflictId>,
    /// It was created in the share, and its permissions were never imported.
    pub is_exported: bool,
    /// The log index of the last write. Of two records with one path, the newer counts.
    pub revision: u64,
}

/// Recognizes an item at the source, and changes of its content.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceStamp {
    /// Hashes of the source's id and content tag.
    pub id: u64,
    pub tag: u64,
    pub size: u64,
    pub modified_ms: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IdentityMapping {
    /// The id, account name, e-mail address or display name at the source.
    pub source: String,
    pub target: MappingTarget,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum MappingTarget {
    Principal(Principal),
    Everyone,
    /// It stands for no user here, so its deny entries can be dropped safely.
    NoUser,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourcePrincipal {
    pub id: String,
    pub name: Option<String>,
    /// `None` if it is unmapped.
    pub target: Option<MappingTarget>,
    /// The first path at which it has a deny entry.
    pub denied_at: Option<String>,
}
