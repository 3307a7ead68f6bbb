//! Checks the binaries of this build against those of a release. `cargo xtask upgrade` runs it.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a test tool: it handles real files and processes and prints what it found"
)]

mod account_folder;
mod clients;
#[expect(dead_code, reason = "the desktop tests use the rest of their harness")]
#[path = "../../../tests/desktop/harness.rs"]
mod desktop;
mod fixture;
mod level_4;
mod level_5;
mod level_6;
#[expect(dead_code, reason = "the identity tests use the rest of their browser")]
#[path = "../../../tests/identity/pages.rs"]
mod pages;
mod rolling;
mod sample;
mod stored;

use std::path::Path;
use std::process::ExitCode;

const USAGE: &str = "\
usage: upgrade-check RELEASED_BINARIES [CHECK]

  rolling        upgrade three nodes one at a time under load (the default)
  tree FOLDER    store FOLDER with the release, then read it back with this build
  clients FOLDER [OLDER_BINARIES]...
                 sync 20,000 files of FOLDER with each release's client, and continue with this
                 build's; also sync this build's client with the released server, and run `desktop`
  desktop FOLDER [COUNT]
                 continue an account folder of the released app with COUNT files of FOLDER
                 (20,000 by default), also after kills
  fixture FILE   write the release's server and client data that CI opens, as a .tar.gz

SCAIDRIVE_TEST_BINARIES names a folder of binaries to check instead of this build's.";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let absolute = |path: &str| std::path::absolute(Path::new(path)).expect("a path");
    let desktop = |released: &str, tree: &str, count: usize| {
        runtime.block_on(account_folder::check(&absolute(released), &absolute(tree), count));
    };
    match arguments[..] {
        [released] | [released, "rolling"] => runtime.block_on(rolling::check(&absolute(released))),
        [released, "tree", tree] => {
            runtime.block_on(stored::check_tree(&absolute(released), &absolute(tree)));
        }
        [released, "clients", tree, ref older @ ..] => {
            let releases: Vec<_> = [released].iter().chain(older).map(|it| absolute(it)).collect();
            runtime.block_on(clients::check(&releases, &absolute(tree)));
            desktop(released, tree, clients::FILES_MAX);
        }
        [released, "desktop", tree] => desktop(released, tree, clients::FILES_MAX),
        [released, "desktop", tree, count] => {
            desktop(released, tree, count.parse().expect("COUNT is a number"));
        }
        [released, "fixture", file] => {
            runtime.block_on(fixture::write(&absolute(released), &absolute(file)));
        }
        _ => {
            eprintln!("{USAGE}");
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}
