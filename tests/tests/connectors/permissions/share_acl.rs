//! The SMB share's own permissions limit those of its items.

use serde_json::json;
use tests_remote::{Ace, Samba};

use super::{Site, rights};
use crate::connectors::{ADMIN, assert_error, assert_run, put};

const FILE: &str = "docs/a.txt";
const GENERIC_ALL: u32 = 0x1000_0000;

#[test]
fn a_change_of_the_share_alone_applies_at_the_next_run() {
    let site = Site::new(Samba::start(), json!({}));
    put(&site.samba.path(), FILE, "a");
    assert_run(&site.sync(), "succeeded", &[("pulled", 1)]);
    let file = site.items()[FILE].clone();
    let allow = |who: &str, mask: u32| Ace::allow(who, mask, 0);
    let check = |mut acl: Vec<Ace>, expected: [(bool, bool); 3]| {
        acl.push(allow(Samba::ADMIN, Ace::FULL));
        site.samba.set_share_acl(&acl);
        let run = site.sync();
        for (user, name) in Samba::USERS.into_iter().enumerate() {
            let account = site.samba.user(name);
            let there = (account.read(FILE).is_ok(), account.open_for_writing(FILE).is_ok());
            let here = rights(&site.admin, &file, &site.users[user]);
            assert_eq!([here, there], [expected[user]; 2], "{name} with {acl:?}: {run:#}");
            assert_eq!(site.downloads(user, &file), there.0);
        }
        run
    };
    let (none, read, both) = ((false, false), (true, false), (true, true));
    let open = allow("everyone", Ace::FULL);
    let denies =
        vec![Ace::deny("eng", Ace::WRITE, 0), Ace::deny("bob", Ace::FULL, 0), open.clone()];
    // The response with this list has two fragments.
    let others = (5000..5130).map(|id| allow(&format!("S-1-5-21-1-2-3-{id}"), Ace::READ));
    let long: Vec<Ace> = others.chain([allow("fin", Ace::READ)]).collect();
    assert_error(&check(Vec::new(), [none; 3]), "", "no mapped user");
    for (acl, expected) in [
        (vec![allow("eng", Ace::MODIFY), allow("everyone", Ace::READ)], [both, read, both]),
        (denies, [read, none, read]),
        (long, [none, read, read]),
        (
            vec![allow("eng", GENERIC_ALL), allow("bob", GENERIC_ALL | Ace::READ)],
            [none, read, none],
        ),
        (vec![Ace::deny("S-1-5-7", Ace::FULL, 0), open.clone()], [both; 3]),
        (vec![open], [both; 3]),
    ] {
        assert_run(&check(acl, expected), "succeeded", &[]);
    }
}

#[test]
fn withheld_permissions_close_everything_until_the_shares_users_are_mapped() {
    let samba = Samba::with_settings("[IPC$]\ninvalid users = carol");
    put(&samba.path(), FILE, "a");
    let site = Site::new(samba, json!({ "username": "carol" }));
    let run = site.sync();
    assert_run(&run, "partial", &[("pulled", 1)]);
    assert_error(&run, "", "withholds the SMB share's own permissions");
    let readers = || [0, 1, 2].map(|user| site.downloads(user, &site.items()[FILE]));
    assert_eq!(readers(), [false; 3]);
    let table = json!({ "mappings": [{ "source": "share:users", "target": "eng" }] });
    site.admin.call(200, "PUT", &format!("{}/identity-mappings", site.connector.path), table);
    assert_run(&site.sync(), "succeeded", &[]);
    assert_eq!(readers(), [true, false, true]);
}

#[test]
fn a_refusal_lifts_no_known_restriction_even_after_a_restart() {
    let mut site = Site::new(Samba::with_settings("[IPC$]\ninvalid users = carol"), json!({}));
    put(&site.samba.path(), FILE, "a");
    site.samba.set_share_acl(&[Samba::ADMIN, "carol"].map(|who| Ace::allow(who, Ace::FULL, 0)));
    assert_run(&site.sync(), "succeeded", &[("pulled", 1)]);
    site.server = site.server.kill().ready();
    site.admin.token = site.server.token(ADMIN);
    site.admin.turn_to(&site.server);
    let sync_as = |name: &str| {
        let account = json!({ "username": name, "password": Samba::PASSWORD });
        site.admin.call(200, "PATCH", &site.connector.path, account);
        site.sync()
    };
    let table = json!({ "mappings": [{ "source": "share:users", "target": "everyone" }] });
    site.admin.call(200, "PUT", &format!("{}/identity-mappings", site.connector.path), table);
    let file = site.items()[FILE].clone();
    assert_error(&sync_as("carol"), "", "can no longer be read");
    assert_eq!(rights(&site.admin, &file, &site.users[0]), (false, false));

    site.samba.set_share_acl(&[Ace::allow("everyone", Ace::FULL, 0)]);
    assert_run(&sync_as(Samba::ADMIN), "succeeded", &[]);
    assert_run(&sync_as("carol"), "succeeded", &[]);
    assert!(rights(&site.admin, &file, &site.users[0]).0);
}

#[test]
fn an_unmapped_deny_that_closes_everything_is_named() {
    let (site, guests) = (Site::new(Samba::start(), json!({})), "S-1-5-32-546");
    put(&site.samba.path(), FILE, "a");
    let acl = [Ace::deny(guests, Ace::FULL, 0), Ace::allow("everyone", Ace::FULL, 0)];
    site.samba.set_share_acl(&acl);
    let run = site.sync();
    assert_run(&run, "partial", &[("pulled", 1)]);
    assert_error(&run, "", &format!("({guests}) applies to everyone"));
    let readers = || [0, 1, 2].map(|user| site.downloads(user, &site.items()[FILE]));
    assert_eq!(readers(), [false; 3]);

    // The remedy that the error names opens the file, as it is at the source.
    let table = json!({ "mappings": [{ "source": guests, "target": "nobody" }] });
    site.admin.call(200, "PUT", &format!("{}/identity-mappings", site.connector.path), table);
    assert_run(&site.sync(), "succeeded", &[]);
    assert_eq!(readers(), [true; 3]);
    assert!(Samba::USERS.iter().all(|name| site.samba.user(name).read(FILE).is_ok()));
}
