//! The Rust tests with more repetitions than CI has time for.

use crate::failure::Failure;
use crate::project::{Project, cargo, run};
use crate::python;
use crate::workspace::add_test_tools;

/// A variable that is already set keeps its value.
const REPETITIONS: [(&str, &str); 7] = [
    ("PROPTEST_CASES", "300"),
    ("SCAIDRIVE_TEST_CHAOS_SECONDS", "60"),
    ("SCAIDRIVE_TEST_CONNECTOR_SECONDS", "60"),
    ("SCAIDRIVE_TEST_FUZZ_EXAMPLES", "8"),
    ("SCAIDRIVE_TEST_KILLS", "24"),
    ("SCAIDRIVE_TEST_PLAN_CASES", "20000"),
    ("SCAIDRIVE_TEST_SYNC_SECONDS", "60"),
];

/// Runs the tests whose names contain one of the filters, or all.
pub(crate) fn check(project: &Project, filters: &[String]) -> Result<(), Failure> {
    let mut build = cargo(&["build", "--locked", "--workspace", "--bins", "--tests"]);
    run(build.current_dir(&project.root))?;
    python::prepare(project)?;
    let mut test = cargo(&["test", "--locked", "--workspace", "--tests", "--no-fail-fast", "--"]);
    test.envs(REPETITIONS.into_iter().filter(|(name, _)| std::env::var_os(name).is_none()));
    run(add_test_tools(project, &mut test).args(filters).current_dir(&project.root))
}
