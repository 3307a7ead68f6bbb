//! Wrong settings, failing servers and files that cannot be copied.

mod links;
mod lockout;

use std::fs;

use serde_json::{Value, json};
use tests::Server;
use tests_remote::{Ace, Samba};

use super::{Admin, SMB, assert_error, assert_run, local_tree, merged, node, put, text};

#[test]
fn bad_input_is_reported_and_deletes_nothing() {
    let (home, mut samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    invalid_settings(&admin, &samba);
    single_paths(&admin, &samba);
    limits(&admin, &samba, &server);
    emptied_sides(&admin, &samba, &server);
    failing_server(&admin, &mut samba, &server);
    assert!(!server.log().contains("panicked"), "{}", server.log());
}

#[test]
fn a_file_that_is_open_on_the_server_is_no_problem_of_the_cluster() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    put(&samba.path(), "open.docx", "first");
    let connector = admin.connect(SMB, samba.connector(), json!({}));
    admin.sync(&connector);
    let _open = samba.user(Samba::ADMIN).lock("open.docx").unwrap();
    admin.write(&connector, "open.docx", "second");
    assert_error(&admin.sync(&connector), "open.docx", "locked");
    let is_reported = || server.try_command(&["status"]).output.contains("cannot sync some files");
    assert_eq!(admin.metric(&server, "connectors{state=\"failing\"}"), 0);
    assert!(!is_reported());

    std::os::unix::fs::symlink(".", samba.path().join("loop")).unwrap();
    admin.sync(&connector);
    assert_eq!(admin.metric(&server, "connectors{state=\"failing\"}"), 1);
    tests::wait("another error is reported", is_reported);

    std::fs::remove_file(samba.path().join("loop")).unwrap();
    admin.sync(&connector);
    tests::wait("the problem ends while the file is still open", || !is_reported());
}

fn invalid_settings(admin: &Admin, samba: &Samba) {
    let connector = admin.connect(SMB, samba.connector(), json!({}));
    let valid =
        merged(samba.connector(), &json!({ "name": "B", "target_share_id": connector.share }));
    for (field, value) in [
        ("name", json!("")),
        ("target_share_id", json!("shr_01JD2Q7Y4M8T6V0B3N5K9XWCZA")),
        ("server_host", json!("files/share")),
        ("server_port", json!(0)),
        ("password", json!("")),
        ("base_path", json!("a/../b")),
        ("sync_direction", json!("sideways")),
        ("sync_interval_minutes", json!(1_000_000)),
        ("exclude_patterns", json!({ "patterns": ["[a"] })),
    ] {
        let change = json!({ field: value });
        for error in [
            admin.call(422, "POST", SMB, merged(valid.clone(), &change)),
            admin.call(422, "PATCH", &connector.path, change.clone()),
        ] {
            assert_eq!(error["detail"][0]["loc"][1], field, "{error}");
        }
    }
    // The egress policy allows only 127.0.0.1.
    let forbidden = std::net::TcpListener::bind("127.0.0.2:0").expect("a loopback address");
    let port = forbidden.local_addr().expect("an address").port();
    let change = json!({ "server_host": "127.0.0.2", "server_port": port });
    assert!(admin.call(422, "PATCH", &connector.path, change).to_string().contains("egress"));
    let error = admin.call(422, "PATCH", &connector.path, json!({ "server_host": "localhost" }));
    assert_eq!(error["detail"][0]["loc"][1], "password", "{error}");
    admin.call(404, "GET", &connector.path.replace("smb", "sharepoint"), Value::Null);
    let path = format!("{}/deletions", connector.path);
    admin.call(422, "POST", &path, json!({ "decision": "confirm" }));
}

fn single_paths(admin: &Admin, samba: &Samba) {
    let (root, user) = (samba.path().join("paths"), samba.user(Samba::ADMIN));
    for path in ["fine", "locked", "growing", "Case", "case"] {
        put(&root, path, path);
    }
    let connector = admin.connect(SMB, samba.connector(), json!({ "base_path": "paths" }));
    admin.write(&connector, "Thumbs.db", "reserved");
    let locked = user.lock("paths/locked").expect("a file");
    let growing = user.open_for_writing("paths/growing").expect("a file");
    growing.write_at(7, b" more").expect("an open file");
    let run = admin.sync(&connector);
    assert_eq!(run["status"], "partial", "{run:#}");
    assert_error(&run, "locked", "locked");
    assert_error(&run, "growing", "locked");
    assert_error(&run, "case", "case");
    assert_error(&run, "Thumbs.db", "reserved name");
    assert!(admin.tree(&connector).contains_key("fine"));
    growing.write_at(12, b" and more").expect("an open file");
    drop((locked, growing));
    fs::rename(root.join("case"), root.join("other")).expect("a file");
    admin.call(204, "DELETE", &admin.route(&connector, "Thumbs.db"), Value::Null);
    let run = admin.sync(&connector);
    assert_eq!(run["status"], "succeeded", "{run:#}");
    assert_eq!(admin.tree(&connector), local_tree(&root));
}

fn limits(admin: &Admin, samba: &Samba, server: &Server) {
    let root = samba.path().join("limits");
    put(&root, "small", "small");
    put(&root, "large", crate::random_bytes(600_000));
    let connector = admin.connect(SMB, samba.connector(), json!({ "base_path": "limits" }));
    let quota = format!("/quotas/shares/{}", connector.share);
    admin.call(200, "PUT", &quota, json!({ "limit_bytes": 1_000 }));
    let run = admin.sync(&connector);
    assert_run(&run, "partial", &[("pulled", 1)]);
    assert_error(&run, "large", "quota of the target share");
    admin.call(204, "DELETE", &quota, Value::Null);

    let budget = format!("/budgets/tenant/{}", text(&admin.get("/users/me")["tenant_id"]));
    let limit = json!({ "kind": "connector_bytes", "period": "month", "limit": 1_000 });
    let operator = Admin::with_role(server, "operator@example.org", "super_admin");
    operator.call(200, "PUT", &budget, limit);
    assert_error(&admin.sync(&connector), "large", "budget");
    operator.call(204, "DELETE", &budget, Value::Null);
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 1)]);
}

fn emptied_sides(admin: &Admin, samba: &Samba, server: &Server) {
    let root = samba.path().join("emptied");
    let names = ["a", "b", "c"];
    let empty = || names.iter().for_each(|name| fs::remove_file(root.join(name)).expect("a file"));
    names.iter().for_each(|name| put(&root, name, name));
    let connector = admin.connect(SMB, samba.connector(), json!({ "base_path": "emptied" }));
    admin.sync(&connector);
    let (full, first) = (local_tree(&root), admin.route(&connector, "a"));
    let decide = |body: Value| admin.run(&connector, "deletions", body);

    empty();
    let run = admin.sync(&connector);
    assert_run(&run, "partial", &[]);
    assert_error(&run, "a", "waits for confirmation");
    assert_eq!(admin.get(&connector.path)["held_deletions"], 3);
    assert_eq!(admin.metric(server, "connectors{state=\"held\"}"), 1);
    assert_run(&decide(json!({ "decision": "reject" })), "succeeded", &[("pushed", 3)]);
    assert_eq!(local_tree(&root), full);

    for name in names {
        admin.call(204, "DELETE", &admin.route(&connector, name), Value::Null);
    }
    assert_run(&admin.sync(&connector), "partial", &[]);
    assert_run(&decide(json!({ "decision": "reject" })), "succeeded", &[("moved", 3)]);

    let private = [Ace::allow("alice", Ace::MODIFY, 0)];
    samba.user(Samba::ADMIN).set_acl("emptied/a", true, &private).expect("a file");
    admin.sync(&connector);
    empty();
    assert_run(&admin.sync(&connector), "partial", &[]);
    assert_run(&decide(json!({ "decision": "confirm", "files": 2 })), "partial", &[]);
    assert_eq!(admin.tree(&connector), full);
    assert_run(&decide(json!({ "decision": "confirm" })), "succeeded", &[("deleted", 3)]);
    assert_eq!(admin.get(&connector.path)["status"], "idle");

    // P11: undoing deletions does not publish an item that is kept back.
    let others = ["d", "e", "f"];
    others.iter().for_each(|name| put(&root, name, name));
    admin.sync(&connector);
    others.iter().for_each(|name| fs::remove_file(root.join(name)).expect("a file"));
    assert_eq!(admin.sync(&connector)["held_deletions"], 3);
    admin.call(200, "PATCH", &first, json!({ "is_deleted": false }));
    let run = decide(json!({ "decision": "reject" }));
    assert_run(&run, "partial", &[("pushed", 3)]);
    assert_error(&run, "a", "kept back");
    assert_run(&decide(json!({ "decision": "reject" })), "succeeded", &[("pushed", 1)]);
}

fn failing_server(admin: &Admin, samba: &mut Samba, server: &Server) {
    let root = samba.path().join("failing");
    put(&root, "a", "a");
    let connector = admin.connect(SMB, samba.connector(), json!({ "base_path": "failing" }));
    admin.sync(&connector);
    let fails = |cause: &str| {
        let run = admin.sync(&connector);
        assert_run(&run, "failed", &[]);
        assert_error(&run, "", cause);
        let tested = admin.call(200, "POST", &format!("{}/test", connector.path), Value::Null);
        assert!(text(&tested["error_detail"]).contains(cause), "{tested}");
        assert_eq!(admin.get(&connector.path)["status"], "error");
        assert_eq!(admin.tree(&connector).len(), 1);
    };
    admin.change(&connector, json!({ "password": "wrong" }));
    fails("password");
    admin.change(&connector, json!({ "password": Samba::PASSWORD, "share_name": "renamed" }));
    fails("share");
    admin.change(&connector, json!({ "share_name": Samba::SHARE }));
    fs::rename(&root, root.with_file_name("away")).expect("a folder");
    fails("base");
    fs::rename(root.with_file_name("away"), &root).expect("a folder");
    samba.kill();
    fails("connect");
    assert_eq!(admin.get(&connector.path)["error_count"], 4);
    assert_eq!(admin.metric(server, "connectors{state=\"failing\"}"), 1);
    samba.restart();
    let run = admin.sync(&connector);
    assert_eq!((&run["status"], &run["conflicts"]), (&json!("succeeded"), &json!(0)), "{run:#}");
    assert_eq!(admin.tree(&connector), local_tree(&root));
    assert_eq!(admin.get(&connector.path)["error_count"], 0);
}
