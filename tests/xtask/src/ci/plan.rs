//! The suites of a run: their commands, priorities, inputs and order.

use std::path::PathBuf;
use std::process::Command;
use std::{fs, io};

use super::inputs::{files_read_by, is_data_in};
use super::output::Format;
use super::suite::{Priority, Suite};
use super::tiers::{self, TIERS_FILE, TestsBySuite, Tier};
use crate::failure::Failure;
use crate::project::{self, Project};
use crate::workspace::{self, BLACK_BOX, Executable, PROGRAMS, Package, WITH_FEATURES};
use crate::{cross, npm, programs, python};

const TIDY: &str = "tests-tidy";

/// These have fixed seeds, so that the same commit always gets the same verdict.
const QUICK_SIMULATIONS: &[(&str, &[&str])] = &[
    ("seeds", &["swarm", "--from", "1", "--seeds", "4"]),
    ("scenarios", &["scenario", "first-power-loss", "rot-beside-a-node-down"]),
    ("sync seeds", &["swarm", "--sync", "--from", "1", "--seeds", "4"]),
];

const ALL_SIMULATIONS: &[(&str, &[&str])] = &[
    ("seeds", &["swarm", "--from", "1", "--seeds", "8"]),
    ("scenarios", &["scenario", "--all"]),
    ("sync seeds", &["swarm", "--sync", "--from", "1", "--seeds", "8"]),
    // The first line of its output names the seeds.
    ("fresh seeds", &["swarm", "--seeds", "8"]),
];

const PYTHON_CHECKS: [(&str, &[&str]); 2] = [
    ("Python lints", &["-m", "ruff", "check", "--no-cache"]),
    ("Python types", &["-m", "mypy", "--config-file", "tests/xtask/mypy.ini"]),
];

pub(super) struct Plan<'a> {
    project: &'a Project,
    tier: Tier,
    packages: Vec<Package>,
    /// The name suffixes of the tests that this machine cannot run.
    unmet_needs: Vec<&'static str>,
}

impl<'a> Plan<'a> {
    pub(super) fn new(project: &'a Project, tier: Tier) -> Result<Self, Failure> {
        let folders = workspace::tool_folders(project);
        let has = |program| folders.iter().any(|folder| folder.join(program).is_file());
        let needs = [
            ("_needs_root", project::output(Command::new("id").arg("-u"))?.trim() == "0"),
            ("_needs_vault", has("vault")),
            ("_needs_garage", has("garage")),
        ];
        let unmet = needs.into_iter().filter(|(_, is_met)| !is_met).map(|(suffix, _)| suffix);
        Ok(Self {
            project,
            tier,
            packages: workspace::packages(project)?,
            unmet_needs: unmet.collect(),
        })
    }

    pub(super) fn format_check(&self) -> Suite {
        Suite::new("format", self.cargo(&["fmt", "--all", "--check"]), Priority::Normal)
    }

    pub(super) fn windows_check(&self) -> Suite {
        let command = cross::check(self.project, cross::WINDOWS);
        Suite::new("client for Windows", command, Priority::Background)
    }

    pub(super) fn tidy_build(&self) -> Suite {
        self.compile("build of tidy", &["--package", TIDY, WITH_FEATURES, "--tests"])
    }

    pub(super) fn tidy(&self, binary: &Executable) -> Suite {
        self.test_binary(binary, Priority::Normal)
    }

    /// Clippy does the compiling, and the build of the web app installs its npm packages.
    pub(super) fn build(&self) -> Suite {
        self.compile("lints and build", &["--workspace", "--bins", "--tests", "--examples"])
    }

    /// Returns the suites that follow the build, in the order in which they start.
    pub(super) fn suites(&self, built: &[Executable]) -> Result<Vec<Suite>, Failure> {
        let (mut longest, mut unit, mut integration) = (Vec::new(), Vec::new(), Vec::new());
        let mut binaries: Vec<_> = built.iter().filter(|binary| binary.is_test).collect();
        binaries.sort_by_key(|binary| &binary.path);
        let selected = self.select_tests(&binaries)?;
        for binary in binaries {
            let (package, target) = (self.package_of(binary), &binary.target);
            let group = match (package.name.as_str(), target.kind.as_str(), target.name.as_str()) {
                (TIDY, ..) => continue,
                (BLACK_BOX, "test", "main") => &mut longest,
                (_, "test", _) => &mut integration,
                _ => &mut unit,
            };
            group.extend(self.rust_tests(binary, &selected[&self.suite_name(binary)])?);
        }
        let mut suites = longest;
        suites.extend(PYTHON_CHECKS.map(|(name, arguments)| self.python_check(name, arguments)));
        suites.push(self.php_lints());
        suites.extend(self.web_suites());
        suites.extend(self.typescript_suites());
        suites.extend(unit);
        suites.extend(self.doc_tests()?);
        suites.push(self.real_tree());
        suites.extend((self.tier == Tier::All).then(|| self.operations_benchmark()));
        suites.extend(integration);
        // These come last because they keep every core busy.
        let simulations = match self.tier {
            Tier::Quick => QUICK_SIMULATIONS,
            Tier::All => ALL_SIMULATIONS,
        };
        suites.extend(simulations.iter().map(|(name, arguments)| self.simulation(name, arguments)));
        for suite in &mut suites {
            suite.command.env(Tier::VARIABLE, self.tier.name());
        }
        Ok(suites)
    }

    /// Returns all unit tests, and the integration tests of this run's tier.
    fn select_tests(&self, binaries: &[&Executable]) -> Result<TestsBySuite, Failure> {
        let mut selected = TestsBySuite::new();
        let mut integration = TestsBySuite::new();
        for binary in binaries {
            let mut command = self.package_of(binary).test_command(self.project, binary);
            let group = if binary.target.kind == "test" { &mut integration } else { &mut selected };
            group.insert(self.suite_name(binary), workspace::list_tests(&mut command)?);
        }
        let path = self.project.root.join(TIERS_FILE);
        let rules = fs::read_to_string(&path).map_err(Failure::file(&path))?;
        let integration = tiers::select(&rules, integration, self.tier).map_err(io::Error::other);
        selected.extend(integration.map_err(Failure::io(TIERS_FILE))?);
        Ok(selected)
    }

    fn cargo(&self, arguments: &[&str]) -> Command {
        let mut command = workspace::build_command(self.project, arguments);
        let wrapper = self.project.root.join("tests/xtask/clippy-wrapper.sh");
        command.env("RUSTC_WORKSPACE_WRAPPER", wrapper);
        command
    }

    fn compile(&self, name: &str, selection: &[&str]) -> Suite {
        let mut build = self.cargo(&["build", "--locked", "--keep-going", "--message-format=json"]);
        build.args(selection);
        Suite::new(name, build, Priority::Normal).with_format(Format::Cargo)
    }

    fn program(&self, name: &str) -> PathBuf {
        self.project.target.join("debug").join(name)
    }

    fn package_of(&self, binary: &Executable) -> &Package {
        let owner = self.packages.iter().find(|package| package.targets.contains(&binary.target));
        owner.expect("Cargo builds the tests of workspace members only")
    }

    fn suite_name(&self, binary: &Executable) -> String {
        let package = &self.package_of(binary).name;
        match binary.target.kind.as_str() {
            "lib" => package.clone(),
            kind => format!("{package} {kind} {}", binary.target.name),
        }
    }

    fn test_binary(&self, binary: &Executable, priority: Priority) -> Suite {
        let mut command = self.package_of(binary).test_command(self.project, binary);
        // Only this unstable format has each test's time, and its output as soon as it fails.
        command.args(["-Zunstable-options", "--format=json", "--report-time"]);
        command.env("RUSTC_BOOTSTRAP", "1");
        // Property tests give the same verdict for the same commit.
        command.env("PROPTEST_RNG_SEED", "1");
        Suite::new(&self.suite_name(binary), command, priority).with_format(Format::RustTests)
    }

    /// Returns the suite of the named tests, unless this machine can run none of them.
    fn rust_tests(&self, binary: &Executable, names: &[String]) -> Result<Option<Suite>, Failure> {
        let (package, target) = (self.package_of(binary), &binary.target);
        let is_left_out = |name: &&String| self.unmet_needs.iter().any(|need| name.contains(need));
        let (left_out, names): (Vec<_>, Vec<_>) = names.iter().partition(is_left_out);
        for name in left_out {
            println!("== left out: {name}");
        }
        if names.is_empty() {
            return Ok(None);
        }
        let sources = target.sources()?;
        let mut programs: Vec<&str> = package.programs_for(target, &sources);
        programs.extend(package.own_programs_for(target));
        let programs = programs.into_iter().map(|name| self.program(name));
        let executables = programs.chain([binary.path.clone()]).collect();

        let folder = package.folder.strip_prefix(&self.project.root).unwrap_or(&package.folder);
        let folder = format!("{}/", folder.display());
        let uses_harness = package.uses(BLACK_BOX) || package.uses("tests-remote");
        let is_input = files_read_by(sources, folder, uses_harness);
        let mut suite = self.test_binary(binary, priority_of(package));
        suite.command.arg("--exact").args(names);
        Ok(Some(suite.with_inputs(executables, is_input)))
    }

    /// Rustdoc would expand every library, only to find that most have no example.
    fn doc_tests(&self) -> Result<Option<Suite>, Failure> {
        let mut flags: Vec<&str> = Vec::new();
        for package in &self.packages {
            if package.has_doc_tests()? {
                flags.extend(["--package", &package.name]);
            }
        }
        let mut test = self.cargo(&["test", "--doc", "--locked", "--no-fail-fast", WITH_FEATURES]);
        test.args(&flags);
        Ok((!flags.is_empty()).then(|| Suite::new("doc tests", test, Priority::Background)))
    }

    fn npm_suite(&self, folder: &str, name: &str, script: &str, priority: Priority) -> Suite {
        let mut shell = Command::new("sh");
        workspace::add_test_tools(self.project, &mut shell)
            .args(["-c", script])
            .env("SCAIDRIVE_BIN_DIR", self.project.target.join("debug"))
            .current_dir(self.project.root.join(folder));
        Suite::new(name, shell, priority)
    }

    fn web_suites(&self) -> [Suite; 3] {
        let suite = |name, script, priority| self.npm_suite("api/web", name, script, priority);
        let is_web = |path: &str| is_data_in(path, "api/web/") || is_typescript(path);
        let browser = match self.tier {
            Tier::Quick => "npm run e2e -- --grep @quick",
            Tier::All => "npm run e2e",
        };
        let programs = PROGRAMS.map(|name| self.program(name)).into();
        [
            suite("web tests", "npm test", Priority::Normal).with_inputs(Vec::new(), is_web),
            suite("browser tests", browser, Priority::Foreground)
                .with_format(Format::Playwright)
                .with_inputs(programs, move |path| is_web(path) || is_data_in(path, "tests/")),
            suite("web lints and types", "npm run check", Priority::Background)
                .with_inputs(Vec::new(), is_web),
        ]
    }

    fn typescript_suites(&self) -> [Suite; 2] {
        let suite = |name, script, priority| self.npm_suite(npm::FOLDER, name, script, priority);
        let tests = match self.tier {
            Tier::Quick => "npm test -- --exclude 'tests/{cluster,guide,large}.test.ts'",
            Tier::All => "npm test",
        };
        let is_code = |path: &str| is_typescript(path) || is_data_in(path, "api/web/e2e/support/");
        let also_read = ["Cargo.toml", "LICENSE", "deploy/manual/user/typescript.md"];
        let programs = PROGRAMS.map(|name| self.program(name)).into();
        [
            suite("TypeScript tests", tests, Priority::Foreground)
                .with_inputs(programs, move |path| is_code(path) || also_read.contains(&path)),
            suite("TypeScript lints and types", "npm run check", Priority::Background)
                .with_inputs(Vec::new(), is_code),
        ]
    }

    fn real_tree(&self) -> Suite {
        let mut command = programs::tree_command(self.project, &self.project.target.join("debug"));
        if self.tier == Tier::Quick {
            command.arg("sync");
        }
        let executables = PROGRAMS.map(|name| self.program(name)).into();
        let folders = ["tests/", "api/python/", "api/web/", "deploy/manual/admin/"];
        Suite::new("real tree", command, Priority::Foreground)
            .with_inputs(executables, move |path| folders.iter().any(|it| is_data_in(path, it)))
    }

    /// Runs every step of the benchmark with few files, and checks no time.
    fn operations_benchmark(&self) -> Suite {
        let mut command = Command::new(self.program("xtask"));
        command.args(["bench", "--only", "operations", "--errors-only", "--binaries"]);
        command.arg(self.project.target.join("debug")).current_dir(&self.project.root);
        command.env("SCAIDRIVE_TEST_OPERATIONS_FILES", "300");
        let executables = ["scaidrived", "xtask"].map(|name| self.program(name)).into();
        Suite::new("operations benchmark", command, Priority::Foreground)
            .with_inputs(executables, |_| false)
    }

    fn python_check(&self, name: &str, arguments: &[&str]) -> Suite {
        let mut command = Command::new(python::programs(self.project).join("python"));
        command.args(arguments).current_dir(&self.project.root);
        Suite::new(name, command, Priority::Background)
            .with_inputs(Vec::new(), |path| !path.ends_with(".rs") && !path.ends_with(".md"))
    }

    /// No analyser checks types: Debian 12 and conda-forge package neither PHPStan nor Psalm.
    fn php_lints(&self) -> Suite {
        const EXPORTER: &str = "api/import/nextcloud/";
        let mut command = Command::new("phpcs");
        command.args(["-q", "-s"]).current_dir(self.project.root.join(EXPORTER));
        Suite::new("PHP lints", command, Priority::Background)
            .with_inputs(Vec::new(), |path| is_data_in(path, EXPORTER))
    }

    fn simulation(&self, name: &str, arguments: &[&str]) -> Suite {
        let simulator = self.program("simulator");
        let mut command = Command::new(&simulator);
        command.args(arguments).current_dir(&self.project.root);
        Suite::new(name, command, Priority::Background)
            .with_inputs(vec![simulator], |path| is_data_in(path, "simulator/"))
    }
}

/// Whether the TypeScript package is built from this file. The web app imports that package.
fn is_typescript(path: &str) -> bool {
    is_data_in(path, npm::FOLDER) || path == "deploy/openapi.json"
}

/// Tests do not depend on real time if they use the simulator's clock, or have no runtime.
fn priority_of(package: &Package) -> Priority {
    let uses_machine = ["node-os", BLACK_BOX, "tests-remote", "xtask"].map(|it| package.uses(it));
    let uses_real_clock = package.uses("tokio") && !package.uses("simulator-world");
    if uses_machine.contains(&true) || uses_real_clock {
        Priority::Foreground
    } else {
        Priority::Background
    }
}
