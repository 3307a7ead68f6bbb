//! Folders, files and versions: a first pass, and what later ones carry.

use std::fs;

use serde_json::{Value, json};
use tests::Client;

use super::support::{ANN, Source, Target, tree_of};

fn put(ann: &Client, place: &str, text: &str) {
    fs::write(ann.path("upload"), text).unwrap();
    ann.run(&["put", "upload", place]);
}

fn assert_idle(target: &Target, source: &Source) {
    let summary = target.pass(source, 0);
    for name in ["folders", "files", "versions", "moved", "deleted", "conflict_copies", "tagged"] {
        assert_eq!(summary["counts"][name].as_u64().unwrap_or(0), 0, "{summary}");
    }
    let transfer = &summary["transfer"];
    assert_eq!((&transfer["chunks_sent"], &transfer["bytes"]), (&json!(0), &json!(0)));
}

#[test]
fn files_arrive_with_names_times_versions_and_tags_and_a_second_pass_sends_nothing() {
    let (target, mut source) = (Target::start(), Source::new());
    let large = "0123456789".repeat(40_000);
    source.folder("d", "A", "CON");
    source.file("1", "d", "plan.txt", "first");
    source.edit("1", "bob", &large);
    source.edit("1", "ann", "third");
    source.file("2", "d", "Plan.txt", "");
    source.file("3", "d", "Plan (2).txt", "own");
    source.file("4", "B", "a:b.", "odd");
    source.record("1")["tags"] = json!(["draft"]);

    let dry = target.import(&source, &["--dry-run"]).json();
    assert!(!target.server.command(&["user", "list"]).contains(ANN));
    let summary = target.pass(&source, 0);
    for (name, count) in [("folders", 1), ("files", 4), ("versions", 2), ("bytes", 400_016)] {
        assert_eq!(
            (&dry["counts"][name], &summary["counts"][name]),
            (&json!(count), &json!(count))
        );
    }
    assert_eq!(
        (&dry["findings"]["renamed"], &summary["findings"]["renamed"]),
        (&json!(3), &json!(3))
    );
    let expected = [
        ("CON_/", ""),
        ("CON_/plan.txt", "third"),
        ("CON_/Plan (2).txt", "own"),
        ("CON_/Plan (3).txt", ""),
    ];
    assert_eq!(target.tree("A"), tree_of(&expected));
    assert_eq!(target.tree("B"), tree_of(&[("a_b_", "odd")]));

    let id = |email| Client::new(&target.server, email).json(&["whoami"])["id"].clone();
    let (ann, bob, plan) = (id(ANN), id("bob@example.org"), target.item("A", "/CON_/plan.txt"));
    assert_eq!(plan["client_modified_at"], source.record("1")["modified_at"]);
    assert_eq!(plan["attributes"]["tags"], json!(["draft"]));
    assert!(target.items("A").iter().all(|it| it["owner_id"] == ann && it["created_by"] == ann));
    let versions = target.get(&format!("/files/{}/versions", plan["id"].as_str().unwrap()));
    let describe = |it: &Value| json!([it["size"], it["created_by"], it["created_at"]]);
    let found: Value = versions["versions"].as_array().unwrap().iter().map(describe).collect();
    let time = |second| format!("2020-01-01T00:00:0{second}.000Z");
    assert_eq!(found, json!([[5, ann, time(3)], [400_000, bob, time(2)], [5, ann, time(1)]]));

    // The pass would fail if it read any content.
    fs::remove_dir_all(source.root()).and_then(|()| fs::create_dir(source.root())).unwrap();
    assert_idle(&target, &source);
}

#[test]
fn a_later_pass_carries_changes_swaps_moves_between_shares_and_deletions() {
    let (target, mut source) = (Target::start(), Source::new());
    for (id, parent) in [("outer", "A"), ("inner", "outer"), ("old", "A"), ("far", "A")] {
        source.folder(id, parent, id);
    }
    let files =
        [("x", "A"), ("y", "A"), ("z", "A"), ("saved", "old"), ("lost", "old"), ("f", "far")];
    for (id, parent) in files {
        source.file(id, parent, id, id);
    }
    source.file("touched", "B", "touched", "same");
    target.pass(&source, 0);
    let id = |share, path| target.item(share, path)["id"].clone();
    let before = [id("A", "/x"), id("A", "/outer"), id("A", "/old/saved"), id("A", "/far/f")];

    source.place("x", "A", "y");
    source.place("y", "A", "x");
    source.edit("x", "bob", "x2");
    source.place("inner", "A", "outer");
    source.place("outer", "inner", "Inner");
    source.folder("new", "A", "old");
    source.place("saved", "new", "saved");
    source.remove("old");
    source.remove("z");
    source.folder("z", "A", "z");
    source.place("far", "B", "far");
    source.file("g", "far", "g", "g");
    source.edit("f", "ann", "f2");
    source.place("touched", "B", "Touched");
    source.record("touched")["stamp"] = json!("2");
    let unchanged = target.items("A");
    let dry = target.import(&source, &["--dry-run"]);
    assert_eq!((dry.code, target.items("A")), (Some(0), unchanged), "{dry:?}");
    let summary = target.pass(&source, 0);
    for (name, count) in [("moved", 7), ("deleted", 2)] {
        assert_eq!(
            (&dry.json()["counts"][name], &summary["counts"][name]),
            (&json!(count), &json!(count))
        );
    }

    let folders = ["outer/", "outer/Inner/", "old/", "z/"].map(|path| (path, ""));
    let files = [("x", "y"), ("y", "x2"), ("old/saved", "saved")];
    assert_eq!(target.tree("A"), tree_of(&[&folders[..], &files].concat()));
    let expected = [("far/", ""), ("far/f", "f2"), ("far/g", "g"), ("Touched", "same")];
    assert_eq!(target.tree("B"), tree_of(&expected));
    let after = [id("A", "/y"), id("A", "/outer/Inner"), id("A", "/old/saved"), id("B", "/far/f")];
    assert_eq!(before, after);
    assert_eq!(target.item("A", "/y")["version"], 2);
    assert_eq!(target.item("B", "/Touched")["version"], 1);
    let trash = target.get(&format!("/trash?share_id={}", target.share("A")));
    let deleted = trash["items"].as_array().unwrap().iter().filter(|it| it["retained"].is_null());
    assert_eq!(deleted.count(), 2, "{trash}");
    assert_idle(&target, &source);
}

#[test]
fn work_done_in_scaidrive_is_never_overwritten() {
    let (target, mut source) = (Target::start(), Source::new());
    source.folder("d", "A", "d");
    for id in ["both", "ours", "renamed", "twice", "deleted", "edited"] {
        source.file(id, "A", id, "old");
    }
    source.file("below", "d", "below", "old");
    target.pass(&source, 0);

    let ann = Client::new(&target.server, ANN);
    for name in ["both", "ours", "edited", "d/added", "taken"] {
        put(&ann, &format!("A:/{name}"), "here");
    }
    ann.run(&["mv", "A:/renamed", "A:/renamed here"]);
    ann.run(&["mv", "A:/twice", "A:/twice here"]);
    ann.run(&["rm", "A:/deleted"]);
    source.edit("both", "bob", "there");
    source.record("ours")["stamp"] = json!("2");
    source.edit("renamed", "bob", "there");
    source.place("twice", "A", "twice there");
    source.remove("edited");
    source.remove("d");
    source.file("taken", "A", "taken", "there");
    assert_eq!(target.pass(&source, 5)["findings"]["conflict"], 4);

    let mut found = target.tree("A");
    let start = "both (conflict of the old system ";
    let copy = found.keys().find(|path| path.to_str().unwrap().starts_with(start)).cloned();
    assert_eq!(found.remove(&copy.unwrap()), tree_of(&[("", "there")]).into_values().next());
    let here = ["both", "ours", "edited", "d/added", "taken"].map(|path| (path, "here"));
    let there = [("renamed here", "there"), ("taken (2)", "there")];
    let old = [("d/", ""), ("d/below", "old"), ("twice here", "old")];
    assert_eq!(found, tree_of(&[&here[..], &there, &old].concat()));
    assert_idle(&target, &source);
}

#[test]
fn a_later_pass_keeps_the_earlier_reports() {
    let (target, mut source) = (Target::start(), Source::new());
    let pass = |source: &Source| target.import(source, &["--report", "report"]).code;
    source.file("both", "A", "both", "old");
    assert_eq!(pass(&source), Some(0));
    put(&Client::new(&target.server, ANN), "A:/both", "here");
    source.edit("both", "bob", "there");
    assert_eq!([pass(&source), pass(&source), pass(&source)], [Some(5), Some(0), Some(0)]);

    let earlier = fs::read_dir(target.operator.path("report/earlier")).unwrap();
    let texts: Vec<_> = earlier.map(|it| fs::read_to_string(it.unwrap().path()).unwrap()).collect();
    let with_conflict = texts.iter().filter(|text| text.contains("it was changed both"));
    assert_eq!((texts.len(), with_conflict.count()), (6, 2));
}

#[test]
fn a_file_that_changes_during_a_pass_is_right_after_the_next() {
    let (target, mut source) = (Target::start(), Source::new());
    for id in ["grown", "swapped", "gone"] {
        source.file(id, "A", id, "old");
    }
    fs::write(source.disk("grown"), "longer").unwrap();
    fs::write(source.disk("swapped"), "odd").unwrap();
    fs::remove_file(source.disk("gone")).unwrap();
    assert_eq!(target.pass(&source, 1)["findings"]["failed"], 1);
    assert_eq!(target.tree("A"), tree_of(&[("grown", "longer"), ("swapped", "odd")]));

    source.edit("grown", "ann", "longer");
    source.record("grown")["versions"] = json!([]);
    fs::write(source.disk("swapped"), "old").unwrap();
    source.remove("gone");
    target.pass(&source, 0);
    assert_eq!(target.tree("A"), tree_of(&[("grown", "longer"), ("swapped", "old")]));
    let grown = target.item("A", "/grown");
    assert_eq!(grown["client_modified_at"], source.record("grown")["modified_at"]);
    assert_eq!(grown["version"], 1);
    assert_idle(&target, &source);
}
