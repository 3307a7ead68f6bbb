//! What the app shows and offers so that a user can decide: conflicts, undo, skipped items, pauses.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use serde_json::Value::Null;
use serde_json::{Value, json};
use tests::{Client, wait};

use super::harness::{APP_FOLDER, Desktop, Setup, calls, text};
use crate::identity::call;

/// The app with the folder `Team`, and another member of its share.
struct Team {
    app: Desktop,
    setup: Setup,
    colleague: Client,
    colleague_name: String,
    /// `/api/folders/ID`.
    route: String,
}

impl Team {
    /// The colleague uploads `theirs`, and the user has `mine`. Each file contains its path.
    fn new(theirs: &[&str], mine: &[&str]) -> Self {
        let setup = Setup::shared();
        let share = setup.share("Team");
        let email = format!("friend-{}", text(&setup.client.json(&["status"])["user"]["email"]));
        let colleague = Client::new(&setup.server, &email);
        setup.client.run(&["share", "add", "Team", &email]);
        let id = text(&colleague.json(&["status"])["user"]["id"]);
        let names =
            call(&setup.server, colleague.token(), "POST /names", &json!({"ids": [id]}), 200);
        theirs.iter().for_each(|path| put(&colleague, path, path));
        mine.iter().for_each(|path| setup.write(&format!("Team/{path}"), &format!("my {path}")));
        let app = Desktop::start(setup.client.home());
        let route = format!("/api/folders/{}", app.add_folder("Team", &share));
        app.wait_for("/folders/0/status", "up_to_date");
        Self { app, setup, colleague, colleague_name: text(&names["names"][&id]), route }
    }

    /// Waits until the newest change of `path` is of this kind, and its round has ended.
    fn change(&self, kind: &str, path: &str) -> Value {
        let newest = |state: &Value| {
            let all = state["activity"].as_array().expect("a list");
            all.iter().find(|entry| entry["path"] == path).cloned().unwrap_or_default()
        };
        newest(&self.app.wait_until(&format!("{path} is {kind}"), |state| {
            let (entry, folder) = (newest(state), &state["folders"][0]);
            entry["kind"] == kind
                && entry["is_undone"] == false
                && folder["last_sync_ms"].as_i64() >= entry["time_ms"].as_i64()
        }))
    }

    fn undo(&self, entry: &Value) {
        self.app.call(&format!("POST /api/activity/{}/undo", entry["id"]), Null);
    }

    #[track_caller]
    fn assert_undo_refused(&self, entry: &Value, reason: &str) {
        let refused = self.app.try_call(&format!("POST /api/activity/{}/undo", entry["id"]), Null);
        assert_eq!(refused.status, 409, "{refused:?}");
        assert!(text(&refused.body["message"]).contains(reason), "{refused:?}");
    }

    fn author(&self, entry: &Value) -> Value {
        self.app.call("GET /api/activity/authors", Null)[text(&entry["author_id"])].clone()
    }

    /// Returns what a call hands to the system's opener.
    fn opened_by(&self, route: &str, body: Value) -> String {
        let opened = || calls(self.setup.client.home(), "xdg-open");
        let before = opened().len();
        self.app.call(route, body);
        wait("something is opened", || opened().len() > before);
        opened().remove(before)
    }

    fn on_server(&self) -> String {
        self.setup.client.run(&["ls", "Team"]).output
    }
}

fn put(client: &Client, path: &str, content: &str) {
    fs::write(client.path("upload.tmp"), content).expect("written");
    client.run(&["put", "upload.tmp", &format!("Team:/{path}")]);
}

#[test]
fn a_conflict_describes_both_sides_and_opens_only_documents() {
    let team = Team::new(&["d/plan.txt", "run.sh"], &["d/plan.txt", "run.sh"]);
    let (Team { app, setup, route, .. }, home) = (&team, team.setup.client.home());
    let state = app.wait_for_conflict(1, "run.sh");
    let copy = text(&state["folders"][0]["conflicts"][0]["copy"]);
    let sides = app.call(&format!("GET {route}/conflict-sides"), Null);
    let facts = |side: &Value| json!([side["is_own"], side["bytes"], side["can_open"]]);
    assert_eq!(facts(&sides["d/plan.txt"]), json!([false, 10, true]), "{sides}");
    assert_eq!(facts(&sides[&copy]), json!([true, 13, true]), "{sides}");
    assert_eq!(facts(&sides["run.sh"]), json!([false, 6, false]), "{sides}");
    assert_eq!(sides["d/plan.txt"]["author"], team.colleague_name);

    let listed = setup.client.run(&["conflicts", "--json"]).output;
    let mut lines = listed.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    let plan = lines.find(|conflict| conflict["path"] == "/d/plan.txt").expect("listed");
    for (name, path) in [("server_side", "d/plan.txt"), ("client_side", copy.as_str())] {
        assert_eq!(plan[name]["author"], sides[path]["author"], "{plan}");
        assert_eq!(plan[name]["size"], sides[path]["bytes"], "{plan}");
    }
    assert!(setup.client.run(&["conflicts"]).output.contains(&team.colleague_name));

    let root = home.join("Team").canonicalize().expect("a folder");
    setup.write("Team/d/script.txt", "#!/bin/sh");
    setup.write("private.txt", "private");
    symlink(home.join("private.txt"), root.join("d/link.txt")).expect("linked");
    for (path, expected) in [
        ("d/plan.txt", "d/plan.txt"),
        (copy.as_str(), copy.as_str()),
        ("run.sh", ""),
        ("d/script.txt", "d"),
        ("d/link.txt", "d"),
    ] {
        let opened = team.opened_by(&format!("POST {route}/open-file"), json!({"path": path}));
        assert_eq!(Path::new(&opened), root.join(expected), "{path}");
    }
    let outside =
        app.try_call(&format!("POST {route}/open-file"), json!({"path": "../private.txt"}));
    assert_eq!(outside.status, 400);
}

#[test]
fn activity_names_authors_and_undoes_what_has_not_changed_since() {
    let team = Team::new(&["a.txt", "b.txt", "d/c.txt"], &[]);
    let Team { setup, colleague, .. } = &team;
    let first = team.change("downloaded", "a.txt");
    assert!(team.author(&first) == team.colleague_name && first["undo"].is_null(), "{first}");

    setup.write("Team/a.txt", "mine");
    let mine = team.change("uploaded", "a.txt");
    assert_eq!(mine["is_own"], true);
    put(colleague, "a.txt", "theirs");
    let theirs = team.change("downloaded", "a.txt");
    assert_eq!(team.author(&theirs), team.colleague_name);
    team.assert_undo_refused(&mine, "a.txt has changed since");
    team.undo(&theirs);
    setup.wait_for_local("Team/a.txt", "mine");
    team.assert_undo_refused(&theirs, "cannot be undone");

    colleague.run(&["mv", "Team:/b.txt", "Team:/d/moved.txt"]);
    let moved = team.change("moved", "d/moved.txt");
    assert_eq!(team.author(&moved), team.colleague_name);
    put(colleague, "b.txt", "in the way");
    team.assert_undo_refused(&moved, "another item is now at b.txt");
    setup.wait_for_local("Team/b.txt", "in the way");
    fs::remove_file(setup.client.path("Team/b.txt")).expect("removed");
    assert_eq!(team.change("deleted_on_server", "b.txt")["undo"], "restore_from_trash");
    team.undo(&moved);
    setup.wait_for_local("Team/b.txt", "b.txt");

    colleague.run(&["rm", "Team:/d/c.txt"]);
    let file = team.change("deleted_locally", "d/c.txt");
    colleague.run(&["rm", "-r", "Team:/d"]);
    let folder = team.change("deleted_locally", "d");
    assert_eq!(team.author(&folder), team.colleague_name);
    let trash = team.opened_by(&format!("POST /api/activity/{}/show-in-trash", file["id"]), Null);
    assert_eq!(fs::read_to_string(Path::new(&trash).join("c.txt")).expect("kept"), "d/c.txt");
    team.assert_undo_refused(&file, "The folder d, which held c.txt, is in the trash too");
    team.undo(&folder);
    colleague.run(&["restore", "Team:/d/c.txt"]);
    setup.wait_for_local("Team/d/c.txt", "d/c.txt");
    team.assert_undo_refused(&file, "c.txt has changed since");

    team.change("downloaded", "d/c.txt");
    colleague.run(&["rm", "Team:/d/c.txt"]);
    team.undo(&team.change("deleted_locally", "d/c.txt"));
    team.change("downloaded", "d/c.txt");
    fs::remove_file(setup.client.path("Team/a.txt")).expect("removed");
    team.undo(&team.change("deleted_on_server", "a.txt"));
    team.change("downloaded", "a.txt");
    fs::rename(setup.client.path("Team/d"), setup.client.path("d")).expect("moved");
    team.undo(&team.change("deleted_on_server", "d"));
    wait("the folder is back", || setup.client.path("Team/d").exists());
}

#[test]
fn skipped_items_are_grouped_and_ignored_by_their_exact_names() {
    let team = Team::new(&["a.log", "whatX"], &["what?"]);
    let Team { app, setup, route, .. } = &team;
    for number in 0..120 {
        symlink("a.log", setup.client.path(&format!("Team/link[{number}]"))).expect("linked");
    }
    let groups = json!([
        {"cause": "name_not_allowed", "count": 1, "can_retry": false, "can_ignore": true},
        {"cause": "link", "count": 120, "can_retry": false, "can_ignore": true},
    ]);
    app.wait_for("/folders/0/skipped_groups", groups);
    let (read, save) = (format!("GET {route}/patterns"), format!("PUT {route}/patterns"));
    let mut outdated = app.call(&read, Null);
    for cause in ["link", "name_not_allowed"] {
        app.call(&format!("POST {route}/ignore-all"), json!({"cause": cause}));
    }
    put(&team.colleague, "whatX", "still synced");
    put(&team.colleague, "link1", "synced too");
    setup.wait_for_local("Team/whatX", "still synced");
    team.change("downloaded", "link1");
    assert_eq!(app.state()["folders"][0]["skipped_groups"], json!([]));

    outdated["device"] = json!("*.tmp");
    assert_eq!(app.try_call(&save, outdated).status, 409);
    let mut patterns = app.call(&read, Null);
    assert!(text(&patterns["device"]).ends_with("/what[?]\n"), "{patterns}");
    for (list, name) in [("device", "this computer"), ("shared", "everyone")] {
        let mut wrong = patterns.clone();
        wrong[list] = json!("*.o\n\n[z-a]");
        let message = text(&app.try_call(&save, wrong).body["message"]);
        assert_eq!(message, format!("Line 3 of the list for {name} is not a valid pattern."));
    }
    patterns["shared"] = json!("*.log\n");
    app.call(&save, patterns.clone());
    setup.wait_for_remote("Team:/.scaidriveignore", "*.log\n");
    assert_eq!(app.try_call(&save, patterns).status, 409);
    assert!(setup.client.path("Team/a.log").exists() && team.on_server().contains("a.log"));
    fs::remove_file(setup.client.path("Team/a.log")).expect("removed");
    let mut patterns = app.call(&read, Null);
    patterns["shared"] = json!("");
    app.call(&save, patterns);
    setup.wait_for_local("Team/a.log", "a.log");
}

#[test]
fn a_timed_pause_survives_a_restart_and_ends_by_the_wall_clock() {
    let Team { app, setup, .. } = Team::new(&[], &[]);
    let (client, home) = (&setup.client, setup.client.home());
    assert_eq!(app.try_call("POST /api/pause?for=ever", Null).status, 400);
    let end = |arguments: &[&str]| client.json(arguments)["paused_until_ms"].as_i64();
    assert!(end(&["pause", "--until-tomorrow"]).is_some());
    assert_eq!(end(&["pause"]), None);
    let (folder_end, general_end) =
        (end(&["pause", "Team", "--for", "30m"]), end(&["pause", "--for", "2h"]));
    assert!(folder_end.is_some() && folder_end < general_end);
    app.stop();
    setup.put("Team:/a.txt", "new");

    let app = Desktop::start(home);
    let state = app.wait_for("/status", "paused");
    assert_eq!(state["paused_until_ms"].as_i64(), general_end);
    assert_eq!(state["folders"][0]["paused_until_ms"].as_i64(), folder_end);
    app.stop();
    assert!(!client.path("Team/a.txt").exists());

    let file = home.join(APP_FOLDER).join("settings.json");
    let mut settings = fs::read_to_string(&file).expect("saved");
    for end in [folder_end, general_end].into_iter().flatten() {
        settings = settings.replace(&end.to_string(), "1");
    }
    fs::write(file, settings).expect("written");
    let app = Desktop::start(home);
    setup.wait_for_local("Team/a.txt", "new");
    assert_eq!(app.state()["paused_until_ms"], Null);
}

#[test]
fn a_device_that_is_removed_from_the_account_stops_and_does_not_return() {
    let team = Team::new(&["a.txt"], &["b.txt"]);
    let Team { app, setup, .. } = &team;
    let elsewhere = setup.server.token(&text(&setup.client.json(&["status"])["user"]["email"]));
    let api = |request: &str, status| call(&setup.server, &elsewhere, request, &Null, status);
    let id = text(&api("GET /sync/devices", 200)["devices"][0]["device_id"]);
    api(&format!("DELETE /sync/devices/{id}"), 204);
    put(&team.colleague, "late.txt", "not for the removed device");
    app.wait_for("/account/expired", true);
    assert!(!setup.client.path("Team/late.txt").exists());
    assert_eq!(api("GET /sync/devices", 200)["total"], 0);
}

#[test]
fn a_single_sync_fails_while_a_name_keeps_a_file_from_being_synced() {
    let setup = Setup::shared();
    setup.share("Team");
    setup.put("Team:/report.txt", "first");
    setup.write("Team/REPORT.txt", "second");
    symlink("report.txt", setup.client.path("Team/link")).expect("linked");
    let ran = setup.client.try_run(&["sync", "Team", "Team", "--once"]);
    assert!(ran.code == Some(1) && ran.errors.contains("skipped: REPORT.txt"), "{ran:?}");
    assert_eq!(setup.client.json(&["status"])["folders"][0]["waiting"][0]["path"], "REPORT.txt");
    setup.client.run(&["sync", "Team", "Team", "--once", "--exclude", "REPORT.txt"]);
}
