//! The server's catalogues have every message of the sources, no others, and the same placeholders.

use std::collections::BTreeSet;

use crate::finding::{Finding, assert_none};
use crate::tree::{self, TextFile};

/// Splits off the string literal that `text` starts with. Escapes stay as they are.
fn literal(text: &str) -> Option<(&str, &str)> {
    let text = text.trim_start().strip_prefix('"')?;
    let (end, _) = text.match_indices('"').find(|(at, _)| !text[..*at].ends_with('\\'))?;
    Some((&text[..end], &text[end + 1..]))
}

/// Returns the leading literal arguments of the translating functions.
pub(crate) fn marked(source: &str) -> BTreeSet<&str> {
    arguments(source, &["tr(", "tr_with(", "tr_html(", "tr_count("])
}

/// Returns the leading literal arguments of these calls.
pub(crate) fn arguments<'a>(source: &'a str, calls: &[&str]) -> BTreeSet<&'a str> {
    let mut messages = BTreeSet::new();
    for (at, call) in calls.iter().copied().flat_map(|call| source.match_indices(call)) {
        if source[..at].ends_with(|c: char| c.is_alphanumeric() || c == '_') {
            continue;
        }
        let mut rest = &source[at + call.len()..];
        while let Some((message, after)) = literal(rest) {
            messages.insert(message);
            rest = after.strip_prefix(',').unwrap_or_default();
        }
    }
    messages
}

pub(crate) fn entries(catalogue: &TextFile) -> Vec<(&str, &str)> {
    let entries = catalogue.text.split("\nmsgid ").filter_map(|entry| {
        let (key, rest) = literal(entry)?;
        Some((key, literal(rest.strip_prefix("\nmsgstr ")?)?.0))
    });
    entries.filter(|(key, text)| !key.is_empty() && !text.is_empty()).collect()
}

fn placeholders(text: &str) -> BTreeSet<Option<&str>> {
    text.split('{').skip(1).map(|rest| Some(rest.split_once('}')?.0)).collect()
}

pub(crate) fn without_continuations(source: &str) -> String {
    source.split("\\\n").map(str::trim_start).collect()
}

/// Returns what a key and the literal of its message have in common. The app drops a leading path,
/// and points to the web app in place of a command.
pub(crate) fn shape(text: &str) -> String {
    let mut pieces = text.trim_start().split('{');
    let mut shape = pieces.next().unwrap_or_default().to_lowercase();
    for piece in pieces {
        shape += "{}";
        shape += &piece.split_once('}').map_or(piece, |(_, rest)| rest).to_lowercase();
    }
    if let Some((before, _)) = shape.split_once(" with `scaidrive ") {
        shape = format!("{before} in the web app");
    }
    shape.trim_start_matches("{}: ").trim_end_matches('.').to_owned()
}

/// Returns the verb and the shape of each error that puts a verb before a path.
pub(crate) fn file_messages(source: &str) -> impl Iterator<Item = (&str, String)> {
    let calls = [("Failure::file(\"", ""), ("Problem::file(\"", "cannot ")];
    calls.into_iter().flat_map(move |(call, start)| {
        let verbs = source.split(call).skip(1).filter_map(|rest| rest.split('"').next());
        verbs.map(move |verb| (verb, format!("{start}{verb} {{}}")))
    })
}

/// `composed` has the keys of messages that the code joins from several literals.
fn check(source: &str, catalogues: &[&TextFile], composed: &[&str]) -> Vec<Finding> {
    let source = without_continuations(source);
    let mut wanted = marked(&source);
    // Pages and the desktop app also look up error messages, which are plain literals.
    let keys = catalogues.iter().flat_map(|file| entries(file)).map(|(key, _)| key);
    let unmarked: BTreeSet<_> = keys.filter(|key| !wanted.contains(key)).collect();
    let unquoted = |text: &str| text.replace("\\\"", "'");
    let mut literals: BTreeSet<_> = unquoted(&source).split('"').map(shape).collect();
    literals.extend(file_messages(&source).map(|(_, message)| message));
    wanted.extend(unmarked.into_iter().filter(|key| literals.contains(&shape(&unquoted(key)))));
    wanted.extend(composed);
    let mut findings = Vec::new();
    for file in catalogues {
        let mut missing = wanted.clone();
        for (key, text) in entries(file) {
            let (rule, instead) = if !missing.remove(key) {
                ("is unused or repeated", "remove it")
            } else if placeholders(key) != placeholders(text) {
                ("has other placeholders", "use those of the English text")
            } else {
                continue;
            };
            findings.push(Finding::new(&file.path, format!("\"{key}\" {rule}"), instead));
        }
        for key in missing {
            findings.push(Finding::new(
                &file.path,
                format!("\"{key}\" is missing"),
                "translate it",
            ));
        }
    }
    findings
}

#[test]
fn the_catalogues_match_the_sources() {
    let below = |folder| tree::files().iter().filter(move |file| file.path.starts_with(folder));
    let sources = below("api/").chain(below("raft/schema/src/table/")).chain(below("node/base/"));
    let sources = sources.filter(|file| file.is_rust() && !file.path.contains("tests"));
    let source: String = sources.map(|file| file.text.as_str()).collect();
    let catalogues: Vec<_> = below("api/common/language/catalogues/").collect();
    assert!(!catalogues.is_empty());
    let list = tree::file("tests/tidy/desktop-text.txt").text;
    let composed = Vec::from_iter(list.lines().filter_map(|line| line.strip_prefix("composed ")));
    assert_none(check(&source, &catalogues, &composed));
}

#[test]
fn missing_surplus_and_mismatched_messages_are_found() {
    let source = "tr_count(\"{n} \\\n  day\", \"{n} days\", n); push_str(\"x\"); new(\"Gone.\")";
    let text = "\nmsgid \"{n} day\"\nmsgstr \"{m} Tag\"\nmsgid \"Old\"\nmsgstr \"Alt\"\n\
                msgid \"Gone.\"\nmsgstr \"Weg.\"\n";
    let findings = check(source, &[&TextFile::planted("de.po", text)], &[]);
    let rules: Vec<_> = findings.iter().map(|finding| finding.rule.as_str()).collect();
    assert_eq!(
        rules,
        [
            "\"{n} day\" has other placeholders",
            "\"Old\" is unused or repeated",
            "\"{n} days\" is missing"
        ]
    );
}
