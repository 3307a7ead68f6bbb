//! Activity across restarts, messages that end with their cause, and read-only files.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt};

use serde_json::Value::Null;
use serde_json::{Value, json};
use tests::{Client, wait};

use super::harness::{APP_FOLDER, Desktop, Setup, text};

/// The app's user, and a colleague who owns the share `Team`.
struct Team {
    setup: Setup,
    owner: Client,
    me: String,
    share: String,
}

impl Team {
    fn new(files: &[&str]) -> Self {
        let setup = Setup::shared();
        let me = text(&setup.client.json(&["status"])["user"]["email"]);
        let owner = Client::new(&setup.server, &format!("owner-of-{me}"));
        let share = text(&owner.json(&["share", "create", "Team"])["id"]);
        let team = Self { setup, owner, me, share };
        files.iter().for_each(|path| team.put(path, "first"));
        team
    }

    fn put(&self, path: &str, content: &str) {
        fs::write(self.owner.path("upload"), content).expect("written");
        self.owner.run(&["put", "upload", &format!("Team:/{path}")]);
    }

    fn set_role(&self, role: &str) {
        self.owner.run(&["share", "add", "Team", &self.me, "--role", role]);
    }

    /// Returns the app, and the id of its folder `Team`.
    fn sync(&self, root_id: &str) -> (Desktop, String) {
        let app = Desktop::start(self.setup.client.home());
        let id = app.add_folder("Team", root_id);
        app.wait_for("/folders/0/status", "up_to_date");
        (app, id)
    }

    fn wait_for_modes(&self, read_only: &[&str], writable: &[&str]) {
        let is_writable = |path: &&str| {
            let found = fs::metadata(self.setup.client.path("Team").join(path));
            found.ok().map(|it| it.mode() & 0o200 != 0)
        };
        wait(&format!("{read_only:?} are read-only, and {writable:?} are not"), || {
            read_only.iter().all(|path| is_writable(path) == Some(false))
                && writable.iter().all(|path| is_writable(path) == Some(true))
        });
    }
}

fn rows(state: &Value) -> Vec<String> {
    let all = state["activity"].as_array().expect("a list").iter();
    all.map(|it| format!("{} {}", text(&it["kind"]), text(&it["path"]))).collect()
}

#[test]
fn activity_has_one_row_for_a_folder_and_stays_with_its_account() {
    let team = Team::new(&["a.txt"]);
    let (setup, home) = (&team.setup, team.setup.client.home());
    team.set_role("contributor");
    let (app, _) = team.sync(&team.share);
    (0..120).for_each(|at| setup.write(&format!("many/{}/{at}.txt", at % 3), "text"));
    fs::rename(home.join("many"), home.join("Team/many")).expect("moved");
    app.wait_until("the folder is uploaded", |state| {
        rows(state)[0] == "uploaded many" && state["status"] == "up_to_date"
    });
    team.owner.run(&["rm", "-r", "Team:/many"]);
    wait("the folder is removed", || !home.join("Team/many").exists());
    app.stop();
    let file = home.join(APP_FOLDER).join("activity.json");
    assert_eq!(fs::metadata(&file).expect("saved").mode() & 0o777, 0o600);

    let app = Desktop::start(home);
    let state = app.state();
    assert_eq!(rows(&state), ["deleted_locally many", "uploaded many", "downloaded a.txt"]);
    app.call(&format!("POST /api/activity/{}/undo", state["activity"][0]["id"]), Null);
    wait("it is saved while the app runs", || {
        fs::read_to_string(&file).is_ok_and(|it| it.contains(r#""is_undone":true"#))
    });
    setup.wait_for_local("Team/many/2/119.txt", "text");

    setup.client.run(&["login", &setup.server.url, "--token", team.owner.token()]);
    app.wait_for("/activity", json!([]));
    wait("the file is removed", || !file.exists());
    app.stop();
    fs::write(&file, "{damaged").expect("written");
    Desktop::start(home).stop();
    assert!(!file.exists());
}

#[test]
fn a_conflict_on_a_shared_file_names_its_authors_and_its_message_ends_with_it() {
    let team = Team::new(&["memo.txt"]);
    team.owner.run(&["sharing", "add", "Team:/memo.txt", &team.me, "--role", "contributor"]);
    let (app, id) = team.sync(&text(&team.owner.json(&["stat", "Team:/memo.txt"])["id"]));
    assert!(app.state()["activity"][0]["author_id"].is_string());
    app.call("POST /api/pause", Null);
    team.setup.write("Team/memo.txt", "mine");
    team.put("memo.txt", "theirs");
    team.owner.run(&["mv", "Team:/memo.txt", "Team:/renamed.txt"]);
    app.call("POST /api/resume", Null);
    let state = app.wait_for_conflict(0, "memo.txt");
    assert!(state["notices"].to_string().contains("both sides"), "{state}");
    team.setup.wait_for_local("Team/memo.txt", "theirs");
    let copy = text(&state["folders"][0]["conflicts"][0]["copy"]);
    let sides = app.call(&format!("GET /api/folders/{id}/conflict-sides"), Null);
    assert!(sides["memo.txt"]["author"].is_string() && sides[&copy]["is_own"] == true, "{sides}");
    let decision = json!({"copy": copy, "keep": "original"});
    app.call(&format!("POST /api/folders/{id}/conflicts"), decision);
    assert_eq!(app.wait_for("/status", "up_to_date")["notices"], json!([]));

    team.owner.run(&["acl", "set", "Team:/renamed.txt", &team.me, "write", "--deny"]);
    team.wait_for_modes(&["memo.txt"], &[]);
}

#[test]
fn a_message_about_kept_files_ends_with_them_or_with_the_exclusion() {
    let team = Team::new(&["a.txt", "one/b.txt", "two/c.txt"]);
    team.set_role("contributor");
    let (app, id) = team.sync(&team.share);
    let route = format!("PUT /api/folders/{id}/selection");
    app.call("POST /api/pause", Null);
    team.setup.write("Team/one/b.txt", "unsent");
    team.setup.write("Team/two/c.txt", "unsent");
    app.call(&route, json!({"excluded": ["one", "two"]}));
    app.call("POST /api/resume", Null);
    app.wait_until("both are reported", |state| state["notices"][1].is_string());
    fs::remove_dir_all(team.setup.client.path("Team/one")).expect("removed");
    let state = app.wait_until("one is left", |state| state["notices"][1].is_null());
    assert!(state["notices"][0].is_string(), "{state}");
    app.call(&route, json!({"excluded": ["one"]}));
    app.wait_for("/notices", json!([]));
}

#[test]
fn files_are_read_only_while_the_user_may_not_change_them() {
    let team = Team::new(&["a.txt", "b.txt", "c.txt", "open/d.txt"]);
    let Team { setup, owner, me, .. } = &team;
    team.set_role("reader");
    setup.write("script/.keep~", "");
    let (app, _) = team.sync(&team.share);
    team.wait_for_modes(&["a.txt", "b.txt", "c.txt", "open/d.txt"], &[]);
    owner.run(&["acl", "set", "Team:/open", me, "write"]);
    owner.run(&["mv", "Team:/b.txt", "Team:/open/b.txt"]);
    owner.run(&["rm", "Team:/c.txt"]);
    team.put("a.txt", "second");
    team.put("new.txt", "first");
    setup.wait_for_local("Team/a.txt", "second");
    team.wait_for_modes(&["a.txt", "new.txt"], &["open/b.txt", "open/d.txt"]);
    assert!(!setup.client.path("Team/c.txt").exists());

    fs::remove_file(setup.client.path("Team/new.txt")).expect("removed");
    team.wait_for_modes(&["new.txt"], &[]);
    app.wait_until("the undone deletion asks for no attention", |state| {
        state["news"].to_string().contains("new.txt") && state["status"] == "up_to_date"
    });
    team.set_role("contributor");
    team.wait_for_modes(&[], &["a.txt", "new.txt"]);
    let own_choice = PermissionsExt::from_mode(0o444);
    fs::set_permissions(setup.client.path("Team/new.txt"), own_choice).expect("changed");
    owner.run(&["acl", "set", "Team:/open", me, "write", "--deny"]);
    team.wait_for_modes(&["open/b.txt", "open/d.txt"], &["a.txt"]);
    owner.run(&["mv", "Team:/open/b.txt", "Team:/b.txt"]);
    team.wait_for_modes(&["new.txt", "open/d.txt"], &["b.txt"]);
    app.stop();

    team.set_role("reader");
    let app = Desktop::start(setup.client.home());
    team.wait_for_modes(&["a.txt", "b.txt"], &[]);
    let state = app.wait_for("/status", "up_to_date");
    assert!(!rows(&state).iter().any(|row| row.starts_with("uploaded")), "{state}");
    app.stop();
    setup.client.run(&["sync", "script", "Team", "--once"]);
    team.wait_for_modes(&[], &["../script/a.txt"]);
}

#[test]
fn a_file_that_leaves_a_read_only_share_becomes_writable() {
    let team = Team::new(&["a.txt", "d/b.txt"]);
    team.set_role("reader");
    let other = text(&team.owner.json(&["share", "create", "Work"])["id"]);
    team.owner.run(&["share", "add", "Work", &team.me]);
    let (app, _) = team.sync(&team.share);
    app.add_folder("Work", &other);
    app.wait_for("/folders/1/status", "up_to_date");
    team.wait_for_modes(&["d/b.txt"], &[]);
    team.owner.run(&["mv", "Team:/d", "Work:/d"]);
    team.wait_for_modes(&["a.txt"], &["../Work/d/b.txt"]);
    team.owner.run(&["mv", "Work:/d", "Team:/d"]);
    team.wait_for_modes(&["d/b.txt"], &[]);
}
