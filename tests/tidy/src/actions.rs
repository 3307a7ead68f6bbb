//! The server and the manual list exactly the audit actions that the code records.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use expect_test::expect_file;
use regex::Regex;

use crate::tree::{self, TextFile};

const LIST: &str = "api/server/services/webhooks/src/actions.txt";
const MANUAL: &str = "deploy/manual/reference/audit-actions.md";
/// The manual's table starts with these lines, and ends the page.
const MANUAL_HEADER: &str = "| Action | Event |\n|---|---|\n";
/// The console's titles of events.
const TITLES: [&str; 2] =
    ["api/web/src/messages/en/auditEvents.ts", "api/web/src/messages/en/admin.ts"];
const ACTION: &str = r"[a-z_]+\.[a-z_]+";
/// Only earlier releases record it.
const FORMER: &str = "file.thumbnail_viewed";

/// Returns the actions that the rules name, and the server's other code that creates events.
fn recorded(files: &[TextFile]) -> BTreeSet<&str> {
    let regex = |pattern: &str| Regex::new(pattern).expect("a valid pattern");
    let (server, skipped) = (regex("^(raft|api|node)/"), regex(r"tests?\b|^api/(sync|types)/"));
    let tests = regex(r"#\[cfg\(test\)\]\nmod [a-z_]+ \{");
    let literal = regex(&format!("\"{ACTION}\""));
    let mut actions = BTreeSet::new();
    for file in files.iter().filter(|file| file.is_rust() && server.is_match(&file.path)) {
        let records = |text: &str| {
            file.path.starts_with("raft/apply/src/rules/") || text.contains("Category::")
        };
        if skipped.is_match(&file.path) || !records(&file.text) {
            continue;
        }
        let code = tests.split(&file.text).next().filter(|code| records(code)).unwrap_or_default();
        actions.extend(literal.find_iter(code).map(|found| found.as_str().trim_matches('"')));
    }
    actions
}

#[test]
fn the_server_and_the_manual_list_every_action() {
    let mut actions = recorded(tree::files());
    actions.insert(FORMER);
    let catalogue = TITLES.map(|path| tree::file(path).text).concat();
    let entry = Regex::new(&format!(r"'({ACTION})':\s+'(.*)'")).expect("a valid pattern");
    let mut titles = BTreeMap::from([("webhook.test", "Test of a webhook; not in the log")]);
    for (_, [action, title]) in entry.captures_iter(&catalogue).map(|found| found.extract()) {
        titles.insert(action, title);
    }
    let (mut list, mut rows) = (String::new(), String::new());
    for action in actions {
        let title = titles.get(action).unwrap_or_else(|| panic!("{} lacks {action}", TITLES[0]));
        writeln!(list, "{action}").expect("a string");
        writeln!(rows, "| `{action}` | {title} |").expect("a string");
    }
    expect_file![tree::root().join(LIST)].assert_eq(&list);
    let page = tree::file(MANUAL).text;
    let (text, _) = page.split_once(MANUAL_HEADER).expect("the header of the table");
    expect_file![tree::root().join(MANUAL)].assert_eq(&format!("{text}{MANUAL_HEADER}{rows}"));
}

#[test]
fn only_the_code_that_records_events_names_actions() {
    let files = [
        ("raft/apply/src/rules/a.rs", "\"a.made\"\n#[cfg(test)]\nmod tests {\n\"a.txt\""),
        ("api/server/ops/src/b.rs", "Category::Admin, \"b.made\""),
        ("api/server/ops/src/c.rs", "\"c.txt\""),
        ("raft/apply/src/rules/tests.rs", "\"d.txt\""),
    ];
    let files = files.map(|(path, text)| TextFile::planted(path, text));
    assert_eq!(recorded(&files), BTreeSet::from(["a.made", "b.made"]));
}
