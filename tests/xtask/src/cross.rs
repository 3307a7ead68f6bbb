//! Type-checks the client for a system that this machine cannot build for or run.

use std::process::Command;

use crate::project::{Project, cargo};

pub(crate) const WINDOWS: &str = "x86_64-pc-windows-msvc";
/// Names a sysroot with the target's standard library, if rustup has not installed it.
const SYSROOT_VARIABLE: &str = "SCAIDRIVE_TEST_SYSROOT";

/// Returns the command that checks the client for a target triple.
pub(crate) fn check(project: &Project, target: &str) -> Command {
    let mut command = cargo(&["check", "--locked", "--package", "api-sync", "--target", target]);
    let mut flags = vec!["--deny=warnings".to_owned()];
    flags.extend(std::env::var(SYSROOT_VARIABLE).map(|folder| format!("--sysroot={folder}")));
    // A check links nothing, so the build scripts that compile C are replaced with empty output.
    for library in ["ring_core_0_17_14_", "zstd"] {
        command.args(["--config", &format!("target.{target}.{library}.rustc-link-lib=[]")]);
    }
    command
        .args(["--config", &format!("target.{target}.rustflags={flags:?}")])
        // BLAKE3's build script cannot be replaced, but compiles no C when it sees this.
        .env("CARGO_FEATURE_PURE", "1")
        // A folder of its own, so that it does not wait for the lock of a running `cargo test`.
        .arg("--target-dir")
        .arg(project.target.join("cross"))
        .current_dir(&project.root);
    command
}
