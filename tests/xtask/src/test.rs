//! Builds and runs the tests of one package, incrementally.
//!
//! Third-party libraries are shared with `tests/run`. Workspace packages are compiled without its
//! lint wrapper, so Cargo gives them other file names and keeps both builds.

use std::collections::BTreeSet;
use std::io;
use std::process::{Command, Stdio};

use crate::failure::Failure;
use crate::project::{self, Project, describe};
use crate::python;
use crate::workspace::{self, BLACK_BOX, Executable, Package, WITH_FEATURES};

pub(crate) fn run(project: &Project, arguments: &[String]) -> Result<(), Failure> {
    let mut parts = arguments.splitn(2, |argument| argument == "--");
    let (name, filter) = match parts.next().unwrap_or_default() {
        [name] => (name, None),
        [name, filter] if !filter.starts_with('-') => (name, Some(filter.as_str())),
        _ => return Err(Failure::Usage),
    };
    let options = parts.next().unwrap_or_default();
    let error = |problem: String| Failure::io(name)(io::Error::other(problem));
    let packages = workspace::packages(project)?;
    let package = packages
        .iter()
        .find(|package| package.name == *name)
        .ok_or_else(|| error("no such package; tests/tidy/packages.md lists them".to_owned()))?;

    let mut results = Vec::new();
    for binary in build(project, package, filter.unwrap_or_default())? {
        let command = || {
            let mut command = package.test_command(project, &binary);
            command.args(filter).args(options);
            command
        };
        if !workspace::list_tests(&mut command())?.is_empty() {
            results.push(project::run(&mut command()));
        }
    }
    if filter.is_none() && package.has_doc_tests()? {
        let mut doc_tests = cargo(project, &["test", "--doc", "--package", name, WITH_FEATURES]);
        results.push(project::run(&mut doc_tests));
    }
    match filter {
        _ if !results.is_empty() => results.into_iter().collect(),
        Some(filter) => Err(error(format!("no test has `{filter}` in its name"))),
        None => Err(error("the package has no tests".to_owned())),
    }
}

fn cargo(project: &Project, arguments: &[&str]) -> Command {
    let mut command = workspace::build_command(project, arguments);
    command.env("CARGO_INCREMENTAL", "1");
    command
}

/// Builds the test binaries that may have a matching test, and the programs that they start.
fn build(project: &Project, package: &Package, filter: &str) -> Result<Vec<Executable>, Failure> {
    let (mut flags, mut programs) = (Vec::new(), BTreeSet::<&str>::new());
    for target in package.targets.iter().filter(|target| target.has_tests) {
        let sources = target.sources()?;
        if sources.may_define(filter) {
            flags.push(target.flag());
            programs.extend(package.programs_for(target, &sources));
        }
    }
    if flags.is_empty() {
        return Ok(Vec::new());
    }
    let mut tests = cargo(project, &["test", "--no-run", "--package", &package.name]);
    tests.args([WITH_FEATURES, "--message-format=json-render-diagnostics"]).args(flags);
    let built = tests.stderr(Stdio::inherit()).output().map_err(Failure::io("cargo"))?;
    if !built.status.success() {
        let (command, status) = (describe(&tests), built.status);
        return Err(Failure::Exit { command, status, printed: String::new() });
    }
    if !programs.is_empty() {
        let flags = programs.iter().flat_map(|name| ["--bin", name]);
        project::run(cargo(project, &["build", "--workspace"]).args(flags))?;
        if package.name == BLACK_BOX {
            python::prepare(project)?;
        }
    }
    let messages = String::from_utf8_lossy(&built.stdout);
    let parse = |line| Executable::parse(&serde_json::from_str(line).ok()?);
    Ok(messages.lines().filter_map(parse).filter(|binary| binary.is_test).collect())
}
