//! Checks out a git repository's history in a synced folder in which a few files are restricted.
//! Git decides what a colleague must have, and what they must not.

mod git;
mod oracle;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use crate::bench::client::{Client, Node, user_token};
use crate::bench::data::{Bytes, in_empty_folder};
use crate::failure::Failure;
use crate::programs;
use crate::project::Project;

use git::Checkout;
use oracle::Oracle;

const COLLEAGUE: &str = "colleague@example.org";
const EXAMPLES_MAX: usize = 10;
const EXIT_NOT_FOUND: i32 = 4;

struct Options {
    repository: PathBuf,
    rounds: usize,
    commits_per_round: Option<usize>,
    restricted_percent: usize,
    seed: u64,
}

#[derive(Default)]
struct SyncCounts {
    holds: usize,
    errors: usize,
}

pub(crate) fn check(project: &Project, arguments: &[String]) -> Result<(), Failure> {
    let (repository, flags) = arguments.split_first().ok_or(Failure::Usage)?;
    let repository = repository.into();
    let mut options =
        Options { repository, rounds: 60, commits_per_round: None, restricted_percent: 5, seed: 1 };
    let mut binaries: &[String] = &[];
    for pair in flags.chunks(2) {
        match (pair[0].as_str(), pair.get(1).and_then(|value| value.parse::<usize>().ok())) {
            ("--rounds", Some(rounds @ 1..)) => options.rounds = rounds,
            ("--commits", Some(commits @ 1..)) => options.commits_per_round = Some(commits),
            ("--restricted", Some(percent @ 0..=100)) => options.restricted_percent = percent,
            ("--seed", Some(seed)) => options.seed = seed as u64,
            ("--binaries", _) => binaries = pair,
            _ => return Err(Failure::Usage),
        }
    }
    let binaries = programs::binaries(project, binaries)?;
    let scratch = project.target.join(format!("replay-{}", std::process::id()));
    in_empty_folder(&scratch, |scratch| replay(&options, &binaries, scratch))
}

fn replay(options: &Options, binaries: &Path, scratch: &Path) -> Result<(), Failure> {
    let mut checkout = Checkout::create(&options.repository, scratch)?;
    let history = checkout.history()?;
    let node = Node::start(binaries, scratch)?;
    let author = node.client(scratch.join("author-home"));
    let token = user_token(binaries, &scratch.join("node"), COLLEAGUE)?;
    let colleague = Client::new(binaries, scratch.join("colleague-home"), node.url(), &token);
    let copy = scratch.join("colleague");
    fs::create_dir(&copy).map_err(Failure::file(&copy))?;
    author.ask(&["share", "create", "Team"])?;
    author.ask(&["share", "add", "Team", COLLEAGUE, "--role", "contributor"])?;

    let total = options.commits_per_round.map_or(history.len(), |it| it * options.rounds);
    let ends = (1..=options.rounds).map(|round| (round * total).div_ceil(options.rounds));
    let ends: BTreeSet<usize> = ends.map(|end| end.min(history.len())).collect();
    let mut random = Bytes::seeded(options.seed);
    let mut oracle = Oracle::default();
    let mut counts = SyncCounts::default();
    for (round, end) in (1..).zip(&ends) {
        let commit = &history[end - 1];
        oracle.advance(checkout.switch_to(commit)?);
        sync(&author, &checkout.folder, &mut counts)?;
        restrict(&author, &mut oracle, options.restricted_percent, &mut random)?;
        sync(&colleague, &copy, &mut counts)?;
        println!("round {round}, {commit:.10}: {}", oracle.compare(&copy, round));
    }
    println!("rounds: {}\ncommits: {}", ends.len(), ends.last().unwrap_or(&0));
    report(&oracle, &counts)
}

/// Only counts an error, because a name that the share refuses is one, and lost files show anyway.
fn sync(client: &Client, folder: &Path, counts: &mut SyncCounts) -> Result<(), Failure> {
    const ACCEPT: &str = "--accept-deletions";
    let folder = folder.to_string_lossy();
    // Git has no built-in excludes.
    let once = ["sync", &folder, "Team", "--once", "--moves", "allow", "--no-default-excludes"];
    let mut result = client.ask(&once);
    if matches!(&result, Err(Failure::Exit { printed, .. }) if printed.contains(ACCEPT)) {
        counts.holds += 1;
        result = client.ask(&[&once[..], &[ACCEPT]].concat());
    }
    if let Err(failure @ Failure::Exit { .. }) = &result {
        counts.errors += 1;
        eprintln!("{failure}");
        return Ok(());
    }
    result.map(drop)
}

/// Takes read access to further files from the colleague, until `percent` are restricted.
fn restrict(
    author: &Client,
    oracle: &mut Oracle,
    percent: usize,
    random: &mut Bytes,
) -> Result<(), Failure> {
    let wanted = (oracle.tree.files.len() * percent).div_ceil(100);
    let mut candidates = oracle.restrictable_files();
    while oracle.restricted.len() < wanted && !candidates.is_empty() {
        let path = candidates.swap_remove(random.next() as usize % candidates.len());
        match author.ask(&["acl", "set", &format!("Team:/{path}"), COLLEAGUE, "read", "--deny"]) {
            Ok(_) => drop(oracle.restricted.insert(path)),
            // It was not uploaded, so the comparison reports it as withheld.
            Err(Failure::Exit { status, .. }) if status.code() == Some(EXIT_NOT_FOUND) => {}
            Err(failure) => return Err(failure),
        }
    }
    Ok(())
}

fn report(oracle: &Oracle, counts: &SyncCounts) -> Result<(), Failure> {
    println!("files at the end: {}", oracle.tree.files.len());
    println!("restricted at the end: {}", oracle.restricted.len());
    println!("holds: {}\nsyncs that ended with an error: {}", counts.holds, counts.errors);
    let mut rows = Vec::new();
    for (label, findings, is_fault) in [
        ("withheld ordinary files", &oracle.withheld, true),
        ("exposed restricted files", &oracle.exposed, true),
        ("missing files that only another folder's ignore file includes", &oracle.shadowed, false),
    ] {
        println!("{label}: {}", findings.len());
        let mut examples = Vec::from_iter(findings);
        examples.sort_by_key(|(_, round)| **round);
        for (path, round) in examples.into_iter().take(EXAMPLES_MAX) {
            println!("  {path} (first in round {round})");
        }
        rows.extend((is_fault && !findings.is_empty()).then(|| label.to_owned()));
    }
    if rows.is_empty() { Ok(()) } else { Err(Failure::Missed { rows }) }
}
