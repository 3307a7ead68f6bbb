//! A start from existing files.

use std::collections::BTreeSet;

use node_base::sha256;

use super::properties::Random;
use crate::{
    CopiedFile, ExistingCopy, Folding, ItemPlace, KnownItem, KnownVersion, ShareHistory, plan_copy,
    split,
};

/// Content that starts with `big` is too long to be equal by coincidence.
fn content(text: &str) -> CopiedFile {
    let size = if text.starts_with("big") { 1_000 } else { text.len() as u64 };
    CopiedFile { size, checksum: Some(sha256(text.as_bytes())) }
}

fn place(text: &str) -> ItemPlace {
    let (folder, name) = split(text);
    ItemPlace { folder: folder.to_owned(), name: name.to_owned() }
}

/// An item is `ID PARENT_ID/NAME`, or `ID -` if it has left the share. An id in capitals is a
/// folder. Further words: `=VERSION`, `<FORMER_PLACE`, `deleted` and `restricted`.
fn share(items: &[&str]) -> ShareHistory {
    let mut history = ShareHistory::default();
    for line in items {
        let words = Vec::from_iter(line.split(' '));
        let version = |text: &str| {
            let CopiedFile { size, checksum } = content(text);
            KnownVersion { id: text.to_owned(), size, checksum }
        };
        let item = KnownItem {
            is_folder: words[0].starts_with(char::is_uppercase),
            place: (words[1] != "-").then(|| place(words[1])),
            is_deleted: words.contains(&"deleted"),
            is_restricted: words.contains(&"restricted"),
            versions: words.iter().filter_map(|it| it.strip_prefix('=')).map(version).collect(),
        };
        history.items.insert(words[0].to_owned(), item);
        let former = words.iter().filter_map(|it| it.strip_prefix('<'));
        history.former.extend(former.map(|it| (place(it), words[0].to_owned())));
    }
    history
}

/// The copy has words such as `a/x=CONTENT`, `empty/`, and `a@ID` for a synced folder.
#[track_caller]
fn check_in(root: &str, items: &[&str], local: &str, expected: &str) {
    let mut copy = ExistingCopy::default();
    for word in local.split(' ') {
        let path = word.split(['=', '@']).next().expect("a path");
        for (end, _) in path.match_indices('/') {
            copy.folders.entry(path[..end].to_owned()).or_default();
        }
        copy.files.extend(word.split_once('=').map(|it| (path.to_owned(), content(it.1))));
        copy.folders.extend(word.split_once('@').map(|it| (path.to_owned(), Some(it.1.into()))));
    }
    let plan = plan_copy(&copy, &share(items), root, Folding::Simple);
    let mut found = Vec::from_iter(plan.identical.iter().map(|path| format!("same {path}")));
    found.extend(plan.outdated.keys().map(|path| format!("old {path}")));
    found.extend(plan.outdated_folders.iter().map(|path| format!("old {path}/")));
    found.extend(plan.new.iter().map(|path| format!("new {path}")));
    found.extend(plan.moves.iter().map(|(from, to)| format!("{from} to {to}")));
    for (path, origins) in &plan.origins {
        found.extend(origins.iter().map(|ids| format!("{path} like {}", ids[0])));
    }
    assert_eq!(found.join(", "), expected);
}

#[track_caller]
fn check(items: &[&str], local: &str, expected: &str) {
    check_in("", items, local, expected);
}

#[test]
fn what_the_share_has_replaced_moved_or_deleted_is_outdated() {
    check(&["D docs", "x D/x =2 =1"], "Docs/x=2", "same Docs/x");
    check(&["x x =2 =1"], "x=1", "old x");
    check(&["x x =2 =1"], "x=3", "new x");
    check(&["x y <x =1"], "x=1", "old x");
    check(&["x x deleted ="], "x=", "old x");
    check(&["D d deleted", "E D/e", "x E/x =1"], "d/e/x=1", "old d/e/x, old d/, old d/e/");
    check(&["D - <d restricted", "x D/x =1"], "d/x=1", "old d/x, old d/");
    check(&["D e <d"], "d/ f/", "old d/");
}

#[test]
fn content_at_a_place_that_it_never_had_is_outdated_only_if_it_was_moved() {
    check(&["x x =big"], "d/y=big", "old d/y, old d/");
    check(&["D d", "x D/x =1"], "x=1", "old x");
    check(&["x x =1", "e e ="], "y=1 d/e=", "new d/e, new y");
    check(&["x x =big"], "x=big y=big", "same x, new y");
    check(&["A a", "x A/licence =big"], "b/licence=big b/code=1", "new b/code, new b/licence");
    // The sync would not bring these to the directory.
    check(&["x x deleted =big"], "y=big", "new y");
    check_in("B", &["B backup", "x x =big"], "x=big", "new x");
    check_in("B", &["B backup", "x x <B/x =big"], "x=big", "old x");
}

#[test]
fn new_files_follow_a_restricted_or_renamed_folder() {
    let renamed = ["H People <HR restricted", "x H/x =1"];
    check(&renamed, "HR/n=2", "old HR/, new HR/n, HR/n to People/n, HR like H");
    check(&renamed, "HR/e/", "old HR/, old HR/e/, HR/e to People/e, HR like H");
    let filed = ["S s restricted", "D S/d <d"];
    check(&filed, "d/e/n=2", "old d/, old d/e/, new d/e/n, d/e/n to s/d/e/n, d like D");
    let open = ["D e <d", "x D/x =1"];
    check(&open, "d/x=1 d/n=2", "old d/x, old d/, new d/n, d/n to e/n");
    let namesake = ["H People <HR restricted", "x H/x =1", "N HR", "y N/y =3"];
    check(&namesake, "HR/x=1 HR/n=2", "old HR/x, new HR/n, HR/n to People/n, HR/n like H");
    check(&namesake, "HR@N HR/x=1 HR/n=2", "old HR/x, new HR/n, HR/n to People/n, HR/n like H");
    // The pass moves `s` to `t`.
    let pending = ["S t <s restricted", "D S/d <d"];
    check(&pending, "s@S d/n=2", "old d/, new d/n, d/n to s/d/n, d like D");
}

/// C8: a name's history alone moves or restricts nothing that the copy shows to be another item.
#[test]
fn other_new_files_stay_where_they_are() {
    let namesake = ["H People <HR restricted", "x H/x =1", "N HR", "y N/y =3"];
    check(&namesake, "HR/y=3 HR/n=2", "same HR/y, new HR/n");
    check(&namesake[..2], "People/x=1 HR/n=2", "same People/x, new HR/n");
    check(&["D e <d"], "d/n=2", "new d/n");
    check(&["H h restricted", "x H/x =big", "y y =big"], "y=big z=big", "same y, new z");
    check(&["H h restricted", "x H/x =1"], "h/x=2", "new h/x");
}

#[test]
fn new_files_get_no_new_readers() {
    let opened = ["H h restricted", "F f <H/f", "x F/x =1"];
    check(&opened, "h/f/x=1 h/f/n=2", "old h/f/x, new h/f/n");
    check(&["H h deleted restricted"], "h/e/n=2", "new h/e/n, h like H");
    check(&["H - <h restricted"], "h/n=2", "new h/n, h like H");
    let filed = ["H h restricted", "x H/x <x =big"];
    check(&filed, "x=2", "new x, x like x");
    check(&filed, "h/x=big y=big", "same h/x, new y, y like x");
    let both = ["A a restricted", "B b restricted", "F B/f <A/f"];
    check(&both, "a/f/n=2", "new a/f/n, a/f like F");
}

#[test]
fn a_cycle_in_the_history_ends() {
    check(&["A B/a <a restricted", "B A/b"], "a/n=2", "new a/n, a like A");
}

const FOLDERS: [&str; 5] = ["A", "B", "C", "D", "E"];

/// Returns a folder and those above it, outermost first.
fn chain(history: &ShareHistory, id: &str) -> Vec<(String, KnownItem)> {
    let Some(item) = history.items.get(id) else { return Vec::new() };
    let mut all = chain(history, &item.place.as_ref().expect("placed").folder);
    all.push((id.to_owned(), item.clone()));
    all
}

fn path_of(history: &ShareHistory, id: &str) -> String {
    let places = chain(history, id).into_iter().filter_map(|(_, item)| item.place);
    Vec::from_iter(places.map(|place| place.name)).join("/")
}

/// Gives a folder a random free place that is not below itself.
fn relocate(history: &mut ShareHistory, id: &str, random: &mut Random) {
    let folder = FOLDERS.get(random.below(8)).filter(|it| history.items.contains_key(**it));
    let to = place(&format!("{}/{}", folder.unwrap_or(&""), random.below(7)));
    let is_taken = history.items.values().any(|item| item.place.as_ref() == Some(&to));
    if !is_taken && chain(history, &to.folder).iter().all(|(above, _)| above != id) {
        let item = history.items.get_mut(id).expect("known");
        history.former.extend(item.place.replace(to).map(|from| (from, id.to_owned())));
    }
}

#[test]
fn after_any_moves_only_new_files_are_sent_and_each_keeps_its_folders_restrictions() {
    for seed in 0..500 {
        let (mut random, mut history) = (Random(seed), ShareHistory::default());
        for id in FOLDERS {
            let mut lines = [format!("{id} {id}"), format!("x{id} {id}/x ={id}")];
            lines[0] += ["", " restricted"][random.below(2)];
            history.items.append(&mut share(&[&lines[0], &lines[1]]).items);
            relocate(&mut history, id, &mut random);
        }
        let (mut copy, paths) = (ExistingCopy::default(), FOLDERS.map(|id| path_of(&history, id)));
        for (id, path) in FOLDERS.iter().zip(&paths) {
            copy.folders.insert(path.clone(), None);
            copy.files.insert(format!("{path}/x"), content(id));
            copy.files.insert(format!("{path}/new"), content("new"));
        }
        for _ in 0..random.below(8) {
            relocate(&mut history, FOLDERS[random.below(5)], &mut random);
        }
        history.items.get_mut(FOLDERS[random.below(5)]).expect("known").is_deleted = seed % 3 == 0;
        let plan = plan_copy(&copy, &history, "", Folding::Simple);
        assert_eq!(plan.new, BTreeSet::from_iter(paths.iter().map(|it| format!("{it}/new"))));
        assert_eq!(plan.identical.len() + plan.outdated.len(), FOLDERS.len(), "{seed}");
        let restrictions = |id: &str| {
            let restricted = chain(&history, id).into_iter().filter(|it| it.1.is_restricted);
            BTreeSet::from_iter(restricted.map(|it| it.0))
        };
        for (id, path) in FOLDERS.iter().zip(&paths) {
            let new = format!("{path}/new");
            let to = plan.moves.get(&new).unwrap_or(&new);
            let is_above = |above: &str| format!("{to}/").starts_with(&format!("{above}/"));
            let live =
                FOLDERS.iter().filter(|it| chain(&history, it).iter().all(|it| !it.1.is_deleted));
            let above = live.filter(|it| is_above(&path_of(&history, it)));
            let mut applied = BTreeSet::from_iter(above.flat_map(|it| restrictions(it)));
            let origins = plan.origins.iter().filter(|(at, _)| is_above(at));
            applied.extend(origins.flat_map(|(_, all)| all).flat_map(|ids| restrictions(&ids[0])));
            assert!(applied.is_superset(&restrictions(id)), "{seed}: {new} {plan:?}");
        }
    }
}
