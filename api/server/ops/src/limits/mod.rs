//! Rate limits and budgets, for every protocol.
//!
//! A protocol calls [`LimitOps::admit`] once per request. A call that reaches `Files` without
//! that is admitted there. Both kinds of limit are decided from memory: see [`rate`] and [`budget`]
//! for how nodes keep the cluster's total within bounds.

mod account;
mod budget;
mod guest_use;
mod ledger;
mod rate;
mod window;

use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use node_base::Duration;
use raft_meta::Actor;
use raft_meta::table::budget::BudgetKind;

use self::account::Accounts;
use self::ledger::Ledger;
use self::rate::{RateKey, RateLimiter};
use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::loops::LoopMonitor;

pub use budget::BudgetCharge;
pub(crate) use budget::EgressCharge;
pub use rate::{DEFAULT_RATE_LIMITS, TenantLimits};

pub use crate::error::RateStatus;
pub use window::WINDOW_SECONDS;

/// The interval at which a node reports its use of budgets and updates its list of peers.
const ROUND: Duration = Duration::from_secs(1);

/// What one request costs against rate limits and the `api_units` budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RequestCost {
    pub units: u64,
    /// A digest of the credential. Without one, the limit per token does not apply.
    pub token: Option<u128>,
    pub exemption: AdminExemption,
}

/// The limits that do not apply if the caller is an administrator, who must be able to raise them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AdminExemption {
    None,
    Budgets,
    BudgetsAndRateLimits,
}

impl RequestCost {
    pub const METADATA: u64 = 1;
    pub const LIST: u64 = 2;
    pub const WRITE: u64 = 2;
    pub const CONTENT: u64 = 5;
    pub const SEARCH: u64 = 10;
    pub const SEMANTIC: u64 = 20;

    pub const fn units(units: u64) -> Self {
        Self { units, token: None, exemption: AdminExemption::None }
    }
}

/// The in-memory state of one node.
#[derive(Default)]
pub(crate) struct Limits {
    accounts: Accounts,
    ledger: Mutex<Ledger>,
    rate: Arc<RateLimiter>,
    /// Refused charges, in the order of [`BudgetKind::ALL`].
    budget_rejections: [AtomicU64; BudgetKind::ALL.len()],
}

/// The guarded values are counters, which stay usable after a panic.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The operations of rate limits and budgets.
#[derive(Clone, Copy)]
pub struct LimitOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn limits(&self) -> LimitOps<'_> {
        LimitOps { ops: self }
    }
}

impl LimitOps<'_> {
    /// Counts a request against the caller's rate limits and `api_units` budgets.
    ///
    /// A link visitor has a rate limit of its own and uses no budget here, so that visitors cannot
    /// lock out the link's creator. System services are not limited.
    ///
    /// # Errors
    /// [`OpError::RateLimited`], or the refusal `BudgetExceeded`.
    pub async fn admit(self, call: &Call, cost: RequestCost) -> Result<(), OpError> {
        self.admit_and_report(call, cost, drop).await
    }

    /// Like [`Self::admit`], and passes the tightest rate limit to `report` unless it refuses.
    ///
    /// # Errors
    /// As for [`Self::admit`].
    pub async fn admit_and_report(
        self,
        call: &Call,
        cost: RequestCost,
        report: impl FnOnce(RateStatus),
    ) -> Result<(), OpError> {
        call.state.set_admitted();
        let (tenant, user) = (call.tenant(), call.user());
        if matches!(call.actor, Actor::System(_) | Actor::Connector(_)) {
            return Ok(());
        }
        let account = self.account(tenant, Some(user)).await?;
        if let Actor::Link(visitor) = &call.actor {
            let address = visitor.ip.as_deref().and_then(|ip| ip.parse().ok());
            let key = RateKey::Visitor(tenant, address.map_or(0, rate::network));
            report(self.limit_rate(&[(key, account.rate.visitor)], cost.units).await?);
            return Ok(());
        }
        if let Some(guest_use) = &account.guest_use {
            guest_use.note(self.ops, tenant, user);
        }
        let exemption = if account.is_admin { cost.exemption } else { AdminExemption::None };
        let keys = [
            (RateKey::Token(cost.token.unwrap_or_default()), account.rate.token),
            (RateKey::User(tenant, user), account.rate.user),
            (RateKey::Tenant(tenant), account.rate.tenant),
        ];
        let keys = &keys[usize::from(cost.token.is_none())..];
        report(match exemption {
            AdminExemption::BudgetsAndRateLimits => self.rate_status(keys),
            _ => {
                let status = self.limit_rate(keys, cost.units).await;
                status
                    .inspect_err(|error| self.ops.audit().record_rate_limit(&call.actor, error))?
            }
        });
        if exemption == AdminExemption::None && account.has_budget(BudgetKind::ApiUnits) {
            Box::pin(self.charge_budget(tenant, Some(user), BudgetKind::ApiUnits, cost.units))
                .await?;
        }
        Ok(())
    }

    /// Counts a request that names no tenant yet against its client address.
    ///
    /// # Errors
    /// [`OpError::RateLimited`].
    pub async fn admit_anonymous(self, client: IpAddr, units: u64) -> Result<RateStatus, OpError> {
        let key = RateKey::Address(rate::network(client));
        self.limit_rate(&[(key, rate::ADDRESS_LIMIT)], units).await
    }

    /// Returns how many charges this node has refused since it started, by kind of budget.
    pub fn budget_rejections(self) -> impl Iterator<Item = (BudgetKind, u64)> {
        let counts = self.ops.state::<Limits>().budget_rejections.iter();
        BudgetKind::ALL.into_iter().zip(counts.map(|count| count.load(Ordering::Relaxed)))
    }
}

/// The background work of both kinds of limit. Without use, it sends and proposes nothing.
pub(crate) async fn run(ops: Ops) {
    let peers = async {
        let monitor = LoopMonitor::new(&ops, "rate-limits");
        loop {
            rate::update_peers(&ops);
            monitor.report(Ok::<_, OpError>(()));
            ops.state::<Limits>().accounts.evict(ops.world.now());
            ops.world.sleep(ROUND).await;
        }
    };
    let reports = async {
        let monitor = LoopMonitor::new(&ops, "budgets");
        loop {
            ops.world.sleep(ROUND).await;
            monitor.report(ops.limits().report_budget_use().await);
        }
    };
    tokio::select! {
        biased;
        () = peers => {}
        () = reports => {}
        () = rate::exchange(&ops) => {}
    }
}
