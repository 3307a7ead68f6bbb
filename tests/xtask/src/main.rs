//! Development tasks: CI, benchmarks and packaging. `cargo xtask` lists them.
//!
//! It is built before everything else, so it depends only on JSON and SHA-256.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a developer's tool that runs programs and prints their results"
)]

mod active_directory;
mod arm;
mod bench;
mod ci;
mod cluster;
mod corpus;
mod coverage;
mod cross;
mod failure;
mod firefox;
mod npm;
mod package;
mod programs;
mod project;
mod python;
mod replay;
mod sign_in;
mod soak;
mod sources;
mod spreadsheets;
mod stress;
mod test;
mod upgrade;
mod wine;
mod workspace;

use std::process::ExitCode;

use failure::Failure;
use project::Project;

const USAGE: &str = "\
usage: cargo xtask TASK

  test PACKAGE [NAME] [-- OPTION...]
                            build incrementally and run a package's tests, or those with
                            NAME in their names; options go to the test binary
  ci [--all] [--keep-going] check formatting and lints, build, and run the quick tests;
                            --all runs every test; --keep-going continues after a failure
  soak --minutes N          find all injected bugs, then run fresh seeds for N minutes
  sync-soak [--runs N] [--from SEED] [--parallel N]
                            run three real sync clients under random work and faults
  replay REPOSITORY [--rounds N] [--commits N] [--restricted PERCENT] [--seed N]
         [--binaries DIR]   check out a git history in a synced folder, and compare a colleague's
                            files with git's; by default, all commits in 60 rounds with 5 % of
                            the files restricted; --commits sets the commits per round
  stress [FILTER]...        run the Rust tests with more repetitions than in CI
  dist [server | desktop | windows]... [--profile NAME] [--binaries DIR]
       [--sign FILE.p12 --password-file FILE [--timestamp URL]] [--sign-command PROGRAM]
                            build packages in target/dist: the server's tarball and
                            .deb, the desktop .deb (both by default) or the Windows
                            installer; --binaries packages the programs in DIR
  signing                   sign small packages with a new certificate, and verify them
  upgrade [--from DIR] [rolling | tree FOLDER | clients FOLDER [OLDER_DIR]... | fixture FILE]
                            check an upgrade from the last release, whose binaries
                            are in DIR or are built from this repository
  bench [--only SCENARIO]... [--shrink N] [--garage BINARY] [--baselines] [--errors-only]
        [--profile NAME] [--binaries DIR] [--against DIR]... [--page] [--commit ID]
                            measure against baselines taken in the same run; prints
                            a table and writes target/bench.json. --baselines
                            measures only the baselines; --binaries measures
                            the server and client in DIR instead of building them;
                            --against compares them with the earlier build in DIR;
                            --errors-only fails on errors, not on missed targets;
                            --page updates the manual's page of results, and needs
                            full sizes and, unless DIR is named after it, the profile
  corpus DIR [CHECK]...     check search on public data in DIR: documents, failing, weaviate,
                            xquad, models
  spreadsheets [--binaries DIR]
                            compare number formats in previews and search with LibreOffice Calc
  active-directory [--binaries DIR]
                            check the directory sync against a Samba domain; needs root
  drives [--binaries DIR]   scale a cluster on drives that fill up, hang and vanish; needs root
  drains [--binaries DIR]   drain a full, a read-only and a dead drive, and replace one; needs root
  s3 [--binaries DIR]       check backups against Garage and MinIO, with outages
  opensearch [--binaries DIR]
                            check audit forwarding against OpenSearch
  llama [--binaries DIR]    check embedding against llama.cpp
  limits [--binaries DIR]   send bodies just below and far above each limit to a capped node
  389 [--binaries DIR]      check the directory sync against 389 Directory Server
  canaille [--binaries DIR] check sign-in against Canaille
  nextcloud [--binaries DIR]
                            check that Debian 13's Nextcloud client keeps unsent edits
  nautilus [--binaries DIR] install the desktop .deb, and check it in Nautilus; needs root
  tree [--binaries DIR] [--files N,N] [WAY]...
                            send a real tree in and out of a cluster with every client
  wheel [--binaries DIR]    build the Python package, and check it in a fresh environment
  npm [--binaries DIR]      pack and install the TypeScript package, and follow its guide
  firefox [--binaries DIR]  run the web app's main flows in Debian's Firefox
  coverage [--seeds N] [--from SEED]
                            report which lines of Raft and storage the simulator reaches
  cluster [up [N] | status | down | chaos [SECONDS] | ...]
                            run a local cluster and inject faults by hand; without
                            arguments, list its commands
  sign-in PROVIDER          install glewlwyd or lemonldap, and test sign-in against it
  check-client [TARGET]     type-check the client for another system; by default, Windows
  arm [PACKAGE]...          run unit tests for aarch64 under qemu-user
  wine [watch | desktop] [SCENARIO]... [--binaries DIR]
                            run the Windows client under Wine beside a Linux client
  python                    install the tests' Python tools in target/python

dist and bench build with the release profile by default.

example: cargo xtask bench --only delta";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let name = arguments.first().map(String::as_str);
    let rest = arguments.get(1..).unwrap_or_default();
    let done = match name {
        None | Some("help" | "-h" | "--help") => {
            println!("{USAGE}\n\nbench scenarios: {}", bench::scenarios().join(", "));
            return ExitCode::SUCCESS;
        }
        Some("ci") => match Project::find().and_then(|project| ci::run(&project, rest)) {
            Ok(code) => return code,
            Err(failure) => Err(failure),
        },
        Some("test") => Project::find().and_then(|project| test::run(&project, rest)),
        Some("python") if rest.is_empty() => Project::find().and_then(|project| {
            let folder = python::prepare(&project)?;
            println!("{}", folder.display());
            Ok(())
        }),
        Some("check-client") if rest.len() <= 1 => Project::find().and_then(|project| {
            let target = rest.first().map_or(cross::WINDOWS, String::as_str);
            project::run(&mut cross::check(&project, target))
        }),
        Some("arm") => Project::find().and_then(|project| arm::check(&project, rest)),
        Some("corpus") => Project::find().and_then(|project| corpus::run(&project, rest)),
        Some("spreadsheets") => {
            Project::find().and_then(|project| spreadsheets::check(&project, rest))
        }
        Some("sign-in") => Project::find().and_then(|project| sign_in::check(&project, rest)),
        Some("active-directory") => {
            Project::find().and_then(|project| active_directory::check(&project, rest))
        }
        Some(
            task @ ("s3" | "drives" | "drains" | "opensearch" | "llama" | "limits" | "389"
            | "canaille" | "nextcloud" | "nautilus" | "wheel"),
        ) => Project::find().and_then(|project| programs::check(&project, task, rest)),
        Some("tree") => Project::find().and_then(|project| programs::check_tree(&project, rest)),
        Some("npm") => Project::find().and_then(|project| npm::check(&project, rest)),
        Some("firefox") => Project::find().and_then(|project| firefox::check(&project, rest)),
        Some("wine") => Project::find().and_then(|project| wine::check(&project, rest)),
        Some("soak") => Project::find().and_then(|project| soak::simulate(&project, rest)),
        Some("sync-soak") => Project::find().and_then(|project| soak::sync(&project, rest)),
        Some("replay") => Project::find().and_then(|project| replay::check(&project, rest)),
        Some("stress") => Project::find().and_then(|project| stress::check(&project, rest)),
        Some("upgrade") => Project::find().and_then(|project| upgrade::check(&project, rest)),
        Some("signing") if rest.is_empty() => {
            Project::find().and_then(|project| package::check_signing(&project))
        }
        Some("dist") => Project::find().and_then(|project| package::build(&project, rest)),
        Some("bench") => {
            bench::Options::read(rest).and_then(|options| bench::run(&Project::find()?, &options))
        }
        Some(bench::TRANSFERS_TASK) => bench::print_transfers(rest),
        Some("coverage") => coverage::Options::read(rest)
            .and_then(|options| coverage::run_seeds(&Project::find()?, &options)),
        Some("cluster") => Project::find().and_then(|project| cluster::execute(&project, rest)),
        Some(_) => Err(Failure::Usage),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(Failure::Usage) => {
            eprintln!("{USAGE}");
            ExitCode::from(2)
        }
        Err(failure) => {
            eprintln!("xtask: {failure}");
            ExitCode::FAILURE
        }
    }
}
