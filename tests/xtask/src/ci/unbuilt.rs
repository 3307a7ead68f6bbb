//! Finds Rust tests that no tier can run, because no test binary includes their file.
//!
//! That happens when a `mod` line is missing, or when a target has `test = false`.

use std::collections::BTreeSet;
use std::path::Path;
use std::{fs, io};

use super::cache::project_files;
use crate::failure::Failure;
use crate::project::Project;

/// Fails if a file has tests, and the compiler read it for none of the test `binaries`.
pub(super) fn check(project: &Project, binaries: &[&Path]) -> Result<(), Failure> {
    let mut built = BTreeSet::new();
    for binary in binaries {
        // The compiler lists each source file there as a Makefile target.
        let path = binary.with_extension("d");
        let rules = fs::read_to_string(&path).map_err(Failure::file(&path))?;
        let sources = rules.lines().filter_map(|line| line.strip_suffix(':'));
        built.extend(sources.flat_map(|source| project.root.join(source).canonicalize()));
    }
    let mut names = project_files(project).unwrap_or_default();
    names.retain(|name| {
        let path = project.root.join(name);
        name.ends_with(".rs")
            && path.canonicalize().is_ok_and(|path| !built.contains(&path))
            && fs::read_to_string(path).is_ok_and(|text| has_tests(&text))
    });
    if names.is_empty() {
        return Ok(());
    }
    Err(Failure::io(names.join(", "))(io::Error::other("no test binary includes these tests")))
}

fn has_tests(text: &str) -> bool {
    text.lines().map(str::trim).any(|line| line == "#[test]" || line.starts_with("#[tokio::test"))
}
