//! Each origin of a write, from both sides.

use super::device::{Device, NOW_MS, Round};
use super::holds::{is_synced, run, team, transfers};
use crate::plan::predecessors::Lineage;
use crate::{
    Action, Arrival, Base, Cause, Departure, Local, Mark, MovePolicy, Notice, Remote, Stage,
};

#[test]
fn a_write_gets_the_restrictions_of_what_it_comes_from_and_no_others() {
    for (script, path, expected) in [
        ("mv pay pay~; write pay", "pay~", true),
        ("cp pay pay.bak", "pay.bak", true),
        ("save pay; mv pay wages", "wages", true),
        ("save board/plan; mv board/plan idea", "idea", true),
        ("their-rm board; write board/plan", "board", true),
        ("purge pay; write pay", "pay", true),
        ("purge docs/menu; write docs/menu", "docs/menu", true),
        ("their-write pay; write pay", "pay (", true),
        ("lock pay; their-write pay; write pay", "pay (", true),
        ("their-write docs/menu; write docs/menu", "docs/menu (", false),
        ("save docs/menu; mv docs/menu list", "list", false),
        ("cp pay pay.bak; their-mv pay docs/pay", "pay.bak", true),
        ("mv board/plan plan; their-rm board", "plan", true),
        ("mv docs/menu menu; their-rm docs", "menu", false),
        ("save-as pay wages; mv pay pay~", "wages", true),
        ("save-as pay new; mv pay docs/old; mv new pay", "pay", true),
        ("save-as pay new; mv pay docs/old; mv new pay; cp pay pay~", "pay~", true),
        ("mv pay docs/p; sync; mv docs d; save-as d/p n; mv d/p d/old; mv n d/p", "d/p", true),
        ("save-as pay wages", "wages", false),
        ("rm pay; write wages", "wages", false),
        ("rm pay; sync; write pay", "pay", false),
        ("their-rm docs; write docs/menu", "docs/menu", false),
    ] {
        let mut device = team();
        run(&mut device, script);
        let found = device.model.there.keys().find(|it| it.starts_with(&format!("0/{path}")));
        assert_eq!(device.has_restrictions(found.unwrap()), expected, "{script}");
    }
}

#[test]
fn content_that_returns_or_comes_from_another_folder_keeps_its_restrictions() {
    let mut device = team();
    let content = device.model.content_here("0/pay").unwrap();
    run(&mut device, "rm pay");
    device.model.write_here("0/pay", content);
    device.sync();
    assert!(device.has_restrictions("0/pay"));

    for is_restricted in [true, false] {
        let mut device = team();
        let mut from = Departure::new(&device.model.base, "0/pay", Cause::Missing);
        from.base = Base::Folder { id: "fld_far".into(), inode: from.base.inode() };
        device.restricted.extend(is_restricted.then(|| "fld_far".to_owned()));
        let (path, source, place) = ("new".into(), String::new(), String::new());
        device.nominations.arrivals.push(Arrival { path, has_inode: true, from, source, place });
        run(&mut device, "mkdir new");
        assert_eq!(device.has_restrictions("0/new"), is_restricted);
    }

    let mut device = team();
    let (id, mut notes) = (device.model.there["0/docs"].id().to_owned(), device.notes(0));
    notes.marks.insert(id, Mark::Lost { fingerprint: None, at: NOW_MS });
    device.store(0, &mut notes);
    run(&mut device, "write docs/new; write other");
    assert!(device.has_restrictions("0/docs/new") && !device.has_restrictions("0/other"));
}

#[test]
fn only_a_copy_that_sync_made_is_sent_as_a_conflict() {
    let mut device = team();
    device.disk.unread.insert("docs".into(), String::new());
    run(&mut device, "their-write docs/menu; write docs/menu");
    device.disk.unread.clear();
    device.model.write_here("0/pay (conflict of 1)", 7);
    let round = run(&mut device, "mv docs papers");
    let conflicts = Vec::from_iter(transfers(&round).flat_map(|it| &it.origins.conflicts));
    assert!(
        matches!(conflicts[..], [(path, it)] if path.starts_with("papers/") && it.name == "menu")
    );
}

#[test]
fn a_conflict_copy_stays_one_under_the_servers_name_but_not_under_a_colleagues() {
    for (name, original) in [("menu (conflict of 99)", Some("menu")), ("lunch", None)] {
        let mut device = team();
        run(&mut device, "their-write docs/menu; write docs/menu");
        let copy = device.model.there.keys().find(|it| it.contains("conflict")).unwrap().clone();
        device.model.move_there(&copy, &format!("0/docs/{name}"));
        device.sync();
        assert_eq!(device.notes(0).original_of(name), original);
    }
}

#[test]
fn a_deleted_file_returns_with_its_id_if_it_has_an_edit_or_was_being_saved() {
    for (script, path) in [
        ("their-rm pay; write pay", "0/pay"),
        ("their-rm docs/menu; write docs/menu; mkdir new; mv docs new/docs", "0/new/docs/menu"),
        ("write pay.tmp; sync; rm pay; sync; mv pay.tmp pay", "0/pay"),
    ] {
        let mut device = team();
        let was = if path == "0/pay" { path } else { "0/docs/menu" };
        let id = device.model.there[was].id().to_owned();
        device.pass.busy.insert("pay.tmp".into());
        let round = run(&mut device, script);
        assert!(matches!(round.decisions[0].action, Action::Restore(_)), "{script}");
        assert!(script.contains(".tmp") || device.model.there[path].id() == id, "{script}");
    }
}

#[test]
fn an_edit_stays_in_its_moved_folder_if_its_item_returns_to_the_old_readers() {
    let mut device = team();
    let original = device.model.there["0/docs/menu"].clone();
    device.pass.moves = MovePolicy::Allow;
    device.disk.locked.insert("0/board/docs/menu".into());
    run(&mut device, "their-rm docs/menu; mv docs board/docs");
    device.disk.locked.clear();
    device.model.there.insert("0/menu".into(), original);
    run(&mut device, "write board/docs/menu");
    assert!(is_synced(&device) && device.model.there.contains_key("0/board/docs/menu"));
    assert_eq!(device.model.content_there("0/menu"), Some(4));
}

#[test]
fn an_edit_follows_its_item_out_of_a_moved_folder_if_the_readers_are_the_same() {
    let mut device = team();
    let original = device.model.there["0/docs/menu"].clone();
    device.disk.locked.insert("0/new/docs/menu".into());
    run(&mut device, "mkdir new; their-rm docs/menu; mv docs new/docs");
    device.disk.locked.clear();
    device.model.there.insert("0/menu".into(), original);
    run(&mut device, "write new/docs/menu");
    assert!(is_synced(&device) && !device.model.there.contains_key("0/new/docs/menu"));
    assert_ne!(device.model.content_there("0/menu"), Some(4));
}

/// Returns the declarations of a round as `PATH KIND`, with `-` before those for existing files.
fn declared(round: &Round) -> String {
    let mut found = Vec::new();
    for it in transfers(round).map(|it| &it.origins) {
        for (mark, all) in [("", &it.writes), ("-", &it.existing)] {
            for (path, origin) in all.iter().flat_map(|it| it.1.iter().map(move |own| (it.0, own)))
            {
                let kind = match () {
                    () if origin.ids.is_empty() => "private",
                    () if origin.is_optional => "optional",
                    () if origin.may_be_open => "unknown",
                    () => "restricted",
                };
                found.push(format!("{mark}{path} {kind}"));
            }
        }
    }
    found.join(", ")
}

#[test]
fn only_what_the_server_would_not_restrict_by_itself_is_declared() {
    for (script, expected) in [
        ("cp pay pay.bak", "pay.bak restricted"),
        ("purge docs/menu; write docs/menu", "docs/menu unknown"),
        ("their-rm docs; write docs/new", "docs optional"),
        ("their-rm board; write board/plan", "board restricted, board/plan optional"),
        ("mv board/plan board/plan~; write board/plan", ""),
        ("mv docs/menu menu; their-rm docs", "menu unknown"),
        ("their-write pay; write pay", ""),
        ("write draft.tmp; sync; mv draft.tmp pay", "-draft.tmp restricted"),
    ] {
        assert_eq!(declared(&run(&mut team(), script)), expected, "{script}");
    }
    let mut device = team();
    let (id, mut notes) = (device.model.there["0/pay"].id().to_owned(), device.notes(0));
    notes.marks.insert(id, Mark::Lost { fingerprint: None, at: NOW_MS });
    device.store(0, &mut notes);
    assert_eq!(declared(&run(&mut device, "cp pay pay.bak")), "pay.bak private");
}

#[test]
fn a_backup_that_is_renamed_before_it_could_be_sent_stays_restricted() {
    let mut device = team();
    device.pass.busy.insert("pay.bak".into());
    run(&mut device, "cp pay pay.bak; sync; mv pay.bak other");
    assert!(device.has_restrictions("0/other"));
}

fn inherits(round: &Round) -> bool {
    round
        .decisions
        .iter()
        .flat_map(|it| &it.notices)
        .any(|it| matches!(it, Notice::Inherits { .. }))
}

#[test]
fn the_user_learns_that_a_similar_file_is_restricted() {
    assert!(inherits(&run(&mut team(), "save board/plan; mv board/plan idea")));
    assert!(!inherits(&run(&mut team(), "save board/plan; mv board/plan board/idea")));
}

#[test]
fn an_arrival_inherits_unless_it_is_a_copy_or_the_server_has_it_unchanged() {
    for (script, path, has_inode, expected) in [
        ("cp pay new", "new", true, true),
        ("cp pay new", "new", false, false),
        ("write pay", "pay", true, true),
        ("", "pay", true, false),
    ] {
        let mut device = team();
        let from = Departure::new(&device.model.base, "0/pay", Cause::Missing);
        device.model.base.retain(|at, _| *at != format!("0/{path}"));
        let (source, place) = (String::new(), String::new());
        let arrival = Arrival { path: path.into(), has_inode, from, source, place };
        device.nominations.arrivals.push(arrival);
        assert_eq!(inherits(&run(&mut device, script)), expected, "{script} {has_inode}");
    }
}

#[test]
fn without_birth_times_a_reused_number_alone_is_no_origin() {
    for (to, has_number, has_time, stage, expected) in [
        ("0/docs/pay", true, false, Stage::New, true),
        ("0/docs/pay", true, false, Stage::Past, false),
        ("0/other", true, false, Stage::New, false),
        ("0/other", false, true, Stage::Past, true),
        ("0/docs/pay", false, false, Stage::New, false),
    ] {
        let mut model = team().model;
        model.lacks_birth_times = true;
        let mut departure = Departure::new(&model.base, "0/pay", Cause::Missing);
        model.move_here("0/pay", to);
        let mut trees = model.trees();
        let (Base::File(was), Some(Local::File(now))) =
            (&mut departure.base, trees.local.get_mut(to))
        else {
            panic!("both are files")
        };
        was.stamp.inode.born = 0;
        now.stamp.inode.number += if has_number { 0 } else { 1_000 };
        now.stamp.modified += if has_time { 0 } else { 5 };
        let lineage = Lineage::new(&trees, [(&departure, stage)].into_iter(), |_| true);
        assert_eq!(!lineage.of_write(to, true).is_empty(), expected, "{to} {stage:?}");
    }
}

#[test]
fn what_is_unsent_at_the_path_of_a_lost_item_is_an_edit_of_it() {
    let mut model = team().model;
    let departure = Departure::new(&model.base, "0/pay", Cause::Unlinked);
    model.remove_here("0/pay");
    model.write_here("0/pay", 7);
    let trees = model.trees();
    for (stage, expected) in [(Stage::Lingering, 1), (Stage::Past, 0)] {
        let lineage = Lineage::new(&trees, [(&departure, stage)].into_iter(), |_| true);
        assert_eq!(lineage.of_write("0/pay", true).len(), expected);
    }
}

#[test]
fn the_files_of_a_folder_that_merges_into_another_come_from_it() {
    let mut model = team().model;
    let departure = Departure::new(&model.base, "0/board", Cause::Unlinked);
    model.move_here("0/board", "0/other");
    model.write_here("0/other/new", 7);
    let mut trees = model.trees();
    for is_merged in [false, true] {
        trees.remote.extend(is_merged.then(|| ("0/other".into(), Remote::Folder("fld_x".into()))));
        let lineage = Lineage::new(&trees, [(&departure, Stage::New)].into_iter(), |_| true);
        assert_eq!(lineage.of_write("0/other/new", true).len(), usize::from(is_merged));
    }
}

/// Two synced folders. `0/pay` and `1/board` are restricted.
fn two_folders() -> Device {
    let mut device = Device::with(&["0/", "0/a/", "0/a/note", "0/a/x", "0/pay", "1/", "1/board/"]);
    ["0/pay", "1/board"].iter().for_each(|path| device.restrict(path));
    device.pass.moves = MovePolicy::Allow;
    device.sync();
    device
}

#[test]
fn the_backup_of_a_restricted_file_stays_restricted_in_another_folder() {
    for backup in ["pay~", "~WRL0001.tmp"] {
        let mut device = two_folders();
        run(&mut device, &format!("mv pay ../1/{backup}; write ../1/pay"));
        assert!(device.has_restrictions(&format!("1/{backup}")), "{backup}");
    }
}

#[test]
fn a_file_that_left_a_folder_does_not_get_the_restrictions_of_its_new_place() {
    let mut device = two_folders();
    run(&mut device, "save a/note; mv a/note idea; mv a ../1/board/a");
    assert!(device.model.there.contains_key("1/board/a/x") && !device.has_restrictions("0/idea"));
}

#[test]
fn an_item_that_went_to_another_synced_folder_outlasts_the_deletion_of_its_old_one() {
    for is_restricted in [false, true] {
        let mut device = two_folders();
        if is_restricted {
            device.restrict("0/a");
        }
        run(&mut device, "sync");
        device.model.move_here("0/a/note", "1/note");
        device.model.remove_there("0/a");
        let expected = if is_restricted { "note restricted" } else { "note unknown" };
        assert_eq!(declared(&device.round(1)), expected);
        assert_eq!(device.has_restrictions("1/note"), is_restricted);
    }
}

#[test]
fn a_file_that_waits_in_the_place_of_a_restricted_one_is_no_edit_of_it() {
    let mut device = two_folders();
    run(&mut device, "write ../1/y; sync; write pay");
    device.pass.moves = MovePolicy::Ask;
    let swap = "mv pay ../1/board/pay; mv ../1/y pay; write pay";
    let round = run(&mut device, &format!("write pay; {swap}; their-write pay; their-rm ../1/y"));
    assert!(!round.holds.is_empty());
    device.pass.moves = MovePolicy::Allow;
    run(&mut device, "sync");
    assert!(is_synced(&device) && !device.has_restrictions("0/pay"));
}

#[test]
fn a_backup_stays_restricted_if_it_is_dragged_to_another_folder_before_it_was_sent() {
    let mut device = two_folders();
    device.pass.busy.insert("pay~".into());
    run(&mut device, "mv pay pay~; write pay; sync; mv pay~ ../1/copy");
    assert!(device.has_restrictions("1/copy"));
}

#[test]
fn a_file_that_swaps_places_with_a_deleted_one_is_no_edit_of_it() {
    let mut device = two_folders();
    let swap = "mv a/pay ../1/pay; mv ../1/new a/pay";
    run(&mut device, &format!("mv pay a/pay; sync; write ../1/new; their-rm a; {swap}"));
    assert_eq!(["0/a/pay", "1/pay"].map(|it| device.has_restrictions(it)), [false, true]);
}

#[test]
fn an_unsent_conflict_copy_stays_restricted_through_a_save() {
    let mut device = team();
    device.model.write_there("0/pay", 7);
    device.model.write_here("0/pay", 8);
    device.steps_left = Some(1);
    device.round(0);
    device.steps_left = None;
    let copy = device.model.here.keys().find(|it| it.contains("conflict")).unwrap().clone();
    device.model.remove_here(&copy);
    device.model.write_here(&copy, 9);
    device.sync();
    assert!(device.has_restrictions(&copy));
}

#[test]
fn an_item_that_both_sides_took_out_of_a_moved_folder_is_not_doubled() {
    let mut device = two_folders();
    device.model.move_here("0/a", "1/a");
    device.round(0);
    run(&mut device, "their-mv ../1/a/note ../1/note; mv ../1/a/note note; mv pay ../1/a/note");
    device.sync();
    let contents =
        Vec::from_iter(device.model.there.keys().filter_map(|it| device.model.content_there(it)));
    assert_eq!(contents.len(), 3, "{}", device.model.listing_there());
}

#[test]
fn a_rescued_file_keeps_its_restrictions_if_it_is_dragged_on_before_it_was_sent() {
    let mut device = two_folders();
    device.pass.busy.extend(["pay", "note"].map(String::from));
    run(&mut device, "mv pay a/p; sync; mv a/p pay; mv a/note note; their-rm a");
    device.model.move_here("0/pay", "1/p");
    device.model.move_here("0/note", "1/n");
    assert_eq!(declared(&device.round(1)), "n unknown, p restricted");
}

#[test]
fn the_backup_of_another_file_is_no_successor_of_a_similar_one() {
    let mut device = team();
    let script = "save-as pay docs/like; sync; rm pay; mv docs/like docs/like~; write docs/like";
    run(&mut device, script);
    assert!(!device.has_restrictions("0/docs/like~"));
}

#[test]
fn the_backup_of_another_file_is_no_move_of_an_equal_one() {
    let mut device = team();
    run(&mut device, "cp docs/menu like; sync; mv like like.bak");
    let id = device.model.there["0/docs/menu"].id().to_owned();
    run(&mut device, "write like; rm docs/menu");
    assert!(device.model.there.values().all(|it| it.id() != id));
}
