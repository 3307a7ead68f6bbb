//! Raft snapshots. A snapshot is a read view of the metadata store, sent in pages of rows, with the
//! [`ApplyState`] that says which log position those rows reflect.

pub(crate) mod receive;
pub(crate) mod send;
#[cfg(test)]
mod tests;

use std::ops::ControlFlow;

use openraft::StoredMembership;
use raft_meta::TableError;
use serde::{Deserialize, Serialize};

use crate::tables::{END, Replacement, Row, Snapshot};
use crate::types::{LogId, LogIdRecord, SnapshotMeta, StoredMembers, StoredMembersRecord, encode};

/// A snapshot's content, which is opaque to openraft.
pub(crate) enum SnapshotData {
    /// A read view of the local store.
    Local(Box<dyn Snapshot>),
    /// A store received from the leader, and not yet installed.
    Received(Box<dyn Replacement>, ApplyState),
    Empty,
}

/// The state machine's position in the log, written in the same transaction as the rows.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct ApplyState {
    pub(crate) applied: Option<LogId>,
    pub(crate) members: StoredMembers,
    /// The number of applied commands. One entry can hold many.
    pub(crate) commands: u64,
}

/// The stored and sent form. It has no version byte, but always begins with 0 or 1: a later form
/// must begin with a higher byte, and be used only once all nodes support it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ApplyStateRecord {
    applied: Option<LogIdRecord>,
    members: StoredMembersRecord,
    commands: u64,
}

impl From<&ApplyState> for ApplyStateRecord {
    fn from(state: &ApplyState) -> Self {
        Self {
            applied: state.applied.map(Into::into),
            members: (&state.members).into(),
            commands: state.commands,
        }
    }
}

impl From<ApplyStateRecord> for ApplyState {
    fn from(record: ApplyStateRecord) -> Self {
        Self {
            applied: record.applied.map(Into::into),
            members: record.members.into(),
            commands: record.commands,
        }
    }
}

impl ApplyState {
    pub(crate) fn encode(&self) -> Vec<u8> {
        encode(&ApplyStateRecord::from(self))
    }

    pub(crate) fn of(tables: &dyn Snapshot) -> Result<Self, TableError> {
        let Some(bytes) = tables.apply_state()? else { return Ok(Self::default()) };
        let record: ApplyStateRecord = postcard::from_bytes(&bytes)
            .map_err(|source| TableError::Row { table: "notes", source: source.into() })?;
        Ok(record.into())
    }

    /// The log id serves as the snapshot id, because it determines the content on every node.
    pub(crate) fn meta(&self) -> SnapshotMeta {
        let name = self.applied.map_or("empty".to_owned(), |id| id.to_string());
        SnapshotMeta {
            last_log_id: self.applied,
            last_membership: StoredMembership::new(
                *self.members.log_id(),
                self.members.membership().clone(),
            ),
            snapshot_id: name,
        }
    }
}

/// Returns about `budget` bytes of rows from key `from` on, and the next page's first key, if any.
pub(crate) fn read_page(
    tables: &dyn Snapshot,
    from: &[u8],
    budget: usize,
) -> Result<(Vec<Row>, Option<Vec<u8>>), TableError> {
    let mut rows: Vec<Row> = Vec::new();
    let mut rest = None;
    let mut bytes = 0;
    tables.scan(from, END, &mut |key, value| {
        if bytes >= budget {
            rest = Some(key.to_vec());
            return ControlFlow::Break(());
        }
        bytes += key.len() + value.len();
        rows.push((key.to_vec(), value.to_vec()));
        ControlFlow::Continue(())
    })?;
    Ok((rows, rest))
}
