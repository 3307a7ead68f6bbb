//! Verifies that a seed gives the same trace of events in another process, and beside another run.
//!
//! Any dependence on hash map order, threads, addresses or real time would make the traces differ,
//! and a failing seed could then not be replayed. Traces differ between build profiles, because
//! redb fills unused bytes differently in debug builds.

use std::fmt;
use std::io::{self, Read};
use std::process::{Child, Stdio};

use crate::options::{Options, Seed};
use crate::run::Run;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct TraceDigest {
    seed: Seed,
    events: u64,
    trace: String,
}

impl fmt::Display for TraceDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {}: {} events, trace {}", self.seed, self.events, self.trace)
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum DeterminismError {
    #[error("running the second process: {0}")]
    Process(io::Error),
    #[error("the trace differs in a second process\n  here:  {here}\n  there: {there}")]
    Differs { here: String, there: String },
    #[error("the trace differs beside another seed\n  alone:  {alone}\n  beside: {beside}")]
    Beside { alone: String, beside: String },
}

pub(crate) fn run(seed: Seed) -> TraceDigest {
    let result = Run::of(Options::draw(seed)).run();
    TraceDigest { seed, events: result.events, trace: result.hash }
}

/// Runs the seed alone, in a second process, and in parallel with another seed.
pub(crate) fn run_twice(seed: Seed) -> Result<TraceDigest, DeterminismError> {
    let mut other = spawn_process(seed).map_err(DeterminismError::Process)?;
    let result = run(seed);
    let beside = run_beside(seed);
    if beside != result {
        let (alone, beside) = (result.to_string(), beside.to_string());
        return Err(DeterminismError::Beside { alone, beside });
    }
    let mut there = String::new();
    if let Some(output) = &mut other.stdout {
        output.read_to_string(&mut there).map_err(DeterminismError::Process)?;
    }
    other.wait().map_err(DeterminismError::Process)?;
    let (here, there) = (result.to_string(), there.trim_end().to_owned());
    if here == there { Ok(result) } else { Err(DeterminismError::Differs { here, there }) }
}

#[expect(clippy::disallowed_types, reason = "the test needs a second process")]
fn spawn_process(seed: Seed) -> io::Result<Child> {
    std::process::Command::new(std::env::current_exe()?)
        .args(["determinism", &seed.to_string()])
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
}

#[expect(clippy::disallowed_methods, reason = "the test needs a second thread")]
fn run_beside(seed: Seed) -> TraceDigest {
    std::thread::scope(|threads| {
        let other = threads.spawn(move || run(Seed(seed.0.wrapping_add(1))));
        let result = run(seed);
        // The other run only provides interference.
        let _ = other.join();
        result
    })
}
