//! Restores one share, folder or file from a backup, in batches that the job's node has read.
//!
//! A restore only adds. Each item appears together with its ACL and its current content, so a job
//! that is cancelled leaves nothing incomplete or unprotected.

mod repair;
mod restrict;
#[cfg(test)]
mod tests;

use node_base::{JobId, NamePolicy, Role, TenantId, Timestamp};
use raft_meta::access::is_live;
use raft_meta::query;
use raft_meta::query::partial_restore::{self as restores, exists, path_of};
use raft_schema::chain::Chain;
use raft_schema::command::ParentRef;
use raft_schema::command::backup::PARTIAL_RESTORE_JOB;
use raft_schema::command::partial_restore::{
    ACTIONS_MAX, Action, Batch, Origin, PartialRestoreCommand, RestoreSource, SavedItem,
    SavedShare, SavedVersion,
};
use raft_schema::field;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::item::ItemId;
use raft_schema::table::job::{Job, JobState};
use raft_schema::table::partial_restore::{
    Issue, IssueKind, PartialRestore, PartialRestores, Report, Selection,
};
use raft_schema::table::people::{AccountStatus, Tenants};
use raft_schema::table::quota::{Quota, QuotaTarget, Quotas};
use raft_schema::table::share::{Share, ShareKind, Shares};
use raft_schema::tables::TableError;

use self::restrict::RestoredCopy;
use super::audit::{self, Draft};
use super::item::restored;
use super::item::tree::leaf;
use super::{Abort, Txn, backup, content, job, permission, share};

const ACTIVE_MAX: usize = 8;

pub(super) fn run(
    txn: &mut Txn<'_>,
    command: &PartialRestoreCommand,
) -> Result<CommandOutput, Abort> {
    match command {
        PartialRestoreCommand::StartRestore { snapshot, backup_at, selection } => {
            start(txn, *snapshot, *backup_at, selection, None).map(CommandOutput::Job)
        }
        PartialRestoreCommand::StartRestoreFrom { snapshot, backup_at, selection, source } => {
            start(txn, *snapshot, *backup_at, selection, Some(source.as_ref()))
                .map(CommandOutput::Job)
        }
        PartialRestoreCommand::ApplyBatch { lease, tenant, batch } => {
            job::with_lease(txn, *lease, |txn, job| {
                advance(txn, (*tenant, lease.job), job, batch, None, &[])
            })
        }
        PartialRestoreCommand::ApplyRestrictedBatch { lease, tenant, batch, origins, issues } => {
            job::with_lease(txn, *lease, |txn, job| {
                advance(txn, (*tenant, lease.job), job, batch, Some(origins.as_slice()), issues)
            })
        }
        PartialRestoreCommand::StartRepair {} => repair::start(txn).map(CommandOutput::Job),
        PartialRestoreCommand::RepairChunks { tenant, chunks } => {
            repair::replace(txn, *tenant, chunks)
        }
    }
}

fn start(
    txn: &mut Txn<'_>,
    snapshot: u32,
    backup_at: Timestamp,
    selection: &Selection,
    source: Option<&RestoreSource>,
) -> Result<JobId, Abort> {
    backup::require_operator(txn)?;
    let tenant = selection.tenant;
    require_active(txn, tenant)?;
    let mut active = query::job::active(txn.reader())?;
    active.retain(|(_, job)| job.kind == PARTIAL_RESTORE_JOB);
    for (id, job) in &active {
        let other = table::get::<PartialRestores>(txn.reader(), &(tenant, *id))?;
        // Another target may have another backup with the same number.
        let are_scheduled = source.is_none() && job.checkpoint.is_empty();
        let other = other.filter(|it| are_scheduled || it.backup_at == backup_at);
        if other.is_some_and(|it| it.snapshot == snapshot && it.selection == *selection) {
            return Ok(*id);
        }
    }
    if active.len() >= ACTIVE_MAX {
        return Err(Refusal::TooManyJobs.into());
    }
    // The job belongs to the cluster, because its errors describe the backup target.
    let owner = txn.user().ok().map(|caller| caller.user);
    let checkpoint = source.map(|it| postcard::to_stdvec(it).expect("it is plain data"));
    let id = job::create(txn, PARTIAL_RESTORE_JOB, None, owner, checkpoint.unwrap_or_default())?;
    let state = PartialRestore {
        snapshot,
        backup_at,
        selection: selection.clone(),
        batches: 0,
        cursor: None,
        destination: None,
        folders: Vec::new(),
        file: None,
        manifest: None,
        report: Report::default(),
    };
    table::put::<PartialRestores>(txn.tables, &(tenant, id), &state)?;
    record(txn, "backup.restore_started", (id, &state), Vec::new())?;
    Ok(id)
}

fn require_active(txn: &Txn<'_>, tenant: TenantId) -> Result<(), Abort> {
    match table::get_part::<Tenants, _>(txn.reader(), &(tenant,), |row| row.account_status)? {
        Some(AccountStatus::Active) => Ok(()),
        _ => Err(field::rule("tenant", "is suspended or no longer exists in this cluster").into()),
    }
}

fn record(
    txn: &mut Txn<'_>,
    action: &'static str,
    (id, state): (JobId, &PartialRestore),
    mut payload: audit::Payload,
) -> Result<(), Abort> {
    let Selection { tenant, share_name, path, .. } = state.selection.clone();
    let snapshot = state.snapshot.to_string();
    payload.extend([("snapshot", snapshot), ("share_name", share_name), ("path", path)]);
    audit::record(txn, tenant, Draft::info(Category::Admin, action, id, payload))
}

fn advance(
    txn: &mut Txn<'_>,
    key: (TenantId, JobId),
    job: &mut Job,
    batch: &Batch,
    origins: Option<&[Origin]>,
    issues: &[Issue],
) -> Result<(), Abort> {
    require_active(txn, key.0)?;
    let state = table::get::<PartialRestores>(txn.reader(), &key)?;
    let mut state = state.ok_or(Refusal::NotFound(ResourceKind::Job))?;
    if batch.number != state.batches {
        return Err(Refusal::PreconditionFailed.into());
    }
    if batch.actions.len() > ACTIONS_MAX {
        return Err(
            Refusal::invalid("actions", Invalid::TooMany { max: ACTIONS_MAX as u64 }).into()
        );
    }
    let mut origins = origins.map(<[Origin]>::iter);
    for action in &batch.actions {
        apply_action(txn, &mut state, action, origins.as_mut())?;
        job.progress.done += u64::from(matches!(action, Action::Item(_)));
    }
    for issue in issues {
        state.report.note(issue.kind, &issue.subject, issue.detail.clone());
    }
    for name in &batch.missing_principals {
        state.report.note(IssueKind::MissingPrincipal, name, None);
    }
    (state.batches, state.cursor) = (state.batches + 1, batch.next);
    table::put::<PartialRestores>(txn.tables, &key, &state)?;
    job.progress.total = job.progress.total.or(batch.total);
    job::note_success(job);
    if batch.next.is_none() {
        let Report { files, folders, failures, .. } = state.report;
        let counts = [("files", files), ("folders", folders), ("failures", failures)];
        let payload = counts.map(|(name, count)| (name, count.to_string())).into();
        record(txn, "backup.restore_completed", (key.1, &state), payload)?;
        job::finish(txn, key.1, job, JobState::Succeeded)?;
    }
    Ok(())
}

fn apply_action(
    txn: &mut Txn<'_>,
    state: &mut PartialRestore,
    action: &Action,
    origins: Option<&mut std::slice::Iter<'_, Origin>>,
) -> Result<(), Abort> {
    let tenant = state.selection.tenant;
    match action {
        Action::Share(saved) => {
            let original = Chain::root(txn.reader(), tenant, state.selection.share)?;
            if let Some(original) = original.filter(|_| origins.is_some()) {
                create_restricted_share(txn, state, saved, &original)?;
            } else {
                let mut saved = SavedShare::clone(saved);
                let access = (&mut saved.entries, &mut saved.members);
                restrict::drop_guests(txn, tenant, access, "/", &mut state.report)?;
                create_share(txn, state, &saved)?;
            }
        }
        Action::Destination(folder) => state.destination = Some(*folder),
        Action::Page(chunks) => {
            let share = state.destination.ok_or_else(destination_lost)?.share;
            let manifest = *state.manifest.get_or_insert_with(|| txn.new_id());
            return restored::append_page(txn, (tenant, share), manifest, chunks);
        }
        Action::Item(saved) => {
            let origin = origins.map(|it| it.next().ok_or(Refusal::PreconditionFailed));
            create_item(txn, state, saved, origin.transpose()?)?;
        }
        Action::Version { path, version } => add_version(txn, state, path, version)?,
        Action::Comments(comments) => {
            if let Some(file) = state.file {
                super::comment::restore(txn, (tenant, file), comments)?;
            }
        }
        Action::Infection { number, verdict } => {
            if let Some(file) = state.file {
                super::antivirus::restored::adopt_infection(txn, (tenant, file, *number), verdict)?;
            }
        }
        Action::Attributes { depth, attributes } => {
            // There is neither a file nor a folder if the item could not be restored.
            let folder = state.folders.get(*depth as usize).copied().flatten();
            if let Some(id) = state.file.map(ItemId::File).or(folder.map(ItemId::Folder)) {
                super::attribute::restore(txn, tenant, id, attributes)?;
            }
        }
    }
    if let Some(manifest) = state.manifest.take() {
        content::release_manifest(txn, tenant, manifest)?;
    }
    Ok(())
}

fn create_share(
    txn: &mut Txn<'_>,
    state: &mut PartialRestore,
    saved: &SavedShare,
) -> Result<Chain, Abort> {
    let (tenant, id, old) = (state.selection.tenant, txn.new_id(), &saved.row);
    let row = Share {
        name: saved.new_name.clone().unwrap_or_else(|| old.name.clone()),
        // A user has only one personal share, and cannot delete it.
        kind: if old.kind == ShareKind::Personal { ShareKind::Project } else { old.kind },
        trashed: None,
        purging: false,
        was_case_sensitive: old.settings.name_policy == NamePolicy::Any,
        created_at: txn.now,
        modified_at: txn.now,
        revision: txn.index,
        incarnation: txn.index,
        contributors_can_share: false,
        ..old.clone()
    };
    table::put::<Shares>(txn.tables, &(tenant, id), &row)?;
    for (principal, member) in &saved.members {
        // As in a live share, a deleted owner stays until an administrator transfers it.
        if member.role == Role::Owner
            || (is_live(member, txn.now) && exists(txn.reader(), tenant, *principal)?)
        {
            share::put_member(txn, tenant, id, *principal, member)?;
        }
    }
    if let Some(quota) = saved.quota.clone() {
        let quota = Quota { id: txn.new_id(), grace_started_at: None, ..quota };
        table::put::<Quotas>(txn.tables, &(QuotaTarget::Share(tenant, id),), &quota)?;
    }
    permission::index_public(txn, tenant, id, row.is_public)?;
    let root = Chain { share_id: id, share: row, items: Vec::new() };
    if let Some(kind) = permission::restored::store(txn, tenant, &root, &saved.entries, None)? {
        state.report.note(kind, "/", None);
    }
    share::announce(txn, tenant, id, ChangeKind::Created)?;
    if saved.new_name.is_some() {
        state.report.note(IssueKind::Renamed, &old.name, saved.new_name.clone());
    }
    state.destination = Some(ParentRef { share: id, parent: None });
    note_result(state, "/", &root);
    let payload = vec![("name", root.share.name.clone()), ("source", "backup".to_owned())];
    audit::record(txn, tenant, Draft::info(Category::Sharing, "share.created", id, payload))?;
    Ok(root)
}

/// Creates a share that is no more open than its original, which still exists.
fn create_restricted_share(
    txn: &mut Txn<'_>,
    state: &mut PartialRestore,
    saved: &SavedShare,
    original: &Chain,
) -> Result<(), Abort> {
    let tenant = state.selection.tenant;
    let saved = restrict::share(txn, tenant, (saved, original), &mut state.report)?;
    let chain = create_share(txn, state, &saved)?;
    let mut copy = RestoredCopy { tenant, chain, path: "/", report: &mut state.report };
    Ok(copy.limit(txn, original)?)
}

fn note_result(state: &mut PartialRestore, saved_path: &str, restored: &Chain) {
    if saved_path == state.selection.path {
        state.report.share_name = Some(restored.share.name.clone());
        state.report.path = Some(path_of(restored));
    }
}

fn create_item(
    txn: &mut Txn<'_>,
    state: &mut PartialRestore,
    saved: &SavedItem,
    origin: Option<&Origin>,
) -> Result<(), Abort> {
    state.folders.resize(saved.depth as usize, None);
    state.file = None;
    let Some(folder) = open_folder(txn, state)? else {
        state.report.failures += 1;
        return Ok(());
    };
    let (tenant, manifest) = (state.selection.tenant, state.manifest);
    let original = origin.map_or(Ok(None), |it| Chain::of(txn.reader(), tenant, it.item))?;
    // An owner can change the ACL, so the copy must not return to a previous owner.
    let mut new = saved.clone();
    new.row.owner = original.as_ref().and_then(Chain::item).map_or(new.row.owner, |it| it.owner);
    if original.is_none() {
        let access = (&mut new.entries, &mut Vec::new());
        restrict::drop_guests(txn, tenant, access, &saved.path, &mut state.report)?;
    }
    let created = txn.attempt(|txn| restored::create(txn, tenant, folder, &new, manifest))?;
    let (chain, issue) = match created {
        Ok(created) => created,
        Err(refusal) => return note_failure(&mut state.report, &saved.path, refusal),
    };
    let (id, item) = leaf(&chain)?;
    match id {
        ItemId::Folder(folder) => {
            state.folders.push(Some(folder));
            state.report.folders += 1;
        }
        ItemId::File(file) => {
            state.file = Some(file);
            state.report.files += 1;
            state.report.bytes += saved.version.as_ref().map_or(0, |version| version.row.size);
        }
    }
    if item.name != saved.row.name {
        state.report.note(IssueKind::Renamed, &saved.path, Some(item.name.to_string()));
    }
    if let Some(kind) = issue {
        state.report.note(kind, &saved.path, None);
    }
    note_result(state, &saved.path, &chain);
    if let Some(origin) = origin {
        let mut copy = RestoredCopy { tenant, chain, path: &saved.path, report: &mut state.report };
        copy.restrict_item(txn, (saved, origin), original.as_ref())?;
        if saved.row.inherits && copy.chain.item().is_some_and(|it| !it.inherits) {
            copy.report.note(IssueKind::InheritanceStopped, &saved.path, None);
        }
    }
    Ok(())
}

fn add_version(
    txn: &mut Txn<'_>,
    state: &mut PartialRestore,
    path: &str,
    saved: &SavedVersion,
) -> Result<(), Abort> {
    let Some((file, folder)) = state.file.zip(open_folder(txn, state)?) else { return Ok(()) };
    let (key, manifest) = ((state.selection.tenant, file), state.manifest);
    let added = txn.attempt(|txn| restored::add_version(txn, key, &folder, saved, manifest))?;
    if let Err(refusal) = added {
        return note_failure(&mut state.report, &format!("{path} (v{})", saved.number), refusal);
    }
    state.report.older_versions += 1;
    state.report.bytes += saved.row.size;
    Ok(())
}

/// Reports a failure, or refuses the batch if another attempt can succeed.
fn note_failure(report: &mut Report, subject: &str, refusal: Refusal) -> Result<(), Abort> {
    match refusal {
        _ if restores::is_temporary(&refusal) => return Err(refusal.into()),
        Refusal::ChunksMissing { .. } => report.note(IssueKind::ContentUnreadable, subject, None),
        _ => report.note(IssueKind::Failed, subject, Some(refusal.to_string())),
    }
    report.failures += 1;
    Ok(())
}

/// Returns the folder that receives the next item, or `None` if it could not be restored.
///
/// Refused if a restored folder was moved, because its contents would inherit other permissions.
fn open_folder(txn: &Txn<'_>, state: &PartialRestore) -> Result<Option<Chain>, Abort> {
    if state.folders.contains(&None) {
        return Ok(None);
    }
    let (tenant, top) = (state.selection.tenant, state.destination.ok_or_else(destination_lost)?);
    let mut upwards = state.folders.iter().rev().copied().chain([top.parent]);
    let folder = upwards.next().flatten().map(ItemId::Folder);
    let target = folder.map_or(Target::Share(top.share), Target::Item);
    let chain = Chain::of_target(txn.reader(), tenant, target)?
        .filter(|chain| chain.share_id == top.share && !chain.is_trashed())
        .filter(|chain| upwards.zip(&chain.items).all(|(parent, (_, it))| it.parent == parent))
        .ok_or_else(destination_lost)?;
    if query::job::is_locked(txn.reader(), tenant, &chain)? {
        return Err(Refusal::Locked.into());
    }
    Ok(Some(chain))
}

fn destination_lost() -> Refusal {
    field::rule("destination", "was moved or deleted during the restore; start it again")
}

/// Releases what a job that has ended still holds.
pub(super) fn end(txn: &mut Txn<'_>, id: JobId) -> Result<(), TableError> {
    let Some(mut state) = restores::find(txn.reader(), id)? else { return Ok(()) };
    let tenant = state.selection.tenant;
    if let Some(manifest) = state.manifest.take() {
        content::release_manifest(txn, tenant, manifest)?;
    }
    table::put::<PartialRestores>(txn.tables, &(tenant, id), &state)
}

/// Deletes the report of a job that has expired.
pub(super) fn forget(txn: &mut Txn<'_>, id: JobId) -> Result<(), TableError> {
    let Some(state) = restores::find(txn.reader(), id)? else { return Ok(()) };
    table::delete::<PartialRestores>(txn.tables, &(state.selection.tenant, id))
}
