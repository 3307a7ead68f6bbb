//! The cluster itself: its identity, its clock, its maps.

use node_base::{ClusterMap, Drive, DriveId, Epoch, NodeId, Release, Sha256, TenantId, Timestamp};
use serde::{Deserialize, Serialize};

use super::tables;
use crate::table;
use crate::tables::{Reader, TableError};

tables! {
    Clusters(130, "cluster"): () => Cluster, owner Cluster, archive Stays;
    /// All maps that are not yet retired, by epoch.
    Maps(131, "maps"): (u64,) => ClusterMap, owner Cluster, archive Stays;
    /// Every node there ever was: a number is never given twice.
    Nodes(132, "nodes"): (u64,) => Node, owner Cluster, archive Stays;
    /// What lets nodes join, by the hash of its secret.
    JoinTokens(133, "join_tokens"): (Sha256,) => JoinToken, owner Cluster, archive Stays;
    /// The one that certifies nodes; none where nobody asks who a node is.
    Authorities(134, "authority"): () => Authority, owner Cluster, archive Stays;
    /// The level that all nodes know; none before a node has said what it knows.
    AgreedLevels(135, "agreed_level"): () => u32, owner Cluster, archive Stays;
    /// What runs on each node, as it said at its last start; of some before, nothing is known.
    Releases(136, "releases"): (u64,) => Release, owner Cluster, archive Stays;
    /// How fast repair may be; none where it may be as fast as it can.
    RepairRates(137, "repair_rate"): () => RepairRate, owner Cluster, archive Stays;
    /// From feature level 5. A missing row is the default.
    LayoutPolicies(138, "layout_policy"): () => LayoutPolicy, owner Cluster, archive Stays;
}

/// What keeps drives that the nodes have registered out of the layout.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LayoutPolicy {
    /// While changes are staged: the drives, zones and weights from before.
    pub staged_from: Option<Vec<Drive>>,
    /// The drives that an operator has drained.
    pub drained: Vec<DriveId>,
    /// A layout has had several zones, so a zone that returns needs no confirmation.
    pub accepts_zones: bool,
}

/// Changes that make one new layout together.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LayoutEdit {
    pub drain_nodes: Vec<NodeId>,
    pub promote_nodes: Vec<NodeId>,
    pub demote_nodes: Vec<NodeId>,
    pub drain_drives: Vec<DriveId>,
    pub resume_drives: Vec<DriveId>,
    /// Includes the staged nodes, drives and zones, and ends staging.
    pub applies_staged: bool,
}

impl LayoutEdit {
    /// Returns the nodes with their new roles. If a node occurs twice, the later role counts.
    pub fn roles(&self) -> impl Iterator<Item = (NodeId, Seat)> {
        let lists = [&self.promote_nodes, &self.demote_nodes, &self.drain_nodes].into_iter();
        let roles = lists.zip([Seat::MayVote, Seat::Learns, Seat::Drains]);
        roles.flat_map(|(nodes, role)| nodes.iter().map(move |node| (*node, role)))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cluster {
    pub id: u128,
    pub created_at: Timestamp,
    /// The largest time any command brought since the last reset. Stored state expires by it.
    pub log_time: Timestamp,
    /// The tenant made at the first start.
    pub first_tenant: Option<TenantId>,
    /// Secret: what cursors are sealed with, so that nobody makes one up.
    pub cursor_key: [u8; 32],
}

/// What each node may spend on what people do not wait for: making shards anew, moving them home,
/// coding chunks anew.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RepairRate {
    /// Of chunks that it has in hand.
    pub bytes_per_second: u64,
}

/// Which part a node may take in the agreement. Who votes in fact is for the leader to arrange.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Seat {
    MayVote,
    /// It follows and serves, and never votes.
    Learns,
    /// It is of the cluster no more, for good.
    Removed,
    /// It follows and serves, and what its drives hold moves to others: it is about to be removed.
    Drains,
}

impl Seat {
    /// As people and programs say it.
    pub const fn name(self) -> &'static str {
        match self {
            Self::MayVote => "may_vote",
            Self::Learns => "learns",
            Self::Removed => "removed",
            Self::Drains => "drains",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    pub id: NodeId,
    pub address: String,
    pub zone: String,
    /// Rises with each start of the node.
    pub incarnation: u64,
    /// The agreed number of the writer lease it holds now.
    pub lease: Option<u64>,
    pub seat: Seat,
    /// What it asked to join with: the same question asked again gets the same answer.
    pub nonce: u128,
    /// Its drives, as it stated them.
    pub drives: Vec<Drive>,
    /// Whether it was down for so long that its drives are not counted on.
    pub is_out: bool,
    /// Its drives have deleted what was reaped up to this log index.
    pub deleted_up_to: u64,
    /// Its drives have nothing left that only maps before this epoch lead to.
    pub settled: Epoch,
}

impl Node {
    /// Whether its drives are in the map.
    pub fn is_in(&self) -> bool {
        matches!(self.seat, Seat::MayVote | Seat::Learns) && !self.is_out
    }

    /// Whether it has to say that nothing is left on its drives, before a map is retired that leads
    /// to them.
    pub fn must_settle(&self) -> bool {
        self.seat != Seat::Removed && !self.is_out && !self.drives.is_empty()
    }
}

/// A certificate authority. Its key is a secret of the cluster: every node can certify with it, so
/// that none is needed for another to come back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Authority {
    pub certificate: Vec<u8>,
    pub key: Vec<u8>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinToken {
    /// By log time.
    pub expires_at: Timestamp,
    pub uses_left: u32,
}

impl JoinToken {
    /// Returns the id that people see: the start of the digest of its secret.
    pub fn id(secret: Sha256) -> String {
        format!("{:.16}", secret.to_string())
    }
}

/// Whether a node was removed: nothing it says is heard.
pub fn is_removed(tables: &dyn Reader, id: NodeId) -> Result<bool, TableError> {
    let node = table::get::<Nodes>(tables, &(id.0,))?;
    Ok(node.is_some_and(|node| node.seat == Seat::Removed))
}
