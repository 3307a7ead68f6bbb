//! Faults that destroy data: bit rot, misdirected writes, and drives that fail, are unmounted or
//! have a corrupt id.
//!
//! They affect only shards, and only in one failure domain, which an acknowledged write tolerates.
//! [`DamageLimit::Beyond`] lifts that limit. Data may then be lost, and the checks require that
//! nodes report the loss, never return wrong bytes, and recover when the data is uploaded again.

use std::collections::BTreeSet;
use std::fmt;

use node_base::{NodeId, Profile};
use simulator_world::{Chance, DiskFaults};

use super::Span;
use crate::cluster::Cluster;
use crate::options::{DamageLimit, Options};

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Damage {
    pub(super) node: NodeId,
    pub(super) drive: u64,
    pub(super) kind: DamageKind,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum DamageKind {
    /// This share of reads finds a permanently flipped bit.
    Rot { per_mille: u64 },
    /// This share of writes lands elsewhere in its file.
    Misdirected { per_mille: u64 },
    /// All I/O fails until the drive is replaced by an empty one.
    Lost,
    /// The drive's id file is corrupted, which the node notices at its next start.
    CorruptId,
    /// The node restarts without the drive, and later with it.
    Unmounted,
    /// Unmounted until all conversions and tenant purges have finished. Only in scenarios.
    Detached,
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { node, drive, kind } = self;
        match kind {
            DamageKind::Rot { per_mille } => {
                write!(f, "bits turn on drive {drive} of node {node}, at {per_mille} ‰ of reads")
            }
            DamageKind::Misdirected { per_mille } => {
                write!(f, "{per_mille} ‰ of writes to drive {drive} of node {node} are misdirected")
            }
            DamageKind::Lost => write!(f, "drive {drive} of node {node} fails, and is replaced"),
            DamageKind::Unmounted => write!(f, "drive {drive} of node {node} is not mounted"),
            DamageKind::Detached => write!(f, "drive {drive} of node {node} is detached"),
            DamageKind::CorruptId => write!(f, "what names drive {drive} of node {node} rots"),
        }
    }
}

/// Returns the one node that may be damaged, and the one drive in a single-node cluster.
pub(crate) fn victim(options: &Options) -> (NodeId, u64) {
    let at = Chance::new(options.seed, "damaged drives").range(0..options.nodes * options.drives);
    (NodeId(1 + at / options.drives), at % options.drives)
}

/// Returns the initial numbers of data and parity shards. The failure domains are the zones, the
/// nodes, or the drives of a single node.
pub(crate) fn profile(options: &Options) -> Profile {
    let domains = if options.nodes == 1 { options.drives } else { options.nodes };
    let zones = options.zones.map(|zones| zones.chars().collect::<BTreeSet<_>>().len());
    Profile::for_domains(zones.unwrap_or(usize::try_from(domains).unwrap_or(0)))
}

/// Returns all drives that the run may damage.
fn victims(options: &Options) -> Vec<(NodeId, u64)> {
    let drives = |node: u64| (0..options.drives).map(move |drive| (NodeId(node), drive));
    let all: Vec<(NodeId, u64)> = (1..=options.nodes).flat_map(drives).collect();
    let has_parity = profile(options).parity > 0;
    let victim = victim(options);
    match options.damages {
        DamageLimit::Beyond => all,
        DamageLimit::Tolerated if !has_parity => Vec::new(),
        // A write is acknowledged with one shard more than a read needs, so one domain may fail.
        DamageLimit::Tolerated if options.nodes == 1 => vec![victim],
        DamageLimit::Tolerated => all.into_iter().filter(|(node, _)| *node == victim.0).collect(),
    }
}

pub(super) fn draw(options: &Options) -> Vec<Span<Damage>> {
    let victims = victims(options);
    if victims.is_empty() {
        return Vec::new();
    }
    let damage = |chance: &Chance, kind| {
        let (node, drive) =
            victims[usize::try_from(chance.range(0..victims.len() as u64)).unwrap_or(0)];
        Damage { node, drive, kind }
    };
    let rates = &options.faults;
    let rot = Chance::new(options.seed, "rot");
    let mut spans = super::draw(options, &rot, rates.disk_rot_ms, 10_000, |chance| {
        damage(chance, DamageKind::Rot { per_mille: chance.range(1..200) })
    });
    let misdirected = Chance::new(options.seed, "misdirected writes");
    spans.extend(super::draw(options, &misdirected, rates.disk_misdirected_ms, 5_000, |chance| {
        damage(chance, DamageKind::Misdirected { per_mille: chance.range(1..200) })
    }));
    let lost = Chance::new(options.seed, "lost drives");
    spans.extend(super::draw(options, &lost, rates.drive_lost_ms, 10_000, |chance| {
        damage(chance, DamageKind::Lost)
    }));
    let corrupt_ids = Chance::new(options.seed, "unnamed drives");
    let corruptions = super::draw(options, &corrupt_ids, rates.drive_id_corrupt_ms, 1, |chance| {
        damage(chance, DamageKind::CorruptId)
    });
    // A node needs one drive with an intact id to start.
    spans.extend(corruptions.into_iter().filter(|span| span.fault.drive > 0));
    let unmounted = Chance::new(options.seed, "unmounted drives");
    // Without one of two failure domains, new chunks get no redundancy.
    let rate = rates.drive_unmounted_ms.filter(|_| options.nodes > 1 || options.drives > 2);
    let unmounts = super::draw(options, &unmounted, rate, 15_000, |chance| {
        damage(chance, DamageKind::Unmounted)
    });
    spans.extend(unmounts.into_iter().filter(|span| span.fault.drive > 0));
    spans
}

impl Damage {
    /// Corrupts about every sixth read of the node's first drive.
    pub(super) const fn rot(node: NodeId) -> Self {
        Self { node, drive: 0, kind: DamageKind::Rot { per_mille: 170 } }
    }

    pub(super) fn begin(&self, cluster: &Cluster) {
        match self.kind {
            DamageKind::Lost => cluster.break_drive(self.node, self.drive),
            DamageKind::Unmounted | DamageKind::Detached => {
                cluster.unmount_drive(self.node, self.drive);
            }
            DamageKind::CorruptId => cluster.corrupt_drive_id(self.node, self.drive),
            DamageKind::Rot { .. } | DamageKind::Misdirected { .. } => {
                self.set_active(cluster, true)
            }
        }
    }

    pub(super) fn end(&self, cluster: &Cluster) {
        match self.kind {
            DamageKind::Lost => cluster.replace_drive(self.node, self.drive),
            DamageKind::Unmounted => cluster.mount_drive(self.node, self.drive),
            DamageKind::CorruptId | DamageKind::Detached => {}
            DamageKind::Rot { .. } | DamageKind::Misdirected { .. } => {
                self.set_active(cluster, false)
            }
        }
    }

    fn set_active(&self, cluster: &Cluster, is_active: bool) {
        let chance = |per_mille: u64| if is_active { per_mille as f64 / 1_000.0 } else { 0.0 };
        let change = |faults: &mut DiskFaults| match self.kind {
            DamageKind::Rot { per_mille } => faults.rot = chance(per_mille),
            DamageKind::Misdirected { per_mille } => faults.misdirected = chance(per_mille),
            DamageKind::Lost
            | DamageKind::CorruptId
            | DamageKind::Unmounted
            | DamageKind::Detached => {}
        };
        cluster.change_disk_faults(self.node, self.drive, true, change);
    }
}
