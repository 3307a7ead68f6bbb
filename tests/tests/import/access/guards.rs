//! What a later pass hides while it runs.

use std::sync::{Arc, Mutex};

use serde_json::json;

use super::people::{file, user};
use super::{Site, relay};

#[test]
fn a_restricted_file_in_a_new_folder_hides_nothing_that_was_there() {
    let mut site = Site::start(Vec::new());
    let mut records = vec![
        json!({"type": "user", "id": "bob", "name": "bob", "email": "bob@example.org"}),
        json!({"type": "share", "id": "t", "kind": "team", "name": "Team"}),
        file("menu", "t"),
        json!({"type": "grant", "item": "t", "user": "bob", "permissions": ["read"]}),
    ];
    site.import_cleanly("old", &records, &[]);

    records.extend([
        json!({"type": "folder", "id": "new", "parent": "t", "name": "new"}),
        file("pay", "new"),
        json!({"type": "rule", "item": "pay", "user": "bob", "deny": ["read"]}),
    ]);
    let seen = Arc::new(Mutex::new(Vec::new()));
    let (admin, log) = (site.admin.clone(), Arc::clone(&seen));
    let watch = move || {
        let items = admin.items("Team");
        let reads = |name| items.get(name).is_some_and(|it| admin.access(it).contains_key("bob"));
        log.lock().unwrap().push(["menu", "pay"].map(reads));
        true
    };
    site.client.turn_to_any(&[&relay(&site.server, watch.clone())]);
    site.import_cleanly("old", &records, &[]);
    watch();
    let mut seen = seen.lock().unwrap().clone();
    seen.dedup();
    assert_eq!(seen, [[true, false]]);
}

#[test]
fn a_denial_for_an_unknown_group_closes_its_item_and_a_guest_stays_a_guest() {
    let access = |item| json!({"type": "access", "item": item, "users": {"bob": ["read"]}});
    for (name, answers) in [("Plain", Vec::new()), ("Stated", vec![access("t"), access("pay")])] {
        let site = Site::start(Vec::new());
        let mut records = vec![
            user("bob", &json!({})),
            user("gus", &json!({"is_guest": true})),
            json!({"type": "group", "id": "g", "name": "CORP\\Sales", "use_existing": true}),
            json!({"type": "share", "id": "t", "kind": "team", "name": name}),
            json!({"type": "folder", "id": "closed", "parent": "t", "name": "closed"}),
            file("menu", "t"),
            file("pay", "closed"),
            json!({"type": "grant", "item": "t", "user": "bob", "permissions": ["read"]}),
            json!({"type": "rule", "item": "closed", "group": "absent", "deny": ["read"]}),
            json!({"type": "rule", "item": "menu", "group": "absent", "allow": ["read"]}),
        ];
        records.extend(answers);
        site.import_cleanly("old", &records, &[]);
        let items = site.admin.items(name);
        let reads = |item: &str| site.admin.access(&items[item]).contains_key("bob");
        assert_eq!(["menu", "closed", "pay"].map(reads), [true, false, false], "{name}");
        let users = site.admin.list("/admin/users", "users");
        assert!(users.iter().any(|it| it["name"] == "gus" && it["is_guest"] == true));
        for words in ["denied to all but the owner", "the new one has no members"] {
            assert!(site.report().contains(words), "{words}: {}", site.report());
        }
    }
}
