//! Python and HTTP programs that were written for the latest release keep working.

use std::process::Command;

use super::{project_root, pytest, python_tool, run_package_tests, run_python};

const ARCHIVE: &str = "tests/fixtures/api-1.0.0.tar.xz";

/// The change log's upgrade steps that released tests need: a file, a text and its replacement.
const UPGRADE_STEPS: [(&str, &str, &str); 4] = [
    ("test_tokens.py", r#"("unlimited", None)"#, r#"("unlimited", "all")"#),
    // A `Path` is a valid path in a batch.
    ("test_mistakes.py", r#"Upload(b"", Path("b"))"#, r#"Upload(b"", 5)"#),
    // This test reads the private tables of a chunker that a library has replaced.
    ("test_transfers.py", "def test_boundaries_at", "def unused_boundaries_at"),
    // This test passes private attributes to a constructor that the guide does not show.
    ("test_compatibility.py", "def test_a_feed_takes", "def unused_a_feed_takes"),
];

#[test]
fn the_openapi_document_and_python_signatures_cover_the_latest_release() {
    let home = tempfile::tempdir().expect("a temporary folder");
    run_python(&mut pytest(&project_root().join("tests/compatibility"), home.path()));
}

/// Runs the release's tests with both packages, because a server is often upgraded first.
#[test]
fn the_python_tests_of_the_latest_release_pass() {
    let release = tempfile::tempdir().expect("a temporary folder");
    let archive = project_root().join(ARCHIVE);
    let mut unpack = Command::new(python_tool("python"));
    run_python(unpack.args(["-m", "tarfile", "--extract"]).arg(archive).arg(release.path()));
    eprintln!("With the released package:");
    run_package_tests(release.path(), release.path());
    for (file, old, new) in UPGRADE_STEPS {
        let path = release.path().join("api/python/tests").join(file);
        let text = std::fs::read_to_string(&path).expect("a released test");
        std::fs::write(path, text.replace(old, new)).expect("a writable folder");
    }
    eprintln!("With the current package:");
    run_package_tests(release.path(), &project_root());
}
