//! Charging budgets. Most charges stay within the node's slack (see [`super::ledger`]) and are
//! reported once a second; the others are committed before they are allowed.

use std::sync::atomic::Ordering;

use node_base::{TenantId, UserId};
use raft::Consistency;
use raft_meta::Actor;
use raft_meta::command::budget::{BudgetRequest, Charge};
use raft_meta::query::budget;
use raft_meta::table::budget::BudgetKind;

use super::ledger::{CounterKey, Verdict};
use super::{LimitOps, Limits, lock};
use crate::call::Ops;
use crate::error::OpError;

/// A refused commit is followed by a read that shows why, unless a refund came in between.
const ATTEMPTS_MAX: u32 = 5;

/// An amount that was charged. Dropping it keeps the charge.
pub struct BudgetCharge {
    ops: Ops,
    counters: Vec<CounterKey>,
    amount: u64,
}

impl BudgetCharge {
    /// Returns part of the amount, after an overestimate or failed work. All refunds together are
    /// capped at the amount.
    pub fn refund(&mut self, amount: u64) {
        let amount = amount.min(self.amount);
        if amount > 0 && !self.counters.is_empty() {
            self.amount -= amount;
            lock(&self.ops.state::<Limits>().ledger).refund(&self.counters, amount);
        }
    }
}

/// The charge for a download. It is made in full before the first byte, so that a download that has
/// started can finish, and what was not sent is refunded when it is dropped.
pub(crate) struct EgressCharge {
    charge: Option<BudgetCharge>,
    unsent: u64,
}

impl EgressCharge {
    /// Reads by system services are not egress, and connectors have a budget of their own.
    pub(crate) async fn new(ops: Ops, actor: &Actor, bytes: u64) -> Result<Self, OpError> {
        if matches!(actor, Actor::System(_) | Actor::Connector(_)) || bytes == 0 {
            return Ok(Self { charge: None, unsent: 0 });
        }
        let (tenant, user) = (actor.tenant(), Some(actor.user()));
        let charge =
            ops.limits().charge_budget(tenant, user, BudgetKind::EgressBytes, bytes).await?;
        Ok(Self { charge: Some(charge), unsent: bytes })
    }

    pub(crate) fn count_sent(&mut self, bytes: usize) {
        self.unsent = self.unsent.saturating_sub(bytes as u64);
    }
}

impl Drop for EgressCharge {
    fn drop(&mut self) {
        if let Some(charge) = &mut self.charge {
            charge.refund(self.unsent);
        }
    }
}

impl LimitOps<'_> {
    /// Charges `amount` to the budgets of the user, the user's groups, the tenant and its partner:
    /// to all of them or to none.
    ///
    /// # Errors
    /// The refusal `BudgetExceeded` with the lowest level at which the amount does not fit, or an
    /// error of the cluster if a commit was needed.
    pub async fn charge_budget(
        self,
        tenant: TenantId,
        user: Option<UserId>,
        kind: BudgetKind,
        amount: u64,
    ) -> Result<BudgetCharge, OpError> {
        let counters = self.account(tenant, user).await?.counters(kind);
        let request = BudgetRequest { tenant, user, kind, amount };
        let is_done = counters.is_empty() || self.try_spend(&counters, amount) == Verdict::Fits;
        let counters = if is_done {
            counters
        } else {
            Box::pin(self.charge_slowly(request, counters)).await?
        };
        Ok(BudgetCharge { ops: self.ops.clone(), counters, amount })
    }

    /// Charges text that was extracted from files, and is about to be sent, as egress.
    ///
    /// # Errors
    /// As for [`Self::charge_budget`].
    pub async fn charge_egress(self, actor: &Actor, bytes: usize) -> Result<(), OpError> {
        Box::pin(EgressCharge::new(self.ops.clone(), actor, bytes as u64)).await?.count_sent(bytes);
        Ok(())
    }

    /// Checks that `amount` fits into the budgets now, and charges nothing.
    ///
    /// # Errors
    /// As for [`Self::charge_budget`].
    pub async fn check_budget(
        self,
        tenant: TenantId,
        user: Option<UserId>,
        kind: BudgetKind,
        amount: u64,
    ) -> Result<(), OpError> {
        if !self.account(tenant, user).await?.has_budget(kind) {
            return Ok(());
        }
        let request = BudgetRequest { tenant, user, kind, amount };
        let counters = Box::pin(self.current_counters(request)).await?;
        let verdict = lock(&self.ops.state::<Limits>().ledger).check(&counters, amount, 1);
        match verdict {
            Verdict::Exceeded(counter) => Err(self.reject(counter)),
            Verdict::Fits | Verdict::NeedsCommit => Ok(()),
        }
    }

    /// Commits the use that this node has not reported yet, if there is any.
    ///
    /// # Errors
    /// If the report cannot be committed. It is then repeated later.
    pub async fn report_budget_use(self) -> Result<(), OpError> {
        lock(&self.ops.state::<Limits>().ledger).evict(self.ops.world.wall());
        self.commit_charge(None, None).await.map(drop)
    }

    fn try_spend(self, counters: &[CounterKey], amount: u64) -> Verdict {
        let nodes = self.ops.raft.status().members.len() as u64;
        let mut ledger = lock(&self.ops.state::<Limits>().ledger);
        let verdict = ledger.check(counters, amount, nodes);
        if verdict == Verdict::Fits {
            ledger.spend(counters, amount);
        }
        verdict
    }

    /// Refuses only after a linearizable read, so that a raised limit applies at once on all nodes.
    async fn charge_slowly(
        self,
        request: BudgetRequest,
        mut counters: Vec<CounterKey>,
    ) -> Result<Vec<CounterKey>, OpError> {
        for attempt in 0..ATTEMPTS_MAX {
            match self.try_spend(&counters, request.amount) {
                Verdict::Fits => return Ok(counters),
                Verdict::Exceeded(counter) if attempt > 0 => return Err(self.reject(counter)),
                Verdict::Exceeded(_) => {}
                Verdict::NeedsCommit => {
                    if self.commit_charge(Some(&counters), Some(request)).await? {
                        // The charge stands even if the slack cannot be renewed now.
                        return Ok(self.current_counters(request).await.unwrap_or(counters));
                    }
                }
            }
            counters = self.current_counters(request).await?;
        }
        Err(OpError::unavailable())
    }

    async fn current_counters(self, request: BudgetRequest) -> Result<Vec<CounterKey>, OpError> {
        let account = self.load_account(request.tenant, request.user, Consistency::Linearizable);
        Ok(account.await?.counters(request.kind))
    }

    /// Returns whether the request was granted.
    async fn commit_charge(
        self,
        counters: Option<&[CounterKey]>,
        request: Option<BudgetRequest>,
    ) -> Result<bool, OpError> {
        let reports = lock(&self.ops.state::<Limits>().ledger).reports(counters);
        if reports.is_empty() && request.is_none() {
            return Ok(false);
        }
        let granted =
            self.ops.propose_as_node(Charge { reports: reports.clone(), request }).await?;
        lock(&self.ops.state::<Limits>().ledger).mark_reported(&reports);
        Ok(granted > 0)
    }

    fn reject(self, counter: CounterKey) -> OpError {
        self.ops.state::<Limits>().budget_rejections[counter.key.1 as usize]
            .fetch_add(1, Ordering::Relaxed);
        budget::exceeded(counter.key, counter.period_start).into()
    }
}
