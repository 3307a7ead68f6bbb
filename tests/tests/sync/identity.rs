//! An item that leaves its synced folder keeps its id and its restrictions (C4).

use crate::team::{User, poll, wait_until_watching, with_team};

const SETUP: &str = "mkdir wages ../other; echo secret > wages/june; echo 1 > ../other/index";
const SYNC_TEAM: [&str; 4] = ["sync", "team", "Team", "--once"];
const SYNC_OTHER: [&str; 4] = ["sync", "other", "Other", "--once"];

fn ids(user: &User<'_>, share: &str) -> [String; 2] {
    ["wages", "wages/june"].map(|path| user.id(&format!("{share}:/{path}")))
}

#[test]
fn a_folder_that_is_dragged_out_and_back_keeps_its_ids() {
    with_team(SETUP, |ann, _| {
        let before = ids(ann, "Team");
        ann.watch();
        ann.shell("mv wages ..");
        ann.wait_for_share("");
        ann.shell("mv ../wages .");
        ann.wait_for_share("wages/june=secret");
        assert_eq!(ids(ann, "Team"), before);
    });
}

/// `drag` moves the folder that Bob is denied to a second share of both users, and syncs.
fn check_drag(drag: impl FnOnce(&mut User<'_>)) {
    with_team(SETUP, |ann, bob| {
        let (client, email) = (&ann.device.client, &bob.device.email);
        client.run(&["share", "create", "Other"]);
        client.run(&["share", "add", "Other", email]);
        client.run(&["acl", "set", "Team:/wages", email, "read", "--deny"]);
        client.run(&SYNC_OTHER);
        let before = ids(ann, "Team");
        drag(ann);
        assert_eq!(ids(ann, "Other"), before);
        ann.assert_files("");
        assert!(ann.path("../other/wages/june").exists());
        assert_eq!(bob.device.client.run(&["cat", "Other:/index"]).output, "1\n");
        assert_eq!(ann.device.client.run(&["cat", "Other:/wages/june"]).output, "secret\n");
        // The server hides an item from a user who may not read it.
        let denied = bob.device.client.try_run(&["cat", "Other:/wages/june"]);
        assert_eq!((denied.code, denied.output.as_str()), (Some(4), ""), "{denied:?}");
        assert!(denied.errors.contains("Other:/wages/june: no such file or folder"), "{denied:?}");
    });
}

#[test]
fn a_drag_between_two_watched_shares_is_a_move() {
    check_drag(|ann| {
        ann.watch();
        let (client, log) = (&ann.device.client, ann.path("../other.log"));
        let _other = client.start_logged(&["sync", "other", "Other"], &log);
        wait_until_watching(&log);
        ann.shell("mv wages ../other");
        ann.wait_for_share("");
        poll("it arrives", || client.try_run(&["stat", "Other:/wages/june"]).code == Some(0));
    });
}

fn check_drag_with_single_syncs(commands: [[&str; 4]; 2]) {
    check_drag(|ann| {
        ann.shell("mv wages ../other");
        for command in commands {
            let ran = ann.device.client.try_run(&command);
            ann.device.note(&ran.errors);
            // If the source is first, the folder waits there until the target has taken it.
            let waits = command == SYNC_TEAM && commands[0] == SYNC_TEAM;
            assert_eq!(ran.code, Some(i32::from(waits)), "{ran:?}");
        }
    });
}

#[test]
fn a_drag_is_a_move_if_the_source_syncs_first() {
    check_drag_with_single_syncs([SYNC_TEAM, SYNC_OTHER]);
}

#[test]
fn a_drag_is_a_move_if_the_target_syncs_first() {
    check_drag_with_single_syncs([SYNC_OTHER, SYNC_TEAM]);
}
