//! Tests of the simulator's command line.

mod calls;
mod decoding;
mod determinism;
mod directed;
mod fresh_seeds;
mod one_tree;
mod pinned_seeds;
mod upgrades;

use std::process::Output;

#[expect(clippy::disallowed_types, reason = "the binary is under test")]
fn simulator(arguments: &[&str]) -> Output {
    let binary = env!("CARGO_BIN_EXE_simulator");
    std::process::Command::new(binary).args(arguments).output().expect("it starts")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).trim().to_owned()
}
