//! Which deletions the guard holds.

use std::ops::Range;

use super::model::{Model, options};
use crate::Options;

fn careful() -> Options {
    Options { accept_deletions: false, ..options() }
}

fn path(at: u32) -> String {
    format!("{}/{at}", if at < 25 { "d/e" } else { "f" })
}

/// Sixty synced files: 25 in `d/e`, the rest in `f`.
fn synced() -> Model {
    let mut model = Model::default();
    for folder in ["d", "d/e", "f"] {
        model.mkdir_here(folder);
    }
    (0..60).for_each(|at| model.write_here(&path(at), at));
    model.sync(&options());
    model
}

fn files(range: Range<u32>) -> Vec<String> {
    range.map(path).collect()
}

fn check(deleted: &[String], held_files: usize) {
    let mut model = synced();
    deleted.iter().for_each(|path| model.remove_here(path));
    model.write_here("new here", 1000);
    model.write_there("new there", 1001);
    assert_eq!(model.plan(&careful()).held.files, held_files, "{deleted:?}");
    model.sync(&careful());
    let (here, there) = model.contents();
    assert!(here.contains(&1001) && there.contains(&1000), "the rest keeps syncing");
    assert_eq!(there.len() - here.len(), held_files);

    let mut model = synced();
    deleted.iter().for_each(|path| model.remove_there(path));
    model.sync(&careful());
    assert_eq!(model.listing_here(), model.listing_there(), "the server's are never held");
}

#[test]
fn deletions_that_look_like_an_accident_are_held_and_the_rest_syncs() {
    check(&files(0..60), 60);
    check(&files(0..59), 59);
    check(&files(29..60), 31);
}

#[test]
fn ordinary_deletions_are_not_held() {
    check(&files(0..24), 0);
    check(&files(30..60), 0);
    check(&["d".to_owned()], 0);
    check(&files(0..25), 0);
    check(&["d/e".to_owned()], 0);
}

/// C8: emptying a folder is ordinary, unless it is large or may be an unmounted disk.
#[test]
fn an_emptied_folder_is_held_only_if_it_is_large_or_unmounts_go_unnoticed() {
    for (count, detects_unmounts, held) in
        [(40, true, 0), (200, true, 0), (201, true, 201), (20, false, 0), (21, false, 21)]
    {
        let mut model = Model::default();
        model.mkdir_here("d");
        (0..count).for_each(|at| model.write_here(&format!("d/{at}"), at));
        (300..510).for_each(|at| model.write_here(&at.to_string(), at));
        model.sync(&options());
        (0..count).for_each(|at| model.remove_here(&format!("d/{at}")));
        // The deletion outside the emptied folder is not suspicious.
        model.remove_here("300");
        let plan = model.plan(&Options { detects_unmounts, ..careful() });
        assert_eq!(plan.held.files, held, "{count}");
    }
}

#[test]
fn held_deletions_stay_held_however_much_is_added_and_later_ones_pass() {
    let mut model = synced();
    files(29..60).iter().for_each(|path| model.remove_here(path));
    let holding = careful();
    model.held = model.plan(&holding).held.ids;
    (100..200).for_each(|at| model.write_here(&format!("n{at}"), at));
    model.sync(&holding);
    model.remove_here("d/e/0");
    model.sync(&holding);
    assert!(model.there.contains_key("f/59") && !model.there.contains_key("d/e/0"));
    model.sync(&Options { accept_deletions: true, ..holding });
    assert_eq!(model.listing_here(), model.listing_there());
}

#[test]
fn a_repository_may_prune_its_own_files() {
    let mut model = Model::default();
    model.mkdir_here(".git");
    model.mkdir_here(".git/objects");
    model.write_here(".git/HEAD", 1000);
    (0..70).for_each(|at| model.write_here(&format!(".git/objects/{at}"), at));
    model.sync(&options());
    let mut removed = model.clone();
    removed.remove_here(".git");
    assert_eq!(removed.plan(&careful()).held.paths, [".git"]);
    (0..70).for_each(|at| model.remove_here(&format!(".git/objects/{at}")));
    model.sync(&careful());
    assert_eq!(model.listing_there(), ".git/ .git/HEAD=1000 .git/objects/");
}

#[test]
fn moves_are_not_losses() {
    let mut model = synced();
    model.move_here("d", "n");
    model.mkdir_there("m");
    model.move_there("f", "m/f");
    // As when the local move would cross a mount point.
    model.leave_behind("f");
    model.sync(&careful());
    assert_eq!(model.listing_here(), model.listing_there());
    assert!(model.here.contains_key("m/f/59") && model.there.contains_key("n/e/0"));
}

#[test]
fn in_a_replaced_folder_every_deletion_is_held_and_an_empty_one_is_not_written_to() {
    let replaced = Options { other_folder: true, ..careful() };
    let mut model = synced();
    model.remove_here("d/e/1");
    model.write_there("new", 1000);
    let plan = model.plan(&replaced);
    assert_eq!((plan.held.files, plan.steps.len(), plan.held.is_paused), (1, 1, false));
    model.here.clear();
    let plan = model.plan(&replaced);
    assert_eq!((plan.held.files, plan.steps.len(), plan.held.is_paused), (60, 0, true));
}

#[test]
fn an_empty_folder_with_another_inode_may_be_a_mount_point_unless_it_is_new() {
    let mut model = synced();
    model.mkdir_here("m");
    model.write_here("m/x", 100);
    model.sync(&options());
    model.remove_here("m");
    model.mkdir_here("m");
    model.write_there("m/y", 101);
    let plan = model.plan(&careful());
    assert_eq!((plan.held.files, plan.steps.len()), (1, 0));
    assert_eq!(model.plan(&Options { last_scan: Some(1), ..careful() }).held.files, 0);
}
