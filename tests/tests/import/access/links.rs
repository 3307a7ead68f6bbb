//! Links that would show less than at the source, and what the report says about them.

use serde_json::{Value, json};
use tests::Client;

use super::people::file;
use super::{Site, text};

const ALL: [&str; 6] = ["read", "write", "create", "delete", "share", "manage"];
const TOKEN: &str = "OldFolderToken1";

fn user(id: &str) -> Value {
    json!({"type": "user", "id": id, "name": id, "email": format!("{id}@example.org")})
}

fn folder(id: &str, parent: &str) -> Value {
    json!({"type": "folder", "id": id, "name": id, "parent": parent})
}

fn share(id: &str, owner: &str) -> Value {
    json!({"type": "share", "id": id, "kind": "personal", "name": id, "owner": owner})
}

fn link(item: &str, creator: &str) -> Value {
    json!({
        "type": "link", "id": "7", "item": item, "creator": creator, "token": TOKEN,
        "kind": "download",
    })
}

/// Ann has a link to `Site`, and shares `Site/Docs` with a group. Cara has left that share.
fn site_with_docs() -> Vec<Value> {
    vec![
        user("ann"),
        user("bob"),
        user("cara"),
        json!({"type": "group", "id": "staff", "name": "Staff", "members": ["bob", "cara"]}),
        json!({"type": "share", "id": "Web", "kind": "team", "name": "Web", "owner": "ann"}),
        folder("Site", "Web"),
        folder("Docs", "Site"),
        file("guide.txt", "Docs"),
        json!({"type": "grant", "item": "Docs", "group": "staff", "permissions": ["read"]}),
        json!({"type": "access", "item": "Web", "users": {"ann": ALL}}),
        json!({"type": "access", "item": "Docs", "users": {"ann": ALL, "bob": ["read"]}}),
        link("Site", "ann"),
    ]
}

impl Site {
    /// Returns whether the ZIP file of a link has a file of this name.
    fn link_shows(&self, token: &str, name: &str) -> bool {
        let url = format!("{}/s/{token}/download", self.server.url);
        let _ = rustls::crypto::ring::default_provider().install_default();
        let body = async { reqwest::get(url).await.expect("a response").bytes().await };
        String::from_utf8_lossy(&self.admin.runtime.block_on(body).expect("a body")).contains(name)
    }

    fn lost(&self) -> Vec<String> {
        let report = self.report();
        report.lines().filter(|line| line.starts_with("access_lost")).map(str::to_owned).collect()
    }
}

#[test]
fn a_member_who_left_a_group_share_does_not_hide_it_from_a_link() {
    let (site, mut records) = (Site::start(Vec::new()), site_with_docs());
    let link = records.pop().expect("the link");
    site.import_cleanly("old", &records, &[]);
    records.push(link);
    site.import_cleanly("old", &records, &[]);
    assert!(site.link_shows(TOKEN, "guide.txt"));
    let access = site.admin.access(&site.admin.items("Web")["Docs"]);
    assert_eq!((access.get("bob"), access.get("cara")), (Some(&vec!["read".to_owned()]), None));
    assert!(site.lost().is_empty(), "{}", site.report());
    assert!(site.report().contains("The grant to staff becomes one for each member"));
}

#[test]
fn the_report_names_what_a_link_leaves_out() {
    let (site, mut records) = (Site::start(Vec::new()), site_with_docs());
    records.splice(8..8, [file("pay.txt", "Docs"), file("own.txt", "Site")]);
    for item in ["pay.txt", "own.txt"] {
        records.push(json!({"type": "rule", "item": item, "user": "bob", "deny": ALL}));
        records.push(json!({"type": "access", "item": item, "users": {"ann": ALL}}));
    }
    for options in [&["--dry-run"][..], &[], &[]] {
        site.import_cleanly("old", &records, options);
        let [own, pay] = &site.lost()[..] else { panic!("{}", site.report()) };
        assert!(own.starts_with("access_lost,Web/Site/own.txt,ann,"), "{own}");
        assert!(pay.starts_with("access_lost,Web/Site/Docs/pay.txt,ann,"), "{pay}");
        assert!(pay.contains("link 7 to Web/Site leaves out"), "{pay}");
        assert!(!site.report().contains(TOKEN));
    }
    let shown = ["guide.txt", "pay.txt", "own.txt"].map(|name| site.link_shows(TOKEN, name));
    assert_eq!(shown, [true, false, false]);

    let ann = Client::new(&site.server, "ann@example.org");
    ann.run(&["link", "create", "Web:/Site/Docs/pay.txt"]);
    ann.run(&["acl", "remove", "Web:/Site/own.txt", "bob@example.org", "--deny"]);
    site.import_cleanly("old", &records, &[]);
    assert!(site.link_shows(TOKEN, "own.txt"));
    assert_eq!(site.lost().len(), 1, "{}", site.report());
}

#[test]
fn a_link_that_stops_with_its_creator_is_reported_and_can_be_handed_over() {
    let site = Site::start(Vec::new());
    let work = |home: &str, creator: &str| {
        vec![folder("Work", home), file("plan.txt", "Work"), link("Work", creator)]
    };
    let ann = vec![user("ann"), share("Ann", "ann")];
    let fred = vec![user("fred"), share("Fred", "fred")];
    site.import_cleanly("old", &[ann.clone(), fred, work("Fred", "fred")].concat(), &[]);
    assert!(site.link_shows(TOKEN, "plan.txt") && site.lost().is_empty());

    for _ in 0..2 {
        site.import_cleanly("old", &[ann.clone(), work("Ann", "fred")].concat(), &[]);
        let [line] = &site.lost()[..] else { panic!("{}", site.report()) };
        assert!(line.contains("link 7 to Ann/Work does not work"), "{line}");
        assert!(line.contains("scaidrive offboard"), "{line}");
    }
    site.client.run(&["offboard", "fred@example.org", "--to", "ann@example.org", "--yes"]);
    let ann = tests::sign_in(&site.server, "ann@example.org");
    let ann = super::Admin { api: ann, ..site.admin.clone() };
    let id = text(&ann.list("/external/links", "links")[0]["id"]);
    ann.send("PATCH", &format!("/external/links/{id}"), Some(json!({"disabled": false})));
    assert!(site.link_shows(TOKEN, "plan.txt"));
}

#[test]
fn a_disabled_users_link_is_left_behind_until_they_are_enabled() {
    let (site, mut records) = (Site::start(Vec::new()), site_with_docs());
    records[0]["is_disabled"] = true.into();
    site.import_cleanly("old", &records, &[]);
    assert!(site.report().contains("its creator ann is disabled"), "{}", site.report());
    records[0]["is_disabled"] = false.into();
    site.import_cleanly("old", &records, &[]);
    assert!(site.link_shows(TOKEN, "guide.txt"));
}

#[test]
fn a_later_restriction_disables_the_links_that_users_have_created_inside_it() {
    let (site, mut records) = (Site::start(Vec::new()), site_with_docs());
    records.pop();
    records.push(link("guide.txt", "ann"));
    site.import_cleanly("old", &records, &[]);
    let ann = Client::new(&site.server, "ann@example.org");
    let create = |path: &str| ann.json(&["link", "create", &format!("Web:/{path}")]);
    let links = ["Site", "Site/Docs", "Site/Docs/guide.txt"].map(create);
    let path = |link: &Value| format!("/external/links/{}", text(&link["id"]));
    let statuses = || links.each_ref().map(|link| text(&site.admin.get(&path(link))["status"]));
    site.import_cleanly("old", &records, &[]);
    assert_eq!(statuses(), ["active"; 3]);

    records.retain(|it| it["type"] != "access" || it["item"] != "Docs");
    records.push(json!({"type": "rule", "item": "Docs", "user": "bob", "deny": ALL}));
    records.push(json!({"type": "access", "item": "Docs", "users": {"ann": ALL}}));
    site.import_cleanly("old", &records, &[]);
    assert_eq!(statuses(), ["active", "disabled", "disabled"]);
    assert_eq!(site.lost().len(), 2, "{}", site.report());
    let imported = site.admin.get("/external/links?status=active")["links"].take();
    assert_eq!(imported.as_array().expect("a list").len(), 2, "{imported}");

    ann.run(&["link", "enable", &text(&links[1]["id"])]);
    site.import_cleanly("old", &records, &[]);
    assert_eq!(statuses(), ["active", "active", "disabled"]);
}
