//! Acts as the operator of the simulated cluster: upgrades, adds, demotes, drains, removes and
//! replaces nodes. A node is destroyed only if the Raft quorum can spare a voter.

use std::collections::BTreeSet;

use node_assembly::Status;
use node_base::{Duration, NodeId};
use raft_meta::table::cluster::DesiredRole;

use super::{Cluster, RunningNode, error_chain, folder, lock};

/// A demotion is refused for as long as it would leave no voter, so its attempts are limited.
const ROLE_ATTEMPTS: u32 = 20;
const RETRY_PAUSE: Duration = Duration::from_millis(500);

impl Cluster {
    /// Stops a node gracefully, and installs the release that supports format version `level`. The
    /// node stays down until [`Cluster::allow_restart`].
    pub(crate) fn upgrade(&self, node: NodeId, level: u32) {
        self.keep_down(node);
        self.install(node, level);
        let up = lock(&self.0.nodes).get_mut(&node).and_then(Option::take);
        let Some(RunningNode { world, router, node: stopped, .. }) = up else {
            // A node that is still starting would keep its version and stall a rolling upgrade.
            if self.0.options.starts_at_old_level() && self.0.sim.is_up(node) {
                self.kill(node);
            }
            return;
        };
        lock(&self.0.stopping).insert(node);
        let stopping = world.spawn(Box::pin(async move {
            drop(router);
            stopped.stop().await
        }));
        let cluster = self.clone();
        drop(self.spawn(async move {
            if let Ok(Err(error)) = stopping.await {
                cluster.record_failure(
                    node,
                    format!("does not stop: {}", error_chain(&error)),
                    false,
                );
            }
            cluster.crash(node);
            lock(&cluster.0.stopping).remove(&node);
        }));
    }

    pub(crate) fn add_node(&self, node: NodeId) {
        lock(&self.0.nodes).entry(node).or_insert(None);
        let cluster = self.clone();
        drop(self.spawn(async move { cluster.supervise(node).await }));
    }

    /// Sets a node's desired Raft role in the background.
    pub(crate) fn request_role(&self, node: NodeId, role: DesiredRole) {
        let is_leaving = self.leaving().contains(&node);
        if lock(&self.0.nodes).contains_key(&node) && !is_leaving {
            lock(&self.0.desired_roles).insert(node, role);
            let cluster = self.clone();
            drop(self.spawn(async move { cluster.commit_role(node, ROLE_ATTEMPTS).await }));
        }
    }

    /// Removes a node in the background, without moving its shards first.
    pub(crate) fn remove(&self, node: NodeId) {
        lock(&self.0.leaving).insert(node);
        lock(&self.0.desired_roles).insert(node, DesiredRole::Removed);
        let cluster = self.clone();
        drop(self.spawn(async move {
            if cluster.commit_role(node, u32::MAX).await {
                cluster.finish_removal(node);
            }
        }));
    }

    /// Moves a node's shards to the others and then removes it, in the background.
    pub(crate) fn drain(&self, node: NodeId) {
        lock(&self.0.leaving).insert(node);
        lock(&self.0.desired_roles).insert(node, DesiredRole::Drains);
        let cluster = self.clone();
        drop(self.spawn(async move {
            if cluster.commit_role(node, u32::MAX).await && cluster.remove_when_drained(node).await
            {
                cluster.finish_removal(node);
            }
        }));
    }

    /// Returns the nodes whose removal is not complete yet.
    pub(crate) fn leaving(&self) -> BTreeSet<NodeId> {
        let nodes = lock(&self.0.nodes);
        lock(&self.0.leaving).iter().filter(|node| nodes.contains_key(node)).copied().collect()
    }

    fn finish_removal(&self, node: NodeId) {
        self.note(format_args!("removed {node}"));
        lock(&self.0.nodes).remove(&node);
        self.0.sim.crash(node);
    }

    /// Retries the removal until the drain has finished.
    async fn remove_when_drained(&self, node: NodeId) -> bool {
        loop {
            for other in self.nodes().into_iter().filter(|other| *other != node) {
                let request = self.inspect(other, move |ops| async move {
                    ops.cluster().remove_drained(node).await.map_err(|error| error_chain(&error))
                });
                match Box::pin(request).await {
                    Some(Ok(())) => return true,
                    Some(Err(why)) => self.note(format_args!("drain {node} by {other}: {why}")),
                    None => {}
                }
            }
            self.sleep(RETRY_PAUSE).await;
        }
    }

    /// Returns the Raft status of the running node with the highest applied index. Among equals it
    /// takes the leader, whose log may hold a change of voters that the others lack.
    pub(crate) fn raft_status(&self) -> Option<Status> {
        let nodes = self.nodes().into_iter().filter_map(|node| self.ops(node));
        let statuses = nodes.map(|ops| ops.raft().status());
        statuses.max_by_key(|status| (status.applied_entry, status.is_leader))
    }

    /// Returns whether a quorum is known to remain after the loss of any one voter.
    pub(crate) fn can_lose_a_voter(&self) -> bool {
        self.raft_status().is_some_and(|Status { voters, are_voters_certain, .. }| {
            let is_spare = |lost: &NodeId| voters.is_quorum(|node| node != *lost);
            are_voters_certain && voters.all().iter().all(is_spare)
        })
    }

    /// Whether the voters are settled, and have a quorum without these nodes.
    pub(crate) fn has_quorum_without(&self, nodes: &[NodeId]) -> bool {
        self.raft_status().is_some_and(|Status { voters, are_voters_certain, .. }| {
            are_voters_certain && voters.is_quorum(|node| !nodes.contains(&node))
        })
    }

    /// Destroys a node with its drives and adds another, unless that could lose the quorum.
    pub(crate) fn replace(&self, node: NodeId, successor: NodeId) {
        if !self.can_lose_a_voter() {
            self.note(format_args!("node {node} stays: too few vote"));
            return;
        }
        self.keep_down(node);
        self.crash(node);
        for drive in 0..self.0.options.drives {
            self.0.sim.lose(node, &folder(node, drive)).expect("the path is valid");
            lock(&self.0.corrupt_ids).remove(&(node, drive));
        }
        self.add_node(successor);
        self.remove(node);
    }

    /// Returns whether the node's current desired role was committed within `tries` rounds.
    async fn commit_role(&self, node: NodeId, tries: u32) -> bool {
        for _ in 0..tries {
            for other in self.nodes().into_iter().filter(|other| *other != node) {
                let Some(role) = lock(&self.0.desired_roles).get(&node).copied() else {
                    return false;
                };
                let request = self.inspect(other, move |ops| async move {
                    ops.cluster()
                        .set_desired_role(node, role)
                        .await
                        .map_err(|error| error_chain(&error))
                });
                match Box::pin(request).await {
                    // This stale request may have overwritten a newer one, so the loop repeats
                    // that.
                    Some(Ok(())) if lock(&self.0.desired_roles).get(&node) != Some(&role) => {}
                    Some(Ok(())) => return true,
                    Some(Err(why)) => self.note(format_args!("seat {node} by {other}: {why}")),
                    None => {}
                }
            }
            self.sleep(RETRY_PAUSE).await;
        }
        false
    }
}
