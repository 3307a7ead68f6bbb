//! The life of a cluster with many small files: it grows, restarts and replaces a node, and is
//! backed up and restored, while another user keeps working.

mod monitor;
mod servers;
mod steps;
mod workload;

use std::ops::RangeInclusive;

use crate::failure::Failure;

use super::super::client;
use super::super::data;
use super::super::row::{Figure, Row};
use super::Setup;

use monitor::{Cost, Step};
use steps::{Part, Run};

const FILES_VARIABLE: &str = "SCAIDRIVE_TEST_OPERATIONS_FILES";
const PARTS_VARIABLE: &str = "SCAIDRIVE_TEST_OPERATIONS_PARTS";
/// With this many files, timers decide how long a step takes.
const FEW_FILES: u64 = 2_000;
/// The sizes at which steps are compared with each other. Earlier builds and the second upload
/// would take too long above them.
const COMPARED_FILES: RangeInclusive<u64> = 10_000..=500_000;
/// These steps may take [`GROWTH_MAX`] times as long with ten times the files.
const SCALED_STEPS: [&str; 9] =
    ["upload", "join-2", "join-3", "grow", "restart", "replace", "backup", "verify", "restore"];
const GROWTH_MAX: f64 = 12.0;
const GROW_TO_EARLIER_MAX: f64 = 0.35;
const MEMORY_MAX: Figure = Figure::Bytes(800_000_000);
const REQUEST_MAX: Figure = Figure::Seconds(1.0);

/// The steps that one build completed at one size.
struct Pass {
    files: u64,
    steps: Vec<Step>,
}

impl Pass {
    fn time(&self, name: &str) -> Option<Figure> {
        let step = self.steps.iter().find(|step| step.name == name)?;
        step.took.map(|took| Figure::Seconds(took.as_secs_f64()))
    }

    fn row_name(&self, name: &str) -> &'static str {
        format!("{name}-{}", self.files).leak()
    }
}

pub(super) fn measure(setup: &Setup<'_>) -> Result<Vec<Row>, Failure> {
    let default_sizes = vec![FEW_FILES, setup.sizes.many_files / 2];
    let size = |text: &str| text.parse().ok().filter(|files| *files > 0);
    let sizes = data::list_from_env(FILES_VARIABLE, "positive numbers", size)?;
    let parts = data::list_from_env(PARTS_VARIABLE, Part::NAMES, Part::parse)?;
    let parts = parts.unwrap_or(Part::ALL.to_vec());
    let (mut rows, mut passes) = (Vec::new(), Vec::<Pass>::new());
    for files in sizes.unwrap_or(default_sizes) {
        let is_small = files <= *COMPARED_FILES.end();
        let mut parts = parts.clone();
        parts.retain(|part| is_small || *part != Part::UploadToThree);
        let pass = run_pass(setup, "", files, &parts);
        let tenth = passes.iter().find(|smaller| smaller.files.saturating_mul(10) == files);
        let mut new_rows = [step_rows(&pass, tenth), summary_rows(&pass)].concat();
        for binaries in setup.earlier.iter().filter(|_| is_small) {
            let suffix = format!("-vs-{}", client::version(binaries)?);
            let earlier = run_pass(&Setup { binaries, ..*setup }, &suffix, files, &[Part::Grow]);
            new_rows.extend(earlier_row(&pass, &earlier, &suffix));
        }
        print!("{}", super::super::row::table(&new_rows));
        rows.extend(new_rows);
        passes.push(pass);
    }
    Ok(rows)
}

/// A failure costs only the steps that depend on it, because the others took minutes.
fn run_pass(setup: &Setup<'_>, suffix: &str, files: u64, parts: &[Part]) -> Pass {
    let label = format!("{files}{suffix}");
    let logs = setup.project.target.join("bench-logs").join(&label);
    let mut steps = Vec::new();
    let result = data::in_empty_folder(&setup.scratch.join(&label), |scratch| {
        Run::all(&Setup { scratch, ..*setup }, &logs, files, parts, &mut steps)
    });
    if let Err(failure) = result {
        eprintln!("FAILED: {label}: {failure}\nThe logs are in {}", logs.display());
        if steps.iter().all(|step| step.took.is_some()) {
            steps.push(Step { name: "setup", took: None, cost: Cost::default() });
        }
    }
    Pass { files, steps }
}

fn failed_row(name: &'static str) -> Row {
    Row { against: "the measurement failed", ..Row::errors(name, 1, 1) }
}

fn step_rows(pass: &Pass, tenth: Option<&Pass>) -> Vec<Row> {
    let row = |step: &Step| {
        let name = pass.row_name(step.name);
        let Some(took) = pass.time(step.name) else { return failed_row(name) };
        let is_scaled = SCALED_STEPS.contains(&step.name);
        match tenth.filter(|_| is_scaled).and_then(|tenth| tenth.time(step.name)) {
            Some(less) => Row::at_most(name, took, less, "a tenth of the files", GROWTH_MAX),
            None => Row::reported(name, took, "the step's time"),
        }
    };
    let mut rows: Vec<Row> = pass.steps.iter().map(row).collect();
    if COMPARED_FILES.contains(&pass.files) {
        let join = pass.time("join-2").zip(pass.time("join-3"));
        let join = join.map(|(a, b)| Figure::Seconds(a.number().max(b.number())));
        if let Some((join, restore)) = join.zip(pass.time("restore")) {
            rows.push(Row::at_most(pass.row_name("join-slower"), join, restore, "a restore", 1.2));
        }
        if let Some((replace, upload)) = pass.time("replace").zip(pass.time("upload-three")) {
            let name = pass.row_name("replace-to-upload");
            rows.push(Row::at_most(name, replace, upload, "the upload to three nodes", 1.5));
        }
    }
    rows
}

/// Returns the worst figures of all steps.
fn summary_rows(pass: &Pass) -> Vec<Row> {
    let costs = || pass.steps.iter().map(|step| &step.cost);
    let bytes = |of: fn(&Cost) -> u64| Figure::Bytes(costs().map(of).max().unwrap_or_default());
    let requests = costs().map(|cost| cost.requests.count).sum();
    let failures = costs().map(|cost| cost.requests.failures).sum();
    let slowest = costs().map(|cost| cost.requests.slowest).max().unwrap_or_default();
    let (slowest, budget) = (Figure::Seconds(slowest.as_secs_f64()), "a fixed budget");
    let name = |name| pass.row_name(name);
    let mut rows = vec![
        Row::at_most(name("memory"), bytes(|cost| cost.memory), MEMORY_MAX, budget, 1.0),
        Row::reported(name("node-disk"), bytes(|cost| cost.folder_disk), "the largest directory"),
        Row::reported(name("disk"), bytes(|cost| cost.disk), "all nodes and the backup"),
        Row::errors(name("user-errors"), failures, requests),
        Row::at_most(name("user-wait"), slowest, REQUEST_MAX, budget, 1.0),
    ];
    if let Some(failover) = costs().filter_map(|cost| cost.requests.failover).max() {
        let failover = Figure::Seconds(failover.as_secs_f64());
        rows.push(Row::reported(name("user-failover"), failover, "until a save after a kill"));
        let errors = Figure::Count(costs().map(|cost| cost.requests.failover_failures).sum());
        rows.push(Row::reported(name("user-failover-errors"), errors, "errors until then"));
    }
    rows
}

fn earlier_row(pass: &Pass, earlier: &Pass, suffix: &str) -> Option<Row> {
    let name = format!("{}{suffix}", pass.row_name("grow")).leak();
    let Some(before) = earlier.time("grow") else { return Some(failed_row(name)) };
    Some(Row::at_most(name, pass.time("grow")?, before, "that release", GROW_TO_EARLIER_MAX))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// A time of 0 stands for a step that failed.
    fn pass(files: u64, seconds: &[(&'static str, u64)]) -> Pass {
        let step = |&(name, seconds): &(&'static str, u64)| Step {
            name,
            took: (seconds > 0).then(|| Duration::from_secs(seconds)),
            cost: Cost::default(),
        };
        Pass { files, steps: seconds.iter().map(step).collect() }
    }

    fn missed(rows: &[Row]) -> Vec<&str> {
        rows.iter().filter(|row| row.is_missed()).map(|row| row.name).collect()
    }

    #[test]
    fn a_step_is_compared_with_a_tenth_of_the_files() {
        let tenth = pass(500_000, &[("upload", 10), ("backup", 10), ("remove", 1)]);
        let full = [("upload", 120), ("backup", 121), ("remove", 99), ("verify", 0)];
        let rows = step_rows(&pass(5_000_000, &full), Some(&tenth));
        assert_eq!(missed(&rows), ["backup-5000000", "verify-5000000"]);
    }

    #[test]
    fn the_slower_join_and_the_replacement_have_their_baselines() {
        let rows = |files, join, replace| {
            let steps = [("join-2", 1), ("join-3", join), ("replace", replace)];
            let baselines = [("restore", 10), ("upload-three", 10)];
            step_rows(&pass(files, &[&steps[..], &baselines].concat()), None)
        };
        assert_eq!(missed(&rows(500_000, 13, 15)), ["join-slower-500000"]);
        assert_eq!(missed(&rows(500_000, 12, 16)), ["replace-to-upload-500000"]);
        assert!(missed(&rows(FEW_FILES, 13, 16)).is_empty());
    }

    #[test]
    fn growth_is_compared_with_an_earlier_build() {
        let is_missed = |ours, earlier| {
            let [ours, earlier] = [ours, earlier].map(|it| pass(FEW_FILES, &[("grow", it)]));
            earlier_row(&ours, &earlier, "-vs-1").unwrap().is_missed()
        };
        assert_eq!([is_missed(35, 100), is_missed(36, 100), is_missed(1, 0)], [false, true, true]);
    }
}
