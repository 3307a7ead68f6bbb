//! Installs the tools of the TypeScript package, and checks the package as users install it.

use std::path::Path;
use std::process::Command;

use crate::failure::Failure;
use crate::project::{Project, run, run_quietly};
use crate::{programs, workspace};

/// The package's folder below the root.
pub(crate) const FOLDER: &str = "api/typescript/";

/// Whether the folder's `node_modules` is missing, or older than its lock file.
pub(crate) fn needs_install(folder: &Path) -> bool {
    let modified = |file: &str| folder.join(file).metadata().and_then(|it| it.modified()).ok();
    modified("node_modules/.package-lock.json") < modified("package-lock.json")
}

/// Installs the package's tools unless they are up to date.
pub(crate) fn prepare(project: &Project) -> Result<(), Failure> {
    if !needs_install(&project.root.join(FOLDER)) {
        return Ok(());
    }
    run_quietly(&mut npm(project, &["ci", "--include=dev", "--ignore-scripts"]))
}

/// Follows the guide, whose first step then installs from the registry.
///
/// Takes `[--binaries DIR]`, where `DIR` holds a server that is already built.
pub(crate) fn check(project: &Project, arguments: &[String]) -> Result<(), Failure> {
    let binaries = programs::binaries(project, arguments)?;
    let binaries = binaries.canonicalize().map_err(Failure::file(&binaries))?;
    prepare(project)?;
    run(npm(project, &["test", "--", "guide"])
        .env("SCAIDRIVE_BIN_DIR", binaries)
        .env("SCAIDRIVE_TEST_REGISTRY", "1"))
}

/// Compiles the package into its `dist` folder. Its tools must be installed.
pub(crate) fn build(project: &Project) -> Result<(), Failure> {
    run_quietly(&mut npm(project, &["run", "build"]))
}

/// Returns Node.js in the package's folder, where a script can import the package by its name.
pub(crate) fn node(project: &Project) -> Command {
    in_package(project, "node")
}

pub(crate) fn npm(project: &Project, arguments: &[&str]) -> Command {
    let mut command = in_package(project, "npm");
    command.args(arguments);
    command
}

fn in_package(project: &Project, program: &str) -> Command {
    let mut command = Command::new(program);
    workspace::add_test_tools(project, &mut command).current_dir(project.root.join(FOLDER));
    command
}
