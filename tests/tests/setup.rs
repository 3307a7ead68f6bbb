//! The README's two commands, on a `PATH` of fake programs that record their calls.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use tests::Ran;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
const SCRIPTS: [&str; 2] = ["deploy/start", "tests/run"];

/// Runs a script as the user `uid` with the given programs, and returns the calls that it made.
fn run(line: &str, uid: &str, programs: &[&str]) -> (Ran, String) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let home = folder.path();
    fs::create_dir(home.join("release")).expect("writable");
    let path = std::env::var_os("PATH").expect("a PATH");
    for name in ["bash", "sh", "env", "dirname", "grep"] {
        let real = std::env::split_paths(&path).map(|it| it.join(name)).find(|it| it.exists());
        symlink(real.expect("a standard program"), home.join(name)).expect("writable");
    }
    let always = ["id", "cargo", "rustc", "node", "unshare", "release/scaidrived"];
    for name in always.iter().chain(programs) {
        symlink(format!("{ROOT}/tests/tests/setup-fake.sh"), home.join(name)).expect("writable");
    }
    let mut words = line.split(' ');
    let mut command = Command::new(format!("{ROOT}/{}", words.next().expect("a script")));
    command.args(words).current_dir(home).env_clear();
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
    let (ran, calls) = run("deploy/start --data-dir here", "1000", &["cc", "npm"]);
    assert_eq!(ran.code, Some(0), "{ran:?}");
    assert!(calls.starts_with("cargo build --release\n"), "{calls}");
    assert!(calls.ends_with("scaidrived --data-dir here\n"), "{calls}");
}
