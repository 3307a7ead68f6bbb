//! Reads results from a suite's output, and prints failures as they appear.

use std::collections::BTreeSet;
use std::process::ExitStatus;

use serde_json::Value;

use crate::workspace::Executable;

/// How much of a failed suite's other output is shown. Its log has all of it.
const SHOWN_LINES_MAX: usize = 400;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Format {
    /// Only the exit status counts.
    Text,
    /// Cargo's JSON messages. A warning is a failure.
    Cargo,
    /// The JSON events of Rust's test harness.
    RustTests,
    /// Playwright's list of tests.
    Playwright,
}

#[derive(PartialEq)]
pub(super) struct FailedCheck {
    pub(super) name: String,
    pub(super) details: String,
}

/// What one suite has reported.
pub(super) struct Output {
    pub(super) suite: String,
    pub(super) passed: usize,
    pub(super) failures: Vec<FailedCheck>,
    pub(super) test_seconds: Vec<(String, f64)>,
    pub(super) executables: Vec<Executable>,
    format: Format,
    running_tests: BTreeSet<String>,
    other_lines: Vec<String>,
}

impl Output {
    pub(super) fn new(suite: &str, format: Format) -> Self {
        Self {
            suite: suite.to_owned(),
            passed: 0,
            failures: Vec::new(),
            test_seconds: Vec::new(),
            executables: Vec::new(),
            format,
            running_tests: BTreeSet::new(),
            other_lines: Vec::new(),
        }
    }

    pub(super) fn read(&mut self, line: &str) {
        match self.format {
            Format::Text => {}
            Format::Cargo => match find_json(line, r#"{"reason":"#) {
                Some(message) => return self.read_cargo_message(&message),
                None => {
                    println!("{line}");
                    if line.trim_start().starts_with("Compiling ") {
                        return;
                    }
                }
            },
            Format::RustTests => {
                if let Some(event) = find_json(line, r#"{ "type":"#) {
                    return self.read_test_event(&event);
                }
            }
            Format::Playwright => {
                if let Some(test) = parse_passed_browser_test(line) {
                    self.passed += 1;
                    return self.test_seconds.push(test);
                } else if line.contains('✘') {
                    println!("== FAILED {}: {}", self.suite, line.trim());
                }
            }
        }
        self.other_lines.push(line.to_owned());
    }

    /// Counts the exit status, unless failed tests already explain it.
    pub(super) fn finish(&mut self, status: ExitStatus) {
        let is_explained = self.format == Format::RustTests
            && !self.failures.is_empty()
            && self.running_tests.is_empty();
        if !status.success() && !is_explained {
            let first = self.other_lines.len().saturating_sub(SHOWN_LINES_MAX);
            let mut lines = self.other_lines.split_off(first);
            lines.extend(self.running_tests.iter().map(|name| format!("did not finish: {name}")));
            self.fail(&status.to_string(), &lines.join("\n"));
        } else if self.failures.is_empty() && self.format != Format::RustTests {
            self.passed = self.passed.max(1);
        }
    }

    pub(super) fn fail(&mut self, what: &str, details: &str) {
        let name = format!("{}: {what}", self.suite);
        let failure = FailedCheck { name, details: details.trim_end().to_owned() };
        // A library and its unit tests report the same lints.
        if !self.failures.contains(&failure) {
            println!("== FAILED {}\n{}", failure.name, failure.details);
            self.failures.push(failure);
        }
    }

    fn read_cargo_message(&mut self, message: &Value) {
        self.executables.extend(Executable::parse(message));
        let field = |name: &str| message["message"][name].as_str().unwrap_or_default();
        if field("level") == "warning" || field("level").starts_with("error") {
            self.fail(field("message"), field("rendered"));
        }
    }

    fn read_test_event(&mut self, event: &Value) {
        let Some(name) = event["name"].as_str() else { return };
        let field = |name: &str| event[name].as_str().unwrap_or_default();
        match field("event") {
            "started" => {
                self.running_tests.insert(name.to_owned());
                return;
            }
            "timeout" => return println!("== {}: {name} is still running", self.suite),
            "ok" => self.passed += 1,
            "failed" => self.fail(name, &[field("stdout"), field("message")].concat()),
            _ => {}
        }
        self.running_tests.remove(name);
        self.test_seconds.extend(event["exec_time"].as_f64().map(|time| (name.to_owned(), time)));
    }
}

/// Another process may have written to the same line.
fn find_json(line: &str, start: &str) -> Option<Value> {
    serde_json::Deserializer::from_str(&line[line.find(start)?..]).into_iter().next()?.ok()
}

fn parse_passed_browser_test(line: &str) -> Option<(String, f64)> {
    let (_, test) = line.trim_start().strip_prefix('✓')?.split_once("› ")?;
    let (name, time) = test.rsplit_once(" (")?;
    let seconds = [("ms)", 0.001), ("s)", 1.0), ("m)", 60.0)]
        .iter()
        .find_map(|(unit, factor)| Some(time.strip_suffix(unit)?.parse::<f64>().ok()? * factor))?;
    Some((name.to_owned(), seconds))
}
