//! Imports, scans and change notifications. `cargo xtask bench --only connectors` times them at
//! full size, against `rclone` and `smbclient` on the same server.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use serde_json::json;
use tests::{Server, is_benchmark, report_figure, wait};
use tests_remote::Samba;

use super::{Admin, Connector, SMB, assert_run, node, put, size};

fn output(command: &mut Command) -> String {
    let output = command.output().expect("rclone and smbclient are installed");
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn seconds(work: impl FnOnce()) -> f64 {
    let started = Instant::now();
    work();
    started.elapsed().as_secs_f64()
}

fn rclone(samba: &Samba, folder: &str, to: &Path) -> f64 {
    let password = output(Command::new("rclone").args(["obscure", Samba::PASSWORD]));
    let mut copy = Command::new("rclone");
    copy.args(["copy", "--config", "", "--smb-host", "127.0.0.1", "--smb-user", Samba::ADMIN]);
    copy.args(["--smb-port", &samba.port().to_string(), "--smb-pass", password.trim()]);
    copy.arg(format!(":smb:{}/{folder}", Samba::SHARE)).arg(to.join(folder));
    seconds(|| drop(output(&mut copy)))
}

fn smbclient(samba: &Samba, folder: &str) -> f64 {
    let mut listing = Command::new("smbclient");
    listing.arg(format!("//127.0.0.1/{}", Samba::SHARE));
    listing.args(["-p", &samba.port().to_string(), "-D", folder, "-c", "recurse; ls", "-U"]);
    listing.arg(format!("{}%{}", Samba::ADMIN, Samba::PASSWORD));
    seconds(|| drop(output(&mut listing)))
}

/// Returns a field of the process's status, in bytes.
fn memory(server: &Server, field: &str) -> u64 {
    let status = fs::read_to_string(format!("/proc/{}/status", server.pid())).unwrap_or_default();
    let value = status.lines().find_map(|line| line.strip_prefix(field)?.split_whitespace().next());
    value.and_then(|kib| kib.parse::<u64>().ok()).unwrap_or(0) << 10
}

/// Runs the connector without a time limit, and returns the seconds that it took.
fn timed_run(admin: &Admin, connector: &Connector, pulled: usize) -> f64 {
    let runs = format!("{}/runs?limit=1", connector.path);
    let took = seconds(|| {
        admin.call(202, "POST", &format!("{}/sync", connector.path), serde_json::Value::Null);
        while admin.get(&runs)["runs"][0]["status"] == "running" {
            std::thread::sleep(std::time::Duration::from_millis(20));
        }
    });
    assert_run(&admin.get(&runs)["runs"][0], "succeeded", &[("pulled", pulled as u64)]);
    took
}

#[test]
fn imports_are_complete_and_a_scan_without_changes_reads_no_content() {
    let files = size("SCAIDRIVE_TEST_CONNECTOR_FILES", 40);
    let scanned = size("SCAIDRIVE_TEST_CONNECTOR_SCANNED", files).max(files);
    let mebibytes = size("SCAIDRIVE_TEST_CONNECTOR_MIB", 2);
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let (server, root) = (node(home.path()), samba.path());
    let admin = Admin::new(&server);
    let add = |n: usize| put(&root, &format!("small/{}/{n}", n / 100), crate::random_bytes(4_096));
    (0..files).for_each(add);
    put(&root, "large/file", "");
    let mut file = fs::File::create(root.join("large/file")).unwrap();
    (0..mebibytes).for_each(|_| file.write_all(&crate::random_bytes(1 << 20)).unwrap());

    let before = memory(&server, "VmRSS:");
    let import = |folder: &str, count: usize| {
        let connector = admin.connect(SMB, samba.connector(), json!({ "base_path": folder }));
        let baseline = is_benchmark().then(|| rclone(&samba, folder, home.path()));
        let ours = timed_run(&admin, &connector, count);
        report_figure(&format!("connector-{folder}"), ours, baseline);
        connector
    };
    import("large", 1);
    let connector = import("small", files);
    let growth = memory(&server, "VmHWM:").saturating_sub(before);
    report_figure("connector-memory", growth as f64, None);

    (files..scanned).for_each(add);
    timed_run(&admin, &connector, scanned - files);
    let read = admin.metric(&server, "connector_read_bytes_total");
    let baseline = is_benchmark().then(|| smbclient(&samba, "small"));
    report_figure("connector-scan", timed_run(&admin, &connector, 0), baseline);
    assert_eq!(admin.metric(&server, "connector_read_bytes_total"), read);

    admin.change(&connector, json!({ "watch_changes": true }));
    let [first, second] = ["first", "second"].map(|name| {
        let total = admin.get(&connector.path)["total_files_synced"].clone();
        samba.user(Samba::ADMIN).write(&format!("small/{name}"), b"new").unwrap();
        let has_arrived = || admin.get(&connector.path)["total_files_synced"] != total;
        seconds(|| wait("it arrives", has_arrived))
    });
    report_figure("connector-change", first.max(second), None);
}
