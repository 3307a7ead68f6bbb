//! Python and HTTP programs that were written for a release keep working.

use std::process::Command;

use super::{project_root, pytest, python_tool, run_package_tests, run_python};

/// The change log's upgrade steps that released tests need: a file, a text and its replacement.
const UPGRADE_STEPS: [(&str, &str, &str); 3] = [
    ("test_tokens.py", r#"("unlimited", None)"#, r#"("unlimited", "all")"#),
    // A `Path` is a valid path in a batch.
    ("test_mistakes.py", r#"Upload(b"", Path("b"))"#, r#"Upload(b"", 5)"#),
    // This test reads the private tables of a chunker that a library has replaced.
    ("test_transfers.py", "def test_boundaries_at", "def unused_boundaries_at"),
];

#[test]
fn the_openapi_document_and_python_signatures_cover_every_release() {
    let home = tempfile::tempdir().expect("a temporary folder");
    run_python(&mut pytest(&project_root().join("tests/compatibility"), home.path()));
}

/// Runs a release's tests with both packages, because a server is often upgraded before a program.
fn check_release(version: &str) {
    let release = tempfile::tempdir().expect("a temporary folder");
    let archive = project_root().join(format!("tests/fixtures/api-{version}.tar.xz"));
    let mut unpack = Command::new(python_tool("python"));
    run_python(unpack.args(["-m", "tarfile", "--extract"]).arg(archive).arg(release.path()));
    eprintln!("With the package of {version}:");
    run_package_tests(release.path(), release.path());
    for (file, old, new) in UPGRADE_STEPS {
        let path = release.path().join("api/python/tests").join(file);
        if !path.exists() {
            continue;
        }
        let text = std::fs::read_to_string(&path).expect("a released test");
        std::fs::write(path, text.replace(old, new)).expect("a writable folder");
    }
    eprintln!("With the current package:");
    run_package_tests(release.path(), &project_root());
}

#[test]
fn the_python_tests_of_0_4_0_pass() {
    check_release("0.4.0");
}

#[test]
fn the_python_tests_of_0_5_0_pass() {
    check_release("0.5.0");
}

#[test]
fn the_python_tests_of_1_0_0_pass() {
    check_release("1.0.0");
}
