//! Chooses linker options that lower the server's resident memory, where the toolchain has them.
//!
//! An option is used only if a program that was linked with it runs on the build machine.

use std::path::Path;
use std::{env, fs};

/// The loader reads every relocation at each start. Packed, they take a bit each instead of 24
/// bytes. The program then needs glibc 2.36.
const PACK_RELOCATIONS: &str = "-Wl,-z,pack-relative-relocs";
/// Each crate has its own copies of generic functions. LLD can merge the identical ones.
const FOLD_FUNCTIONS: &str = "-Wl,--icf=all";

#[allow(clippy::print_stdout, reason = "a build script talks to cargo through its output")]
#[allow(clippy::disallowed_methods, reason = "a build script runs outside the node")]
fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let variable = |name| env::var(name).unwrap_or_default();
    let target = variable("TARGET");
    if target != variable("HOST") || !target.contains("-linux-gnu") {
        return;
    }
    let mut options = vec![PACK_RELOCATIONS];
    // A backtrace may name another function with the same code, which would mislead in tests.
    if variable("PROFILE") == "release" {
        options.push(FOLD_FUNCTIONS);
    }
    for option in options {
        if probe(option, Path::new(&variable("OUT_DIR"))) == Some(true) {
            println!("cargo::rustc-link-arg-bins={option}");
        }
    }
}

/// Links an empty program with `option` in `folder`, and returns whether it runs.
#[allow(clippy::disallowed_methods, reason = "a build script runs outside the node")]
#[allow(clippy::disallowed_types, reason = "a build script runs outside the node")]
fn probe(option: &str, folder: &Path) -> Option<bool> {
    let (source, program) = (folder.join("probe.rs"), folder.join("probe"));
    fs::write(&source, "fn main() {}").ok()?;
    let mut rustc = std::process::Command::new(env::var_os("RUSTC")?);
    rustc.arg(&source).arg("-o").arg(&program);
    let flags = env::var("CARGO_ENCODED_RUSTFLAGS").unwrap_or_default();
    rustc.args(flags.split('\x1f').filter(|flag| !flag.is_empty()));
    if let Ok(linker) = env::var("RUSTC_LINKER") {
        rustc.arg(format!("-Clinker={linker}"));
    }
    // A linker only warns about a `-z` keyword that it does not know.
    rustc.arg(format!("-Clink-arg={option}")).arg("-Clink-arg=-Wl,--fatal-warnings");
    let is_linked = rustc.output().ok()?.status.success();
    Some(is_linked && std::process::Command::new(&program).output().ok()?.status.success())
}
