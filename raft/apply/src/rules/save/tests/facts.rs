//! C8: only a fact gives a new item other permissions than its folder's.

use raft_meta::access::Viewer;
use raft_meta::query::carried;
use raft_schema::command::{Command, PermissionCommand};
use raft_schema::outcome::Refusal;
use raft_schema::table::save::Fact;

use super::{Script, check};

#[test]
fn a_client_that_knows_only_paths_gets_the_restrictions_of_the_path() {
    for steps in [
        "rm pay.txt; put pay.txt",
        "rm pay.txt; put draft; mv draft pay.txt",
        "put draft; rm pay.txt; wait 31; mv draft pay.txt",
        "put draft; rm pay.txt; as phone; mv draft pay.txt",
        "put other; put other; rm pay.txt; mv other pay.txt",
        "put other; put other; mv pay.txt swap.tmp; mv other pay.txt; mv swap.tmp other",
        "mv pay.txt final.txt; put pay.txt",
        "over rest; rm-by-id pay.txt; wait 900000; over dav; put pay.txt",
        "rm pay.txt; wait 900000; put pay_(conflicted_copy_2026-05-01_120000).txt",
        "mkdir a; mkdir a/b; mv pay.txt a/b/x; rm a; mkdir a; mkdir a/b; put a/b/x",
    ] {
        check(steps, 0, "");
    }
    check("mkdir hr; deny hr; rm hr; mkdir hr; put hr/new", 1, "");
}

#[test]
fn the_history_of_a_name_is_no_evidence() {
    for (steps, open) in [
        ("over rest; rm-by-id pay.txt; put pay.txt", "pay.txt"),
        ("mv pay.txt final.txt; over rest; put pay.txt", "pay.txt"),
        ("over rest; mv-by-id pay.txt final.txt; over dav; put pay.txt", "pay.txt"),
        ("mv pay.txt final.txt; as cleo; put pay.txt", "pay.txt"),
        ("mv pay.txt final.txt; wait 601; put pay.txt", "pay.txt"),
        // The path counts once, and what it restricted passes nothing on.
        ("mv pay.txt a; put pay.txt; mv pay.txt b; put pay.txt; mv pay.txt c", "c"),
        ("rm pay.txt; put pay.txt; rm pay.txt; put pay.txt; mv pay.txt c", "c"),
    ] {
        check(steps, 0, open);
    }
    check("over rest; mkdir hr; deny hr; rm-by-id hr; mkdir hr; put hr/new", 1, "new");
}

#[test]
fn only_an_exact_form_of_a_name_gets_its_restrictions() {
    for surface in ["dav", "rest"] {
        let forms = "put pay.txt~; put .pay.txt.swp; put pay.txt.bak";
        let others = "put pay.bak; put pay.txt.gz; put pay_(conflict_of_interest).txt";
        let open = "pay.bak pay.txt.gz pay (conflict of interest).txt";
        check(&format!("over {surface}; {forms}; {others}"), 1, open);
    }
    check("put a.txt; put a.txt.bak; deny a.txt; put a.txt.bak", 1, "");
    check("mkdir hr; deny hr; put hr.old", 1, "hr.old");
    // It hides nothing, so it is not restricted.
    let mut script = Script::new();
    script.run("put a.txt; deny-cleo-delete a.txt; put a.txt~");
    assert!(!script.find("a.txt~").unwrap().1.has_own_acl());
}

#[test]
fn a_deletion_restricts_only_a_later_upload_of_the_same_content() {
    check("mkdir other; rm pay.txt; put-again other/renamed.txt", 0, "");
    check("rm pay.txt; put pay-final.txt", 0, "pay-final.txt");
    check("mkdir other; rm pay.txt; put other/pay.txt", 0, "pay.txt");
    check("put-again copy.txt; rm pay.txt", 0, "copy.txt");
    check("rm pay.txt; as cleo; put-again copy.txt", 0, "copy.txt");
}

#[test]
fn the_guesses_of_an_earlier_level_stay_until_a_manager_releases_them() {
    let mut script = Script::new();
    script.run("over rest; level 5; put pay.txt.gz; put pay.txt~; mv-by-id pay.txt a; put pay.txt");
    script.run("level 6; wait 1; put a.bak");
    let (ann, bob) = (script.tree.fixture.ann, script.tree.fixture.bob);
    let list = |script: &Script, user| {
        let fixture = &script.tree.fixture;
        let viewer = Viewer::of_user(&fixture.tables, fixture.now, script.caller.tenant, user);
        let rows = carried::list(&fixture.tables, &viewer.unwrap(), fixture.share).unwrap();
        Vec::from_iter(rows.into_iter().map(|it| (it.id, it.origin.fact, it.can_release)))
    };
    let [backup, reused, archive, old] =
        ["a.bak", "pay.txt", "pay.txt.gz", "pay.txt~"].map(|path| script.id(path));
    let expected =
        [(backup, Some(Fact::NameForm), true), (reused, None, true), (archive, None, true)];
    assert_eq!(list(&script, ann), [&expected[..], &[(old, None, true)]].concat());
    assert_eq!((list(&script, bob), script.readable(bob)), (Vec::new(), String::new()));

    // A user has set the permissions of `a`, so they stay.
    let (share, items) = (script.tree.fixture.share, vec![reused, archive, script.id("a")]);
    let release = Command::Permission(PermissionCommand::ReleaseRestrictions { share, items });
    script.run("as cleo");
    assert_eq!(script.apply(release.clone()), Err(Refusal::PermissionDenied));
    script.caller.user = ann;
    script.apply(release).unwrap();
    assert_eq!(script.readable(bob), "pay.txt.gz pay.txt");
    assert_eq!(list(&script, ann).len(), 2);
}
