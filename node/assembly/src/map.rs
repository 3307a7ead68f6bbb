//! What the agreement says about nodes and drives, told to the chunk store: at the start, and
//! whenever it changes.

use api_ops::loops::LoopMonitor;
use api_ops::{OpError, Ops};
use node_base::{ClusterMap, Duration};
use node_world::{Peer, Task};
use raft_meta::query::level;
use raft_meta::table::cluster::{Maps, Nodes, Seat};
use raft_meta::{TableError, command, table};

/// Between two looks, while commands are applied all the time.
const PAUSE: Duration = Duration::from_millis(200);

/// The nodes, and the maps that are not yet retired, oldest first, without the drives of nodes that
/// were removed: what only those have never comes back, and nobody is to wait for it.
#[derive(PartialEq)]
struct Known {
    peers: Vec<Peer>,
    /// Of the peers. The store surveys whenever it is told, and has to when one was started anew:
    /// that one may have answered for chunks whose last shards it never wrote. It need not have a
    /// shard of them itself, and may be back before anybody has missed it.
    incarnations: Vec<u64>,
    maps: Vec<ClusterMap>,
    level: u32,
}

/// Keeps the chunk store told.
pub(crate) struct Map(Task<()>);

impl Map {
    /// Says to the agreement which drives this node has, tells the store what is known, and goes
    /// on telling it.
    pub(crate) async fn start(ops: &Ops) -> Result<Self, OpError> {
        state_drives(ops).await?;
        let known = look(ops).await?;
        tell(ops, &known);
        Ok(Self(ops.world.spawn(follow(ops.clone(), known))))
    }

    pub(crate) fn stop(mut self) {
        self.0.abort();
    }
}

/// All nodes' drives make the map: each states its own, where they are not what it said before.
async fn state_drives(ops: &Ops) -> Result<(), OpError> {
    let (node, drives) = (ops.node, ops.store().drives());
    let row = ops.read_local(move |tables| table::get::<Nodes>(tables, &(node.0,))).await?;
    if row.is_some_and(|row| row.drives == drives && !row.is_out) {
        return Ok(());
    }
    loop {
        let state = command::cluster::StateDrives { drives: drives.clone() };
        match ops.propose_as_node(state).await {
            Ok(_) => return Ok(()),
            Err(OpError::Unavailable { .. } | OpError::Unknown) => ops.world.sleep(PAUSE).await,
            Err(error) => return Err(error),
        }
    }
}

async fn look(ops: &Ops) -> Result<Known, OpError> {
    ops.read_local(|tables| {
        let nodes = table::all::<Nodes>(tables, &())?.into_iter().map(|(_, node)| node);
        let here = nodes.filter(|node| node.seat != Seat::Removed);
        let (peers, incarnations): (Vec<Peer>, _) = here
            .map(|node| (Peer { node: node.id, address: node.address }, node.incarnation))
            .unzip();
        let mut maps: Vec<ClusterMap> =
            table::all::<Maps>(tables, &())?.into_iter().map(|(_, map)| map).collect();
        for map in &mut maps {
            map.drives.retain(|drive| peers.iter().any(|peer| peer.node == drive.node));
        }
        Ok::<_, TableError>(Known { peers, incarnations, maps, level: level::agreed(tables)? })
    })
    .await
}

fn tell(ops: &Ops, known: &Known) {
    ops.store().set_level(known.level);
    ops.store().set_peers(known.peers.iter().cloned());
    if !known.maps.is_empty() {
        ops.store().set_maps(known.maps.clone());
    }
}

/// Looks whenever something was applied, and tells what is new.
async fn follow(ops: Ops, mut told: Known) {
    let monitor = LoopMonitor::new(&ops, "layout");
    loop {
        let applied = ops.raft().applied();
        if let Some(known) = monitor.report(look(&ops).await).filter(|known| *known != told) {
            tell(&ops, &known);
            told = known;
        }
        ops.raft().applied_after(applied).await;
        ops.world.sleep(PAUSE).await;
    }
}
