//! `scaidrive antivirus` and the manual's test file, with a real `clamd`.

use std::fs;
use std::process::Command;

use tests::{Clamd, Client, Ran, Start, binaries, wait_until_scanned};

const ADMIN: &str = "root@example.org";
const PAGE: &str = include_str!("../../../deploy/manual/admin/antivirus.md");

/// Returns the shell blocks of a section of the manual.
fn blocks(heading: &str) -> Vec<&'static str> {
    let (_, rest) = PAGE.split_once(heading).expect("the page has the heading");
    let section = rest.split("\n## ").next().unwrap_or_default();
    section.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next()).collect()
}

#[test]
fn the_test_file_of_the_manual_is_withheld_released_and_deleted() {
    let home = tempfile::tempdir().unwrap();
    let server = Start::at(&home.path().join("data")).without_search().ready();
    server.command(&["user", "add", ADMIN, "--role", "tenant_admin"]);
    let cli = Client::new(&server, ADMIN);
    assert!(cli.run(&["antivirus", "status"]).output.starts_with("scanning: off\n"));
    let clamd = Clamd::start();
    // It stands in for ClamAV's own signature of the test file.
    clamd.update_signatures(2, 0, &["STANDARD-ANTIVIRUS-TEST-FILE!$H+H*"]);
    clamd.enable(&server);

    let inherited = std::env::var_os("PATH").unwrap();
    let path = std::iter::once(binaries()).chain(std::env::split_paths(&inherited));
    let path = std::env::join_paths(path).unwrap();
    let shell = |script: &str| {
        let mut command = Command::new("bash");
        command.args(["-e", "-c", script]).current_dir(home.path()).env_clear();
        command.env("PATH", &path).env("HOME", home.path());
        Ran::of(command.env("SCAIDRIVE_URL", &server.url).env("SCAIDRIVE_TOKEN", cli.token()))
    };
    let [upload, check, clean_up] = blocks("\n## Test it\n")[..] else { panic!("other blocks") };
    let uploaded = shell(upload);
    assert_eq!(uploaded.code, Some(0), "{}", uploaded.errors);
    assert_eq!(fs::metadata(home.path().join("eicar.txt")).unwrap().len(), 68);
    wait_until_scanned(&server);
    let refused = shell(check);
    assert!(refused.output.starts_with("infected: "), "{}", refused.output);
    assert!(refused.errors.contains("found malware"), "{}", refused.errors);
    assert_eq!(refused.code, Some(3));

    let file = "Scantest:/eicar.txt";
    let listed = cli.run(&["antivirus", "list"]).output;
    assert!(listed.starts_with("Scantest:/eicar.txt\t1\tinfected\t"), "{listed}");
    assert!(cli.run(&["inbox"]).output.contains("Malware was found in \"eicar.txt\""));
    assert_eq!(
        Client::new(&server, "ann@example.org").try_run(&["antivirus", "list"]).code,
        Some(3)
    );
    cli.run(&["antivirus", "release", file]);
    assert_eq!(cli.run(&["cat", file]).output.len(), 68);
    assert!(cli.try_run(&["antivirus", "delete", file]).errors.contains("--undo"));
    cli.run(&["antivirus", "release", file, "--undo"]);
    assert_eq!(cli.try_run(&["cat", file]).code, Some(3));
    cli.run(&["antivirus", "policy", "refuse"]);
    assert_eq!(cli.json(&["antivirus", "policy"])["unscanned_files"], "refuse");

    let cleaned = shell(clean_up);
    assert_eq!(cleaned.code, Some(0), "{}", cleaned.errors);
    assert_eq!(cli.json(&["antivirus", "status"])["infected_versions"], 0);
}
