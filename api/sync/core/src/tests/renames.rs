//! An item keeps its id, and so its versions and permissions, however it is renamed.

use super::model::{EXCLUDED, Model, options};
use crate::NameProblem;

/// Syncs `before`, applies `change`, and syncs again. `expected` lists the server's items, each
/// with the path that its id had before, or `new`. It must hold without birth times too.
pub(super) fn check(before: &[&str], change: impl Fn(&mut Model), expected: &str) {
    check_each(before, change, [expected; 2]);
}

/// `expected` has the result on a disk with birth times, and on one without them.
fn check_each(before: &[&str], change: impl Fn(&mut Model), expected: [&str; 2]) {
    for (lacks_birth_times, expected) in [false, true].into_iter().zip(expected) {
        let mut model = Model { lacks_birth_times, ..Model::default() };
        model.create(before);
        let old = model.there.clone();
        change(&mut model);
        model.sync(&options());
        assert_eq!(model.listing_here(), model.listing_there());
        let origin = |id: &str| old.iter().find(|(_, was)| was.id() == id).map(|(path, _)| path);
        let items = model.there.iter().map(|(path, there)| {
            format!("{path}<{}", origin(there.id()).map_or("new", String::as_str))
        });
        assert_eq!(items.collect::<Vec<_>>().join(" "), expected, "{lacks_birth_times}");
    }
}

#[test]
fn an_item_that_is_also_edited_or_empty_or_has_a_renamed_child() {
    let change = |model: &mut Model| {
        model.write_here("x", 11);
        model.move_here("x", "x2");
        model.move_here("empty", "empty2");
        model.move_here("d", "e");
        model.move_here("e/a", "e/b");
    };
    // An inode number alone may have been reused, and a similar name is no evidence.
    let expected = ["e<d e/b<d/a empty2<empty x2<x", "e<d e/b<d/a empty2<new x2<new"];
    check_each(&["x", "empty/", "d/", "d/a"], change, expected);
}

#[test]
fn something_else_takes_the_old_name() {
    let new_folder = |model: &mut Model| {
        model.move_here("d", "e");
        model.mkdir_here("d");
    };
    check(&["d/", "d/a"], new_folder, "d<new e<d e/a<d/a");
    let rotation = |model: &mut Model| {
        model.move_here("b", "c");
        model.move_here("a", "b");
        model.write_here("a", 11);
    };
    check(&["a", "b"], rotation, "a<new b<a c<b");
}

#[test]
fn swaps_on_either_side() {
    let change = |model: &mut Model| {
        for (from, to) in [("a", "t"), ("b", "a"), ("t", "b")] {
            model.move_here(from, to);
        }
        for (from, to) in [("d/e", "t"), ("d", "t/e"), ("t", "d")] {
            model.move_there(from, to);
        }
    };
    check(&["a", "b", "d/", "d/e/"], change, "a<b b<a d<d/e d/e<d");
}

#[test]
fn a_copy_followed_by_a_deletion_is_found_by_content() {
    let change = |model: &mut Model| {
        model.mkdir_here("e");
        model.write_here("e/a", 1);
        model.write_here("e/b", 12);
        model.remove_here("d");
    };
    check(&["d/", "d/a", "d/b"], change, "e<d e/a<d/a e/b<d/b");
}

#[test]
fn two_folders_renamed_to_one_name_stay_apart() {
    let change = |model: &mut Model| {
        model.move_there("d", "n");
        model.move_here("e", "n");
    };
    check(&["d/", "d/a", "e/", "e/b"], change, "n<d n (conflict)<e n (conflict)/b<e/b n/a<d/a");
}

#[test]
fn folders_moved_into_each_other_follow_the_server() {
    let change = |model: &mut Model| {
        model.move_there("d", "e/d");
        model.move_here("e", "d/e");
    };
    check(&["d/", "e/"], change, "e<e e/d<d");
}

#[test]
fn a_rename_over_a_file_is_a_save_only_from_a_temporary_name() {
    check(&["a", "b"], |model| model.move_here("a", "b"), "b<a");
    check(&["b.tmp", "b"], |model| model.move_here("b.tmp", "b"), "b<b");
    check(&["sedX4k2p9", "b"], |model| model.move_here("sedX4k2p9", "b"), "b<b");
    check(&["table", "b"], |model| model.move_here("table", "b"), "b<table");
}

#[test]
fn a_refused_rename_is_undone_and_updates_arrive() {
    let change = |model: &mut Model| {
        model.move_here("d", "mine");
        model.write_there("d/a", 11);
        model.write_there("d/b", 12);
        model.locked.insert(String::new());
    };
    check(&["d/", "d/a"], change, "d<d d/a<d/a d/b<new");
}

#[test]
fn a_rename_to_an_excluded_name_deletes_nothing_and_updates_still_arrive() {
    let mut model = Model { has_filter: true, ..Model::default() };
    model.create(&["d/", "d/a", "d/b"]);
    model.move_here("d", EXCLUDED);
    let plan = model.plan(&options());
    assert_eq!(plan.steps, []);
    assert_eq!(plan.skipped[0].reason, NameProblem::Renamed(EXCLUDED.to_owned()));
    model.write_there("d/a", 11);
    model.sync(&options());
    assert_eq!(model.listing_here(), "d/ d/a=11 d/b=2 z~/ z~/a=1 z~/b=2");
}

#[test]
fn a_new_folder_with_only_some_children_of_a_departed_one_is_new() {
    for (moved, is_same) in [(&["a", "b"][..], false), (&["a", "b", "c"], true)] {
        let mut model = Model::default();
        model.create(&["d/", "d/a", "d/b", "d/c"]);
        let old = model.there.clone();
        model.mkdir_here("e");
        for name in moved {
            model.move_here(&format!("d/{name}"), &format!("e/{name}"));
        }
        model.remove_here("d");
        model.sync(&options());
        assert_eq!(model.there["e"].id() == old["d"].id(), is_same, "{moved:?}");
        assert_eq!(model.there["e/a"].id(), old["d/a"].id());
    }
}
