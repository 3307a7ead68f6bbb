//! Applies the virus scanner's verdict, and waits briefly for one that is missing or has aged.

use std::sync::{Arc, OnceLock};

use node_base::Duration;
use node_world::Instant;
use raft_meta::Actor;
use raft_meta::command::antivirus::RequestScans;
use raft_meta::query::antivirus::{self, ScanState};
use raft_meta::query::log_time;
use raft_meta::query::topic::Topic;

use super::{Candidate, Gate};
use crate::error::{OpError, Withheld};

/// The longest wait of one request. It also counts from when the content became urgent, so that the
/// range requests for one large file do not each wait again.
const WAIT_MAX: Duration = Duration::from_secs(10);
/// The versions that one command asks the scanner for.
const REQUESTED_MAX: usize = 256;

/// The end of a request's wait for verdicts. It is set by the first file that has to wait.
/// Clones share it.
#[derive(Clone, Default)]
pub(crate) struct ScanWait(Arc<OnceLock<Instant>>);

impl Gate<'_> {
    /// Returns whether the reader waits for a scan: the content would be refused without one, or
    /// is not the reader's own and leaves the organization or came from outside.
    fn awaits(self, candidate: &Candidate, state: &ScanState) -> bool {
        let leaves = candidate.is_for_guest
            || matches!(self.call.actor, Actor::Link(_) | Actor::Connector(_));
        state.is_due()
            && (state.is_withheld || (!state.is_own && (leaves || state.is_from_outsider)))
    }

    /// Queues the content whose verdict is missing or has aged, and moves to the front what the
    /// reader will wait for. If that fails, the read goes on and the policy decides.
    pub(crate) async fn request_scans(self, candidates: Vec<&Candidate>) {
        let (mut awaited, mut others) = (Vec::new(), Vec::new());
        for candidate in candidates {
            let Some(state) = &candidate.scan else { continue };
            let is_awaited = self.awaits(candidate, state);
            if state.needs_request(is_awaited) {
                let list = if is_awaited { &mut awaited } else { &mut others };
                list.push(candidate.subject);
            }
        }
        let tenant = self.call.tenant();
        for (subjects, is_awaited) in [(awaited, true), (others, false)] {
            for subjects in subjects.chunks(REQUESTED_MAX) {
                let request = RequestScans { tenant, subjects: subjects.to_vec(), is_awaited };
                if let Err(error) = self.ops.propose_as_node(request).await {
                    tracing::debug!(%error, "cannot request a virus scan");
                    return;
                }
            }
        }
    }

    pub(super) async fn check_verdict(
        self,
        candidate: &Candidate,
        state: &ScanState,
    ) -> Result<(), OpError> {
        let withheld = if self.awaits(candidate, state) {
            let own_end = self.ops.world.now().after(WAIT_MAX);
            let end = self.shared_wait.map_or(own_end, |wait| *wait.0.get_or_init(|| own_end));
            let state = self.wait_for_verdict(candidate, end, Some(WAIT_MAX)).await?;
            state.as_ref().and_then(Withheld::of)
        } else {
            Withheld::of(state)
        };
        withheld.map_or(Ok(()), |withheld| Err(OpError::Withheld(withheld)))
    }

    /// Returns the state once it has a current verdict, every scanner is down, it is `end`, or the
    /// content has been urgent for `urgent_max`.
    pub(super) async fn wait_for_verdict(
        self,
        candidate: &Candidate,
        end: Instant,
        urgent_max: Option<Duration>,
    ) -> Result<Option<ScanState>, OpError> {
        let (ops, tenant, subject) = (self.ops, self.call.tenant(), candidate.subject);
        let reader = (tenant, candidate.reader);
        loop {
            // Taken before the read, so that no later verdict is missed.
            let applied = ops.raft.applied();
            let (version, wall) = (candidate.numbered.version.clone(), ops.world.wall());
            let read = ops.read_local(move |tables| {
                let now = log_time(tables)?.max(wall);
                let state = antivirus::state_for_reader(tables, now, reader, subject, &version)?;
                Ok((state, antivirus::is_down(tables)?, now))
            });
            let (Some(state), is_down, now) = read.await? else { return Ok(None) };
            let urgent_for = state.urgent_since.map_or(Duration::ZERO, |since| now.since(since));
            let left = end.since(ops.world.now());
            let left = urgent_max.map_or(left, |max| left.min(max.saturating_sub(urgent_for)));
            if !state.is_due() || is_down || left.is_zero() {
                return Ok(Some(state));
            }
            // A shutdown must not cut the wait short in the content's favour.
            if ops.is_stopping() {
                return Err(OpError::unavailable());
            }
            let topics = vec![Topic::Scanner, Topic::Verdicts(tenant)];
            ops.feed().wait_for_write(applied, topics, ops.world.now().after(left)).await;
        }
    }
}
