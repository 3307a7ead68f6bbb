//! One simulated run: starts a cluster, runs clients while injecting faults, heals the faults, and
//! checks the result.
//!
//! In the *safety* phase, faults are active: no acknowledged write may be lost, and no response may
//! be wrong. In the *liveness* phase, all pending work must finish in bounded time.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::OnceLock;

use node_base::plant::{self, Bug};
use node_base::{Duration, NodeId};
use simulator_world::{Sim, Simulation, Trace};
use tracing::Level;

use crate::check::{self, CheckResults, RaftChecker, Violation};
use crate::cluster::Cluster;
use crate::fault::Plan;
use crate::history::{History, UpgradeProgress};
use crate::log;
use crate::options::Options;
use crate::{sync, workload};

/// The time for all nodes to start, both initially and after the faults.
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// The time for clients to finish their operations.
const FINISH_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const RAFT_CHECK_INTERVAL: Duration = Duration::from_millis(100);
const METADATA_CHECK_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Run {
    pub(crate) options: Options,
    pub(crate) plan: Plan,
    pub(crate) bug: Option<Bug>,
    /// How many of the latest trace lines are kept.
    pub(crate) trace_kept: usize,
    /// The level at which the nodes' logs are copied into the trace.
    pub(crate) log: Option<Level>,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct RunResult {
    pub(crate) violations: Vec<Violation>,
    /// The number of shares whose linearizability could not be decided.
    pub(crate) undecided: u64,
    pub(crate) upgrade: UpgradeProgress,
    /// Virtual time.
    pub(crate) took: Duration,
    pub(crate) events: u64,
    /// The hash of the entire trace.
    pub(crate) hash: String,
    pub(crate) lines: Vec<String>,
}

impl Run {
    pub(crate) fn of(options: Options) -> Self {
        Self { plan: Plan::draw(&options), options, bug: None, trace_kept: 0, log: None }
    }

    /// A panic in the simulation becomes a violation.
    pub(crate) fn run(&self) -> RunResult {
        let handle: OnceLock<Sim> = OnceLock::new();
        let world = simulator_world::Options {
            limit: DURATION_MAX,
            events_max: EVENTS_MAX,
            trace_kept: self.trace_kept,
            ..simulator_world::Options::default()
        };
        let ran = catch_unwind(AssertUnwindSafe(|| {
            Simulation::new(self.options.seed, world).run(async |sim| {
                // This is the only write to the cell.
                let _ = handle.set(sim.clone());
                plant::plant(self.bug);
                let _log_guard = self.log.map(|level| log::capture(&sim, level));
                let checked = Box::pin(self.run_and_check(&sim)).await;
                (checked, sim.elapsed(), sim.trace())
            })
        }));
        match ran {
            Ok((checked, took, trace)) => RunResult::of(checked, took, &trace),
            Err(panic) => {
                let checked = CheckResults::from_violation(panicked(panic.as_ref()));
                match handle.get() {
                    Some(sim) => RunResult::of(checked, Duration::ZERO, &sim.trace()),
                    None => RunResult {
                        violations: checked.violations,
                        undecided: 0,
                        upgrade: checked.upgrade,
                        took: Duration::ZERO,
                        events: 0,
                        hash: String::new(),
                        lines: Vec::new(),
                    },
                }
            }
        }
    }

    async fn run_and_check(&self, sim: &Sim) -> CheckResults {
        let cluster = Cluster::new(sim, &self.options);
        cluster.start_all();
        if let Err(violation) = wait_until_up(&cluster, "at the beginning").await {
            return CheckResults::from_violation(violation);
        }
        if let Some(options) = self.options.sync {
            let mut violations = Box::pin(sync::run(&cluster, self, options)).await;
            violations.extend(unexpected_exits(&cluster));
            return CheckResults { violations, ..CheckResults::default() };
        }
        cluster.note(format_args!("phase safety"));
        let history = tokio::select! {
            biased;
            history = Box::pin(self.run_phases(&cluster)) => history,
            violation = Box::pin(watch_raft(&cluster)) => Err(violation),
            violation = Box::pin(check::watch_redundancy(&cluster, self)) => Err(violation),
        };
        let history = match history {
            Ok(history) => history,
            Err(violation) => return CheckResults::from_violation(violation),
        };
        cluster.note(format_args!("phase checks"));
        let checked = check::after(&cluster, &history, &self.options, &self.plan);
        let mut checked = Box::pin(checked).await;
        if checked.violations.is_empty() {
            checked.violations.extend(Box::pin(check::try_drives(&cluster, &self.options)).await);
        }
        if checked.violations.is_empty() {
            checked
                .violations
                .extend(Box::pin(check::check_verdict(&cluster, &self.options)).await);
        }
        checked.violations.splice(0..0, unexpected_exits(&cluster));
        checked
    }

    /// Runs the safety and liveness phases, until all clients have stopped.
    async fn run_phases(&self, cluster: &Cluster) -> Result<History, Violation> {
        let running = workload::start(cluster, &self.options);
        let faults = async {
            self.plan.execute(cluster, |_, _| {}).await;
            std::future::pending::<()>().await;
        };
        // The phase has a fixed length, even if some faults have not ended.
        let _ = within(cluster, self.options.length(), Box::pin(faults)).await;
        cluster.note(format_args!("phase liveness"));
        self.plan.heal(cluster);
        let mut absent = Plan::nodes_to_keep_down(&self.options);
        if !cluster.can_lose_a_voter() || !cluster.has_quorum_without(&absent) {
            absent.clear();
        }
        for &node in &absent {
            cluster.note(format_args!("absent {node}"));
            cluster.keep_down(node);
            cluster.crash(node);
        }
        wait_until_up_except(cluster, &absent, "after all else was healed").await?;
        let stopped = within(cluster, FINISH_TIMEOUT, Box::pin(running.stop())).await;
        let history = stopped.ok_or_else(|| stuck("clients have not finished", FINISH_TIMEOUT))?;
        for node in absent {
            cluster.allow_restart(node);
        }
        wait_until_up(cluster, "after all was healed").await?;
        Ok(history)
    }
}

/// In virtual time. A longer run fails as stuck.
const DURATION_MAX: Duration = Duration::from_secs(3_600);
/// A run with more events fails as a livelock.
const EVENTS_MAX: u64 = 20_000_000;

impl RunResult {
    fn of(checked: CheckResults, took: Duration, trace: &Trace) -> Self {
        let CheckResults { violations, undecided, upgrade } = checked;
        let (events, hash, lines) = (trace.count(), trace.hash(), trace.lines());
        Self { violations, undecided, upgrade, took, events, hash, lines }
    }
}

/// Checks Raft's invariants periodically and whenever a vote or role changes, until one fails.
async fn watch_raft(cluster: &Cluster) -> Violation {
    let mut watch = RaftChecker::default();
    let mut metadata_due = Duration::ZERO;
    loop {
        let changed = cluster.raft_changed();
        let with_metadata = cluster.now() >= metadata_due;
        if with_metadata {
            metadata_due = cluster.now() + METADATA_CHECK_INTERVAL;
        }
        let result = Box::pin(check::during(cluster, &mut watch, with_metadata)).await;
        if let Some(first) = result.into_iter().next() {
            return first;
        }
        let _ = within(cluster, RAFT_CHECK_INTERVAL, changed).await;
    }
}

pub(crate) async fn within<T>(
    cluster: &Cluster,
    limit: Duration,
    future: impl Future<Output = T>,
) -> Option<T> {
    tokio::select! {
        biased;
        output = future => Some(output),
        () = cluster.sleep(limit) => None,
    }
}

pub(crate) async fn wait_until_up(cluster: &Cluster, when: &str) -> Result<(), Violation> {
    wait_until_up_except(cluster, &[], when).await
}

async fn wait_until_up_except(
    cluster: &Cluster,
    absent: &[NodeId],
    when: &str,
) -> Result<(), Violation> {
    let is_ready = |node: NodeId| absent.contains(&node) || cluster.is_up(node);
    let since = cluster.now();
    let up = async {
        while !cluster.nodes().into_iter().all(is_ready) {
            cluster.sleep(POLL_INTERVAL).await;
        }
    };
    if within(cluster, START_TIMEOUT, up).await.is_some() {
        return Ok(());
    }
    let down = cluster.nodes().into_iter().filter(|node| !is_ready(*node));
    let down: Vec<String> = down.map(|node| node.to_string()).collect();
    let failure = cluster.failures().pop().filter(|failure| failure.at >= since);
    let why = match (failure, cluster.raft_status()) {
        (Some(failure), _) => failure.what,
        (None, Some(status)) => format!("in term {} the voters are {}", status.term, status.voters),
        (None, None) => "they wait for each other".to_owned(),
    };
    Err(stuck(&format!("nodes {} are not up {when} ({why})", down.join(", ")), START_TIMEOUT))
}

fn unexpected_exits(cluster: &Cluster) -> Vec<Violation> {
    let failures = cluster.failures().into_iter().filter(|failure| !failure.is_expected);
    let violation = |failure: crate::cluster::Failure| Violation {
        guarantee: "a node runs as long as its drives work",
        stated_in: "STYLE.md, Failure: an assertion is for our own mistakes",
        what: format!(
            "node {} at {:.3} s: {}",
            failure.node,
            failure.at.as_secs_f64(),
            failure.what
        ),
        trace_keys: vec![format!("failed {}", failure.node)],
    };
    failures.map(violation).collect()
}

fn stuck(what: &str, within: Duration) -> Violation {
    Violation {
        guarantee: "liveness",
        stated_in: "ARCHITECTURE.md, Simulation",
        what: format!("{what} within {} s", within.as_secs()),
        trace_keys: vec!["phase".to_owned(), "failed".to_owned()],
    }
}

fn panicked(panic: &(dyn Any + Send)) -> Violation {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message");
    Violation {
        guarantee: "no input makes a node panic",
        stated_in: "STYLE.md, Failure: an assertion is for our own mistakes",
        what: format!("a panic: {text}"),
        trace_keys: Vec::new(),
    }
}
