//! Checks backups against real Garage and MinIO servers, with outages that CI has no time for.

use std::process::Command;

use crate::failure::Failure;
use crate::project::{Project, cargo, run};

/// Takes `[--binaries DIR]`, where `DIR` holds a server and a client that are already built.
pub(crate) fn check(project: &Project, arguments: &[String]) -> Result<(), Failure> {
    let binaries = match arguments {
        [] => {
            run(cargo(&["build", "--locked", "--bins"]).current_dir(&project.root))?;
            project.target.join("debug")
        }
        [flag, folder] if flag == "--binaries" => folder.into(),
        _ => return Err(Failure::Usage),
    };
    run(Command::new("python3").arg("-u").arg(project.root.join("tests/s3/check.py")).arg(binaries))
}
