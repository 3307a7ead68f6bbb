//! Formats the report of a failed run: the violated guarantee, the related lines of the trace, and
//! the command that replays it.

use std::collections::BTreeSet;
use std::fmt::Write;

use crate::check::Violation;
use crate::cluster::RESPONSE_EVENT;
use crate::fault::profile;
use crate::options::{Options, Seed};
use crate::run::{Run, RunResult};

const TRACE_LINES_MAX: usize = 25;

fn describe(seed: Seed, violation: &Violation) -> String {
    let Violation { guarantee, stated_in, what, .. } = violation;
    format!("seed {seed} violates a guarantee: {guarantee}\n  stated in {stated_in}\n  {what}\n")
}

pub(crate) fn short(seed: Seed, result: &RunResult, command: &str) -> String {
    let all: String = result.violations.iter().map(|violation| describe(seed, violation)).collect();
    format!("{all}replay: {command}")
}

/// Adds lines of the trace, which it gets by repeating the run.
pub(crate) fn long(run: &Run, result: &RunResult, command: &str) -> String {
    let seed = run.options.seed();
    let rerun = Run { trace_kept: usize::MAX, ..run.clone() }.run();
    let mut text = String::new();
    for violation in &rerun.violations {
        text.push_str(&describe(seed, violation));
        text.push_str("  related lines of the trace:\n");
        for line in related_lines(&rerun.lines, violation) {
            let _ = writeln!(text, "    {line}");
        }
    }
    // Log lines contain real times, which change the hash.
    if run.log.is_none() && rerun.hash != result.hash {
        let (first, second) = (&result.hash, &rerun.hash);
        let _ = writeln!(text, "the run is not deterministic: trace {first}, then {second}");
    }
    let _ = write!(text, "replay: {command}");
    text
}

/// The events to show if no line matches a violation's keys.
const EVENTS: [&str; 6] =
    [" - fault ", " - up ", " - failed ", " - removed ", " - absent ", " - phase "];
/// Later requests come from the checks, not from the workload.
const CHECKS: &str = " - phase checks";

/// Returns the last lines that mention one of the violation's keys, with the responses to any
/// requests among them.
pub(crate) fn related_lines<'a>(lines: &'a [String], violation: &Violation) -> Vec<&'a str> {
    let mut names: BTreeSet<&str> = violation.trace_keys.iter().map(String::as_str).collect();
    if names.is_empty() {
        names.extend(EVENTS);
    }
    let checks = lines.iter().position(|line| line.ends_with(CHECKS)).unwrap_or(lines.len());
    let events = BTreeSet::from(EVENTS);
    let searches = [(&lines[..checks], &names), (lines, &names), (lines, &events)];
    let mut result = searches.into_iter().map(|(lines, names)| last_matches(lines, names));
    result.find(|result| !result.is_empty()).unwrap_or_default()
}

fn last_matches<'a>(lines: &'a [String], names: &BTreeSet<&str>) -> Vec<&'a str> {
    let mut requests = BTreeSet::new();
    let mut result = Vec::new();
    for line in lines {
        let mut words = line.split(' ').skip(2);
        let (what, number) = (words.next(), words.next());
        let is_match = names.iter().any(|name| mentions(line, name));
        if is_match && what == Some("ask") {
            requests.extend(number);
        }
        let is_response =
            what == Some(RESPONSE_EVENT) && number.is_some_and(|number| requests.contains(number));
        if is_match || is_response {
            result.push(line.as_str());
        }
    }
    result.split_off(result.len().saturating_sub(TRACE_LINES_MAX))
}

/// `operation-1` does not match `operation-10`.
fn mentions(line: &str, name: &str) -> bool {
    let is_number = name.ends_with(|last: char| last.is_ascii_digit());
    line.match_indices(name).any(|(at, _)| {
        !is_number || !line[at + name.len()..].starts_with(|next: char| next.is_ascii_digit())
    })
}

/// Describes the options and the fault plan.
pub(crate) fn describe_run(run: &Run) -> String {
    let Options { nodes, drives, length_ms, network, damages, workload, .. } = &run.options;
    let Options { members, tuning, faults, .. } = &run.options;
    let mut text = format!(
        "seed {}: {nodes} nodes with {drives} drives each, {} s\n",
        run.options.seed(),
        *length_ms as f64 / 1_000.0
    );
    let _ = writeln!(text, "feature level: {}, at the beginning", run.options.level);
    let _ = writeln!(text, "zones: {}", run.options.zones.unwrap_or("one"));
    let _ = writeln!(text, "network: {network:?}");
    let _ = writeln!(text, "chunks: {}, at the beginning", profile(&run.options));
    let _ = writeln!(text, "members: {members:?}");
    let _ = writeln!(text, "settings: {tuning:?}");
    let _ = writeln!(text, "milliseconds between faults, on average: {faults:?}");
    let _ = writeln!(text, "damages: {damages:?}");
    let _ = writeln!(text, "pack files are deleted at the end: {}", run.options.loses_packs);
    let _ = match run.options.sync {
        Some(sync) => writeln!(text, "workload: {sync:?}"),
        None => writeln!(text, "workload: {workload:?}"),
    };
    if let Some(bug) = run.bug {
        let _ = writeln!(text, "planted: {bug:?}");
    }
    let _ = write!(text, "faults: {}", run.plan.0.len());
    for planned in &run.plan.0 {
        let _ = write!(text, "\n  {planned}");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::{RESPONSE_EVENT, related_lines};
    use crate::check::Violation;

    #[test]
    fn only_matching_requests_and_their_responses_are_shown() {
        let ok = format!("3 - {RESPONSE_EVENT} 5 200");
        let conflict = format!("4 - {RESPONSE_EVENT} 4 409");
        let lines = [
            "1 - ask 4 2 1 POST /files operation-1",
            "2 - ask 5 2 1 POST /files operation-10",
            ok.as_str(),
            conflict.as_str(),
            "5 - phase checks",
            "6 - ask 6 2 1 POST /files operation-1",
        ];
        let lines = lines.map(str::to_owned);
        let violation = Violation {
            guarantee: "",
            stated_in: "",
            what: String::new(),
            trace_keys: vec!["operation-1".to_owned()],
        };
        assert_eq!(related_lines(&lines, &violation), [&lines[0], &lines[3]]);
        assert_eq!(related_lines(&lines[4..], &violation), [&lines[5]], "only a check matches");
        assert_eq!(related_lines(&lines[1..5], &violation), [&lines[4]], "no line matches");
    }
}
