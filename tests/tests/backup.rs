//! Backup and restore into a new cluster, with a client that synced with the old one.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use tests::{Client, Ran, Server, Start, binary};

use crate::cluster::{join, node, succeeded, three, wait};
use crate::moving::integrations::Integrations;

const KEY: &str = "--recovery-key-file";

/// Returns the file of the recovery key, which is beside the directory of the backups.
fn key_of(backups: &Path) -> String {
    backups.with_file_name("recovery.key").display().to_string()
}

fn back_up(server: &Server, to: &Path) -> serde_json::Value {
    let (key, to) = (key_of(to), to.display().to_string());
    let made = server.try_command(&["backup", "--to", &to, KEY, &key, "--keep", "2", "--json"]);
    let document = succeeded(&made);
    // The first backup warns, because an empty folder may be an unmounted disk.
    assert_eq!(made.errors.contains("no backup in"), document["backup"] == 1, "{}", made.errors);
    document
}

fn restore(start: &Start, from: &Path) -> Ran {
    start.restore(&from.display().to_string())
}

fn largest_pack(backups: &Path) -> PathBuf {
    let packs = crate::check::files(&backups.join("data")).into_iter();
    packs.max_by_key(|path| path.metadata().expect("a file").len()).expect("a pack")
}

fn chunks_to_reencode(server: &Server) -> Option<u64> {
    server.status()["cluster"]["chunks_to_recode"].as_u64()
}

/// Returns the names and contents of a folder's files.
fn files(folder: &Path) -> Vec<(String, Vec<u8>)> {
    let entries = fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry"));
    let mut files: Vec<(String, Vec<u8>)> = entries
        .filter(|entry| entry.file_type().expect("a type").is_file())
        .map(|entry| (entry.file_name().to_string_lossy().into_owned(), entry.path()))
        .map(|(name, path)| (name, fs::read(path).expect("readable")))
        .collect();
    files.sort();
    files
}

#[test]
fn a_restored_cluster_has_every_byte_and_an_existing_client_deletes_nothing() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let backups = home.path().join("backups");
    let servers = three(home.path());
    let ann = Client::new(&servers[0], "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    let work = ann.path("work");
    fs::create_dir(&work).expect("writable");
    let write = |name: &str, bytes: usize| {
        fs::write(work.join(name), crate::random_bytes(bytes)).expect("writable");
    };
    let sync = || ann.json(&["sync", "work", "Team", "--once"]);
    write("large.bin", 5 << 20);
    write("small.txt", 1_000);
    write("goes.txt", 2_000);
    sync();
    let first = back_up(&servers[1], &backups);
    assert_eq!(first["copied_chunks"], first["chunks"]);
    let made_at = servers[1].status()["last_backup_at"].as_i64().expect("a time");
    wait("every node has the backup's time", || {
        servers.iter().all(|server| server.status()["last_backup_at"] == made_at)
    });
    write("more.bin", 2 << 20);
    sync();
    let second = back_up(&servers[2], &backups);
    let added = second["chunks"].as_u64().zip(first["chunks"].as_u64()).map(|(a, b)| a - b);
    assert_eq!(second["copied_chunks"].as_u64(), added, "only what is new is copied");
    assert_eq!((&second["backup"], &second["kept"]), (&2.into(), &2.into()));
    // The cluster loses the changes after the last backup, but its clients keep them.
    write("late.bin", 100_000);
    fs::remove_file(work.join("goes.txt")).expect("there");
    sync();

    let address = servers[0].url.trim_start_matches("http://").to_owned();
    for server in servers {
        assert_eq!(server.stop(), Some(0));
    }
    let start = Start { listen: address, ..node(home.path(), 4) };
    assert_eq!(succeeded(&restore(&start, &backups))["chunks"], second["chunks"]);
    let again = restore(&start, &backups);
    assert_eq!(again.code, Some(5), "the folder is taken: {}", again.errors);
    let restored = start.ready();
    let before = files(&work);
    ann.json(&["sync", "work", "Team", "--once"]);
    let after = files(&work);
    assert!(before.iter().all(|file| after.contains(file)), "nothing is deleted or changed");
    let names: Vec<&str> = after.iter().map(|(name, _)| name.as_str()).collect();
    assert_eq!(names, ["goes.txt", "large.bin", "late.bin", "more.bin", "small.txt"]);

    wait("the new cluster has a CA", || restored.try_command(&["join-token"]).code == Some(0));
    let token = restored.command(&["join-token"]);
    let second = node(home.path(), 5);
    succeeded(&join(&second, &start, token.trim()));
    let second = second.ready();
    wait("all chunks are re-encoded", || chunks_to_reencode(&second) == Some(0));
    // A new client reads the same files through the second node.
    let mut other = Client::new(&restored, "ann@example.com");
    other.turn_to(&second);
    for (name, content) in &after {
        other.json(&["get", &format!("Team:/{name}"), "back"]);
        assert!(fs::read(other.path("back")).expect("readable") == *content, "{name}");
    }
    for server in [restored, second] {
        let log = server.log();
        assert!(!log.contains("panicked") && !log.contains("ERROR"), "{log}");
    }
}

#[test]
fn a_corrupt_or_missing_backup_is_rejected_with_a_message() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let backups = home.path().join("backups");
    let server = Start::at(&home.path().join("node")).ready();
    let ann = Client::new(&server, "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    fs::write(ann.path("a.bin"), crate::random_bytes(300_000)).expect("writable");
    ann.json(&["put", "a.bin", "Team:/a.bin"]);
    let admin = server.token("admin@scaidrive.local");
    let integrations = Integrations::set_up(&server, &admin, ann.token());
    back_up(&server, &backups);
    let foreign = server.try_command(&["backup", "--to", &home.path().display().to_string()]);
    assert_eq!(foreign.code, Some(5), "{}", foreign.errors);

    let none = restore(&node(home.path(), 6), &home.path().join("nothing"));
    assert!(none.code == Some(1) || none.code == Some(4), "{}", none.errors);
    let pack = largest_pack(&backups);
    let mut bytes = fs::read(&pack).expect("a pack");
    bytes[1_000] ^= 1;
    fs::write(&pack, &bytes).expect("writable");
    let start = node(home.path(), 6);
    let refused = restore(&start, &backups);
    assert_eq!(refused.code, Some(1));
    assert!(refused.errors.contains("is corrupt: it was altered"), "{}", refused.errors);
    let lossy = node(home.path(), 8);
    let (from, key) = (backups.display().to_string(), key_of(&backups));
    let restored = lossy.form(&["restore", "--accept-loss", "--from", &from, KEY, &key]);
    assert_eq!(restored.code, Some(8), "{}", restored.errors);
    assert!(restored.errors.contains("1 chunk missing"), "{}", restored.errors);
    assert!(restored.output.contains("a.bin"), "{}", restored.output);
    lossy.ready();
    // A partial restore cannot start, and can be repeated once the backup is repaired.
    let (_, log) = start.try_ready().err().expect("it does not start");
    assert!(log.contains("contains an unfinished restore"), "{log}");
    bytes[1_000] ^= 1;
    fs::write(&pack, &bytes).expect("writable");
    succeeded(&restore(&start, &backups));
    let restored = start.ready();
    integrations.assert_unchanged(&restored, &restored.token("ann@example.com"));
    drop(restored);

    bytes[1_000] ^= 1;
    fs::write(&pack, &bytes).expect("writable");
    let verify = || node(home.path(), 9).form(&["restore", "--verify", "--from", &from, KEY, &key]);
    assert!(verify().errors.contains("--repair"));
    // This rate is 2^64 bytes per second.
    server.command(&["backup", "--to", &from, "--repair", "--rate", "17592186044416"]);
    succeeded(&verify());
}

/// Starts a throttled backup, and waits until it has copied some chunks.
fn begin_backup(server: &Server, to: &Path) -> Child {
    let written_at = || {
        let packs = fs::read_dir(to.join("data")).into_iter().flatten().flatten();
        let packs = packs.filter_map(|entry| entry.metadata().ok());
        packs.filter(|pack| pack.len() >= 1 << 20).filter_map(|pack| pack.modified().ok()).max()
    };
    let before = written_at();
    let mut command = Command::new(binary("scaidrived"));
    command.args(["backup", KEY, &key_of(to), "--rate", "4", "--to"]).arg(to);
    command.arg("--data-dir").arg(server.data_dir()).stdout(Stdio::null());
    let child = command.spawn().expect("the binary can be started");
    wait("some chunks are copied", || written_at() > before);
    child
}

#[test]
fn a_backup_completes_after_it_or_its_node_is_killed() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let backups = home.path().join("backups");
    let start = Start::at(&home.path().join("node"));
    let server = start.ready();
    let ann = Client::new(&server, "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    let content = crate::random_bytes(18 << 20);
    fs::write(ann.path("a.bin"), &content).expect("writable");
    ann.json(&["put", "a.bin", "Team:/a.bin"]);

    let mut child = begin_backup(&server, &backups);
    let rival = server.try_command(&["backup", "--to", &backups.display().to_string()]);
    assert_eq!(rival.code, Some(6), "{rival:?}");
    child.kill().expect("it runs");
    child.wait().expect("it is ours");
    let lock = fs::File::open(backups.join("lock")).expect("a file");
    wait("the node has stopped the backup", || lock.try_lock().is_ok());
    drop(lock);
    let none = restore(&node(home.path(), 7), &backups);
    assert_eq!(none.code, Some(4), "half a backup is none: {}", none.errors);
    let mut child = begin_backup(&server, &backups);
    let server = server.kill().ready();
    assert_eq!(child.wait().expect("it is ours").code(), Some(0), "it goes on at the new one");
    assert_eq!(back_up(&server, &backups)["copied_chunks"], 0, "all is there");
    drop(server);

    let start = node(home.path(), 7);
    succeeded(&restore(&start, &backups));
    let restored = start.ready();
    let ann = Client::new(&restored, "ann@example.com");
    ann.json(&["get", "Team:/a.bin", "back.bin"]);
    assert!(fs::read(ann.path("back.bin")).expect("readable") == content);
}

#[test]
fn verification_covers_every_backup() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let (parent, offline) = (home.path().join("mount"), node(home.path(), 6));
    let backups = parent.join("site/daily");
    fs::create_dir_all(parent.join("site")).expect("writable");
    let (from, key) = (backups.display().to_string(), key_of(&backups));
    let server = Start::at(&home.path().join("node")).ready();
    let ann = Client::new(&server, "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    fs::write(ann.path("a.bin"), crate::random_bytes(300_000)).expect("writable");
    ann.json(&["put", "a.bin", "Team:/a.bin"]);
    back_up(&server, &backups);
    let pack = largest_pack(&backups);
    let first = crate::check::files(&backups.join("manifests")).remove(0);
    assert_eq!(back_up(&server, &backups)["copied_chunks"], 0);

    let verify = |code, flags: &[&str]| -> serde_json::Value {
        let ran =
            offline.form(&[&["restore", "--verify", "--from", &from, KEY, &key], flags].concat());
        assert_eq!(ran.code, Some(code), "{ran:?}");
        serde_json::from_str(&ran.output).expect("JSON")
    };
    assert_eq!(verify(0, &[])["backups"][0]["backup"], 1);
    let above = offline.form(&["restore", "--from", &parent.display().to_string()]);
    assert!(above.code == Some(4) && above.errors.contains(&from), "{above:?}");
    let intact = fs::read(&pack).expect("readable");
    fs::remove_file(&pack).expect("a pack");
    let report = verify(8, &[]);
    for at in 0..2 {
        assert!(report["backups"][at]["damaged_files"].to_string().contains("a.bin"), "{report}");
    }
    fs::write(&pack, intact).expect("writable");
    fs::remove_file(first).expect("a manifest");
    let report = verify(1, &[]);
    assert!(report["backups"][0]["error"].is_string() && report["backup"] == 2, "{report}");
    verify(0, &["--backup", "2"]);

    // A schedule continues the directory, and `--keep` must then not prune it.
    server.command(&["backup", "schedule", "--to", &from]);
    let refused = server.try_command(&["backup", "--to", &from]);
    assert!(refused.code == Some(5) && refused.errors.contains("scheduled"), "{refused:?}");
}

#[test]
fn nothing_is_written_where_a_drive_is_not_mounted() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let (disk, fstab) = (home.path().join("disk"), home.path().join("fstab"));
    fs::create_dir(&disk).expect("writable");
    fs::write(&fstab, format!("/dev/sdx1 {} ext4 defaults 0 2\n", disk.display())).expect("a file");
    let start_at = |folder: &Path| {
        let mut start = Start::at(folder);
        start.environment.push(("LIBMOUNT_FSTAB".to_owned(), fstab.display().to_string()));
        start
    };
    let (code, said) = start_at(&disk.join("data")).try_ready().err().expect("a refusal");
    assert!(code == Some(5) && said.contains("nothing is mounted"), "{said}");
    let server = start_at(&home.path().join("data")).ready();

    // The drive is not in fstab, but an earlier backup has found it there.
    let known = home.path().join("scaidrived");
    fs::create_dir(&known).expect("writable");
    fs::write(known.join("mount-points"), format!("{}\n", disk.display())).expect("a file");
    for (to, code) in [(disk.join("backups"), 5), (home.path().join("backups"), 0)] {
        let mut command = Command::new(binary("scaidrived"));
        command
            .args(["backup", KEY, &key_of(&to), "--to"])
            .arg(&to)
            .arg("--data-dir")
            .arg(server.data_dir());
        let ran = Ran::of(command.env("XDG_STATE_HOME", home.path()));
        assert_eq!((ran.code, to.exists()), (Some(code), code == 0), "{}", ran.errors);
    }
}
