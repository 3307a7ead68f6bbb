//! What the operator does about a jump of the cluster's time.

use node_base::Timestamp;
use raft_meta::command::clock::{Confirm, CorrectRows, Reset};
use raft_meta::command::maintenance::Expire;
use raft_meta::query::clock::{self, ClockProblem};

use crate::call::Ops;
use crate::error::OpError;

const ROWS_PER_COMMAND: u32 = 5_000;
const EXPIRED_AT_ONCE: u32 = 100;

/// Operations on log time. They check no permission.
#[derive(Clone, Copy)]
pub struct ClockOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn clock(&self) -> ClockOps<'_> {
        ClockOps { ops: self }
    }
}

impl ClockOps<'_> {
    /// Compares log time with this node's clock.
    ///
    /// # Errors
    /// If the cluster is unavailable.
    pub async fn problem(self) -> Result<Option<ClockProblem>, OpError> {
        let world = self.ops.world.clone();
        self.ops.read_linearizable(move |tables| clock::problem(tables, world.wall())).await
    }

    /// Accepts a jump, so that expiry continues.
    ///
    /// # Errors
    /// If the cluster is unavailable.
    pub async fn confirm(self) -> Result<(), OpError> {
        self.ops.propose_as_node(Confirm {}).await?;
        // Maintenance may have only just run, and continues with the rest.
        self.ops.propose_as_node(Expire { limit: EXPIRED_AT_ONCE }).await.map(drop)
    }

    /// Sets log time back, and waits until all rows are corrected. If this is interrupted, the
    /// leader's maintenance corrects the rest.
    ///
    /// # Errors
    /// As [`Self::confirm`], or if no jump explains the difference and `force` is not set.
    pub async fn reset(self, to: Timestamp, force: bool) -> Result<(), OpError> {
        self.ops.propose_as_node(Reset { to, force }).await?;
        let limit = ROWS_PER_COMMAND;
        while self.ops.propose_as_node(CorrectRows { limit }).await? == limit {}
        Ok(())
    }
}
