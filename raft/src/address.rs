//! Lets a node start at a new address.
//!
//! A node registers its address with a command, but cannot commit one while the others call its old
//! address. It therefore announces itself to each member first. A member that finds the node at the
//! new address, and no second process at the old one, uses the new address for a while. This needs
//! no quorum, so it also works when the moved node is needed for one. `World` is real or simulated
//! I/O and time.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use futures_util::future::join_all;
use node_base::{Duration, NodeId, backoff, feature};
use node_world::{Class, Instant, NetError, Peer, World};
use raft_meta::outcome::JoinRefusal;
use raft_meta::query::level;
use serde::{Deserialize, Serialize};

use crate::group::Group;
use crate::handle::Raft;
use crate::join::JoinError;
use crate::tables::Engine;
use crate::wire::{Control, ControlReply, pack, unpack_reply};

/// How long an announced address is used. The Raft membership is updated long before that.
const ANNOUNCEMENT_KEPT: Duration = Duration::from_secs(30);
const ANNOUNCE_EVERY: Duration = Duration::from_secs(1);
/// A node whose address is unchanged announces it after this delay, because a copy of the node may
/// have registered another one.
const UNMOVED_AFTER: Duration = Duration::from_secs(20);
/// The first and the longest pause before a node without members asks whether it was removed.
const REMOVAL_CHECK_MIN: Duration = Duration::from_secs(2);
const REMOVAL_CHECK_MAX: Duration = Duration::from_secs(60);
const WARN_EVERY: Duration = Duration::from_secs(60);
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// Allows for the three probes that a member makes before it replies.
const REPLY_TIMEOUT: Duration = Duration::from_secs(8);

/// Another process runs as this node.
#[derive(Debug, thiserror::Error)]
#[error(
    "node {node} is already running at {address}, so this data directory is a copy; stop one of \
     the two, or join this machine as a new node with an empty directory"
)]
pub struct DuplicateNode {
    node: NodeId,
    address: String,
}

/// A member's reply to an announcement.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum AddressVerdict {
    /// With the address of each member, because others may have moved too.
    Accepted(Vec<(u64, String)>),
    /// The node still responds at this address.
    Duplicate(String),
    Unreachable,
}

/// Addresses that the Raft membership may not contain yet.
#[derive(Default)]
pub(crate) struct AddressBook {
    own: OnceLock<String>,
    announced: Mutex<BTreeMap<NodeId, (String, Instant)>>,
}

impl AddressBook {
    pub(crate) fn own(&self) -> Option<String> {
        self.own.get().cloned()
    }

    /// Returns a member's announced address, or else its registered one.
    pub(crate) fn resolve(&self, world: &World, node: NodeId, registered: &str) -> Peer {
        let announced = self.announced.lock().unwrap_or_else(PoisonError::into_inner);
        let current = announced.get(&node).filter(|(_, until)| world.now() < *until);
        Peer { node, address: current.map_or(registered, |(at, _)| at.as_str()).to_owned() }
    }

    fn insert(&self, world: &World, peer: Peer) {
        let mut announced = self.announced.lock().unwrap_or_else(PoisonError::into_inner);
        announced.insert(peer.node, (peer.address, world.now().after(ANNOUNCEMENT_KEPT)));
    }
}

impl Raft {
    /// Sets the address at which this node is reached, and announces it if it has changed. The
    /// returned future repeats that; poll it until the node has registered.
    ///
    /// # Errors
    /// If a member finds this node at another address. The future ends only with that error.
    pub async fn advertise(
        &self,
        address: String,
    ) -> Result<node_world::BoxFuture<DuplicateNode>, DuplicateNode> {
        let group = Arc::clone(&self.group);
        group.addresses.own.get_or_init(|| address.clone());
        let own = group.members().await.into_iter().find(|peer| peer.node == group.node);
        let old = own.map(|own| own.address).filter(|old| *old != address);
        if let Some(old) = &old {
            tracing::info!(old, new = address, "this node's cluster address has changed");
            // The leader would register even an address at which no member reaches this node.
            let mut warn_at = group.world.now();
            while let (causes, true) = group.announce(&address).await? {
                group.world.sleep(ANNOUNCE_EVERY).await;
                group.warn_of_mismatch(&address, old, &causes, &mut warn_at);
            }
        }
        Ok(Box::pin(async move { group.keep_announcing(&address, old).await }))
    }
}

impl Group {
    async fn members(&self) -> Vec<Peer> {
        let members = self.raft.with_raft_state(|state| {
            let nodes = state.membership_state.effective().nodes();
            nodes.map(|(node, at)| (NodeId(*node), at.clone())).collect::<Vec<_>>()
        });
        let members = members.await.unwrap_or_default().into_iter();
        members.map(|(node, at)| self.addresses.resolve(&self.world, node, &at)).collect()
    }

    /// No leader calls a node that was removed before its first start, so the node has to ask.
    async fn wait_for_membership(&self) {
        let mut pause = REMOVAL_CHECK_MIN;
        loop {
            self.world.sleep(pause).await;
            if !self.members().await.is_empty() {
                return;
            }
            match Box::pin(self.repeat_join()).await {
                Some(Err(JoinError::Refused(JoinRefusal::Removed))) => {
                    return self.stop_as_removed();
                }
                Some(Err(error)) => tracing::warn!(%error, "cannot confirm this node's membership"),
                Some(Ok(())) => {}
                None => return,
            }
            pause = backoff::next(pause, REMOVAL_CHECK_MAX);
        }
    }

    async fn keep_announcing(&self, address: &str, old: Option<String>) -> DuplicateNode {
        if old.is_none() {
            tokio::join!(self.world.sleep(UNMOVED_AFTER), self.wait_for_membership());
            let read = |tables: &dyn Engine| level::active(&*tables.snapshot()?);
            if self.machine.on_tables(read).await.unwrap_or(0) < feature::ADDRESS_ANNOUNCEMENTS {
                return std::future::pending().await;
            }
        }
        let mut warn_at = self.world.now();
        loop {
            self.world.sleep(ANNOUNCE_EVERY).await;
            match (self.announce(address).await, &old) {
                (Err(duplicate), _) => return duplicate,
                (Ok((causes, _)), Some(old)) => {
                    self.warn_of_mismatch(address, old, &causes, &mut warn_at)
                }
                (Ok(_), None) => {}
            }
        }
    }

    fn warn_of_mismatch(&self, address: &str, old: &str, causes: &[String], warn_at: &mut Instant) {
        if !causes.is_empty() && self.world.now() >= *warn_at {
            *warn_at = self.world.now().after(WARN_EVERY);
            tracing::warn!(
                "this node advertises {address}, but the cluster knows it at {old}: {}. Fix that, \
                 or start it with its old cluster_listen and advertise",
                causes.join("; ")
            );
        }
    }

    /// Announces the address to all members. Returns why some have not accepted it, and whether it
    /// is unreachable for all that tried it.
    async fn announce(&self, address: &str) -> Result<(Vec<String>, bool), DuplicateNode> {
        let mut members = self.members().await;
        members.retain(|peer| peer.node != self.node);
        let message = Control::AnnounceAddress(address);
        let calls: Vec<_> =
            members.iter().map(|peer| self.call_member(peer, &message, REPLY_TIMEOUT)).collect();
        let replies = join_all(calls).await;
        let (mut causes, mut hints, mut is_unreachable) = (Vec::new(), Vec::new(), false);
        for (Peer { node, address: at }, reply) in members.iter().zip(replies) {
            match reply {
                Ok(ControlReply::AddressVerdict(verdict)) => match verdict {
                    AddressVerdict::Accepted(known) => hints.extend(known),
                    AddressVerdict::Duplicate(address) => {
                        return Err(DuplicateNode { node: self.node, address });
                    }
                    AddressVerdict::Unreachable => {
                        is_unreachable = true;
                        causes.push(format!("node {node} cannot connect to {address}"));
                    }
                },
                Ok(ControlReply::Removed) | Err(NetError::Removed) => self.stop_as_removed(),
                Err(NetError::Refused(why)) => causes.push(format!(
                    "node {node} rejects the change and may need an upgrade ({})",
                    why.0
                )),
                _ => causes.push(format!("node {node} does not respond at {at}")),
            }
        }
        is_unreachable &= hints.is_empty();
        hints.sort();
        hints.dedup();
        for (node, address) in hints {
            let peer = Peer { node: NodeId(node), address };
            let is_new = members.iter().any(|it| it.node == peer.node && *it != peer);
            if is_new && self.advertises(&peer, &peer.address).await {
                self.addresses.insert(&self.world, peer);
            }
        }
        Ok((causes, is_unreachable))
    }

    /// Checks the address that another node has announced, and uses it if it passes.
    pub(crate) async fn check_announcement(&self, node: NodeId, address: &str) -> AddressVerdict {
        let (members, new) = (self.members().await, Peer { node, address: address.to_owned() });
        if let Some(old) = members.iter().find(|peer| peer.node == node && **peer != new) {
            let reply = self.call_member(old, &Control::Probe, PROBE_TIMEOUT).await;
            // One process may be reachable under both addresses.
            if matches!(reply, Ok(ControlReply::Applied(_))) && !self.advertises(old, address).await
            {
                return AddressVerdict::Duplicate(old.address.clone());
            }
            if !self.advertises(&new, address).await {
                return AddressVerdict::Unreachable;
            }
            tracing::info!(%node, old = old.address, new = address, "a node has a new address");
        }
        self.addresses.insert(&self.world, new);
        AddressVerdict::Accepted(members.into_iter().map(|it| (it.node.0, it.address)).collect())
    }

    /// Whether the process that responds as `peer` advertises this address.
    async fn advertises(&self, peer: &Peer, address: &str) -> bool {
        let reply = self.call_member(peer, &Control::GetAddress, PROBE_TIMEOUT).await;
        matches!(reply, Ok(ControlReply::Address(Some(at))) if at == address)
    }

    pub(crate) async fn call_member(
        &self,
        peer: &Peer,
        message: &Control<'_>,
        timeout: Duration,
    ) -> Result<ControlReply, NetError> {
        let request = pack(*self.cluster.borrow(), message);
        let reply = self.world.net().call(peer.clone(), Class::Control, request, timeout).await?;
        Ok(unpack_reply(&reply).unwrap_or(ControlReply::Uncertain))
    }
}
