//! HTTP handlers call operations and named queries. They never reach Raft, the chunk store or raw
//! tables, so that every protocol gets the same checks.

use crate::finding::{Finding, assert_none, assert_places};
use crate::source;
use crate::tree::{self, TextFile};

/// Accessors of `Ops` that exist for the node's assembly and the simulator.
const PARTS: [&str; 4] = [".raft()", ".store()", ".lease()", "parts::"];
/// What `table` offers for reading rows. `table::etag` only hashes a row, and is allowed.
const TABLE_READS: [&str; 7] = ["get", "has", "all", "scan", "scan_back", "scan_from", "decode"];
/// The methods of a `Reader`, under the name that queries give it.
const READER_CALLS: [&str; 3] = ["tables.get(", "tables.scan(", "tables.scan_back("];

pub(crate) fn is_handler_code(file: &TextFile) -> bool {
    let is_test = file.path.contains("/tests/") || file.path.ends_with("/tests.rs");
    let folders = [
        "api/server/protocols/router/src/",
        "api/server/protocols/dav/src/",
        "api/server/protocols/files/src/",
        "api/server/protocols/http/src/",
        "api/server/protocols/identity/src/",
        "api/server/protocols/manage/src/",
    ];
    file.is_rust() && folders.iter().any(|folder| file.path.starts_with(folder)) && !is_test
}

/// Matches `table::get`, and `get::<Rows>(tables, ..)` where the function was imported.
fn reads_table(code: &str) -> bool {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    TABLE_READS.iter().flat_map(|name| code.match_indices(name)).any(|(at, name)| {
        let (before, after) = (&code[..at], &code[at + name.len()..]);
        let is_qualified = before.ends_with("table::") && !after.starts_with(is_word);
        let is_imported =
            !before.ends_with(|c| is_word(c) || c == '.' || c == ':') && after.starts_with("::<");
        is_qualified || is_imported
    })
}

fn check(file: &TextFile) -> Vec<Finding> {
    if !is_handler_code(file) {
        return Vec::new();
    }
    let lines = source::lines(&file.text);
    let starts_tests = |pair: &[source::Line]| {
        pair[0].code == "#[cfg(test)]" && pair[1].code.starts_with("mod tests {")
    };
    let end = lines.windows(2).position(starts_tests).unwrap_or(lines.len());
    let mut findings = Vec::new();
    for (index, source::Line { code, .. }) in lines[..end].iter().enumerate() {
        let place = format!("{}:{}", file.path, index + 1);
        if PARTS.iter().any(|part| code.contains(part)) {
            let rule = "a handler reaches Raft or the chunk store";
            findings.push(Finding::new(place, rule, "add a named operation to api/server/ops"));
        } else if reads_table(code) || READER_CALLS.iter().any(|call| code.contains(call)) {
            let rule = "a handler reads a raw table";
            findings.push(Finding::new(place, rule, "add a named query to raft/meta/src/query"));
        }
    }
    findings
}

#[test]
fn handlers_use_operations_and_named_queries() {
    assert!(tree::files().iter().any(is_handler_code), "the handlers have moved");
    assert_none(tree::files().iter().flat_map(check).collect());
}

#[test]
fn a_handler_that_bypasses_operations_is_found() {
    let check = |path, text| check(&TextFile::planted(path, text));
    for bypass in [
        "let status = state.ops.raft().status();",
        "    .store()",
        "use api_ops::parts::Raft;",
        "table::get::<Items>(tables, &key)?;",
        "table::scan_from::<Items>(tables, &prefix, &from, visit)?;",
        "use api_ops::meta::table::all;",
        "let rows = all::<Nodes>(tables, &())?;",
        "tables.get(&key)?;",
    ] {
        assert_places(
            &check("api/server/protocols/manage/src/v1/a.rs", bypass),
            &["api/server/protocols/manage/src/v1/a.rs:1"],
        );
        assert_none(check("api/server/protocols/router/src/tests/a.rs", bypass));
        assert_none(check("api/server/ops/src/a.rs", bypass));
    }
    for allowed in [
        "table::etag::<Items>(&row)?;",
        "query::item::get(tables, viewer, id)",
        "request.extensions().get::<MatchedPath>()",
        "// table::get",
        "#[cfg(test)]\nmod tests {\n    table::get::<Items>(tables, &key);\n}\n",
    ] {
        assert_none(check("api/server/protocols/manage/src/v1/a.rs", allowed));
    }
}
