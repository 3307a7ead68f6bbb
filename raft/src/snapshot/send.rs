//! Reads a snapshot as the messages that carry it.
//!
//! Rows are sent in key order. After each flush the reader moves to the current state, and first
//! sends the changes to the rows that the receiver already has. The snapshot can therefore end at a
//! later entry than openraft expects, and the receiver skips the entries that it gets again.

use std::ops::ControlFlow;

use bytes::Bytes;
use node_base::feature;
use raft_meta::TableError;
use raft_meta::query::level;

use super::ApplyState;
use crate::tables::buffered::{ChangedRows, WriteList};
use crate::tables::{END, Snapshot};
use crate::types::Vote;
use crate::wire::{Consensus, Raw, SnapshotPart, pack};

/// Each byte of changes is followed by this many of new rows, so that every transfer ends.
const ROW_BYTES_PER_CHANGE: usize = 2;

/// What all pieces of one snapshot share.
pub(crate) struct Transfer {
    pub(crate) cluster: Option<u128>,
    pub(crate) vote: Vote,
    pub(crate) id: u128,
    /// The last entry that the snapshot has at its start.
    pub(crate) upto: u64,
    pub(crate) piece_bytes: usize,
}

pub(crate) struct PieceReader {
    transfer: Transfer,
    /// `None` after the last piece.
    view: Option<Box<dyn Snapshot>>,
    number: u64,
    /// The receiver has the rows below this key.
    next_key: Vec<u8>,
    /// The changes to those rows that lead to `view`, and are not sent yet.
    changes: Option<ChangedRows>,
    /// How many bytes of new rows must be sent before the next move.
    owed_bytes: usize,
}

impl PieceReader {
    pub(crate) fn new(transfer: Transfer, view: Box<dyn Snapshot>) -> Self {
        let view = Some(view);
        Self { transfer, view, number: 0, next_key: Vec::new(), changes: None, owed_bytes: 0 }
    }

    /// Returns the next message, or `None` after the last. Blocks.
    pub(crate) fn next_piece(&mut self) -> Result<Option<Bytes>, TableError> {
        let Some(mut view) = self.view.take() else { return Ok(None) };
        if self.changes.is_none()
            && self.owed_bytes == 0
            && let Some((later, changes)) = view.advance()
            && self.may_move_to(&*later)?
        {
            (view, self.changes) = (later, Some(changes));
        }
        let budget = self.transfer.piece_bytes;
        let changes = self.changes.as_mut();
        if let Some(page) = changes.and_then(|changes| changes.next_page(&self.next_key, budget)) {
            self.owed_bytes += ROW_BYTES_PER_CHANGE * page.byte_len();
            self.view = Some(view);
            return Ok(Some(self.encode(&page, None)));
        }
        self.changes = None;
        let (mut page, mut rest) = (WriteList::new(), None);
        view.scan(&self.next_key, END, &mut |key, value| {
            if !page.is_empty() && page.byte_len() >= budget {
                rest = Some(key.to_vec());
                return ControlFlow::Break(());
            }
            page.push(key, Some(value));
            ControlFlow::Continue(())
        })?;
        let Some(rest) = rest else {
            return Ok(Some(self.encode(&page, Some(&ApplyState::of(&*view)?.encode()))));
        };
        self.owed_bytes = self.owed_bytes.saturating_sub(page.byte_len());
        (self.view, self.next_key) = (Some(view), rest);
        Ok(Some(self.encode(&page, None)))
    }

    /// A deposed leader must not send the entries of its successor under its own vote.
    fn may_move_to(&self, view: &dyn Snapshot) -> Result<bool, TableError> {
        let leader = ApplyState::of(view)?.applied.map(|id| id.leader_id);
        Ok(leader <= Some(self.transfer.vote.leader_id)
            && level::active(view)? >= feature::MOVING_SNAPSHOTS)
    }

    fn encode(&mut self, page: &WriteList, state: Option<&[u8]>) -> Bytes {
        let Transfer { cluster, vote, id: transfer, upto, .. } = self.transfer;
        let (mut rows, mut deleted) = (Vec::new(), Vec::new());
        for (key, value) in page.iter() {
            match value {
                Some(value) => rows.push((Raw(key), Raw(value))),
                None => deleted.push(Raw(key)),
            }
        }
        let (number, state) = (self.number, state.map(Raw));
        self.number += 1;
        let part = SnapshotPart { vote: vote.into(), transfer, upto, number, rows, state };
        if deleted.is_empty() {
            pack(cluster, &Consensus::Snapshot(part))
        } else {
            pack(cluster, &Consensus::SnapshotWithDeletions { part, deleted })
        }
    }
}
