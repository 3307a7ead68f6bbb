//! A conflict copy or restored item at the source is never open to more users than its original.

use serde_json::{Value, json};
use tests_remote::{Ace, Samba};

use super::{Admin, Connector, SMB, assert_error, assert_run, local_tree, node, text};

const READER: &str = Samba::USERS[0];
const OUTSIDER: &str = Samba::USERS[1];

/// Imports a folder that everyone may read, with an `a.txt` that only [`READER`] may read.
fn connect_private_file(admin: &Admin, samba: &Samba, folder: &str) -> Connector {
    let (owner, file) = (samba.user(Samba::ADMIN), format!("{folder}/a.txt"));
    owner.create_folder(folder).expect("a new folder");
    owner.set_acl(folder, true, &[Ace::allow("everyone", Ace::FULL, Ace::BOTH)]).expect("a folder");
    owner.write(&file, b"first").expect("a new file");
    owner.set_acl(&file, true, &[Ace::allow(READER, Ace::MODIFY, 0)]).expect("a file");
    let settings = json!({ "base_path": folder, "conflict_resolution": "MANUAL" });
    let connector = admin.connect(SMB, samba.connector(), settings);
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 1)]);
    connector
}

/// Makes a conflict copy of `a.txt` that is not at the source yet, and returns its name.
fn create_copy(admin: &Admin, samba: &Samba, connector: &Connector, folder: &str) -> String {
    admin.write(connector, "a.txt", "ours");
    samba.user(Samba::ADMIN).write(&format!("{folder}/a.txt"), b"theirs").expect("a file");
    assert_eq!(admin.sync(connector)["conflicts"], 1);
    let open = admin.get(&format!("/sync/conflicts?share_id={}", connector.share));
    let id = text(&open["conflicts"][0]["id"]);
    let resolve = format!("/sync/conflicts/{id}/resolve?resolution=KEEP_BOTH");
    admin.call(200, "POST", &resolve, Value::Null);
    admin.items(connector).into_keys().find(|name| name.starts_with("a (")).expect("a copy")
}

#[track_caller]
fn assert_private(samba: &Samba, path: &str) {
    assert!(samba.user(READER).can_read(path), "{path} is missing or closed");
    assert!(!samba.user(OUTSIDER).can_read(path), "{path} has its folder's permissions");
}

#[test]
fn a_conflict_copy_gets_the_permissions_of_its_renamed_original() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    for (folder, is_name_reused) in [("renamed", false), ("reused", true)] {
        let connector = connect_private_file(&admin, &samba, folder);
        let copy = create_copy(&admin, &samba, &connector, folder);
        admin.call(200, "PATCH", &admin.route(&connector, "a.txt"), json!({ "name": "b.txt" }));
        if is_name_reused {
            admin.write(&connector, "a.txt", "public");
        }
        let run = admin.sync(&connector);
        assert_eq!(run["status"], "succeeded", "{run:#}");
        assert_private(&samba, &format!("{folder}/{copy}"));
    }
}

#[test]
fn a_conflict_copy_without_an_original_stays_in_the_share() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    let connector = connect_private_file(&admin, &samba, "docs");
    let copy = "gone (conflict of laptop 2026-11-23 14.05.09).txt";
    admin.write(&connector, copy, "secret");
    assert_error(&admin.sync(&connector), copy, "its original");
    assert!(!local_tree(&samba.path().join("docs")).contains_key(copy));
    admin.call(200, "PATCH", &admin.route(&connector, copy), json!({ "name": "gone.txt" }));
    assert_run(&admin.sync(&connector), "succeeded", &[("pushed", 1)]);
}

#[test]
fn an_interrupted_export_keeps_the_permissions_of_the_file_it_renamed() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    let connector = connect_private_file(&admin, &samba, "docs");
    admin.change(&connector, json!({ "sync_direction": "scaidrive_to_smb" }));
    // A run leaves this behind if it fails between the rename and the upload.
    let aside = "docs/a (conflict 2026-11-23 14.05.09).txt";
    samba.user(Samba::ADMIN).rename("docs/a.txt", aside).unwrap();
    assert_run(&admin.sync(&connector), "succeeded", &[("pushed", 1)]);
    assert_private(&samba, "docs/a.txt");
}

/// P11, for a connector that does not import permissions.
#[test]
fn a_file_returns_to_the_source_only_after_a_decision() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let (admin, owner) = (Admin::new(&server), samba.user(Samba::ADMIN));
    for folder in ["restored", "edited", "redirected"] {
        let connector = connect_private_file(&admin, &samba, folder);
        admin.write(&connector, "stays.txt", "stays");
        admin.write(&connector, "ours.txt", "ours");
        assert_run(&admin.sync(&connector), "succeeded", &[("pushed", 2)]);
        let private = [Ace::allow(READER, Ace::MODIFY, 0)];
        owner.set_acl(&format!("{folder}/ours.txt"), true, &private).unwrap();
        admin.sync(&connector);
        let names = ["a.txt", "ours.txt"];
        let (base, pushed) = match folder {
            "restored" => {
                let files = names.map(|name| admin.route(&connector, name));
                for file in &files {
                    admin.call(204, "DELETE", file, Value::Null);
                }
                assert_run(&admin.sync(&connector), "succeeded", &[("deleted", 2)]);
                for file in &files {
                    let restore = format!("{}/restore", file.replace("/files/", "/trash/file/"));
                    admin.call(200, "POST", &restore, Value::Null);
                }
                (folder, 2)
            }
            "edited" => {
                for name in names {
                    owner.delete(&format!("{folder}/{name}")).unwrap();
                    admin.write(&connector, name, "edited");
                }
                (folder, 2)
            }
            _ => {
                owner.create_folder("other").unwrap();
                admin.change(&connector, json!({ "base_path": "other" }));
                ("other", 3)
            }
        };
        admin.write(&connector, "new.txt", "new");
        let run = admin.sync(&connector);
        assert_run(&run, "partial", &[("pushed", 1)]);
        for name in names {
            assert_error(&run, name, "kept back");
            assert!(!samba.path().join(base).join(name).exists(), "{base}/{name}");
        }
        let run = admin.run(&connector, "deletions", json!({ "decision": "reject" }));
        assert_run(&run, "succeeded", &[("pushed", pushed)]);
    }
}

/// P11 and C8, for content under a new id.
#[test]
fn only_the_backup_of_a_private_file_is_kept_back() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    let connector = connect_private_file(&admin, &samba, "docs");
    for folder in ["docs/sub", "docs/board"] {
        samba.user(Samba::ADMIN).create_folder(folder).unwrap();
    }
    let private = [Ace::allow(READER, Ace::MODIFY, Ace::BOTH)];
    samba.user(Samba::ADMIN).set_acl("docs/board", true, &private).unwrap();
    admin.sync(&connector);
    admin.write(&connector, "open.txt", "open");
    admin.write(&connector, "stays.txt", "stays");
    assert_run(&admin.sync(&connector), "succeeded", &[("pushed", 2)]);
    for (deleted, new, is_published) in [
        (None, "open.txt.orig", true),
        (Some("open.txt"), "renamed.txt", true),
        (None, "a.txt.orig", false),
        (None, "a.bak", true),
        (None, "board.bak", true),
        (Some("a.txt"), "b.txt", true),
    ] {
        if let Some(name) = deleted {
            admin.call(204, "DELETE", &admin.route(&connector, name), Value::Null);
            admin.write(&connector, &format!("sub/{name}"), "moved and edited");
        }
        admin.write(&connector, new, new);
        admin.sync(&connector);
        assert_eq!(samba.path().join("docs").join(new).exists(), is_published, "{new}");
    }
    let run = admin.sync(&connector);
    assert_run(&run, "partial", &[]);
    assert_error(&run, "a.txt.orig", "kept back");
    assert!(
        ["open.txt", "a.txt"].iter().all(|name| samba.path().join("docs/sub").join(name).exists())
    );
}

#[test]
fn a_move_into_a_folder_that_is_kept_back_is_reported() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    let connector = connect_private_file(&admin, &samba, "docs");
    samba.user(Samba::ADMIN).create_folder("docs/old").unwrap();
    let private = [Ace::allow(READER, Ace::MODIFY, Ace::BOTH)];
    samba.user(Samba::ADMIN).set_acl("docs/old", true, &private).unwrap();
    admin.sync(&connector);
    let id = text(&admin.items(&connector)["old"]["id"]).to_owned();
    admin.call(204, "DELETE", &format!("/folders/{id}"), Value::Null);
    admin.sync(&connector);
    admin.call(200, "POST", &format!("/trash/folder/{id}/restore"), Value::Null);
    let route = format!("{}/move", admin.route(&connector, "a.txt"));
    admin.call(200, "POST", &route, json!({ "target_folder_id": id }));
    for action in ["dry-run", "sync"] {
        let run = admin.run(&connector, action, Value::Null);
        assert_run(&run, "partial", &[]);
        assert_error(&run, "old/a.txt", "Its folder");
    }
}

/// P11, for a user's file that returns from the trash or from a backup.
#[test]
fn every_connector_of_a_folder_keeps_a_restored_file_back() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    let first = connect_private_file(&admin, &samba, "first");
    samba.user(Samba::ADMIN).create_folder("second").unwrap();
    let settings = json!({ "base_path": "second", "target_share_id": first.share });
    let second = admin.connect(SMB, samba.connector(), settings);
    let sync = || [&first, &second].map(|connector| admin.sync(connector));
    let (names, backups) = (["trash.txt", "backup.txt"], home.path().join("backups"));
    for name in names {
        admin.write(&first, name, name);
    }
    let backups = backups.to_str().unwrap();
    server.back_up(backups);
    sync();
    for path in ["first/trash.txt", "second/trash.txt"] {
        let private = [Ace::allow(READER, Ace::MODIFY, 0)];
        samba.user(Samba::ADMIN).set_acl(path, true, &private).unwrap();
    }
    let files = names.map(|name| admin.route(&first, name));
    for file in &files {
        admin.call(204, "DELETE", file, Value::Null);
    }
    for run in sync() {
        assert_run(&run, "succeeded", &[("deleted", 2)]);
    }
    admin.call(200, "PATCH", &files[0], json!({ "is_deleted": false }));
    server.command(&["backup", "restore", &first.share, "/backup.txt", "--from", backups]);
    for run in sync() {
        assert_run(&run, "partial", &[]);
        for name in names {
            assert_error(&run, name, "may have been private");
        }
    }
}
