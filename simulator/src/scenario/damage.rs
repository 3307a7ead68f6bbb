//! Regression scenarios with corrupt shards and absent drives.

use node_base::NodeId;

use super::{fault_free, files_only};
use crate::fault::{Plan, PlannedFault, victim};
use crate::options::{
    DamageLimit, DriveDefect, DriveTrial, Options, Rates, Seed, Tuning, Workload,
};
use crate::run::Run;

/// Found by seed 1.1208: a node held a copy in place of a node that was down. It moved that copy to
/// a drive whose own copy had just been corrupted, instead of rebuilding that one, and both were
/// lost.
pub(super) fn corruption_during_outage() -> Vec<Run> {
    let run = |seed| {
        let base = files_only(Seed(seed), 3, 30_000);
        let options = Options {
            tuning: Tuning { maintenance_seconds: 1, ..base.tuning.clone() },
            // Small files are replicated, so they tolerate one node down and another one corrupt.
            workload: Workload { file_bytes_max: 20_000, ..base.workload.clone() },
            ..base
        };
        let down = PlannedFault::crash(0, NodeId(2), 4_000, 24_000);
        let plan = Plan(vec![down, PlannedFault::rot(1, NodeId(3), 6_000, 20_000)]);
        Run { plan, ..Run::of(options) }
    };
    (1..=3).map(run).collect()
}

/// Found by seeds 10.3 and 10.953: a new upload of a lost file was deduplicated against the lost
/// chunks. Their loss went unnoticed if shard headers were corrupt or the last shards left with a
/// node.
pub(super) fn reupload_after_loss() -> Vec<Run> {
    let run = |seed| {
        let faults = Rates { disk_rot_ms: Some(3_000), ..Rates::default() };
        let base = files_only(Seed(seed), 1, 20_000);
        Run::of(Options { damages: DamageLimit::Beyond, faults, ..base })
    };
    (1..=3).map(run).collect()
}

/// A drive misses a conversion in one run, and tenant purges in the other. They are separate
/// because a conversion would also wipe the tenants' shards.
pub(super) fn late_return() -> Vec<Run> {
    let run = |(encryption, at_ms): (bool, u64)| {
        let base = fault_free(Seed(1), 3, 15_000);
        let options = Options {
            drives: 2,
            // Purges take several rounds, and compaction leaves the open pack alone.
            tuning: Tuning {
                round_ms: 1_000,
                pack_bytes: 16 << 20,
                out_after_ms: 600_000,
                lease_seconds: 5,
                ..base.tuning.clone()
            },
            workload: Workload {
                encryption,
                tenants: !encryption,
                uploaders: 3,
                pause_ms_max: 2_000,
                ..base.workload.clone()
            },
            ..base
        };
        let plan = Plan(vec![PlannedFault::detachment(0, victim(&options).0, at_ms)]);
        Run { plan, ..Run::of(options) }
    };
    [(true, 4_000), (false, 6_000)].into_iter().map(run).collect()
}

pub(super) fn unwritable_drains() -> Vec<Run> {
    let run = |defect| {
        let drive_trial = Some(DriveTrial::Drain(defect));
        Run::of(Options { drives: 2, drive_trial, ..files_only(Seed(1), 3, 5_000) })
    };
    DriveDefect::ALL.map(run).into()
}

pub(super) fn old_metadata() -> Vec<Run> {
    let drive_trial = Some(DriveTrial::OldMetadata);
    let faults = Rates { crash_ms: Some(1_500), ..Rates::default() };
    vec![Run::of(Options { drives: 3, drive_trial, faults, ..files_only(Seed(1), 1, 10_000) })]
}
