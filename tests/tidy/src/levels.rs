//! Feature levels are declared in one table.

use regex::Regex;

use crate::finding::{Finding, assert_none, assert_places};
use crate::source;
use crate::tree::{self, TextFile};

const TABLE: &str = "node/base/src/feature.rs";
const EXEMPT: [&str; 3] = [
    TABLE,
    "node/base/src/level.rs",
    // Its level is an information level of SMB.
    "api/server/services/connectors/source/src/smb/share_info.rs",
];

/// An expression that gives a level, such as `level`, `txn.level()?` or `level::active(tables)?`.
const LEVEL: &str =
    r"\b(level|active|(active|feature|cluster)_level)\b(\([^()]*(\(\))?\))?(\)?\.await)?\??";

/// Matches the ways to give a level as a number. No level is 0.
fn bare_level() -> Regex {
    let comparison = r"\s+([<>]=?|[=!]=)\s+";
    let forms = [
        format!(r"{LEVEL}{comparison}[1-9]"),
        format!(r"\b[1-9]\d*{comparison}[\w.:]*{LEVEL}"),
        format!(r"{LEVEL}\.(max|min)\([1-9]"),
        format!(r"match [\w.:]*{LEVEL} \{{([^{{}}]*,)?\s*(\.\.=?)?[1-9]\d*(\.\.=?\d*)? =>"),
        format!(r"matches!\([\w.:]*{LEVEL},\s+(\.\.=?)?[1-9]"),
        r"LevelTooLow \{\s+needed: \d".to_owned(),
        r"const \w*LEVEL\w*: u32 = \d".to_owned(),
        // A constant of another name. Those of the table follow `feature::`.
        format!(r"(\.level\(\)\?|level::active\S*){comparison}[A-Z_]+[^\w.:]"),
    ];
    Regex::new(&forms.join("|")).expect("a valid pattern")
}

/// Tests may name the level of a release by its number.
fn is_checked(file: &TextFile) -> bool {
    let is_test = file.path.split('/').any(|part| part == "tests" || part.ends_with("tests.rs"));
    file.is_rust() && !is_test && !EXEMPT.contains(&file.path.as_str())
}

fn check(files: &[TextFile]) -> Vec<Finding> {
    let pattern = bare_level();
    let mut findings = Vec::new();
    for file in files.iter().filter(|file| is_checked(file)) {
        let text = file.text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        if !["level", "Level", "LEVEL"].iter().any(|word| text.contains(word)) {
            continue;
        }
        let code = Vec::from_iter(source::lines(text).into_iter().map(|line| line.code)).join("\n");
        for found in pattern.find_iter(&code) {
            let line = code[..found.start()].matches('\n').count() + 1;
            findings.push(Finding::new(
                format!("{}:{line}", file.path),
                "a feature level is not taken from the table",
                format!("declare it in {TABLE}, and write `feature::NAME`"),
            ));
        }
    }
    findings
}

#[test]
fn levels_come_from_the_table() {
    assert_none(check(tree::files()));
}

#[test]
fn a_level_outside_the_table_is_found() {
    let cases = [
        ("if txn.level()? >= 6 {", true),
        ("level::active(txn.reader())?\n    < 3", true),
        ("ops.read_local(level::active).await? == 2", true),
        ("if 3 <= txn.level()? {", true),
        ("let active = txn.level()?; if active < 4 {", true),
        ("scopes.level().max(3)", true),
        ("match txn.level()? {\n    ..3 => old,", true),
        ("match level {\n    ..feature::JOBS => old,\n    3 => new,", true),
        ("matches!(txn.level()?, 3..)", true),
        ("Refusal::LevelTooLow { needed: 5, active }", true),
        ("const SAVES_LEVEL: u32 = 3;", true),
        ("if txn.level()? >= SAVES_SINCE {", true),
        ("if txn.level()? >= feature::SAVES {", false),
        ("if txn.level()? > LEVELS.newest {", false),
        ("const LEVEL: u32 = feature::GRANTS;", false),
        ("const COMPRESSION_LEVEL: i32 = 1;", false),
        ("if level > 0 { // level >= 3", false),
        ("#[cfg(test)]\nmod tests {\n    level == 2", false),
    ];
    let files = cases.map(|(code, _)| TextFile::planted(&format!("{code}.rs"), code));
    let banned = cases.iter().filter(|(_, is_banned)| *is_banned);
    let places = Vec::from_iter(banned.map(|(code, _)| format!("{code}.rs:1")));
    assert_places(&check(&files), &Vec::from_iter(places.iter().map(String::as_str)));
    assert_none(check(&[TextFile::planted("raft/src/tests/levels.rs", "level == 2")]));
}
