//! What keeps an item out of the trash when a manifest lacks it.

use serde_json::{Value, json};
use tests::{Client, sign_in};

use super::support::{ANN, Source, Target, tree_of};

const TOKEN: &str = "FirstOldToken01";

fn link(item: &str) -> Value {
    json!({
        "type": "link", "id": "1", "item": item, "creator": "ann", "token": TOKEN,
        "kind": "download",
    })
}

fn is_link_open(target: &Target) -> bool {
    let url = format!("{}/s/{TOKEN}/download", target.server.url);
    let _ = rustls::crypto::ring::default_provider().install_default();
    let body = async { reqwest::get(url).await.expect("a response").text().await };
    target.runtime.block_on(body).expect("a body") == "old"
}

fn post_as_ann(target: &Target, path: &str, body: Value) {
    let ann = sign_in(&target.server, ANN);
    let sent = target.runtime.block_on(ann.send("POST", path, "", Some(body)));
    assert!(sent.as_ref().is_some_and(|(status, _)| *status < 300), "{sent:?}");
}

#[test]
fn deletions_wait_while_the_export_cannot_read_a_folder() {
    let (target, mut source) = (Target::start(), Source::new());
    source.folder("locked", "B", "locked");
    for (id, parent) in [("moved", "A"), ("deleted", "A"), ("inside", "locked")] {
        source.file(id, parent, id, "old");
    }
    source.rest = vec![link("moved")];
    target.pass(&source, 0);
    let (before, id) = (target.tree("A"), target.item("A", "/moved")["id"].clone());

    // The export sees nothing of what is in the folder.
    for id in ["moved", "deleted", "inside"] {
        source.place(id, "unseen", id);
    }
    let unreadable = json!({
        "type": "skipped", "reason": "unreadable", "path": "locked", "item": "locked", "keep": true,
    });
    let grant = json!({"type": "grant", "item": "A", "user": "bob", "permissions": ["read"]});
    source.rest = vec![unreadable.clone(), grant];
    for _ in 0..2 {
        let ran = target.import(&source, &[]);
        assert_eq!((&target.tree("A"), is_link_open(&target)), (&before, true));
        assert_eq!((ran.code, &ran.json()["findings"]["failed"]), (Some(1), &json!(2)));
        assert!(ran.errors.contains("--allow-deletions"), "{ran:?}");
        assert!(ran.errors.contains("could not read (locked)"), "{ran:?}");
        let listed = Client::new(&target.server, "bob@example.org").try_run(&["ls", "A:/"]);
        assert!(listed.code == Some(0) && !listed.output.contains("moved"), "{listed:?}");
    }

    source.place("moved", "locked", "moved");
    source.rest = vec![link("moved"), unreadable];
    let ran = target.import(&source, &["--allow-deletions"]);
    assert_eq!((ran.code, target.tree("A")), (Some(0), tree_of(&[])), "{ran:?}");
    assert_eq!((&target.item("B", "/locked/moved")["id"], is_link_open(&target)), (&id, true));
    target.item("B", "/locked/inside");
}

#[test]
fn links_and_comments_of_users_keep_an_item_and_imported_ones_do_not() {
    let (target, mut source) = (Target::start(), Source::new());
    source.folder("d", "A", "d");
    for (id, parent) in [("linked", "A"), ("answered", "A"), ("imported", "A"), ("below", "d")] {
        source.file(id, parent, id, "old");
    }
    let comment = |item: &str| {
        json!({
            "type": "comment", "id": item, "item": item, "author": "ann", "text": "Final?",
            "created_at": "2019-05-06T07:08:09Z",
        })
    };
    source.rest = vec![link("imported"), comment("imported"), comment("answered")];
    target.pass(&source, 0);
    let id = |path: &str| target.item("A", path)["id"].as_str().unwrap().to_owned();
    for path in ["/answered", "/d/below"] {
        post_as_ann(&target, &format!("/files/{}/comments", id(path)), json!({"text": "Yes"}));
    }
    let own = json!({
        "resource_type": "file", "resource_id": id("/linked"), "share_id": target.share("A"),
        "link_type": "DOWNLOAD",
    });
    post_as_ann(&target, "/external/links", own);

    for id in ["d", "linked", "answered", "imported"] {
        source.remove(id);
    }
    source.rest.clear();
    let kept = tree_of(&[("d/", ""), ("d/below", "old"), ("linked", "old"), ("answered", "old")]);
    for code in [5, 0] {
        let ran = target.import(&source, &[]);
        assert_eq!((&target.tree("A"), ran.code), (&kept, Some(code)), "{ran:?}");
    }
}
