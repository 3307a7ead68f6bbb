//! Revocation and remote wipe, with the command line and the desktop app.

use std::fs;
use std::os::unix::fs::symlink;

use serde_json::{Value, json};
use tests::{Ran, wait};

use crate::desktop::account_folder::{Team, entries, turn_on, wait_until_synced};
use crate::desktop::harness::{Desktop, Setup, command, text};

const STATE: &str = ".local/state/scaidrive/sync";

/// A second home folder of the setup's user, signed in with an app password of its own.
struct Laptop<'a> {
    setup: &'a Setup,
    home: tempfile::TempDir,
}

impl<'a> Laptop<'a> {
    /// Syncs `team` with a share that has `a.txt`, `b.txt` and `sub/c.txt`.
    fn new(setup: &'a Setup) -> Self {
        let laptop = Self { setup, home: tempfile::tempdir().expect("a temporary folder") };
        setup.share("Team");
        setup.put("Team:/a.txt", "first");
        laptop.sign_in();
        laptop.write("team/b.txt", "second");
        laptop.write("team/sub/c.txt", "third");
        assert_eq!(laptop.sync("team").code, Some(0));
        laptop
    }

    fn sign_in(&self) {
        let password = self.setup.client.json(&["app-password", "create", "laptop"]);
        let ran =
            self.run(&["login", &self.setup.server.url, "--token", &text(&password["secret"])]);
        assert_eq!(ran.code, Some(0), "{ran:?}");
    }

    fn run(&self, arguments: &[&str]) -> Ran {
        Ran::of(command("scaidrive", self.home.path()).args(arguments))
    }

    fn sync(&self, folder: &str) -> Ran {
        self.run(&["sync", folder, "Team", "--once"])
    }

    fn path(&self, name: &str) -> std::path::PathBuf {
        self.home.path().join(name)
    }

    fn write(&self, name: &str, content: &str) {
        fs::create_dir_all(self.path(name).parent().expect("a folder")).expect("created");
        fs::write(self.path(name), content).expect("written");
    }

    fn names(&self, folder: &str) -> Vec<String> {
        let entries = fs::read_dir(self.path(folder)).expect("a folder").flatten();
        let mut names: Vec<_> = entries.map(|it| it.file_name().to_string_lossy().into()).collect();
        names.sort();
        names
    }

    /// Returns the id of the app password's device.
    fn device(&self) -> String {
        let listed = self.setup.client.run(&["devices", "--json"]).output;
        let mut devices = listed.lines().map(|it| serde_json::from_str::<Value>(it).expect("JSON"));
        let is_ours = |it: &Value| it["kind"] == "app_password" && it["status"] == "active";
        text(&devices.find(is_ours).expect("a device")["id"])
    }

    fn order_wipe(&self, id: &str) {
        self.setup.client.run(&["devices", "wipe", id, "--accept-data-loss", "--yes"]);
    }

    fn report(&self, id: &str) -> Value {
        self.setup.client.json(&["devices", "show", id])["wipe_report"].clone()
    }

    fn assert_on_server(&self, names: &[&str]) {
        let listed = self.setup.client.run(&["ls", "Team"]).output;
        let mut found: Vec<_> = listed.lines().map(|it| it.trim_end_matches('/')).collect();
        found.sort_unstable();
        assert_eq!(found, names);
        assert_eq!(self.setup.client.run(&["cat", "Team:/sub/c.txt"]).output, "third");
    }
}

#[test]
fn a_revoked_device_keeps_its_work_and_continues_after_a_new_sign_in() {
    let setup = Setup::shared();
    let laptop = Laptop::new(&setup);
    setup.client.run(&["devices", "revoke", &laptop.device()]);
    laptop.write("team/a.txt", "edited");
    let ran = laptop.sync("team");
    assert!(ran.code == Some(3) && ran.errors.contains("unsynced changes are kept"), "{ran:?}");
    laptop.sign_in();
    let device = setup.client.json(&["devices", "show", &laptop.device()]);
    assert_eq!(device["wipe_support"], "keeps_unsent");
    assert_eq!(laptop.sync("team").code, Some(0));
    assert_eq!(setup.client.run(&["cat", "Team:/a.txt"]).output, "edited");
    laptop.assert_on_server(&["a.txt", "b.txt", "sub"]);
}

#[test]
fn a_wipe_removes_only_what_the_server_has() {
    let setup = Setup::shared();
    let laptop = Laptop::new(&setup);
    // Only its content shows this edit.
    let modified = fs::metadata(laptop.path("team/b.txt")).unwrap().modified().unwrap();
    laptop.write("team/b.txt", "SECOND");
    let file = fs::File::options().write(true).open(laptop.path("team/b.txt")).unwrap();
    file.set_modified(modified).unwrap();
    drop(file);
    laptop.write("team/new.txt", "unsent");
    laptop.write("elsewhere/c.txt", "third");
    laptop.write(&format!("{STATE}/../trash/removed/2027-01-04 09.00.00/Lost/plan.txt"), "kept");
    symlink(laptop.path("elsewhere"), laptop.path("team/link")).unwrap();
    let id = laptop.device();
    assert_eq!(setup.client.try_run(&["devices", "wipe", &id]).code, Some(2));
    laptop.order_wipe(&id);

    let ran = laptop.sync("team");
    assert!(ran.code == Some(3) && ran.errors.contains("removed 2 files"), "{ran:?}");
    assert_eq!(laptop.names("team"), ["b.txt", "link", "new.txt"]);
    assert_eq!(laptop.names("elsewhere"), ["c.txt"]);
    assert_eq!(laptop.names(STATE), [""; 0]);
    assert!(!laptop.names(".config/scaidrive").iter().any(|name| name.ends_with(".json")));
    let report = laptop.report(&id);
    let counts = json!([report["removed_files"], report["kept_files"], report["is_complete"]]);
    assert_eq!(counts, json!([2, 4, true]));
    let paths = report["kept_paths"].to_string();
    assert!(paths.contains("trash/removed") && !paths.contains("plan.txt"), "{report}");
    assert!(report["kept_paths"].to_string().contains("team/new.txt"), "{report}");

    laptop.sign_in();
    laptop.sync("team");
    assert_eq!(laptop.names("team/sub"), ["c.txt"]);
    assert_eq!(setup.client.run(&["cat", "Team:/a.txt"]).output, "first");
}

#[test]
fn a_wipe_that_ends_half_way_deletes_nothing_on_the_server() {
    let setup = Setup::shared();
    let laptop = Laptop::new(&setup);
    // Another credential syncs this subfolder, so the wipe cannot finish.
    setup.share("Other");
    let token = setup.client.token();
    let ran = laptop.run(&["sync", "team/sub", "Other", "--once", "--token", token]);
    assert_eq!(ran.code, Some(0), "{ran:?}");
    let id = laptop.device();
    laptop.order_wipe(&id);
    assert!(laptop.sync("team").errors.contains("not fully wiped"));
    assert_eq!([laptop.names("team"), laptop.names("team/sub")], [["sub"], ["c.txt"]]);
    assert_eq!(laptop.report(&id)["is_complete"], false);

    laptop.sign_in();
    for _ in 0..2 {
        let ran = laptop.sync("team");
        assert_eq!(ran.code, Some(0), "{ran:?}");
        assert_eq!(laptop.names("team"), ["a.txt", "b.txt", "sub"]);
    }
    laptop.assert_on_server(&["a.txt", "b.txt", "sub"]);
}

#[test]
fn a_later_order_reaches_a_signed_out_client_and_waits_for_a_missing_folder() {
    let setup = Setup::shared();
    let laptop = Laptop::new(&setup);
    let id = laptop.device();
    setup.client.run(&["devices", "revoke", &id]);
    laptop.run(&["logout"]);
    // The client does not follow a folder into the trash.
    fs::create_dir_all(laptop.path(".local/share/Trash/files")).unwrap();
    fs::rename(laptop.path("team"), laptop.path(".local/share/Trash/files/team")).unwrap();
    laptop.order_wipe(&id);
    laptop.sync("team");
    assert_eq!(laptop.report(&id)["is_complete"], false);

    fs::rename(laptop.path(".local/share/Trash/files/team"), laptop.path("team")).unwrap();
    laptop.sync("team");
    assert_eq!(laptop.names("team"), [""; 0]);
    let report = laptop.report(&id);
    assert_eq!(json!([report["removed_files"], report["is_complete"]]), json!([3, true]));
}

#[test]
fn the_running_app_wipes_its_folders() {
    let setup = Setup::shared();
    let laptop = Laptop::new(&setup);
    let app = Desktop::start(laptop.home.path());
    let folder = text(&app.state()["folders"][0]["id"]);
    app.call(&format!("POST /api/folders/{folder}/resume"), Value::Null);
    app.wait_for("/folders/0/status", "up_to_date");
    let id = laptop.device();
    laptop.order_wipe(&id);
    laptop.write("team/new.txt", "unsent");
    let state =
        app.wait_until("the wipe is shown", |it| it["notices"].to_string().contains("wiped"));
    assert_eq!([&state["folders"], &state["account"]], [&json!([]), &Value::Null]);
    assert_eq!(laptop.names("team"), ["new.txt"]);
    wait("the wipe is reported", || laptop.report(&id)["is_complete"] == true);
    laptop.assert_on_server(&["a.txt", "b.txt", "sub"]);
    app.stop();
}

#[test]
fn a_wipe_keeps_what_the_server_has_purged_also_in_a_copy_of_the_folder() {
    let setup = Setup::shared();
    let laptop = Laptop::new(&setup);
    setup.client.run(&["rm", "Team:/a.txt"]);
    setup.client.run(&["trash", "Team", "--purge", "/a.txt"]);
    fs::rename(laptop.path("team"), laptop.path("old")).expect("renamed");
    for (name, content) in [("a.txt", "first"), ("b.txt", "second")] {
        laptop.write(&format!("team/{name}"), content);
    }
    fs::remove_dir_all(laptop.path("old")).expect("removed");
    let id = laptop.device();
    laptop.order_wipe(&id);
    assert_eq!(laptop.run(&["whoami"]).code, Some(3));
    assert_eq!(laptop.names("team"), ["a.txt"]);
    let report = laptop.report(&id);
    assert_eq!([&report["removed_files"], &report["kept_files"]], [1, 1], "{report}");
}

#[test]
fn a_wipe_covers_a_stopped_folder_and_does_not_wait_for_a_deleted_one() {
    let setup = Setup::shared();
    let laptop = Laptop::new(&setup);
    let app = Desktop::start(laptop.home.path());
    let adopted = text(&app.state()["folders"][0]["id"]);
    for folder in [adopted, app.add_folder("other", &setup.share("Other"))] {
        app.call(&format!("DELETE /api/folders/{folder}"), Value::Null);
    }
    app.stop();
    fs::remove_dir_all(laptop.path("other")).expect("removed");
    laptop.write("team/new.txt", "unsent");
    let id = laptop.device();
    laptop.order_wipe(&id);
    let app = Desktop::start(laptop.home.path());
    wait("the wipe is reported", || laptop.report(&id)["is_complete"] == true);
    assert_eq!(laptop.names("team"), ["new.txt"]);
    app.stop();
}

#[test]
fn a_wipe_by_the_command_line_removes_the_activity_of_the_app() {
    let setup = Setup::shared();
    let laptop = Laptop::new(&setup);
    laptop.write("team/new.txt", "listed");
    let app = Desktop::start(laptop.home.path());
    let folder = text(&app.state()["folders"][0]["id"]);
    app.call(&format!("POST /api/folders/{folder}/resume"), Value::Null);
    app.wait_for("/activity/0/path", "new.txt");
    app.stop();
    let file = laptop.path(super::harness::APP_FOLDER).join("activity.json");
    assert!(file.exists());
    laptop.order_wipe(&laptop.device());
    assert_eq!(laptop.run(&["whoami"]).code, Some(3));
    assert!(!file.exists());
}

#[test]
fn a_wipe_removes_from_the_local_trash_only_what_the_server_has() {
    let setup = Setup::shared();
    let laptop = Laptop::new(&setup);
    for name in ["a.txt", "b.txt", "sub/c.txt"] {
        setup.client.run(&["rm", &format!("Team:/{name}")]);
    }
    setup.client.run(&["trash", "Team", "--purge", "/a.txt"]);
    assert_eq!(laptop.sync("team").code, Some(0));
    let only_child = |folder: &str| format!("{folder}/{}", laptop.names(folder)[0]);
    let batch = only_child(&only_child(".local/state/scaidrive/trash"));
    assert_eq!(laptop.names(&batch), ["a.txt", "b.txt", "sub"]);
    laptop.write(&format!("{batch}/b.txt"), "SECOND");
    let id = laptop.device();
    laptop.order_wipe(&id);
    laptop.sync("team");
    assert_eq!(laptop.names(&batch), ["a.txt", "b.txt"]);
    let report = laptop.report(&id);
    assert_eq!([&report["removed_files"], &report["kept_files"]], [1, 2], "{report}");
}

#[test]
fn a_wipe_arrives_after_a_sign_out_and_names_the_remaining_app_passwords() {
    let setup = Setup::shared();
    let laptop = Laptop::new(&setup);
    let id = laptop.device();
    laptop.run(&["logout"]);
    let stored = fs::read_to_string(laptop.path(".config/scaidrive/wipe.json")).unwrap();
    assert!(!stored.contains("sdp_"), "{stored}");
    setup.client.run(&["app-password", "create", "backup"]);
    let ran = setup.client.run(&["devices", "wipe", &id, "--yes"]);
    assert!(ran.errors.contains("keep working: backup"), "{ran:?}");
    laptop.sync("team");
    assert_eq!(laptop.names("team"), [""; 0]);
    assert_eq!(laptop.report(&id)["removed_files"], 3);
}

#[test]
fn a_wipe_removes_the_files_of_a_lost_share() {
    let team = Team::new();
    let share = team.share("Finance", "figures");
    let laptop = Laptop { setup: &team.setup, home: tempfile::tempdir().unwrap() };
    laptop.sign_in();
    let app = Desktop::start(laptop.home.path());
    turn_on(&app);
    wait_until_synced(&app, 2);
    team.owner.run(&["share", "remove", &share, &team.me]);
    app.call("POST /api/refresh", Value::Null);
    wait("the share is removed", || entries(&laptop.path("ScaiDrive")) == ["My files"]);
    app.stop();
    let id = laptop.device();
    laptop.order_wipe(&id);
    assert_eq!(laptop.run(&["whoami"]).code, Some(3));
    assert_eq!(laptop.names(".local/state/scaidrive/trash/removed"), [""; 0]);
    assert_eq!(laptop.report(&id)["removed_files"], 2);
}
