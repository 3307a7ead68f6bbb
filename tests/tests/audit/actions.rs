//! A webhook or a filter that names no existing action gets a warning.

use reqwest::Method;
use serde_json::{Value, json};
use tests::Client;

use super::receiver::Receiver;
use super::{ADMIN, Admin, node, text};

/// Sends a request that must succeed, and returns its `Warning` header.
fn warning(admin: &Admin, method: Method, path: &str, body: &Value) -> Option<String> {
    let mut request = admin.request(method, path).bearer_auth(&admin.token);
    if !body.is_null() {
        request = request.header("content-type", "application/json").body(body.to_string());
    }
    let response = admin.runtime.block_on(async { request.send().await }).expect("a response");
    assert!(response.status().is_success(), "{response:?}");
    response.headers().get("warning").map(|value| value.to_str().expect("text").to_owned())
}

#[test]
fn only_an_action_that_does_not_exist_gets_a_warning() {
    let home = tempfile::tempdir().unwrap();
    let server = node(home.path()).ready();
    let (admin, cli) = (&Admin::new(&server), Client::new(&server, ADMIN));
    let receiver = Receiver::start("127.0.0.1");
    let events = ["file.uploaded", "file.created", "files.*"];
    let new = json!({"url": receiver.url, "secret": "a secret", "events": events});
    let expected = "299 - \"These events select no existing action: file.uploaded, files.*\"";
    assert_eq!(warning(admin, Method::POST, "/webhooks", &new).as_deref(), Some(expected));
    let listed = admin.get("/webhooks");
    assert_eq!(listed["webhooks"][0]["unknown_events"], json!(["file.uploaded", "files.*"]));
    assert!(cli.run(&["webhook", "list"]).errors.contains("no action matches files.*"));

    let path = format!("/webhooks/{}", text(&listed["webhooks"][0]["id"]));
    let change = |events: &[&str]| warning(admin, Method::PATCH, &path, &json!({"events": events}));
    assert!(change(&["file.create"]).is_some());
    assert_eq!(change(&["*", "file", "file.*", "user.sign*", "version.restored"]), None);

    std::fs::write(cli.path("key"), "a secret").unwrap();
    for (action, is_unknown) in [("file.uploaded", true), ("file.created", false), ("file", false)]
    {
        let add = ["webhook", "add", &receiver.url, "--secret-file", "key", "--events", action];
        assert_eq!(cli.run(&add).errors.contains("no action matches"), is_unknown, "{action}");
        let path = format!("/enterprise/audit/events?action={action}");
        assert_eq!(warning(admin, Method::GET, &path, &Value::Null).is_some(), is_unknown);
    }
}
