//! Waiting for a change of the inbox, unsubscribing, and the loop that makes digests.

use std::collections::BTreeSet;

use node_base::Duration;
use raft_meta::command::notice::{QueueMail, RecordDigests, Unsubscribe};
use raft_meta::query::notice::mail::{self, Subscription};
use raft_meta::query::notice::{self, UnreadSummary, digest};
use raft_meta::query::{self, topic};
use raft_meta::table::notice::NoticeCategory;

use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::loops::LoopMonitor;

/// Recipients of one command, which other writes wait for.
const RECIPIENTS_PER_COMMAND: u32 = 100;
/// The pause between two steps while there is more to do, which leaves the node to its requests.
const STEP_PAUSE: Duration = Duration::from_millis(20);

/// The operations of notices.
#[derive(Clone, Copy)]
pub struct NoticeOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn notices(&self) -> NoticeOps<'_> {
        NoticeOps { ops: self }
    }
}

impl NoticeOps<'_> {
    /// Returns the caller's unread notices as soon as they differ from `known`, or after `wait`.
    ///
    /// # Errors
    /// If the caller is rejected, or the query fails.
    pub async fn unread(
        self,
        call: &Call,
        known: Option<UnreadSummary>,
        wait: Duration,
    ) -> Result<UnreadSummary, OpError> {
        let poll = self.ops.feed().long_poll(call, known, wait, |tables, viewer| {
            Ok((notice::unread(tables, viewer)?, topic::of_inbox(viewer)))
        });
        poll.await
    }

    /// Returns what the token of an unsubscribe link stands for, if it is valid.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn subscription(self, token: String) -> Result<Option<Subscription>, OpError> {
        self.ops.read_linearizable(move |tables| mail::subscription(tables, &token)).await
    }

    /// Turns off the mail that a link came with or, with `is_all`, all mail about notices.
    ///
    /// # Errors
    /// If the command cannot be committed.
    pub async fn unsubscribe(
        self,
        subscription: Subscription,
        is_all: bool,
    ) -> Result<(), OpError> {
        let Subscription { tenant, user, category } = subscription;
        let all = NoticeCategory::ALL.into_iter();
        let categories: BTreeSet<_> = all.filter(|it| is_all || *it == category).collect();
        // The link needs no sign-in, so repeating it must not fill the log.
        let read = self.ops.read_linearizable(move |tables| notice::inbox(tables, (tenant, user)));
        if read.await?.muted.is_superset(&categories) {
            return Ok(());
        }
        self.ops.propose_as_node(Unsubscribe { tenant, user, categories }).await
    }
}

/// Makes the digests that are due and queues waiting mail, while this node is the leader. Apply
/// accepts one digest per user and period, so a former leader that still runs does no harm.
pub(crate) async fn run(ops: Ops, every: Duration) {
    let monitor = LoopMonitor::new(&ops, "notices");
    loop {
        let has_worked =
            ops.raft.status().is_leader && monitor.report(step(&ops).await) == Some(true);
        ops.world.sleep(if has_worked { STEP_PAUSE } else { every }).await;
    }
}

/// Returns whether there was anything to do.
async fn step(ops: &Ops) -> Result<bool, OpError> {
    let wall = ops.world.wall();
    let read = ops.read_local(move |tables| {
        let now = query::log_time(tables)?.max(wall);
        Ok((digest::due(tables, now)?, mail::next_mailing(tables, now)?.is_some()))
    });
    let (digests, has_mail) = read.await?;
    let mut worked = 0;
    if has_mail {
        worked += ops.propose_as_node(QueueMail { limit: RECIPIENTS_PER_COMMAND }).await?;
    }
    if !digests.is_empty() {
        worked += ops.propose_as_node(RecordDigests { digests }).await?;
    }
    Ok(worked > 0)
}
