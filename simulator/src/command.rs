//! The simulator's command line: its arguments, and the function behind each subcommand.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};

use clap::{Parser, Subcommand};
use node_base::plant::Bug;
use node_base::{Duration, LEVELS, SERVING_LEVEL};
use tracing::Level;

use crate::options::{Options, Seed};
use crate::plant::Injection;
use crate::replay::{Replay, ReplayOutput};
use crate::run::Run;
use crate::scenario::{self, Scenario};
use crate::swarm::{Amount, Swarm};
use crate::{determinism, plant, report};

const LEVEL_RANGE: RangeInclusive<i64> = SERVING_LEVEL as i64..=LEVELS.newest as i64;

/// Runs simulated clusters under injected faults, and checks their guarantees.
#[derive(Parser)]
#[command(version)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Runs many seeds. Each seed determines a cluster, a workload and a fault plan.
    Swarm {
        /// The number of seeds (default: 100).
        #[arg(long, conflicts_with = "minutes", value_parser = clap::value_parser!(u64).range(1..))]
        seeds: Option<u64>,
        /// Runs for this long instead.
        #[arg(long, value_parser = parse_positive)]
        minutes: Option<f64>,
        /// The first seed (default: derived from the current time).
        #[arg(long)]
        from: Option<String>,
        /// The number of parallel runs (default: one per core).
        #[arg(long)]
        jobs: Option<u64>,
        /// Continues after a violation.
        #[arg(long)]
        keep_going: bool,
        /// Skips the seeds of clusters that start with another number of nodes.
        #[arg(long, value_parser = clap::value_parser!(u64).range(1..=7))]
        nodes: Option<u64>,
        /// Skips the seeds of clusters that start at another feature level.
        #[arg(long, value_parser = clap::value_parser!(u32).range(LEVEL_RANGE))]
        level: Option<u32>,
        /// Runs sync seeds, which have real sync clients.
        #[arg(long)]
        sync: bool,
    },
    /// Reruns one seed, and prints its options, fault plan and result.
    Replay {
        /// The seed, as printed by a run.
        seed: String,
        /// Prints every line of the trace.
        #[arg(long)]
        trace: bool,
        /// Prints the faults, and what the users and devices of a sync seed do.
        #[arg(long, conflicts_with = "trace")]
        devices: bool,
        /// Ends the printed trace or the timeline at this virtual second.
        #[arg(long, value_name = "SECONDS", value_parser = parse_positive)]
        until: Option<f64>,
        /// Prints the nodes' logs at this level: error, warn, info or debug.
        #[arg(long, value_name = "LEVEL")]
        log: Option<Level>,
        /// Writes a timeline with a lane for each node and each client.
        #[arg(long, value_name = "FILE")]
        html: Option<PathBuf>,
        /// Injects only the faults with these numbers in the plan.
        #[arg(long, value_delimiter = ',', num_args = 0..=1, value_name = "NUMBERS")]
        faults: Option<Vec<usize>>,
        /// Enables this planted bug, as `plant` does.
        #[arg(long, value_name = "BUG")]
        plant: Option<String>,
        /// As for `plant`.
        #[arg(long, requires = "plant")]
        untailored: bool,
    },
    /// Finds the fewest faults and user actions that still violate a guarantee.
    Shrink {
        /// The seed, as printed by a run.
        seed: String,
    },
    /// Runs regression scenarios, which have fixed fault plans.
    Scenario {
        #[arg(conflicts_with_all = ["list", "all"])]
        names: Vec<String>,
        #[arg(long)]
        list: bool,
        /// Runs all scenarios.
        #[arg(long)]
        all: bool,
        /// Prints every line of the trace.
        #[arg(long, conflicts_with_all = ["list", "all"])]
        trace: bool,
        /// Writes a timeline with a lane for each node and each client.
        #[arg(long, value_name = "FILE", conflicts_with_all = ["list", "all"])]
        html: Option<PathBuf>,
    },
    /// Prints the hash of a seed's trace.
    Determinism {
        seed: String,
        /// The number of consecutive seeds.
        #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
        seeds: u64,
        /// Also runs each seed in a second process and beside another seed, and compares the
        /// traces.
        #[arg(long)]
        twice: bool,
    },
    /// Enables a deliberate bug in the product, and verifies that the checks find it.
    Plant {
        #[arg(conflicts_with_all = ["list", "all"])]
        bug: Option<String>,
        #[arg(long)]
        list: bool,
        /// Tests every bug.
        #[arg(long)]
        all: bool,
        /// The first seed.
        #[arg(long, default_value = "1")]
        from: String,
        /// The number of searches for each bug, each from a different first seed.
        #[arg(long, default_value_t = 1)]
        hunts: u64,
        /// Uses the options that each seed draws, instead of those that favour the bug.
        #[arg(long)]
        untailored: bool,
    },
}

pub(crate) enum Failure {
    Violation(String),
    Usage(String),
}

fn parse_positive(text: &str) -> Result<f64, String> {
    match text.parse::<f64>() {
        Ok(number) if number > 0.0 && number.is_finite() => Ok(number),
        _ => Err("expected a number above 0".to_owned()),
    }
}

fn seed(text: &str) -> Result<Seed, Failure> {
    text.parse().map_err(|error: crate::options::SeedError| Failure::Usage(error.to_string()))
}

impl Command {
    pub(crate) fn run(self) -> Result<(), Failure> {
        match self {
            Self::Swarm { seeds, minutes, from, jobs, keep_going, nodes, level, sync } => {
                let from = from.as_deref().map(seed).transpose()?.unwrap_or_else(seed_from_clock);
                let from = if sync { from.to_sync() } else { from };
                if from.is_sync() && (level.is_some() || !matches!(nodes, None | Some(1 | 3))) {
                    let text = "sync seeds have 1 or 3 nodes, and take no --level";
                    return Err(Failure::Usage(text.to_owned()));
                }
                let amount = match (seeds, minutes) {
                    (_, Some(minutes)) => Amount::Minutes(minutes),
                    (seeds, None) => Amount::Seeds(seeds.unwrap_or(100)),
                };
                let jobs = jobs.unwrap_or_else(cores).max(1);
                swarm(Swarm { from: from.0, amount, jobs, keep_going, nodes, level })
            }
            Self::Replay {
                seed: text,
                trace,
                devices,
                until,
                log,
                html,
                faults,
                plant,
                untailored,
            } => {
                let until = until.map(Duration::try_from_secs_f64).transpose();
                let until = until.map_err(|error| Failure::Usage(error.to_string()))?;
                let only = faults.map(|numbers| numbers.into_iter().collect());
                let bug = plant.as_deref().map(bug).transpose()?;
                let bug = bug.map(|bug| Injection { bug, is_untailored: untailored });
                let trace = trace || until.is_some() && html.is_none();
                let replay = Replay { trace, devices, until, only, log, bug, html: html.is_some() };
                replay_seed(seed(&text)?, &replay, html)
            }
            Self::Shrink { seed: text } => shrink(seed(&text)?),
            Self::Scenario { all: true, .. } => run_scenarios(&Vec::from_iter(scenario::ALL)),
            Self::Scenario { names, trace, html, .. } => {
                let replay = Replay { trace, html: html.is_some(), ..Replay::default() };
                run_named_scenarios(&names, &replay, html)
            }
            Self::Determinism { seed: text, seeds, twice } => {
                check_determinism(seed(&text)?, seeds, twice)
            }
            Self::Plant { bug, list, all, from, hunts, untailored } => {
                let from = seed(&from)?;
                plant_bugs(bug.as_deref(), list, all, from, hunts, untailored)
            }
        }
    }
}

fn swarm(swarm: Swarm) -> Result<(), Failure> {
    outln!("seeds from {} on, {} at once", Seed(swarm.from), swarm.jobs);
    let tally = swarm.run();
    let Some((seed, result)) = tally.violated.iter().next() else { return Ok(()) };
    let run = Run::of(Options::draw(Seed(*seed)));
    let mut text = report::long(&run, result, &format!("simulator replay {}", Seed(*seed)));
    for (seed, result) in &tally.violated {
        let Some(first) = result.violations.first() else { continue };
        let what = first.what.lines().next().unwrap_or_default();
        text.push_str(&format!("\nfailed {}: {}: {what}", Seed(*seed), first.guarantee));
    }
    Err(Failure::Violation(text))
}

fn replay_seed(seed: Seed, replay: &Replay, html: Option<PathBuf>) -> Result<(), Failure> {
    let planned = replay.planned(seed).plan.0.len();
    if let Some(number) = replay.only.iter().flatten().find(|number| **number >= planned) {
        let text = format!("seed {seed} has no fault {number}: it has {planned}, numbered from 0");
        return Err(Failure::Usage(text));
    }
    let output = replay.run(seed);
    outln!("{}", output.text(replay));
    let written = write_page(html, &output);
    if output.result.violations.is_empty() {
        return written;
    }
    let mut text = report::long(&output.run, &output.result, &replay_command(seed, replay));
    if let Err(Failure::Usage(why)) = written {
        text.push_str(&format!("\nerror: {why}"));
    }
    Err(Failure::Violation(text))
}

fn replay_command(seed: Seed, replay: &Replay) -> String {
    let mut text = format!("simulator replay {seed}");
    if let Some(only) = &replay.only {
        let only: Vec<String> = only.iter().map(ToString::to_string).collect();
        text.push_str(&format!(" --faults {}", only.join(",")));
    }
    if let Some(Injection { bug, is_untailored }) = replay.bug {
        text.push_str(&format!(" --plant {}", plant::name(bug).0));
        text.extend(is_untailored.then_some(" --untailored"));
    }
    text
}

fn bug(bug_name: &str) -> Result<Bug, Failure> {
    plant::find(bug_name).ok_or_else(|| {
        Failure::Usage(format!("there is no bug '{bug_name}'; see simulator plant --list"))
    })
}

fn write_page(html: Option<PathBuf>, output: &ReplayOutput) -> Result<(), Failure> {
    match (html, &output.page) {
        (Some(path), Some(page)) => write(&path, page).map(|()| outln!("wrote {}", path.display())),
        _ => Ok(()),
    }
}

#[expect(clippy::disallowed_methods, reason = "the timeline is a real file")]
fn write(path: &std::path::Path, page: &str) -> Result<(), Failure> {
    std::fs::write(path, page)
        .map_err(|error| Failure::Usage(format!("writing {}: {error}", path.display())))
}

fn shrink(seed: Seed) -> Result<(), Failure> {
    match crate::replay::shrink(seed) {
        None => {
            outln!("seed {seed} violates no guarantee");
            Ok(())
        }
        Some((run, result)) => {
            outln!("{}", report::describe_run(&run));
            let only = run.plan.0.iter().map(|planned| planned.number).collect();
            let command = replay_command(seed, &Replay { only: Some(only), ..Replay::default() });
            Err(Failure::Violation(report::long(&run, &result, &command)))
        }
    }
}

fn find_scenario(name: &str) -> Result<&'static Scenario, Failure> {
    scenario::ALL.iter().find(|scenario| scenario.name == name).ok_or_else(|| {
        Failure::Usage(format!("there is no scenario '{name}'; see simulator scenario --list"))
    })
}

/// Lists the scenarios if there is no name.
fn run_named_scenarios(
    names: &[String],
    replay: &Replay,
    html: Option<PathBuf>,
) -> Result<(), Failure> {
    let scenarios = names.iter().map(|name| find_scenario(name)).collect::<Result<Vec<_>, _>>()?;
    match scenarios.as_slice() {
        [] => {
            for scenario in scenario::ALL {
                outln!("{:<40} {}", scenario.name, scenario.title);
            }
            Ok(())
        }
        [scenario] => run_scenario(scenario, replay, html),
        _ if replay.trace || replay.html => {
            Err(Failure::Usage("--trace and --html take only one scenario".to_owned()))
        }
        several => run_scenarios(several),
    }
}

/// Runs the scenarios on all cores, and returns a failure if there is one.
#[expect(clippy::disallowed_methods, reason = "each scenario stays on one thread")]
fn run_scenarios(scenarios: &[&Scenario]) -> Result<(), Failure> {
    let next = AtomicUsize::new(0);
    let work = || {
        while let Some(scenario) = scenarios.get(next.fetch_add(1, Ordering::Relaxed)) {
            if let Some((run, result)) = scenario.run()
                && !result.violations.is_empty()
            {
                let command = format!("simulator scenario {}", scenario.name);
                return Err(Failure::Violation(report::long(&run, &result, &command)));
            }
            outln!("{}: passed", scenario.name);
        }
        Ok(())
    };
    std::thread::scope(|threads| {
        let workers: Vec<_> = (0..cores()).map(|_| threads.spawn(work)).collect();
        workers.into_iter().try_for_each(|worker| worker.join().expect("a scenario does not panic"))
    })
}

fn run_scenario(
    scenario: &Scenario,
    replay: &Replay,
    html: Option<PathBuf>,
) -> Result<(), Failure> {
    outln!("{}", scenario.title);
    let Some((run, result)) = scenario.run() else { return Ok(()) };
    if replay.trace || replay.html {
        let output = replay.show(run.clone());
        outln!("{}", output.text(replay));
        write_page(html, &output)?;
    }
    if result.violations.is_empty() {
        outln!("passed");
        return Ok(());
    }
    let command = format!("simulator scenario {}", scenario.name);
    Err(Failure::Violation(report::long(&run, &result, &command)))
}

fn check_determinism(from: Seed, seeds: u64, twice: bool) -> Result<(), Failure> {
    for number in 0..seeds {
        let seed = Seed(from.0.wrapping_add(number));
        let result = if twice { determinism::run_twice(seed) } else { Ok(determinism::run(seed)) };
        outln!("{}", result.map_err(|error| Failure::Violation(format!("error: {error}")))?);
    }
    Ok(())
}

fn plant_bugs(
    bug_name: Option<&str>,
    list: bool,
    all: bool,
    from: Seed,
    hunts: u64,
    is_untailored: bool,
) -> Result<(), Failure> {
    let bugs: Vec<Bug> = match bug_name {
        _ if all => Bug::ALL.to_vec(),
        Some(bug_name) => vec![bug(bug_name)?],
        None if !list => {
            return Err(Failure::Usage("name a bug, or --all; see --list".to_owned()));
        }
        None => Vec::new(),
    };
    if list {
        for bug in Bug::ALL {
            let (name, what) = plant::name(bug);
            outln!("{name:<26} {what}");
        }
    }
    let bugs: Vec<_> = bugs.into_iter().map(|bug| Injection { bug, is_untailored }).collect();
    let missed = search_all(&bugs, from, hunts);
    if missed.is_empty() {
        return Ok(());
    }
    let (missed, most) = (missed.join(", "), plant::SEEDS_MAX);
    Err(Failure::Violation(format!("not found within {most} seeds: {missed}")))
}

/// Searches for the bugs on all cores, and returns the names of those that were not found.
#[expect(clippy::disallowed_methods, reason = "the searches share no state")]
fn search_all(bugs: &[Injection], from: Seed, hunts: u64) -> Vec<&'static str> {
    let next = AtomicUsize::new(0);
    let missed: Mutex<Vec<&str>> = Mutex::default();
    let hunt = || {
        while let Some(bug) = bugs.get(next.fetch_add(1, Ordering::Relaxed)) {
            let (name, _) = plant::name(bug.bug);
            match search_repeatedly(*bug, from, hunts) {
                Some(summary) => outln!("{name:<26} {summary}"),
                None => missed.lock().unwrap_or_else(PoisonError::into_inner).push(name),
            }
        }
    };
    std::thread::scope(|threads| {
        for _ in 0..cores() {
            threads.spawn(hunt);
        }
    });
    missed.into_inner().unwrap_or_else(PoisonError::into_inner)
}

/// Describes the median number of seeds that a search needs, and the first search's violation.
fn search_repeatedly(bug: Injection, from: Seed, hunts: u64) -> Option<String> {
    let mut seed_counts = Vec::new();
    let mut first = None;
    for hunt in 0..hunts.max(1) {
        let start = from.0.wrapping_add(hunt * plant::SEEDS_MAX);
        let (seeds, run, result) = plant::search(bug, start)?;
        seed_counts.push(seeds);
        first.get_or_insert((run.options.seed(), result));
    }
    seed_counts.sort_unstable();
    let median = seed_counts[seed_counts.len() / 2];
    let (seed, result) = first?;
    let violation = result.violations.first()?;
    let what = violation.what.lines().next().unwrap_or_default();
    let guarantee = violation.guarantee;
    let command = replay_command(seed, &Replay { bug: Some(bug), ..Replay::default() });
    Some(format!("found after {median} seeds ({command}: {guarantee}: {what})"))
}

fn cores() -> u64 {
    std::thread::available_parallelism().map_or(1, |cores| cores.get() as u64)
}

#[expect(clippy::disallowed_methods, reason = "a new seed must differ between calls")]
fn seed_from_clock() -> Seed {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    Seed(now.map_or(1, |now| now.as_millis() as u64 & u64::from(u32::MAX)))
}
