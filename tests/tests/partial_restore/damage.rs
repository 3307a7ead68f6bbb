//! Repairs, finds and extracts files, and restores them after damage or new restrictions.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;

use reqwest::Method;
use rustix::fs::{XattrFlags, setxattr};
use serde_json::{Value, json};
use tests::{Ran, Server, Start};

use super::{Session, USERS, back_up, text};
use crate::check::files;
use crate::cluster::succeeded;
use crate::random_bytes;
use crate::released::unpack;

const ADMIN: &str = "admin@scaidrive.local";

impl Session {
    fn upload(&self, share: &str, name: &str, content: &[u8]) -> String {
        self.runtime.block_on(self.api.upload(share, name, "", content)).expect("a response");
        self.id(share, name)
    }

    /// Returns `None` if the download is refused or breaks off.
    fn download(&self, path: &str) -> Option<Vec<u8>> {
        self.runtime.block_on(async {
            let response = self.api.request(Method::GET, path).send().await.ok()?;
            Some(response.error_for_status().ok()?.bytes().await.ok()?.to_vec())
        })
    }

    fn read(&self, file: &str) -> Option<Vec<u8>> {
        self.download(&format!("/files/{file}/content"))
    }

    /// Returns the path of the link's content.
    fn publish(&self, share: &str, kind: &str, id: &str) -> String {
        let link = json!({
            "resource_type": kind, "resource_id": id, "share_id": share, "link_type": "DOWNLOAD",
        });
        format!("/external/{}/content", text(&self.call("POST", "/external/links", link)["token"]))
    }
}

/// Runs a subcommand of `backup` in `home`, without a node.
fn offline(home: &Path, line: &str) -> Ran {
    let mut command = Command::new(tests::binary("scaidrived"));
    Ran::of(command.current_dir(home).arg("backup").args(line.split(' ')))
}

/// Flips a bit in every stored copy of the start of each part.
fn corrupt(server: Server, start: &Start, parts: &[&[u8]]) -> (Server, Session) {
    assert_eq!(server.stop(), Some(0));
    let mut flipped = 0;
    for pack in files(&start.data_dirs[0].join("chunks/packs")) {
        let mut bytes = fs::read(&pack).expect("a pack");
        for part in parts {
            for at in 0..bytes.len() {
                if bytes[at] == part[0] && bytes[at..].starts_with(&part[..16]) {
                    bytes[at] ^= 1;
                    flipped += 1;
                }
            }
        }
        fs::write(&pack, bytes).expect("a pack");
    }
    assert!(flipped >= parts.len());
    let server = start.ready();
    let admin = Session::new(&server, ADMIN);
    (server, admin)
}

/// P1.
#[test]
fn damaged_files_are_repaired_in_place_and_restored_intact() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let start = Start::at(&home.path().join("node")).without_search();
    let server = start.ready();
    let admin = Session::new(&server, ADMIN);
    let share = admin.runtime.block_on(admin.api.make_share());
    let [large, small, unsaved] = [5 << 20, 300 << 10, 1_000].map(random_bytes);
    let large_id = admin.upload(&share, "large.bin", &large);
    let small_id = admin.upload(&share, "small.bin", &small);
    let link = admin.publish(&share, "file", &large_id);
    let manual = home.path().join("manual").display().to_string();
    let key = server.back_up(&manual);
    server.back_up(&manual);
    let oldest = files(&home.path().join("manual/snapshots")).into_iter().min();
    fs::write(oldest.expect("a snapshot"), "corrupt").expect("writable");
    let unsaved_id = admin.upload(&share, "unsaved.bin", &unsaved);

    // The download of the large file does not reach its last chunk.
    let (server, admin) = corrupt(server, &start, &[&large, &large[large.len() - 16..], &unsaved]);
    assert!(admin.read(&large_id).is_none() && admin.read(&unsaved_id).is_none());
    let unscheduled = server.try_command(&["backup", "repair"]);
    assert!(unscheduled.errors.contains("with --from"), "{unscheduled:?}");
    let ran =
        server.try_command(&["backup", "repair", "--from", &manual, "--recovery-key-file", &key]);
    assert!(ran.code == Some(8) && ran.output.starts_with("Repaired 1 file"), "{ran:?}");
    assert!(ran.output.contains("/unsaved.bin") && !ran.output.contains("large"), "{ran:?}");
    assert!(ran.errors.contains("cannot open backup 1: "), "{ran:?}");
    assert!(admin.download(&link).as_ref() == Some(&large));
    admin.upload(&share, "again.bin", &unsaved);

    // The damaged file is not read before it is restored.
    back_up(&server, home.path());
    let (server, admin) = corrupt(server, &start, &[&small, &unsaved]);
    server.command(&["backup", "restore", "Load", "small.bin"]);
    for id in [admin.id(&share, "small (restored).bin"), small_id] {
        assert!(admin.read(&id).as_ref() == Some(&small));
    }

    // The newest backup cannot be opened, so an older one is used.
    server.command(&["backup", "run", "--wait"]);
    let newest = files(&home.path().join("target/manifests")).into_iter().max();
    fs::write(newest.expect("a manifest"), "corrupt").expect("writable");
    assert_eq!(admin.read(&unsaved_id), None);
    let report = succeeded(&server.try_command(&["backup", "repair", "--json"]));
    assert_eq!(json!([report["repaired_files"], report["lost_files"]]), json!([2, []]));
    assert_eq!(admin.read(&unsaved_id), Some(unsaved));
    let found = server.try_command(&["backup", "find", "small"]);
    assert!(
        found.errors.contains("backup 2: ") && found.output.contains("/small.bin"),
        "{found:?}"
    );
    assert_eq!(admin.send("POST", "/cluster/backups/repairs", None).0, 202);
    assert_eq!(admin.get("/cluster/lost-files")["lost_chunks"], 0);
}

/// P9.
#[test]
fn the_last_copy_survives_a_key_change_and_any_target_can_be_restored_from() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let start = Start::at(&home.path().join("node")).without_search();
    let run = |server: &Server, line: &str, code, expected: &str| {
        let words = line.split(' ').map(|it| it.replace("HOME", &home.path().to_string_lossy()));
        let words: Vec<String> = words.collect();
        let ran = server.try_command(&words.iter().map(String::as_str).collect::<Vec<_>>());
        let is_shown = ran.output.contains(expected) || ran.errors.contains(expected);
        assert!(ran.code == Some(code) && is_shown, "{line}: {ran:?}");
    };
    let server = start.ready();
    let admin = Session::new(&server, ADMIN);
    let share = admin.runtime.block_on(admin.api.make_share());
    back_up(&server, home.path());
    let [unsaved, saved] = [1_000, 2_000].map(random_bytes);
    admin.upload(&share, "unsaved.bin", &unsaved);
    let file = admin.upload(&share, "saved.bin", &saved);
    run(&server, "backup --to HOME/manual", 0, "");
    let (server, _) = corrupt(server, &start, &[&unsaved]);
    run(&server, "backup run --wait", 8, "lacks 1 chunk");
    let (server, admin) = corrupt(server, &start, &[&saved]);
    for (line, code, expected) in [
        ("encryption rotate --root --recovery-key-file HOME/new.key", 0, ""),
        ("backup schedule --keep 1 --keep-daily 0 --keep-weekly 0 --keep-monthly 0", 0, ""),
        ("backup run --wait", 8, "lacks 2 chunks"),
        ("backup prune", 0, "backup 2 is kept"),
        ("backup delete 2 --yes", 1, "the cluster has lost"),
        ("backup repair", 8, "Repaired 1 file"),
    ] {
        run(&server, line, code, expected);
    }
    assert!(admin.read(&file).as_ref() == Some(&saved));

    let old_key = "--from HOME/target --recovery-key-file HOME/recovery.key";
    for (line, code, expected) in [
        ("backup unschedule", 0, ""),
        ("backup restore Load", 2, "with --from"),
        ("backup restore Load --from HOME/absent", 2, "contains no backup"),
        ("backup browse Load --from HOME/target", 0, "saved.bin"),
        ("backup restore Load saved.bin --from HOME/target", 0, "from backup 3"),
        (&format!("backup restore Load saved.bin {old_key}"), 2, "--recovery-key-file"),
        (&format!("backup restore Load saved.bin {old_key} --backup 2"), 0, "1 file"),
        ("backup restore Load unsaved.bin --from HOME/manual", 0, "1 file"),
    ] {
        run(&server, line, code, expected);
    }
    assert_eq!(admin.read(&admin.id(&share, "unsaved (restored).bin")), Some(unsaved));
}

/// P7.
#[test]
fn files_are_found_restored_without_new_readers_and_extracted() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(&home.path().join("node")).without_search().ready();
    let [admin, ann] = [ADMIN, USERS[0]].map(|email| Session::new(&server, email));
    let share = ann.runtime.block_on(ann.api.make_share());
    let paths = ["old/a.txt", "new/a.txt", "trashed.txt"];
    let contents = paths.map(|path| (path.to_owned(), path.to_owned()));
    ann.runtime.block_on(ann.api.upload_batch(&share, "batch", &contents));
    ann.upload(&share, "random.bin", &random_bytes(300 << 10));
    ann.upload(&share, "empty", b"");
    let ids = paths.map(|path| ann.id(&share, path));
    let old_link = ann.publish(&share, "folder", &ann.id(&share, "old"));
    ann.call("DELETE", &format!("/files/{}", ids[2]), Value::Null);
    let pack = back_up(&server, home.path());
    for id in &ids {
        ann.call("DELETE", &format!("/files/{id}?permanent=true"), Value::Null);
    }
    server.command(&["backup", "run", "--wait"]);

    let found = server.command(&["backup", "find", "TRASH"]);
    assert!(found.starts_with("1 ") && found.contains(&ids[2]), "{found}");
    assert!(server.command(&["backup", "find", "Load/*.bin"]).starts_with("1-2 "));
    let (mut cursor, mut matches) = (Some(String::new()), 0);
    while let Some(from) = cursor {
        let page = admin.get(&format!("/cluster/backups/matches?pattern=.txt&limit=1{from}"));
        matches += page["matches"].as_array().expect("a list").len();
        cursor = page["next_cursor"].as_str().map(|next| format!("&cursor={next}"));
    }
    assert_eq!(matches, 3);
    for query in ["pattern=/", "pattern=a&cursor=1.b"] {
        assert_eq!(admin.send("GET", &format!("/cluster/backups/matches?{query}"), None).0, 422);
    }

    let absent = server.try_command(&["backup", "restore", "Load", paths[2]]).errors;
    assert!(absent.starts_with("error: \"Load/trashed.txt\" is not in this backup"), "{absent}");
    let new_link = ann.publish(&share, "folder", &ann.id(&share, "new"));
    for path in paths {
        let report = server.command(&["backup", "restore", "Load", path, "--backup=1"]);
        assert_eq!(report.contains("SHARE to ann@example.org"), path == paths[1], "{report}");
        assert_eq!(ann.read(&ann.id(&share, path)), Some(path.into()));
    }
    let shown = [old_link, new_link].map(|link| admin.download(&format!("{link}?path=a.txt")));
    assert_eq!(shown, [Some(paths[0].into()), None]);
    assert_eq!(server.stop(), Some(0));
    check_extraction(home.path(), &pack);
}

fn check_extraction(home: &Path, pack: &Path) {
    let extract = |arguments: &str| {
        let source = "--from target --recovery-key-file recovery.key --backup 1";
        offline(home, &format!("extract {source} {arguments}"))
    };
    let names = |to: &str| {
        let paths = files(&home.join(to)).into_iter().map(|path| path.display().to_string());
        let mut names: Vec<_> = paths
            .map(|path| path.split_once("/Load/").expect("in the share").1.to_owned())
            .collect();
        names.sort();
        names
    };
    succeeded(&extract("--to all --trash --json"));
    let all = ["empty", "new/a.txt", "old/a.txt", "random.bin", "trashed (trashed).txt"];
    assert_eq!(names("all"), all);
    succeeded(&extract("Load new --to one --json"));
    let [file] = &files(&home.join("one"))[..] else { panic!("{:?}", names("one")) };
    assert_eq!(fs::read(file).expect("a file"), b"new/a.txt");
    let modified = |path: &Path| fs::metadata(path).and_then(|it| it.modified()).expect("a time");
    assert!(modified(file) < modified(pack));
    for (ran, message) in [
        (extract("--to all"), "not empty"),
        (extract("Load absent --to none"), "\"Load/absent\" is not in this backup"),
        (offline(home, "extract --from target --to none"), "--recovery-key-file"),
    ] {
        assert!(ran.code != Some(0) && ran.errors.contains(message), "{ran:?}");
    }
    assert!(!home.join("none").exists());

    let mut packed = fs::read(pack).expect("a pack");
    packed[150 << 10] ^= 1;
    fs::write(pack, packed).expect("a pack");
    let ran = extract("--to damaged");
    assert!(ran.code == Some(8) && ran.output.contains("Load/random.bin: skipped"), "{ran:?}");
    assert_eq!(names("damaged"), all[..3]);
}

#[test]
fn a_tenant_archive_is_extracted_with_its_trash_and_stays_private() {
    let (home, _) = unpack("0.3.0");
    // A default ACL that allows everything to the owner, the group and all others.
    let mut acl = vec![2_u8, 0, 0, 0];
    for tag in [1, 4, 32] {
        acl.extend_from_slice(&[tag, 0, 7, 0, 255, 255, 255, 255]);
    }
    let set = setxattr(home.path(), "system.posix_acl_default", &acl, XattrFlags::empty());
    assert!(set.is_ok() || set == Err(rustix::io::Errno::OPNOTSUPP), "{set:?}");
    let line = "extract --from tenant --recovery-key-file tenant.key --to plain --trash --json";
    assert_eq!(succeeded(&offline(home.path(), line))["files"], 7);
    let trashed = home.path().join("plain/default/Sample/deleted (trashed).txt");
    let modes = trashed.ancestors().take(4).map(|it| it.metadata().expect("a path").mode() & 0o777);
    assert_eq!(modes.collect::<Vec<_>>(), [0o600, 0o700, 0o700, 0o700]);
}

#[test]
fn a_backup_of_the_old_format_is_searched_extracted_and_used_for_a_repair() {
    let (home, _) = unpack("0.3.0");
    let found = succeeded(&offline(home.path(), "find * --from backups --json"));
    let matches = found["matches"].as_array().expect("a list").iter();
    let mut sizes: Vec<u64> = matches.filter_map(|it| it["entry"]["size"].as_u64()).collect();
    succeeded(&offline(home.path(), "extract --from backups --to plain --trash --json"));
    let mut written: Vec<u64> = files(&home.path().join("plain"))
        .iter()
        .map(|it| it.metadata().expect("a file").len())
        .collect();
    sizes.sort_unstable();
    written.sort_unstable();
    assert!(!sizes.is_empty() && sizes == written, "{sizes:?} {written:?}");

    for pack in files(&home.path().join("data/chunks/packs")) {
        fs::remove_file(pack).expect("a pack");
    }
    let server = Start::at(&home.path().join("data")).without_search().ready();
    let newest = u64::from(node_base::LEVELS.newest);
    tests::wait("the level has risen", || server.status()["cluster"]["level"] == newest);
    assert_ne!(server.try_command(&["scrub"]).code, Some(0));
    let from = home.path().join("backups").display().to_string();
    let report = succeeded(&server.try_command(&["backup", "repair", "--from", &from, "--json"]));
    assert!(report["repaired_files"] != 0, "{report}");
}

/// P7.
#[test]
fn a_backup_from_before_a_rollback_revives_no_member() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let [early, late] = ["early", "late"].map(|it| home.path().join(it).display().to_string());
    let server = Start::at(&home.path().join("old")).without_search().ready();
    let users = USERS.map(|email| text(&Session::new(&server, email).get("/users/me")["id"]));
    let admin = Session::new(&server, ADMIN);
    let share = admin.runtime.block_on(admin.api.make_share());
    for user in &users {
        let member = json!({ "principal_type": "user", "principal_id": user, "role": "reader" });
        admin.call("POST", &format!("/shares/{share}/members"), member);
    }
    server.back_up(&early);
    // The restored cluster reuses the numbers of these audit events.
    for number in 0..20 {
        admin.call("POST", "/folders", json!({ "share_id": share, "name": number.to_string() }));
    }
    server.back_up(&late);
    assert_eq!(server.stop(), Some(0));

    let start = crate::cluster::node(home.path(), 1).without_search();
    succeeded(&start.restore(&early));
    let server = start.ready();
    let admin = Session::new(&server, ADMIN);
    server.command(&["resume", "purges"]);
    for suffix in [format!("/members/{}", users[2]).as_str(), "", "?permanent=true"] {
        admin.call("DELETE", &format!("/shares/{share}{suffix}"), Value::Null);
    }
    let restore = server.try_command(&["backup", "restore", "Load", "--from", &late, "--json"]);
    let share = text(&succeeded(&restore)["restored_share_id"]);
    assert_eq!(admin.describe(&share, "0", &users)["masks"], json!([1, 1, 0]));
}
