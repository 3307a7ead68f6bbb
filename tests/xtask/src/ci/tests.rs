//! The runner, with shell scripts as suites.

use std::fs;
use std::process::Command;

use super::output::Format;
use super::report::{Outcome, Report};
use super::runner::{Options, Runner};
use super::suite::{Priority, Suite};
use crate::project::{Project, run_quietly};

const DEFAULT: Options = Options { keeps_going: false, skips_unchanged: true };

struct Checkout(Project);

impl Checkout {
    fn new(name: &str) -> Self {
        let root = std::env::temp_dir().join(format!("xtask-{name}-{}", std::process::id()));
        fs::create_dir_all(&root).unwrap();
        let checkout = Self(Project { target: root.join("target"), root });
        checkout.edit("git init && touch program input");
        checkout
    }

    fn edit(&self, script: &str) {
        run_quietly(&mut self.suite("edit", script).command).unwrap();
    }

    fn suite(&self, name: &str, script: &str) -> Suite {
        let mut shell = Command::new("sh");
        shell.args(["-c", script]).current_dir(&self.0.root);
        Suite::new(name, shell, Priority::Foreground)
    }

    fn run(&self, options: Options, suites: Vec<Suite>) -> Report {
        let runner = Runner::new(&self.0, options).unwrap();
        runner.run_all(suites, &[]);
        runner.into_report()
    }

    fn is_skipped(&self, options: Options, script: &str) -> bool {
        let (suite, program) = (self.suite("a", script), self.0.root.join("program"));
        let runner = Runner::new(&self.0, options).unwrap();
        runner.run(&suite.with_inputs(vec![program], |path| path.starts_with("input")));
        runner.into_report().suites[0].1 == Outcome::Unchanged
    }
}

impl Drop for Checkout {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0.root);
    }
}

#[test]
fn a_failure_ends_running_suites_and_starts_no_more() {
    let checkout = Checkout::new("stop");
    checkout.edit("mkfifo started");
    let suites = [("a", "echo > started; sleep 600"), ("b", "! cat started"), ("c", "true")];
    let suites = suites.map(|(name, script)| checkout.suite(name, script));
    let log = checkout.run(DEFAULT, suites.into()).to_string();
    assert!(log.ends_with("because of a failure: 2\n0 passed, 1 failed\n"), "{log}");
}

#[test]
fn keep_going_reports_every_failure() {
    let checkout = Checkout::new("keep-going");
    let suites = vec![
        checkout.suite("a", "printf first; false"),
        checkout.suite("b", "echo second >&2; false"),
        checkout.suite("c", "true"),
        Suite { priority: Priority::Background, ..checkout.suite("d", "[ $(nice) = 19 ]") },
        checkout.suite("e", "true").with_inputs(vec!["program".into()], |_| false),
    ];
    let log = checkout.run(Options { keeps_going: true, ..DEFAULT }, suites).to_string();
    for expected in ["\nfirst\n", "\nsecond\n", "program is not built", "\n2 passed, 3 failed\n"] {
        assert!(log.contains(expected), "{expected}: {log}");
    }
}

#[test]
fn results_are_read_from_the_output() {
    let passed = r#"noise{ "type": "test", "name": "t", "event": "ok", "exec_time": 2.5 }"#;
    let failed = r#"{ "type": "test", "name": "t", "event": "failed", "stdout": "why" }"#;
    let started = r#"{ "type": "test", "name": "t", "event": "started" }"#;
    let lint = r#"{"reason":"","message":{"level":"warning","message":"m","rendered":"where"}}"#;
    let browser = "  ✓  1 [app] › t (u) (1.5m)";
    let checkout = Checkout::new("output");
    for (format, line, code, expected) in [
        (Format::RustTests, passed, 0, "2.5  a: t\n\n1 passed, 0 failed"),
        (Format::RustTests, failed, 101, "why\n\nFAILED a: t\n0 passed, 1 failed"),
        (Format::RustTests, started, 134, "did not finish: t"),
        (Format::Cargo, lint, 0, "where\n\nFAILED a: m\n0 passed, 1 failed"),
        (Format::Playwright, browser, 0, "90.0  a: t (u)\n\n1 passed, 0 failed"),
    ] {
        let suite = checkout.suite("a", &format!("echo '{line}'; exit {code}"));
        let log = checkout.run(DEFAULT, vec![suite.with_format(format)]).to_string();
        assert!(log.contains(expected), "{expected}: {log}");
    }
}

#[test]
fn a_passed_suite_is_skipped_until_an_input_changes() {
    let checkout = Checkout::new("inputs");
    for (edit, expected) in [
        ("true", false),
        ("touch input other; git add input", true),
        ("echo a > input", false),
        ("echo b > input", false),
        ("chmod +x input", false),
        ("touch input2", false),
        ("rm input", false),
        ("echo a > program", false),
        ("true", true),
    ] {
        checkout.edit(edit);
        assert_eq!(checkout.is_skipped(DEFAULT, "true"), expected, "{edit}");
    }
    assert!(!checkout.is_skipped(Options { skips_unchanged: false, ..DEFAULT }, "true"));
}

#[test]
fn a_failure_or_an_edit_during_the_run_is_not_recorded() {
    let checkout = Checkout::new("records");
    for script in ["true", "false", "false", "echo b > input", "echo b > input"] {
        checkout.edit("echo a > input");
        assert!(!checkout.is_skipped(DEFAULT, script), "{script}");
    }
}

#[test]
fn a_file_with_tests_must_be_in_a_test_binary() {
    let checkout = Checkout::new("unbuilt");
    let check = || super::unbuilt::check(&checkout.0, &[&checkout.0.root.join("program")]);
    checkout.edit("echo '#[test]' > built.rs; touch plain.rs; echo built.rs: > program.d");
    check().unwrap();
    checkout.edit("cp built.rs forgotten.rs");
    assert!(check().unwrap_err().to_string().starts_with("forgotten.rs: no test binary"));
}
