//! Long random runs, which CI has no time for.

use std::process::Command;

use crate::failure::Failure;
use crate::project::{Project, cargo, run};

/// Runs real sync clients. The checks are in `tests/src/bin/sync_soak`.
pub(crate) fn sync(project: &Project, arguments: &[String]) -> Result<(), Failure> {
    let mut soak = Command::new(project.build_test_tools()?.join("sync-soak"));
    run(soak.arg(project.target.join("sync-soak")).args(arguments))
}

/// Verifies that the checks find every injected bug. Then runs fresh seeds for the given time, and
/// reports every one that violates an invariant.
pub(crate) fn simulate(project: &Project, arguments: &[String]) -> Result<(), Failure> {
    let minutes = match arguments {
        [flag, minutes] if flag == "--minutes" && minutes.parse::<u32>().is_ok_and(|n| n > 0) => {
            minutes
        }
        _ => return Err(Failure::Usage),
    };
    let simulator = || cargo(&["run", "--release", "--locked", "--package", "simulator", "--"]);
    run(simulator().args(["plant", "--all"]).current_dir(&project.root))?;
    let swarm = ["swarm", "--keep-going", "--minutes", minutes];
    run(simulator().args(swarm).current_dir(&project.root))
}
