//! Decisions about a running folder, against a real server.

use std::fs;

use serde_json::{Value, json};

use super::harness::{Desktop, Setup};

#[test]
fn keeping_my_version_of_a_conflict_adds_a_version_to_the_original() {
    let setup = Setup::shared();
    let share = setup.share("Team");
    setup.put("Team:/a.txt", "theirs");
    let file_id = || setup.client.json(&["stat", "Team:/a.txt"])["id"].clone();
    let before = file_id();
    setup.write("Team/a.txt", "mine");
    let app = Desktop::start(&setup.client.path(""));
    let route = format!("POST /api/folders/{}/conflicts", app.add_folder("Team", &share));
    let state = app.wait_for_conflict(0, "a.txt");
    let body = json!({"copy": state["folders"][0]["conflicts"][0]["copy"], "keep": "copy"});
    app.call(&route, body.clone());
    setup.wait_for_remote("Team:/a.txt", "mine");
    assert!(before.is_string() && file_id() == before);
    assert_eq!(app.try_call(&route, body).status, 404);
    app.stop();
}

#[test]
fn a_confirmation_does_not_cover_the_next_deletion_of_the_same_file() {
    let setup = Setup::shared();
    let share = setup.share("Team");
    setup.put("Team:/d/a.txt", "text");
    let app = Desktop::start(&setup.client.path(""));
    let route = format!("POST /api/folders/{}/deletions", app.add_folder("Team", &share));
    // The app reports a step before the end of the round that records it.
    let settled_after = |kind: &str| {
        app.wait_until(kind, |state| {
            let (step, folder) = (&state["activity"][0], &state["folders"][0]);
            step["kind"] == kind && folder["last_sync_ms"].as_i64() >= step["time_ms"].as_i64()
        })
    };
    let delete_locally = || -> Value {
        settled_after("downloaded");
        fs::remove_dir_all(setup.client.path("Team/d")).expect("removed");
        let state = app.wait_for("/folders/0/held_deletions/files", 1);
        state["folders"][0]["held_deletions"]["id"].clone()
    };
    app.call(&route, json!({"id": delete_locally(), "action": "delete"}));
    settled_after("deleted_on_server");
    setup.client.run(&["restore", "Team:/d"]);
    app.call(&route, json!({"id": delete_locally(), "action": "restore"}));
    setup.wait_for_local("Team/d/a.txt", "text");
    app.stop();
}

#[test]
fn unchecking_frees_space_and_never_deletes_on_the_server_even_while_paused() {
    let setup = Setup::shared();
    let share = setup.share("Team");
    setup.write("Team/a.txt", "text");
    setup.write("Team/Videos/film", "film");
    let app = Desktop::start(&setup.client.path(""));
    let route = format!("PUT /api/folders/{}/selection", app.add_folder("Team", &share));
    let videos = setup.client.path("Team/Videos");
    app.wait_for("/folders/0/status", "up_to_date");
    app.call("POST /api/pause", Value::Null);
    app.call(&route, json!({"excluded": ["Videos"]}));
    fs::remove_dir_all(&videos).expect("removed");
    app.call(&route, json!({"excluded": []}));
    app.call("POST /api/resume", Value::Null);
    setup.wait_for_local("Team/Videos/film", "film");
    app.call(&route, json!({"excluded": ["Videos"]}));
    tests::wait("the local copy is removed", || !videos.exists());
    setup.client.run(&["mv", "Team:/Videos", "Team:/Films"]);
    app.wait_for("/folders/0/excluded", json!(["Films"]));
    app.stop();
    assert!(!setup.client.path("Team/Films").exists());
    setup.wait_for_remote("Team:/Films/film", "film");
}
