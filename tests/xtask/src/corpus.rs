//! Runs the search tests on public data in place of their generated inputs.
//!
//! `api/server/services/search/README.md` describes the folder that holds the data.

use std::path::Path;

use crate::failure::Failure;
use crate::project::{self, Project, cargo};

/// A test that reads its input from the path in an environment variable.
struct Check {
    name: &'static str,
    path: &'static str,
    variable: &'static str,
    package: &'static str,
    test: &'static str,
}

const CHECKS: [Check; 8] = [
    Check {
        name: "documents",
        path: "documents",
        variable: "SCAIDRIVE_TEST_DOCUMENTS",
        package: "api-search-extract",
        test: "the_phrases_of_the_sample_documents_are_found",
    },
    Check {
        name: "previews",
        path: "documents",
        variable: "SCAIDRIVE_TEST_DOCUMENTS",
        package: "api-search-extract",
        test: "the_sample_documents_have_previews",
    },
    Check {
        name: "failing",
        path: "failing",
        variable: "SCAIDRIVE_TEST_FAILING",
        package: "tests",
        test: "each_document_is_found_or_listed_as_unreadable",
    },
    Check {
        name: "weaviate",
        path: "weaviate/schema.json",
        variable: "SCAIDRIVE_TEST_WEAVIATE_SCHEMA",
        package: "api-search-index",
        test: "requests_and_responses_follow_the_schema",
    },
    Check {
        name: "xquad",
        path: "xquad-en",
        variable: "SCAIDRIVE_TEST_XQUAD",
        package: "tests",
        test: "relevant_documents_are_ranked_first",
    },
    Check {
        name: "models",
        path: "xquad-en",
        variable: "SCAIDRIVE_TEST_XQUAD_MODELS",
        package: "tests",
        test: "relevant_documents_are_ranked_first",
    },
    translated_xquad("xquad-de"),
    translated_xquad("xquad-zh"),
];

const fn translated_xquad(name: &'static str) -> Check {
    Check {
        name,
        path: name,
        variable: "SCAIDRIVE_TEST_XQUAD_TRANSLATED",
        package: "tests",
        test: "relevant_documents_are_ranked_first",
    }
}

/// Takes the folder and the names of the checks to run, by default all. Missing data is reported
/// before anything is compiled.
pub(crate) fn run(project: &Project, arguments: &[String]) -> Result<(), Failure> {
    let (dir, names) = arguments.split_first().ok_or(Failure::Usage)?;
    if !names.iter().all(|name| CHECKS.iter().any(|check| check.name == name)) {
        return Err(Failure::Usage);
    }
    let is_wanted = |check: &&Check| names.is_empty() || names.iter().any(|it| it == check.name);
    let mut runs = Vec::new();
    for check in CHECKS.iter().filter(is_wanted) {
        let path = Path::new(dir).join(check.path);
        runs.push((check, path.canonicalize().map_err(Failure::file(&path))?));
    }
    for (check, path) in runs {
        println!("== {}", check.name);
        if check.package == "tests" {
            project::run(cargo(&["build", "--locked", "--bins"]).current_dir(&project.root))?;
        }
        let test = |flag| {
            let mut command = cargo(&["test", "--locked", "--tests", "-p", check.package]);
            command.args(["--", check.test, flag]);
            command.env(check.variable, &path).current_dir(&project.root);
            command
        };
        project::run(&mut test("--nocapture"))?;
        // Cargo also succeeds if the filter matches no test.
        let got = project::output(&mut test("--list"))?;
        if !got.contains(check.test) {
            return Err(Failure::Output { from: "cargo test".to_owned(), wanted: check.test, got });
        }
    }
    Ok(())
}
