//! Regression scenarios: runs with chosen faults, most of which reproduce a bug that a seed once
//! found. Each title names the cluster, the fault and the expected outcome.

mod damage;
pub(crate) mod directed;
mod leases;
mod power;
mod timing;
mod voters;

use crate::options::{DamageLimit, Directed, Members, Options, Rates, Seed, Workload};
use crate::run::{Run, RunResult};

pub(crate) use timing::scans_after_clock_ahead;

pub(crate) struct Scenario {
    pub(crate) name: &'static str,
    pub(crate) title: &'static str,
    /// Several runs, because timing and the effects of a crash are still random.
    runs: fn() -> Vec<Run>,
}

pub(crate) const ALL: &[Scenario] = &[
    Scenario {
        name: "first-power-loss",
        title: "one node loses power soon after its first start: acknowledged writes survive",
        runs: power::loss_after_first_start,
    },
    Scenario {
        name: "rot-beside-a-node-down",
        title: "of three nodes, one is down while another has bit rot: small files survive",
        runs: damage::corruption_during_outage,
    },
    Scenario {
        name: "lost-and-sent-again",
        title: "the only drive has bit rot: uploading a lost file again repairs it",
        runs: damage::reupload_after_loss,
    },
    Scenario {
        name: "a-drive-returns-late",
        title: "a drive of three nodes misses encryption or a tenant purge: it is wiped on return",
        runs: damage::late_return,
    },
    Scenario {
        name: "an-unwritable-drive",
        title: "a drive of three nodes is full, read-only or dead: its drain ends",
        runs: damage::unwritable_drains,
    },
    Scenario {
        name: "an-old-first-directory",
        title: "one node gets an older copy of its metadata: it refuses that, but no power loss",
        runs: damage::old_metadata,
    },
    Scenario {
        name: "leases-of-a-restart",
        title: "one of three nodes crashes repeatedly: unreferenced shards are deleted",
        runs: leases::after_restart,
    },
    Scenario {
        name: "leases-of-a-removed-node",
        title: "one of three nodes is removed while it writes: unreferenced shards are deleted",
        runs: leases::after_removal,
    },
    Scenario {
        name: "the-only-voter-removed",
        title: "the only voter of three nodes is removed: the others continue",
        runs: voters::remove_only_voter,
    },
    Scenario {
        name: "the-only-voter-crashes",
        title: "the only voter of three nodes crashes during its removal: the others continue",
        runs: voters::crash_during_removal,
    },
    Scenario {
        name: "the-first-node-lost-early",
        title: "the bootstrap node is lost just as two others become voters: they continue",
        runs: voters::lose_bootstrap_node,
    },
    Scenario {
        name: "a-node-stands-still",
        title: "one of three nodes is paused for 90 s: it serves no stale reads afterwards",
        runs: timing::long_pause,
    },
    Scenario {
        name: "a-clock-two-hours-ahead",
        title: "one of three clocks is two hours ahead: the other nodes keep the correct time",
        runs: timing::clock_far_ahead,
    },
    Scenario {
        name: "signed-in-ahead-of-time",
        title: "one of three clocks is eight minutes ahead: all nodes accept that node's tokens",
        runs: timing::sign_in_with_clock_ahead,
    },
    Scenario {
        name: "scans-after-a-clock-ahead",
        title: "the only clock is ten minutes ahead and is corrected: no virus scan waits for it",
        runs: || (1..=3).map(Seed).map(scans_after_clock_ahead).collect(),
    },
    Scenario {
        name: "link-marks",
        title: "nodes fail, and a linked folder loses a reader: its link reveals nothing new",
        runs: || directed::with_faults(Directed::LinkMarks),
    },
    Scenario {
        name: "drop-batches",
        title: "nodes fail, and visitors send batches to a drop zone: each file arrives once",
        runs: || directed::with_faults(Directed::DropBatches),
    },
    Scenario {
        name: "kept-back-items",
        title: "nodes fail, and a connector keeps items back: a release lasts until a move",
        runs: || directed::with_faults(Directed::KeptBack),
    },
    Scenario {
        name: "imported-access",
        title: "nodes fail, and an import sets names and access: both end when they should",
        runs: || directed::with_faults(Directed::ImportedAccess),
    },
    Scenario {
        name: "feed-of-all-shares",
        title: "nodes fail, and a reader's groups change: the feed reports a lost share",
        runs: || directed::with_faults(Directed::TenantFeed),
    },
    Scenario {
        name: "two-of-five-cut-off",
        title: "two of five voters are cut off, also with the leader: they serve no stale reads",
        runs: || (1..=3).map(Seed).map(directed::split_reads).collect(),
    },
];

/// Returns options without random faults or membership changes.
pub(crate) fn fault_free(seed: Seed, nodes: u64, length_ms: u64) -> Options {
    let mut drawn = Options::draw_at_newest_level(seed);
    drawn.workload.encryption = false;
    drawn.workload.tenants = false;
    Options {
        nodes,
        drives: 1,
        members: Members::default(),
        length_ms,
        faults: Rates::default(),
        damages: DamageLimit::Tolerated,
        ..drawn
    }
}

/// Like [`fault_free`], but clients only upload, move and delete files and follow the change feed.
/// Scenarios about shards and voters need no other workload.
fn files_only(seed: Seed, nodes: u64, length_ms: u64) -> Options {
    let base = fault_free(seed, nodes, length_ms);
    let workload = Workload {
        users: base.workload.users,
        shares: base.workload.shares,
        uploaders: base.workload.uploaders,
        movers: base.workload.movers,
        deleters: base.workload.deleters,
        feed_followers: 1,
        pause_ms_max: base.workload.pause_ms_max,
        file_bytes_max: base.workload.file_bytes_max,
        ..Workload::default()
    };
    Options { workload, ..base }
}

impl Scenario {
    /// Returns the first run with a violation, or else the last run.
    pub(crate) fn run(&self) -> Option<(Run, RunResult)> {
        let mut last = None;
        for run in (self.runs)() {
            let result = run.run();
            let is_broken = !result.violations.is_empty();
            last = Some((run, result));
            if is_broken {
                break;
            }
        }
        last
    }
}
