//! The cluster itself: who may join, vote, stay.

use std::collections::BTreeMap;

use chunkstore::Told;
use node_base::{ClusterMap, Duration, NodeId, Profile, Release, Sha256, sha256};
use raft_meta::query::chunk::{self, Collecting};
use raft_meta::query::{self, level};
use raft_meta::table::cluster::{
    Authorities, Clusters, Maps, Node, Nodes, Releases, RepairRates, Seat,
};
use raft_meta::{Reader, TableError, command, table};

use crate::authority::Authority;
use crate::call::Ops;
use crate::error::OpError;
use crate::recode;

/// How long the removal of a voter may take, and how often it is looked whether it is done.
const UNSEATED_WITHIN: Duration = Duration::from_secs(20);
const UNSEATED_LOOK: Duration = Duration::from_millis(50);

/// The operations of cluster membership and status.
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
    /// Makes a token with which so many nodes can join within so many seconds of log time. The
    /// cluster keeps its hash alone: it cannot be told again. Where nodes have to prove who they
    /// are, the SHA-256 of the cluster's authority follows: by it the node that joins knows the
    /// cluster. A repeated idempotency key returns the same token.
    ///
    /// # Errors
    /// The refusal of a number that is too large, or why nothing could be agreed.
    pub async fn invite(
        self,
        authority: Authority<'_>,
        seconds: u32,
        uses: u32,
    ) -> Result<String, OpError> {
        let token = format!("join_{}", self.join_secret(authority).await?);
        let secret = sha256(token.as_bytes());
        let add = command::cluster::AddJoinToken { secret, seconds, uses };
        let mut known_by = String::new();
        if self.ops.world.net().credentials().is_some() {
            let read = |tables: &dyn Reader| table::get::<Authorities>(tables, &());
            let ca = self.ops.read_linearizable(read).await?.ok_or(OpError::unavailable())?;
            known_by = format!(".{}", sha256(&ca.certificate));
        }
        self.ops.propose_as(authority, add).await?;
        Ok(token + &known_by)
    }

    /// Random; under an idempotency key what nobody but the cluster could make of that key, so that
    /// the token can be told again though it is kept nowhere.
    async fn join_secret(self, authority: Authority<'_>) -> Result<Sha256, OpError> {
        let keyed = match authority {
            Authority::User(call) => call.actor.as_user().zip(call.remember.as_ref()),
            Authority::Operator => None,
        };
        let Some((caller, remember)) = keyed else {
            let mut secret = [0; 32];
            self.ops.world.fill_random(&mut secret);
            return Ok(Sha256(secret));
        };
        let whose = format!("join token {} {} {} ", caller.tenant, caller.user, remember.key);
        self.secret_of(&[whose.as_bytes(), &remember.request.0].concat()).await
    }

    /// What nobody but the cluster could make of these words: the same at each node and each time.
    ///
    /// # Errors
    /// Why the cluster's tables cannot be looked at.
    pub async fn secret_of(self, words: &[u8]) -> Result<Sha256, OpError> {
        let cluster =
            self.ops.read_linearizable(|tables| table::get::<Clusters>(tables, &())).await?;
        let own = cluster.ok_or(OpError::unavailable())?.cursor_key;
        let made = sha256(&[&own, words].concat());
        // Twice, so that who knows one cannot go on from there.
        Ok(sha256(&made.0))
    }

    /// Where a node that joins can ask.
    ///
    /// # Errors
    /// When the tables of this node cannot be read.
    pub async fn addresses(self) -> Result<Vec<String>, OpError> {
        let rows = self.ops.read_local(|tables| table::all::<Nodes>(tables, &())).await?;
        let here = rows.into_iter().map(|(_, row)| row);
        let here = here.filter(|row| row.seat != Seat::Removed && !row.is_out);
        Ok(here.map(|row| row.address).filter(|address| !address.is_empty()).collect())
    }

    /// Removes a node, unless others do not have yet what it holds.
    ///
    /// # Errors
    /// The refusal when it has to be drained first, or there is no such node.
    pub async fn remove_drained(self, node: NodeId) -> Result<(), OpError> {
        let remove = command::cluster::RemoveDrained { node };
        self.ops.propose_as_node(remove).await?;
        self.wait_until_unseated(node).await
    }

    /// Promotes, demotes, drains or removes a node. The leader then arranges who votes.
    ///
    /// # Errors
    /// The refusal when nobody would be left who may vote, or there is no such node.
    pub async fn set_seat(self, node: NodeId, seat: Seat) -> Result<(), OpError> {
        let set = command::cluster::SetSeat { node, seat };
        self.ops.propose_as_node(set).await?;
        match seat {
            Seat::Removed => self.wait_until_unseated(node).await,
            // Who drains it looks next, at this node's tables, how far that is.
            Seat::Drains => self.ops.read_linearizable(|_| Ok(())).await,
            Seat::MayVote | Seat::Learns => Ok(()),
        }
    }

    /// Lets repair go through so many bytes a second on each node; as many as it can without.
    ///
    /// # Errors
    /// The refusal of a rate that would all but stop it.
    pub async fn set_repair_rate(self, bytes_per_second: Option<u64>) -> Result<(), OpError> {
        let set = command::cluster::SetRepairRate { bytes_per_second };
        self.ops.propose_as_node(set).await?;
        Ok(())
    }

    /// Waits until a removed node has no vote left. The machine of one that was told to be removed
    /// is switched off next, and until then the others may be unable to agree without it.
    ///
    /// # Errors
    /// When that takes long.
    pub async fn wait_until_unseated(self, node: NodeId) -> Result<(), OpError> {
        let begun = self.ops.world.now();
        loop {
            let status = self.ops.raft.status();
            if status.are_voters_certain && !status.voters.contains(node) {
                return Ok(());
            }
            if self.ops.world.now().since(begun) >= UNSEATED_WITHIN {
                return Err(OpError::unavailable());
            }
            self.ops.world.sleep(UNSEATED_LOOK).await;
        }
    }
}

/// A node, as the cluster knows it and as it says of itself.
#[derive(Debug, Clone)]
pub struct NodeStatus {
    pub row: Node,
    /// What runs there, as it said at its last start.
    pub release: Option<Release>,
    pub leads: bool,
    pub votes: bool,
    /// Whether it answers.
    pub is_up: bool,
    /// The last entry it has applied, where it says so.
    pub applied_entry: Option<u64>,
    /// Whether a map in force leads to its drives: then it may hold what nobody else has.
    pub is_needed: bool,
    pub drives: Option<Told>,
    /// Whether it has so little free space that re-encoding waits.
    pub is_too_full: bool,
}

/// The cluster, as one of its nodes sees it.
#[derive(Debug, Clone)]
pub struct ClusterStatus {
    pub nodes: Vec<NodeStatus>,
    /// The level that all nodes know.
    pub level: u32,
    /// The maps in force, the newest last.
    pub maps: Vec<ClusterMap>,
    /// How new chunks are coded; nothing before there is a map.
    pub profile: Option<Profile>,
    /// How many chunks there are of each profile, and how many of all are to be coded anew.
    pub coded: BTreeMap<Profile, u64>,
    pub chunks_to_recode: u64,
    /// Bytes a second that repair may go through on each node; nothing where it is not held up.
    pub repair_rate: Option<u64>,
    pub collecting: Collecting,
}

impl ClusterStatus {
    /// Chunks that cannot be read any more, as all have agreed, or one of the nodes has just found.
    /// Several nodes can find the same chunk.
    pub fn lost_chunks(&self) -> u64 {
        let told = self.nodes.iter().filter_map(|node| node.drives);
        self.collecting.lost.max(told.map(|drives| drives.lost_chunks).max().unwrap_or(0))
    }

    /// Whether a node was added to the layout since the last completed rebalancing.
    pub fn is_new(&self, node: NodeId) -> bool {
        let has = |map: &ClusterMap| map.drives.iter().any(|drive| drive.node == node);
        self.maps.last().is_some_and(has) && !self.maps.first().is_some_and(has)
    }

    /// The newest map's epoch; zero before there is any.
    pub fn epoch(&self) -> u64 {
        self.maps.last().map_or(0, |map| map.epoch.0)
    }
}

impl ClusterOps<'_> {
    /// How all nodes stand. Those that do not answer in a while are told as they were known last.
    ///
    /// # Errors
    /// When the tables of this node cannot be read.
    pub async fn cluster_status(self) -> Result<ClusterStatus, OpError> {
        let read_coding = crate::recode::coding_query(self.ops);
        let rows = self.ops.read_local(move |tables| {
            Ok::<_, TableError>((
                table::all::<Nodes>(tables, &())?,
                table::all::<Maps>(tables, &())?,
                read_coding(tables)?,
                chunk::coded(tables)?,
                chunk::collecting(tables, query::log_time(tables)?)?,
                table::get::<RepairRates>(tables, &())?,
                (level::agreed(tables)?, table::all::<Releases>(tables, &())?),
            ))
        });
        let (rows, maps, coding, coded, collecting, rate, (level, releases)) = rows.await?;
        let mut releases: BTreeMap<(u64,), Release> = releases.into_iter().collect();
        let maps: Vec<ClusterMap> = maps.into_iter().map(|(_, map)| map).collect();
        let (progress, told) = tokio::join!(self.ops.raft.progress(), self.ops.store.told());
        let mut progress = progress.unwrap_or_default();
        let mut told: BTreeMap<NodeId, _> = told.into_iter().collect();
        let raft = self.ops.raft.status();
        progress.extend(raft.applied_entry.map(|entry| (self.ops.node, entry)));
        let leads_there =
            |node: NodeId| maps.iter().any(|map| map.drives.iter().any(|drive| drive.node == node));
        let nodes = rows.into_iter().map(|(_, row)| {
            let (id, drives) = (row.id, told.remove(&row.id).flatten());
            NodeStatus {
                release: releases.remove(&(id.0,)),
                leads: raft.leader == Some(id),
                votes: raft.voters.contains(id),
                is_up: id == self.ops.node || progress.contains_key(&id) || drives.is_some(),
                applied_entry: progress.get(&id).copied(),
                is_needed: leads_there(id),
                is_too_full: row.is_in()
                    && drives.is_some_and(|drives| recode::is_too_full(self.ops, &drives)),
                drives,
                row,
            }
        });
        let is_wrong = |profile| coding.is_some_and(|coding| coding.is_wrong(profile));
        let wrong = coded.iter().filter(|(profile, _)| is_wrong(**profile));
        let nodes = nodes.collect();
        Ok(ClusterStatus {
            nodes,
            level,
            maps,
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
    pub collecting: Collecting,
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
                let members =
                    || rows.iter().map(|(_, row)| row).filter(|row| row.seat != Seat::Removed);
                let count = |is: fn(&Node) -> bool| members().filter(|row| is(row)).count() as u64;
                Ok(ClusterSummary {
                    nodes_in: count(Node::is_in),
                    nodes_draining: count(|row| row.seat == Seat::Drains && !row.is_out),
                    nodes_out: count(|row| row.is_out),
                    layouts: table::all::<Maps>(tables, &())?.len() as u64,
                    level: level::agreed(tables)?,
                    collecting: chunk::collecting(tables, query::log_time(tables)?)?,
                })
            })
            .await
    }

    /// On the leader, returns how many log entries each responding node is behind. Otherwise empty.
    pub async fn replication_lag(self) -> BTreeMap<NodeId, u64> {
        // Read before the probe, so that entries applied meanwhile do not count as lag.
        let status = self.ops.raft.status();
        let (true, Some(applied)) = (status.leads && status.leader.is_some(), status.applied_entry)
        else {
            return BTreeMap::new();
        };
        let mut progress = self.ops.raft.progress().await.unwrap_or_default();
        progress.insert(self.ops.node, applied);
        progress.into_iter().map(|(node, entry)| (node, applied.saturating_sub(entry))).collect()
    }
}
