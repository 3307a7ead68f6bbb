//! One node's view of the budgets in use, and the decision whether an amount fits.
//!
//! A node may spend up to its *slack* beyond the last replicated use that it has seen. Anything
//! more must be committed first. Once the replicated use reaches the limit, each node can therefore
//! add at most one slack, and the slacks of all nodes together are 4 % of the limit.

use std::collections::BTreeMap;

use node_base::{BudgetId, Duration, NodeId, TenantId, Timestamp};
use raft_meta::command::budget::UsageReport;
use raft_meta::query::budget::BudgetState;
use raft_meta::table::budget::{BudgetKey, Tally};

/// All nodes together may have this fraction of a limit unreported.
const SLACK_DIVISOR: u64 = 25;
/// A counter outlives its period by this, so that a long download can still be refunded.
const KEPT: Duration = Duration::from_secs(24 * 3_600);
/// Reports in one command.
const REPORTS_MAX: usize = 1_000;

/// Identifies one period of one budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CounterKey {
    pub(super) key: BudgetKey,
    budget: BudgetId,
    pub(super) period_start: Timestamp,
}

#[derive(Debug)]
struct Counter {
    tenant: TenantId,
    limit: u64,
    limit_revision: u64,
    /// The replicated use, as last seen, and the part of `tally` that it includes.
    used: u64,
    included: Tally,
    used_revision: u64,
    tally: Tally,
    /// What the last committed report said.
    reported: Tally,
}

impl Counter {
    /// This node's net use that `used` does not include.
    fn unseen(&self) -> i128 {
        let net = |tally: Tally| i128::from(tally.spent) - i128::from(tally.refunded);
        net(self.tally) - net(self.included)
    }

    /// Shrinks near the limit, which keeps the usual overshoot far below the worst case.
    fn slack(&self, nodes: u64) -> u64 {
        (self.limit / SLACK_DIVISOR).min(self.limit.saturating_sub(self.used) / 2) / nodes.max(1)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Fits,
    /// The amount may fit, but only the replicated state can allow it.
    NeedsCommit,
    /// The first counter that the amount does not fit into.
    Exceeded(CounterKey),
}

#[derive(Debug, Default)]
pub(super) struct Ledger(BTreeMap<CounterKey, Counter>);

impl Ledger {
    /// Takes note of a budget's replicated state, unless a newer one is known.
    pub(super) fn observe(
        &mut self,
        node: NodeId,
        tenant: TenantId,
        state: &BudgetState,
        random: impl FnOnce() -> u128,
    ) -> CounterKey {
        let BudgetState { key, budget, period_start, usage } = state;
        let key = CounterKey { key: *key, budget: budget.id, period_start: *period_start };
        let counter = self.0.entry(key).or_insert_with(|| {
            let tally = Tally { counter: random(), spent: 0, refunded: 0 };
            Counter {
                tenant,
                limit: 0,
                limit_revision: 0,
                used: 0,
                included: tally,
                used_revision: 0,
                tally,
                reported: tally,
            }
        });
        if budget.revision >= counter.limit_revision {
            (counter.limit, counter.limit_revision) = (budget.limit, budget.revision);
        }
        if usage.revision >= counter.used_revision {
            (counter.used, counter.used_revision) = (usage.used, usage.revision);
            let own = usage.tallies.get(&node).filter(|own| own.counter == counter.tally.counter);
            counter.included = own.copied().unwrap_or(counter.included);
        }
        key
    }

    pub(super) fn check(&self, keys: &[CounterKey], amount: u64, nodes: u64) -> Verdict {
        let mut verdict = Verdict::Fits;
        for (key, counter) in keys.iter().filter_map(|key| self.0.get_key_value(key)) {
            let unseen = counter.unseen() + i128::from(amount);
            if i128::from(counter.used) + unseen > i128::from(counter.limit) {
                return Verdict::Exceeded(*key);
            }
            if unseen > i128::from(counter.slack(nodes)) {
                verdict = Verdict::NeedsCommit;
            }
        }
        verdict
    }

    pub(super) fn spend(&mut self, keys: &[CounterKey], amount: u64) {
        self.update(keys, |tally| tally.spent = tally.spent.saturating_add(amount));
    }

    pub(super) fn refund(&mut self, keys: &[CounterKey], amount: u64) {
        self.update(keys, |tally| tally.refunded = tally.refunded.saturating_add(amount));
    }

    fn update(&mut self, keys: &[CounterKey], change: impl Fn(&mut Tally)) {
        for key in keys {
            if let Some(counter) = self.0.get_mut(key) {
                change(&mut counter.tally);
            }
        }
    }

    /// Returns the reports that are due for these counters, or for all.
    pub(super) fn reports(&self, only: Option<&[CounterKey]>) -> Vec<UsageReport> {
        let report = |(key, counter): (&CounterKey, &Counter)| {
            (counter.tally != counter.reported).then_some(UsageReport {
                key: key.key,
                budget: key.budget,
                period_start: key.period_start,
                tenant: counter.tenant,
                tally: counter.tally,
            })
        };
        match only {
            Some(keys) => {
                keys.iter().filter_map(|key| report(self.0.get_key_value(key)?)).collect()
            }
            None => self.0.iter().filter_map(report).take(REPORTS_MAX).collect(),
        }
    }

    pub(super) fn mark_reported(&mut self, reports: &[UsageReport]) {
        for UsageReport { key, budget, period_start, tally, .. } in reports {
            let key = CounterKey { key: *key, budget: *budget, period_start: *period_start };
            if let Some(counter) = self.0.get_mut(&key) {
                counter.reported.spent = counter.reported.spent.max(tally.spent);
                counter.reported.refunded = counter.reported.refunded.max(tally.refunded);
            }
        }
    }

    /// Drops the counters of past periods that have nothing to report.
    pub(super) fn evict(&mut self, now: Timestamp) {
        self.0.retain(|key, counter| {
            counter.tally != counter.reported || now.since(key.key.2.end(key.period_start)) < KEPT
        });
    }
}

#[cfg(test)]
mod tests {
    use node_base::{NodeId, TenantId, Timestamp};
    use proptest::collection::vec;
    use proptest::prelude::{prop_assert, prop_assert_eq, proptest};
    use raft_meta::query::budget::BudgetState;
    use raft_meta::table::budget::{Budget, BudgetKind, BudgetUsage, Period};
    use raft_meta::table::quota::QuotaTarget;

    use super::{CounterKey, Ledger, Verdict};

    /// Ledgers around one replicated row. A node sees the row only when it commits or is refused.
    struct Cluster {
        row: BudgetState,
        nodes: Vec<Ledger>,
        commits: u64,
    }

    impl Cluster {
        fn new(limit: u64, nodes: usize) -> Self {
            let row = BudgetState {
                key: (QuotaTarget::Tenant(1.into()), BudgetKind::ApiUnits, Period::Day),
                budget: Budget { id: 1.into(), limit, warning_thresholds: [100; 3], revision: 1 },
                period_start: Timestamp::default(),
                usage: BudgetUsage::default(),
            };
            let nodes = (0..nodes).map(|_| Ledger::default()).collect();
            let mut cluster = Self { row, nodes, commits: 0 };
            for node in 0..cluster.nodes.len() {
                cluster.observe(node);
            }
            cluster
        }

        fn observe(&mut self, node: usize) -> CounterKey {
            self.nodes[node].observe(NodeId(node as u64), TenantId::from(1), &self.row, || 7)
        }

        fn report(&mut self, node: usize) {
            let (reports, usage) = (self.nodes[node].reports(None), &mut self.row.usage);
            for report in &reports {
                let before = usage.tallies.insert(NodeId(node as u64), report.tally);
                usage.used += report.tally.spent - before.unwrap_or_default().spent;
            }
            usage.revision += 1;
            self.nodes[node].mark_reported(&reports);
        }

        fn charge(&mut self, node: usize, amount: u64) -> bool {
            let (keys, count) =
                (Vec::from_iter(self.nodes[node].0.keys().copied()), self.nodes.len());
            match self.nodes[node].check(&keys, amount, count as u64) {
                Verdict::Fits => {
                    self.nodes[node].spend(&keys, amount);
                    true
                }
                Verdict::Exceeded(_) => false,
                Verdict::NeedsCommit => {
                    self.commits += 1;
                    self.report(node);
                    let fits = self.row.usage.used + amount <= self.row.budget.limit;
                    self.row.usage.used += if fits { amount } else { 0 };
                    self.observe(node);
                    fits
                }
            }
        }
    }

    proptest! {
        #[test]
        fn the_overshoot_is_at_most_4_percent_and_nothing_that_fits_is_refused(
            limit in 0..20_000_u64,
            nodes in 1..=5_usize,
            requests in vec((0..5_usize, 1..60_u64, 0..20_u8), 0..1_500),
        ) {
            let (mut cluster, mut allowed) = (Cluster::new(limit, nodes), 0);
            for (node, amount, chance) in requests {
                if cluster.charge(node % nodes, amount) {
                    allowed += amount;
                } else {
                    prop_assert!(allowed + amount > limit);
                }
                if chance == 0 {
                    cluster.report(node % nodes);
                }
            }
            prop_assert!(allowed <= limit + limit / 25, "{allowed} of {limit}");
            (0..nodes).for_each(|node| cluster.report(node));
            prop_assert_eq!(cluster.row.usage.used, allowed);
        }
    }

    #[test]
    fn commits_do_not_grow_with_the_number_of_requests() {
        let mut cluster = Cluster::new(100_000, 3);
        let allowed = (0..120_000).filter(|request| cluster.charge(request % 3, 1)).count();
        assert!(allowed >= 100_000 && cluster.commits < 200, "{allowed}, {}", cluster.commits);
    }
}
