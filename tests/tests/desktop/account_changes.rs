//! The app outlives its server and its sign-in.

use serde_json::Value::Null;
use tests::{free_port, wait};

use crate::desktop::harness::{Desktop, Setup, text};

#[test]
fn sync_continues_after_a_server_restart() {
    let setup = Setup::listening_on(&format!("127.0.0.1:{}", free_port("127.0.0.1")));
    let app = Desktop::start(setup.client.home());
    app.add_folder("team", &setup.share("Team"));
    setup.write("team/not:portable", "skipped");
    app.wait_for("/folders/0/needs_attention", true);
    let is_shown = || setup.client.run(&["status"]).output.ends_with("needs attention\n");
    wait("the command line shows the skipped file", is_shown);
    let start = std::sync::Arc::into_inner(setup.server).expect("not shared").kill();
    std::fs::write(setup.client.path("team/a.txt"), "offline").unwrap();
    let state = app.wait_for("/status", "offline");
    assert!(state["alerts"][1].is_null() && !state.to_string().contains("os error"), "{state}");
    std::fs::remove_file(setup.client.path("team/not:portable")).unwrap();
    let _server = start.ready();
    app.wait_for("/status", "up_to_date");
    wait("it is uploaded", || setup.client.try_run(&["cat", "Team:/a.txt"]).output == "offline");
    app.stop();
}

#[test]
fn a_revoked_sign_in_waits_for_the_same_user_to_sign_in_again() {
    let setup = Setup::new();
    let (client, url) = (&setup.client, &setup.server.url);
    let password = text(&client.json(&["app-password", "create", "laptop"])["secret"]);
    client.run(&["login", url, "--token", &password]);
    let app = Desktop::start(client.home());
    app.add_folder("team", &setup.share("Team"));
    app.wait_for("/folders/0/status", "up_to_date");
    client.run(&["app-password", "revoke", "laptop"]);
    setup.write("team/a.txt", "waiting");
    let state = app.wait_for("/account/expired", true);
    assert_eq!([&state["status"], &state["alerts"][0]["key"]], ["needs_attention", "sign-in"]);

    let other = setup.server.token("bob@example.com");
    client.run(&["share", "add", "Team", "bob@example.com"]);
    client.run(&["login", url, "--token", &other]);
    let state = app.wait_for("/account/user", "bob@example.com");
    assert!(state["folders"][0]["error"].to_string().contains("another account"), "{state}");
    assert_eq!(client.try_run(&["cat", "Team:/a.txt"]).code, Some(4));

    client.run(&["login", url]);
    app.wait_for("/status", "up_to_date");
    setup.wait_for_remote("Team:/a.txt", "waiting");
    app.call("POST /api/sign-out", Null);
    assert_eq!(app.state()["folders"][0]["status"], "signed_out");
    assert_eq!(app.state()["last_server"], *url);
    assert_eq!(client.json(&["status"])["folders"][0]["running"], false);
    app.stop();
}
