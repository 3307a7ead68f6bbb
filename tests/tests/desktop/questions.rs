//! A drag between shares with different members waits for an answer.

use std::fs;

use serde_json::{Value, json};
use tests::Client;

use super::harness::{Desktop, Setup, text};

fn questions(state: &Value) -> Vec<(&Value, &Value)> {
    let mut all = Vec::new();
    for folder in state["folders"].as_array().expect("a list") {
        all.extend(folder["questions"].as_array().expect("a list").iter().map(|it| (folder, it)));
    }
    all
}

/// Waits for a question, answers it, and returns it.
pub(super) fn answer(app: &Desktop, allow: bool) -> Value {
    let state = app.wait_until("the app asks", |state| !questions(state).is_empty());
    let [(folder, question)] = questions(&state)[..] else { panic!("several: {state}") };
    assert_eq!(state["status"], "needs_attention");
    assert!(state["alerts"].to_string().contains("Confirm the move to"), "{state}");
    let route = format!("POST /api/folders/{}/questions", text(&folder["id"]));
    assert_eq!(app.try_call(&route, json!({"id": "other", "allow": allow})).status, 404);
    app.call(&route, json!({"id": question["id"], "allow": allow}));
    question.clone()
}

/// Returns the ids of the shares `Own`, with `pay.txt`, and `Team`, with a colleague.
fn shares(setup: &Setup) -> [String; 2] {
    let email = format!("colleague-of-{}", text(&setup.client.json(&["status"])["user"]["email"]));
    Client::new(&setup.server, &email).run(&["status"]);
    let ids = ["Own", "Team"].map(|name| setup.share(name));
    setup.client.run(&["share", "add", "Team", &email]);
    for place in ["Own:/pay.txt", "Own:/other.txt", "Team:/other.txt"] {
        setup.put(place, "text");
    }
    ids
}

fn drag(setup: &Setup) {
    fs::rename(setup.client.path("Own/pay.txt"), setup.client.path("Team/pay.txt")).expect("moved");
}

#[test]
fn the_app_asks_once_for_each_drag() {
    let setup = Setup::shared();
    let [own, team] = shares(&setup);
    let id = |place| setup.client.json(&["stat", place])["id"].clone();
    let before = id("Own:/pay.txt");
    let app = Desktop::start(setup.client.home());
    app.add_folder("Own", &own);
    app.add_folder("Team", &team);
    for allow in [false, true] {
        setup.wait_for_local("Own/pay.txt", "text");
        app.wait_for("/status", "up_to_date");
        drag(&setup);
        app.wait_for("/status", "needs_attention");
        setup.write(&format!("Team/{allow}.txt"), "new");
        setup.wait_for_remote(&format!("Team:/{allow}.txt"), "new");
        assert_eq!(id("Own:/pay.txt"), before);
        assert_eq!(answer(&app, allow)["change"]["gaining"]["user_count"], 1);
    }
    setup.wait_for_remote("Team:/pay.txt", "text");
    assert_eq!(id("Team:/pay.txt"), before);
    app.wait_for("/status", "up_to_date");
    app.stop();
}

#[test]
fn the_command_line_holds_undoes_and_by_default_allows() {
    let setup = Setup::shared();
    shares(&setup);
    let client = &setup.client;
    for name in ["Own", "Team"] {
        fs::create_dir(client.path(name)).expect("created");
        client.run(&["sync", name, name, "--once"]);
    }
    drag(&setup);
    let held = client.try_run(&["sync", "Team", "Team", "--once", "--moves", "ask"]);
    assert_eq!(held.code, Some(1), "{}", held.errors);
    for part in ["would gain access", "--once --moves undo"] {
        assert!(held.errors.contains(part), "{}", held.errors);
    }
    let status = client.json(&["status", "Team"]);
    assert!(text(&status["folders"][0]["held_moves"][0]).ends_with("pay.txt"), "{status}");
    client.run(&["sync", "Team", "Team", "--once", "--moves", "undo"]);
    drag(&setup);
    client.run(&["sync", "Team", "Team", "--once"]);
    client.run(&["stat", "Team:/pay.txt"]);
}
