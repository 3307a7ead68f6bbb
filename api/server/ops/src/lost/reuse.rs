//! Checks the stored chunks that an upload is deduplicated against, so that it is readable once it
//! is acknowledged.
//!
//! - If the upload has sent the chunk, the stored copy is read. The received bytes replace one that
//!   is unreadable.
//! - If it only declares the hash, the shards must exist. Otherwise the chunk is recorded as lost,
//!   so that the client is asked for it.
//! - When a session completes, the client is asked again for the chunks that are lost by then.
//!
//! New content costs one lookup in this node's replica.

use std::collections::{BTreeMap, BTreeSet};

use chunkstore::Payload;
use node_base::{FileId, Sha256, ShareId, TenantId, UploadId, feature, limits};
use raft_meta::access::Viewer;
use raft_meta::command::maintenance::ReplaceUnreadable;
use raft_meta::command::{FileDestination, ReencodedChunk, UploadCommand, WrittenChunk};
use raft_meta::query::{self, chunk, level};
use raft_meta::table::item::{ItemId, Items};
use raft_meta::table::upload::Destination;
use raft_meta::{Reader, Refusal, TableError, table};

use super::check::needed_shards;
use super::{ChunkHealth, LossOps, Record, examine};
use crate::call::Call;
use crate::error::OpError;

/// The chunks that one command declares are read if they have at most this size together. That
/// covers a file of one chunk, which is not read back when its upload completes.
const DECLARED_READ_BYTES_MAX: u64 = limits::CHUNK_MAX as u64;
/// The chunks that are read or replaced together.
const BATCH_CHUNKS_MAX: usize = 500;
/// The most chunks that a client is asked to send again at once.
const RESENT_CHUNKS_MAX: usize = 1_000;

/// The content of received chunks, whose hashes are verified.
pub(crate) type ReceivedContent = BTreeMap<(TenantId, Sha256), Payload>;

/// Where the chunks of a command go.
#[derive(Clone)]
enum Target {
    New(FileDestination),
    Session(UploadId),
}

impl LossOps<'_> {
    /// Replaces the unreadable stored copies of received chunks. The commit of a second copy would
    /// discard it, unless the first is recorded as lost.
    ///
    /// The local replica suffices: a record that it lacks belongs to a copy that was just written.
    pub(crate) async fn repair_from(self, received: ReceivedContent) -> Result<(), OpError> {
        if received.is_empty() {
            return Ok(());
        }
        let keys: Vec<(TenantId, Sha256)> = received.keys().copied().collect();
        let read = move |tables: &dyn Reader| {
            let mut records = Vec::new();
            for (tenant, hash) in keys {
                records.extend(Record::find(tables, tenant, hash)?.filter(|it| !it.is_lost));
            }
            Ok(records)
        };
        let records: Vec<Record> = self.ops.read_local(read).await?;
        for records in records.chunk_by(|one, next| one.key.tenant == next.key.tenant) {
            for batch in records.chunks(BATCH_CHUNKS_MAX) {
                let unreadable = Box::pin(self.find_unreadable(batch)).await;
                if !unreadable.is_empty() {
                    Box::pin(self.replace(&unreadable, &received)).await?;
                }
            }
        }
        Ok(())
    }

    async fn find_unreadable(self, records: &[Record]) -> Vec<Record> {
        let reads = self.ops.store.are_readable(records.iter().map(|it| it.key).collect()).await;
        records
            .iter()
            .zip(reads)
            .filter(|(_, is_readable)| !is_readable)
            .map(|(it, _)| *it)
            .collect()
    }

    /// Writes copies of its own, because an upload that fails deletes those that it has written.
    /// The records belong to one tenant.
    async fn replace(self, records: &[Record], received: &ReceivedContent) -> Result<(), OpError> {
        let (ops, tenant) = (self.ops, records[0].key.tenant);
        if ops.read_local(level::active).await? < feature::CHUNK_REPLACEMENTS {
            return self.record_as_lost(records).await;
        }
        let (ticket, mut new, mut generations) = (ops.lease.ticket(), Vec::new(), Vec::new());
        for Record { key, .. } in records {
            let generation = ticket.next().ok_or(OpError::unavailable())?;
            let (payload, expected) = (received[&(tenant, key.hash)].clone(), Some(key.hash));
            new.push(chunkstore::NewChunk { tenant, generation, payload, expected });
            generations.push((key.generation, generation));
        }
        let mut chunks = Vec::new();
        for (stored, (from, generation)) in
            ops.store.put_many(new).await.into_iter().zip(generations)
        {
            let stored = stored?;
            let stored_size = u32::try_from(stored.stored_size).unwrap_or(u32::MAX);
            let written = WrittenChunk { generation, stored_size, profile: stored.profile };
            chunks.push(ReencodedChunk { hash: stored.hash, from, written });
        }
        let redundant = ops.propose_as_node(ReplaceUnreadable { tenant, chunks }).await?.0;
        drop(ticket);
        ops.drop_redundant(tenant, &redundant);
        tracing::warn!(
            chunks = records.len().saturating_sub(redundant.len()),
            first = %records[0].key.hash,
            "an upload has replaced stored chunks that could not be read"
        );
        Ok(())
    }

    /// Records the chunks that are lost. Fails if one is unreadable, but not certainly lost.
    async fn record_as_lost(self, records: &[Record]) -> Result<(), OpError> {
        let health = Box::pin(examine(self.ops, records)).await?;
        if health.contains(&ChunkHealth::Unknown) {
            let cause = "a node or drive with shards of a reused chunk does not respond";
            return Err(OpError::Unreadable(cause.into()));
        }
        Ok(())
    }

    /// Checks the stored chunks that a command would reuse by their hashes alone.
    pub(crate) async fn check_declared(
        self,
        call: &Call,
        command: &UploadCommand,
    ) -> Result<(), OpError> {
        let (target, chunks) = match command {
            UploadCommand::Create { destination, chunks, .. } => {
                (Target::New(destination.clone()), chunks)
            }
            UploadCommand::Declare { upload, chunks, .. } => (Target::Session(*upload), chunks),
            _ => return Ok(()),
        };
        // The command is refused if it has too many.
        if chunks.is_empty() || chunks.len() > limits::DECLARED_CHUNKS_MAX {
            return Ok(());
        }
        let hashes: BTreeSet<Sha256> = chunks.iter().map(|chunk| chunk.hash).collect();
        let (actor, now) = (call.actor.clone(), self.ops.world.wall());
        // The chunks are chosen as apply does, so that the time taken reveals no others. Nothing is
        // delivered, so an administrator's override needs no audit event.
        let read = move |tables: &dyn Reader| {
            let viewer = Viewer::of_actor(tables, query::log_time(tables)?.max(now), actor)?;
            find_reused(tables, &viewer, &target, hashes)
        };
        let records = self.ops.read_linearizable(read).await?;
        let bytes: u64 = records.iter().map(|record| u64::from(record.row.size)).sum();
        let doubtful = match bytes {
            0 => return Ok(()),
            1..=DECLARED_READ_BYTES_MAX => Box::pin(self.find_unreadable(&records)).await,
            _ => Box::pin(self.find_unlisted(&records)).await,
        };
        self.record_as_lost(&doubtful).await
    }

    async fn find_unlisted(self, records: &[Record]) -> Vec<Record> {
        let wanted: Vec<_> = records.iter().map(|it| (it.key, needed_shards(&it.row))).collect();
        let listed = self.ops.store.lists_shards(&wanted).await;
        records.iter().zip(listed).filter(|(_, is_listed)| !is_listed).map(|(it, _)| *it).collect()
    }

    /// Reads all chunks of a session whose content could not be read back, and records the losses.
    pub(crate) async fn check_session(self, tenant: TenantId, id: UploadId) -> Result<(), OpError> {
        let read = move |tables: &dyn Reader| {
            let mut records = Vec::new();
            for hash in query::upload::first_indexes(tables, tenant, id)?.into_keys() {
                records.extend(Record::find(tables, tenant, hash)?);
            }
            Ok(records)
        };
        let records: Vec<Record> = self.ops.read_linearizable(read).await?;
        self.record_as_lost(&records).await?;
        let refusal = self.ops.read_local(move |tables| refuse_lost(tables, tenant, id)).await?;
        refusal.map_or(Ok(()), |refusal| Err(refusal.into()))
    }
}

/// Returns the refusal that asks the client for the lost chunks of a session, if it has any.
pub(crate) fn refuse_lost(
    tables: &dyn Reader,
    tenant: TenantId,
    id: UploadId,
) -> Result<Option<Refusal>, TableError> {
    if !super::has_any(tables, tenant)? {
        return Ok(None);
    }
    let mut indexes = Vec::new();
    for (hash, index) in query::upload::first_indexes(tables, tenant, id)? {
        indexes.extend(Record::find(tables, tenant, hash)?.filter(|it| it.is_lost).map(|_| index));
    }
    indexes.sort_unstable();
    indexes.truncate(RESENT_CHUNKS_MAX);
    Ok((!indexes.is_empty()).then_some(Refusal::ChunksMissing { indexes }))
}

fn find_reused(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: &Target,
    hashes: BTreeSet<Sha256>,
) -> Result<Vec<Record>, TableError> {
    let Some((share, replaced)) = resolve(tables, viewer, target)? else { return Ok(Vec::new()) };
    let (tenant, mut records) = (viewer.tenant(), Vec::new());
    for hash in hashes {
        if let Some(row) = chunk::visible(tables, tenant, share, hash)? {
            records.push(Record::new(tables, tenant, hash, row)?);
        }
    }
    if !records.is_empty()
        && let Some(allowed) = chunk::dedup_candidates(tables, viewer, share, replaced)?
    {
        records.retain(|record| allowed.contains(&record.key.hash));
    }
    Ok(records)
}

/// Returns the share of an upload, and the file that it replaces.
fn resolve(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: &Target,
) -> Result<Option<(ShareId, Option<FileId>)>, TableError> {
    Ok(match target {
        Target::New(FileDestination::New { place, .. }) => Some((place.share, None)),
        Target::New(FileDestination::Replace { file, .. }) => {
            let item = table::get::<Items>(tables, &(viewer.tenant(), ItemId::File(*file)))?;
            item.map(|item| (item.share, Some(*file)))
        }
        Target::Session(id) => {
            query::upload::own(tables, viewer, *id)?.map(|upload| match upload.destination {
                Destination::New { .. } => (upload.share, None),
                Destination::Replace { file, .. } => (upload.share, Some(file)),
            })
        }
    })
}
