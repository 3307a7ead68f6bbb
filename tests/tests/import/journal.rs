//! The journal on the server: passes from other computers, and from a journal of release 1.0.

use std::fs;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tests::Client;

use super::support::{ANN, OPERATOR, Source, Target, tree_of};

fn journal_path() -> String {
    format!("/admin/import/journals/{}", node_base::sha256(b"old"))
}

fn source() -> Source {
    let mut source = Source::new();
    source.folder("d", "A", "d");
    source.file("f", "d", "f", "first");
    source
}

#[test]
fn another_computer_continues_an_import_unless_one_is_running() {
    let (target, mut source) = (Target::start(), source());
    target.pass(&source, 0);
    let (other, id) =
        (Client::new(&target.server, OPERATOR), target.item("A", "/d/f")["id"].clone());
    source.place("f", "B", "g");
    let summary = other.json(&["import", "run", &source.export()]);
    assert_eq!([&summary["counts"]["moved"], &summary["transfer"]["bytes"]], [1, 0]);
    source.edit("f", "ann", "second");
    target.pass(&source, 0);
    assert_eq!(
        (target.tree("A"), target.tree("B")),
        (tree_of(&[("d/", "")]), tree_of(&[("g", "second")]))
    );
    assert_eq!(target.item("B", "/g")["id"], id);

    target.post(&journal_path(), json!({"action": "claim", "writer": "third", "name": "Old"}));
    let refused = target.import(&source, &[]);
    assert!(refused.code == Some(6) && refused.errors.contains("another computer"), "{refused:?}");
    assert_eq!(target.import(&source, &["--dry-run"]).code, Some(0));
    target.post(&journal_path(), json!({"action": "release", "writer": "third"}));
    target.pass(&source, 0);
}

/// Returns the journal's rows as release 1.0 kept them in its file.
fn write_old_journal(parts: &Value, path: &std::path::Path) {
    let unpack =
        |part: &Value| zstd::decode_all(&*STANDARD.decode(part.as_str().unwrap()).unwrap());
    let bytes = Vec::from_iter(parts.as_array().unwrap().iter().flat_map(|it| unpack(it).unwrap()));
    let mut rest = &bytes[..];
    let mut field = || {
        let length = u32::from_le_bytes(rest.split_off(..4)?.try_into().unwrap());
        Some(rest.split_off(..length as usize))
    };
    let database = redb::Database::create(path).unwrap();
    let transaction = database.begin_write().unwrap();
    let definition = redb::TableDefinition::<&[u8], &[u8]>::new("rows");
    let mut rows = transaction.open_table(definition).unwrap();
    while let Some(Some(key)) = field() {
        match field().unwrap() {
            Some(value) => drop(rows.insert(key, value).unwrap()),
            None => drop(rows.remove(key).unwrap()),
        }
    }
    drop(rows);
    transaction.commit().unwrap();
}

#[test]
fn without_a_journal_a_pass_stops_and_a_journal_in_a_file_moves_to_the_server() {
    let (target, mut source) = (Target::start(), source());
    target.pass(&source, 0);
    let file = target.operator.path("old.journal");
    write_old_journal(&target.get(&format!("{}/parts", journal_path()))["parts"], &file);
    assert!(target.operator.run(&["import", "list"]).output.contains("Old"));
    target.operator.run(&["import", "forget", "Old"]);
    source.edit("f", "ann", "second");
    for flags in [&["--dry-run"][..], &[]] {
        let ran = target.import(&source, flags);
        assert!(ran.code == Some(5) && ran.errors.contains("a second time"), "{ran:?}");
    }
    assert_eq!(target.get("/admin/import/journals")["total"], 0);

    assert_eq!(target.import(&source, &["--journal=old.journal", "--dry-run"]).code, Some(0));
    assert_eq!(target.import(&source, &["--journal=old.journal"]).code, Some(0));
    assert!(!file.exists());
    assert_eq!(target.pass(&source, 0)["counts"]["unchanged"], 1);
    assert_eq!(target.tree("A"), tree_of(&[("d/", ""), ("d/f", "second")]));

    target.operator.run(&["import", "forget", "Old"]);
    assert_eq!(target.import(&source, &["--again"]).json()["counts"]["files"], 1);
}

#[test]
fn a_long_journal_is_replaced_by_its_rows() {
    let (target, mut source) = (Target::start(), source());
    source.rest.extend((0..80).map(|id| {
        let at = "2020-01-01T00:00:00Z";
        json!({"type": "comment", "id": id.to_string(), "item": "f", "text": "a", "created_at": at})
    }));
    target.pass(&source, 0);
    let log = target.get(&format!("{}/parts", journal_path()));
    assert!(log["first"].as_u64() > Some(80) && log["parts"][1].is_null(), "{log}");
    let counts = &target.pass(&source, 0)["counts"];
    assert!(counts["unchanged"] == 1 && counts["comments"].as_u64().unwrap_or(0) == 0, "{counts}");
}

#[test]
fn another_computers_export_keeps_each_item_and_deletes_only_on_request() {
    let target = Target::start();
    let (first, second) = (&target.operator, Client::new(&target.server, OPERATOR));
    let root = first.path("source");
    let pass = |client: &Client, flags: &[&str]| {
        let export = ["import", "directory", root.to_str().unwrap(), "--share=Sales"];
        client.run(&[&export[..], &["--owner", ANN, "--output=m"]].concat());
        client.try_run(&[&["import", "run", "m", "--json"], flags].concat())
    };
    fs::create_dir_all(root.join("a")).unwrap();
    for name in ["a/x", "pay", "gone"] {
        fs::write(root.join(name), name).unwrap();
    }
    pass(first, &[]);
    // These now have other ids than a new export gives them.
    fs::rename(root.join("a"), root.join("b")).unwrap();
    fs::rename(root.join("pay"), root.join("b/pay")).unwrap();
    pass(first, &[]);
    let ids = || ["/b", "/b/x", "/b/pay"].map(|path| target.item("Sales", path)["id"].clone());
    let before = ids();
    fs::remove_file(root.join("gone")).unwrap();
    let held = pass(&second, &[]);
    assert!(held.code == Some(1) && held.errors.contains("--allow-deletions"), "{held:?}");
    assert_eq!([&held.json()["counts"]["unchanged"], &held.json()["transfer"]["bytes"]], [2, 0]);

    fs::write(root.join("pay"), "new").unwrap();
    fs::rename(root.join("b/x"), root.join("b/y")).unwrap();
    assert_eq!(pass(&second, &["--allow-deletions"]).code, Some(0));
    fs::rename(root.join("b/y"), root.join("b/x")).unwrap();
    for client in [&second, first] {
        assert_eq!((pass(client, &[]).code, ids()), (Some(0), before.clone()));
    }
    let expected = [("b/", ""), ("b/x", "a/x"), ("b/pay", "pay"), ("pay", "new")];
    assert_eq!(target.tree("Sales"), tree_of(&expected));
}
