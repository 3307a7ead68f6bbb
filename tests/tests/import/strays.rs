//! What arrives in an item that has not followed its move at the source.

use serde_json::{Value, json};
use tests::Client;

use super::support::{ANN, Source, Target, tree_of};

/// Bob reads the share `A`, and not `B`.
fn shared() -> Source {
    let mut source = Source::new();
    source.rest =
        vec![json!({"type": "grant", "item": "A", "user": "bob", "permissions": ["read"]})];
    source
}

fn add_comment_and_tag(source: &mut Source, id: &str) {
    source.record(id)["tags"] = json!(["secret"]);
    source.rest.push(json!({
        "type": "comment", "id": id, "item": id, "author": "ann", "text": "secret",
        "created_at": "2019-05-06T07:08:09Z",
    }));
}

/// Returns whether a file has the comment, and whether it has the tag.
fn comment_and_tag(target: &Target, file: &Value) -> [bool; 2] {
    let comments = target.get(&format!("/files/{}/comments", file["id"].as_str().expect("an id")));
    [&comments, &file["attributes"]].map(|it| it.to_string().contains("secret"))
}

#[test]
fn an_item_that_was_only_renamed_here_follows_its_move_and_keeps_its_name() {
    let (target, mut source) = (Target::start(), shared());
    source.folder("d", "A", "minutes");
    source.file("a", "A", "a", "old");
    source.file("b", "A", "b", "old");
    target.pass(&source, 0);
    let ann = Client::new(&target.server, ANN);
    for name in ["minutes", "a", "b"] {
        ann.run(&["mv", &format!("A:/{name}"), &format!("A:/{name} here")]);
    }

    source.place("d", "B", "minutes");
    source.file("n", "d", "new", "secret");
    source.place("a", "B", "a");
    source.edit("a", "ann", "secret");
    source.place("b", "B", "b there");
    let summary = target.pass(&source, 5);
    assert_eq!(target.tree("A"), tree_of(&[]));
    assert_eq!(summary["findings"]["conflict"], 1);
    let folder = [("minutes here/", ""), ("minutes here/new", "secret")];
    let expected = tree_of(&[&folder[..], &[("a here", "secret"), ("b here", "old")]].concat());
    assert_eq!(target.tree("B"), expected);
    assert!(target.pass(&source, 0)["findings"]["renamed"].is_null());

    // The rename still counts as work done in ScaiDrive.
    source.remove("a");
    target.pass(&source, 5);
    assert_eq!(target.tree("B"), expected);
}

#[test]
fn nothing_new_arrives_in_items_that_were_moved_here_until_they_are_in_place() {
    let (target, mut source) = (Target::start(), shared());
    for (id, parent) in [("archive", "A"), ("both", "A"), ("outer", "A"), ("inner", "outer")] {
        source.folder(id, parent, id);
    }
    for (id, parent) in [("f", "both"), ("out", "inner"), ("along", "inner")] {
        source.file(id, parent, id, "old");
    }
    target.pass(&source, 0);
    let ann = Client::new(&target.server, ANN);
    ann.run(&["mv", "A:/both", "A:/archive/both"]);
    ann.run(&["mv", "A:/outer/inner/out", "A:/out"]);

    source.place("both", "B", "both");
    source.folder("new", "both", "secret");
    source.place("f", "both", "secret name");
    add_comment_and_tag(&mut source, "f");
    source.place("outer", "B", "outer");
    source.edit("out", "ann", "secret");
    source.edit("along", "ann", "secret");
    let folders = [("archive/", ""), ("archive/both/", "")];
    let open = tree_of(&[&folders[..], &[("archive/both/f", "old"), ("out", "old")]].concat());
    for _ in 0..2 {
        let summary = target.pass(&source, 1);
        assert_eq!(target.tree("A"), open);
        assert_eq!(comment_and_tag(&target, &target.item("A", "/archive/both/f")), [false; 2]);
        assert_eq!(target.item("B", "/outer/inner/along")["version"], 2);
        assert!(summary["first_findings"].to_string().contains("/archive/both"), "{summary}");
    }

    ann.run(&["mv", "A:/archive/both", "B:/both"]);
    ann.run(&["mv", "A:/out", "B:/outer/inner/out"]);
    target.pass(&source, 0);
    assert_eq!(comment_and_tag(&target, &target.item("B", "/both/secret name")), [true; 2]);
    assert_eq!(target.item("B", "/both/secret")["name"], "secret");
    assert_eq!(target.item("B", "/outer/inner/out")["version"], 2);
}

#[test]
fn a_file_that_is_restored_to_its_old_place_gets_no_new_content_there() {
    let (target, mut source) = (Target::start(), shared());
    source.file("f", "A", "f", "old");
    target.pass(&source, 0);
    let id = target.item("A", "/f")["id"].as_str().unwrap().to_owned();
    Client::new(&target.server, ANN).run(&["rm", "A:/f"]);
    source.place("f", "B", "f");
    source.edit("f", "ann", "secret");
    target.pass(&source, 5);

    target.post(&format!("/trash/file/{id}/restore"), json!({}));
    let ran = target.import(&source, &[]);
    assert_eq!((target.tree("A"), ran.code), (tree_of(&[("f", "old")]), Some(1)));
}

#[test]
fn nothing_new_is_open_in_items_whose_moves_have_failed() {
    let (target, mut source) = (Target::start(), shared());
    source.folder("private", "B", "private");
    source.folder("d", "A", "d");
    source.file("f", "A", "f", "old");
    target.pass(&source, 0);
    Client::new(&target.server, ANN).run(&["rm", "-r", "B:/private"]);

    source.place("d", "private", "d");
    source.folder("new", "d", "secret");
    source.place("f", "private", "f");
    source.edit("f", "ann", "secret");
    add_comment_and_tag(&mut source, "f");
    let bob = Client::new(&target.server, "bob@example.org");
    for _ in 0..2 {
        target.pass(&source, 1);
        let file = target.item("A", "/f");
        assert_eq!((&file["version"], comment_and_tag(&target, &file)), (&json!(1), [false; 2]));
        let listed = bob.try_run(&["ls", "A:/d"]);
        assert!(!format!("{listed:?}").contains("secret"), "{listed:?}");
    }
}
