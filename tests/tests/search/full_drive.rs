//! Search on a small file system, in a private mount namespace.

use std::fs;
use std::process::Command;

use serde_json::json;
use tests::{Ran, Start, wait};

use super::{ADMIN, User};

const DRIVE: &str = "SCAIDRIVE_TEST_SMALL_DRIVE";

#[tokio::test]
async fn indexing_pauses_at_the_reserve_and_resumes() {
    let Some(drive) = std::env::var_os(DRIVE).map(std::path::PathBuf::from) else {
        let drive = tempfile::tempdir().unwrap();
        let script = format!("mount -n -t tmpfs -o size=200m drive \"${DRIVE}\" && exec \"$@\"");
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "sh", "-c", &script, "sh"]);
        command.arg(std::env::current_exe().unwrap()).env(DRIVE, drive.path());
        let ran = Ran::of(command.args(["--exact", std::thread::current().name().unwrap()]));
        assert!(ran.output.contains("ok. 1 passed"), "{}{}", ran.output, ran.errors);
        return;
    };
    let server = Start::at(&drive.join("node")).ready();
    let admin = User::at(&server, ADMIN);
    let share = admin.0.make_share().await;
    admin.upload(&share, "early.txt", b"zebra").await;
    admin.wait_until_found("zebra", &["early.txt"]).await;

    // The reserve is 4 MiB.
    let space = rustix::fs::statvfs(&drive).unwrap();
    let filler = vec![0; (space.f_bavail * space.f_frsize) as usize - (3 << 20)];
    fs::write(drive.join("filler"), filler).unwrap();
    admin.post("/folders", json!({"share_id": share, "name": "late"})).await;
    let is_paused = || server.status()["health"].to_string().contains("indexing is paused");
    wait("the pause is reported", is_paused);
    assert_eq!(admin.find("zebra").await, ["early.txt"]);

    fs::remove_file(drive.join("filler")).unwrap();
    admin.wait_until_found("late", &["late"]).await;
    assert!(!is_paused() && server.problem("search_failing").is_none());
}
