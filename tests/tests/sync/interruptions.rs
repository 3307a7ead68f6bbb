//! After a kill, an outage or a changed selection, a client sends only what its user did (C3).

use std::time::{Duration, Instant};

use tests::{Hold, TIMEOUT};

use crate::team::with_team;

#[test]
fn a_save_whose_response_was_lost_does_not_conflict_with_the_next() {
    with_team("echo 1 > memo", |ann, _| {
        ann.shell("echo 22 > memo");
        ann.device.proxy.hold(Hold::WriteResponses);
        ann.device.start(&[]);
        ann.wait_for_share("memo=22");
        ann.device.kill();
        ann.device.proxy.release();
        ann.shell("echo 333 > memo");
        ann.sync(&[]);
        ann.assert_files("memo=333");
    });
}

#[test]
fn an_interrupted_upload_to_a_deleted_folder_brings_back_only_the_edited_file() {
    with_team("mkdir box; for n in a b c; do echo $n > box/$n; done", |ann, bob| {
        bob.device.client.run(&["rm", "-r", "Team:/box"]);
        ann.shell("echo edit > box/b");
        ann.device.proxy.hold(Hold::WriteResponses);
        ann.device.start(&[]);
        ann.wait_until_held();
        ann.device.kill();
        ann.device.proxy.release();
        ann.sync(&[]);
        ann.assert_files("box/b=edit");
    });
}

#[test]
fn renames_that_a_killed_client_followed_are_not_sent_as_its_own() {
    with_team("mkdir in out; for n in $(seq 10 69); do echo $n > in/$n; done", |ann, bob| {
        let original = ann.device.local_tree();
        bob.publish("mv in/* out");
        ann.device.start(&[]);
        // No request separates a local rename from its record, so the proxy cannot stop the client
        // there. The other renames leave time for the kill.
        let (first, start) = (ann.path("out/10"), Instant::now());
        while !first.exists() {
            assert!(start.elapsed() < TIMEOUT, "the renames did not arrive");
            std::thread::sleep(Duration::from_micros(200));
        }
        ann.device.kill();
        bob.publish("mv out/* in");
        ann.sync(&[]);
        ann.assert_tree(&original);
    });
}

#[test]
fn a_new_folder_that_is_renamed_during_an_outage_stays_one_folder() {
    with_team("echo 1 > memo", |ann, _| {
        ann.watch();
        ann.device.proxy.hold(Hold::RequestsAfterWrite(ann.id("Team:/memo")));
        ann.shell("mkdir untitled; mv memo untitled");
        ann.wait_for_share("untitled/memo=1");
        ann.wait_until_held();
        ann.shell("mv untitled memos");
        ann.device.proxy.release();
        ann.wait_for_share("memos/memo=1");
        ann.device.kill();
        ann.sync(&[]);
        ann.assert_files("memos/memo=1");
    });
}

#[test]
fn a_folder_that_is_included_again_follows_the_share() {
    with_team("mkdir box; for n in a b c; do echo $n > box/$n; done", |ann, bob| {
        ann.sync(&["--exclude", "box"]);
        bob.publish("cd box; echo edit > a; mv b d; rm c");
        ann.sync(&[]);
        ann.sync(&["--reset-filters"]);
        ann.assert_files("box/a=edit box/d=b");
    });
}

#[test]
fn a_file_keeps_its_mode_in_a_conflict() {
    with_team("echo old > pay", |ann, bob| {
        bob.publish("echo theirs > pay");
        ann.shell("chmod 640 pay; echo mine > pay");
        ann.sync(&[]);
        ann.shell("grep theirs pay; test $(stat -c %a pay) = 640");
    });
}
