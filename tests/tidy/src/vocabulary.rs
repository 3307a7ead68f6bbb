//! Code and documentation use the field's standard terms instead of private jargon.
//!
//! The check covers comments, strings and the parts of identifiers. Only the names in
//! [`EXEMPT`] are exempt, and inline code in Markdown.

use std::cell::LazyCell;
use std::ops::Range;

use crate::finding::{Finding, assert_none, assert_places};
use crate::source;
use crate::tree::{self, TextFile};

/// Banned terms of one or two words, and what to write instead.
const TERMS: &[(&[&str], &str)] = &[
    (&["anew"], "again, rebuilt, re-encoded or recreated"),
    (&["mend", "mends", "mended", "mending"], "repair or rebuild"),
    (&["rotten", "rotted"], "corrupt"),
    (&["astray"], "misplaced"),
    (&["amiss"], "degraded or wrong"),
    (&["at home"], "on its target drive"),
    (&["superfluous"], "duplicate or redundant"),
    (&["condemn", "condemns", "condemned", "condemning"], "unreferenced"),
    (&["reap", "reaps", "reaped", "reaping"], "collect; pending deletion"),
    (&["survey", "surveys", "surveyed"], "repair scan"),
    (&["told"], "returned, reported or notified"),
    (&["patience"], "timeout"),
    (&["yardstick", "yardsticks"], "baseline"),
    (&["misfit", "misfits"], "incompatible version"),
    (&["for good"], "permanently"),
    (&["in step"], "in sync"),
    (&["in force"], "active"),
    (&["let in"], "authenticated, admitted or granted access"),
    (&["whoever", "somebody", "nobody"], "the user, the client, no node: name the subject"),
    (&["stranger", "strangers"], "unauthenticated peer or non-member"),
    (&["believe", "believes", "believed"], "trust or verify"),
    (&["vouch", "vouches", "vouched"], "confirm"),
    (&["the agreement", "agreed on"], "Raft, committed or replicated"),
    (&["who leads"], "the leader"),
    (&["founds", "founded", "founder"], "bootstrap; the first node"),
    (&["outside issuer", "outside issuers"], "identity provider"),
    (&["the tables"], "the metadata store"),
];
const EXEMPT: &str = "tests/tidy/exempt-names.txt";
const THIS_FILE: &str = "tests/tidy/src/vocabulary.rs";
const GENERATED: [&str; 2] = ["deploy/openapi.json", "deploy/monitoring/dashboard.json"];

/// Returns the next word at or after `at`. `HTTPServer_v2` has `HTTP`, `Server` and `v`.
///
/// It uses plain loops, because it runs unoptimised over the entire project.
#[allow(clippy::manual_is_ascii_check, reason = "a call per byte is slow without inlining")]
fn next_word(text: &[u8], mut at: usize) -> Option<Range<usize>> {
    let len = text.len();
    while at < len && !matches!(text[at], b'a'..=b'z' | b'A'..=b'Z') {
        // The letter of an escape such as `\n` does not start a word.
        at += if text[at] == b'\\' { 2 } else { 1 };
    }
    let start = at;
    while at < len && matches!(text[at], b'A'..=b'Z') {
        at += 1;
    }
    let capitals_end = at;
    while at < len && matches!(text[at], b'a'..=b'z') {
        at += 1;
    }
    if capitals_end > start + 1 && at > capitals_end {
        at = capitals_end - 1;
    }
    if start < len { Some(start..at) } else { None }
}

/// Returns the range of `term`, if it starts with `word`. A term may span a line break.
fn match_term(text: &str, word: &Range<usize>, term: &str) -> Option<Range<usize>> {
    let (first, rest) = term.split_at_checked(word.len())?;
    if !text[word.clone()].eq_ignore_ascii_case(first) {
        return None;
    }
    if rest.is_empty() {
        return Some(word.clone());
    }
    let (second, next) = (rest.strip_prefix(' ')?, next_word(text.as_bytes(), word.end)?);
    let is_match = text[next.clone()].eq_ignore_ascii_case(second)
        && text[word.end..next.start].chars().all(|it| " _\n/!#\\".contains(it))
        // As in "the sign-in step" and "repeat the command in step 2".
        && !text[..word.start].ends_with('-')
        && !text[next.end..].trim_start().starts_with(|it: char| it.is_ascii_digit());
    is_match.then_some(word.start..next.end)
}

/// Hashes a word, ignoring case, so that most words are compared with no term.
fn bucket(text: &[u8], word: &Range<usize>) -> usize {
    (text[word.start] & 31) as usize * 32 + (text[word.end - 1] & 31) as usize
}

/// Returns whether `found` is part of a name that `exempt` allows in this file.
fn is_exempt(file: &TextFile, found: &Range<usize>, exempt: &str) -> bool {
    let is_name = |it: char| it.is_alphanumeric() || it == '_';
    exempt.lines().filter(|line| !line.starts_with('#')).any(|line| {
        let (name, paths) = line.split_once(" @ ").unwrap_or((line, ""));
        let covers = |start: usize| {
            let after = file.text.get(start..).and_then(|rest| rest.strip_prefix(name));
            after.is_some_and(|it| !it.starts_with(is_name))
                && !file.text[..start].ends_with(is_name)
        };
        paths.split(' ').any(|path| file.path.starts_with(path))
            && (found.end.saturating_sub(name.len())..=found.start).any(covers)
    })
}

fn check<'a>(files: impl IntoIterator<Item = &'a TextFile>, exempt: &str) -> Vec<Finding> {
    let mut buckets = vec![Vec::new(); 32 * 32];
    for &(terms, instead) in TERMS {
        for &term in terms {
            let first = next_word(term.as_bytes(), 0).expect("a term is not empty");
            buckets[bucket(term.as_bytes(), &first)].push((term, instead));
        }
    }
    let mut findings = Vec::new();
    for file in files {
        let (text, bytes, mut at) = (file.text.as_str(), file.text.as_bytes(), 0);
        let lines = LazyCell::new(|| source::lines(text));
        while let Some(word) = next_word(bytes, at) {
            at = word.end;
            for &(term, instead) in &buckets[bucket(bytes, &word)] {
                let Some(found) = match_term(text, &word, term) else { continue };
                let (before, written) = (&text[..found.start], &text[found.clone()]);
                let index = before.matches('\n').count();
                let is_code = if file.is_rust() {
                    // Adjacent tokens, as in `for row in step.rows`, are not a term.
                    written.contains(' ') && lines[index].code.contains(written)
                } else {
                    let line = before.rsplit('\n').next().unwrap_or_default();
                    file.is_markdown() && line.matches('`').count() % 2 == 1
                };
                if !is_code && !is_exempt(file, &found, exempt) {
                    let place = format!("{}:{}", file.path, index + 1);
                    findings.push(Finding::new(place, format!("\"{term}\" is jargon"), instead));
                }
            }
        }
    }
    findings
}

#[test]
fn code_and_documentation_use_standard_terms() {
    let generated = GENERATED.map(tree::file);
    let files = tree::files().iter().chain(&generated).filter(|file| file.path != THIS_FILE);
    let files =
        files.filter(|it| it.is_rust() || it.is_markdown() || it.path.starts_with("deploy/"));
    assert_none(check(files, &tree::file(EXEMPT).text));
}

#[test]
fn every_term_is_found_in_every_kind_of_text() {
    for term in TERMS.iter().flat_map(|(terms, _)| *terms) {
        let camel: String = term.split(' ').map(|it| it[..1].to_uppercase() + &it[1..]).collect();
        let snake = term.replace(' ', "_");
        for (path, text) in [
            ("a.md", format!("It is **{}**.", term.replace(' ', "\n"))),
            ("a.json", format!("\"description\": \"It is\\n{term}.\",")),
            ("a.rs", format!("x.expect(\"{term}\");")),
            ("a.rs", format!("/// It is `{}`.", term.replace(' ', "\n/// "))),
            ("a.rs", format!("fn is_{snake}_now() {{}}")),
            ("a.rs", format!("const {}_MAX: u8 = 1;", snake.to_uppercase())),
            ("a.rs", format!("struct HTTP{camel}Error;")),
        ] {
            assert_places(&check([&TextFile::planted(path, &text)], ""), &[&format!("{path}:1")]);
        }
    }
}

#[test]
fn similar_text_is_not_jargon() {
    let prose = "`rotten` amend in step 2; wait for. Good. The sign-in step.";
    let code = "for row in step.rows { let in_use = reappear(); }";
    assert_none(check(&[TextFile::planted("a.md", prose), TextFile::planted("a.rs", code)], ""));
}

#[test]
fn only_an_exact_name_is_exempt_and_only_at_its_paths() {
    let exempt = "# A comment.\n\nrotten_shards\n\"stranger\" @ x/ a.rs\n";
    let text = "x.rotten_shards;\nall_rotten_shards;\nf(\"stranger\");\nstranger;\n";
    let files = ["a.rs", "b.rs"].map(|path| TextFile::planted(path, text));
    assert_places(&check(&files, exempt), &["a.rs:2", "a.rs:4", "b.rs:2", "b.rs:3", "b.rs:4"]);
}
