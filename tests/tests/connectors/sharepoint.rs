//! A SharePoint connector from end to end. The source's own tests cover each fault of Graph.

use serde_json::{Value, json};
use tests_remote::{Fault, Graph, Resync};

use super::{ADMIN, Admin, assert_error, assert_run, checksum, node, text};

const ROUTES: &str = "/sharepoint-connectors";

#[test]
fn a_library_is_synchronized_with_versions_and_permissions() {
    let (home, graph) = (tempfile::tempdir().unwrap(), Graph::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    let ann = admin.add_user("ann");
    for content in ["one", "two", "three"] {
        graph.write("plans/a.txt", content.as_bytes());
    }
    graph.write("secret.txt", b"secret");
    graph.grant("plans", &[("ann@example.org", "read")]);
    let settings = json!({ "sync_versions": true, "sync_permissions": true });
    let connector = admin.connect(ROUTES, graph.connector(), settings);
    for refused in [
        json!({ "auth_type": "user_auth" }),
        json!({ "sync_metadata": true }),
        json!({ "login_url": format!("{}/other", graph.url()) }),
    ] {
        admin.call(422, "PATCH", &connector.path, refused);
    }
    assert_eq!(admin.get(&format!("{ROUTES}/sites?search=fin"))["sites"][0]["id"], Graph::SITE_ID);
    let drives = admin.get(&format!("{ROUTES}/sites/{}/drives", Graph::SITE_ID));
    assert!(drives.to_string().contains(Graph::DRIVE_ID), "{drives}");

    graph.inject(Fault::Throttle { requests: 1, seconds: 1 });
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 2)]);
    let file = admin.route(&connector, "plans/a.txt");
    assert_eq!(admin.versions(&file), ["three", "two", "one"].map(|t| checksum(t.as_bytes())));
    for (path, can_read) in [("plans/a.txt", true), ("secret.txt", false)] {
        let id = text(&admin.items(&connector)[path]["id"]).to_owned();
        let query = format!("resource_type=file&resource_id={id}&principal_id={ann}");
        let rights = admin.get(&format!("/permissions/effective?{query}"));
        assert!(rights["can_read"] == can_read && rights["can_write"] == false, "{path}: {rights}");
    }

    // SharePoint rewrites the document, which must not come back as a change.
    admin.write(&connector, "report.docx", "report");
    graph.rename("plans", "archive");
    assert_run(&admin.sync(&connector), "succeeded", &[("pushed", 1), ("moved", 1)]);
    assert_eq!(admin.route(&connector, "archive/a.txt"), file);
    assert!(graph.read("report.docx").unwrap().starts_with(b"report"));
    graph.inject(Fault::Resync(Resync::ApplyDifferences));
    assert_run(&admin.sync(&connector), "succeeded", &[]);

    graph.delete("secret.txt");
    admin.call(204, "DELETE", &admin.route(&connector, "report.docx"), Value::Null);
    assert_run(&admin.sync(&connector), "succeeded", &[("deleted", 2)]);
    assert_eq!(graph.files().into_keys().collect::<Vec<_>>(), ["archive/a.txt"]);
    assert!(!server.log().contains(Graph::SECRET));
}

#[test]
fn a_rollback_is_remembered_until_a_run_has_handled_it() {
    let (home, graph) = (tempfile::tempdir().unwrap(), Graph::start());
    let server = node(home.path());
    let mut admin = Admin::new(&server);
    graph.write("kept.txt", b"kept");
    graph.write("lost.txt", b"lost");
    graph.grant("", &[("staff", "read")]);
    let connector = admin.connect(ROUTES, graph.connector(), json!({ "target_path": "Library" }));
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 2)]);
    let make_private = |admin: &Admin| {
        graph.grant("lost.txt", &[("ann", "read")]);
        assert_run(&admin.sync(&connector), "succeeded", &[]);
    };
    let assert_kept_back = |run: &Value| {
        assert_error(run, "lost.txt", "kept back");
        assert!(run["deleted"] == 0 && run["pushed"] == 0, "{run:#}");
    };
    let assert_returns = |admin: &Admin| {
        assert_kept_back(&admin.sync(&connector));
        let run = admin.run(&connector, "deletions", json!({ "decision": "reject" }));
        assert_run(&run, "succeeded", &[("pushed", 1)]);
    };
    let roll_back = || {
        graph.delete("lost.txt");
        graph.inject(Fault::Resync(Resync::UploadDifferences));
    };

    // The run that receives the signal fails after its scan, and then the node is killed.
    make_private(&admin);
    roll_back();
    let folder = admin.route(&connector, "Library");
    admin.call(204, "DELETE", &folder, Value::Null);
    assert_run(&admin.sync(&connector), "failed", &[]);
    let restore = format!("{}/restore", folder.replace("/folders/", "/trash/folder/"));
    admin.call(200, "POST", &restore, Value::Null);
    let server = server.kill().ready();
    admin.token = server.token(ADMIN);
    admin.turn_to(&server);
    assert_returns(&admin);

    // A dry run receives the signal.
    make_private(&admin);
    roll_back();
    assert_kept_back(&admin.run(&connector, "dry-run", Value::Null));
    assert_returns(&admin);

    // Afterwards, a missing file is a deletion again.
    graph.delete("lost.txt");
    assert_run(&admin.sync(&connector), "succeeded", &[("deleted", 1)]);
}

#[test]
fn a_rollback_while_the_node_is_down_deletes_nothing() {
    let (home, graph) = (tempfile::tempdir().unwrap(), Graph::start());
    let mut server = node(home.path());
    let mut admin = Admin::new(&server);
    for name in ["kept.txt", "deleted.txt", "lost.txt"] {
        graph.write(name, name.as_bytes());
    }
    let connector = admin.connect(ROUTES, graph.connector(), json!({}));
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 3)]);
    for (name, count) in [("deleted.txt", "deleted"), ("lost.txt", "pushed")] {
        let start = server.kill();
        graph.delete(name);
        if name == "lost.txt" {
            graph.report_rollback();
        }
        server = start.ready();
        admin.token = server.token(ADMIN);
        admin.turn_to(&server);
        assert_run(&admin.sync(&connector), "succeeded", &[(count, 1)]);
    }
    assert_eq!(Vec::from_iter(graph.files().into_keys()), ["kept.txt", "lost.txt"]);
}
