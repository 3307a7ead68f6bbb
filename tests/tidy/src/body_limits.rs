//! Every request body has a limit that the manual lists. `read_body` takes one as an argument. Code
//! that streams a body enforces its own, and names it in a comment on the line before.

use crate::finding::{Finding, assert_none, assert_places};
use crate::handlers::is_handler_code;
use crate::source;
use crate::tree::{self, TextFile};

const MANUAL: &str = "deploy/manual/reference/limits.md";
const MARKER: &str = "// Body limit: ";
const READERS: [&str; 9] = [
    "into_data_stream(",
    ".frame()",
    ".collect().await",
    "body::to_bytes",
    " to_bytes(",
    "form.next()",
    "next_field(",
    "DefaultBodyLimit::",
    "): Json<",
];
const EXEMPT: [&str; 8] = [
    // These enforce the limits.
    "api/server/protocols/http/src/extract.rs",
    "api/server/protocols/http/src/form.rs",
    "api/server/protocols/http/src/layer.rs",
    // These read responses.
    "api/server/protocols/files/src/external/transfer.rs",
    "api/server/protocols/http/src/compression.rs",
    "api/server/protocols/http/src/idempotency.rs",
    "api/server/protocols/manage/src/link_page/browse.rs",
    // Only `scaidrived` sends this body, and it uses the same constants.
    "api/server/protocols/manage/src/socket/backup_repair.rs",
];

fn check(file: &TextFile, manual: &str) -> Vec<Finding> {
    if !is_handler_code(file) || EXEMPT.contains(&file.path.as_str()) {
        return Vec::new();
    }
    let text = file.text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let previous_lines = std::iter::once("").chain(text.lines());
    let mut findings = Vec::new();
    for (index, (line, previous)) in source::lines(text).iter().zip(previous_lines).enumerate() {
        let name = previous.trim().strip_prefix(MARKER);
        let is_listed = name.is_some_and(|name| manual.contains(&format!("\n| {name} |")));
        if !is_listed && READERS.iter().any(|reader| line.code.contains(reader)) {
            findings.push(Finding::new(
                format!("{}:{}", file.path, index + 1),
                "a handler reads a body without naming its limit",
                format!("use `read_body`, or write `{MARKER}NAME` with a row of {MANUAL} above"),
            ));
        }
    }
    findings
}

#[test]
fn every_streamed_body_names_a_limit_of_the_manual() {
    let manual = tree::file(MANUAL).text;
    assert_none(tree::files().iter().flat_map(|file| check(file, &manual)).collect());
}

#[test]
fn a_body_without_a_listed_limit_is_found() {
    let check = |text| {
        check(&TextFile::planted("api/server/protocols/dav/src/a.rs", text), "\n| Batch | 1 MiB |")
    };
    for text in [
        "\nlet stream = body.into_data_stream();",
        "\nlet bytes = to_bytes(body, usize::MAX).await;",
        "\nasync fn create(Json(body): Json<Value>) {}",
        "// Body limit: Unlisted\nform.next().await;",
    ] {
        assert_places(&check(text), &["api/server/protocols/dav/src/a.rs:2"]);
    }
    assert_none(check("// Body limit: Batch\nform.next().await;"));
}
