//! Estimates the effect of a layout change, by placing the stored chunks under both layouts.

use std::collections::{BTreeMap, BTreeSet};

use chunkstore::{DriveCondition, Shape, rank, tolerance};
use node_base::limits::STRIPE_MIN;
use node_base::{Drive, DriveId, DriveLayout, NodeId, Profile, Sha256, TenantId};
use raft::count_votes;
use raft_meta::Reader;
use raft_meta::query::chunk::{self, CodingPolicy};
use raft_meta::query::layout::{LayoutInputs, has_several_nodes};
use raft_meta::table::chunk::Chunk;
use raft_meta::table::cluster::{DesiredRole, LayoutEdit};

use super::{LayoutOps, StorageReport, domain, shard_capacity};
use crate::cluster::ClusterStatus;
use crate::error::OpError;
use crate::reencode;

const PAGE_ROWS: usize = 10_000;
/// Of more chunks, an even sample is placed.
const SAMPLE_CHUNKS: u64 = 100_000;
/// About what a pack file adds to each shard.
const SHARD_OVERHEAD: u64 = 128;

pub struct NodeSpace {
    pub node: NodeId,
    pub bytes_before: u64,
    pub bytes_after: u64,
    /// `None` if the node has sent no report.
    pub capacity_bytes: Option<u64>,
    pub fits: bool,
}

pub struct ChangePreview {
    /// Before and after.
    pub profiles: [Profile; 2],
    pub bytes_to_write: u64,
    /// Whether `tolerances` counts nodes, and not the drives of a single node.
    pub counts_nodes: bool,
    /// Before, during and after.
    pub tolerances: [u64; 3],
    /// Before and after.
    pub quorum_tolerances: [u64; 2],
    /// Also true if a tolerance is zero already, and will recover to less than it would have.
    pub lowers_tolerance: bool,
    pub nodes: Vec<NodeSpace>,
}

/// The shard bytes per drive under the old and the new layout.
struct Estimate {
    layouts: [DriveLayout; 2],
    coding: CodingPolicy,
    /// Each placed chunk stands for this many.
    weight: u64,
    bytes: [BTreeMap<DriveId, u64>; 2],
    bytes_to_write: u64,
    reencodes: bool,
}

impl LayoutOps<'_> {
    /// Returns what an edit would do. It reads every chunk record.
    ///
    /// # Errors
    /// If the edit would be refused, or the cluster is unavailable.
    pub async fn preview(self, edit: &LayoutEdit) -> Result<ChangePreview, OpError> {
        let before = self.ops.read_linearizable(LayoutInputs::read).await?;
        let mut after = before.clone();
        after.edit(edit)?;
        let status = Box::pin(self.ops.cluster().cluster_status()).await?;
        let report = Box::pin(self.report(&status)).await?;
        let next = after.next();
        let has_node_out =
            after.nodes.iter().any(|node| node.is_out && node.desired_role != DesiredRole::Drains);
        let mut estimate = Estimate {
            coding: CodingPolicy { wanted: next.profile(), has_node_out },
            layouts: [before.newest.clone(), next],
            weight: status.coded.values().sum::<u64>().div_ceil(SAMPLE_CHUNKS).max(1),
            bytes: Default::default(),
            bytes_to_write: 0,
            reencodes: false,
        };
        let mut cursor = None;
        loop {
            let read = move |tables: &dyn Reader| {
                let page = chunk::scan(tables, cursor, PAGE_ROWS, |_| true)?;
                page.chunks.iter().for_each(|(tenant, hash, it)| estimate.add(*tenant, *hash, it));
                Ok((estimate, page.next))
            };
            (estimate, cursor) = self.ops.read_local(read).await?;
            if cursor.is_none() {
                break;
            }
        }
        let free_percent = if estimate.reencodes { reencode::free_percent(self.ops) } else { 0 };
        let nodes = after.nodes.iter().map(|node| estimate.space(node.id, &report, free_percent));
        let counts_nodes = estimate.layouts.iter().any(|it| has_several_nodes(&it.drives));
        let failed = estimate.layouts.each_ref().map(|it| failed_domains(it, &status, &report));
        let stored = status.coded.iter().filter(|(_, chunks)| **chunks > 0).map(|(it, _)| *it);
        let weakest = stored.min_by_key(|profile| profile.parity);
        let [now, during, then] = tolerances(&estimate.layouts, weakest, counts_nodes);
        let [old, new] = &estimate.layouts;
        let [voters_before, voters_after] = [&before, &after].map(|it| count_voters(it, &status));
        let quorum_tolerances = [voters_before, voters_after].map(quorum_tolerance);
        let loses_parity = during < now
            || new.profile().parity < old.profile().parity
                && counts_nodes == has_several_nodes(&old.drives);
        // A dead node beside its replacement widens the profile, but that protects no stored chunk.
        let ends_replacement = matches!(failed, [(1..), 0])
            && matches!(&status.layouts[..], [first, _, ..]
                if first.profile().parity <= new.profile().parity);
        Ok(ChangePreview {
            lowers_tolerance: (loses_parity && !ends_replacement)
                || quorum_tolerances[1] < quorum_tolerances[0]
                || voters_after.0.div_ceil(2) < voters_before.0.div_ceil(2)
                || (failed[1] > 0 && new.domains() < old.domains()),
            profiles: estimate.layouts.each_ref().map(DriveLayout::profile),
            bytes_to_write: estimate.bytes_to_write,
            counts_nodes,
            tolerances: [(now, failed[0]), (during, failed[0].max(failed[1])), (then, failed[1])]
                .map(|(failures, failed)| failures.saturating_sub(failed)),
            quorum_tolerances,
            nodes: nodes.collect(),
        })
    }
}

impl Estimate {
    fn add(&mut self, tenant: TenantId, hash: Sha256, chunk: &Chunk) {
        let [.., a, b, c, d] = hash.0;
        if !u64::from(u32::from_le_bytes([a, b, c, d])).is_multiple_of(self.weight) {
            return;
        }
        let reencodes = self.coding.needs_reencoding(chunk.profile);
        self.reencodes |= reencodes;
        let profiles = [chunk.profile, if reencodes { self.coding.wanted } else { chunk.profile }];
        let [(old, _), (new, bytes)] = [0, 1].map(|at| {
            let shape = Shape::new(profiles[at], stored_len(chunk));
            let ranked = rank(&self.layouts[at], tenant, hash, shape.shards());
            let drives: Vec<_> = ranked.into_iter().cycle().take(shape.shards()).collect();
            let bytes = (shape.shard_len() as u64 + SHARD_OVERHEAD) * self.weight;
            drives.iter().for_each(|drive| *self.bytes[at].entry(*drive).or_default() += bytes);
            (drives, bytes)
        });
        let written = new.iter().filter(|drive| reencodes || !old.contains(drive));
        self.bytes_to_write += written.count() as u64 * bytes;
    }

    fn space(&self, node: NodeId, report: &StorageReport, free_percent: u64) -> NodeSpace {
        let drives = |at: usize| self.layouts[at].drives.iter().filter(move |it| it.node == node);
        let [bytes_before, bytes_after] =
            [0, 1].map(|at| drives(at).filter_map(|it| self.bytes[at].get(&it.id)).sum::<u64>());
        let capacity = |drive: &Drive| Some(shard_capacity(report.drive(drive)?, free_percent));
        let bytes = |at: usize, drive: &Drive| self.bytes[at].get(&drive.id).copied().unwrap_or(0);
        let mut capacity_bytes: Option<u64> = drives(1).map(capacity).sum();
        // Drives that do not grow always fit, so that a change can relieve a full cluster.
        let held: u64 = drives(1).map(|it| bytes(0, it)).sum();
        let mut fits = capacity_bytes.is_none_or(|it| bytes_after <= it.max(held));
        // The drives of a single node are its failure domains, so each must hold its own share.
        for drive in drives(1).filter(|_| !has_several_nodes(&self.layouts[1].drives)) {
            let share = bytes(1, drive);
            if let Some(limit) = capacity(drive).filter(|it| share > bytes(0, drive).max(*it)) {
                let usable = u128::from(bytes_after) * u128::from(limit) / u128::from(share);
                (capacity_bytes, fits) = (capacity_bytes.min(Some(usable as u64)), false);
            }
        }
        NodeSpace { node, bytes_before, bytes_after, capacity_bytes, fits }
    }
}

/// Returns a chunk's length before erasure coding. Its record does not say whether it is striped,
/// so a few chunks near that limit are misjudged.
fn stored_len(chunk: &Chunk) -> usize {
    let (all, profile) = (chunk.stored_size as usize, chunk.profile);
    let striped = all * usize::from(profile.data) / profile.shards().max(1);
    match striped.min(chunk.size as usize) >= STRIPE_MIN {
        true => striped,
        false => all / (usize::from(profile.parity) + 1),
    }
}

/// Counts the failure domains with a node that does not respond, or a drive that does not work.
fn failed_domains(layout: &DriveLayout, status: &ClusterStatus, report: &StorageReport) -> u64 {
    let works = |it| matches!(it, DriveCondition::Healthy | DriveCondition::Full);
    let failed = layout.drives.iter().filter(|drive| {
        !responds(status, drive.node) || report.drive(drive).is_some_and(|it| !works(it.condition))
    });
    failed.map(|drive| domain(layout, drive)).collect::<BTreeSet<_>>().len() as u64
}

fn responds(status: &ClusterStatus, node: NodeId) -> bool {
    status.nodes.iter().any(|it| it.row.id == node && it.drives.is_some())
}

/// Returns the tolerances if every drive works. `weakest` is the least redundant stored profile.
fn tolerances(
    layouts: &[DriveLayout; 2],
    weakest: Option<Profile>,
    counts_nodes: bool,
) -> [u64; 3] {
    let survives = |profile: Profile, layout: &DriveLayout| {
        let is_one_domain = counts_nodes && !has_several_nodes(&layout.drives);
        let domains = (0..if is_one_domain { 1 } else { layout.domains() }).cycle();
        let placement: Vec<_> = (0..=u8::MAX).zip(domains).take(profile.shards()).collect();
        tolerance(profile.data.into(), &placement).unwrap_or(0) as u64
    };
    let [before, after] = layouts.each_ref().map(|layout| survives(layout.profile(), layout));
    let before = weakest.map_or(before, |profile| before.min(survives(profile, &layouts[0])));
    // Shards may move before they are re-encoded, but repair keeps a tolerance of one.
    let moved = survives(layouts[0].profile(), &layouts[1]).max(1);
    [before, before.min(after).min(moved), after]
}

/// Returns how many nodes get a vote, and how many of the candidates do not respond.
fn count_voters(inputs: &LayoutInputs, status: &ClusterStatus) -> (usize, usize) {
    let eligible = inputs
        .nodes
        .iter()
        .filter(|node| node.desired_role == DesiredRole::MayVote && !node.is_out);
    let down = eligible.clone().filter(|node| !responds(status, node.id));
    (count_votes(eligible), down.count())
}

fn quorum_tolerance((voters, down): (usize, usize)) -> u64 {
    (voters.saturating_sub(1) / 2).saturating_sub(down) as u64
}
