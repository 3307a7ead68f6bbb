//! Rate limits across the cluster.
//!
//! Each node keeps a window per key that holds its own requests and those that its peers have
//! reported. It sends a key's units in the background once they reach half of its *slack*, and a
//! request waits only while a full slack is unconfirmed. The slacks of the other nodes, which are
//! all that a node cannot see, add up to 5 % of the limit. Keys far below their limit cause no
//! messages.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::{Arc, Mutex};

use node_base::{Duration, NodeId, TenantId, Timestamp, UserId};
use node_world::{Peer, World};
use raft_meta::table::budget::RateLimits;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, watch};

use super::window::{WINDOW_SECONDS, Window};
use super::{LimitOps, lock};
use crate::call::Ops;
use crate::error::{OpError, RateStatus};
use crate::limits::Limits;

/// Rate limits in units a minute.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TenantLimits {
    pub token: u64,
    pub user: u64,
    pub tenant: u64,
    pub visitor: u64,
}

/// The limits of a tenant that has set none. A token may download 20,000 files a second, so that
/// they stop a runaway program and never a sync client on a fast network.
pub const DEFAULT_RATE_LIMITS: TenantLimits =
    TenantLimits { token: 6_000_000, user: 12_000_000, tenant: 200_000_000, visitor: 600_000 };

impl TenantLimits {
    /// Returns the limits that apply to a tenant with these settings.
    pub fn overridden_by(settings: RateLimits) -> Self {
        Self {
            token: settings.token.unwrap_or(DEFAULT_RATE_LIMITS.token),
            user: settings.user.unwrap_or(DEFAULT_RATE_LIMITS.user),
            tenant: settings.tenant.unwrap_or(DEFAULT_RATE_LIMITS.tenant),
            visitor: settings.visitor.unwrap_or(DEFAULT_RATE_LIMITS.visitor),
        }
    }
}

/// Units a minute for one client address on all link pages, including links that do not exist.
pub(super) const ADDRESS_LIMIT: u64 = 1_200_000;
/// The other nodes together may have this fraction of a limit unconfirmed.
const SLACK_DIVISOR: u64 = 20;
/// Windows on one node. Beyond it, new tokens and addresses get none; users and tenants always do.
const KEYS_MAX: usize = 200_000;
/// Keys in one message.
const BATCH_MAX: usize = 5_000;
/// The shortest time between two messages to a peer.
const EXCHANGE_PAUSE: Duration = Duration::from_millis(2);
/// A peer that does not confirm within this is no longer waited for, until it does again.
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(1);

/// Sent between nodes: only append variants.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum RateKey {
    Token(u128),
    User(TenantId, UserId),
    Tenant(TenantId),
    Visitor(TenantId, u128),
    Address(u128),
}

impl RateKey {
    const fn dimension(self) -> &'static str {
        match self {
            Self::Token(_) => "token",
            Self::User(..) => "user",
            Self::Tenant(_) => "tenant",
            Self::Visitor(..) => "visitor",
            Self::Address(_) => "address",
        }
    }
}

/// Identifies a client by its IPv4 address or its IPv6 /64, in which it can choose any address.
pub(super) fn network(address: IpAddr) -> u128 {
    match address.to_canonical() {
        IpAddr::V4(address) => address.to_ipv6_mapped().to_bits(),
        IpAddr::V6(address) => address.to_bits() >> 64 << 64,
    }
}

/// A key and its limit.
type Limit = (RateKey, u64);

#[derive(Default)]
struct Usage {
    window: Window,
    /// This node's units that no peer knows, and those that are on their way.
    unsent: u64,
    in_flight: u64,
}

#[derive(Default)]
struct State {
    keys: BTreeMap<RateKey, Usage>,
    /// The keys to send in the next message.
    due: BTreeSet<RateKey>,
    peers: Vec<Peer>,
    unresponsive: BTreeSet<NodeId>,
    swept_at: u64,
}

enum Decision {
    Admitted(RateStatus),
    Refused(RateStatus),
    /// The peers must first learn what this node has admitted.
    Wait,
}

/// The monotonic second, and the wall clock for the response's headers.
#[derive(Clone, Copy)]
struct Now(u64, Timestamp);

impl Now {
    fn of(world: &World) -> Self {
        Self(world.now().nanos() / 1_000_000_000, world.wall())
    }
}

impl State {
    fn usage(&mut self, key: RateKey) -> Option<&mut Usage> {
        if self.keys.len() < KEYS_MAX || matches!(key, RateKey::User(..) | RateKey::Tenant(_)) {
            Some(self.keys.entry(key).or_default())
        } else {
            self.keys.get_mut(&key)
        }
    }

    fn slack(&self, limit: u64) -> u64 {
        let slack = (limit / SLACK_DIVISOR).checked_div(self.peers.len() as u64);
        slack.map_or(u64::MAX, |slack| slack.max(1))
    }

    /// `limits` are ordered from the narrowest key to the widest.
    fn decide(&mut self, limits: &[Limit], units: u64, now: Now, may_wait: bool) -> Decision {
        let mut must_wait = false;
        for (at, &(key, limit)) in limits.iter().enumerate() {
            let slack = self.slack(limit);
            let Some(usage) = self.keys.get_mut(&key) else { continue };
            // A request that costs more than the limit still fits into an empty window.
            let allowed = limit.saturating_sub(units);
            let used = usage.window.advance(now.0);
            usage.unsent = usage.unsent.min(used);
            if used > allowed {
                // Wider keys are spared, or one client's retries would lock out its whole tenant.
                self.count(&limits[..=at], units, now);
                return Decision::Refused(self.status((key, limit), Some(allowed), now));
            }
            if may_wait && usage.unsent + usage.in_flight >= slack {
                self.due.insert(key);
                must_wait = true;
            }
        }
        if must_wait {
            return Decision::Wait;
        }
        self.count(limits, units, now);
        Decision::Admitted(self.tightest(limits, now))
    }

    fn count(&mut self, limits: &[Limit], units: u64, now: Now) {
        for &(key, limit) in limits {
            let slack = self.slack(limit);
            let Some(usage) = self.usage(key) else { continue };
            usage.window.add(now.0, units);
            usage.unsent = usage.unsent.saturating_add(units);
            if usage.unsent >= slack / 2 {
                self.due.insert(key);
            }
        }
    }

    fn status(&mut self, (key, limit): Limit, needed: Option<u64>, now: Now) -> RateStatus {
        let (used, reset_seconds) = self.keys.get_mut(&key).map_or((0, 0), |usage| {
            let used = usage.window.advance(now.0);
            let below = needed.unwrap_or(used.min(limit).saturating_sub(1));
            (used, usage.window.seconds_until(now.0, below))
        });
        RateStatus {
            dimension: key.dimension(),
            limit,
            remaining: limit.saturating_sub(used),
            reset_seconds,
            reset_at: now.1.after(Duration::from_secs(reset_seconds)),
        }
    }

    fn tightest(&mut self, limits: &[Limit], now: Now) -> RateStatus {
        let statuses = limits.iter().map(|limit| self.status(*limit, None, now));
        statuses.min_by_key(|status| status.remaining).expect("every request has a limit")
    }

    fn take_batch(&mut self) -> Vec<(RateKey, u64)> {
        let mut batch = Vec::new();
        while batch.len() < BATCH_MAX
            && let Some(key) = self.due.pop_first()
        {
            if let Some(usage) = self.keys.get_mut(&key).filter(|usage| usage.unsent > 0) {
                usage.in_flight = std::mem::take(&mut usage.unsent);
                batch.push((key, usage.in_flight));
            }
        }
        batch
    }

    fn confirm(&mut self, batch: &[(RateKey, u64)]) {
        for (key, _) in batch {
            self.keys.entry(*key).and_modify(|usage| usage.in_flight = 0);
        }
    }

    fn receive(&mut self, batch: &[(RateKey, u64)], now: Now) {
        for (key, units) in batch {
            if let Some(usage) = self.usage(*key) {
                usage.window.add(now.0, *units);
            }
        }
    }
}

pub(super) struct RateLimiter {
    state: Mutex<State>,
    has_due: Notify,
    /// Changes after every exchange.
    exchanged: watch::Sender<()>,
}

impl Default for RateLimiter {
    fn default() -> Self {
        Self { state: Mutex::default(), has_due: Notify::new(), exchanged: watch::Sender::new(()) }
    }
}

impl LimitOps<'_> {
    /// Counts `units` against every limit, or refuses them.
    pub(super) async fn limit_rate(
        self,
        limits: &[Limit],
        units: u64,
    ) -> Result<RateStatus, OpError> {
        let (limiter, mut may_wait) = (&self.ops.state::<Limits>().rate, true);
        loop {
            let mut exchanged = {
                let now = Now::of(&self.ops.world);
                let mut state = lock(&limiter.state);
                let decision = state.decide(limits, units, now, may_wait);
                if !state.due.is_empty() {
                    limiter.has_due.notify_one();
                }
                match decision {
                    Decision::Admitted(status) => return Ok(status),
                    Decision::Refused(status) => return Err(OpError::RateLimited(status)),
                    Decision::Wait => limiter.exchanged.subscribe(),
                }
            };
            let wait = self.ops.world.within(EXCHANGE_TIMEOUT * 2, exchanged.changed());
            may_wait = Box::pin(wait).await.is_ok();
        }
    }

    /// Returns the tightest limit without counting anything.
    pub(super) fn rate_status(self, limits: &[Limit]) -> RateStatus {
        lock(&self.ops.state::<Limits>().rate.state).tightest(limits, Now::of(&self.ops.world))
    }
}

/// Updates the list of peers, and now and then drops the windows that have become empty.
pub(super) fn update_peers(ops: &Ops) {
    let mut peers = ops.raft.status().members;
    peers.retain(|peer| peer.node != ops.node);
    let (mut state, Now(now, _)) = (lock(&ops.state::<Limits>().rate.state), Now::of(&ops.world));
    state.peers = peers;
    if now >= state.swept_at + WINDOW_SECONDS / 4 {
        state.swept_at = now;
        state.keys.retain(|_, usage| usage.window.advance(now) > 0);
    }
}

/// Receives the peers' units, and sends this node's whenever some are due.
pub(super) async fn exchange(ops: &Ops) {
    let (limiter, world) = (Arc::clone(&ops.state::<Limits>().rate), ops.world.clone());
    ops.raft.on_gossip(Box::new(move |message| match postcard::from_bytes::<Vec<_>>(message) {
        Ok(batch) => lock(&limiter.state).receive(&batch, Now::of(&world)),
        Err(error) => tracing::debug!(%error, "cannot decode a peer's rate limit counts"),
    }));
    let limiter = &ops.state::<Limits>().rate;
    loop {
        if lock(&limiter.state).due.is_empty() {
            limiter.has_due.notified().await;
        }
        let batch = lock(&limiter.state).take_batch();
        if !batch.is_empty() {
            send(ops, &batch).await;
            lock(&limiter.state).confirm(&batch);
        }
        limiter.exchanged.send_replace(());
        ops.world.sleep(EXCHANGE_PAUSE).await;
    }
}

/// Sends a batch once to every peer. One that misses it undercounts for at most a window.
async fn send(ops: &Ops, batch: &[(RateKey, u64)]) {
    let message = postcard::to_allocvec(batch).expect("counts are plain data");
    let (peers, unresponsive) = {
        let state = lock(&ops.state::<Limits>().rate.state);
        (state.peers.clone(), state.unresponsive.clone())
    };
    let mut awaited = Vec::new();
    for peer in peers {
        let (node, limiter) = (peer.node, Arc::clone(&ops.state::<Limits>().rate));
        let sent = ops.raft.gossip(peer, &message, EXCHANGE_TIMEOUT);
        let task = ops.world.spawn(async move {
            if sent.await {
                lock(&limiter.state).unresponsive.remove(&node);
            } else {
                lock(&limiter.state).unresponsive.insert(node);
            }
        });
        awaited.extend((!unresponsive.contains(&node)).then_some(task));
    }
    for task in awaited {
        // A task only ends early together with the node.
        let _ = task.await;
    }
}

#[cfg(test)]
mod tests {
    use node_base::Timestamp;
    use node_world::Peer;
    use proptest::collection::vec;
    use proptest::prelude::{prop_assert, proptest};

    use super::{Decision, Now, RateKey, State, network};

    const TOKEN: RateKey = RateKey::Token(1);

    fn at(second: u64) -> Now {
        Now(second, Timestamp::default())
    }

    #[test]
    fn a_refusal_costs_its_own_key_but_not_the_tenant() {
        let (mut state, tenant) = (State::default(), (RateKey::Tenant(1.into()), 100));
        let mut decide = |second| state.decide(&[(TOKEN, 10), tenant], 5, at(second), true);
        assert!(matches!((decide(0), decide(20)), (Decision::Admitted(_), Decision::Admitted(_))));
        let Decision::Refused(status) = decide(30) else { panic!("the token's limit is reached") };
        assert_eq!((status.dimension, status.remaining, status.reset_seconds), ("token", 0, 50));
        assert!(matches!(decide(80), Decision::Admitted(_)));
        assert_eq!(state.tightest(&[tenant], at(80)).remaining, 95);
    }

    #[test]
    fn an_ipv6_network_is_one_client() {
        let of = |text: &str| network(text.parse().unwrap());
        assert_eq!(of("2001:db8::1"), of("2001:db8::ffff:2"));
        assert_eq!(of("::ffff:192.0.2.1"), of("192.0.2.1"));
        assert_ne!(of("192.0.2.1"), of("192.0.2.2"));
        assert_ne!(of("2001:db8:0:1::1"), of("2001:db8::1"));
    }

    proptest! {
        /// Nodes exchange as late as possible: only when a request waits.
        #[test]
        fn a_cluster_admits_its_limit_within_10_percent(
            limit in 400..3_000_u64,
            count in 1..=5_usize,
            requests in vec((0..5_usize, 1..=5_u64), 0..2_000),
        ) {
            let node = |_| State { peers: vec![Peer::at(""); count - 1], ..State::default() };
            let (mut nodes, mut admitted) = (Vec::from_iter((0..count).map(node)), 0);
            for (from, units) in requests {
                let from = from % count;
                let mut decision = nodes[from].decide(&[(TOKEN, limit)], units, at(0), true);
                if matches!(decision, Decision::Wait) {
                    let batch = nodes[from].take_batch();
                    for peer in (0..count).filter(|peer| *peer != from) {
                        nodes[peer].receive(&batch, at(0));
                    }
                    nodes[from].confirm(&batch);
                    decision = nodes[from].decide(&[(TOKEN, limit)], units, at(0), true);
                }
                match decision {
                    Decision::Admitted(_) => admitted += units,
                    Decision::Refused(_) => prop_assert!(admitted * 10 >= limit * 9),
                    Decision::Wait => prop_assert!(false, "one exchange must be enough"),
                }
            }
            prop_assert!(admitted * 10 <= limit * 11, "{admitted} of {limit}");
        }
    }
}
