//! The app shares its folders with `scaidrive sync`.

use std::fs;

use serde_json::Value::Null;
use serde_json::json;

use crate::desktop::harness::{Desktop, Setup, text};

/// Syncs three files with the command line, and returns the share's id.
fn sync_once(setup: &Setup) -> String {
    let share = setup.share("Team");
    for name in ["a", "b", "c", "private.log"] {
        setup.write(&format!("team/{name}"), name);
    }
    setup.client.run(&["sync", "team", "Team", "--once", "--exclude", "*.log"]);
    share
}

/// Runs a continuous sync until its first round has ended.
fn watch(setup: &Setup, folder: &str, share: &str) {
    fs::create_dir_all(setup.client.path(folder)).expect("created");
    let log = setup.client.path(&format!("{share}.log"));
    let _running = setup.client.start_logged(&["sync", folder, share], &log);
    tests::wait("it watches", || fs::read_to_string(&log).expect("a log").contains("Watching"));
}

#[test]
fn an_adopted_folder_keeps_its_state_and_commands_can_borrow_it() {
    let setup = Setup::new();
    let client = &setup.client;
    sync_once(&setup);
    watch(&setup, "team", "Team");
    setup.share("Inner");
    watch(&setup, "team/inner", "Inner");
    client.run(&["rm", "Team:/a"]);
    let token = setup.server.token("bob@example.com");
    client.run(&["share", "add", "Team", "bob@example.com"]);
    fs::create_dir(client.path("other")).unwrap();
    client.run(&["sync", "other", "Team", "--once", "--token", &token]);
    let app = Desktop::start(client.home());
    assert_eq!(app.state()["folders"][1]["status"], "paused", "it is nested");
    assert_eq!(app.state()["folders"][2], Null, "another user's folder is left alone");
    app.wait_for("/folders/0/status", "up_to_date");
    assert!(!client.path("team/a").exists());
    assert_eq!(client.try_run(&["cat", "Team:/private.log"]).code, Some(4));

    client.run(&["sync", "team", "Team", "--once"]);
    app.wait_for("/folders/0/status", "up_to_date");
    let mut watching = client.start(&["sync", "team", "Team"]);
    app.wait_for("/folders/0/status", "other_process");
    setup.put("Team:/d", "by the command");
    setup.wait_for_local("team/d", "by the command");
    assert_eq!(watching.exit_status(), None);
    drop(watching);
    setup.put("Team:/e", "by the app");
    setup.wait_for_local("team/e", "by the app");
    app.stop();
}

#[test]
fn deletions_in_a_one_off_or_removed_folder_do_not_reach_the_server() {
    let setup = Setup::new();
    let (client, share) = (&setup.client, sync_once(&setup));
    fs::remove_file(client.path("team/a")).unwrap();

    let app = Desktop::start(client.home());
    app.call("POST /api/resume", Null);
    let folder = &app.state()["folders"][0];
    assert_eq!(folder["status"], "paused");
    assert!(folder["error"].to_string().contains("one-off"));
    app.call(&format!("DELETE /api/folders/{}", text(&folder["id"])), Null);
    app.stop();
    let app = Desktop::start(client.home());
    assert_eq!(app.state()["folders"], json!([]));
    assert_eq!(client.json(&["status"])["folders"], json!([]));
    app.add_folder("team", &share);
    app.wait_for("/folders/0/status", "up_to_date");
    assert!(client.path("team/a").exists());
    assert_eq!(client.try_run(&["cat", "Team:/private.log"]).code, Some(4));
}
