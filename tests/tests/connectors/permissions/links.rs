//! Links on folders whose permissions are imported.

use serde_json::{Value, json};
use tests_remote::{Ace, Samba};

use super::Site;
use crate::connectors::assert_run;

#[test]
fn a_link_leaves_out_only_the_files_that_omit_a_reader_of_its_folder() {
    let site = Site::new(Samba::start(), json!({}));
    let owner = site.samba.user(Samba::ADMIN);
    let protect = |path: &str, users: &[&str], flags| {
        let acl = Vec::from_iter(users.iter().map(|who| Ace::allow(who, Ace::FULL, flags)));
        owner.set_acl(path, true, &acl).unwrap();
    };
    owner.create_folder("docs").unwrap();
    protect("docs", &["alice", "bob"], Ace::BOTH);
    let files = ["docs/inherits", "docs/repeats", "docs/private"];
    for path in files {
        owner.write(path, b"x").unwrap();
    }
    protect(files[1], &["alice", "bob"], 0);
    protect(files[2], &["alice"], 0);
    assert_run(&site.sync(), "succeeded", &[("pulled", 3)]);

    let (alice, share) = (site.client(0), &site.connector.share);
    alice.run(&["link", "create", &format!("{share}:/docs")]);
    let is_linked = |path: &str| {
        let notices = alice.run(&["sharing", "list", &format!("{share}:/{path}")]).errors;
        notices.contains("Anyone with the link can open this.")
    };
    assert_eq!(files.map(is_linked), [true, true, false]);
    site.admin.call(204, "DELETE", &site.connector.path, Value::Null);
    assert_eq!(files.map(is_linked), [true, true, false], "after a migration");
}
