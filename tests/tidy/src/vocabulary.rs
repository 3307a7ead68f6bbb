//! Documentation and text that users read use standard terms, not the private ones that survive in
//! older identifiers.
//!
//! Identifiers are exempt, because released fields, metrics and labels keep their names: anything
//! in backticks, a token such as `shards_rotten`, and a string literal of one word.

use crate::finding::{Finding, demand_none, demand_places};
use crate::source;
use crate::tree::{self, TextFile};

/// Private terms, and what to write instead.
const TERMS: [(&[&str], &str); 21] = [
    (&["anew"], "again, rebuilt, re-encoded or recreated"),
    (&["mend", "mends", "mended", "mending"], "repair"),
    (&["rotten", "rotted"], "corrupt"),
    (&["astray"], "misplaced"),
    (&["at home"], "on its target drive"),
    (&["superfluous"], "duplicate or redundant"),
    (&["condemned"], "unreferenced"),
    (&["reaped"], "pending deletion"),
    (&["for good"], "permanently"),
    (&["in step"], "in sync"),
    (&["in force"], "active"),
    (&["let in"], "authenticated, admitted or granted access"),
    (&["whoever", "somebody", "nobody"], "the user, the client, no node: name the subject"),
    (&["stranger", "strangers"], "unauthenticated peer"),
    (&["believe", "believes", "believed"], "trust or verify"),
    (&["vouch", "vouches"], "confirm"),
    (&["the agreement", "agreed on"], "Raft, committed or replicated"),
    (&["who leads"], "the leader"),
    (&["founds", "founded", "founder"], "create or initialize a cluster; the first node"),
    (&["outside issuer", "outside issuers"], "identity provider"),
    (&["the tables"], "the metadata store"),
];
/// The top-level folders of the code that ships.
const PRODUCT: [&str; 4] = ["api/", "chunkstore/", "node/", "raft/"];
/// Generated documents, whose strings are checked.
const JSON: [&str; 2] = ["deploy/openapi.json", "deploy/monitoring/dashboard.json"];
/// Code whose strings only developers read.
const FOR_DEVELOPERS: [&str; 8] =
    [".expect(", "assert!", "assert_eq!", "unreachable!", "panic!", "debug!", "trace!", "reason ="];

/// Checks the lines of a text, so that a term is also found across a line break.
fn check_lines(path: &str, lines: &[String]) -> Vec<Finding> {
    let words: Vec<(usize, String)> = lines
        .iter()
        .enumerate()
        .flat_map(|(index, line)| words(line).into_iter().map(move |word| (index + 1, word)))
        .collect();
    let word_at = |at: usize| words.get(at).map_or("", |(_, word)| word.as_str());
    let mut findings = Vec::new();
    for (at, (line, word)) in words.iter().enumerate() {
        let pair = format!("{word} {}", word_at(at + 1));
        // As in "repeat the command in step 2".
        let is_numbered = word_at(at + 2).starts_with(|c: char| c.is_ascii_digit());
        for (terms, instead) in TERMS {
            let found = terms.iter().find(|term| *term == word || (**term == pair && !is_numbered));
            findings.extend(found.map(|term| {
                Finding::new(format!("{path}:{line}"), format!("\"{term}\" is jargon"), instead)
            }));
        }
    }
    findings
}

/// Splits a line into lower-case words. Punctuation and code become an empty word, which keeps
/// their neighbours from forming a term.
fn words(line: &str) -> Vec<String> {
    let prose: Vec<&str> = line.split('`').step_by(2).collect();
    let prose = prose.join(" . ").replace("\\n", " ").replace("](", " ](").to_lowercase();
    let mut words = Vec::new();
    for token in prose.split_whitespace().filter(|token| !["\\", "#", "/"].contains(token)) {
        let token = token.trim_start_matches(['(', '[', '"', '\'', '*']);
        let word = token.trim_end_matches(['.', ',', ';', ':', '!', '?', ')', '"', '\'', '*']);
        words.push(word.trim_end_matches("'s").to_owned());
        if word != token {
            words.push(String::new());
        }
    }
    words
}

/// Keeps the quoted parts of a line that are more than one word.
fn sentences(strings: &str) -> String {
    let parts: Vec<&str> = strings.split('"').filter(|part| part.trim().contains(' ')).collect();
    parts.join(" . ")
}

/// Checks string literals, and doc comments where they become command-line help.
fn check_rust(file: &TextFile) -> Vec<Finding> {
    let inline_tests = file.text.find("\n#[cfg(test)]\nmod tests {").unwrap_or(file.text.len());
    let is_help = file.text.contains("use clap::{");
    let mut statement = String::new();
    let mut lines = Vec::new();
    for line in source::lines(&file.text[..inline_tests]) {
        statement.push_str(&line.code);
        let is_internal = FOR_DEVELOPERS.iter().any(|code| statement.contains(code));
        lines.push(if is_help && line.comment.starts_with('/') {
            line.comment
        } else if is_internal {
            String::new()
        } else {
            sentences(&line.string)
        });
        if line.code.trim_end().ends_with([';', '{', '}', ']']) {
            statement.clear();
        }
    }
    check_lines(&file.path, &lines)
}

fn check(file: &TextFile) -> Vec<Finding> {
    let path = file.path.as_str();
    if file.is_rust() {
        let ships = PRODUCT.iter().any(|folder| path.starts_with(folder))
            && path.contains("/src/")
            && !path.contains("test");
        return if ships { check_rust(file) } else { Vec::new() };
    }
    let lines: Vec<String> = if JSON.contains(&path) {
        file.text.lines().map(sentences).collect()
    } else if file.is_markdown() || path.starts_with("deploy/") {
        file.text.lines().map(str::to_owned).collect()
    } else {
        Vec::new()
    };
    check_lines(path, &lines)
}

#[test]
fn users_read_standard_terms() {
    let generated = JSON.map(tree::file);
    demand_none(tree::files().iter().chain(&generated).flat_map(check).collect());
}

#[test]
fn every_term_is_found_in_every_kind_of_text() {
    for term in TERMS.iter().flat_map(|(terms, _)| *terms) {
        for (path, text) in [
            ("a.md", format!("It is **{term}**.")),
            ("deploy/example.toml", format!("# It is {term}.")),
            (JSON[0], format!("  \"description\": \"It is\\n{term}.\",")),
            ("api/src/a.rs", format!("fail(\"code\", \"{term}, it is\");")),
            ("node/src/a.rs", format!("/// It is {term}\nuse clap::{{Args, Parser}};")),
        ] {
            demand_places(&check(&TextFile::planted(path, &text)), &[&format!("{path}:1")]);
        }
    }
    let wrapped = TextFile::planted("a.md", "Fine.\nIt is deleted for\ngood.\n");
    demand_places(&check(&wrapped), &["a.md:2"]);
}

#[test]
fn identifiers_and_developer_text_are_exempt() {
    for (path, text) in [
        ("a.md", "`rotten` and shards_rotten [amend](a.md#anew) in step 2; wait for. Good."),
        (JSON[0], "  \"enum\": [\"nobody\"],"),
        ("api/src/a.rs", "f(\"rotten\", \"{rotten} corrupt shards\"); // made anew"),
        ("api/src/a.rs", "x.expect(\n\"nobody else has it\",\n);"),
        ("api/src/a.rs", "\n#[cfg(test)]\nmod tests {\nf(\"made anew\");\n}"),
        ("api/src/tests/a.rs", "f(\"made anew\");"),
    ] {
        demand_none(check(&TextFile::planted(path, text)));
    }
}
