//! The source's right to share with people.

use serde_json::{Value, json};
use tests::Client;

use super::Site;
use super::people::{file, user};

const EDIT: [&str; 4] = ["read", "write", "create", "delete"];
const RESHARE: [&str; 5] = ["read", "write", "create", "delete", "share"];

/// Bob may reshare in Ann's share. Cara has these permissions there.
fn records(of_cara: &[&str]) -> Vec<Value> {
    let mut records: Vec<_> = ["ann", "bob", "cara", "dan"].map(|id| user(id, &json!({}))).into();
    records.extend([
        json!({"type": "share", "id": "t", "kind": "team", "name": "Team", "owner": "ann"}),
        file("plan.txt", "t"),
        json!({"type": "grant", "item": "t", "user": "bob", "permissions": RESHARE}),
        json!({"type": "grant", "item": "t", "user": "cara", "permissions": of_cara}),
        json!({"type": "access", "item": "t", "users": {"bob": RESHARE, "cara": of_cara}}),
    ]);
    records
}

#[test]
fn resharing_is_carried_only_while_no_one_gains_by_it() {
    let site = Site::start(Vec::new());
    let check = |of_cara: &[&str], loss: Option<&str>| {
        site.import_cleanly("old", &records(of_cara), &[]);
        let sharing = site.admin.get(&format!("/sharing/{}", site.admin.items("Team")["Team"]));
        assert_eq!(sharing["contributors_can_share"], loss.is_none(), "{}", site.report());
        match loss {
            Some(cause) => site.assert_reported(&["access_lost,Team", "links: bob", cause]),
            None => assert!(!site.report().contains("access_lost"), "{}", site.report()),
        }
    };
    check(&["read"], None);
    let [ann, bob] =
        ["ann@example.org", "bob@example.org"].map(|user| Client::new(&site.server, user));
    bob.run(&["sharing", "add", "Team:/plan.txt", "dan@example.org"]);
    check(&EDIT, Some("only edit: cara."));

    // A grant that only ScaiDrive has counts too.
    ann.run(&["sharing", "add", "Team:/plan.txt", "dan@example.org", "--role", "contributor"]);
    check(&RESHARE, Some("only edit: dan@example.org."));
    ann.run(&["sharing", "remove", "Team:/plan.txt", "dan@example.org"]);
    check(&RESHARE, None);

    ann.run(&["sharing", "contributors", "Team:", "off"]);
    check(&RESHARE, Some("turned off in ScaiDrive"));
}
