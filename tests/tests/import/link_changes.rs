//! Links whose creator or terms change at the source between two passes.

use serde_json::{Value, json};

use super::support::{Source, Target};
use crate::identity::send;

/// The hash of `old secret`.
const HASH: &str = "$2y$04$4WU2JzjIJB/JV1it.TZZSu/ou1pyafAoe0vv/.IaAiAyM4pJ5OfzS";
const TOKEN: &str = "FirstOldToken01";

fn link() -> Value {
    json!({
        "type": "link", "id": "1", "item": "f", "creator": "ann", "token": TOKEN,
        "kind": "download",
    })
}

/// Returns the status with which a visitor without a password gets the file.
fn visit(target: &Target) -> u16 {
    send("GET", &format!("{}/api/v1/external/{TOKEN}/content", target.server.url), &[], "").0
}

#[test]
fn a_link_follows_a_new_creator_when_the_first_has_left() {
    let (target, mut source) = (Target::start(), Source::new());
    let export = |source: &mut Source, users: &[&str]| {
        let owner = users[0];
        source.rest.clear();
        for id in users {
            let email = format!("{id}@example.org");
            source.rest.push(json!({"type": "user", "id": id, "name": id, "email": email}));
        }
        let mut link = link();
        link["creator"] = owner.into();
        let allowed = ["read", "share"];
        let grant = json!({"type": "grant", "item": "f", "user": owner, "permissions": allowed});
        source.rest.extend([grant, link]);
    };
    source.file("f", "A", "f", "content");
    export(&mut source, &["fred", "gail"]);
    target.pass(&source, 0);
    assert_eq!(visit(&target), 200);

    // Gail may share the file only once the pass has given new access.
    export(&mut source, &["gail"]);
    target.pass(&source, 0);
    assert_eq!(visit(&target), 200);
}

#[test]
fn a_link_is_closed_while_its_change_is_refused() {
    let (target, mut source) = (Target::start(), Source::new());
    source.file("f", "A", "f", "content");
    source.rest = vec![link()];
    target.pass(&source, 0);
    for (field, value) in [
        ("password_hash", json!(HASH.replace("$04$", "$15$"))),
        ("creator", json!("bob")),
        ("creator", json!("unknown")),
        ("item", json!("B")),
    ] {
        source.rest[0][field] = value;
        target.import(&source, &["--dry-run"]);
        assert_eq!(visit(&target), 200, "{field}");
        for _ in 0..2 {
            let findings = target.pass(&source, 1)["first_findings"].to_string();
            assert!(findings.contains("the public link 1 is closed"), "{findings}");
            assert_eq!(visit(&target), 410, "{field}");
        }
        source.rest = vec![link()];
        target.pass(&source, 0);
        assert_eq!(visit(&target), 200, "{field}");
    }
}

#[test]
fn a_link_that_both_sides_have_changed_gets_the_more_closed_settings() {
    let (target, mut source) = (Target::start(), Source::new());
    source.file("f", "A", "f", "content");
    source.rest = vec![link()];
    target.pass(&source, 0);
    let shown = || target.get("/external/links")["links"][0].clone();
    let path = format!("/external/links/{}", shown()["id"].as_str().unwrap());
    target.send("PATCH", &path, json!({"max_downloads": 5}));
    (source.rest[0]["password_hash"], source.rest[0]["max_downloads"]) = (HASH.into(), 9.into());
    target.pass(&source, 5);
    assert_eq!(visit(&target), 401);
    assert_eq!([&shown()["max_downloads"], &shown()["status"]], [&json!(5), &json!("active")]);

    // Neither of two passwords is more closed.
    source.rest[0]["password_hash"] = HASH.replace("4WU2", "5WU2").into();
    target.pass(&source, 5);
    assert_eq!(shown()["status"], "disabled");
}
