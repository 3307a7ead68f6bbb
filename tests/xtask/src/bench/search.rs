//! Runs the search benchmarks, which are programs of their own and print their own figures.

use std::path::Path;

use crate::failure::Failure;
use crate::project::{self, Project, cargo};

use super::Options;

/// Except for `vectors`, these are scenarios of `bench-search`.
pub(super) const SCENARIOS: [(&str, &str); 7] = [
    ("search-scifact", "scifact"),
    ("search-scale", "scale"),
    ("search-sync", "sync"),
    ("search-sync-semantic", "sync-semantic"),
    ("search-freshness", "freshness"),
    ("search-attributes", "attributes"),
    ("search-vectors", "vectors"),
];
const VECTORS: u64 = 200_000;

/// Runs every wanted scenario, also after one has failed.
pub(super) fn run(project: &Project, options: &Options, binaries: &Path) -> Result<(), Failure> {
    let mut missed = Vec::new();
    for (name, scenario) in SCENARIOS.into_iter().filter(|(name, _)| options.wants(name)) {
        println!("== {name}");
        let mut command = cargo(&["run", "--locked", "--profile", &options.profile]);
        if scenario == "vectors" {
            command.args(["-p", "api-search-index", "--example", "vector_bench", "--"]);
            command.arg((VECTORS / options.shrink).to_string());
        } else {
            command.args(["-p", "tests", "--bin", "bench-search", "--", scenario, "--shrink"]);
            command.arg(options.shrink.to_string()).arg("--binaries").arg(binaries);
        }
        if project::run(command.current_dir(&project.root)).is_err() {
            missed.push(name.to_owned());
        }
    }
    if missed.is_empty() { Ok(()) } else { Err(Failure::Missed { rows: missed }) }
}
