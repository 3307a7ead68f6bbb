//! Which project files a suite may read while it runs.

use crate::sources::Sources;

/// Returns the filter for a Rust test binary of the package in `folder`.
pub(super) fn files_read_by(
    sources: Sources,
    folder: String,
    uses_harness: bool,
) -> impl Fn(&str) -> bool + Send {
    let leaves_package = sources.may_leave_package();
    let reads_code = sources.contains("\"rs\"") || sources.contains(".rs\"");
    // Scripts of the black-box tests read pages that no Rust file names.
    let reads_all_pages = folder == "tests/";
    let reads_elsewhere = move |path: &str| match path.rsplit('/').next().unwrap_or(path) {
        name if name.ends_with(".rs") => reads_code && !is_test_code(path),
        _ if reads_all_pages
            && (path.starts_with("deploy/") || path.starts_with("api/python/")) =>
        {
            true
        }
        "README.md" => sources.contains(path),
        name => !name.ends_with(".md") || sources.contains(name),
    };
    move |path: &str| {
        is_data_in(path, &folder)
            || (uses_harness && is_data_in(path, "tests/"))
            || (leaves_package && reads_elsewhere(path))
    }
}

/// Whether a file in a folder may be read at run time. Rust files count through the binaries.
pub(super) fn is_data_in(path: &str, folder: &str) -> bool {
    path.strip_prefix(folder).is_some_and(|name| !name.ends_with(".rs") && name != "README.md")
}

fn is_test_code(path: &str) -> bool {
    path.split('/').any(|name| name == "tests" || name == "tests.rs")
}

#[cfg(test)]
mod tests {
    use super::{Sources, files_read_by};

    #[test]
    fn a_suite_depends_on_the_files_that_it_can_reach() {
        let (page, code) =
            (r#"read("../deploy/manual/concepts.md")"#, r#"list("../deploy", "rs")"#);
        for (folder, text, path, expected) in [
            ("raft/", "", "raft/golden/log", true),
            ("raft/", "", "raft/README.md", false),
            ("raft/", "", "deploy/openapi.json", false),
            ("api/", page, "deploy/openapi.json", true),
            ("api/", page, "deploy/manual/concepts.md", true),
            ("api/", page, "deploy/manual/quickstart.md", false),
            ("api/", page, "node/src/main.rs", false),
            ("tests/", code, "deploy/manual/quickstart.md", true),
            ("tests/", code, "api/server/protocols/router/src/router.rs", true),
            ("tests/", code, "api/server/protocols/router/src/tests/a.rs", false),
        ] {
            let is_input = files_read_by(Sources(vec![text.into()]), folder.into(), false);
            assert_eq!(is_input(path), expected, "{folder} {path}");
        }
    }
}
