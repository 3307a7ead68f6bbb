//! Runs every lint, and the tests of one tier.
//!
//! Formatting and the tidy rules come first, then the build. After it, two suites that depend on
//! real time run side by side, because they often wait. The other suites use the CPU time that is
//! left, unit tests first.

mod cache;
mod inputs;
mod output;
mod plan;
mod process;
mod report;
mod runner;
mod suite;
#[cfg(test)]
mod tests;
mod tiers;
mod unbuilt;

use std::process::ExitCode;
use std::thread;

use crate::failure::Failure;
use crate::project::{self, Project, cargo};
use crate::{npm, python};
use plan::Plan;
use runner::{Options, Runner};
use tiers::Tier;

pub(crate) fn run(project: &Project, arguments: &[String]) -> Result<ExitCode, Failure> {
    let mut keeps_going = false;
    let mut tier = Tier::Quick;
    for flag in arguments {
        match flag.as_str() {
            "--keep-going" => keeps_going = true,
            "--all" => tier = Tier::All,
            _ => return Err(Failure::Usage),
        }
    }
    let skips_unchanged = !std::env::var("CI").is_ok_and(|value| value == "true");
    let runner = Runner::new(project, Options { keeps_going, skips_unchanged })?;
    let plan = Plan::new(project, tier)?;
    // A download at the lowest priority would hold Cargo's package lock against the build.
    project::run(cargo(&["fetch", "--locked", "--quiet"]).current_dir(&project.root))?;
    thread::scope(|threads| {
        // This check uses the core that is free while the build waits for one large package.
        threads.spawn(|| runner.run(&plan.windows_check()));
        check_style(&plan, &runner);
        if !runner.is_stopped() {
            build_and_test(project, &plan, &runner);
        }
    });
    let report = runner.into_report();
    print!("{report}");
    Ok(if report.has_failures() { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

fn check_style(plan: &Plan, runner: &Runner) {
    thread::scope(|threads| {
        threads.spawn(|| runner.run(&plan.format_check()));
        for binary in runner.run(&plan.tidy_build()).iter().filter(|binary| binary.is_test) {
            runner.run(&plan.tidy(binary));
        }
    });
}

fn build_and_test(project: &Project, plan: &Plan, runner: &Runner) {
    let built = thread::scope(|threads| {
        threads.spawn(|| runner.check("Python tools", python::prepare(project)));
        threads.spawn(|| runner.check("TypeScript tools", npm::prepare(project)));
        runner.run(&plan.build())
    });
    runner.end_build();
    if !runner.is_stopped() {
        let tests = built.iter().filter(|binary| binary.is_test);
        let paths: Vec<_> = tests.map(|binary| binary.path.as_path()).collect();
        runner.check("tests in no tier", unbuilt::check(project, &paths));
    }
    if !runner.is_stopped()
        && let Some(suites) = runner.check("finding the tests", plan.suites(&built))
    {
        runner.run_all(suites, &built);
    }
}
