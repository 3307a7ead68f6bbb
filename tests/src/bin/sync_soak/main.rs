//! Three watching sync clients under random work and faults. `cargo xtask sync-soak` runs it.
//!
//! With an even seed, users work on different items and the result is known exactly. With an odd
//! one, they work on the same items. A seed repeats the random choices, but not the timing.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a test tool: it handles real files and processes and prints what it found"
)]

mod checks;
mod run;
mod work;

use std::fs;
use std::path::Path;
use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Instant, UNIX_EPOCH};

use tests::SyncNode;

const USAGE: &str = "usage: sync-soak LOG_FOLDER [--runs N] [--from SEED] [--parallel N]";

struct Options {
    runs: u64,
    first_seed: u64,
    parallel: u64,
}

fn parse_options(arguments: &[String]) -> Option<Options> {
    let first_seed = UNIX_EPOCH.elapsed().ok()?.as_secs();
    let mut options = Options { runs: 50, first_seed, parallel: 10 };
    for pair in arguments.chunks(2) {
        match (pair[0].as_str(), pair.get(1)?.parse().ok()?) {
            ("--runs", runs @ 1..) => options.runs = runs,
            ("--from", seed) => options.first_seed = seed,
            ("--parallel", parallel @ 1..) => options.parallel = parallel,
            _ => return None,
        }
    }
    Some(options)
}

/// Returns whether the run passed. A violation is a panic of the run's thread.
fn run_seed(node: &SyncNode, seed: u64, logs: &Path) -> bool {
    let (logs, start) = (logs.join(format!("seed-{seed}")), Instant::now());
    if logs.exists() {
        fs::remove_dir_all(&logs).expect("the log folder is writable");
    }
    fs::create_dir_all(&logs).expect("the log folder is writable");
    let mut actions = Vec::new();
    let result = thread::scope(|scope| {
        let thread = thread::Builder::new().name(format!("seed {seed}"));
        let run = || run::run(node, seed, &logs, &mut actions);
        thread.spawn_scoped(scope, run).expect("a thread").join()
    });
    if let Ok(faults) = &result {
        println!("seed {seed}: passed in {:.0?} with {faults:?}", start.elapsed());
        fs::remove_dir_all(&logs).expect("the log folder is writable");
    } else {
        fs::write(logs.join("node.log"), node.server.log()).expect("the log folder is writable");
        println!("seed {seed}: FAILED; logs in {}\n  {}", logs.display(), actions.join("\n  "));
    }
    result.is_ok()
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let Some(Options { runs, first_seed, parallel }) = arguments.get(1..).and_then(parse_options)
    else {
        eprintln!("{USAGE}");
        return ExitCode::from(2);
    };
    let (node, next, logs) = (SyncNode::start(), AtomicU64::new(0), Path::new(&arguments[0]));
    let run_seeds = || {
        let indexes = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        let seeds = indexes.take_while(|it| *it < runs).map(|it| first_seed.wrapping_add(it));
        seeds.filter(|seed| !run_seed(&node, *seed, logs)).collect::<Vec<_>>()
    };
    let failed: Vec<u64> = thread::scope(|scope| {
        let workers: Vec<_> = (0..parallel.min(runs)).map(|_| scope.spawn(run_seeds)).collect();
        workers.into_iter().flat_map(|it| it.join().expect("a worker does not panic")).collect()
    });
    println!("{} of {runs} runs from seed {first_seed} failed: {failed:?}", failed.len());
    ExitCode::from(u8::from(!failed.is_empty()))
}
