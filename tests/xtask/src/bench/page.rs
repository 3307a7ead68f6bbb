//! Writes the manual's page of benchmark results from one run.

use std::fs;
use std::process::Command;

use crate::failure::Failure;
use crate::project::{Project, output};

use super::Options;
use super::row::Row;

const PAGE: &str = "deploy/manual/reference/benchmarks.md";
const INTRODUCTION: &str = "\
# Benchmarks

The command below generated this page from one run. Each result is compared with a baseline from the
same run or with a fixed budget, and the target is a bound on their ratio. All nodes, peers and
clients share the machine. [Benchmarking](../develop/benchmarking.md) has the methods and limits.
";

/// What each scenario measures at full size.
const SUBJECTS: [(&str, &str); 26] = [
    ("large", "Uploading 1 GiB to one node, and downloading it to the same disk."),
    ("memory", "A node's peak memory after its start, and during ten uploads of 1 GiB."),
    ("delta", "Bytes transferred for a 500 MB file after 2 MB edits, a copy and a one-byte edit."),
    ("small", "Syncing 10,000 files of 4 KiB up to one node, and down with a new client."),
    ("listing", "Pages of 100 entries and lookups by path, in a folder of 100,000 files."),
    ("many", "Polling a share of 1,000,000 files that has no changes, and starting its node."),
    ("wake", "The time until a change reaches its long poll, beside 4,000 idle polls."),
    ("link-downloads", "Downloading 1 GiB, and a ZIP of 20,000 files and 5 GB, through a link."),
    ("source-tree", "Syncing a source tree of 200 MB at 100 Mbit/s and a round trip of 50 ms."),
    ("scale", "The client's time and memory for 1,000,000 empty files: first sync and restart."),
    ("commits", "Creating folders on three nodes, over one connection and over 64."),
    ("cluster-large", "Uploading and downloading 1 GiB on three nodes: time, memory and space."),
    ("cluster-small", "10,000 files of 4 KiB on three nodes, by sync and by single requests."),
    ("loss", "The slowdown of a 20 MiB upload at 1% packet loss between nodes."),
    ("quic", "Shard writes and reads between two nodes."),
    ("idle", "CPU time and disk writes in an idle minute of a three-node cluster."),
    ("failover", "The pause in writes and reads when the leader of three nodes is killed."),
    ("dav", "PUT and GET of 1 GiB, and PROPFIND of 10,000 entries, over WebDAV."),
    ("connectors", "Importing 2 GiB and 20,000 files from Samba; finding changes in 50,000 files."),
    ("audit", "10,000 downloads that are recorded in the audit log."),
    ("search-scifact", "Ranking quality on the SciFact data set."),
    ("search-scale", "Indexing and querying 100,000 text files, against Meilisearch."),
    ("search-sync", "Syncing 10,000 files while they are indexed."),
    ("search-sync-semantic", "Syncing files while semantic search is on."),
    ("search-freshness", "The time until an upload is found on another node."),
    ("search-vectors", "Query time, recall and memory with 200,000 vectors."),
];

pub(super) fn write(
    project: &Project,
    options: &Options,
    results: &[(&str, Vec<Row>)],
) -> Result<(), Failure> {
    let mut git = Command::new("git");
    let commit = output(git.args(["rev-parse", "--short", "HEAD"]).current_dir(&project.root));
    let commit = commit.as_deref().map_or("unknown", str::trim);
    let path = project.root.join(PAGE);
    fs::write(&path, render(options, &machine(), commit, results)).map_err(Failure::file(&path))?;
    println!("written to {PAGE}");
    Ok(())
}

fn machine() -> String {
    let field = |file: &str, name: &str| {
        let text = fs::read_to_string(file).ok()?;
        let line = text.lines().find(|line| line.starts_with(name))?;
        Some(line.split_once(':')?.1.trim().to_owned())
    };
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let model = field("/proc/cpuinfo", "model name");
    let memory = field("/proc/meminfo", "MemTotal")
        .and_then(|size| size.strip_suffix(" kB")?.parse::<u64>().ok())
        .map_or(String::new(), |kib| format!(", {} GiB of memory", kib >> 20));
    format!("{cores} cores, {}{memory}", model.as_deref().unwrap_or(std::env::consts::ARCH))
}

/// Returns the run's command, without the paths of this machine.
fn command(options: &Options) -> String {
    let mut text = format!("cargo xtask bench --page --profile {}", options.profile);
    text += options.binaries.as_ref().map_or("", |_| " --binaries DIR");
    text += options.garage.as_ref().map_or("", |_| " --garage BINARY");
    for names in options.only.chunks(4) {
        text += &format!(" \\\n  --only {}", names.join(" --only "));
    }
    text
}

fn render(options: &Options, machine: &str, commit: &str, results: &[(&str, Vec<Row>)]) -> String {
    let mut text = format!(
        "{INTRODUCTION}\n```sh\n{}\n```\n\n| Machine | Profile | Commit |\n|---|---|---|\n\
         | {machine} | `{}` | `{commit}` |\n",
        command(options),
        options.profile,
    );
    let mut absent = String::new();
    for (name, subject) in SUBJECTS {
        if let Some((_, rows)) = results.iter().find(|(measured, _)| *measured == name) {
            text += &format!("\n## `{name}`\n\n{subject}\n\n");
            text += "| Row | Result | Baseline | Ratio | Target |\n|---|--:|---|--:|---|\n";
            text.extend(rows.iter().map(render_row));
        } else {
            absent += &format!("| {subject} | `cargo xtask bench --only {name}` |\n");
        }
    }
    text + "\n## Not in this run\n\n| Measures | Command |\n|---|---|\n" + &absent
}

fn render_row(row: &Row) -> String {
    let Row { name, ours, baseline, against, .. } = row;
    let number = |it: f64| format!("{it:.*}", if it < 0.1 { 4 } else { 2 });
    let side = if ours.is_rate() { "at least" } else { "at most" };
    let target = format!("{side} {}", number(row.bound));
    if !row.is_measured() {
        return format!("| `{name}` | {ours} | **not measured** | | {target} |\n");
    }
    let (ratio, mark) = (number(row.ratio()), if row.holds() { "" } else { ", **missed**" });
    format!("| `{name}` | {ours} | {baseline}, {against} | {ratio} | {target}{mark} |\n")
}

#[cfg(test)]
mod tests {
    use super::super::row::Figure;
    use super::*;

    #[test]
    fn every_scenario_is_described() {
        assert_eq!(super::super::scenarios(), SUBJECTS.map(|(name, _)| name));
    }

    #[test]
    fn the_page_marks_misses_and_lists_what_did_not_run() {
        let arguments = ["--page", "--only", "small", "--binaries", "/opt/release"];
        let options = Options::read(&arguments.map(str::to_owned)).unwrap();
        let rows = [Figure::Seconds(4.0), Figure::Seconds(1.0), Figure::Unknown]
            .map(|peer| Row::versus("a", Figure::Seconds(2.0), peer, "b", 1.0));
        let page = render(&options, "a machine", "abc", &[("small", rows.to_vec())]);
        for expected in [
            "--profile release --binaries DIR \\\n  --only small\n",
            "| `a` | 2.00 s | 4.00 s, b | 0.50 | at most 1.00 |\n",
            "| 2.00 | at most 1.00, **missed** |\n",
            "| **not measured** |",
            "`cargo xtask bench --only large`",
        ] {
            assert!(page.contains(expected), "{expected}: {page}");
        }
        assert!(!page.contains("bench --only small") && !page.contains("/opt"), "{page}");
    }
}
