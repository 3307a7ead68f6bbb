//! The user stops, adds again and rearranges the folders in the account folder (C3, C7).

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use serde_json::Value::Null;
use serde_json::{Value, json};
use tests::wait;

use crate::desktop::account_folder::{Team, entries, folder_route, turn_on, wait_until_synced};
use crate::desktop::harness::Desktop;

/// The app with "My files" and the share "Team".
struct Account {
    app: Desktop,
    team: Team,
    share: String,
    personal: String,
    root: PathBuf,
}

impl Account {
    fn new(files: &[&str]) -> Self {
        let team = Team::new();
        let share = team.share("Team", "team");
        files.iter().for_each(|path| team.put(&format!("{share}:/{path}"), path));
        let app = Desktop::start(team.home());
        let personal = turn_on(&app);
        wait_until_synced(&app, 2);
        Self { root: team.home().join("ScaiDrive"), app, team, share, personal }
    }

    fn remote(&self, path: &str) -> String {
        format!("{}:/{path}", self.share)
    }

    fn write(&self, path: &str, content: &str) {
        self.team.setup.write(&format!("ScaiDrive/{path}"), content);
    }

    /// Returns the path of the folder's record.
    fn stop_syncing(&self) -> PathBuf {
        let route = folder_route(&self.app.state(), "Team");
        self.app.call(&format!("DELETE {route}"), Null);
        let id = route.rsplit('/').next().expect("an id");
        self.team.home().join(format!(".local/state/scaidrive/sync/{id}.folder"))
    }

    fn add_again(&self) {
        self.app.call("POST /api/account-folder/shares", json!({"accept": [{"id": self.share}]}));
        wait_until_synced(&self.app, 2);
    }
}

#[test]
fn a_share_that_is_added_again_continues_from_its_base() {
    let it = Account::new(&["deleted", "draft", "edited", "tidied", "old/moved", "old/rest"]);
    let (owner, folder) = (&it.team.owner, it.root.join("Renamed"));
    let id = |path: &str| owner.json(&["stat", &it.remote(path)])["id"].clone();
    let moved = id("old/moved");
    it.stop_syncing();
    owner.run(&["rm", &it.remote("deleted")]);
    owner.run(&["mv", &it.remote("draft"), &it.remote("final")]);
    it.team.put(&it.remote("edited"), "by the owner");
    fs::rename(it.root.join("Team"), &folder).unwrap();
    it.write("Renamed/a.txt", "by me");
    fs::remove_file(folder.join("tidied")).unwrap();
    fs::rename(folder.join("old/moved"), folder.join("docs/moved")).unwrap();
    fs::remove_dir_all(folder.join("old")).unwrap();
    it.app.call("POST /api/refresh", Null);
    wait_until_synced(&it.app, 1);
    it.add_again();
    assert_eq!(entries(&folder), ["a.txt", "docs", "edited", "final", "old", "tidied"]);
    assert_eq!((entries(&folder.join("old")), id("docs/moved")), (vec!["rest".to_owned()], moved));
    it.team.setup.wait_for_remote(&it.remote("a.txt"), "by me");
    it.team.setup.wait_for_local("ScaiDrive/Renamed/edited", "by the owner");
}

#[test]
fn a_stopped_directory_may_be_emptied_or_deleted_and_its_state_then_expires() {
    let it = Account::new(&[]);
    let folder = it.root.join("Team");
    for removed in ["Team/docs", "Team"] {
        it.stop_syncing();
        fs::remove_file(folder.join("a.txt")).unwrap();
        fs::remove_dir_all(it.root.join(removed)).unwrap();
        it.add_again();
        assert_eq!(entries(&folder), ["a.txt", "docs"], "{removed}");
    }
    let file = it.stop_syncing();
    fs::remove_dir_all(&folder).unwrap();
    it.app.call("POST /api/refresh", Null);
    it.app.stop();
    let mut record: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    assert!(record["missing_since_ms"].is_i64(), "{record}");
    record["missing_since_ms"] = json!(0);
    fs::write(&file, record.to_string()).unwrap();
    let _app = Desktop::start(it.team.home());
    wait("the state is deleted", || !file.exists() && !file.with_extension("redb").exists());
}

#[test]
fn a_stopped_directory_without_a_usable_state_revives_nothing() {
    let it = Account::new(&[]);
    let database = it.stop_syncing().with_extension("redb");
    it.add_again();
    // Stopping deletes a corrupt state, as earlier releases did with every state.
    it.app.call("POST /api/pause", Null);
    fs::write(&database, [7; 8_192]).unwrap();
    it.stop_syncing();
    it.app.call("POST /api/resume", Null);
    it.team.owner.run(&["rm", &it.remote("a.txt")]);
    it.add_again();
    assert_eq!(entries(&it.root), ["My files", "Team"]);
    assert_eq!(entries(&it.root.join("Team")), ["docs"]);
}

#[test]
fn setup_counts_the_existing_files_and_uses_only_a_copy_or_a_chosen_directory() {
    let team = Team::new();
    let names = ["Chosen", "Copy", "Declined", "Unrelated"];
    let ids = names.map(|name| team.share(name, "team"));
    let write = |path: &str, content| team.setup.write(&format!("ScaiDrive/{path}"), content);
    names.iter().for_each(|name| write(&format!("{name}/mine"), "mine"));
    ["Copy/a.txt", "Declined/a.txt", "Copy/old"].iter().for_each(|path| write(path, "team"));
    team.put(&format!("{}:/old", ids[1]), "team");
    team.owner.run(&["rm", &format!("{}:/old", ids[1])]);
    let (app, root) = (Desktop::start(team.home()), team.home().join("ScaiDrive"));
    let count = |at: usize, directory: &str| {
        let location = json!({"path": "~/ScaiDrive", "directory": directory});
        let found = app.call(&format!("POST /api/shares/{}/copy", ids[at]), location);
        json!(["identical", "outdated", "new", "is_copy"].map(|field| &found[field]))
    };
    assert_eq!(count(1, "Copy"), json!([1, 1, 1, true]));
    assert_eq!(count(3, "Unrelated"), json!([0, 0, 1, false]));
    assert_eq!(count(3, "Missing"), json!([null, null, null, null]));
    assert_eq!(entries(&root.join("Copy")), ["a.txt", "mine", "old"]);

    let choices = ids.iter().zip([Some(true), None, Some(false), None]);
    let accept = Vec::from_iter(choices.map(|(id, used)| json!({"id": id, "use_existing": used})));
    app.call("PUT /api/account-folder", json!({"path": "~/ScaiDrive", "accept": accept}));
    ids[..2].iter().for_each(|id| team.setup.wait_for_remote(&format!("{id}:/mine"), "mine"));
    for name in ["Declined (2)", "Unrelated (2)"] {
        team.setup.wait_for_local(&format!("ScaiDrive/{name}/a.txt"), "team");
    }
    wait("the copy is current", || entries(&root.join("Copy")) == ["a.txt", "docs", "mine"]);
    assert_eq!(entries(&root.join("Unrelated")), ["mine"]);
}

#[test]
fn a_stopped_directory_can_become_a_folder_in_my_files() {
    let it = Account::new(&[]);
    it.stop_syncing();
    it.app.wait_for("/unsynced/items/0/reason", "stopped");
    it.app.call("POST /api/account-folder/items", json!({"path": "Team"}));
    it.team.setup.wait_for_remote(&format!("{}:/Team/a.txt", it.personal), "team");
    it.team.setup.wait_for_remote(&it.remote("a.txt"), "team");
}

#[test]
fn repeated_saves_and_copies_at_the_top_continue_one_item() {
    let it = Account::new(&[]);
    let mine = |path: &str| format!("{}:/{path}", it.personal);
    let wait_for = |path: &str, content| it.team.setup.wait_for_remote(&mine(path), content);
    let id = || it.team.setup.client.json(&["stat", &mine("notes.txt")])["id"].clone();
    let paths = ["notes.txt", "plan.txt", "trip/day/same", "trip/day/newer", "trip/day/both"];
    paths.iter().for_each(|path| it.write(path, "first"));
    paths.iter().for_each(|path| wait_for(path, "first"));
    let first = id();
    it.write("My files/plan.txt", "edited");
    it.write("My files/trip/day/both", "edited");
    // As a copy after a pause does, this expects its folders to exist.
    for path in paths.into_iter().chain(["trip/day/late"]) {
        let content = if path.ends_with("same") { "first" } else { "second" };
        fs::write(it.root.join(path), content).unwrap();
    }
    for path in ["notes.txt", "plan (2).txt", "trip/day/newer", "trip/day/both (2)"] {
        wait_for(path, "second");
    }
    ["plan.txt", "trip/day/both"].iter().for_each(|path| wait_for(path, "edited"));
    it.app.wait_for("/status", "up_to_date");
    let folder = it.root.join("My files");
    assert_eq!(entries(&folder), ["notes.txt", "plan (2).txt", "plan.txt", "trip"]);
    assert_eq!(entries(&folder.join("trip/day")), ["both", "both (2)", "late", "newer", "same"]);
    assert_eq!(id(), first);

    it.app.stop();
    let records = it.team.home().join(".local/state/scaidrive/top-items");
    for file in entries(&records).iter().map(|name| records.join(name)) {
        let mut record: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
        record["moved_ms"] = json!(record["moved_ms"].as_i64().unwrap() - 3_600_000);
        fs::write(file, record.to_string()).unwrap();
    }
    let _app = Desktop::start(it.team.home());
    wait("the empty folders are removed", || entries(&it.root) == ["My files", "Team"]);
}

#[test]
fn a_share_that_is_dragged_into_another_is_put_back() {
    let it = Account::new(&[]);
    fs::create_dir(it.root.join("My files/Projects")).unwrap();
    fs::rename(it.root.join("Team"), it.root.join("My files/Projects/Team")).unwrap();
    it.app.wait_until("it says so", |state| state["news"].to_string().contains("moved back"));
    it.write("Team/a.txt", "edited");
    it.team.setup.wait_for_remote(&it.remote("a.txt"), "edited");
    it.app.wait_for("/status", "up_to_date");
    assert!(entries(&it.root.join("My files/Projects")).is_empty());
}

#[test]
fn a_link_in_place_of_the_account_folder_is_followed() {
    let it = Account::new(&[]);
    let copy = it.team.home().join("Disk");
    it.app.call("POST /api/pause", Null);
    assert!(Command::new("cp").arg("-a").args([&it.root, &copy]).status().unwrap().success());
    fs::remove_dir_all(&it.root).unwrap();
    std::os::unix::fs::symlink(&copy, &it.root).unwrap();
    it.app.call("POST /api/resume", Null);
    it.app.wait_for("/account_folder/path", json!(copy));
    it.app.wait_for("/status", "up_to_date");
}

#[test]
fn new_work_under_an_unchecked_name_is_listed_or_uploaded() {
    let it = Account::new(&["Scans/old"]);
    let route = folder_route(&it.app.state(), "Team");
    it.app.call(&format!("PUT {route}/selection"), json!({"excluded": ["Scans", "docs"]}));
    wait("both are removed", || entries(&it.root.join("Team")) == ["a.txt"]);
    it.team.owner.run(&["rm", "-r", &it.remote("Scans")]);
    it.team.put(&it.remote("later"), "later");
    it.team.setup.wait_for_local("ScaiDrive/Team/later", "later");
    it.write("Team/Scans/new", "new");
    it.team.setup.wait_for_remote(&it.remote("Scans/new"), "new");
    wait_until_synced(&it.app, 2);
    it.write("Team/docs/new", "new");
    let state = it.app.wait_for("/folders/1/skipped/0/cause", "unchecked");
    assert_eq!(state["status"], "needs_attention");
    it.app.call(&format!("POST {route}/ignore"), json!({"path": "docs"}));
    assert_eq!(it.app.wait_for("/status", "up_to_date")["folders"][1]["excluded"], json!(["docs"]));
    assert_eq!(entries(&it.root.join("Team/Scans")), ["new"]);
}

#[test]
fn the_only_file_may_be_deleted_but_not_most_files_piece_by_piece() {
    let it = Account::new(&[]);
    let count =
        |place: &str| it.team.setup.client.try_run(&["ls", place]).output.matches(".dat").count();
    let mine = format!("{}:/", it.personal);
    it.write("My files/only.dat", "only");
    wait("it is uploaded", || count(&mine) == 1);
    fs::remove_file(it.root.join("My files/only.dat")).unwrap();
    wait("it is deleted", || count(&mine) == 0);

    (0..90).for_each(|at| it.write(&format!("My files/{at}.dat"), &at.to_string()));
    wait("all are uploaded", || count(&mine) == 90);
    let delete = |at: usize| fs::remove_file(it.root.join(format!("My files/{at}.dat"))).unwrap();
    let decide = |list: &str| {
        let state = it.app.state();
        let decision = json!({"id": state["folders"][0][list]["id"], "action": "delete"});
        it.app.call(&format!("POST {}/deletions", folder_route(&state, "My files")), decision);
    };
    (0..15).for_each(delete);
    wait("the piece is deleted", || count(&mine) == 75);
    (15..30).for_each(delete);
    let state = it.app.wait_for("/folders/0/delayed_deletions/files", 15);
    assert_eq!((count(&mine), &state["folders"][0]["needs_attention"]), (75, &json!(false)));
    decide("delayed_deletions");
    wait("they are deleted now", || count(&mine) == 60);
    // Until its round has ended, the confirmation keeps a new series from beginning.
    let before = &state["folders"][0]["last_sync_ms"];
    it.app.wait_until("the round has ended", |now| {
        let folder = &now["folders"][0];
        let is_later = folder["last_sync_ms"] != *before && folder["delayed_deletions"].is_null();
        is_later && now["status"] == "up_to_date"
    });

    (30..45).for_each(delete);
    wait("a new series has begun", || count(&mine) == 45);
    (45..55).for_each(delete);
    it.app.wait_for("/folders/0/delayed_deletions/files", 10);
    (55..65).for_each(delete);
    it.app.wait_for("/folders/0/held_deletions/files", 20);
    assert_eq!(count(&mine), 45);
    wait("the sent ones are reported", || {
        it.app.state().to_string().contains("reached the server")
    });
    decide("held_deletions");
    wait("the confirmed ones are deleted", || count(&mine) == 25);
    delete(65);
    wait("another series has begun", || count(&mine) == 24);
}
