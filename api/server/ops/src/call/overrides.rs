//! Writes an audit event when an administrator's read overrides an ACL, before the result is
//! returned.
//!
//! A page that stays open repeats its requests, so an override is recorded once per visit of a
//! target. Each node keeps its own visits.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

use node_base::{Duration, TenantId, Timestamp, UserId};
use raft_meta::command::permission::AclOverride;
use raft_meta::table::acl::Target;
use raft_meta::{UserCaller, command};

use crate::call::{Call, Ops};
use crate::error::OpError;

const OVERRIDES_PER_COMMAND: usize = 500;
/// Visits that are remembered. Beyond that, some are recorded again.
const VISITS_MAX: usize = 50_000;
/// A visit ends after this long without a request. An open folder polls twice as often.
const IDLE_MAX: Duration = Duration::from_secs(60);
/// A longer visit is recorded again.
const VISIT_MAX: Duration = Duration::from_secs(3_600);

/// How long a request waits for another one that is recording, as during a loss of quorum.
const TURN_WAIT: Duration = Duration::from_secs(2);

/// The caller as an event names it, and the target.
type VisitKey = (TenantId, UserId, Option<String>, Option<String>, Target);

struct Visit {
    started_at: Timestamp,
    used_at: Timestamp,
    recorded: BTreeSet<AclOverride>,
}

impl Visit {
    fn is_current(&self, now: Timestamp) -> bool {
        let end = self.used_at.after(IDLE_MAX).min(self.started_at.after(VISIT_MAX));
        (self.started_at..end).contains(&now)
    }
}

/// The overrides that this node has recorded in recent visits.
#[derive(Default)]
pub(crate) struct RecordedOverrides {
    visits: Mutex<BTreeMap<VisitKey, Visit>>,
    /// Held while recording, so that the parallel requests of a page cause one event.
    recording: tokio::sync::Mutex<()>,
}

fn visit_key(caller: &UserCaller, pass: AclOverride) -> VisitKey {
    let UserCaller { tenant, user, service_account, ip, .. } = caller.clone();
    (tenant, user, service_account, ip, pass.target)
}

impl RecordedOverrides {
    /// Extends the current visits, and returns the overrides that they have not recorded.
    fn unrecorded(
        &self,
        now: Timestamp,
        caller: &UserCaller,
        mut overrides: Vec<AclOverride>,
    ) -> Vec<AclOverride> {
        let mut visits = self.visits.lock().unwrap_or_else(PoisonError::into_inner);
        overrides.retain(|pass| match visits.get_mut(&visit_key(caller, *pass)) {
            Some(visit) if visit.is_current(now) => {
                visit.used_at = now;
                !visit.recorded.contains(pass)
            }
            _ => true,
        });
        overrides
    }

    fn add(&self, now: Timestamp, caller: &UserCaller, overrides: Vec<AclOverride>) {
        let mut visits = self.visits.lock().unwrap_or_else(PoisonError::into_inner);
        if visits.len() >= VISITS_MAX {
            visits.clear();
        }
        let start = || Visit { started_at: now, used_at: now, recorded: BTreeSet::new() };
        for pass in overrides {
            let visit = visits.entry(visit_key(caller, pass)).or_insert_with(start);
            if !visit.is_current(now) {
                *visit = start();
            }
            visit.recorded.insert(pass);
        }
    }
}

impl Ops {
    /// Commits the overrides to the audit log.
    ///
    /// # Errors
    /// If the caller has lost the administrator role, or the command cannot be committed.
    pub(crate) async fn record_overrides(
        &self,
        call: &Call,
        overrides: Vec<AclOverride>,
    ) -> Result<(), OpError> {
        let Some(user) = call.actor.as_user() else { return Ok(()) };
        let recorded = self.state::<RecordedOverrides>();
        let overrides = recorded.unrecorded(self.world.wall(), user, overrides);
        if overrides.is_empty() {
            return Ok(());
        }
        // After the wait, a request goes on without its turn and may repeat an event.
        let _turn = self.world.within(TURN_WAIT, recorded.recording.lock()).await;
        let mut overrides = recorded.unrecorded(self.world.wall(), user, overrides);
        while !overrides.is_empty() {
            let rest = overrides.split_off(overrides.len().min(OVERRIDES_PER_COMMAND));
            let command = command::permission::RecordOverrides { overrides: overrides.clone() };
            // The idempotency key and `If-Match` belong to the caller's own command.
            let audit_call = Call::new(call.actor.clone());
            self.propose(&audit_call, command).await?;
            recorded.add(self.world.wall(), user, overrides);
            overrides = rest;
        }
        Ok(())
    }
}
