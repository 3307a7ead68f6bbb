//! Keeps the chunk store up to date with the replicated metadata: its peers, the drive layouts that
//! determine shard placement, and the feature level (cluster-wide format version).
//!
//! The chunk store does not depend on Raft, so this task passes the values on at startup and after
//! every change.

use api_ops::loops::LoopMonitor;
use api_ops::{OpError, Ops};
use node_base::{DriveLayout, Duration};
use node_world::{Peer, Task};
use raft_meta::query::level;
use raft_meta::table::cluster::{DesiredRole, Layouts, Nodes};
use raft_meta::{TableError, command, table};

/// Limits the polling rate while commands are applied continuously.
const PAUSE: Duration = Duration::from_millis(200);

/// The peers and the active layouts, oldest first. The drives of removed nodes are left out, so
/// that the store does not wait for shards that will never return.
#[derive(PartialEq)]
struct Topology {
    peers: Vec<Peer>,
    /// The peers' restart counters. Every update triggers a repair scan, and a restart needs one:
    /// the peer may have acknowledged chunks without writing their last shards, and be back before
    /// any node notices.
    incarnations: Vec<u64>,
    layouts: Vec<DriveLayout>,
    level: u32,
}

pub(crate) struct LayoutWatcher(Task<()>);

impl LayoutWatcher {
    pub(crate) async fn start(ops: &Ops) -> Result<Self, OpError> {
        register_drives(ops).await?;
        let latest = read_topology(ops).await?;
        update_store(ops, None, &latest);
        Ok(Self(ops.world.spawn(watch(ops.clone(), latest))))
    }

    pub(crate) fn stop(mut self) {
        self.0.abort();
    }
}

/// Commits this node's drives, from which layouts are derived, if they changed or were dropped from
/// the layout.
async fn register_drives(ops: &Ops) -> Result<(), OpError> {
    let (node, drives) = (ops.node, ops.store().drives());
    let row = ops.read_local(move |tables| table::get::<Nodes>(tables, &(node.0,))).await?;
    if row.is_some_and(|row| row.drives == drives && !row.is_out) {
        return Ok(());
    }
    loop {
        let report = command::cluster::RegisterDrives { drives: drives.clone() };
        match ops.propose_as_node(report).await {
            Ok(_) => return Ok(()),
            Err(OpError::Unavailable { .. } | OpError::Unknown) => ops.world.sleep(PAUSE).await,
            Err(error) => return Err(error),
        }
    }
}

async fn read_topology(ops: &Ops) -> Result<Topology, OpError> {
    ops.read_local(|tables| {
        let nodes = table::all::<Nodes>(tables, &())?.into_iter().map(|(_, node)| node);
        let members = nodes.filter(|node| node.desired_role != DesiredRole::Removed);
        let (peers, incarnations): (Vec<Peer>, _) = members
            .map(|node| (Peer { node: node.id, address: node.address }, node.incarnation))
            .unzip();
        let mut layouts: Vec<DriveLayout> =
            table::all::<Layouts>(tables, &())?.into_iter().map(|(_, layout)| layout).collect();
        for layout in &mut layouts {
            layout.drives.retain(|drive| peers.iter().any(|peer| peer.node == drive.node));
        }
        Ok::<_, TableError>(Topology {
            peers,
            incarnations,
            layouts,
            level: level::active(tables)?,
        })
    })
    .await
}

fn update_store(ops: &Ops, previous: Option<&Topology>, latest: &Topology) {
    ops.store().set_level(latest.level);
    // Setting the peers makes the node count all its shards again.
    if previous.is_none_or(|it| it.peers != latest.peers || it.incarnations != latest.incarnations)
    {
        ops.store().set_peers(latest.peers.iter().cloned());
    }
    if !latest.layouts.is_empty() {
        ops.store().set_layouts(latest.layouts.clone());
    }
}

async fn watch(ops: Ops, mut current: Topology) {
    let monitor = LoopMonitor::new(&ops, "layout");
    loop {
        let applied = ops.raft().applied();
        if let Some(latest) =
            monitor.report(read_topology(&ops).await).filter(|latest| *latest != current)
        {
            update_store(&ops, Some(&current), &latest);
            current = latest;
        }
        ops.raft().applied_after(applied).await;
        ops.world.sleep(PAUSE).await;
    }
}
