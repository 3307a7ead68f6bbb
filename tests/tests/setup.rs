//! The README's two commands, on a `PATH` of fake programs that record their calls.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use tests::Ran;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
const SCRIPTS: [&str; 2] = ["deploy/start", "tests/run"];

/// Runs a script as the user `uid` with the given programs, and returns the calls that it made.
/// The line may start with variables.
fn run(line: &str, uid: &str, programs: &[&str]) -> (Ran, String) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let home = folder.path();
    for profile in ["release", "debug"] {
        fs::create_dir(home.join(profile)).expect("writable");
    }
    let path = std::env::var_os("PATH").expect("a PATH");
    for name in ["bash", "sh", "env", "dirname", "grep"] {
        let real = std::env::split_paths(&path).map(|it| it.join(name)).find(|it| it.exists());
        symlink(real.expect("a standard program"), home.join(name)).expect("writable");
    }
    let always =
        ["id", "cargo", "rustc", "node", "unshare", "release/scaidrived", "debug/scaidrived"];
    for name in always.iter().chain(programs) {
        symlink(format!("{ROOT}/tests/tests/setup-fake.sh"), home.join(name)).expect("writable");
    }
    // A copy of the scripts does not find what earlier runs have installed in `target`.
    for script in SCRIPTS.iter().chain(&["deploy/prerequisites.sh"]) {
        fs::create_dir_all(home.join(script).parent().expect("a folder")).expect("writable");
        symlink(format!("{ROOT}/{script}"), home.join(script)).expect("writable");
    }
    let mut command = Command::new(home.join("env"));
    command.args(line.split(' ')).current_dir(home).env_clear().env("FAKE_NODE", "v20.19.0");
    let ran = Ran::of(command.env("PATH", home).env("HOME", home).env("FAKE_UID", uid));
    (ran, fs::read_to_string(home.join("calls")).unwrap_or_default())
}

fn assert_one_install_line(script: &str, text: &str) {
    let lines: Vec<_> = text.lines().filter(|line| line.contains("apt-get install")).collect();
    assert_eq!(lines.len(), 1, "{text}");
    assert!(lines[0].contains(" gcc ") && lines[0].contains(" npm"), "{text}");
    assert_eq!(lines[0].contains(" litmus rclone "), script == "tests/run", "{text}");
}

#[test]
fn packages_are_installed_at_once_as_root_or_with_sudo() {
    for script in SCRIPTS {
        for (uid, first) in [("0", ""), ("1000", "sudo\n")] {
            let (ran, calls) = run(script, uid, &["apt-get", "sudo"]);
            assert_eq!(ran.code, Some(0), "{ran:?}");
            assert!(calls.starts_with(&format!("{first}apt-get update\napt-get")), "{calls}");
            assert_one_install_line(script, &calls);
            assert_eq!(calls.ends_with(" -- ci\n"), script == "tests/run", "{calls}");
        }
    }
}

#[test]
fn otherwise_the_install_line_is_printed_and_nothing_is_compiled() {
    let cases: [(&str, &[&str]); 3] =
        [("1000", &["apt-get"]), ("1001", &["apt-get", "sudo"]), ("0", &[])];
    for script in SCRIPTS {
        for (uid, programs) in cases {
            let (ran, calls) = run(script, uid, programs);
            assert_eq!((ran.code, calls.as_str()), (Some(1), ""), "{ran:?}");
            assert_one_install_line(script, &ran.errors);
        }
    }
}

#[test]
fn a_complete_machine_builds_and_passes_the_arguments_on() {
    for (flag, profile, folder) in [("", "release", "release"), (" --quick", "dev", "debug")] {
        let (ran, calls) =
            run(&format!("deploy/start{flag} --data-dir here"), "1000", &["cc", "npm"]);
        assert_eq!(ran.code, Some(0), "{ran:?}");
        let build = format!("cargo build --profile {profile} --bin scaidrived --bin scaidrive");
        assert!(
            calls.ends_with(&format!("{build}\n{folder}/scaidrived --data-dir here\n")),
            "{calls}"
        );
        assert!(ran.errors.contains(&format!("/{folder}:\"$PATH\"\n")), "{ran:?}");
        assert!(ran.errors.contains("--bin scaidrive-desktop"), "{ran:?}");
        assert_eq!(ran.errors.contains("for trials"), profile == "dev", "{ran:?}");
    }
}

#[test]
fn an_unsupported_node_is_replaced_before_the_build() {
    let versions =
        [("18.20", true), ("20.18", true), ("22.11", true), ("20.19", false), ("24.0", false)];
    for script in SCRIPTS {
        for installer in ["npm", "micromamba"] {
            for (version, is_replaced) in versions {
                let line = format!("FAKE_NODE=v{version}.0 {script}");
                let (ran, calls) = run(&line, "0", &["apt-get", installer]);
                assert_eq!(ran.code, Some(0), "{ran:?}");
                let mut before = calls.lines().take_while(|call| !call.starts_with("cargo"));
                let installs =
                    |call: &str| call.starts_with(installer) && call.contains("/target/node ");
                assert_eq!(before.any(installs), is_replaced, "{line}: {calls}");
            }
        }
    }
}

#[test]
fn in_ci_a_missing_server_is_an_error_before_anything_is_compiled() {
    let (ran, calls) = run("CI=true tests/run", "0", &["apt-get", "vault"]);
    assert_eq!((ran.code, calls.as_str()), (Some(1), ""), "{ran:?}");
    assert!(ran.errors.contains("vault and garage"), "{ran:?}");
    for programs in [&["apt-get", "vault", "garage"][..], &["apt-get", "micromamba"]] {
        let (ran, calls) = run("CI=true tests/run", "0", programs);
        assert!(calls.ends_with(" -- ci\n"), "{ran:?}");
    }
}
