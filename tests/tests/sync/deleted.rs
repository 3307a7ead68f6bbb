//! Work in a folder that a colleague has deleted, and deletions that were a move to another disk.

use std::path::Path;

use serde_json::{Value, json};
use tests::wait;

use crate::team::{User, poll, with_team};

fn trash(user: &User<'_>) -> Vec<Value> {
    let listed = user.device.client.run(&["trash", "Team", "--json"]).output;
    serde_json::Deserializer::from_str(&listed).into_iter().map(|it| it.expect("JSON")).collect()
}

#[test]
fn offline_work_in_a_deleted_folder_returns_alone_and_a_restore_merges() {
    let setup = "mkdir -p bid/plan; echo 1 > bid/offer; echo 2 > bid/plan/a; echo 3 > bid/plan/b";
    with_team(setup, |ann, bob| {
        let (client, id) = (&bob.device.client, bob.id("Team:/bid"));
        client.run(&["rm", "-r", "Team:/bid"]);
        let deleted = trash(bob);
        ann.shell("echo 4 > bid/notes; echo edit > bid/plan/a");
        ann.sync(&[]);
        ann.assert_files("bid/notes=4 bid/plan/a=edit");
        assert_ne!(bob.id("Team:/bid"), id, "its links and grants stay in the trash");
        assert_eq!(trash(bob), deleted);

        ann.publish("mv bid/plan/a bid/plan/c");
        ann.shell("echo 5 > bid/plan/unsent");
        client.run(&["restore", &id]);
        ann.sync(&[]);
        ann.assert_files(
            "bid/notes=4 bid/offer=1 bid/plan/a=2 bid/plan/b=3 bid/plan/c=edit bid/plan/unsent=5",
        );
        assert_eq!((bob.id("Team:/bid"), trash(bob)), (id, Vec::new()));
    });
}

#[test]
fn a_move_to_another_disk_trashes_few_files_and_they_return_as_themselves() {
    let setup = "mkdir a b c rest; echo gone > gone
        for d in a b c; do for n in $(seq 8); do echo $d$n > $d/$n; done; done
        for n in $(seq 30); do echo $n > rest/$n; done";
    with_team(setup, |ann, _| {
        let ids =
            |ann: &User<'_>| ["a", "a/1", "b", "b/2"].map(|it| ann.id(&format!("Team:/{it}")));
        let before = ids(ann);
        ann.watch();
        // Like `mv` between two disks, this copies and then deletes.
        ann.shell("rm gone; mkdir ../new; cp -a a b ../new; rm -r a b/*");
        poll("the first deletions are sent", || trash(ann).len() == 10);
        ann.shell("rmdir b");
        poll("the empty folder is deleted", || trash(ann).len() == 11);
        ann.shell("cp -a c ../new; rm -r c");
        wait("the others wait", || ann.device.status()["items"][0]["cause"] == "delayed_deletion");
        assert_eq!((trash(ann).len(), &ann.device.status()["held_deletions"]), (11, &json!([])));
        ann.device.kill();
        ann.shell("cp -a readme rest ../new; echo edit > ../new/b/2; rm -r \"$PWD\"");
        let new = ann.device.root().with_file_name("new");
        ann.device.client.run(&["sync", &new.to_string_lossy(), "Team", "--once"]);
        assert_eq!(ids(ann), before);
        assert_eq!(Vec::from_iter(trash(ann).iter().map(|it| it["name"].clone())), ["gone"]);
        let tree = ann.device.remote_tree();
        assert_eq!(tree.values().flatten().count(), 55);
        assert_eq!(tree[Path::new("b/2")], Some(tests::tree::digest(b"edit\n")));
    });
}

#[test]
fn an_edit_revives_the_links_of_a_deleted_file_only_if_its_author_deleted_that() {
    with_team("echo 1 > theirs; echo 2 > own", |ann, bob| {
        let ids = ["theirs", "own"].map(|name| ann.id(&format!("Team:/{name}")));
        for (name, user) in [("theirs", bob), ("own", &*ann)] {
            let remote = format!("Team:/{name}");
            ann.device.client.run(&["link", "create", &remote]);
            user.device.client.run(&["rm", &remote]);
        }
        ann.shell("echo edit > theirs; echo edit > own");
        ann.sync(&[]);
        ann.assert_files("own=edit theirs=edit");
        assert_eq!(["theirs", "own"].map(|name| ann.id(&format!("Team:/{name}"))), ids);
        let links = ann.device.client.run(&["link", "list", "--all"]).output;
        assert!(links.contains("theirs\tdisabled") && links.contains("own\tactive"), "{links}");
    });
}
