//! Who can read an item that is in another folder in ScaiDrive than at the source.

use serde_json::{Value, json};
use tests::Client;

use super::support::{ANN, Source, Target, tree_of};

fn grant_to_bob(item: &str) -> Value {
    json!({"type": "grant", "item": item, "user": "bob", "permissions": ["read"]})
}

fn bob_reads(target: &Target, item: &Value) -> bool {
    let id = item["id"].as_str().expect("an id");
    let report = target.get(&format!("/permissions/report/file/{id}"));
    report["entries"].as_array().expect("a list").iter().any(|entry| {
        entry["user"]["name"] == "bob"
            && entry["access"]["permissions"].to_string().contains("READ")
    })
}

/// Ann moves `A:/drafts/pay` into `A:/drafts/old`, and the source moves it to `B`.
fn move_on_both_sides(rest: Vec<Value>) -> (Target, Source, Value) {
    let (target, mut source) = (Target::start(), Source::new());
    source.folder("drafts", "A", "drafts");
    source.folder("old", "drafts", "old");
    source.file("pay", "drafts", "pay", "old");
    source.file("other", "old", "other", "old");
    source.rest = rest;
    target.pass(&source, 0);
    Client::new(&target.server, ANN).run(&["mv", "A:/drafts/pay", "A:/drafts/old/pay"]);
    source.place("pay", "B", "pay");
    let file = target.item("A", "/drafts/old/pay");
    (target, source, file)
}

#[test]
fn an_item_that_stays_behind_does_not_get_the_new_readers_of_its_folder() {
    let (target, mut source, file) = move_on_both_sides(Vec::new());
    source.rest = vec![grant_to_bob("drafts")];
    for code in [5, 0] {
        target.pass(&source, code);
        assert!(!bob_reads(&target, &file));
        assert!(bob_reads(&target, &target.item("A", "/drafts/old/other")));
    }

    Client::new(&target.server, ANN).run(&["mv", "A:/drafts/old/pay", "B:/pay"]);
    source.rest.push(grant_to_bob("B"));
    target.pass(&source, 0);
    assert!(bob_reads(&target, &file));
}

#[test]
fn a_reader_whom_only_the_source_has_shut_out_is_reported_as_gained_access() {
    let (target, source, file) = move_on_both_sides(vec![grant_to_bob("drafts")]);
    for _ in 0..2 {
        let summary = target.pass(&source, 1);
        let findings = summary["first_findings"].as_array().unwrap().iter();
        let gained = findings.filter(|finding| finding["kind"] == "access_gained");
        let gained: Value = gained.map(|it| json!([it["path"], it["user"]])).collect();
        assert_eq!(gained, json!([["B/pay", "bob@example.org"]]));
        assert!(bob_reads(&target, &file));
    }
}

#[test]
fn an_item_that_was_moved_out_gets_nothing_new_while_the_source_denies_one_of_its_readers() {
    let (target, mut source) = (Target::start(), Source::new());
    for (id, parent) in [("hr", "A"), ("open", "A"), ("cases", "hr")] {
        source.folder(id, parent, id);
    }
    source.file("pay", "hr", "pay", "old");
    source.file("menu", "open", "menu", "old");
    source.rest = vec![grant_to_bob("A")];
    target.pass(&source, 0);
    let ann = Client::new(&target.server, ANN);
    for (folder, name) in [("hr", "pay"), ("hr", "cases"), ("open", "menu")] {
        ann.run(&["mv", &format!("A:/{folder}/{name}"), &format!("A:/{name}")]);
    }

    source.rest.push(json!({"type": "rule", "item": "hr", "user": "bob", "deny": ["read"]}));
    source.edit("pay", "ann", "secret");
    source.file("case", "cases", "case", "secret");
    source.edit("menu", "ann", "new");
    let same = [("hr/", ""), ("open/", ""), ("cases/", ""), ("menu", "new")];
    for _ in 0..2 {
        let ran = target.import(&source, &[]);
        assert_eq!(target.tree("A"), tree_of(&[&same[..], &[("pay", "old")]].concat()));
        assert_eq!((ran.code, &ran.json()["findings"]["conflict"]), (Some(5), &json!(2)));
    }

    source.rest.pop();
    target.pass(&source, 0);
    let arrived = [("pay", "secret"), ("cases/case", "secret")];
    assert_eq!(target.tree("A"), tree_of(&[&same[..], &arrived].concat()));
}
