//! The job that reads a selection from a backup and commits it in batches.

use std::collections::BTreeSet;
use std::sync::Arc;

use api_ops::jobs::{HeldJob, Worker};
use api_ops::restore::BatchWriter;
use api_ops::{ChunkHealth, OpError, Ops};
use futures_util::future::BoxFuture;
use node_base::plant::{self, Bug};
use node_base::{Duration, Sha256, TenantId};
use raft_meta::command::backup::PARTIAL_RESTORE_JOB;
use raft_meta::command::partial_restore::{ACTIONS_MAX, Action, Batch, Origin, RestoreSource};
use raft_meta::command::{JobReport, LeaseStatus, NewChunk};
use raft_meta::outcome::Invalid;
use raft_meta::query::partial_restore::{self as restores, moved, plan, purged};
use raft_meta::query::{self};
use raft_meta::table::audit::Events;
use raft_meta::table::item::ItemId;
use raft_meta::table::partial_restore::{Cursor, Issue, Selection};
use raft_meta::{Refusal, table};

use super::tables::BackupTables;
use crate::error::{RepositoryError, Result};
use crate::repository::Snapshot;
use crate::service::Backups;

/// A batch ends once it has this much content, and this much is read from the target at a time.
const BATCH_BYTES: u64 = 16 << 20;
/// A batch also ends at this much metadata. That leaves room in a command for deleted groups, whose
/// deny entries can fill the ACL of every item.
const BATCH_METADATA_BYTES: usize = 256 << 10;
const PRUNING_PAUSE: Duration = Duration::from_millis(250);

pub(crate) struct RestoreWorker(pub(crate) Backups);

impl Worker for RestoreWorker {
    fn kind(&self) -> &'static str {
        PARTIAL_RESTORE_JOB
    }

    /// Commits batches until the job ends, so that the backup is opened once.
    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move { conclude(job, Box::pin(run(&self.0, job)).await).await })
    }
}

/// Records why a job has failed, if it has.
pub(super) async fn conclude(job: &HeldJob, result: Result<()>) -> Result<LeaseStatus, OpError> {
    let (message, is_retryable) = match result {
        Ok(()) => return Ok(LeaseStatus::Released),
        Err(RepositoryError::Cluster(OpError::Refused(refusal))) => {
            (super::reason(&refusal), restores::is_temporary(&refusal))
        }
        Err(RepositoryError::Cluster(error)) => return Err(error),
        Err(error) => (error.to_string(), error.is_transient()),
    };
    job.report(JobReport::Failed { message, is_retryable }).await
}

fn refusal(field: &str, rule: &str) -> RepositoryError {
    OpError::from(Refusal::invalid(field, Invalid::Rule(rule.to_owned()))).into()
}

/// Opens a backup in the target that the job's checkpoint names, or in that of the schedule.
async fn open(backups: &Backups, checkpoint: &[u8], number: u32) -> Result<Snapshot> {
    if checkpoint.is_empty() {
        return super::open(backups, None, Some(number)).await;
    }
    let source: RestoreSource = postcard::from_bytes(checkpoint)
        .map_err(|_| refusal("target", "is not readable in the job; start the restore again"))?;
    match super::open(backups, Some(&source), Some(number)).await {
        Err(RepositoryError::Unknown { target, .. }) if source.target.s3.is_none() => {
            let node = backups.ops.node;
            let reason = format!(
                "node {node} runs the restore and does not find backup {number} in {target}; mount \
                 the same storage there on every node"
            );
            Err(refusal("target", &reason))
        }
        result => result,
    }
}

async fn run(backups: &Backups, job: &HeldJob) -> Result<()> {
    let (ops, id) = (&job.ops, job.lease.job);
    while ops.read_linearizable(query::backup::is_pruning).await? {
        backups.targets.world.sleep(PRUNING_PAUSE).await;
    }
    let view = ops.read_linearizable(move |tables| restores::get(tables, id)).await?;
    let view = view.ok_or_else(|| refusal("tenant", "was deleted during the restore"))?;
    let (state, checkpoint) = (view.state, view.job.checkpoint);
    let snapshot = Arc::new(Box::pin(open(backups, &checkpoint, state.snapshot)).await?);
    let mut backup = BackupTables::new(Arc::clone(&snapshot));
    if snapshot.info().at != state.backup_at {
        return Err(refusal("target", "was changed during the restore"));
    }
    let (selection, tenant) = (&state.selection, state.selection.tenant);
    let (mut number, mut cursor) = (state.batches, state.cursor);
    let mut history = Box::pin(access_history(ops, &mut backup, tenant)).await?;
    loop {
        let (mut batch, origins) = match cursor {
            None => (first_batch(ops, &mut backup, selection).await?, Vec::new()),
            Some(cursor) => next_batch(&mut backup, selection, cursor).await?,
        };
        batch.number = number;
        (number, cursor) = (number + 1, batch.next);
        let purged = Box::pin(find_purged(ops, &mut history, selection, origins.clone())).await?;
        let ended =
            backup.query(|it| history.ended_above(it, selection, &origins, &purged)).await?;
        let mut issues =
            history.restrict(selection, (&mut batch, origins.as_slice()), &purged, &ended);
        let gone = (origins.as_slice(), &purged);
        let routes = backup.query(|it| moved::routes(it, &history, selection, gone)).await?;
        if !routes.is_empty() {
            let (saved, origins) = (batch, origins.clone());
            let limited = ops.read_linearizable(move |it| {
                let mut batch = saved.clone();
                let issues =
                    moved::restrict(it, tenant, (&mut batch, origins.as_slice()), &routes)?;
                Ok((batch, issues))
            });
            let more;
            (batch, more) = Box::pin(limited).await?;
            issues.extend(more);
        }
        let named = plan::principals(&batch);
        let missing = ops.read_linearizable(move |it| restores::missing(it, tenant, named)).await?;
        let batch =
            backup.query(|it| plan::replace_missing(it, tenant, batch.clone(), &missing)).await?;
        let status = Box::pin(commit(job, &snapshot, tenant, batch, origins, issues)).await?;
        if status == LeaseStatus::Released {
            return Ok(());
        }
    }
}

async fn access_history(
    ops: &Ops,
    backup: &mut BackupTables,
    tenant: TenantId,
) -> Result<purged::AccessHistory> {
    let count = backup.query(|it| query::audit_log::head(it, tenant)).await?.count;
    let saved = backup.query(|it| table::get::<Events>(it, &(tenant, count))).await?;
    let live = ops.read_linearizable(move |it| table::get::<Events>(it, &(tenant, count))).await?;
    // A cluster that was restored from an earlier backup has other events under the same numbers.
    Ok(purged::AccessHistory::new(if saved.is_some() && saved == live { count } else { 0 }))
}

/// Returns the ids of the purged originals. If there are any, it brings `history` up to date.
async fn find_purged(
    ops: &Ops,
    history: &mut purged::AccessHistory,
    selection: &Selection,
    origins: Vec<Origin>,
) -> Result<BTreeSet<String>> {
    let (tenant, selection) = (selection.tenant, selection.clone());
    let ids = ops.read_linearizable(move |it| purged::ids(it, &selection, &origins)).await?;
    let mut has_more = !ids.is_empty();
    while has_more {
        let after = history.position;
        let page = ops.read_linearizable(move |it| purged::events(it, tenant, after)).await?;
        has_more = history.record(page);
    }
    Ok(ids)
}

/// Counts the items and chooses the destination.
async fn first_batch(ops: &Ops, backup: &mut BackupTables, selection: &Selection) -> Result<Batch> {
    let Selection { tenant, share, item, .. } = *selection;
    let saved = backup.query(|tables| plan::chain_of(tables, (tenant, share), item)).await?;
    let mut total = saved.items.len() as u64;
    let mut folders = match item {
        None => vec![None],
        Some(ItemId::Folder(folder)) => vec![Some(folder)],
        Some(ItemId::File(_)) => Vec::new(),
    };
    while let Some(folder) = folders.pop() {
        let (count, below) = backup.query(|it| plan::count_children(it, selection, folder)).await?;
        total += count;
        folders.extend(below);
    }
    let destination =
        ops.read_linearizable(move |it| restores::destination(it, tenant, &saved)).await?;
    let (action, next) =
        backup.query(|tables| plan::first(tables, selection, &destination)).await?;
    total -= u64::from(next.and_then(|cursor| cursor.live_ancestors).unwrap_or(0));
    Ok(Batch { total: Some(total), actions: vec![action], next, ..Batch::default() })
}

async fn next_batch(
    backup: &mut BackupTables,
    selection: &Selection,
    from: Cursor,
) -> Result<(Batch, Vec<Origin>)> {
    let (mut batch, mut bytes) = (Batch { next: Some(from), ..Batch::default() }, 0);
    let (mut origins, mut metadata_bytes) = (Vec::new(), 0);
    while let Some(cursor) = batch.next
        && batch.actions.len() < ACTIONS_MAX
        && bytes < BATCH_BYTES
        && metadata_bytes < BATCH_METADATA_BYTES
    {
        let (mut action, next) = backup.query(|tables| plan::at(tables, selection, cursor)).await?;
        let companions =
            backup.query(|it| plan::companions(it, selection, cursor, &action)).await?;
        if batch.actions.len() + 1 + companions.len() > ACTIONS_MAX {
            break;
        }
        if plant::on(Bug::DropRestoredAcl)
            && let Action::Item(item) = &mut action
        {
            item.entries.clear();
        }
        bytes +=
            action.chunks_mut().into_iter().flatten().map(|it| u64::from(it.size)).sum::<u64>();
        metadata_bytes += postcard::to_stdvec(&action).map_or(BATCH_METADATA_BYTES, |it| it.len());
        if matches!(action, Action::Item(_)) {
            let origin = backup.query(|it| plan::origin(it, selection, cursor.item)).await?;
            metadata_bytes += size_of_val(origin.links.as_slice());
            origins.push(origin);
        }
        batch.actions.push(action);
        for action in companions {
            metadata_bytes +=
                postcard::to_stdvec(&action).map_or(BATCH_METADATA_BYTES, |it| it.len());
            batch.actions.push(action);
        }
        batch.next = next;
    }
    Ok((batch, origins))
}

/// Copies the chunks that the cluster lacks, and commits the batch without the unreadable ones.
async fn commit(
    job: &HeldJob,
    snapshot: &Snapshot,
    tenant: TenantId,
    mut batch: Batch,
    origins: Vec<Origin>,
    issues: Vec<Issue>,
) -> Result<LeaseStatus> {
    let chunks = batch.actions.iter_mut().filter_map(Action::chunks_mut).flatten();
    let chunks = chunks.map(|chunk| *chunk).collect();
    let (mut writer, mut unreadable) = (BatchWriter::new(job, tenant), BTreeSet::new());
    for wanted in absent_chunks(&job.ops, tenant, chunks).await? {
        let mut intact = Vec::new();
        for ((_, hash), read) in wanted.iter().zip(snapshot.chunks(&wanted).await?) {
            match read {
                Ok(plain) => intact.push((*hash, plain)),
                Err(error) => {
                    tracing::warn!(job = %job.lease.job, %error, "cannot restore a chunk");
                    unreadable.insert(*hash);
                }
            }
        }
        writer.store(intact).await?;
    }
    for chunks in batch.actions.iter_mut().filter_map(Action::chunks_mut) {
        chunks.retain(|chunk| !unreadable.contains(&chunk.hash));
    }
    Ok(writer.commit(batch, origins, issues).await?)
}

/// Returns the chunks that the cluster lacks or cannot read, in groups to read together.
///
/// The check records each loss, so the copy from the backup also repairs the files that share it.
async fn absent_chunks(
    ops: &Ops,
    tenant: TenantId,
    mut chunks: Vec<NewChunk>,
) -> Result<Vec<Vec<(TenantId, Sha256)>>> {
    let (mut groups, mut seen, mut bytes) = (Vec::new(), BTreeSet::new(), 0);
    chunks.retain(|chunk| seen.insert(chunk.hash));
    let hashes: Vec<Sha256> = chunks.iter().map(|chunk| chunk.hash).collect();
    for (chunk, health) in chunks.iter().zip(ops.losses().check_chunks(tenant, &hashes).await?) {
        match health {
            ChunkHealth::Readable => {}
            ChunkHealth::Unknown => {
                let reason = "a node or drive that holds a part of it does not respond";
                return Err(RepositoryError::Source(reason.to_owned()));
            }
            ChunkHealth::Lost | ChunkHealth::Absent => {
                let group = (bytes / BATCH_BYTES) as usize;
                groups.resize(group + 1, Vec::new());
                groups[group].push((tenant, chunk.hash));
                bytes += u64::from(chunk.size);
            }
        }
    }
    Ok(groups)
}
