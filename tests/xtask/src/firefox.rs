//! Runs the web app's main flows in Debian's Firefox. The flows are in `api/web/e2e/firefox`.

use std::process::Command;

use crate::failure::Failure;
use crate::project::{Project, output, run};
use crate::{npm, programs};

/// Takes `[--binaries DIR]`, where `DIR` holds a server that is already built.
pub(crate) fn check(project: &Project, arguments: &[String]) -> Result<(), Failure> {
    let binaries = programs::binaries(project, arguments)?;
    let binaries = binaries.canonicalize().map_err(Failure::file(&binaries))?;
    let version = output(Command::new("firefox-esr").arg("--version")).inspect_err(|_| {
        eprintln!("Firefox is missing. On Debian, run: apt-get install firefox-esr");
    })?;
    println!("{}", version.trim());
    let web = project.root.join("api/web");
    let flows = web.join("e2e/firefox");
    for package in [&web, &flows] {
        if npm::needs_install(package) {
            run(Command::new("npm").args(["ci", "--include=dev"]).current_dir(package))?;
        }
    }
    run(Command::new("npm").arg("test").env("SCAIDRIVE_BIN_DIR", binaries).current_dir(&flows))
}
