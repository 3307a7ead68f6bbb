//! Builds the web app and the desktop page with npm, and lists their files for `src/lib.rs`.
//!
//! `SCAIDRIVE_WEB_DIST` names a finished build to embed instead, for machines without Node.js.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stdout,
    reason = "a build script runs outside the node, and talks to cargo through its output"
)]

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

const PREBUILT: &str = "SCAIDRIVE_WEB_DIST";
/// Where a build has the desktop page. The server does not embed it.
const DESKTOP_PREFIX: &str = "desktop/";
/// The oldest Node.js that Vite supports.
const NODE_MIN: (u32, u32) = (20, 19);
const WITHOUT_APP: &str = "To build the server without the web app, add --no-default-features.";
/// What the bundle is built from. Nothing that the build writes may be below these paths.
const INPUTS: [&str; 13] = [
    "src",
    "public",
    "scripts",
    "index.html",
    "api-docs.html",
    "package-lock.json",
    "package.json",
    "alias.ts",
    "vite.config.ts",
    "vite.desktop.config.ts",
    "../typescript/src",
    "../typescript/package.json",
    "../typescript/tsconfig.json",
];

fn main() {
    if let Err(message) = embed() {
        for line in message.lines() {
            println!("cargo::error={line}");
        }
    }
}

fn embed() -> Result<(), String> {
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or("cargo did not set OUT_DIR")?);
    println!("cargo::rerun-if-env-changed={PREBUILT}");
    let dist = match env::var_os(PREBUILT).filter(|path| !path.is_empty()) {
        Some(path) => {
            let path = std::path::absolute(path).map_err(|error| format!("{PREBUILT}: {error}"))?;
            println!("cargo::rerun-if-changed={}", path.display());
            path
        }
        None => build(out.join("dist"))?,
    };
    write_lists(&dist, &out)
        .map_err(|error| format!("cannot embed the web app from {}: {error}", dist.display()))
}

fn build(dist: PathBuf) -> Result<PathBuf, String> {
    // Cargo reruns the script on every build if a watched path does not exist.
    for input in INPUTS.iter().filter(|input| Path::new(input).exists()) {
        println!("cargo::rerun-if-changed={input}");
    }
    check_node()?;
    let modified = |path: &str| fs::metadata(path).and_then(|file| file.modified()).ok();
    if modified("node_modules/.package-lock.json") < modified("package-lock.json") {
        npm(&["ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund"])?;
    }
    let target = dist.to_str().ok_or("the path of the target directory is not UTF-8")?;
    npm(&["run", "build", "--", "--outDir", target, "--emptyOutDir"])?;
    Ok(dist)
}

fn check_node() -> Result<(), String> {
    let output = Command::new("node").arg("--version").output().ok();
    let version = output.map(|output| String::from_utf8_lossy(&output.stdout).trim().to_owned());
    let found = version.as_deref().and_then(|version| {
        let mut numbers = version.trim_start_matches('v').split('.').map(str::parse::<u32>);
        Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
    });
    if found >= Some(NODE_MIN) {
        return Ok(());
    }
    let (major, minor) = NODE_MIN;
    let found = version.unwrap_or_else(|| "none".to_owned());
    Err(format!(
        "Building the web app needs Node.js {major}.{minor} or later with npm (found: {found}).\n\
         {WITHOUT_APP}"
    ))
}

fn npm(arguments: &[&str]) -> Result<(), String> {
    let command = format!("npm {}", arguments.join(" "));
    let output = Command::new("npm").args(arguments).output();
    let output = output.map_err(|error| format!("cannot run {command}: {error}\n{WITHOUT_APP}"))?;
    if output.status.success() {
        return Ok(());
    }
    let log = [output.stdout, output.stderr].concat();
    Err(format!("{command} failed in api/web:\n{}\n{WITHOUT_APP}", String::from_utf8_lossy(&log)))
}

fn write_lists(dist: &Path, out: &Path) -> io::Result<()> {
    let mut files = Vec::new();
    list_files(dist, "", &mut files)?;
    let (mut app, mut desktop) = (Vec::new(), Vec::new());
    for (name, path) in &files {
        let (list, name) = match name.strip_prefix(DESKTOP_PREFIX) {
            Some(name) => (&mut desktop, name),
            None => (&mut app, name.as_str()),
        };
        list.push(format!("    ({name:?}, include_bytes!({path:?})),\n"));
    }
    fs::write(out.join("files.rs"), format!("&[\n{}]\n", app.concat()))?;
    fs::write(out.join("desktop.rs"), format!("&[\n{}]\n", desktop.concat()))
}

fn list_files(directory: &Path, prefix: &str, list: &mut Vec<(String, String)>) -> io::Result<()> {
    let mut entries = fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        let (path, name) = (entry.path(), format!("{prefix}{}", entry.file_name().display()));
        if path.is_dir() {
            list_files(&path, &format!("{name}/"), list)?;
        } else {
            list.push((name, path.display().to_string()));
        }
    }
    Ok(())
}
