//! Every check and every test.
//!
//! After the build, the Rust tests and the browser tests run side by side, because both often wait.
//! Checks that do not depend on real time use the CPU time that is left.

use std::path::Path;
use std::process::Command;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use crate::failure::Failure;
use crate::project::{self, Project, cargo, describe};
use crate::{bench, cross, python};

/// A node's search workers lower their own priority to 19. Busy tests at normal priority would
/// starve them.
const TEST_NICENESS: &str = "14";
const BACKGROUND_NICENESS: &str = "19";

/// The name and the duration of each step.
type StepTimes<'a> = Vec<(&'a str, Duration)>;

#[derive(Clone, Copy)]
enum Program {
    Cargo,
    /// As the build step left it.
    Simulator,
    /// In the web app's folder.
    Npm,
    /// The interpreter that has the packages of `python.txt`.
    Python,
}

struct Step {
    name: &'static str,
    program: Program,
    arguments: &'static [&'static str],
}

impl Step {
    fn command(&self, project: &Project) -> (&'static str, Command) {
        let mut command = match self.program {
            Program::Cargo => cargo(&[]),
            Program::Simulator => Command::new(project.target.join("debug/simulator")),
            Program::Python => Command::new(python::programs(project).join("python")),
            Program::Npm => {
                let mut npm = Command::new("npm");
                npm.env("SCAIDRIVE_BIN_DIR", project.target.join("debug"));
                npm
            }
        };
        let folder = if matches!(self.program, Program::Npm) { "api/web" } else { "." };
        command
            .args(self.arguments)
            .current_dir(project.root.join(folder))
            // Property tests give the same verdict for the same commit.
            .env("PROPTEST_RNG_SEED", "1")
            .env("RUSTC_WORKSPACE_WRAPPER", project.root.join("tests/xtask/clippy-wrapper.sh"));
        (self.name, command)
    }
}

/// Returns the same step at a lower priority.
fn with_niceness<'a>(niceness: &str, (name, command): (&'a str, Command)) -> (&'a str, Command) {
    let mut nice = Command::new("nice");
    nice.args(["-n", niceness]).arg(command.get_program()).args(command.get_args());
    nice.current_dir(command.get_current_dir().expect("every step has a folder"));
    for (variable, value) in command.get_envs() {
        match value {
            Some(value) => nice.env(variable, value),
            None => nice.env_remove(variable),
        };
    }
    (name, nice)
}

const FORMAT: Step =
    Step { name: "form", program: Program::Cargo, arguments: &["fmt", "--all", "--check"] };

/// Black-box tests start the binaries, which `cargo test` does not build. Building the tests in the
/// same step gives both the same features, so that no dependency is built twice. Clippy does the
/// compiling, and the build of the web app installs its npm packages.
const BUILD: Step = Step {
    name: "lints and build",
    program: Program::Cargo,
    arguments: &[
        "build",
        "--workspace",
        "--bins",
        "--tests",
        "--examples",
        "--locked",
        "--keep-going",
    ],
};

const TESTS: Step = Step {
    name: "tests",
    program: Program::Cargo,
    arguments: &["test", "--workspace", "--locked", "--no-fail-fast"],
};

/// Vitest's timeouts count wall time, so this step runs at normal priority.
const WEB_TESTS: Step = Step { name: "web tests", program: Program::Npm, arguments: &["test"] };

const BROWSER_TESTS: Step =
    Step { name: "browser tests", program: Program::Npm, arguments: &["run", "e2e"] };

/// These run beside the tests, on the CPU time that tests leave unused while they wait.
const BACKGROUND: [Step; 8] = [
    Step { name: "web lints", program: Program::Npm, arguments: &["run", "lint"] },
    Step { name: "web types", program: Program::Npm, arguments: &["run", "typecheck"] },
    Step {
        name: "Python lints",
        program: Program::Python,
        arguments: &["-m", "ruff", "check", "--no-cache"],
    },
    Step {
        name: "Python types",
        program: Program::Python,
        arguments: &["-m", "mypy", "--config-file", "tests/xtask/mypy.ini"],
    },
    Step {
        name: "seeds",
        program: Program::Simulator,
        arguments: &["swarm", "--from", "1", "--seeds", "8"],
    },
    // Seeds that nobody has run before: the first line says which.
    Step {
        name: "fresh seeds",
        program: Program::Simulator,
        arguments: &["swarm", "--seeds", "8"],
    },
    Step {
        name: "sync seeds",
        program: Program::Simulator,
        arguments: &["swarm", "--sync", "--from", "1", "--seeds", "8"],
    },
    Step { name: "stories", program: Program::Simulator, arguments: &["scenario", "--all"] },
];

/// Returns the CPU seconds of the child processes that have ended since the last call. The kernel
/// adds a child's time when it ends, so steps that overlap are still told apart.
fn take_cpu_seconds() -> f64 {
    static COUNTED: Mutex<f64> = Mutex::new(0.0);
    let mut counted = COUNTED.lock().expect("no holder panics");
    let total = bench::cpu_seconds(&[std::process::id()]).unwrap_or(f64::NAN);
    total - std::mem::replace(&mut *counted, total)
}

fn run_steps<'a>(
    commands: impl IntoIterator<Item = (&'a str, Command)>,
    run: fn(&mut Command) -> Result<(), Failure>,
) -> Result<StepTimes<'a>, Failure> {
    let mut took = Vec::new();
    for (name, mut command) in commands {
        println!("== {name}: {}", describe(&command));
        let start = Instant::now();
        let done = run(&mut command);
        let (span, cpu) = (start.elapsed(), take_cpu_seconds());
        if let Err(failure) = done {
            println!("== {name}: FAILED after {:.1} s, CPU {cpu:.0} s", span.as_secs_f64());
            return Err(failure);
        }
        println!("== {name}: {:.1} s, CPU {cpu:.0} s", span.as_secs_f64());
        took.push((name, span));
    }
    Ok(took)
}

fn in_parallel<A: Send, B>(first: impl FnOnce() -> A + Send, second: impl FnOnce() -> B) -> (A, B) {
    std::thread::scope(|threads| {
        let first = threads.spawn(first);
        let second = second();
        (first.join().expect("a step does not panic"), second)
    })
}

/// Returns the name suffixes of the tests that this machine cannot run.
fn unmet_needs() -> Result<Vec<&'static str>, Failure> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let has = |program| std::env::split_paths(&path).any(|folder| folder.join(program).is_file());
    let is_root = project::output(Command::new("id").arg("-u"))?.trim() == "0";
    let needs = [
        ("_needs_root", is_root),
        ("_needs_vault", has("vault")),
        ("_needs_garage", has("garage")),
    ];
    Ok(needs.into_iter().filter(|(_, is_met)| !is_met).map(|(suffix, _)| suffix).collect())
}

fn print_skipped_tests(project: &Project, suffixes: &[&str]) -> Result<(), Failure> {
    let (_, mut list) = TESTS.command(project);
    let listed = project::output(list.args(["--tests", "--", "--list"]).args(suffixes))?;
    for name in listed.lines().filter_map(|line| line.strip_suffix(": test")) {
        println!("== left out: {name}");
    }
    Ok(())
}

fn test(project: &Project, python: &Path) -> Result<StepTimes<'static>, Failure> {
    let suite = |step: Step| {
        let (name, mut command) = with_niceness(TEST_NICENESS, step.command(project));
        command.env(python::VARIABLE, python);
        (name, command)
    };
    let (mut rust, unmet) = (suite(TESTS), unmet_needs()?);
    rust.1.arg("--").args(unmet.iter().flat_map(|suffix| ["--skip", suffix]));
    let background =
        BACKGROUND.iter().map(|step| with_niceness(BACKGROUND_NICENESS, step.command(project)));
    let web = [WEB_TESTS.command(project), suite(BROWSER_TESTS)];
    // Only the Rust tests print as they run, so that the log ends with the details of any failure.
    let quietly = |steps: Vec<_>| run_steps(steps, project::run_quietly);
    let (background, (web, rust)) = in_parallel(
        || quietly(background.collect()),
        || in_parallel(|| quietly(web.into()), || run_steps([rust], project::run)),
    );
    if !unmet.is_empty() {
        print_skipped_tests(project, &unmet)?;
    }
    // The caller prints the failure that is returned.
    let results = [rust, web, background];
    for failure in results.iter().filter_map(|result| result.as_ref().err()).skip(1) {
        eprintln!("xtask: {failure}");
    }
    Ok(results.into_iter().collect::<Result<Vec<_>, _>>()?.concat())
}

/// Also returns when the build ended.
fn build_and_test(project: &Project) -> Result<(StepTimes<'static>, Instant), Failure> {
    let prepare_python = || {
        python::prepare(project)
            .inspect(|_| println!("== Python tools: CPU {:.0} s", take_cpu_seconds()))
    };
    let (python, built) =
        in_parallel(prepare_python, || run_steps([BUILD.command(project)], project::run));
    let built_at = Instant::now();
    Ok(([built?, test(project, &python?)?].concat(), built_at))
}

fn summary(build: Duration, after: Duration) -> String {
    let (build, after) = (build.as_secs_f64(), after.as_secs_f64());
    format!(
        "all passed: {build:.0} s to build, then {after:.0} s, {:.2} x the build",
        after / build
    )
}

pub(crate) fn run(project: &Project) -> Result<(), Failure> {
    println!("== set-up: CPU {:.0} s", take_cpu_seconds());
    let formatted = run_steps([FORMAT.command(project)], project::run)?;
    // A download at the lowest priority would hold Cargo's package lock against the build.
    let mut fetch = cargo(&["fetch", "--locked", "--quiet", "--target", cross::WINDOWS]);
    project::run(fetch.current_dir(&project.root))?;
    // This check uses the core that is free while the build waits for one large package.
    let windows = ("client for Windows", cross::check(project, cross::WINDOWS));
    let (windows, start) = (with_niceness(BACKGROUND_NICENESS, windows), Instant::now());
    let (checked, tested) =
        in_parallel(|| run_steps([windows], project::run_quietly), || build_and_test(project));
    let (tested, built_at) = tested?;
    let took = [formatted, tested, checked?].concat();
    let parts: Vec<String> =
        took.iter().map(|(name, span)| format!("{name} {:.0} s", span.as_secs_f64())).collect();
    println!("== {}", parts.join(", "));
    println!("== {}", summary(built_at - start, built_at.elapsed()));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn command(line: &str) -> Command {
        let mut parts = line.split(' ');
        let mut command = Command::new(parts.next().expect("a program"));
        command.args(parts);
        command
    }

    #[test]
    fn the_first_failure_ends_it() {
        let mut started = Vec::new();
        let lines = ["true", "false", "true"];
        let commands = lines.iter().map(|line| {
            started.push(*line);
            (*line, command(line))
        });
        let failure = run_steps(commands, project::run).expect_err("the second one fails");
        assert!(matches!(&failure, Failure::Exit { command, .. } if command == "false"));
        assert_eq!(started, ["true", "false"]);
    }

    #[test]
    fn a_quiet_step_reports_its_output_when_it_fails() {
        let step = [("a", command("ls -d / /nonexistent"))];
        let failure = run_steps(step, project::run_quietly).expect_err("one path is missing");
        let Failure::Exit { said, .. } = failure else { panic!("{failure}") };
        assert!(said.starts_with("/\n") && said.contains("/nonexistent"), "{said}");
    }

    #[test]
    fn a_background_step_keeps_its_environment() {
        let mut step = command("printenv STEP");
        step.env("STEP", "kept").current_dir("/");
        assert_eq!(project::output(&mut with_niceness("1", ("a", step)).1).unwrap(), "kept\n");
    }

    #[test]
    fn every_step_is_timed() {
        let took = run_steps([("a", command("true")), ("b", command("true"))], project::run)
            .expect("both pass");
        assert_eq!(took.iter().map(|(name, _)| *name).collect::<Vec<_>>(), ["a", "b"]);
    }
}
