//! The commands, as people write them.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};

use clap::{Parser, Subcommand};
use node_base::plant::Bug;
use node_base::{Duration, LEVELS};
use tracing::Level;

use crate::options::{Options, Seed};
use crate::plant::Injection;
use crate::replay::{Replay, Seen};
use crate::run::Run;
use crate::scenario::{self, Story};
use crate::swarm::{Amount, Swarm};
use crate::{determinism, plant, report};

const LEVEL_RANGE: RangeInclusive<i64> = LEVELS.oldest as i64..=LEVELS.newest as i64;

/// Runs clusters in a pretend world, and breaks them.
#[derive(Parser)]
#[command(version)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Runs many seeds, each another cluster with other faults.
    Swarm {
        /// How many.
        #[arg(long, conflicts_with = "minutes", value_parser = clap::value_parser!(u64).range(1..))]
        seeds: Option<u64>,
        /// For how long, instead.
        #[arg(long, value_parser = positive)]
        minutes: Option<f64>,
        /// The first seed; a fresh one by default.
        #[arg(long)]
        from: Option<String>,
        /// How many at once; as many as there are cores by default.
        #[arg(long)]
        jobs: Option<u64>,
        /// Goes on after a violation.
        #[arg(long)]
        keep_going: bool,
        /// Passes by the seeds of clusters that begin with another number of nodes.
        #[arg(long, value_parser = clap::value_parser!(u64).range(1..=7))]
        nodes: Option<u64>,
        /// Skips the seeds of clusters that start at another feature level.
        #[arg(long, value_parser = clap::value_parser!(u32).range(LEVEL_RANGE))]
        level: Option<u32>,
        /// Runs sync seeds, which have real sync clients.
        #[arg(long)]
        sync: bool,
    },
    /// Runs one seed again, and shows what there is to see.
    Replay {
        /// As a run prints it.
        seed: String,
        /// Prints every line of the trace.
        #[arg(long)]
        trace: bool,
        /// Prints the faults, and what the users and devices of a sync seed do.
        #[arg(long, conflicts_with = "trace")]
        devices: bool,
        /// Prints the trace up to this virtual second; a page ends there, too.
        #[arg(long, value_name = "SECONDS", value_parser = positive)]
        until: Option<f64>,
        /// Prints what nodes log, down to this level: error, warn, info, debug.
        #[arg(long, value_name = "LEVEL")]
        log: Option<Level>,
        /// Writes a page with a lane for each node and each client.
        #[arg(long, value_name = "FILE")]
        html: Option<PathBuf>,
        /// Has only these faults of the plan happen, by number: so a failure is shrunk.
        #[arg(long, value_delimiter = ',', num_args = 0..=1, value_name = "NUMBERS")]
        faults: Option<Vec<usize>>,
        /// Runs it with this bug in it, as `plant` did.
        #[arg(long, value_name = "BUG")]
        plant: Option<String>,
        /// As for `plant`.
        #[arg(long, requires = "plant")]
        untailored: bool,
    },
    /// Finds the fewest faults and user actions that still violate a guarantee.
    Shrink {
        /// As a run prints it.
        seed: String,
    },
    /// Tells a story: a cluster, a fault, an outcome.
    Scenario {
        #[arg(conflicts_with_all = ["list", "all"])]
        name: Option<String>,
        #[arg(long)]
        list: bool,
        /// All of them, one after the other.
        #[arg(long)]
        all: bool,
        /// Prints every line of the trace.
        #[arg(long, conflicts_with_all = ["list", "all"])]
        trace: bool,
        /// Writes a page with a lane for each node and each client.
        #[arg(long, value_name = "FILE", conflicts_with_all = ["list", "all"])]
        html: Option<PathBuf>,
    },
    /// Tells what a seed's trace comes to; with --twice, whether it is the same in another process
    /// and beside others.
    Determinism {
        seed: String,
        /// How many seeds, from this one on.
        #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
        seeds: u64,
        /// Runs each in a second process too, and twice at the same time, and compares the traces.
        #[arg(long)]
        twice: bool,
    },
    /// Plants a bug and looks whether it is found.
    Plant {
        #[arg(conflicts_with_all = ["list", "all"])]
        bug: Option<String>,
        #[arg(long)]
        list: bool,
        /// All of them, one after the other.
        #[arg(long)]
        all: bool,
        /// The first seed.
        #[arg(long, default_value = "1")]
        from: String,
        /// How many times each is hunted, from other seeds on.
        #[arg(long, default_value_t = 1)]
        hunts: u64,
        /// Uses the options that each seed draws, instead of those that favour the bug.
        #[arg(long)]
        untailored: bool,
    },
}

/// Why a command does not end well.
pub(crate) enum Failure {
    /// What it checks does not hold.
    Broken(String),
    /// It was called wrongly.
    Called(String),
}

/// A length of time that there is.
fn positive(text: &str) -> Result<f64, String> {
    match text.parse::<f64>() {
        Ok(number) if number > 0.0 && number.is_finite() => Ok(number),
        _ => Err("a number above 0 is needed".to_owned()),
    }
}

fn seed(text: &str) -> Result<Seed, Failure> {
    text.parse().map_err(|error: crate::options::SeedError| Failure::Called(error.to_string()))
}

impl Command {
    pub(crate) fn run(self) -> Result<(), Failure> {
        match self {
            Self::Swarm { seeds, minutes, from, jobs, keep_going, nodes, level, sync } => {
                let from = from.as_deref().map(seed).transpose()?.unwrap_or_else(fresh);
                let from = if sync { from.to_sync() } else { from };
                if from.is_sync() && (level.is_some() || !matches!(nodes, None | Some(1 | 3))) {
                    let text = "sync seeds have 1 or 3 nodes, and take no --level";
                    return Err(Failure::Called(text.to_owned()));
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
                let until = until.map_err(|error| Failure::Called(error.to_string()))?;
                let only = faults.map(|numbers| numbers.into_iter().collect());
                let bug = plant.as_deref().map(bug).transpose()?;
                let bug = bug.map(|bug| Injection { bug, is_untailored: untailored });
                let trace = trace || until.is_some() && html.is_none();
                let replay = Replay { trace, devices, until, only, log, bug, html: html.is_some() };
                replay_seed(seed(&text)?, &replay, html)
            }
            Self::Shrink { seed: text } => shrink(seed(&text)?),
            Self::Scenario { all: true, .. } => run_all_scenarios(),
            Self::Scenario { name, list, trace, html, .. } => {
                let replay = Replay { trace, html: html.is_some(), ..Replay::default() };
                tell(name.as_deref(), list, &replay, html)
            }
            Self::Determinism { seed: text, seeds, twice } => same(seed(&text)?, seeds, twice),
            Self::Plant { bug, list, all, from, hunts, untailored } => {
                let from = seed(&from)?;
                plant_bugs(bug.as_deref(), list, all, from, hunts, untailored)
            }
        }
    }
}

fn swarm(swarm: Swarm) -> Result<(), Failure> {
    say!("seeds from {} on, {} at once", Seed(swarm.from), swarm.jobs);
    let tally = swarm.run();
    let Some((seed, found)) = tally.violated.iter().next() else { return Ok(()) };
    let run = Run::of(Options::draw(Seed(*seed)));
    let mut text = report::long(&run, found, &format!("simulator replay {}", Seed(*seed)));
    for (seed, found) in &tally.violated {
        let Some(first) = found.violations.first() else { continue };
        let what = first.what.lines().next().unwrap_or_default();
        text.push_str(&format!("\nfailed {}: {}: {what}", Seed(*seed), first.promise));
    }
    Err(Failure::Broken(text))
}

fn replay_seed(seed: Seed, replay: &Replay, html: Option<PathBuf>) -> Result<(), Failure> {
    let planned = replay.planned(seed).plan.0.len();
    if let Some(number) = replay.only.iter().flatten().find(|number| **number >= planned) {
        let text = format!("seed {seed} has no fault {number}, but {planned} faults from 0 on");
        return Err(Failure::Called(text));
    }
    let seen = replay.run(seed);
    say!("{}", seen.text(replay));
    let written = write_page(html, &seen);
    if seen.found.violations.is_empty() {
        return written;
    }
    let mut text = report::long(&seen.run, &seen.found, &again(seed, replay));
    if let Err(Failure::Called(why)) = written {
        text.push_str(&format!("\nerror: {why}"));
    }
    Err(Failure::Broken(text))
}

/// The command that shows the same run.
fn again(seed: Seed, replay: &Replay) -> String {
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

fn bug(called: &str) -> Result<Bug, Failure> {
    plant::find(called).ok_or_else(|| {
        Failure::Called(format!("there is no bug '{called}'; see simulator plant --list"))
    })
}

fn write_page(html: Option<PathBuf>, seen: &Seen) -> Result<(), Failure> {
    match (html, &seen.page) {
        (Some(path), Some(page)) => write(&path, page).map(|()| say!("look: {}", path.display())),
        _ => Ok(()),
    }
}

#[expect(clippy::disallowed_methods, reason = "a page is for a browser of this machine")]
fn write(path: &std::path::Path, page: &str) -> Result<(), Failure> {
    std::fs::write(path, page)
        .map_err(|error| Failure::Called(format!("writing {}: {error}", path.display())))
}

fn shrink(seed: Seed) -> Result<(), Failure> {
    match crate::replay::shrink(seed) {
        None => {
            say!("seed {seed} violates no guarantee");
            Ok(())
        }
        Some((run, found)) => {
            say!("{}", report::head(&run));
            let only = run.plan.0.iter().map(|planned| planned.number).collect();
            let again = again(seed, &Replay { only: Some(only), ..Replay::default() });
            Err(Failure::Broken(report::long(&run, &found, &again)))
        }
    }
}

fn tell(
    name: Option<&str>,
    list: bool,
    replay: &Replay,
    html: Option<PathBuf>,
) -> Result<(), Failure> {
    if list || name.is_none() {
        for story in scenario::ALL {
            say!("{:<40} {}", story.name, story.title);
        }
        return Ok(());
    }
    let name = name.unwrap_or_default();
    let story = scenario::ALL.iter().find(|story| story.name == name);
    let story = story.ok_or_else(|| {
        Failure::Called(format!("there is no scenario '{name}'; see simulator scenario --list"))
    })?;
    tell_one(story, replay, html)
}

/// Runs the scenarios on all cores, and returns a failure if there is one.
#[expect(clippy::disallowed_methods, reason = "each scenario stays on one thread")]
fn run_all_scenarios() -> Result<(), Failure> {
    let next = AtomicUsize::new(0);
    let work = || {
        while let Some(story) = scenario::ALL.get(next.fetch_add(1, Ordering::Relaxed)) {
            if let Some((run, found)) = story.run()
                && !found.violations.is_empty()
            {
                let again = format!("simulator scenario {}", story.name);
                return Err(Failure::Broken(report::long(&run, &found, &again)));
            }
            say!("{}: passed", story.name);
        }
        Ok(())
    };
    std::thread::scope(|threads| {
        let workers: Vec<_> = (0..cores()).map(|_| threads.spawn(work)).collect();
        workers.into_iter().try_for_each(|worker| worker.join().expect("a scenario does not panic"))
    })
}

fn tell_one(story: &Story, replay: &Replay, html: Option<PathBuf>) -> Result<(), Failure> {
    say!("{}", story.title);
    let Some((run, found)) = story.run() else { return Ok(()) };
    if replay.trace || replay.html {
        let seen = replay.show(run.clone());
        say!("{}", seen.text(replay));
        write_page(html, &seen)?;
    }
    if found.violations.is_empty() {
        say!("it ends so");
        return Ok(());
    }
    let again = format!("simulator scenario {}", story.name);
    Err(Failure::Broken(report::long(&run, &found, &again)))
}

fn same(from: Seed, seeds: u64, twice: bool) -> Result<(), Failure> {
    for number in 0..seeds {
        let seed = Seed(from.0.wrapping_add(number));
        let found = if twice { determinism::run_twice(seed) } else { Ok(determinism::run(seed)) };
        say!("{}", found.map_err(|error| Failure::Broken(format!("error: {error}")))?);
    }
    Ok(())
}

fn plant_bugs(
    called: Option<&str>,
    list: bool,
    all: bool,
    from: Seed,
    hunts: u64,
    is_untailored: bool,
) -> Result<(), Failure> {
    let bugs: Vec<Bug> = match called {
        _ if all => Bug::ALL.to_vec(),
        Some(called) => vec![bug(called)?],
        None if !list => {
            return Err(Failure::Called("name a bug, or --all; see --list".to_owned()));
        }
        None => Vec::new(),
    };
    if list {
        for bug in Bug::ALL {
            let (name, what) = plant::name(bug);
            say!("{name:<26} {what}");
        }
    }
    let bugs: Vec<_> = bugs.into_iter().map(|bug| Injection { bug, is_untailored }).collect();
    let missed = hunt_all(&bugs, from, hunts);
    if missed.is_empty() {
        return Ok(());
    }
    let (missed, most) = (missed.join(", "), plant::SEEDS_MAX);
    Err(Failure::Broken(format!("not found within {most} seeds: {missed}")))
}

/// Hunts bugs, as many at once as there are cores, and tells of each; answers those that were not
/// found.
#[expect(clippy::disallowed_methods, reason = "hunts share nothing, so they get threads")]
fn hunt_all(bugs: &[Injection], from: Seed, hunts: u64) -> Vec<&'static str> {
    let next = AtomicUsize::new(0);
    let missed: Mutex<Vec<&str>> = Mutex::default();
    let hunt = || {
        while let Some(bug) = bugs.get(next.fetch_add(1, Ordering::Relaxed)) {
            let (name, _) = plant::name(bug.bug);
            match hunt_often(*bug, from, hunts) {
                Some(told) => say!("{name:<26} {told}"),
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

/// How many seeds it took, by the median of some hunts, and what the first one found.
fn hunt_often(bug: Injection, from: Seed, hunts: u64) -> Option<String> {
    let mut taken = Vec::new();
    let mut first = None;
    for hunt in 0..hunts.max(1) {
        let start = from.0.wrapping_add(hunt * plant::SEEDS_MAX);
        let (seeds, run, found) = plant::hunt(bug, start)?;
        taken.push(seeds);
        first.get_or_insert((run.options.seed(), found));
    }
    taken.sort_unstable();
    let median = taken[taken.len() / 2];
    let (seed, found) = first?;
    let violation = found.violations.first()?;
    let what = violation.what.lines().next().unwrap_or_default();
    let promise = violation.promise;
    let again = again(seed, &Replay { bug: Some(bug), ..Replay::default() });
    Some(format!("found after {median} seeds ({again}: {promise}: {what})"))
}

fn cores() -> u64 {
    std::thread::available_parallelism().map_or(1, |cores| cores.get() as u64)
}

/// A seed that nobody has run: by the clock of this machine.
#[expect(clippy::disallowed_methods, reason = "the one thing here that no seed decides")]
fn fresh() -> Seed {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    Seed(now.map_or(1, |now| now.as_millis() as u64 & u64::from(u32::MAX)))
}
