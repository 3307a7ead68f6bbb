//! Locates the workspace, and runs Cargo and other programs.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use serde_json::Value;

use crate::failure::Failure;

/// The Cargo profile of packages and benchmarks, which reuse the build of `deploy/start`.
pub(crate) const DIST_PROFILE: &str = "release";

pub(crate) struct Project {
    /// The folder of the workspace's Cargo.toml.
    pub(crate) root: PathBuf,
    pub(crate) target: PathBuf,
}

impl Project {
    pub(crate) fn find() -> Result<Self, Failure> {
        let mut cargo = cargo(&["metadata", "--no-deps", "--format-version", "1"]);
        cargo.current_dir(env!("CARGO_MANIFEST_DIR"));
        let answer = output(&mut cargo)?;
        let value: Value = serde_json::from_str(&answer).unwrap_or_default();
        let path = |key: &'static str| {
            value[key].as_str().map(PathBuf::from).ok_or_else(|| Failure::Output {
                from: describe(&cargo),
                wanted: key,
                got: answer.chars().take(200).collect(),
            })
        };
        Ok(Self { root: path("workspace_root")?, target: path("target_directory")? })
    }

    /// Builds all programs of the workspace, and returns their folder.
    pub(crate) fn build_test_tools(&self) -> Result<PathBuf, Failure> {
        // With the examples, dependencies have the tests' features, and are not rebuilt.
        let mut build = cargo(&["build", "--locked", "--workspace", "--bins", "--examples"]);
        run(build.current_dir(&self.root))?;
        Ok(self.target.join("debug"))
    }

    /// Builds the server and the client with a Cargo profile, and returns their folder.
    pub(crate) fn build_binaries(&self, profile: &str) -> Result<PathBuf, Failure> {
        let mut build = cargo(&["build", "--locked", "--bin", "scaidrived", "--bin", "scaidrive"]);
        run(build.args(["--profile", profile]).current_dir(&self.root))?;
        Ok(self.target.join(if profile == "dev" { "debug" } else { profile }))
    }
}

/// Returns a command for the Cargo that started this task.
pub(crate) fn cargo(arguments: &[&str]) -> Command {
    let program = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let mut command = Command::new(program);
    command.args(arguments);
    // Inheriting xtask's package variables would rerun the build scripts that read them.
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            command.env_remove(name);
        }
    }
    // `deploy/start` and `tests/run` install Node.js here if the system's is too old.
    let node = PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/node/bin"));
    let path = std::env::var_os("PATH").unwrap_or_default();
    if node.exists()
        && let Ok(path) =
            std::env::join_paths([node].into_iter().chain(std::env::split_paths(&path)))
    {
        command.env("PATH", path);
    }
    command
}

/// Formats a command line for messages.
pub(crate) fn describe(command: &Command) -> String {
    let program = PathBuf::from(command.get_program());
    let name = program.file_name().unwrap_or(program.as_os_str()).to_string_lossy();
    let arguments = command.get_args().map(|argument| argument.to_string_lossy());
    [name].into_iter().chain(arguments).collect::<Vec<_>>().join(" ")
}

/// Runs a command with inherited output.
pub(crate) fn run(command: &mut Command) -> Result<(), Failure> {
    let status = command.status().map_err(Failure::io(describe(command)))?;
    if status.success() {
        return Ok(());
    }
    Err(Failure::Exit { command: describe(command), status, printed: String::new() })
}

/// Runs a command, and keeps its output only for the error.
pub(crate) fn run_quietly(command: &mut Command) -> Result<(), Failure> {
    let output = command.output().map_err(Failure::io(describe(command)))?;
    if output.status.success() {
        return Ok(());
    }
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    Err(Failure::Exit { command: describe(command), status: output.status, printed })
}

/// Runs a command, and returns its standard output.
pub(crate) fn output(command: &mut Command) -> Result<String, Failure> {
    let output = command
        .stdin(Stdio::null())
        .stderr(Stdio::piped())
        .output()
        .map_err(Failure::io(describe(command)))?;
    if !output.status.success() {
        let printed = String::from_utf8_lossy(&output.stderr).trim().to_owned();
        return Err(Failure::Exit { command: describe(command), status: output.status, printed });
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
