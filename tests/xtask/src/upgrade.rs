//! Upgrade checks against the binaries of the last release. The checks themselves are in
//! `tests/src/bin/upgrade`.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use crate::failure::Failure;
use crate::project::{Project, cargo, run};

/// The commit of release 1.0.0.
const RELEASED: &str = "60f0d5ec";

/// Takes `[--from DIR] [CHECK...]`, where `DIR` holds the released binaries.
pub(crate) fn check(project: &Project, arguments: &[String]) -> Result<(), Failure> {
    let (released, rest) = match arguments {
        [flag, folder, rest @ ..] if flag == "--from" => (PathBuf::from(folder), rest),
        rest => (build_release(project)?, rest),
    };
    let mut check = Command::new(project.build_test_tools()?.join("upgrade-check"));
    // The device name keeps the host name out of fixtures.
    run(check.env("SCAIDRIVE_DEVICE", "upgrade-check").arg(released).args(rest))
}

/// Builds the released commit from this repository's history and returns its binaries' folder.
fn build_release(project: &Project) -> Result<PathBuf, Failure> {
    let source = project.target.join(format!("released-{RELEASED}"));
    fs::create_dir_all(&source).map_err(Failure::file(&source))?;
    let archive = source.with_extension("tar");
    let mut export = Command::new("git");
    run(export.args(["archive", RELEASED, "--output"]).arg(&archive).current_dir(&project.root))?;
    run(Command::new("tar").args(["--extract", "--file"]).arg(&archive).current_dir(&source))?;
    let mut build = cargo(&["build", "--locked", "--bins", "--target-dir", "target"]);
    build.args(["--package", "node", "--package", "api-sync", "--package", "api-desktop"]);
    run(build.current_dir(&source))?;
    Ok(source.join("target/debug"))
}
