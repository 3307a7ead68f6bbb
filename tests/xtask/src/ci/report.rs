//! The end of the log: times, failures and totals.

use std::fmt;
use std::time::{Duration, Instant, SystemTime};

use super::output::{FailedCheck, Output};
use super::process::total_cpu_seconds;

const SLOWEST_TESTS: usize = 20;
/// The Unix time at which `tests/run` started, before it installed programs and built this one.
pub(super) const STARTED_VARIABLE: &str = "SCAIDRIVE_TEST_STARTED";

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Outcome {
    Ended {
        seconds: f64,
        cpu_seconds: f64,
    },
    /// It has passed before with the same inputs.
    Unchanged,
    /// A failure interrupted it, or kept it from starting.
    Stopped,
}

pub(super) struct Report {
    pub(super) started: Instant,
    pub(super) build_ended: Option<Instant>,
    pub(super) suites: Vec<(Output, Outcome)>,
}

/// Returns when `tests/run` started, if it started this program.
fn script_start() -> Option<Instant> {
    let seconds = std::env::var(STARTED_VARIABLE).ok()?.parse().ok()?;
    let started = SystemTime::UNIX_EPOCH.checked_add(Duration::from_secs(seconds))?;
    Instant::now().checked_sub(started.elapsed().ok()?)
}

impl Report {
    pub(super) fn start() -> Self {
        let started = script_start().unwrap_or_else(Instant::now);
        Self { started, build_ended: None, suites: Vec::new() }
    }

    pub(super) fn has_failures(&self) -> bool {
        self.failures().next().is_some()
    }

    fn failures(&self) -> impl Iterator<Item = &FailedCheck> {
        self.suites.iter().flat_map(|(output, _)| &output.failures)
    }

    fn write_times(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mut suites, mut tests) = (Vec::new(), Vec::new());
        for (Output { suite, test_seconds, .. }, outcome) in &self.suites {
            if let Outcome::Ended { seconds, cpu_seconds } = outcome {
                suites.push((cpu_seconds, seconds, suite));
            }
            tests.extend(test_seconds.iter().map(|(name, seconds)| (seconds, suite, name)));
        }
        suites.sort_by(|a, b| b.0.total_cmp(a.0));
        tests.sort_by(|a, b| b.0.total_cmp(a.0));
        writeln!(f, "\n  CPU s  wall s  suite")?;
        for (cpu_seconds, seconds, suite) in suites {
            writeln!(f, "{cpu_seconds:7.1} {seconds:7.1}  {suite}")?;
        }
        let seconds = self.started.elapsed().as_secs_f64();
        writeln!(f, "{:7.1} {seconds:7.1}  total", total_cpu_seconds())?;
        writeln!(f, "\n wall s  slowest tests")?;
        for (seconds, suite, name) in tests.iter().take(SLOWEST_TESTS) {
            writeln!(f, "{seconds:7.1}  {suite}: {name}")?;
        }
        writeln!(f)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_times(f)?;
        for failure in self.failures() {
            writeln!(f, "---- {}\n{}\n", failure.name, failure.details)?;
        }
        for failure in self.failures() {
            writeln!(f, "FAILED {}", failure.name)?;
        }
        for (outcome, label) in [
            (Outcome::Unchanged, "Suites skipped, unchanged since they passed"),
            (Outcome::Stopped, "Suites not completed because of a failure"),
        ] {
            let count = self.suites.iter().filter(|(_, it)| *it == outcome).count();
            if count > 0 {
                writeln!(f, "{label}: {count}")?;
            }
        }
        if let Some(build_ended) = self.build_ended {
            let build = (build_ended - self.started).as_secs_f64();
            let tests = build_ended.elapsed().as_secs_f64();
            writeln!(f, "Until the build ended: {build:.0} s")?;
            writeln!(f, "Tests: {tests:.0} s, {:.2} x as long", tests / build)?;
        }
        let passed: usize = self.suites.iter().map(|(output, _)| output.passed).sum();
        writeln!(f, "{passed} passed, {} failed", self.failures().count())
    }
}
