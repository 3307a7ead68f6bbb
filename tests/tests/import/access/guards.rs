//! What a later pass hides while it runs.

use std::sync::{Arc, Mutex};

use serde_json::json;

use super::people::file;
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
