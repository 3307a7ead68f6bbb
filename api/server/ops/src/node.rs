//! The state of this node's Raft replica and chunk store.

use std::sync::Arc;

use chunkstore::{Stats, Store};
use raft::{Raft, Status};

use crate::call::Ops;
use crate::lease::Lease;

impl Ops {
    /// Returns this node's view of the Raft group: term, leader, members and log positions.
    pub fn raft_status(&self) -> Status {
        self.raft.status()
    }

    /// Returns the index of the last log entry that this node knows to be committed.
    pub async fn committed_entry(&self) -> Option<u64> {
        self.raft.committed_entry().await
    }

    /// Returns the rules of commands, to run them on a snapshot or on temporary tables.
    pub fn state_machine(&self) -> &'static raft_meta::StateMachine {
        self.raft.state_machine()
    }

    /// Returns the usage and repair state of this node's drives.
    pub fn storage_stats(&self) -> Stats {
        self.store.stats()
    }
}

/// Direct access for the code that starts and stops a node, the simulator and tests. Protocol
/// handlers must not use it; `tests/tidy` checks that.
impl Ops {
    pub fn raft(&self) -> &Arc<Raft> {
        &self.raft
    }

    pub fn store(&self) -> &Store {
        &self.store
    }

    pub fn lease(&self) -> &Lease {
        &self.lease
    }
}
