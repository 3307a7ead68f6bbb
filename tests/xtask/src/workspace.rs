//! The workspace's packages and test targets, and how Cargo builds and starts them.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::failure::Failure;
use crate::project::{Project, cargo, output};
use crate::python;
use crate::sources::Sources;

/// The programs that users run.
pub(crate) const PROGRAMS: [&str; 3] = ["scaidrived", "scaidrive", "scaidrive-desktop"];
/// The package of the black-box tests, whose library starts [`PROGRAMS`].
pub(crate) const BLACK_BOX: &str = "tests";
/// Gives a build of some packages the features of the whole workspace.
pub(crate) const WITH_FEATURES: &str = "--package=tests-features";

pub(crate) struct Package {
    pub(crate) name: String,
    pub(crate) folder: PathBuf,
    pub(crate) targets: Vec<Target>,
    description: String,
    dependencies: Vec<String>,
}

#[derive(PartialEq)]
pub(crate) struct Target {
    pub(crate) name: String,
    /// As in Cargo's flags: `lib`, `bin`, `test` or `example`.
    pub(crate) kind: String,
    pub(crate) has_tests: bool,
    allows_doc_tests: bool,
    root_file: PathBuf,
}

/// A program or a test binary that Cargo has built.
pub(crate) struct Executable {
    pub(crate) path: PathBuf,
    pub(crate) target: Target,
    pub(crate) is_test: bool,
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

pub(crate) fn packages(project: &Project) -> Result<Vec<Package>, Failure> {
    let mut metadata = cargo(&["metadata", "--no-deps", "--format-version", "1"]);
    let metadata: Value = serde_json::from_str(&output(metadata.current_dir(&project.root))?)
        .map_err(|error| Failure::io("cargo metadata")(error.into()))?;
    Ok(list(&metadata["packages"]).map(Package::parse).collect())
}

impl Package {
    fn parse(value: &Value) -> Self {
        let mut folder = PathBuf::from(text(&value["manifest_path"]));
        folder.pop();
        Self {
            name: text(&value["name"]),
            folder,
            targets: list(&value["targets"]).map(Target::parse).collect(),
            description: text(&value["description"]),
            dependencies: list(&value["dependencies"]).map(|it| text(&it["name"])).collect(),
        }
    }

    /// Whether this is the named package, or depends directly on it.
    pub(crate) fn uses(&self, name: &str) -> bool {
        self.name == name || self.dependencies.iter().any(|dependency| dependency == name)
    }

    pub(crate) fn has_doc_tests(&self) -> Result<bool, Failure> {
        let library = self.targets.iter().find(|target| target.allows_doc_tests);
        library.map_or(Ok(false), |library| Ok(library.sources()?.may_have_doc_tests()))
    }

    /// Returns those of [`PROGRAMS`] that a target's tests may start. Cargo does not know of them.
    pub(crate) fn programs_for(&self, target: &Target, sources: &Sources) -> Vec<&'static str> {
        let is_black_box =
            self.uses(BLACK_BOX) && (target.kind == "test" || sources.contains("use tests::"));
        let [.., desktop] = PROGRAMS;
        let is_started = |name: &&str| is_black_box && (*name != desktop || sources.contains(name));
        PROGRAMS.into_iter().filter(is_started).collect()
    }

    /// Returns the names of the package's own programs that Cargo builds for a target.
    pub(crate) fn own_programs_for(&self, target: &Target) -> impl Iterator<Item = &str> {
        let is_integration = target.kind == "test";
        let programs = self.targets.iter().filter(move |it| is_integration && it.kind == "bin");
        programs.map(|program| program.name.as_str())
    }

    /// Starts a test binary as Cargo does. Variables that are the same for all packages, such as
    /// the version and the library path, are inherited from `cargo run`.
    pub(crate) fn test_command(&self, project: &Project, binary: &Executable) -> Command {
        let mut command = Command::new(&binary.path);
        add_test_tools(project, &mut command)
            .current_dir(&self.folder)
            .env("CARGO_MANIFEST_DIR", &self.folder)
            .env("CARGO_MANIFEST_PATH", self.folder.join("Cargo.toml"))
            .env("CARGO_PKG_NAME", &self.name)
            .env("CARGO_PKG_DESCRIPTION", &self.description);
        for name in self.own_programs_for(&binary.target) {
            command.env(format!("CARGO_BIN_EXE_{name}"), project.target.join("debug").join(name));
        }
        command
    }
}

impl Target {
    fn parse(value: &Value) -> Self {
        Self {
            name: text(&value["name"]),
            kind: text(&value["kind"][0]),
            has_tests: value["test"] == true,
            allows_doc_tests: value["doctest"] == true,
            root_file: text(&value["src_path"]).into(),
        }
    }

    /// Returns the flag that selects this target.
    pub(crate) fn flag(&self) -> String {
        match self.kind.as_str() {
            kind @ ("bin" | "test" | "example" | "bench") => format!("--{kind}={}", self.name),
            _ => "--lib".to_owned(),
        }
    }

    /// Reads the Rust files beside and below the target's root file.
    pub(crate) fn sources(&self) -> Result<Sources, Failure> {
        Sources::read(self.root_file.parent().unwrap_or(Path::new(".")))
    }
}

impl Executable {
    /// Reads one of Cargo's JSON messages.
    pub(crate) fn parse(message: &Value) -> Option<Self> {
        Some(Self {
            path: message["executable"].as_str()?.into(),
            target: Target::parse(&message["target"]),
            is_test: message["profile"]["test"] == true,
        })
    }
}

/// Returns a Cargo command that compiles for tests. All of them share third-party libraries.
pub(crate) fn build_command(project: &Project, arguments: &[&str]) -> Command {
    let mut command = cargo(arguments);
    // These would override the flags in .cargo/config.toml.
    command.env_remove("RUSTFLAGS").env_remove("CARGO_ENCODED_RUSTFLAGS");
    command.current_dir(&project.root);
    command
}

/// Lets a command find the programs that `tests/run` has installed.
pub(crate) fn add_test_tools<'a>(project: &Project, command: &'a mut Command) -> &'a mut Command {
    let path = std::env::join_paths(tool_folders(project)).expect("no folder has a separator");
    command.env("PATH", path).env(python::VARIABLE, python::programs(project))
}

/// Returns the folders on the tests' `PATH`.
pub(crate) fn tool_folders(project: &Project) -> Vec<PathBuf> {
    let installed = |folder| project.root.join("target").join(folder);
    let mut folders = vec![installed("node/bin")];
    folders.extend(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()));
    let unpacked = ["servers/bin", "nginx/usr/sbin", "promtool/usr/bin", "clamd/usr/sbin"];
    folders.extend(unpacked.map(installed));
    folders.retain(|folder| folder.is_dir());
    folders
}

/// Returns the names of the tests that a test binary's command selects.
pub(crate) fn list_tests(command: &mut Command) -> Result<Vec<String>, Failure> {
    let listed = output(command.arg("--list"))?;
    Ok(listed.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect())
}
