//! The top-level modules of a package do not import each other, directly or through others.

use std::collections::{BTreeMap, BTreeSet};

use crate::finding::{Finding, assert_none, assert_places};
use crate::source;
use crate::tree::{self, TextFile};

const PACKAGES: [&str; 10] = [
    "api/server/protocols/router",
    "api/server/protocols/dav",
    "api/desktop",
    "api/server/protocols/files",
    "api/server/protocols/http",
    "api/server/protocols/identity",
    "api/server/protocols/manage",
    "api/server/ops",
    "api/server/services/search",
    "api/server/services/search/engine",
];

/// The layers of the state machine. Their tests set up tables with whole commands and restores, so
/// only product code counts.
const LAYERS: [&str; 3] = ["raft/apply", "raft/meta", "raft/schema"];
/// The stored types count as one module, `table`, because they contain each other: a command
/// carries rows, and a job's row stores its command, its caller and its outcome.
const STORED_TYPES: [&str; 5] = ["actor", "caller", "command", "field", "outcome"];

fn first_word(text: &str) -> String {
    text.trim_start().chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect()
}

/// Returns `a` for the path `a::b`, and `a` and `c` for `{a::{b}, c}`.
fn first_segments(path: &str) -> Vec<String> {
    if !path.starts_with('{') {
        return vec![first_word(path)];
    }
    let (mut depth, mut segments) = (0, Vec::new());
    for (at, character) in path.char_indices() {
        depth += i32::from(character == '{') - i32::from(character == '}');
        match (depth, character) {
            (0, _) => break,
            (1, '{' | ',') => segments.push(first_word(&path[at + 1..])),
            _ => {}
        }
    }
    segments
}

fn checked_text<'a>(package: &str, file: &'a TextFile) -> Option<&'a str> {
    if !LAYERS.contains(&package) {
        return Some(&file.text);
    }
    let is_test = file.path.contains("tests") || file.path.ends_with("/released.rs");
    file.text.split("#[cfg(test)]\nmod tests {").next().filter(|_| !is_test)
}

fn check(package: &str, files: &[TextFile]) -> Vec<Finding> {
    let folder = format!("{package}/src/");
    let merged = |name: String| {
        let is_stored = package == "raft/schema" && STORED_TYPES.contains(&name.as_str());
        if is_stored { "table".to_owned() } else { name }
    };
    let mut imports: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for file in files.iter().filter(|file| file.is_rust()) {
        let Some(module) = file.path.strip_prefix(&folder).map(first_word) else { continue };
        let Some(text) = checked_text(package, file) else { continue };
        let code: String = source::lines(text).into_iter().map(|line| line.code).collect();
        let module = merged(module);
        let named = code.split("crate::").skip(1).flat_map(first_segments).map(merged);
        imports.entry(module.clone()).or_default().extend(named.filter(|name| *name != module));
    }
    assert!(!imports.is_empty(), "{package} has moved");
    let reaches_itself = |start: &&String| {
        let (mut seen, mut pending) = (BTreeSet::new(), vec![*start]);
        while let Some(module) = pending.pop() {
            pending.extend(imports.get(module).into_iter().flatten().filter(|it| seen.insert(*it)));
        }
        seen.contains(start)
    };
    let (rule, instead) = ("the module is in an import cycle", "move the shared items below it");
    let cyclic = imports.keys().filter(reaches_itself);
    cyclic.map(|module| Finding::new(format!("{folder}{module}"), rule, instead)).collect()
}

#[test]
fn modules_form_no_cycle() {
    assert_none(
        PACKAGES.iter().chain(&LAYERS).flat_map(|package| check(package, tree::files())).collect(),
    );
}

#[test]
fn a_cycle_is_found() {
    let files = |last| {
        [
            TextFile::planted("p/src/a.rs", "use crate::{a::X,\n b::{d}};"),
            TextFile::planted("p/src/b/inner.rs", "crate::c::run();"),
            TextFile::planted("p/src/c.rs", last),
            TextFile::planted("p/src/d.rs", "use crate::a;"),
        ]
    };
    assert_places(&check("p", &files("use crate::a::X;")), &["p/src/a", "p/src/b", "p/src/c"]);
    assert_none(check("p", &files("// crate::a")));
}
