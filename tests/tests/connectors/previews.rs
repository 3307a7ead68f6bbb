//! Dry runs, the connector commands, and the warnings before a deletion reaches a source.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};
use tests::{Client, Ran, Server, binary};
use tests_remote::{Graph, Samba};

use super::{ADMIN, Admin, Connector, SMB, list, local_tree, node, put, text};

const SHAREPOINT: &str = "/sharepoint-connectors";

/// Returns the entries of a run's list, which must be complete.
#[track_caller]
fn entries<'a>(details: &'a Value, kind: &str) -> Vec<&'a str> {
    let found = list(&details["lists"]).iter().find(|list| list["type"] == kind);
    let found = found.unwrap_or_else(|| panic!("no {kind} in {details:#}"));
    assert_eq!(found["total"], list(&found["entries"]).len());
    list(&found["entries"]).iter().map(text).collect()
}

#[track_caller]
fn assert_fails(ran: &Ran, code: i32, cause: &str) {
    assert!(ran.code == Some(code) && ran.errors.contains(cause), "{ran:?}");
}

#[test]
fn a_dry_run_lists_deletions_copies_and_skipped_paths() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let (server, root) = (node(home.path()), samba.path());
    let admin = Admin::new(&server);
    for path in ["a.txt", "y/1.txt", "y/2.txt", "z.txt", ".git/x", "h.txt", "s.txt", "old/x", "b"] {
        put(&root, path, path);
    }
    samba.user(Samba::ADMIN).set_attributes("h.txt", 2).unwrap();
    samba.user(Samba::ADMIN).set_attributes("s.txt", 4).unwrap();
    let settings = json!({
        "name": "Files", "include_patterns": { "extensions": ["txt"] },
        "exclude_patterns": { "patterns": ["old"] },
    });
    let connector = admin.connect(SMB, samba.connector(), settings);
    admin.write(&connector, ".ours/a.txt", "ours");
    let real = admin.sync(&connector);

    admin.call(204, "DELETE", &admin.route(&connector, "z.txt"), Value::Null);
    admin.write(&connector, "ours.txt", "ours");
    (0..210).for_each(|number| put(&root, &format!("new/{number}.txt"), "new"));
    fs::remove_dir_all(root.join("y")).unwrap();
    let before = (admin.tree(&connector), local_tree(&root));
    let dry = admin.run(&connector, "dry-run", Value::Null);
    assert_eq!(dry["planned"][0], json!({ "path": "z.txt", "action": "delete_at_source" }));
    let details = |run: &Value| admin.get(&format!("{}/runs/{}", connector.path, text(&run["id"])));
    let (real, dry) = (details(&real), details(&dry));
    assert_eq!(entries(&dry, "delete_at_source"), ["z.txt"]);
    assert_eq!(entries(&dry, "delete_in_share"), ["y/1.txt", "y/2.txt"]);
    assert_eq!((entries(&dry, "pull").len(), entries(&dry, "push")), (210, vec!["ours.txt"]));
    assert_eq!(list(&real["lists"]).len(), 4);
    for run in [&real, &dry] {
        assert_eq!(run["skipped"], 6);
        assert_eq!(entries(run, "skip_hidden"), [".git", "h.txt", ".ours"]);
        let others = ["skip_system", "skip_file_type", "skip_pattern"];
        assert_eq!(others.map(|kind| entries(run, kind)), [["s.txt"], ["b"], ["old"]]);
    }
    let ran = Client::new(&server, ADMIN).run(&["connector", "dry-run", "files"]);
    assert!(ran.output.starts_with("delete_at_source\tz.txt\n"), "{ran:?}");
    assert!(ran.errors.contains("210 pulled") && ran.errors.contains("6 skipped"), "{ran:?}");
    assert_eq!((admin.tree(&connector), local_tree(&root)), before);
    admin.call(404, "GET", &format!("{}/runs/none", connector.path), Value::Null);
}

#[test]
fn the_command_line_reviews_and_decides_held_deletions() {
    let (home, graph) = (tempfile::tempdir().unwrap(), Graph::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    let client = Client::new(&server, ADMIN);
    let files = ["plans/a.txt", "plans/b.txt"];
    files.iter().for_each(|path| graph.write(path, b"plan"));
    graph.grant("plans", &[("unknown@example.org", "read")]);
    let settings = json!({ "name": "Library", "sync_permissions": true });
    let connector = admin.connect(SHAREPOINT, graph.connector(), settings);
    let run = |command: &str| client.json(&["connector", command, "Library"]);
    assert!(entries(&run("dry-run"), "unmapped").contains(&"unknown@example.org"));
    admin.change(&connector, json!({ "sync_permissions": false }));
    assert_eq!(run("sync")["run"]["pulled"], 2);

    let sync = || client.try_run(&["connector", "sync", "Library"]);
    graph.delete("plans");
    assert_eq!(entries(&run("dry-run"), "held_in_share"), files);
    assert_fails(&sync(), 1, "--run job_");
    assert_eq!(run("reject-deletions")["run"]["pushed"], 2);

    admin.call(204, "DELETE", &admin.route(&connector, "plans"), Value::Null);
    assert_eq!(entries(&run("dry-run"), "held_at_source"), files);
    assert!(sync().output.starts_with("held_at_source\tplans/a.txt\n"));
    let confirm = |n| client.try_run(&["connector", "confirm-deletions", "Library", "--files", n]);
    assert_eq!((confirm("1").code, graph.files().len()), (Some(1), 2));
    assert_eq!((confirm("2").code, graph.files().len()), (Some(0), 0));
    let runs = client.run(&["connector", "runs", "Library"]).output;
    let newest = runs.split('\t').next().unwrap();
    assert_eq!(client.json(&["connector", "runs", "Library", newest])["run"]["deleted"], 2);

    assert_eq!(run("pause")["status"], "paused");
    assert_eq!(run("resume")["status"], "idle");
    admin.change(&connector, json!({ "azure_client_secret": "expired" }));
    assert_fails(&sync(), 1, "Invalid client secret");
    assert!(client.run(&["connector", "list"]).output.contains("Invalid client secret"));
    assert_fails(&client.try_run(&["connector", "sync", "Libary"]), 4, "did you mean 'Library'");
    let user = Client::new(&server, "ann@example.org");
    assert_eq!(user.try_run(&["connector", "list"]).code, Some(3));
}

/// Runs the client on a pseudo-terminal, and types a line.
pub(crate) fn on_terminal(server: &Server, client: &Client, arguments: &str, typed: &str) -> Ran {
    fs::write(client.path("typed"), format!("{typed}\n")).expect("a writable folder");
    Ran::of(
        Command::new("script")
            .args(["-qec", &format!("\"$CLIENT\" {arguments}"), "/dev/null"])
            .env("CLIENT", binary("scaidrive"))
            .env("HOME", client.home())
            .envs([("SCAIDRIVE_URL", server.url.as_str()), ("SCAIDRIVE_TOKEN", client.token())])
            .stdin(fs::File::open(client.path("typed")).expect("the file")),
    )
}

#[test]
fn users_are_warned_before_a_deletion_reaches_the_source() {
    let (home, graph) = (tempfile::tempdir().unwrap(), Graph::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    let settings = json!({ "name": "Library", "target_path": "IN" });
    let connector = admin.connect(SHAREPOINT, graph.connector(), settings);
    for path in ["in/a", "in/b", "in/c", "in/d", "in/sub/e", "out/f"] {
        admin.write(&connector, path, path);
    }
    let ann = admin.add_user("ann");
    let member = json!({ "principal_type": "user", "principal_id": ann, "role": "admin" });
    admin.call(201, "POST", &format!("/shares/{}/members", connector.share), member);
    check_the_route(&server, &admin, &connector);

    let operator = Client::new(&server, ADMIN);
    for (options, warns) in [
        ("delete @in", true),
        ("delete --tenant", true),
        ("delete @out", false),
        ("archive @in", false),
    ] {
        let line = format!("retention add Old --dry-run --after-days 9 --action {options}");
        let line = line.replace('@', &format!("{}:/", connector.share));
        let ran = operator.run(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(ran.errors.contains("connector 'Library'"), warns, "{line}: {ran:?}");
    }

    let client = Client::new(&server, "ann@example.org");
    fs::create_dir(client.path("local")).unwrap();
    let expand = |line: &str| line.replace('@', &format!("{}:/", connector.share));
    for (line, typed, asks, is_kept) in [
        ("rm @in/c", "", true, true),
        ("mv @in/c @", "n", true, true),
        ("rm @in/c", "y", true, false),
        ("rm --yes @in/d", "", false, false),
    ] {
        let before = admin.tree(&connector);
        let ran = on_terminal(&server, &client, &expand(line), typed);
        let found = (ran.output.contains("[y/N]"), admin.tree(&connector) == before, ran.code);
        assert_eq!(found, (asks, is_kept, Some(is_kept.into())), "{line}: {ran:?}");
    }
    for (line, warns) in [
        ("sync --once local @", true),
        ("mv @in/a @in/sub", false),
        ("mv @in/b @out", true),
        ("mv @out/b @in", false),
        ("rm -r @in/sub", true),
        ("rm @out/f", false),
        ("rm -r @in", false),
    ] {
        let ran = client.run(&expand(line).split(' ').collect::<Vec<_>>());
        let is_warned = ran.errors.contains("in SharePoint (connector 'Library')");
        assert!(is_warned == warns && !ran.errors.contains("[y/N]"), "{line}: {ran:?}");
    }
}

fn check_the_route(server: &Server, admin: &Admin, connector: &Connector) {
    let items = admin.items(connector);
    let [inside, outside, other] = ["in/a", "out/f", "out"].map(|path| text(&items[path]["id"]));
    let route = |query: &str| format!("/connectors/affected-sources?resource_ids={query}");
    let (both, none) = (route(&format!("{inside},{outside}")), json!({ "sources": [] }));
    let source = json!({ "name": "Library", "type": "sharepoint", "resource_ids": [inside] });
    assert_eq!(admin.get(&both), json!({ "sources": [source] }));
    assert_eq!(admin.get(&route(&format!("{other}&contents=true"))), none);
    let outsider = tests::Api::new(&server.url, &server.token("bob@example.org"), tests::TIMEOUT);
    assert_eq!(admin.runtime.block_on(outsider.json(&both)), none);
    admin.change(connector, json!({ "sync_direction": "sharepoint_to_scaidrive" }));
    assert_eq!(admin.get(&both), none);
    admin.change(connector, json!({ "sync_direction": "scaidrive_to_sharepoint" }));
    let into_file = format!("{inside}&destination_id={outside}");
    for query in ["", "a.txt", &[inside; 101].join(","), &into_file] {
        admin.call(422, "GET", &route(query), Value::Null);
    }
}
