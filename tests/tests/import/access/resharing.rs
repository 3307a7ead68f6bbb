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
    check(&EDIT, None);
    let shares =
        |who: &Client| who.try_run(&["sharing", "add", "Team:/plan.txt", "dan@example.org"]);
    assert_eq!(shares(&bob).code, Some(0));
    assert_ne!(shares(&Client::new(&site.server, "cara@example.org")).code, Some(0));

    // The setting does not come on while a grant that only ScaiDrive has would gain by it.
    let mut plain = records(&EDIT);
    plain.retain(|record| record["user"] != "bob");
    plain.last_mut().expect("the answer")["users"] = json!({"cara": EDIT});
    site.import_cleanly("old", &plain, &[]);
    ann.run(&["sharing", "add", "Team:/plan.txt", "dan@example.org", "--role", "contributor"]);
    check(&RESHARE, Some("only edit: dan@example.org."));
    ann.run(&["sharing", "remove", "Team:/plan.txt", "dan@example.org"]);
    check(&RESHARE, None);

    ann.run(&["sharing", "contributors", "Team:", "off"]);
    check(&RESHARE, Some("turned off in ScaiDrive"));
}

#[test]
fn what_an_owner_shares_in_scaidrive_is_no_gain_of_the_import() {
    let site = Site::start(Vec::new());
    site.import_cleanly("old", &records(&["read"]), &[]);
    let ann = Client::new(&site.server, "ann@example.org");
    ann.run(&["sharing", "add", "Team:", "dan@example.org", "--role", "contributor"]);
    site.import_cleanly("old", &records(&["read"]), &[]);
    site.assert_reported(&["changed,Team,dan,", "shared in ScaiDrive"]);
}
