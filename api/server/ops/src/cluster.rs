//! Cluster membership and status: join tokens, the desired roles of nodes, and their progress.

use std::collections::BTreeMap;

use chunkstore::StorageSummary;
use node_base::{DriveLayout, Duration, NodeId, Profile, Release, Sha256, sha256};
use raft_meta::query::chunk::{self, GcStatus};
use raft_meta::query::{self, level};
use raft_meta::table::cluster::{
    Authorities, Clusters, DesiredRole, Layouts, Node, Nodes, Releases, RepairRates,
};
use raft_meta::{Reader, TableError, command, table};

use crate::authority::Authority;
use crate::call::Ops;
use crate::error::OpError;
use crate::reencode;

const VOTER_REMOVAL_TIMEOUT: Duration = Duration::from_secs(20);
const VOTER_REMOVAL_POLL: Duration = Duration::from_millis(50);
const CA_TIMEOUT: Duration = Duration::from_secs(10);
const CA_POLL: Duration = Duration::from_millis(100);

#[derive(Clone, Copy)]
pub struct ClusterOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn cluster(&self) -> ClusterOps<'_> {
        ClusterOps { ops: self }
    }
}

impl ClusterOps<'_> {
    /// Creates a token that admits `uses` nodes within `seconds`. The cluster stores only its hash,
    /// but a retry with the same idempotency key returns the same token. If nodes use TLS, it ends
    /// with the SHA-256 of the cluster CA, by which the new node verifies the cluster.
    ///
    /// # Errors
    /// If a number is out of range, or the command cannot be committed.
    pub async fn create_join_token(
        self,
        authority: Authority<'_>,
        seconds: u32,
        uses: u32,
    ) -> Result<String, OpError> {
        let token = format!("join_{}", self.join_secret(authority).await?);
        let secret = sha256(token.as_bytes());
        let add = command::cluster::AddJoinToken { secret, seconds, uses };
        let mut ca_suffix = String::new();
        if self.ops.world.net().credentials().is_some() {
            ca_suffix = format!(".{}", Box::pin(self.ca_fingerprint()).await?);
        }
        self.ops.propose_as(authority, add).await?;
        Ok(token + &ca_suffix)
    }

    /// Waits for the CA, which the leader of a restored cluster creates just after its start.
    async fn ca_fingerprint(self) -> Result<Sha256, OpError> {
        let (world, started) = (&self.ops.world, self.ops.world.now());
        while world.now().since(started) < CA_TIMEOUT {
            let read = |tables: &dyn Reader| table::get::<Authorities>(tables, &());
            if let Some(ca) = self.ops.read_linearizable(read).await? {
                return Ok(sha256(&ca.certificate));
            }
            world.sleep(CA_POLL).await;
        }
        Err(OpError::unavailable())
    }

    /// With an idempotency key the secret is derived, so that a retry can reproduce it. Otherwise
    /// it is random.
    async fn join_secret(self, authority: Authority<'_>) -> Result<Sha256, OpError> {
        let keyed = match authority {
            Authority::User(call) => call.actor.as_user().zip(call.idempotency_key.as_ref()),
            Authority::Operator => None,
        };
        let Some((caller, idempotency_key)) = keyed else {
            let mut secret = [0; 32];
            self.ops.world.fill_random(&mut secret);
            return Ok(Sha256(secret));
        };
        let context =
            format!("join token {} {} {} ", caller.tenant, caller.user, idempotency_key.key);
        self.derive_secret(&[context.as_bytes(), &idempotency_key.request.0].concat()).await
    }

    /// Derives a secret from `input` and the cluster's key. Every node gets the same result.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn derive_secret(self, input: &[u8]) -> Result<Sha256, OpError> {
        let cluster =
            self.ops.read_linearizable(|tables| table::get::<Clusters>(tables, &())).await?;
        let key = cluster.ok_or(OpError::unavailable())?.cursor_key;
        let digest = sha256(&[&key, input].concat());
        // The second hash prevents length extension attacks.
        Ok(sha256(&digest.0))
    }

    /// Returns the addresses through which a new node can join.
    ///
    /// # Errors
    /// If this node's metadata cannot be read.
    pub async fn addresses(self) -> Result<Vec<String>, OpError> {
        let rows = self.ops.read_local(|tables| table::all::<Nodes>(tables, &())).await?;
        let members = rows.into_iter().map(|(_, row)| row);
        let members = members.filter(|row| row.desired_role != DesiredRole::Removed && !row.is_out);
        Ok(members.map(|row| row.address).filter(|address| !address.is_empty()).collect())
    }

    /// Removes a node whose shards have all moved to other nodes.
    ///
    /// # Errors
    /// If the node is unknown or not drained.
    pub async fn remove_drained(self, node: NodeId) -> Result<(), OpError> {
        let remove = command::cluster::RemoveDrained { node };
        self.ops.propose_as_node(remove).await?;
        self.wait_until_not_voter(node).await
    }

    /// Promotes, demotes, drains or removes a node. The leader then adjusts the Raft membership.
    ///
    /// # Errors
    /// If the node is unknown, or no possible voter would remain.
    pub async fn set_desired_role(
        self,
        node: NodeId,
        desired_role: DesiredRole,
    ) -> Result<(), OpError> {
        Box::pin(self.commit_role(Authority::Operator, node, desired_role)).await?;
        match desired_role {
            DesiredRole::Removed => self.wait_until_not_voter(node).await,
            DesiredRole::Drains => {
                self.ops.layout().mark_out_if_down(node).await?;
                // The operator reads the drain's progress from this replica next.
                self.ops.read_linearizable(|_| Ok(())).await
            }
            DesiredRole::MayVote | DesiredRole::Learns => Ok(()),
        }
    }

    /// Commits a node's desired role. A node that leaves while it is down may never start again to
    /// report the audit events that it has lost, so this does.
    ///
    /// # Errors
    /// If the command is refused, or cannot be committed.
    pub async fn commit_role(
        self,
        authority: Authority<'_>,
        node: NodeId,
        desired_role: DesiredRole,
    ) -> Result<(), OpError> {
        let leaves = |role| matches!(role, DesiredRole::Drains | DesiredRole::Removed);
        let mut is_given_up = false;
        if leaves(desired_role) {
            let status = Box::pin(self.cluster_status()).await?;
            let mut down = status.nodes.iter().filter(|it| !it.is_up);
            is_given_up = down.any(|it| it.row.id == node && !leaves(it.row.desired_role));
        }
        let set = command::cluster::SetDesiredRole { node, desired_role };
        self.ops.propose_as(authority, set).await?;
        if is_given_up {
            self.ops.audit().record_interruption(node).await?;
        }
        Ok(())
    }

    /// Waits until a removed node is no longer a voter. The operator turns it off next, which
    /// before then could cost the quorum.
    ///
    /// # Errors
    /// On a timeout.
    pub async fn wait_until_not_voter(self, node: NodeId) -> Result<(), OpError> {
        let begun = self.ops.world.now();
        loop {
            let status = self.ops.raft.status();
            if status.are_voters_certain && !status.voters.contains(node) {
                return Ok(());
            }
            if self.ops.world.now().since(begun) >= VOTER_REMOVAL_TIMEOUT {
                return Err(OpError::unavailable());
            }
            self.ops.world.sleep(VOTER_REMOVAL_POLL).await;
        }
    }
}

/// A node's replicated row, combined with what the node itself reports.
#[derive(Debug, Clone)]
pub struct NodeStatus {
    pub row: Node,
    /// The release that it reported at its last start.
    pub release: Option<Release>,
    pub leads: bool,
    pub votes: bool,
    pub is_up: bool,
    pub applied_entry: Option<u64>,
    /// Whether an active layout includes its drives, so that it may hold needed shards.
    pub is_needed: bool,
    pub drives: Option<StorageSummary>,
    /// Whether it has so little free space that re-encoding waits.
    pub is_too_full: bool,
}

/// The cluster, as one of its nodes sees it.
#[derive(Debug, Clone)]
pub struct ClusterStatus {
    pub nodes: Vec<NodeStatus>,
    /// The active feature level.
    pub level: u32,
    /// The active layouts, newest last.
    pub layouts: Vec<DriveLayout>,
    /// The erasure profile for new chunks. `None` before the first layout.
    pub profile: Option<Profile>,
    /// The number of chunks with each profile.
    pub coded: BTreeMap<Profile, u64>,
    pub chunks_to_recode: u64,
    /// The limit per node, in bytes per second.
    pub repair_rate: Option<u64>,
    pub collecting: GcStatus,
}

impl ClusterStatus {
    /// Includes losses that a node has found but not yet committed. Several nodes can find the same
    /// chunk, so their counts are not added.
    pub fn lost_chunks(&self) -> u64 {
        let reports = self.nodes.iter().filter_map(|node| node.drives);
        self.collecting.lost.max(reports.map(|drives| drives.lost_chunks).max().unwrap_or(0))
    }

    /// Whether a node was added to the layout since the last completed rebalancing.
    pub fn is_new(&self, node: NodeId) -> bool {
        let has = |layout: &DriveLayout| layout.drives.iter().any(|drive| drive.node == node);
        self.layouts.last().is_some_and(has) && !self.layouts.first().is_some_and(has)
    }

    /// Returns the newest layout's epoch, or 0 if there is none.
    pub fn epoch(&self) -> u64 {
        self.layouts.last().map_or(0, |layout| layout.epoch.0)
    }
}

impl ClusterOps<'_> {
    /// Polls all nodes. For one that does not respond, only its replicated state is returned.
    ///
    /// # Errors
    /// If this node's metadata cannot be read.
    pub async fn cluster_status(self) -> Result<ClusterStatus, OpError> {
        let read_coding = crate::reencode::coding_query(self.ops);
        let rows = self.ops.read_local(move |tables| {
            Ok::<_, TableError>((
                table::all::<Nodes>(tables, &())?,
                table::all::<Layouts>(tables, &())?,
                read_coding(tables)?,
                chunk::profile_counts(tables)?,
                chunk::gc_status(tables, query::log_time(tables)?)?,
                table::get::<RepairRates>(tables, &())?,
                (level::active(tables)?, table::all::<Releases>(tables, &())?),
            ))
        });
        let (rows, layouts, coding, coded, collecting, rate, (level, releases)) = rows.await?;
        let mut releases: BTreeMap<(u64,), Release> = releases.into_iter().collect();
        let layouts: Vec<DriveLayout> = layouts.into_iter().map(|(_, layout)| layout).collect();
        let (progress, reports) =
            tokio::join!(self.ops.raft.progress(), self.ops.store.node_summaries());
        let mut progress = progress.unwrap_or_default();
        let mut reports: BTreeMap<NodeId, _> = reports.into_iter().collect();
        let raft = self.ops.raft.status();
        progress.extend(raft.applied_entry.map(|entry| (self.ops.node, entry)));
        let is_in_layout = |node: NodeId| {
            layouts.iter().any(|layout| layout.drives.iter().any(|drive| drive.node == node))
        };
        let nodes = rows.into_iter().map(|(_, row)| {
            let (id, drives) = (row.id, reports.remove(&row.id).flatten());
            NodeStatus {
                release: releases.remove(&(id.0,)),
                leads: raft.leader == Some(id),
                votes: raft.voters.contains(id),
                is_up: id == self.ops.node || progress.contains_key(&id) || drives.is_some(),
                applied_entry: progress.get(&id).copied(),
                is_needed: is_in_layout(id),
                is_too_full: row.is_in()
                    && drives.is_some_and(|drives| reencode::is_too_full(self.ops, &drives)),
                drives,
                row,
            }
        });
        let is_wrong = |profile| coding.is_some_and(|coding| coding.needs_reencoding(profile));
        let wrong = coded.iter().filter(|(profile, _)| is_wrong(**profile));
        let nodes = nodes.collect();
        Ok(ClusterStatus {
            nodes,
            level,
            layouts,
            profile: coding.map(|coding| coding.wanted),
            chunks_to_recode: wrong.map(|(_, count)| count).sum(),
            coded,
            repair_rate: rate.map(|rate| rate.bytes_per_second),
            collecting,
        })
    }
}

/// Cluster-wide figures that a node can read without contacting the others.
#[derive(Debug, Clone, Copy)]
pub struct ClusterSummary {
    pub nodes_in: u64,
    pub nodes_draining: u64,
    pub nodes_out: u64,
    /// Active layouts; more than one while rebalancing.
    pub layouts: u64,
    pub level: u32,
    pub collecting: GcStatus,
}

impl ClusterOps<'_> {
    /// Returns the cluster's figures from this node's metadata, which may be stale.
    ///
    /// # Errors
    /// If this node's metadata cannot be read.
    pub async fn cluster_summary(self) -> Result<ClusterSummary, OpError> {
        self.ops
            .read_local(|tables| {
                let rows = table::all::<Nodes>(tables, &())?;
                let members = || {
                    rows.iter()
                        .map(|(_, row)| row)
                        .filter(|row| row.desired_role != DesiredRole::Removed)
                };
                let count = |is: fn(&Node) -> bool| members().filter(|row| is(row)).count() as u64;
                Ok(ClusterSummary {
                    nodes_in: count(Node::is_in),
                    nodes_draining: count(|row| {
                        row.desired_role == DesiredRole::Drains && !row.is_out
                    }),
                    nodes_out: count(|row| row.is_out),
                    layouts: table::all::<Layouts>(tables, &())?.len() as u64,
                    level: level::active(tables)?,
                    collecting: chunk::gc_status(tables, query::log_time(tables)?)?,
                })
            })
            .await
    }

    /// On the leader, returns how many log entries each responding node is behind. Otherwise empty.
    pub async fn replication_lag(self) -> BTreeMap<NodeId, u64> {
        // Read before the probe, so that entries applied meanwhile do not count as lag.
        let status = self.ops.raft.status();
        let (true, Some(applied)) =
            (status.is_leader && status.leader.is_some(), status.applied_entry)
        else {
            return BTreeMap::new();
        };
        let mut progress = self.ops.raft.progress().await.unwrap_or_default();
        progress.insert(self.ops.node, applied);
        progress.into_iter().map(|(node, entry)| (node, applied.saturating_sub(entry))).collect()
    }
}
