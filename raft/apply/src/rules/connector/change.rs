//! Applies the changes that a connector's sync run has found on an external file server. An item,
//! its ACL and its sync record change atomically under the run's lease, so a node that has lost the
//! lease changes nothing, and no imported item is ever visible without its ACL.

use node_base::{ConflictId, Generation, Sha256, ShareId, TenantId, UserId, feature};
use raft_meta::query::connector::actor;
use raft_schema::caller::Caller;
use raft_schema::chain::Chain;
use raft_schema::command::connector::{
    AppliedChange, CHANGES_MAX, ChangeAction, ChangeResults, ConnectorChange, RunLease,
};
use raft_schema::command::{
    Command, ComputedChecksum, ItemCommand, ParentRef, SyncCommand, UploadCommand,
};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::connector::{
    AuthoredItem, AuthoredItems, ConnectorRuns, ConnectorStates, DeletedFiles, RetentionDeletions,
    RunCounts, SyncRecord, SyncRecords,
};
use raft_schema::table::item::{Body, Children, ItemId, ItemState, Items};
use raft_schema::table::save::{Departures, SaveSign};
use raft_schema::table::share::ConflictStrategy;
use raft_schema::tables::TableError;

use super::{deletions, published, runs, target};
use crate::rules::save::departure;
use crate::rules::{self, Abort, Txn, permission};

struct Scope {
    lease: RunLease,
    share: ShareId,
    generation: u32,
    strategy: ConflictStrategy,
}

impl Scope {
    fn key(&self, item: ItemId) -> (TenantId, node_base::ConnectorId, u32, ItemId) {
        (self.lease.tenant, self.lease.connector, self.generation, item)
    }
}

type Redundant = Vec<(Sha256, Generation)>;

pub(super) fn apply_all(
    txn: &mut Txn<'_>,
    lease: RunLease,
    changes: &[ConnectorChange],
) -> Result<ChangeResults, Abort> {
    if changes.len() > CHANGES_MAX {
        return Err(
            Refusal::invalid("changes", Invalid::TooMany { max: CHANGES_MAX as u64 }).into()
        );
    }
    let (row, mut state, mut run) = runs::held(txn, lease)?;
    runs::require_sponsors(txn, (lease.tenant, lease.connector))?;
    let mut strategy = row.rules.conflicts;
    // After a restore, neither side's content may replace the other's.
    if strategy != ConflictStrategy::Manual
        && raft_meta::query::restore::is_merging(txn.reader(), (lease.tenant, lease.connector))?
    {
        // Keeping both writes the restored content to the source, where another file with more
        // readers may have taken the name.
        let asks = txn.level()? >= feature::CONNECTOR_REVIEWS;
        strategy = if asks { ConflictStrategy::Manual } else { ConflictStrategy::KeepBoth };
    }
    let scope = Scope { lease, share: row.share, generation: state.generation, strategy };
    let account = actor(lease.tenant, lease.connector, &state);
    raft_meta::query::people::admit_actor(txn.reader(), txn.now, &account)??;
    let (account, before) = (Caller::from(account), run.counts);
    let mut output = ChangeResults { results: Vec::new(), redundant: Vec::new() };
    let mut deleted = DeletedFiles::default();
    let mut inner = Txn {
        tables: &mut *txn.tables,
        index: txn.index,
        now: txn.now,
        caller: &account,
        if_revision: None,
        device: None,
        is_tool_call: false,
        seed: txn.seed,
        ids_issued: txn.ids_issued,
    };
    for change in changes {
        let result = inner.attempt(|txn| apply_one(txn, &scope, change))?;
        output.results.push(result.map(|(applied, redundant)| {
            output.redundant.extend(redundant);
            deleted.include(deletions::of_change(change));
            run.counts.include(change.counts);
            run.counts.include(RunCounts {
                conflicts: u64::from(applied.conflict.is_some()),
                ..RunCounts::default()
            });
            applied
        }));
    }
    txn.ids_issued = inner.ids_issued;
    target::bind(txn, (lease.tenant, lease.connector), &row, &state)?;
    deletions::add(txn, (lease.tenant, lease.connector), deleted)?;
    let files = run.counts.pulled + run.counts.pushed - before.pulled - before.pushed;
    state.files_synced = state.files_synced.saturating_add(files);
    state.bytes_synced = state.bytes_synced.saturating_add(run.counts.bytes - before.bytes);
    table::put::<ConnectorRuns>(
        txn.tables,
        &(lease.tenant, lease.connector, state.last_run),
        &run,
    )?;
    table::put::<ConnectorStates>(txn.tables, &(lease.tenant, lease.connector), &state)?;
    Ok(output)
}

fn apply_one(
    txn: &mut Txn<'_>,
    scope: &Scope,
    change: &ConnectorChange,
) -> Result<(AppliedChange, Redundant), Abort> {
    let moved = match change.action {
        ChangeAction::Move { item, .. } => Chain::of(txn.reader(), scope.lease.tenant, item)?,
        _ => None,
    };
    let watch = |chain: Chain| permission::LinkWatch::of_folder(txn, scope.lease.tenant, &chain);
    let links = moved.map(watch).transpose()?;
    let (item, conflict, redundant) = act(txn, scope, &change.action)?;
    if let Some(acl) = &change.acl
        && !(acl.inherits && has_moved_on(txn, scope, item, change)?)
    {
        permission::import(txn, item, acl, links.is_some())?;
    }
    links.unwrap_or_default().finish(txn)?;
    if let Some(conflict) = conflict.filter(|_| scope.strategy != ConflictStrategy::Manual) {
        let resolve = SyncCommand::ResolveConflict { conflict, strategy: scope.strategy };
        rules::run(txn, &Command::Sync(resolve))?;
    }
    let mut version = None;
    if let Some(record) = &change.record {
        let mut record = SyncRecord { revision: txn.index, ..record.clone() };
        if let ChangeAction::CommitFile(_) | ChangeAction::CompleteUpload { .. } = change.action {
            let row = table::get::<Items>(txn.reader(), &(scope.lease.tenant, item))?;
            record.conflict = conflict;
            record.version = match row.map(|row| row.body) {
                Some(Body::File(file)) if conflict.is_none() => Some(file.version_id),
                _ => None,
            };
        }
        version = record.version;
        table::put::<SyncRecords>(txn.tables, &scope.key(item), &record)?;
    }
    Ok((AppliedChange { item, version, conflict }, redundant))
}

/// Returns whether a user has moved an item that does not inherit since the run read the share. It
/// must not start to inherit from its new folder.
fn has_moved_on(
    txn: &Txn<'_>,
    scope: &Scope,
    id: ItemId,
    change: &ConnectorChange,
) -> Result<bool, Abort> {
    if txn.level()? < feature::MIRRORED_MOVES || !matches!(change.action, ChangeAction::Keep(_)) {
        return Ok(false);
    }
    let item = table::get::<Items>(txn.reader(), &(scope.lease.tenant, id))?;
    let record = table::get::<SyncRecords>(txn.reader(), &scope.key(id))?;
    Ok(item
        .zip(record)
        .is_some_and(|(item, record)| !item.inherits && item.parent != record.parent))
}

/// Runs an action's ordinary command, so that quotas, locks and legal holds apply as for any user.
fn act(
    txn: &mut Txn<'_>,
    scope: &Scope,
    action: &ChangeAction,
) -> Result<(ItemId, Option<ConflictId>, Redundant), Abort> {
    let command = match action.clone() {
        ChangeAction::CreateFolder { parent, name } => {
            Command::Item(ItemCommand::CreateFolder { place: parent, name })
        }
        ChangeAction::CommitFile(file) => Command::Item(ItemCommand::CommitFile { file: *file }),
        ChangeAction::CompleteUpload { upload, sha256 } => {
            let computed = Some(ComputedChecksum { sha256, replaced: 0 });
            Command::Upload(UploadCommand::Complete { upload, computed, declared: None })
        }
        ChangeAction::Move { item, to, name } => {
            let before = Chain::of(txn.reader(), scope.lease.tenant, item)?;
            rules::run(txn, &Command::Item(ItemCommand::Move { item, to, name: Some(name) }))?;
            if let Some(before) = before {
                departure::note_moved(txn, scope.key(item), &before)?;
            }
            return Ok((item, None, Vec::new()));
        }
        ChangeAction::Delete(item) => return delete(txn, scope, item, None),
        ChangeAction::DeleteDuringSave(item, sign) => return delete(txn, scope, item, Some(sign)),
        ChangeAction::Return { item, to, name } => {
            departure::bring_back(txn, scope.key(item), to, &name)?;
            return Ok((item, None, Vec::new()));
        }
        ChangeAction::Restore(item) => {
            require_restorable(txn, scope, item)?;
            Command::Item(ItemCommand::Restore { item })
        }
        ChangeAction::ForgetDeparture(item) => {
            table::delete::<Departures>(txn.tables, &scope.key(item))?;
            return Ok((item, None, Vec::new()));
        }
        ChangeAction::Keep(item) => return Ok((item, None, Vec::new())),
        ChangeAction::KeepAuthored { item, source_owner } => {
            note_authored(txn, scope, item, source_owner)?;
            return Ok((item, None, Vec::new()));
        }
        ChangeAction::MarkPublished(item) => {
            published::mark(txn, (scope.lease.tenant, scope.lease.connector), item)?;
            return Ok((item, None, Vec::new()));
        }
        ChangeAction::NoteReaders(item, readers) => {
            let key = (scope.lease.tenant, scope.lease.connector);
            published::note_readers(txn, key, item, readers.map(|boxed| *boxed))?;
            return Ok((item, None, Vec::new()));
        }
        ChangeAction::CopyForUser { item, user, to, name } => {
            return Ok((copy_for_user(txn, (item, None), user, (to, &name))?, None, Vec::new()));
        }
        ChangeAction::CopyVersionForUser { item, version, user, to, name } => {
            let copy = copy_for_user(txn, (item, Some(version)), user, (to, &name))?;
            return Ok((copy, None, Vec::new()));
        }
        ChangeAction::Forget(item) => {
            if txn.level()? >= feature::CONNECTOR_REVIEWS {
                table::delete::<RetentionDeletions>(txn.tables, &scope.key(item))?;
            }
            table::delete::<SyncRecords>(txn.tables, &scope.key(item))?;
            return Ok((item, None, Vec::new()));
        }
    };
    match rules::run(txn, &command)? {
        CommandOutput::Item(view) => Ok((view.id, None, Vec::new())),
        CommandOutput::Committed { view, redundant } => Ok((view.id, None, redundant)),
        CommandOutput::Conflicted { conflict, row, redundant } => {
            Ok((row.item, Some(conflict), redundant))
        }
        _ => Err(TableError::Invariant("a connector's change returned no item").into()),
    }
}

/// The user's quota does not refuse the copy, which holds content that they have stored already.
fn copy_for_user(
    txn: &mut Txn<'_>,
    (item, version): (ItemId, Option<u32>),
    user: UserId,
    (to, name): (ParentRef, &str),
) -> Result<ItemId, Abort> {
    let (tenant, account) = txn.author()?;
    let copy = rules::item::copy::at_version(txn, (item, version), to, Some(name))?.id;
    let chain = Chain::of(txn.reader(), tenant, copy)?;
    let chain = chain.ok_or(TableError::Invariant("a new copy is missing"))?;
    let (_, row) = rules::item::tree::leaf(&chain)?;
    let usage = permission::owner::item_usage(txn.reader(), tenant, copy, &row)?;
    rules::quota::shift(txn, tenant, (to.share, account), (to.share, user), usage)?;
    permission::owner::set_owner(txn, tenant, &chain, (copy, row), user)?;
    Ok(copy)
}

/// Requires that an item is in the trash, and would return to the folder that its record names.
fn require_restorable(txn: &Txn<'_>, scope: &Scope, id: ItemId) -> Result<(), Abort> {
    let chain = Chain::of(txn.reader(), scope.lease.tenant, id)?;
    let record = table::get::<SyncRecords>(txn.reader(), &scope.key(id))?;
    let (chain, record) = chain.zip(record).ok_or(Refusal::PreconditionFailed)?;
    let is_in_place = chain.item().is_some_and(|item| {
        item.state != ItemState::Live && (item.share, item.parent) == (scope.share, record.parent)
    });
    if !is_in_place || chain.parent().is_trashed() {
        return Err(Refusal::PreconditionFailed.into());
    }
    Ok(())
}

/// An item that was purged during the run gets no row.
fn note_authored(
    txn: &mut Txn<'_>,
    scope: &Scope,
    item: ItemId,
    source_owner: u64,
) -> Result<(), TableError> {
    let key = (scope.lease.tenant, item);
    if txn.level()? < feature::CONNECTOR_AUTHORS || !table::has::<Items>(txn.reader(), &key)? {
        return Ok(());
    }
    let (connector, generation) = (scope.lease.connector, scope.generation);
    let row = AuthoredItem { connector, generation, source_owner };
    table::put::<AuthoredItems>(txn.tables, &key, &row)
}

/// Trashes an item, and keeps its subtree's sync records in case it returns. Fails if a user has
/// edited, added or moved any of it since the run read the share.
fn delete(
    txn: &mut Txn<'_>,
    scope: &Scope,
    top: ItemId,
    sign: Option<SaveSign>,
) -> Result<(ItemId, Option<ConflictId>, Redundant), Abort> {
    let tenant = scope.lease.tenant;
    let (mut open, mut seen) = (vec![top], 0);
    while let Some(id) = open.pop() {
        let item = table::get::<Items>(txn.reader(), &(tenant, id))?;
        let record = table::get::<SyncRecords>(txn.reader(), &scope.key(id))?;
        let (item, record) = item.zip(record).ok_or(Refusal::PreconditionFailed)?;
        let version = match &item.body {
            Body::File(file) => Some(file.version_id),
            Body::Folder => None,
        };
        if let ItemId::Folder(folder) = id {
            let prefix = (tenant, item.share, Some(folder));
            let rows =
                table::range::read::<Children>(txn.reader(), &prefix, None, false, CHANGES_MAX)?;
            open.extend(rows.into_iter().map(|(_, child)| child.item));
        }
        seen += 1;
        let is_in_place = record.parent == item.parent && record.name == item.name.as_str();
        if !is_in_place || record.version != version || seen + open.len() > CHANGES_MAX {
            return Err(Refusal::PreconditionFailed.into());
        }
        table::delete::<SyncRecords>(txn.tables, &scope.key(id))?;
        departure::note_deleted(txn, scope.key(id), record, sign.clone())?;
    }
    rules::run(txn, &Command::Item(ItemCommand::Delete { item: top }))?;
    Ok((top, None, Vec::new()))
}
