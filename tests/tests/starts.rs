//! Starts that must fail, and their error messages.

use std::fs;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use tests::{Server, Start, binary};

const TIMEOUT: Duration = Duration::from_secs(30);

fn refused(start: &Start, word: &str) {
    match start.try_ready() {
        Ok(server) => panic!("the node started: {}", server.ready),
        Err((code, log)) => {
            assert!(code.is_some_and(|code| code != 0 && code != 101), "{code:?}: {log}");
            assert!(log.contains(word), "'{word}' is not in: {log}");
            assert!(!log.contains("panicked"), "{log}");
        }
    }
}

#[test]
fn a_data_directory_is_one_nodes_alone() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(home.path()).ready();
    refused(&Start::at(home.path()), "in use");
    assert_eq!(server.stop(), Some(0));
    assert_eq!(Start::at(home.path()).ready().stop(), Some(0));
}

#[test]
fn a_copy_of_a_nodes_data_does_not_start_beside_the_original() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let (data, copied) = (home.path().join("data"), home.path().join("copy"));
    // On 127.0.0.1, another test could take the port.
    let first = Start { cluster_listen: "127.99.0.1:0".to_owned(), ..Start::at(&data) };
    let server = first.ready();
    let listens = server.ready["cluster_listen"].as_str().expect("an address").to_owned();
    let start = Start { cluster_listen: listens, ..first };
    assert_eq!(server.stop(), Some(0));
    copy(&data, &copied);
    let server = start.ready();
    refused(&Start::at(&copied), "is already running");
    assert_eq!(server.stop(), Some(0));
    // Once the original has stopped, the copy can replace it.
    assert_eq!(Start::at(&copied).ready().stop(), Some(0));
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("writable");
    for entry in fs::read_dir(from).expect("a folder") {
        let entry = entry.expect("readable");
        let target = to.join(entry.file_name());
        match entry.file_type().expect("readable") {
            kind if kind.is_dir() => copy(&entry.path(), &target),
            kind if kind.is_file() => drop(fs::copy(entry.path(), target).expect("writable")),
            // The node recreates its admin socket.
            _ => {}
        }
    }
}

#[test]
fn an_unrelated_folder_is_not_touched() {
    let home = tempfile::tempdir().expect("a temporary folder");
    fs::write(home.path().join("thesis.txt"), b"years of work").expect("writable");
    refused(&Start::at(home.path()), "is not a ScaiDrive data directory");
    let left: Vec<_> = fs::read_dir(home.path()).expect("a folder").collect();
    assert_eq!(left.len(), 1);
}

#[test]
fn data_of_a_newer_version_is_not_touched() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let data = home.path().join("data");
    let start = Start::at(&data);
    assert_eq!(start.ready().stop(), Some(0));
    let format = newer(&data.join("raft"));
    refused(&start, "newer");
    fs::write(data.join("raft/format"), format).expect("writable");
    assert_eq!(start.ready().stop(), Some(0));
}

/// Raises the version in a format file, and returns its previous bytes.
fn newer(folder: &Path) -> Vec<u8> {
    let path = folder.join("format");
    let bytes = fs::read(&path).expect("the format file is there");
    // A magic of eight bytes, then the version.
    let mut raised = bytes.clone();
    raised[8] += 1;
    fs::write(&path, raised).expect("writable");
    bytes
}

#[test]
fn a_taken_port_is_named() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(&home.path().join("first")).ready();
    let taken = server.ready["listen"].as_str().expect("an address").to_owned();
    let mut second = Start::at(&home.path().join("second"));
    second.listen = taken;
    refused(&second, "in use");
}

#[test]
fn a_wildcard_address_requires_an_advertised_one() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let mut start = Start::at(&home.path().join("data"));
    start.cluster_listen = "0.0.0.0:0".to_owned();
    refused(&start, "--advertise");
    start.flags = vec!["--advertise".to_owned(), "127.0.0.1:8001".to_owned()];
    assert_eq!(start.ready().stop(), Some(0));
}

#[test]
fn a_node_does_not_advertise_loopback_to_remote_peers() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let advertise = |name: &str| vec!["--advertise".to_owned(), format!("{name}.lan:8001")];
    let first = Start::at(&home.path().join("first"));
    let far = Start { flags: advertise("a"), ..first.clone() };
    let server = far.ready();
    let token = server.command(&["join-token"]);
    let via = server.ready["cluster_listen"].as_str().expect("an address");
    let second = Start { flags: advertise("b"), ..Start::at(&home.path().join("second")) };
    let joined = second.form(&["join", "--via", via, "--token", token.trim()]);
    assert_eq!(joined.code, Some(0), "{}", joined.errors);
    assert_eq!(server.stop(), Some(0));
    refused(&first, "they know this node at a.lan:8001");
    refused(&Start { flags: Vec::new(), ..second }, "they know this node at b.lan:8001");
    assert_eq!(far.ready().stop(), Some(0));
}

#[test]
fn an_invalid_setting_is_reported_with_its_line() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let config = home.path().join("node.toml");
    fs::write(&config, "zone = \"a\"\nzoen = \"b\"\n").expect("writable");
    let mut start = Start::at(&home.path().join("data"));
    start.flags = vec!["--config".to_owned(), config.to_string_lossy().into_owned()];
    refused(&start, "zoen");
    fs::write(&config, "zone = 7\n").expect("writable");
    refused(&start, "line 1");
    fs::write(&config, "zone = \"a\"\n").expect("writable");
    assert_eq!(start.ready().stop(), Some(0));
}

#[test]
fn files_survive_the_loss_of_one_of_three_drives() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let folders: Vec<_> = (0..3).map(|drive| home.path().join(format!("drive{drive}"))).collect();
    let start = Start { data_dirs: folders.clone(), ..Start::at(home.path()) };
    let server = start.ready();
    let mut ann = tests::Client::new(&server, "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    let content = crate::random_bytes(5 << 20);
    fs::write(ann.path("a.bin"), &content).expect("writable");
    ann.json(&["put", "a.bin", "Team:/a.bin"]);
    assert_eq!(server.stop(), Some(0));

    // The third drive is replaced by an empty one.
    fs::remove_dir_all(&folders[2]).expect("there");
    let server = start.ready();
    ann.follow(&server, "ann@example.com");
    ann.json(&["get", "Team:/a.bin", "back.bin"]);
    assert_eq!(fs::read(ann.path("back.bin")).expect("readable"), content);
}

#[test]
fn a_node_that_waits_for_a_quorum_stops_on_sigterm() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let servers = crate::cluster::three(home.path());
    let starts: Vec<Start> = servers.into_iter().map(Server::kill).collect();
    let [first, ..] = starts.as_slice() else { panic!("there were three") };
    let mut child = Command::new(binary("scaidrived"))
        .args(["--listen", "127.0.0.1:0", "--metrics-listen", "127.0.0.1:0"])
        .args(["--cluster-listen", &first.cluster_listen, "--data-dir"])
        .arg(&first.data_dirs[0])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("the binary can be started");
    let begun = Instant::now();
    let mut is_signalled = false;
    while child.try_wait().expect("it is ours").is_none() && begun.elapsed() < TIMEOUT {
        // The signal handler is installed before the cluster port opens.
        if !is_signalled && TcpStream::connect(&first.cluster_listen).is_ok() {
            kill_process(Pid::from_child(&child), Signal::TERM).expect("it is ours");
            is_signalled = true;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    // This does not change the code of a process that has exited.
    let _ = child.kill();
    assert_eq!(child.wait().expect("it is ours").code(), Some(0));
}

#[test]
fn a_node_without_search_shuts_down_cleanly() {
    let home = tempfile::tempdir().expect("a folder");
    let log = Start::at(home.path()).without_search().ready().stop_and_read_log();
    assert!(!log.contains("still running at shutdown"), "{log}");
}

#[test]
fn a_node_that_was_removed_before_its_first_start_exits() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let [first, second] = [1, 2].map(|number| crate::cluster::node(home.path(), number));
    let server = first.ready();
    let joined = crate::cluster::join(&second, &first, server.command(&["join-token"]).trim());
    assert_eq!(joined.code, Some(0), "{joined:?}");
    server.command(&["remove", "2", "--force"]);
    let Some(Err((code, log))) = second.begin().within(tests::TIMEOUT) else {
        panic!("the node keeps running");
    };
    assert!(code == Some(1) && log.contains("removed from the cluster"), "{log}");
}

#[test]
fn drives_that_are_unmounted_are_neither_counted_nor_replaced() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let data_dirs = ["first", "second"].map(|name| home.path().join(name)).to_vec();
    let start = Start { data_dirs, ..crate::cluster::node(home.path(), 1).without_search() };
    let unmount = |at: usize| {
        std::fs::rename(&start.data_dirs[at], home.path().join(at.to_string())).expect("movable");
    };
    let server = start.ready();
    server.command(&["status", "--wait"]);
    assert_eq!(server.status()["health"]["tolerated_drive_failures"], 1);
    let replace = server.try_command(&["drive", "replace", &start.data_dirs[1].to_string_lossy()]);
    assert!(replace.code == Some(5) && replace.errors.contains("in use"), "{replace:?}");
    let empty = tempfile::tempdir().expect("a temporary folder");
    let (path, mark) = (empty.path().display().to_string(), empty.path().join("replace-drive"));
    let replace = server.try_command(&["drive", "replace", &path]);
    assert!(replace.code == Some(5) && !mark.exists(), "{replace:?}");
    server.command(&["drive", "replace", &path, "--force"]);
    assert!(mark.exists());
    let folder = empty.path().join("new/data");
    server.command(&["drive", "replace", &folder.to_string_lossy(), "--force"]);
    assert!(folder.join("replace-drive").exists());
    unmount(1);
    let health = &server.status()["health"];
    assert!(health["tolerated_drive_failures"] == 0 && health["is_settled"] == false, "{health}");
    server.kill();
    let mut replace = std::process::Command::new(tests::binary("scaidrived"));
    let used = tests::Ran::of(replace.args(["drive", "replace"]).arg(home.path().join("1")));
    assert!(used.code == Some(5) && used.errors.contains("already used"), "{used:?}");

    std::fs::rename(home.path().join("1"), &start.data_dirs[1]).expect("movable");
    unmount(0);
    let (_, log) = start.try_ready().err().expect("it does not start");
    assert!(log.contains("has no metadata") && !log.contains("new cluster"), "{log}");
}

/// Only root can give files away, so other users have nothing to test.
#[test]
fn root_locks_no_user_out_and_a_user_who_is_locked_out_learns_why() {
    use std::os::unix::fs::{PermissionsExt, chown};
    use std::os::unix::process::CommandExt;

    const USER: u32 = 65_534;
    if !rustix::process::geteuid().is_root() {
        return;
    }
    let home = tempfile::tempdir().expect("a temporary folder");
    fs::set_permissions(home.path(), fs::Permissions::from_mode(0o755)).expect("it is ours");
    let data = home.path().join("data");
    let start = Start::at(&data).without_search();
    assert_eq!(start.ready().stop(), Some(0));

    // A folder above the program's may be closed to the user.
    let (built, program) = (binary("scaidrived"), home.path().join("scaidrived"));
    let linked = fs::hard_link(&built, &program);
    linked.or_else(|_| fs::copy(&built, &program).map(drop)).expect("it is built");
    let mut as_user = Command::new(program);
    as_user.uid(USER).gid(USER);
    chown(&data, Some(USER), None).expect("root may");
    let checked = tests::Ran::of(as_user.args(["check", "--data-dir"]).arg(&data));
    assert!(
        checked.errors.contains("belongs to root") && checked.errors.contains("chown -R"),
        "{checked:?}"
    );
    chown(data.join("raft/format"), Some(USER), None).expect("root may");
    refused(&start, "sudo -u");
}
