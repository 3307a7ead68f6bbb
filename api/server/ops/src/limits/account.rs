//! A cache of the limits that apply to each user.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use node_base::{Duration, TenantId, Timestamp, UserId};
use node_world::Instant;
use raft::Consistency;
use raft_meta::Reader;
use raft_meta::query::{self, budget, people};
use raft_meta::table::budget::BudgetKind;
use raft_meta::table::guest;

use super::guest_use::GuestUse;
use super::ledger::CounterKey;
use super::rate::TenantLimits;
use super::{LimitOps, lock};
use crate::call::Ops;
use crate::error::OpError;
use crate::limits::Limits;

/// An account with budgets is read again after this, to learn what other nodes have used.
const REFRESH: Duration = Duration::from_secs(1);
/// Accounts are dropped at this age, which bounds the cache by the number of active users.
const KEPT: Duration = Duration::from_secs(600);

/// The limits of one user, or of a tenant's own work.
pub(super) struct Account {
    pub(super) is_admin: bool,
    /// Only for a guest.
    pub(super) guest_use: Option<GuestUse>,
    pub(super) rate: TenantLimits,
    /// Lowest level first.
    counters: Vec<CounterKey>,
    /// [`Ops::auth_epoch`] before the account was read.
    auth_epoch: u64,
    loaded_at: Instant,
    /// When the first of its budgets starts a new period.
    period_end: Option<Timestamp>,
}

impl Account {
    pub(super) fn has_budget(&self, kind: BudgetKind) -> bool {
        self.counters.iter().any(|counter| counter.key.1 == kind)
    }

    pub(super) fn counters(&self, kind: BudgetKind) -> Vec<CounterKey> {
        self.counters.iter().filter(|counter| counter.key.1 == kind).copied().collect()
    }

    fn is_current(&self, ops: &Ops) -> bool {
        self.auth_epoch == ops.auth_epoch()
            && self.period_end.is_none_or(|end| {
                ops.world.wall() < end && ops.world.now().since(self.loaded_at) < REFRESH
            })
    }
}

type AccountKey = (TenantId, Option<UserId>);

#[derive(Default)]
pub(super) struct Accounts(Mutex<BTreeMap<AccountKey, Arc<Account>>>);

impl Accounts {
    pub(super) fn evict(&self, now: Instant) {
        lock(&self.0).retain(|_, account| now.since(account.loaded_at) < KEPT);
    }
}

impl LimitOps<'_> {
    /// Returns the cached account, or reads it from this node's replica.
    pub(super) async fn account(
        self,
        tenant: TenantId,
        user: Option<UserId>,
    ) -> Result<Arc<Account>, OpError> {
        let cached = lock(&self.ops.state::<Limits>().accounts.0).get(&(tenant, user)).cloned();
        match cached.filter(|account| account.is_current(self.ops)) {
            Some(account) => Ok(account),
            None => Box::pin(self.load_account(tenant, user, Consistency::Stale)).await,
        }
    }

    /// Reads an account and updates the counters of its budgets.
    pub(super) async fn load_account(
        self,
        tenant: TenantId,
        user: Option<UserId>,
        consistency: Consistency,
    ) -> Result<Arc<Account>, OpError> {
        let (auth_epoch, loaded_at, wall) =
            (self.ops.auth_epoch(), self.ops.world.now(), self.ops.world.wall());
        let read = self.ops.raft.query(consistency, move |tables: &dyn Reader| {
            let now = query::log_time(tables)?.max(wall);
            let row = user.map(|user| people::user(tables, tenant, user)).transpose()?.flatten();
            let is_admin = row.is_some_and(|row| row.admin_role.is_some());
            let states = budget::applicable(tables, tenant, user, now)?;
            let guest = user.map(|user| guest::row(tables, tenant, user)).transpose()?.flatten();
            Ok((is_admin, guest, budget::rate_limits(tables, tenant)?, states))
        });
        let (is_admin, guest, rate, states) = read.await?;
        let guest_use = guest.map(|guest| GuestUse::new(guest.used_at));
        let period_end = states.iter().map(|state| state.key.2.end(state.period_start)).min();
        let mut ledger = lock(&self.ops.state::<Limits>().ledger);
        let observe =
            |state| ledger.observe(self.ops.node, tenant, state, || self.ops.world.random());
        let counters = states.iter().map(observe).collect();
        drop(ledger);
        let rate = TenantLimits::overridden_by(rate);
        let account = Arc::new(Account {
            is_admin,
            guest_use,
            rate,
            counters,
            auth_epoch,
            loaded_at,
            period_end,
        });
        lock(&self.ops.state::<Limits>().accounts.0).insert((tenant, user), Arc::clone(&account));
        Ok(account)
    }
}
