//! Every sentence in the code of the desktop app has a translation, or is listed as never shown.
//!
//! Errors and warnings are plain literals, or the templates of `message!`.

use std::collections::BTreeSet;

use crate::finding::{Finding, assert_none, assert_places};
use crate::source;
use crate::translations::{
    arguments, entries, file_messages, marked, shape, without_continuations,
};
use crate::tree::{self, TextFile};

const LIST: &str = "tests/tidy/desktop-text.txt";
const SOURCES: [&str; 6] = [
    "api/desktop/src/",
    "api/sync/src/",
    "api/sync/core/src/",
    "api/sync/engine/src/",
    "api/sync/native/src/",
    "api/client/src/error.rs",
];
/// Text in these statements is for developers and terminals.
const INTERNAL: [&str; 6] = ["tracing::", "expect(", "allow(", "assert", "unreachable!", "print("];

fn listed<'a>(list: &'a str, kind: &'a str) -> impl Iterator<Item = &'a str> {
    list.lines().filter_map(move |line| line.strip_prefix(kind))
}

/// Whether two words follow each other.
fn is_prose(text: &str) -> bool {
    let words = Vec::from_iter(text.split(' ').map(|word| word.trim_end_matches([',', '.', ':'])));
    let is_word = |word: &str| !word.is_empty() && word.bytes().all(|c| c.is_ascii_alphabetic());
    words.windows(2).any(|it| is_word(it[0]) && is_word(it[1]) && it[1] == it[1].to_lowercase())
}

/// Returns the shapes of the messages that no `tr` marks.
fn messages(file: &TextFile) -> BTreeSet<String> {
    let text = file.text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let text = without_continuations(text);
    let (mut messages, mut open) = (BTreeSet::new(), 0);
    for line in source::lines(&text) {
        if open > 0 || INTERNAL.iter().any(|mark| line.code.contains(mark)) {
            open += line.code.matches('(').count();
            open = open.saturating_sub(line.code.matches(')').count());
        } else {
            messages.extend(line.string.split('"').filter(|it| is_prose(it)).map(shape));
        }
    }
    for (verb, message) in file_messages(&text) {
        messages.remove(verb);
        messages.insert(message);
    }
    &messages - &marked(&text).into_iter().map(shape).collect()
}

/// Returns the templates that resemble a key, but would not be translated: those of `message!` with
/// other placeholders or capitals, and those that `format!` fills, except for the command line.
fn mismatched_templates(
    file: &TextFile,
    keys: &BTreeSet<&str>,
    shapes: &BTreeSet<String>,
) -> BTreeSet<String> {
    let text = without_continuations(&file.text);
    let mut templates = arguments(&text, &["message!("]);
    templates.retain(|it| !keys.contains(it.trim_end_matches('.')));
    let formatted = arguments(&text, &["format!("]).into_iter().filter(|it| !it.contains('`'));
    templates.extend(formatted.filter(|it| is_prose(it) && shapes.contains(&shape(it))));
    templates.into_iter().map(shape).collect()
}

fn check(files: &[&TextFile], catalogue: &TextFile, list: &str) -> Vec<Finding> {
    let keys = BTreeSet::from_iter(entries(catalogue).iter().map(|it| it.0.trim_end_matches('.')));
    let shapes = BTreeSet::from_iter(keys.iter().copied().map(shape));
    let known = &shapes | &listed(list, "internal ").map(shape).collect();
    let instead = format!(
        "add it to the catalogues, and fill its placeholders with message!; or list it in \
         {LIST}"
    );
    let mut findings = Vec::new();
    for file in files {
        if listed(list, "skip ").any(|path| file.path.starts_with(path)) {
            continue;
        }
        for text in (&messages(file) - &known).union(&mismatched_templates(file, &keys, &shapes)) {
            findings.push(Finding::new(
                &file.path,
                format!("\"{text}\" is English only"),
                &instead,
            ));
        }
    }
    findings
}

#[test]
fn the_desktop_app_has_no_english_only_text() {
    let is_checked = |file: &&TextFile| {
        let is_product = file.is_rust() && !file.path.contains("tests");
        is_product && SOURCES.iter().any(|path| file.path.starts_with(path))
    };
    let files = Vec::from_iter(tree::files().iter().filter(is_checked));
    let catalogue = tree::file("api/common/language/catalogues/de.po");
    assert_none(check(&files, &catalogue, &tree::file(LIST).text));
}

#[test]
fn an_untranslated_message_is_found() {
    let catalogue =
        "\nmsgid \"{name} is gone.\"\nmsgstr \"x\"\nmsgid \"A new {name}\"\nmsgstr \"x\"";
    let files = [
        ("known.rs", "message!(\"{name} is gone\"); tr(\"A label\"); f(\"for scripts\");"),
        ("log.rs", "tracing::info!(\n    \"it failed\"\n);"),
        ("new.rs", "tracing::info!(\n);\nProblem::invalid(\"It \\\n    failed.\")"),
        ("renamed.rs", "message!(\"{path} is gone\", path)"),
        ("formatted.rs", "format!(\"A new {name}\")"),
        ("verb.rs", "Failure::file(\"copying\", path, error)"),
    ];
    let files = files.map(|(path, text)| TextFile::planted(path, text));
    let catalogue = TextFile::planted("de.po", catalogue);
    let findings = check(&files.each_ref(), &catalogue, "internal for scripts");
    assert_places(&findings, &["new.rs", "renamed.rs", "formatted.rs", "verb.rs"]);
}
