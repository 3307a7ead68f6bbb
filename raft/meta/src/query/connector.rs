//! Reads connectors for administrators and for sync runs. A connector syncs a folder with its
//! *source*, an SMB share or a SharePoint library. A *record* is an item's state at the last sync.

pub mod former;
pub mod kept_back;
pub mod reach;
pub mod target;

use std::collections::BTreeSet;

use node_base::{ConnectorId, JobId, NamePolicy, ShareId, TenantId, UserId};
use raft_schema::actor::{Actor, ConnectorActor};
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::command::connector::{ImportedAcl, ImportedEntry};
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::{Acls, Target};
use raft_schema::table::belonging::Belonging;
use raft_schema::table::change::ShareFeeds;
use raft_schema::table::conflict::Conflicts;
use raft_schema::table::connector::{
    AuthoredItems, Connector, ConnectorKind, ConnectorRuns, ConnectorState, ConnectorStates,
    Connectors, DeletedFiles, IdentityMapping, IdentityMappings, LOCK_PERIOD, LockedPaths,
    PathList, RecentDeletions, RetentionDeletions, Run, RunMode, RunPaths, RunStatus,
    SourcePrincipal, SourcePrincipals, StaleRecords, SyncRecord, SyncRecords,
};
use raft_schema::table::item::{Body, Children, File, Item, ItemId, Items, Parent};
use raft_schema::table::job::ActiveJobs;
use raft_schema::table::people::{AdminRole, Groups, Principal};
use raft_schema::table::restore::Integration;
use raft_schema::tables::{Reader, TableError};

use super::Denied;
use super::departure::{self, DepartedItems};
use super::page::{Page, Pager};
use crate::access::Viewer;

/// The error of a run whose job ended without a final report.
pub const INTERRUPTED: &str = "The run's job was cancelled, or failed repeatedly.";
/// Explains [`ConnectorView::is_paused_by_sponsor`].
pub const SPONSOR_INACTIVE: &str = "The connector is paused, because a user who set it up is no \
                                    longer active. An administrator can adopt it on the \
                                    Off-boarding page, or with `scaidrive belongings`.";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnectorView {
    pub tenant: TenantId,
    pub id: ConnectorId,
    /// With the current path of the target folder.
    pub row: Connector,
    /// The [`ETag`](table::etag) of `row`.
    pub mark: u64,
    pub state: ConnectorState,
    pub is_running: bool,
    /// A restore has paused all connectors.
    pub is_paused_by_restore: bool,
    /// Its records are from a backup, so its next run deletes nothing.
    pub is_merging: bool,
    /// A user who set it up is no longer active, and no administrator has adopted it.
    pub is_paused_by_sponsor: bool,
    /// Its last run had errors, other than locks that are younger than [`LOCK_PERIOD`] and items
    /// that wait for a user, such as two names that differ only in case.
    pub has_lasting_errors: bool,
}

impl ConnectorView {
    /// Returns whether this connector is paused, apart from a restore's pause of all connectors.
    pub const fn is_paused(&self) -> bool {
        self.state.is_paused || self.is_paused_by_sponsor
    }

    /// Returns whether it has imported permissions that it does not refresh at present.
    pub const fn has_stale_permissions(&self) -> bool {
        self.row.rules.permissions
            && (self.state.last_sync_at.is_some() || self.state.files_synced > 0)
            && (self.is_paused() || self.is_paused_by_restore || self.state.failure.is_some())
    }
}

pub fn is_paused_by_sponsor(
    tables: &dyn Reader,
    (tenant, id): (TenantId, ConnectorId),
) -> Result<bool, TableError> {
    super::source::is_paused(tables, tenant, Belonging::Connector(id))
}

/// Returns the actor that a connector reads and writes as.
pub fn actor(tenant: TenantId, id: ConnectorId, state: &ConnectorState) -> Actor {
    Actor::Connector(ConnectorActor::new(tenant, id, state.account))
}

pub fn is_running(tables: &dyn Reader, state: &ConnectorState) -> Result<bool, TableError> {
    state.job.map_or(Ok(false), |job| table::has::<ActiveJobs>(tables, &(job,)))
}

/// Returns a connector without checking permissions.
pub fn find(
    tables: &dyn Reader,
    tenant: TenantId,
    id: ConnectorId,
) -> Result<Option<ConnectorView>, TableError> {
    let row = table::get::<Connectors>(tables, &(tenant, id))?;
    let Some((row, state)) = row.zip(table::get::<ConnectorStates>(tables, &(tenant, id))?) else {
        return Ok(None);
    };
    let row = target::with_current_path(tables, (tenant, id), row)?;
    let (mark, is_running) = (table::etag::<Connectors>(&row)?, is_running(tables, &state)?);
    let is_paused_by_restore = super::restore::is_paused(tables, Integration::Connectors)?;
    let is_merging = super::restore::is_merging(tables, (tenant, id))?;
    let has_lasting_errors = has_lasting_errors(tables, (tenant, id), &state)?;
    Ok(Some(ConnectorView {
        tenant,
        id,
        row,
        mark,
        state,
        is_running,
        is_paused_by_restore,
        is_merging,
        is_paused_by_sponsor: is_paused_by_sponsor(tables, (tenant, id))?,
        has_lasting_errors,
    }))
}

fn has_lasting_errors(
    tables: &dyn Reader,
    key: (TenantId, ConnectorId),
    state: &ConnectorState,
) -> Result<bool, TableError> {
    if state.error_count == 0 {
        return Ok(false);
    }
    let locks = table::get::<LockedPaths>(tables, &key)?.zip(state.last_sync_at);
    Ok(locks.is_none_or(|(locks, at)| locks.iter().any(|lock| lock.since.after(LOCK_PERIOD) <= at)))
}

fn with_prefix(
    tables: &dyn Reader,
    prefix: &impl table::Key,
) -> Result<Vec<ConnectorView>, TableError> {
    let keys = table::some::<ConnectorStates>(tables, prefix, usize::MAX)?;
    keys.into_iter().filter_map(|(tenant, id)| find(tables, tenant, id).transpose()).collect()
}

/// Returns the connectors of all tenants.
pub fn all(tables: &dyn Reader) -> Result<Vec<ConnectorView>, TableError> {
    with_prefix(tables, &())
}

/// Returns the tenant's connectors of one kind to an administrator, oldest first.
pub fn list(
    tables: &dyn Reader,
    viewer: &Viewer,
    kind: ConnectorKind,
) -> Result<Vec<ConnectorView>, Denied> {
    viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
    let mut views = with_prefix(tables, &(viewer.tenant(),))?;
    views.retain(|view| view.row.source.kind() == kind);
    Ok(views)
}

/// Returns a connector of this kind to an administrator.
pub fn get(
    tables: &dyn Reader,
    viewer: &Viewer,
    kind: ConnectorKind,
    id: ConnectorId,
) -> Result<ConnectorView, Denied> {
    viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
    let view = find(tables, viewer.tenant(), id)?.filter(|view| view.row.source.kind() == kind);
    Ok(view.ok_or(Refusal::NotFound(ResourceKind::Connector))?)
}

/// Returns a page of a connector's runs, newest first.
pub fn runs(
    tables: &dyn Reader,
    view: &ConnectorView,
    offset: u64,
    limit: u32,
) -> Result<Page<Run>, TableError> {
    let mut pager = Pager::new(offset, limit);
    let rows = table::all::<ConnectorRuns>(tables, &(view.tenant, view.id))?;
    for (_, mut run) in rows.into_iter().rev() {
        if run.status == RunStatus::Running && !view.is_running {
            let job = super::job::row(tables, run.job)?;
            run.fail(job.map_or(run.started_at, |job| job.updated_at), INTERRUPTED);
        }
        pager.push(run);
    }
    Ok(pager.page())
}

/// Returns the connector's run with this job, if the history still has it.
pub fn run(
    tables: &dyn Reader,
    view: &ConnectorView,
    job: JobId,
) -> Result<Option<Run>, TableError> {
    Ok(runs(tables, view, 0, u32::MAX)?.items.into_iter().find(|run| run.job == job))
}

/// Returns a run with its lists of paths, which are stored when it ends.
pub fn run_details(
    tables: &dyn Reader,
    view: &ConnectorView,
    job: JobId,
) -> Result<(Run, Vec<PathList>), Denied> {
    // Runs are numbered without gaps.
    let mut numbered = runs(tables, view, 0, u32::MAX)?.items.into_iter().zip(0..);
    let (run, age) =
        numbered.find(|(run, _)| run.job == job).ok_or(Refusal::NotFound(ResourceKind::Job))?;
    let key = (view.tenant, view.id, view.state.last_run.saturating_sub(age));
    Ok((run, table::get::<RunPaths>(tables, &key)?.unwrap_or_default()))
}

/// Returns the lists of the run whose deletions, held back for review, a confirmation covers.
///
/// A confirmation that gives only a number means the first run that held so many since the last
/// decision. A later run may hold as many other files, which were not reviewed. A rejection means
/// the last run that held the deletions that are waiting.
pub fn reviewed_lists(
    tables: &dyn Reader,
    view: &ConnectorView,
    mode: RunMode,
) -> Result<Vec<PathList>, TableError> {
    let rejected = (mode == RunMode::RejectDeletions).then_some(view.state.held_deletions);
    let Some(files) = mode.confirmed_files().or(rejected) else { return Ok(Vec::new()) };
    let mut runs = table::all::<ConnectorRuns>(tables, &(view.tenant, view.id))?;
    runs.retain(|(_, run)| matches!(run.status, RunStatus::Succeeded | RunStatus::Partial));
    let reviewed = if let RunMode::ConfirmListed { run: job, .. } = mode {
        runs.iter().find(|(_, run)| run.job == job)
    } else if rejected.is_some() {
        runs.iter()
            .rfind(|(_, run)| run.mode != RunMode::DryRun && run.report.held_deletions == files)
    } else {
        let decision = runs.iter().rposition(|(_, run)| {
            run.mode.confirmed_files().is_some() || run.mode == RunMode::RejectDeletions
        });
        let since = &runs[decision.unwrap_or(0)..];
        let first = |files: u64| since.iter().find(|(_, run)| run.report.held_deletions == files);
        first(files).or_else(|| first(view.state.held_deletions))
    };
    let Some((key, _)) = reviewed else { return Ok(Vec::new()) };
    Ok(table::get::<RunPaths>(tables, key)?.unwrap_or_default())
}

pub fn mappings(
    tables: &dyn Reader,
    view: &ConnectorView,
) -> Result<Vec<IdentityMapping>, TableError> {
    Ok(table::get::<IdentityMappings>(tables, &(view.tenant, view.id))?.unwrap_or_default())
}

pub fn principals(
    tables: &dyn Reader,
    view: &ConnectorView,
) -> Result<Vec<SourcePrincipal>, TableError> {
    Ok(table::get::<SourcePrincipals>(tables, &(view.tenant, view.id))?.unwrap_or_default())
}

/// A user or group that a source's principal can be mapped to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DirectoryEntry {
    pub principal: Principal,
    /// A user's display name, or a group's name.
    pub name: String,
    pub email: Option<String>,
}

/// Returns a tenant's users and groups. A source's permissions give a guest nothing.
pub fn directory(tables: &dyn Reader, tenant: TenantId) -> Result<Vec<DirectoryEntry>, TableError> {
    let users = super::directory::users(tables, tenant)?.into_iter();
    let users = users.filter(|(_, user)| !user.is_guest()).map(|(id, user)| {
        let principal = Principal::User(id);
        DirectoryEntry { principal, name: user.display_name, email: Some(user.email) }
    });
    let groups = table::all::<Groups>(tables, &(tenant,))?.into_iter().map(|((_, id), group)| {
        DirectoryEntry { principal: Principal::Group(id), name: group.name, email: None }
    });
    Ok(users.chain(groups).collect())
}

pub fn has_stale_records(tables: &dyn Reader) -> Result<bool, TableError> {
    Ok(!table::some::<StaleRecords>(tables, &(), 1)?.is_empty())
}

/// Returns a number that rises with every change in a share.
pub fn feed_position(
    tables: &dyn Reader,
    tenant: TenantId,
    share: ShareId,
) -> Result<u64, TableError> {
    Ok(table::get::<ShareFeeds>(tables, &(tenant, share))?.map_or(0, |feed| feed.last))
}

/// An item below a connector's target folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TargetItem {
    pub id: ItemId,
    pub file: Option<File>,
    pub modified_ms: i64,
    /// Whether the connector's account owns it.
    pub is_imported: bool,
    /// `None` if it only inherits.
    pub acl: Option<ImportedAcl>,
    /// Only if the connector created it at the source for a user.
    pub author: Option<Author>,
}

/// The user whom the connector's account stands in for as an item's owner at the source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Author {
    pub user: UserId,
    /// A hash of that account's id at the source.
    pub source_owner: u64,
}

/// One consistent view of the share's side of a connector.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TargetTree {
    pub policy: NamePolicy,
    pub feed_position: u64,
    /// The target folder, or the last folder on its path that exists.
    pub root: Parent,
    /// The names on the target path below `root`. If there are any, `items` is empty.
    pub missing: Vec<String>,
    /// By path below the target folder. A target folder itself has the empty path.
    pub items: Vec<(String, TargetItem)>,
    pub records: Vec<(ItemId, SyncRecord)>,
    /// The items whose record names a conflict that is still open.
    pub conflicted: BTreeSet<ItemId>,
    /// Items that vanished at the source and may return.
    pub departed: DepartedItems,
    pub recently_deleted: DeletedFiles,
    /// The files that a retention policy has deleted. Some may have no record.
    pub expired: BTreeSet<ItemId>,
}

/// Returns how many files the connector has deleted in the period that limits mass deletions.
pub fn recently_deleted(
    tables: &dyn Reader,
    key: (TenantId, ConnectorId),
) -> Result<DeletedFiles, TableError> {
    let (now, mut sum) = (super::log_time(tables)?, DeletedFiles::default());
    let counts = table::get::<RecentDeletions>(tables, &key)?.unwrap_or_default();
    counts.iter().filter(|count| count.is_recent(now)).for_each(|count| sum.include(count.files));
    Ok(sum)
}

/// Reads everything below the target folder, regardless of permissions. Returns `None` if the share
/// is deleted, or the folder has left it.
pub fn target_tree(
    tables: &dyn Reader,
    view: &ConnectorView,
) -> Result<Option<TargetTree>, TableError> {
    let (tenant, share) = (view.tenant, view.row.share);
    let Some(chain) = Chain::root(tables, tenant, share)?.filter(|chain| !chain.is_trashed())
    else {
        return Ok(None);
    };
    let Some(location) = target::locate(tables, (tenant, view.id), &view.row)? else {
        return Ok(None);
    };
    let prefix = (tenant, view.id, view.state.generation);
    let records = table::all::<SyncRecords>(tables, &prefix)?;
    let expired = table::all::<RetentionDeletions>(tables, &prefix)?;
    let mut tree = TargetTree {
        policy: chain.share.settings.name_policy,
        feed_position: feed_position(tables, tenant, share)?,
        root: location.folder,
        missing: location.missing,
        items: Vec::new(),
        records: records.into_iter().map(|(key, record)| (key.3, record)).collect(),
        conflicted: BTreeSet::new(),
        departed: departure::read(tables, (tenant, view.id), &view.state)?,
        recently_deleted: recently_deleted(tables, (tenant, view.id))?,
        expired: expired.into_iter().map(|(key, ())| key.3).collect(),
    };
    for (item, record) in &tree.records {
        let Some(conflict) = record.conflict else { continue };
        let row = table::get::<Conflicts>(tables, &(tenant, conflict))?;
        if row.is_some_and(|row| row.resolved.is_none()) {
            tree.conflicted.insert(*item);
        }
    }
    if tree.missing.is_empty() {
        tree.items = walk(tables, view, tree.root)?;
    }
    Ok(Some(tree))
}

fn walk(
    tables: &dyn Reader,
    view: &ConnectorView,
    root: Parent,
) -> Result<Vec<(String, TargetItem)>, TableError> {
    let row = |id: ItemId| -> Result<Item, TableError> {
        let row = table::get::<Items>(tables, &(view.tenant, id))?;
        row.ok_or(TableError::Invariant("a listed item is missing"))
    };
    let mut items = Vec::new();
    if let Some(id) = root.map(ItemId::Folder) {
        items.push((String::new(), target_item(tables, view, id, row(id)?)?));
    }
    let mut open = vec![(String::new(), root)];
    while let Some((prefix, folder)) = open.pop() {
        for (_, child) in table::all::<Children>(tables, &(view.tenant, view.row.share, folder))? {
            let item = row(child.item)?;
            let path = format!("{prefix}{}", item.name.as_str());
            if let ItemId::Folder(folder) = child.item {
                open.push((format!("{path}/"), Some(folder)));
            }
            items.push((path, target_item(tables, view, child.item, item)?));
        }
    }
    Ok(items)
}

/// Returns an item's ACL as a connector compares it, or `None` if the item only inherits.
pub fn own_acl(
    tables: &dyn Reader,
    (tenant, id): (TenantId, ItemId),
    item: &Item,
) -> Result<Option<ImportedAcl>, TableError> {
    if !item.has_own_acl() {
        return Ok(None);
    }
    let list = table::get::<Acls>(tables, &(tenant, Target::Item(id)))?;
    // The source has no end dates, owner limits or link marks.
    let lasting = list.into_iter().flatten().filter(|entry| {
        entry.expires_at().is_none() && !entry.is_owner_limit() && !entry.is_link_mark()
    });
    let entries = lasting.map(|entry| ImportedEntry {
        layer: entry.layer,
        effect: entry.effect,
        trustee: entry.trustee,
        applies_to: entry.applies_to,
        permissions: entry.permissions,
    });
    Ok(Some(ImportedAcl { inherits: item.inherits, entries: entries.collect() }))
}

fn target_item(
    tables: &dyn Reader,
    view: &ConnectorView,
    id: ItemId,
    item: Item,
) -> Result<TargetItem, TableError> {
    let acl = own_acl(tables, (view.tenant, id), &item)?;
    let file = match item.body {
        Body::File(file) => Some(file),
        Body::Folder => None,
    };
    let modified = file.as_ref().and_then(|file| file.client_modified_at);
    let modified_ms = modified.unwrap_or(item.modified_at).millis();
    let is_imported = item.owner == view.state.account;
    let authored =
        if is_imported { None } else { table::get::<AuthoredItems>(tables, &(view.tenant, id))? };
    let author = authored
        .filter(|row| (row.connector, row.generation) == (view.id, view.state.generation))
        .map(|row| Author { user: item.owner, source_owner: row.source_owner });
    Ok(TargetItem { id, file, modified_ms, is_imported, acl, author })
}
