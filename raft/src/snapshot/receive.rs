//! Receives a snapshot. It is written beside the metadata store, and replaces it only when it is
//! complete and durable.
//!
//! A piece is confirmed before it is written, so that the next one is already on its way. Only the
//! reply to the last piece tells the leader that this node has anything.

use std::sync::Arc;

use bytes::Bytes;
use node_base::NodeId;
use node_world::Refusal;
use raft_meta::TableError;
use tokio::sync::OwnedMutexGuard;

use super::{ApplyState, ApplyStateRecord, SnapshotData};
use crate::group::Group;
use crate::server::{NO_SPACE, refuse};
use crate::space::SpaceLevel;
use crate::tables::{Engine, Replacement};
use crate::types::Vote;
use crate::wire::{Consensus, ConsensusReply, Raw, SnapshotPart, unpack};

pub(crate) struct IncomingSnapshot {
    transfer: u128,
    /// The number of the next piece.
    next: u64,
    tables: Box<dyn Replacement>,
}

/// Held until a piece is written or installed, because every transfer uses the same file.
type IncomingLock = OwnedMutexGuard<Option<IncomingSnapshot>>;

impl Group {
    /// Handles a piece of a snapshot, which was decoded from `request`.
    pub(crate) async fn receive_piece(
        self: &Arc<Self>,
        from: NodeId,
        request: &Bytes,
        part: SnapshotPart<'_>,
        deleted: &[Raw<'_>],
    ) -> Result<ConsensusReply, Refusal> {
        let vote = Vote::from(part.vote);
        let mine = self.raft.metrics().borrow().vote;
        if vote < mine {
            return Ok(ConsensusReply::SnapshotDone(mine.into()));
        }
        if !part.rows.is_sorted_by(|(one, _), (next, _)| one.0 < next.0)
            || !deleted.is_sorted_by(|one, next| one.0 < next.0)
        {
            return Err(self.unreadable(from, "the keys of a snapshot are not in order"));
        }
        let record = part.state.map(|state| postcard::from_bytes::<ApplyStateRecord>(state.0));
        let record = record.transpose().map_err(|error| self.unreadable(from, error))?;
        let mut incoming = Arc::clone(&self.incoming).lock_owned().await;
        self.require_space(&mut incoming).await?;
        let is_known = incoming.as_ref().is_some_and(|partial| partial.transfer == part.transfer);
        // This transfer, or an earlier one, may have succeeded after its sender timed out.
        if !is_known && self.machine.progress().borrow().entry >= Some(part.upto) {
            return Ok(ConsensusReply::SnapshotDone(mine.into()));
        }
        if !is_known && part.number == 0 {
            let abandoned = incoming.take();
            let restart = move |tables: &dyn Engine| {
                drop(abandoned);
                tables.replacement()
            };
            let tables = self.machine.on_tables(restart).await;
            let tables = tables.map_err(|error| self.snapshot_failed(&error))?;
            *incoming = Some(IncomingSnapshot { transfer: part.transfer, next: 0, tables });
        }
        let current = incoming.as_ref().filter(|partial| partial.transfer == part.transfer);
        match current.map(|partial| partial.next) {
            Some(next) if part.number == next => {}
            // A duplicate.
            Some(next) if part.number < next => return Ok(ConsensusReply::PieceStored),
            _ => return Ok(ConsensusReply::PieceUnknown),
        }
        let (group, request, upto) = (Arc::clone(self), request.clone(), part.upto);
        let Some(record) = record else {
            // After a failure no snapshot is incoming, which the next piece reports.
            drop(self.world.spawn(async move { group.write_piece(&mut incoming, request).await }));
            return Ok(ConsensusReply::PieceStored);
        };
        // The task outlives a sender that times out.
        let installing = self.world.spawn(async move {
            group.write_piece(&mut incoming, request).await?;
            group.install_received(incoming, vote, record.into(), upto).await
        });
        installing.await.map_err(refuse)?
    }

    async fn write_piece(
        &self,
        incoming: &mut IncomingLock,
        request: Bytes,
    ) -> Result<(), Refusal> {
        let Some(mut partial) = incoming.take() else { return Ok(()) };
        let write = move || {
            let written = write_rows(&mut *partial.tables, &request);
            (partial, written)
        };
        let (partial, written) = self.world.blocking(write).await;
        if let Err(error) = written {
            self.require_space(&mut Some(partial)).await?;
            return Err(self.snapshot_failed(&error));
        }
        **incoming = Some(IncomingSnapshot { next: partial.next + 1, ..partial });
        Ok(())
    }

    async fn install_received(
        &self,
        mut incoming: IncomingLock,
        vote: Vote,
        applied: ApplyState,
        first_upto: u64,
    ) -> Result<ConsensusReply, Refusal> {
        let Some(complete) = incoming.take() else { return Ok(ConsensusReply::PieceUnknown) };
        let meta = applied.meta();
        let entry = meta.last_log_id.map_or(0, |id| id.index);
        let (pieces, entries_meanwhile) = (complete.next, entry.saturating_sub(first_upto));
        tracing::info!(entry, pieces, entries_meanwhile, "received a snapshot of the metadata");
        let snapshot = Box::new(SnapshotData::Received(complete.tables, applied));
        let reply = self.raft.install_full_snapshot(vote, openraft::Snapshot { meta, snapshot });
        Ok(ConsensusReply::SnapshotDone(reply.await.map_err(refuse)?.vote.into()))
    }

    /// Stops the node, which cannot catch up without the snapshot.
    fn snapshot_failed(&self, error: &TableError) -> Refusal {
        self.fail(error);
        refuse(error)
    }

    /// Discards a snapshot that is about to fill the drive.
    async fn require_space(&self, incoming: &mut Option<IncomingSnapshot>) -> Result<(), Refusal> {
        if self.space.refresh().await != SpaceLevel::Exhausted {
            return Ok(());
        }
        if let Some(partial) = incoming.take() {
            let space = self.space.clone();
            let discard = move |tables: &dyn Engine| {
                drop(partial);
                // An empty replacement takes the place of its file.
                tables.replacement().map(drop).inspect(|()| space.wait_for_more())
            };
            self.machine.on_tables(discard).await.map_err(refuse)?;
        }
        Err(refuse(NO_SPACE))
    }
}

/// Decodes the message a second time, which costs less than copying its rows. Blocks.
pub(super) fn write_rows(tables: &mut dyn Replacement, request: &[u8]) -> Result<(), TableError> {
    let part = match unpack(request) {
        Ok((_, Consensus::Snapshot(part))) => part,
        Ok((_, Consensus::SnapshotWithDeletions { part, deleted })) => {
            tables.put(&Vec::from_iter(deleted.iter().map(|key| (key.0, None))))?;
            part
        }
        _ => return Err(TableError::Invariant("a message is not a piece of a snapshot")),
    };
    tables.put(&Vec::from_iter(part.rows.iter().map(|(key, value)| (key.0, Some(value.0)))))
}
