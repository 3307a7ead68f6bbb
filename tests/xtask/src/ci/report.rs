//! The end of the log: times, failures and totals.

use std::fmt;
use std::time::Instant;

use super::output::{FailedCheck, Output};
use super::process::total_cpu_seconds;

const SLOWEST_TESTS: usize = 20;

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
    pub(super) suites: Vec<(Output, Outcome)>,
}

impl Report {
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
        let passed: usize = self.suites.iter().map(|(output, _)| output.passed).sum();
        writeln!(f, "{passed} passed, {} failed", self.failures().count())
    }
}
