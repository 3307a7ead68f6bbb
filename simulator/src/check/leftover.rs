//! P5: what lies on the drives, less what is referenced, leased or in the trash, is nothing; and
//! what is referenced lies there as often as its profile says.

use std::collections::{BTreeMap, BTreeSet};

use chunkstore_core::shard::ChunkKey;
use chunkstore_core::stripe::Shape;
use node_base::{DriveId, NodeId};
use raft_meta::query::chunk::Standing;

use super::Violation;

const PROMISE: &str = "P5 No garbage";
const PROMISED_IN: &str = "ARCHITECTURE.md, P5";
/// Of each kind, so many are told of.
const SHOWN: usize = 5;

/// A shard on a drive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Lying {
    pub(crate) node: NodeId,
    pub(crate) drive: DriveId,
    pub(crate) key: ChunkKey,
    pub(crate) index: u8,
    /// What its head says of all shards of its chunk.
    pub(crate) shape: Shape,
    pub(crate) is_trashed: bool,
    pub(crate) standing: Standing,
}

/// A chunk that a record names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Recorded {
    pub(crate) key: ChunkKey,
    pub(crate) references: u64,
}

/// Everything about bytes at one moment.
#[derive(Debug, Default)]
pub(crate) struct Bytes {
    pub(crate) lying: Vec<Lying>,
    pub(crate) recorded: Vec<Recorded>,
    /// Nodes with drives that are in use, and those drives.
    pub(crate) nodes: usize,
    pub(crate) drives: usize,
}

/// What a run excuses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Excuses {
    /// More was destroyed than the promise bears.
    pub(crate) may_be_lost: bool,
    /// Some writer may still be open, and its bytes be there.
    pub(crate) may_be_written: bool,
    /// The time of what is in the trash may not be over.
    pub(crate) may_be_trashed: bool,
}

/// Chunks that lack redundancy at a moment at which all nodes say that all are whole.
pub(crate) fn belied(bytes: &Bytes) -> Option<Violation> {
    let promised_in = "deploy/runbooks/lost-node.md, planned maintenance";
    let found = report("all is said to be whole, and chunks lack redundancy", &lacking(bytes))?;
    Some(Violation { promise: "the cluster status is accurate", promised_in, ..found })
}

/// What is left over, and what is not there as often as it should be.
pub(crate) fn check(bytes: &Bytes, excuses: Excuses) -> Vec<Violation> {
    let Excuses { may_be_lost, may_be_written, may_be_trashed } = excuses;
    let mut violations = Vec::new();
    let is_left = |standing| match standing {
        Standing::Recorded => false,
        Standing::Written => !may_be_written,
        Standing::Orphaned => true,
    };
    let left: Vec<String> = bytes
        .lying
        .iter()
        .filter(|lying| is_left(lying.standing) && !(lying.is_trashed && may_be_trashed))
        .map(|lying| {
            let Lying { index, key, node, drive, standing, .. } = lying;
            format!("shard {index} of {key:?} at node {node} on drive {drive:?}: {standing:?}")
        })
        .collect();
    violations.extend(report("nothing names what lies there", &left));
    let unneeded: Vec<String> = bytes
        .recorded
        .iter()
        .filter(|chunk| chunk.references == 0)
        .map(|chunk| format!("{:?}", chunk.key))
        .collect();
    violations.extend(report("chunks without a reference are not collected", &unneeded));
    if !may_be_lost {
        violations.extend(report("chunks lack redundancy", &lacking(bytes)));
    }
    violations
}

fn lacking(bytes: &Bytes) -> Vec<String> {
    let mut chunks: BTreeMap<ChunkKey, Vec<&Lying>> = BTreeMap::new();
    for lying in &bytes.lying {
        chunks.entry(lying.key).or_default().push(lying);
    }
    let mut lacking = Vec::new();
    for chunk in bytes.recorded.iter().filter(|chunk| chunk.references > 0) {
        let all = chunks.remove(&chunk.key).unwrap_or_default();
        let place = |lying: &&Lying| {
            let trashed = if lying.is_trashed { " in the trash" } else { "" };
            format!("{} at node {}{trashed}", lying.index, lying.node)
        };
        let places: Vec<String> = all.iter().map(place).collect();
        let shards: Vec<&Lying> = all.into_iter().filter(|lying| !lying.is_trashed).collect();
        let Some(first) = shards.first() else {
            lacking.push(format!("{:?}: no shard at all", chunk.key));
            continue;
        };
        let indexes: BTreeSet<u8> = shards.iter().map(|lying| lying.index).collect();
        let drives: BTreeSet<DriveId> = shards.iter().map(|lying| lying.drive).collect();
        let nodes: BTreeSet<NodeId> = shards.iter().map(|lying| lying.node).collect();
        // Beside a missing drive, the last one keeps its chunks as they are.
        let wanted = if bytes.drives == 1 { first.shape.needed() } else { first.shape.shards() };
        let is_apart =
            drives.len() >= wanted.min(bytes.drives) && nodes.len() >= wanted.min(bytes.nodes);
        if indexes.len() < wanted || !is_apart {
            lacking.push(format!(
                "{:?}: {} of {wanted} shards, on {} drives of {} nodes: {}",
                chunk.key,
                indexes.len(),
                drives.len(),
                nodes.len(),
                places.join(", ")
            ));
        }
    }
    lacking
}

fn report(what: &str, which: &[String]) -> Option<Violation> {
    if which.is_empty() {
        return None;
    }
    let shown = &which[..which.len().min(SHOWN)];
    Some(Violation {
        promise: PROMISE,
        promised_in: PROMISED_IN,
        what: format!("{what} ({}):\n  {}", which.len(), shown.join("\n  ")),
        touching: Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use chunkstore_core::shard::ChunkKey;
    use chunkstore_core::stripe::Shape;
    use node_base::{DriveId, Generation, NodeId, Profile, Sha256, TenantId};
    use raft_meta::query::chunk::Standing;

    use super::{Bytes, Excuses, Lying, Recorded, belied, check};

    fn key(n: u8) -> ChunkKey {
        ChunkKey { tenant: TenantId::from(1), hash: Sha256([n; 32]), generation: Generation(9) }
    }

    fn lying(n: u8, index: u8, standing: Standing) -> Lying {
        let drive = DriveId(u128::from(index));
        let shape = Shape::new(Profile { data: 2, parity: 1 }, if n == 2 { 100_000 } else { 100 });
        let node = NodeId(1 + u64::from(index));
        Lying { node, drive, key: key(n), index, shape, is_trashed: false, standing }
    }

    const EXCUSES: Excuses =
        Excuses { may_be_lost: false, may_be_written: true, may_be_trashed: true };

    fn sound() -> Bytes {
        let recorded = |n| Recorded { key: key(n), references: 1 };
        let copies = [0, 1].map(|index| lying(1, index, Standing::Recorded));
        let stripe = [0, 1, 2].map(|index| lying(2, index, Standing::Recorded));
        let leased = [lying(3, 0, Standing::Written)];
        let trashed = [Lying { is_trashed: true, ..lying(4, 0, Standing::Orphaned) }];
        Bytes {
            lying: [&copies[..], &stripe, &leased, &trashed].concat(),
            recorded: vec![recorded(1), recorded(2)],
            nodes: 3,
            drives: 3,
        }
    }

    #[test]
    fn what_is_named_leased_or_in_the_trash_is_in_order() {
        assert_eq!(check(&sound(), EXCUSES), []);
    }

    #[test]
    fn what_is_left_or_lacking_or_not_collected_is_found() {
        let found = |bytes: &Bytes, excuses| check(bytes, excuses)[0].what.clone();
        let no_writer = Excuses { may_be_written: false, ..EXCUSES };
        assert!(found(&sound(), no_writer).contains("nothing names"), "no writer is open");
        let its_time_is_over = Excuses { may_be_trashed: false, ..EXCUSES };
        assert!(found(&sound(), its_time_is_over).contains("nothing names"));
        let mut bytes = sound();
        bytes.lying.push(lying(5, 0, Standing::Orphaned));
        assert!(found(&bytes, EXCUSES).contains("nothing names"));
        let mut bytes = sound();
        assert_eq!(belied(&bytes), None);
        bytes.lying.remove(4);
        assert!(found(&bytes, EXCUSES).contains("2 of 3 shards"));
        assert!(belied(&bytes).is_some_and(|lie| lie.what.contains("2 of 3 shards")));
        assert_eq!(check(&bytes, Excuses { may_be_lost: true, ..EXCUSES }), []);
        let mut bytes = sound();
        bytes.lying.retain(|lying| lying.key != key(1));
        assert!(found(&bytes, EXCUSES).contains("no shard at all"));
        let mut bytes = sound();
        bytes.lying[1].drive = bytes.lying[0].drive;
        assert!(found(&bytes, EXCUSES).contains("on 1 drives"));
        let mut bytes = sound();
        bytes.lying[1].node = bytes.lying[0].node;
        assert!(found(&bytes, EXCUSES).contains("of 1 nodes"));
        let mut bytes = sound();
        bytes.recorded[0].references = 0;
        assert!(found(&bytes, EXCUSES).contains("not collected"));
    }
}
