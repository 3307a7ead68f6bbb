//! A violation, told so that somebody can act: what was promised where, what is so instead, what
//! happened around it, and how to see it again.

use std::collections::BTreeSet;
use std::fmt::Write;

use crate::check::Violation;
use crate::fault::profile;
use crate::options::{Options, Seed};
use crate::run::{Found, Run};

/// How many lines of the trace are shown with a violation.
const SHOWN: usize = 25;

/// A promise that was broken, as it is told.
fn told(seed: Seed, violation: &Violation) -> String {
    let Violation { promise, promised_in, what, .. } = violation;
    format!("seed {seed} violates a guarantee: {promise}\n  stated in {promised_in}\n  {what}\n")
}

/// What is told at once. `again` is the command that shows it again.
pub(crate) fn short(seed: Seed, found: &Found, again: &str) -> String {
    let all: String = found.violations.iter().map(|violation| told(seed, violation)).collect();
    format!("{all}look: {again}")
}

/// Everything about a run that broke a promise. The lines of the trace come from running it once
/// more, which must find the same.
pub(crate) fn long(run: &Run, found: &Found, again: &str) -> String {
    let seed = run.options.seed();
    let twice = Run { kept: usize::MAX, ..run.clone() }.run();
    let mut text = String::new();
    for violation in &twice.violations {
        text.push_str(&told(seed, violation));
        text.push_str("  last of the trace that touches it:\n");
        for line in touching(&twice.lines, violation) {
            let _ = writeln!(text, "    {line}");
        }
    }
    // What is logged names the machine's own time.
    if run.log.is_none() && twice.hash != found.hash {
        let (first, second) = (&found.hash, &twice.hash);
        let _ = writeln!(text, "it is not the same twice: trace {first}, then {second}");
    }
    let _ = write!(text, "look: {again}");
    text
}

/// What is around a violation that names nothing, or nothing that the trace knows.
const EVENTS: [&str; 6] =
    [" - fault ", " - up ", " - failed ", " - removed ", " - absent ", " - phase "];
/// From here on the checks themselves ask.
const CHECKS: &str = " - phase checks";

/// The last lines that name anything of a violation, in order, and the answers to the requests
/// among them.
pub(crate) fn touching<'a>(lines: &'a [String], violation: &Violation) -> Vec<&'a str> {
    let mut names: BTreeSet<&str> = violation.touching.iter().map(String::as_str).collect();
    if names.is_empty() {
        names.extend(EVENTS);
    }
    let checks = lines.iter().position(|line| line.ends_with(CHECKS)).unwrap_or(lines.len());
    let events = BTreeSet::from(EVENTS);
    let places = [(&lines[..checks], &names), (lines, &names), (lines, &events)];
    let mut found = places.into_iter().map(|(lines, names)| last_of(lines, names));
    found.find(|found| !found.is_empty()).unwrap_or_default()
}

fn last_of<'a>(lines: &'a [String], names: &BTreeSet<&str>) -> Vec<&'a str> {
    let mut asked = BTreeSet::new();
    let mut found = Vec::new();
    for line in lines {
        let mut words = line.split(' ').skip(2);
        let (what, number) = (words.next(), words.next());
        let touches = names.iter().any(|name| mentions(line, name));
        if touches && what == Some("ask") {
            asked.extend(number);
        }
        let answers = what == Some("told") && number.is_some_and(|number| asked.contains(number));
        if touches || answers {
            found.push(line.as_str());
        }
    }
    found.split_off(found.len().saturating_sub(SHOWN))
}

/// Whether a line has the name in it, and not the beginning of a longer number.
fn mentions(line: &str, name: &str) -> bool {
    let is_number = name.ends_with(|last: char| last.is_ascii_digit());
    line.match_indices(name).any(|(at, _)| {
        !is_number || !line[at + name.len()..].starts_with(|next: char| next.is_ascii_digit())
    })
}

/// The options and the plan, as people read them.
pub(crate) fn head(run: &Run) -> String {
    let Options { nodes, drives, length_ms, network, damages, workload, .. } = &run.options;
    let Options { members, tuning, faults, .. } = &run.options;
    let mut text = format!(
        "seed {}: {nodes} nodes with {drives} drives each, {} s\n",
        run.options.seed(),
        *length_ms as f64 / 1_000.0
    );
    let _ = writeln!(text, "feature level: {}, at the beginning", run.options.level);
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
    use super::touching;
    use crate::check::Violation;

    #[test]
    fn what_touches_a_violation_is_shown_with_its_answers_and_nothing_else() {
        let lines = [
            "1 - ask 4 2 1 POST /files operation-1",
            "2 - ask 5 2 1 POST /files operation-10",
            "3 - told 5 200",
            "4 - told 4 409",
            "5 - phase checks",
            "6 - ask 6 2 1 POST /files operation-1",
        ];
        let lines = lines.map(str::to_owned);
        let violation = Violation {
            promise: "",
            promised_in: "",
            what: String::new(),
            touching: vec!["operation-1".to_owned()],
        };
        assert_eq!(touching(&lines, &violation), [&lines[0], &lines[3]]);
        assert_eq!(touching(&lines[4..], &violation), [&lines[5]], "there is nothing else");
        assert_eq!(touching(&lines[1..5], &violation), [&lines[4]], "nothing has the name");
    }
}
