//! Weak evidence does not make one item of two.

use node_base::NamePolicy;

use super::model::{Here, Model, options};
use crate::identify::matching::Matching;
use crate::plan::ambiguities::ambiguities;
use crate::{Options, Step};

const CLIENTS: [&str; 6] = ["a/", "a/x", "a/y", "b/", "b/x", "b/y"];

/// Two folders hold files of the same names, sizes and times, on a disk without birth times.
fn lookalikes() -> Model {
    let mut model = Model { lacks_birth_times: true, ..Model::default() };
    for (at, path) in (0..).zip(CLIENTS) {
        match path.strip_suffix('/') {
            Some(folder) => model.mkdir_here(folder),
            None => model.write_here(path, 2 * at),
        }
    }
    for here in model.here.values_mut() {
        if let Here::File { modified, .. } = here {
            *modified = 0;
        }
    }
    model.sync(&options());
    model
}

#[test]
fn new_inode_numbers_alone_change_nothing() {
    let mut distinct = Model { lacks_birth_times: true, ..Model::default() };
    distinct.create(&CLIENTS);
    for mut model in [distinct, lookalikes()] {
        let before = model.there.clone();
        for shift in 1..CLIENTS.len() {
            model.renumber(shift);
            let steps = model.sync(&options());
            let is_local = |it: &Step| matches!(it, Step::Adopt { .. } | Step::Rebase { .. });
            assert!(steps.iter().all(is_local), "{shift}: {steps:?}");
            assert_eq!(model.there, before);
        }
    }
}

#[test]
fn an_inode_in_a_replaced_root_is_no_move() {
    for other_folder in [false, true] {
        let mut model = Model::default();
        model.create(&CLIENTS);
        model.move_here("a/x", "b/z");
        // This leaves only the inode as evidence.
        if let Some(Here::File { content, .. }) = model.here.get_mut("b/z") {
            *content += 100;
        }
        let steps = model.sync(&Options { other_folder, ..options() });
        let is_moved = steps.iter().any(|step| matches!(step, Step::MoveRemote { .. }));
        assert_eq!(is_moved, !other_folder, "{steps:?}");
    }
}

#[test]
fn changes_beside_new_inode_numbers_reach_their_own_items() {
    for shift in 1..CLIENTS.len() {
        let mut model = lookalikes();
        let before = model.there.clone();
        model.write_here("a/x", 21);
        model.move_here("b", "c");
        model.renumber(shift);
        model.sync(&options());
        assert_eq!(model.listing_here(), model.listing_there());
        for (now, was) in [("a", "a"), ("a/x", "a/x"), ("c", "b"), ("c/x", "b/x"), ("c/y", "b/y")] {
            assert_eq!(model.there[now].id(), before[was].id(), "{shift}: {now}");
        }
    }
}

#[test]
fn a_real_swap_of_lookalikes_is_a_swap() {
    let mut model = lookalikes();
    let before = model.there.clone();
    for (from, to) in [("a", "t"), ("b", "a"), ("t", "b")] {
        model.move_here(from, to);
    }
    model.sync(&options());
    assert_eq!((&model.there["a"], &model.there["a/x"]), (&before["b"], &before["b/x"]));
}

#[test]
fn a_new_inode_number_is_no_unsent_change() {
    for (is_edited, expected) in [(false, 0), (true, 1)] {
        let mut model = lookalikes();
        model.move_there("a/x", "b/z");
        model.renumber(3);
        if is_edited {
            model.write_here("a/x", 21);
        }
        let trees = model.identified(&options()).0;
        assert_eq!(ambiguities(&Matching::of(&trees, &options()), &options()).len(), expected);
    }
}

#[test]
fn a_folder_that_was_left_out_for_its_name_does_not_become_its_deleted_namesake() {
    for (was_left_out, lacks_birth_times) in [(true, false), (true, true), (false, false)] {
        let mut model = Model { lacks_birth_times, ..Model::default() };
        model.create(&["Bid/", "Bid/a", "z"]);
        let (old, before) = (model.there["Bid"].clone(), i64::from(model.next()));
        model.mkdir_here("bid");
        model.write_here("bid/b", 7);
        let last_scan = Some(if was_left_out { model.next().into() } else { before });
        model.remove_here("Bid");
        model.sync(&Options { policy: NamePolicy::Portable, last_scan, ..options() });
        assert_eq!(model.listing_there(), "bid/ bid/b=7 z=2");
        assert_eq!(model.there["bid"] == old, !was_left_out);
    }
}
