//! Shared folders and files, and the notifications about them.

use std::fs;

use serde_json::Value::Null;
use serde_json::{Value, json};
use tests::{Client, wait};

use crate::desktop::harness::{Desktop, Setup, text};

fn titles(state: &Value) -> Vec<String> {
    state["inbox"].as_array().expect("a list").iter().map(|it| text(&it["title"])).collect()
}

#[test]
fn shared_items_are_announced_offered_and_synced() {
    let setup = Setup::shared();
    let (home, me) = (setup.client.home(), text(&setup.client.json(&["status"])["user"]["email"]));
    let owner = Client::new(&setup.server, &format!("owner-of-{me}"));
    fs::write(owner.path("a.txt"), "first").unwrap();
    owner.run(&["share", "create", "Team"]);
    for place in ["Team:/hr/Plans/2027/a.txt", "Team:/hr/memo.txt", "Team:/late.txt"] {
        owner.run(&["put", "a.txt", place]);
    }
    let share = |place| owner.run(&["sharing", "add", place, &me, "--role", "contributor"]);
    share("Team:/hr/Plans");
    share("Team:/hr/memo.txt");

    let app = Desktop::start(home);
    let state = app.wait_until("both are announced", |state| titles(state).len() == 2);
    assert!(titles(&state)[0].ends_with("shared Plans with you"), "{state}");
    let offered = app.call("GET /api/shares", Null);
    let [_, memo, plans] = offered.as_array().unwrap().as_slice() else { panic!("{offered}") };
    assert_eq!([&memo["kind"], &plans["kind"]], ["file", "folder"]);
    let (memo, plans) = (text(&memo["id"]), text(&plans["id"]));
    assert_eq!(state["inbox"][0]["url"], format!("{}/open/folder/{plans}", setup.server.url));
    let sizes = app.call(&format!("GET /api/shares/{plans}/sizes"), Null);
    assert_eq!(sizes["folders"], json!({"2027": 5}));
    app.add_folder("memo", &memo);
    let id = app.add_folder("plans", &plans);
    setup.wait_for_local("memo/memo.txt", "first");
    setup.wait_for_local("plans/2027/a.txt", "first");
    let listed = app.call(&format!("GET /api/folders/{id}/entries?path=2027"), Null);
    assert_eq!(listed["entries"][0]["name"], "a.txt");

    owner.run(&["acl", "remove", "Team:/hr/Plans", &me]);
    setup.write("plans/2027/a.txt", "unsent");
    let message =
        text(&app.wait_for("/folders/1/status", "failed")["folders"][1]["error"]["message"]);
    assert!(message.contains("no longer have access to Shared with me:/Plans"), "{message}");
    owner.run(&["acl", "set", "Team:/hr/Plans", &me, "read,write"]);
    app.call(&format!("POST /api/folders/{id}/retry"), Null);
    let read = |place| owner.try_run(&["cat", place]).output;
    wait("the edit arrives", || read("Team:/hr/Plans/2027/a.txt") == "unsent");
    app.call(&format!("DELETE /api/folders/{id}"), Null);
    fs::remove_dir_all(home.join("plans")).unwrap();

    // After a restart only new entries are announced, in the chosen language.
    app.call("PUT /api/settings", json!({"language": "de"}));
    app.stop();
    share("Team:/late.txt");
    let app = Desktop::start(home);
    let state = app.wait_until("one is announced", |state| !titles(state).is_empty());
    let shown = titles(&state).concat();
    assert!(shown.contains("late.txt") && !shown.contains("memo"), "{state}");
    assert_eq!(state["inbox"][0]["action"], "In ScaiDrive öffnen");
    app.call("PUT /api/settings", json!({"mute_inbox": true}));
    assert_eq!(app.state()["inbox"], json!([]));
    assert_eq!(read("Team:/hr/Plans/2027/a.txt"), "unsent");
    app.stop();
}
