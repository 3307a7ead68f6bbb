//! The temporary file of a save reaches no other user, and an ordinary file reaches everyone.

use raft_meta::query::draft;
use raft_schema::command::Command;
use raft_schema::command::save::SaveCommand;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::item::{ItemId, Versions};

use super::{Script, check};

#[test]
fn a_temporary_name_beside_a_restricted_file_is_private_until_it_moves() {
    let macos = "mkdir .TemporaryItems; put .TemporaryItems/pay.txt";
    for (steps, version, open) in [
        ("put 8F3A21C0; put sedK3x9Qa; wait 90000", 1, ""),
        ("level 6; put 8F3A21C0", 1, "8F3A21C0"),
        ("over rest; put 8F3A21C0", 1, "8F3A21C0"),
        ("put 8F3A21C0; mv 8F3A21C0 pay.txt", 2, ""),
        ("put 8F3A21C0; rm pay.txt; mv 8F3A21C0 pay.txt", 2, ""),
        ("put 8F3A21C0; wait 601; mv 8F3A21C0 pay.txt", 2, ""),
        ("put 8F3A21C0; mv 8F3A21C0 new.txt", 1, "new.txt"),
        ("put 8F3A21C0; mv 8F3A21C0 ~WRD0001.tmp", 1, ""),
        ("put 8F3A21C0; wait 601; mv 8F3A21C0 recovered.txt", 1, ""),
        ("put a.txt; put 8F3A21C0; mv 8F3A21C0 a.txt", 1, "a.txt"),
        ("mkdir a; put a/8F3A21C0", 1, "8F3A21C0"),
        ("as bob; put 8F3A21C0", 1, "8F3A21C0"),
        (macos, 1, ""),
        (&format!("{macos}; mv .TemporaryItems/pay.txt pay.txt"), 2, ""),
        ("mkdir .TemporaryItems; put .TemporaryItems/a.txt", 1, "a.txt"),
    ] {
        check(steps, version, open);
    }
    let mut script = Script::new();
    script.run("put a.txt");
    let document = script.id("a.txt");
    script.run("put 8F3A21C0; mv 8F3A21C0 a.txt");
    assert_eq!(script.id("a.txt"), document);
}

/// Returns whether Ann, and whether Bob, waits for the file `new`, or `a/new`.
fn waits(steps: &str) -> [bool; 2] {
    let mut script = Script::new();
    script.run(steps);
    let found = script.tree.items().into_iter().find(|(_, item)| item.name.as_str() == "new");
    let Some((ItemId::File(file), _)) = found else { panic!("{steps}") };
    let fixture = &script.tree.fixture;
    let versions = table::all::<Versions>(&fixture.tables, &(fixture.tenant, file)).unwrap();
    let (_, version) = versions.last().unwrap();
    [fixture.ann, fixture.bob].map(|user| {
        draft::held_until(&fixture.tables, &fixture.viewer(user), file, version).unwrap().is_some()
    })
}

#[test]
fn others_wait_briefly_for_any_other_new_file_beside_a_restricted_one() {
    for steps in ["put new", "reserve new; wait 60; put new", "rm pay.txt; put new"] {
        assert_eq!(waits(steps), [false, true], "{steps}");
    }
    for steps in [
        "put new; wait 5",
        "put new; wait 601; put new",
        "level 6; put new",
        "over rest; put new",
        "mkdir a; put a/new",
        "lift pay.txt; put new",
    ] {
        assert_eq!(waits(steps), [false; 2], "{steps}");
    }
    let mut script = Script::new();
    script.run("put new; as bob");
    let copy = script.command(&["cp", "new", "copy"]);
    assert!(matches!(script.apply(copy), Err(Refusal::FileLocked { .. })));
    script.run("wait 5; cp new copy");
}

#[test]
fn a_refused_save_restricts_only_its_own_draft() {
    for (steps, target, open) in [
        ("put new", "pay.txt", ""),
        ("put new; mv pay.txt pay.txt~", "pay.txt", ""),
        ("put a.txt; put new", "a.txt", "a.txt new"),
        ("put new; wait 601", "pay.txt", "new"),
        ("put new; as cleo", "pay.txt", "new"),
    ] {
        let mut script = Script::new();
        script.run(steps);
        let (ItemId::File(file), (to, name)) = (script.id("new"), script.place(target)) else {
            panic!("{steps}")
        };
        script.apply(Command::Save(SaveCommand::RestrictDraft { file, to, name })).unwrap();
        assert_eq!(script.readable(script.tree.fixture.bob), open, "{steps}");
    }
}
