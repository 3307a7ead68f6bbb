//! What a connector keeps back is reported to its author, and released item by item (P11 and C8).

use serde_json::{Value, json};
use tests::smtp::Smtp;
use tests::{Client, Start, wait};
use tests_remote::{Fault, Graph};

use super::{
    ADMIN, ALLOW_LOOPBACK, Admin, Connector, assert_error, assert_run, list, node, route_of, text,
};

const ROUTES: &str = "/sharepoint-connectors";

/// Every file is open to the staff, except those in `private`.
fn library(files: &[&str], private: &[&str]) -> Graph {
    let graph = Graph::start();
    graph.grant("", &[("staff", "read")]);
    files.iter().for_each(|path| graph.write(path, path.as_bytes()));
    (0..12).for_each(|number| graph.write(&format!("stays/{number}"), b"stays"));
    private.iter().for_each(|path| graph.grant(path, &[("board", "read")]));
    graph
}

/// Deletes items in the share, and returns their routes once they are gone from the source.
fn delete(admin: &Admin, connector: &Connector, paths: &[&str]) -> Vec<String> {
    let routes = Vec::from_iter(paths.iter().map(|path| admin.route(connector, path)));
    routes.iter().for_each(|route| drop(admin.call(204, "DELETE", route, Value::Null)));
    assert_eq!(admin.sync(connector)["status"], "succeeded");
    routes
}

fn restore(user: &Admin, routes: &[String]) {
    for route in routes {
        user.call(200, "PATCH", route, json!({ "is_deleted": false }));
    }
}

fn kept_back(admin: &Admin, connector: &Connector) -> Vec<String> {
    let page = admin.get(&format!("{}/kept-back", connector.path));
    let describe = |item: &Value| format!("{} {}", text(&item["path"]), text(&item["reason"]));
    list(&page["items"]).iter().map(describe).collect()
}

/// Returns the reason and the items of each notice from a connector, newest first.
fn notices(user: &Admin) -> Vec<String> {
    let page = user.get("/users/me/notices");
    let own = list(&page["notices"]).iter().filter(|notice| notice.get("kept_back").is_some());
    let describe = |notice: &Value| {
        let mut words = vec![text(&notice["kept_back"]), text(&notice["resource_name"])];
        words.extend(list(&notice["changes"]).iter().map(|item| text(&item["name"])));
        words.join(" ")
    };
    own.map(describe).collect()
}

#[test]
fn the_author_is_notified_once_and_chosen_items_are_released() {
    let files = ["a.txt", "b.txt", "c.txt", "open.txt", "Board/plan.txt"];
    let graph = library(&files, &["a.txt", "b.txt", "c.txt", "Board"]);
    let home = tempfile::tempdir().unwrap();
    let smtp = Smtp::start();
    let mut environment = smtp.environment();
    environment.push((ALLOW_LOOPBACK.0.to_owned(), ALLOW_LOOPBACK.1.to_owned()));
    let server = Start { environment, ..Start::at(&home.path().join("data")) }.ready();
    let admin = Admin::new(&server);
    let ann = Admin::with_role(&server, "ann@example.org", "tenant_admin");
    let connector = admin.connect(ROUTES, graph.connector(), json!({}));
    let member = json!({ "principal_type": "user", "principal_id": ann.id, "role": "admin" });
    admin.call(201, "POST", &format!("/shares/{}/members", connector.share), member);
    admin.sync(&connector);
    let items = admin.items(&connector);
    let release = |status: u16, paths: &[&str]| {
        let ids = Vec::from_iter(paths.iter().map(|path| &items[*path]["id"]));
        let route = format!("{}/kept-back/release", connector.path);
        admin.call(status, "POST", &route, json!({ "ids": ids }));
    };

    let routes = delete(&admin, &connector, &["a.txt", "b.txt", "c.txt", "open.txt", "Board"]);
    restore(&ann, &routes);
    assert_run(&admin.run(&connector, "dry-run", Value::Null), "partial", &[("pushed", 1)]);
    assert!(notices(&ann).is_empty() && kept_back(&admin, &connector).is_empty());
    assert_run(&admin.sync(&connector), "partial", &[("pushed", 1)]);
    assert!(graph.read("open.txt").is_some());
    admin.write(&connector, "Board/new.txt", "new");
    assert_run(&admin.sync(&connector), "partial", &[]);
    assert_run(&admin.sync(&connector), "partial", &[]);
    assert_eq!(notices(&ann), ["private Board plan.txt a.txt b.txt c.txt"]);
    assert_eq!(notices(&admin), ["folder new.txt"]);
    wait("the author gets mail with the items and the remedy", || {
        smtp.messages().iter().any(|mail| {
            mail.to == "ann@example.org"
                && mail.subject.contains("was not copied")
                && ["c.txt", "Ask an administrator"].iter().all(|part| mail.body.contains(part))
        })
    });
    assert_eq!(kept_back(&admin, &connector)[..2], ["/Board private", "/Board/new.txt folder"]);

    // A request with an item that is not kept back releases nothing.
    release(422, &["b.txt", "open.txt"]);
    let cli = Client::new(&server, ADMIN);
    let id = connector.path.rsplit('/').next().unwrap();
    assert!(cli.run(&["connector", "kept-back", id]).output.contains("/Board/plan.txt"));
    assert!(cli.run(&["inbox"]).output.contains("connected server: \"new.txt\""));
    assert_eq!(cli.json(&["connector", "release", id, "a.txt"])["run"]["pushed"], 1);
    assert!(graph.read("a.txt").is_some() && graph.read("b.txt").is_none());
    assert_eq!(notices(&ann), ["private Board plan.txt b.txt c.txt"]);
    let events = admin.get("/enterprise/audit/events?action=connector.item_released").to_string();
    assert!(events.contains("/a.txt") && !events.contains("/b.txt"), "{events}");

    // A release does not follow its item to another folder, and outlasts the wait for a folder.
    release(204, &["b.txt", "Board/plan.txt"]);
    let route = format!("{}/move", route_of(&items["b.txt"]));
    admin.call(200, "POST", &route, json!({ "target_folder_id": items["stays"]["id"] }));
    assert_run(&admin.sync(&connector), "partial", &[]);
    release(204, &["Board"]);
    assert_run(&admin.sync(&connector), "partial", &[("pushed", 2)]);
    assert_eq!(kept_back(&admin, &connector), ["/c.txt private", "/stays/b.txt private"]);

    // A release is used only once.
    graph.grant("a.txt", &[("board", "read")]);
    admin.call(204, "DELETE", &routes[0], Value::Null);
    assert_run(&admin.sync(&connector), "partial", &[("deleted", 1)]);
    restore(&ann, &routes[..1]);
    assert_error(&admin.sync(&connector), "a.txt", "kept back");
    assert_eq!(notices(&ann)[0], "private a.txt");
}

#[test]
fn a_deletion_reads_the_permissions_that_sharepoint_has_not_reported() {
    let paths = ["open.txt", "late.txt", "Linked/open.txt", "Linked/own.txt"];
    let graph = library(&paths, &[]);
    let staff = json!({ "id": "1", "roles": ["read"], "grantedToV2": { "group": { "id": "g" } } });
    let link = json!({ "id": "2", "roles": ["read"], "link": { "scope": "organization" } });
    graph.set_permissions("Linked", vec![staff.clone(), link]);
    graph.set_permissions("Linked/own.txt", vec![staff]);
    let home = tempfile::tempdir().unwrap();
    let server = node(home.path());
    let admin = Admin::new(&server);
    let connector = admin.connect(ROUTES, graph.connector(), json!({}));
    admin.sync(&connector);
    graph.unreported(|| graph.grant("late.txt", &[("board", "read")]));
    restore(&admin, &delete(&admin, &connector, &paths));
    assert_run(&admin.sync(&connector), "partial", &[("pushed", 2)]);
    assert_eq!(kept_back(&admin, &connector), ["/Linked/own.txt private", "/late.txt private"]);
}

#[test]
fn no_item_counts_as_open_if_sharepoint_withholds_its_sharing() {
    let graph = library(&["open.txt"], &[]);
    graph.inject(Fault::NoSharedFacet);
    let home = tempfile::tempdir().unwrap();
    let server = node(home.path());
    let admin = Admin::new(&server);
    let connector = admin.connect(ROUTES, graph.connector(), json!({}));
    admin.sync(&connector);
    restore(&admin, &delete(&admin, &connector, &["open.txt"]));
    assert_error(&admin.sync(&connector), "open.txt", "kept back");
    assert!(!graph.requests().iter().any(|request| request.contains("/permissions")));
}

#[test]
fn an_item_with_imported_permissions_can_be_released_and_a_restricted_one_cannot() {
    let graph = library(&["secret.txt"], &["secret.txt"]);
    graph.grant("", &[("ann@example.org", "read"), (ADMIN, "owner")]);
    graph.grant("secret.txt", &[(ADMIN, "owner")]);
    let home = tempfile::tempdir().unwrap();
    let server = node(home.path());
    let admin = Admin::new(&server);
    admin.add_user("ann");
    let connector = admin.connect(ROUTES, graph.connector(), json!({ "sync_permissions": true }));
    admin.sync(&connector);
    restore(&admin, &delete(&admin, &connector, &["secret.txt"]));
    admin.write(&connector, "own.txt", "own");
    let items = admin.items(&connector);
    let place = format!("{}:/own.txt", connector.share);
    Client::new(&server, ADMIN).run(&["acl", "set", &place, "ann@example.org", "read", "--deny"]);
    assert_run(&admin.sync(&connector), "partial", &[]);
    assert_eq!(kept_back(&admin, &connector), ["/own.txt restricted", "/secret.txt more_readers"]);
    let route = format!("{}/kept-back/release", connector.path);
    for (status, id) in [(422, &json!("x")), (422, &items["own.txt"]["id"])] {
        admin.call(status, "POST", &route, json!({ "ids": [id] }));
    }
    admin.call(204, "POST", &route, json!({ "ids": [items["secret.txt"]["id"]] }));
    assert_run(&admin.sync(&connector), "partial", &[("pushed", 1)]);
    assert_eq!(kept_back(&admin, &connector), ["/own.txt restricted"]);
}

#[test]
fn a_conflict_copy_of_a_private_file_stays_out_of_sharepoint() {
    let files = ["open.txt", "private.txt"];
    let (home, graph) = (tempfile::tempdir().unwrap(), library(&files, &files[1..]));
    let server = node(home.path());
    let admin = Admin::new(&server);
    let connector = admin.connect(ROUTES, graph.connector(), json!({}));
    admin.sync(&connector);
    for path in files {
        admin.write(&connector, path, "ours");
        graph.write(path, b"theirs");
    }
    assert_eq!(admin.sync(&connector)["conflicts"], 2);
    let has_copy = |stem: &str| graph.files().keys().any(|path| path.starts_with(stem));
    assert_eq!(["open (", "private ("].map(has_copy), [true, false]);
    let kept = kept_back(&admin, &connector);
    assert!(kept.len() == 1 && kept[0].ends_with(".txt private"), "{kept:?}");
}

#[test]
fn a_private_file_stays_back_if_its_folder_loses_readers_while_it_is_deleted() {
    let files = ["Deal/open.txt", "Deal/here.txt", "Deal/there.txt"];
    let (home, graph) = (tempfile::tempdir().unwrap(), library(&files, &files[1..]));
    graph.grant("Deal", &[("staff", "read"), ("board", "read")]);
    let server = node(home.path());
    let admin = Admin::new(&server);
    let connector = admin.connect(ROUTES, graph.connector(), json!({}));
    admin.sync(&connector);
    let mut routes = vec![admin.route(&connector, files[2])];
    graph.delete(files[2]);
    routes.extend(delete(&admin, &connector, &files[..2]));
    graph.grant("Deal", &[("board", "read")]);
    restore(&admin, &routes);
    assert_run(&admin.sync(&connector), "partial", &[("pushed", 1)]);
    let mut kept = kept_back(&admin, &connector);
    kept.sort();
    assert_eq!(kept, ["/Deal/here.txt private", "/Deal/there.txt private"]);
}
