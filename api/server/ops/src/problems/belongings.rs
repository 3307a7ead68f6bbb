//! Reports the belongings and the leavers that wait for an administrator's decision.

use std::collections::BTreeMap;

use node_base::Timestamp;
use raft_meta::query::source::{self, Undecided};
use raft_meta::table::people::{AccountStatus, Tenants};
use raft_meta::{Reader, TableError, table};

use super::{Problem, ProblemKind};

pub(super) fn problems(tables: &dyn Reader, now: Timestamp) -> Result<Vec<Problem>, TableError> {
    let (mut found, mut with_cluster) = (Vec::new(), true);
    for ((tenant,), row) in table::all::<Tenants>(tables, &())? {
        // A suspended tenant's administrators cannot sign in to decide anything.
        if row.account_status != AccountStatus::Active {
            continue;
        }
        let owner = format!("tenant {}", row.name);
        let items = source::undecided_in(tables, now, tenant, std::mem::take(&mut with_cluster))?;
        let (of_cluster, of_tenant): (Vec<_>, Vec<_>) =
            items.into_iter().partition(|item| item.belonging.is_of_cluster());
        found.extend(summarize("the cluster", &of_cluster));
        found.extend(summarize(&owner, &of_tenant));
        let users = source::awaiting_offboarding(tables, tenant)?.len();
        if users > 0 {
            let message = format!("{owner} has inactive users who are not off-boarded ({users})");
            found.push(Problem::new(ProblemKind::OffboardingPending, message));
        }
    }
    Ok(found)
}

/// Counts belongings by kind. Their names can be file names, which are for the tenant alone.
fn summarize(owner: &str, items: &[Undecided]) -> Vec<Problem> {
    let mut found = Vec::new();
    for (is_paused, kind, state) in [
        (true, ProblemKind::BelongingsPaused, "are paused by an inactive creator or an import"),
        (false, ProblemKind::BelongingsUnreviewed, "work without a known, active creator"),
    ] {
        let mut counts = BTreeMap::<&str, usize>::new();
        for item in items.iter().filter(|item| item.is_paused == is_paused) {
            *counts.entry(item.summary.kind.as_str()).or_default() += 1;
        }
        let counts: Vec<_> = counts.iter().map(|(name, count)| format!("{name} {count}")).collect();
        if !counts.is_empty() {
            let message = format!("credentials or integrations of {owner} {state}");
            found.push(Problem::new(kind, message).because(counts.join(", ")));
        }
    }
    found
}
