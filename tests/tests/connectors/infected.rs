//! A connector's files are scanned, and it copies no infected file to its source.

use serde_json::{Value, json};
use tests::{Clamd, wait_until_scanned};
use tests_remote::Graph;

use super::{Admin, assert_error, list, node};

const ROUTES: &str = "/sharepoint-connectors";

#[test]
fn an_infected_file_crosses_a_connector_in_neither_direction() {
    let (home, graph, clamd) = (tempfile::tempdir().unwrap(), Graph::start(), Clamd::start());
    let server = node(home.path());
    clamd.enable(&server);
    let admin = Admin::new(&server);
    graph.write("theirs.txt", Clamd::marked("From the source.").as_bytes());
    graph.write("both.txt", b"good");
    let connector = admin.connect(ROUTES, graph.connector(), json!({}));
    assert_eq!(admin.sync(&connector)["pulled"], 2);
    wait_until_scanned(&server);
    let content = format!("{}/content", admin.route(&connector, "theirs.txt"));
    assert_eq!(admin.call(403, "GET", &content, Value::Null)["error"]["reason"], "infected");

    admin.write(&connector, "both.txt", &Clamd::marked("An edit."));
    admin.write(&connector, "new.txt", &Clamd::marked("A new file."));
    admin.write(&connector, "clean.txt", "clean");
    wait_until_scanned(&server);
    for pushed in [1, 0] {
        let run = admin.sync(&connector);
        assert_error(&run, "both.txt", "found malware");
        assert_error(&run, "new.txt", "found malware");
        assert!(run["pushed"] == pushed && run["deleted"] == 0, "{run:#}");
    }
    let names = Vec::from_iter(graph.files().into_keys());
    assert_eq!(names, ["both.txt", "clean.txt", "theirs.txt"]);
    assert_eq!(graph.read("both.txt").unwrap(), b"good");
    assert_eq!(admin.items(&connector).len(), 4);

    let release =
        format!("/admin/antivirus{}/versions/1/release", admin.route(&connector, "new.txt"));
    admin.call(204, "PUT", &release, Value::Null);
    let run = admin.sync(&connector);
    assert!(run["pushed"] == 1 && list(&run["errors"]).len() == 1, "{run:#}");
    assert!(graph.read("new.txt").is_some());
}

#[test]
fn an_infected_file_does_not_displace_the_sources_file_in_a_conflict() {
    let (home, graph, clamd) = (tempfile::tempdir().unwrap(), Graph::start(), Clamd::start());
    let server = node(home.path());
    clamd.enable(&server);
    let admin = Admin::new(&server);
    let export = json!({
        "sync_direction": "scaidrive_to_sharepoint", "conflict_resolution": "SERVER_WINS",
    });
    let connector = admin.connect(ROUTES, graph.connector(), export);
    graph.write("a.txt", b"theirs");
    admin.write(&connector, "a.txt", &Clamd::marked("Ours."));
    wait_until_scanned(&server);
    assert_error(&admin.sync(&connector), "a.txt", "found malware");
    assert_eq!(Vec::from_iter(graph.files()), [("a.txt".to_owned(), b"theirs".to_vec())]);
}
