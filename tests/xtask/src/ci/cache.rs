//! The hash under which a passed suite is recorded.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::Command;

use sha2::{Digest, Sha256};

use super::report::STARTED_VARIABLE;
use super::suite::Suite;
use crate::project::{Project, output};
use crate::{python, workspace};

/// Variables that differ between shells and runs, and that no test reads.
const IGNORED_VARIABLES: [&str; 6] = ["_", "CI", "OLDPWD", "PWD", "SHLVL", STARTED_VARIABLE];

/// Hashes a suite's command, environment, binaries and input files, and the installed programs.
/// Returns nothing if any of that is unknown, for example outside a Git checkout.
pub(super) fn hash_inputs(project: &Project, suite: &Suite) -> Option<String> {
    let inputs = suite.inputs.as_ref()?;
    let mut variables: BTreeMap<_, _> = std::env::vars_os().collect();
    variables.retain(|name, _| !IGNORED_VARIABLES.iter().any(|ignored| name == ignored));
    let mut hash = Sha256::new();
    hash.update(format!("{:?} {variables:?}", suite.command));
    for path in &inputs.executables {
        hash.update(stamp(path)?);
    }
    for path in installed_programs(project) {
        hash.update(stamp(&path).unwrap_or_default());
    }
    for name in project_files(project)?.iter().filter(|name| (inputs.files)(name)) {
        let path = project.root.join(name);
        let metadata = match fs::metadata(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            metadata => metadata.ok()?,
        };
        hash.update(format!("{name:?} {} {:?}", metadata.len(), metadata.permissions()));
        hash.update(fs::read(path).ok()?);
    }
    Some(hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect())
}

/// Identifies a build of a program. Reading all test binaries would mean hashing gigabytes.
fn stamp(path: &Path) -> Option<String> {
    let metadata = fs::metadata(path).ok()?;
    Some(format!("{path:?} {} {:?}", metadata.len(), metadata.modified().ok()?))
}

fn installed_programs(project: &Project) -> Vec<PathBuf> {
    let folders = workspace::tool_folders(project).into_iter().chain([python::programs(project)]);
    let entries = folders.flat_map(fs::read_dir).flatten().flatten();
    let mut paths: Vec<_> = entries.map(|entry| entry.path()).collect();
    paths.sort_by(|a, b| a.as_os_str().cmp(b.as_os_str()));
    // This changes with every Debian package, including libraries.
    paths.push("/var/lib/dpkg/status".into());
    paths
}

pub(super) fn project_files(project: &Project) -> Option<Vec<String>> {
    let mut git = Command::new("git");
    git.args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
    let listed = output(git.current_dir(&project.root)).ok()?;
    let mut names: Vec<_> = listed.split_terminator('\0').map(str::to_owned).collect();
    names.sort();
    // The list is empty in a folder that an enclosing repository ignores.
    (!names.is_empty()).then_some(names)
}
