//! A save keeps the document, and everything else names the restricted item that it comes from.

use std::collections::BTreeSet;

use super::model::{Model, options};
use super::renames::check;
use crate::identify::matching::Matching;
use crate::plan::predecessors::Lineage;
use crate::{Cause, Departure, Stage, Trees};

fn departures(trees: &Trees) -> Vec<Departure> {
    crate::identify::departures::departures(&Matching::of(trees, &options()))
}

/// Runs commands such as `mv a b; write a; rm b; sync`.
fn run(model: &mut Model, script: &str) {
    for command in script.split("; ") {
        match command.split(' ').collect::<Vec<_>>()[..] {
            ["mv", from, to] => model.move_here(from, to),
            ["rm", path] => model.remove_here(path),
            ["purge", path] => model.remove_there(path),
            ["write", path] => model.write_here(path, 100 + model.count),
            ["sync"] => {
                let found = departures(&model.trees()).into_iter();
                let found = found.filter(|departure| departure.cause == Cause::SetAside);
                model.set_aside.extend(found.map(|it| (it.base.id().to_owned(), it.path)));
                model.sync(&options());
            }
            _ => panic!("{command} is no command"),
        }
    }
}

#[test]
fn each_save_keeps_the_document_wherever_rounds_fall_within_it() {
    for (save, expected) in [
        ("write sedX4k2p9; mv sedX4k2p9 a", "a<a"),
        ("write sedX4k2p9; mv a a.bak; mv sedX4k2p9 a", "a<a a.bak<new"),
        ("mv a a~; write a", "a<a a~<new"),
        ("mv a a~; write a; rm a~", "a<a"),
        ("write 1.tmp; mv a 2.tmp; mv 1.tmp a; rm 2.tmp", "a<a"),
    ] {
        let steps: Vec<&str> = save.split("; ").chain(save.split("; ")).collect();
        for rounds in 0..1_u32 << steps.len() {
            let change = |model: &mut Model| {
                let id = model.there["a"].id().to_owned();
                for (at, step) in steps.iter().enumerate() {
                    run(model, step);
                    if rounds >> at & 1 == 1 || at + 1 == steps.len() / 2 {
                        run(model, "sync");
                    }
                }
                model.sync(&options());
                assert_eq!(model.there["a"].id(), id, "{save}: {rounds:b}\n{}", model.describe());
            };
            check(&["a"], change, expected);
        }
    }
}

#[test]
fn weak_evidence_gives_no_identity() {
    check(&["pay.txt"], |model| run(model, "rm pay.txt; write pay-2.txt"), "pay-2.txt<new");
    check(&["a", "d/"], |model| run(model, "rm a; write d/a"), "d<d d/a<new");
    check(&["a"], |model| run(model, "mv a b; sync; write a"), "a<new b<a");
    let equal_backup = |model: &mut Model| {
        model.write_here("b", 0);
        run(model, "sync; rm b; mv a a.bak; write a");
    };
    check(&["a", "b"], equal_backup, "a<a a.bak<new");
    let moved = |model: &mut Model| {
        run(model, "rm a; write d/a");
        model.moved_from.insert("d/a".to_owned(), vec![String::new()]);
    };
    check(&["a", "d/"], moved, "d<d d/a<a");
}

#[test]
fn new_content_names_its_restricted_origins() {
    for (script, path, expected) in [
        ("mv pay pay.bak; write pay", "pay.bak", "pay"),
        ("write pay.bak", "pay.bak", "pay"),
        ("rm pay; write open/pay", "open/pay", ""),
        ("write pay.txt", "pay.txt", ""),
        ("mv menu menu.bak; mv pay menu", "menu", "pay"),
        ("purge board; write board/a; mv board/a b", "b", "board/a"),
        ("purge board; mv board open/c", "open/c", "board"),
        ("rm pay; write menu", "menu", ""),
        ("rm pay; write wages", "wages", ""),
        ("rm pay; rm menu; write menu", "menu", ""),
        ("rm pay; write open/other", "open/other", ""),
        ("rm menu; write other", "other", ""),
        ("mv pay wages; write other", "other", ""),
    ] {
        let mut model = Model::default();
        model.create(&["pay", "menu", "board/", "board/a", "open/"]);
        let restricted = ["pay", "board"].map(|path| model.there[path].id().to_owned());
        run(&mut model, script);
        let trees = model.trees();
        let departures = departures(&trees);
        let is_restricted = |id: &str| restricted.iter().any(|known| known == id);
        let lineage =
            Lineage::new(&trees, departures.iter().map(|it| (it, Stage::New)), is_restricted);
        let found = lineage.of_write(path, !trees.remote.contains_key(path));
        let found: BTreeSet<&str> = found.iter().map(|it| it.path.as_str()).collect();
        assert_eq!(Vec::from_iter(found).join(" "), expected, "{script}");
    }
}

#[test]
fn a_path_counts_only_while_an_edit_of_a_lost_item_is_unsent() {
    let mut model = Model::default();
    model.create(&["pay"]);
    let (restricted, base) = (model.there["pay"].id().to_owned(), model.trees().base);
    run(&mut model, "rm pay; sync; write other; write pay");
    let trees = model.trees();
    for (cause, stage, expected) in [
        (Cause::Unlinked, Stage::Lingering, 1),
        (Cause::Unlinked, Stage::Past, 0),
        (Cause::Missing, Stage::New, 0),
    ] {
        let departure = crate::Departure::new(&base, "pay", cause);
        let lineage =
            Lineage::new(&trees, [(&departure, stage)].into_iter(), |id| id == restricted);
        assert_eq!(lineage.of_write("pay", true).len(), expected, "{cause:?} {stage:?}");
    }
}
