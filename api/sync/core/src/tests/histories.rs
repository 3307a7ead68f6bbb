//! Users act on both sides, between rounds that may be killed. Each file carries a hidden document,
//! which says who may read it. A failing history is shrunk by dropping its actions.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};

use super::device::Device;
use super::model::{Content, Here, There, remove_if_present};
use super::properties::{Random, case_count};
use crate::tree::below;
use crate::{Reason, chain, join, rename, split};

const CASES: u64 = 600;

/// The files `pay` and the folder `board` are restricted.
const SMALL: &[&str] = &["0/", "0/board/", "0/board/plan", "0/pay", "0/menu"];
const LAYOUTS: [&[&str]; 3] = [
    &["0/", "0/a/", "0/a/b/", "0/a/b/note", "0/a/pay", "0/board/", "0/board/plan", "0/menu", "0/x"],
    &["0/", "0/a/", "0/a/pay", "0/a/note", "0/menu", "1/", "1/board/", "1/board/plan", "1/x"],
    &["0/", "0/a/", "0/a/pay", "0/menu", "1/", "1/board/", "1/board/plan", "1/x", "2/", "2/y"],
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Edit,
    /// Through a temporary file.
    Save,
    SaveWithBackup,
    Rename,
    Move,
    Swap,
    Delete,
    NewFile,
    NewFolder,
    TheirEdit,
    TheirRename,
    TheirMove,
    TheirDeletion,
    TheirNewFile,
    Open,
    Refuse,
    /// A round that is killed.
    Kill,
    Sync,
    Allow,
    Decline,
}

const KINDS: [Kind; 20] = {
    use Kind::*;
    [
        Edit,
        Save,
        SaveWithBackup,
        Rename,
        Move,
        Swap,
        Delete,
        NewFile,
        NewFolder,
        TheirEdit,
        TheirRename,
        TheirMove,
        TheirDeletion,
        TheirNewFile,
        Open,
        Refuse,
        Kill,
        Sync,
        Allow,
        Decline,
    ]
};

/// The two numbers choose an item and a folder or a second item.
type Act = (Kind, usize, usize);

struct History {
    device: Device,
    /// The id that each document began with.
    ids: BTreeMap<Content, String>,
    secret: BTreeSet<Content>,
    /// The contents that no user has overwritten or deleted.
    wanted: BTreeSet<Content>,
    /// What was done to each document.
    done: Vec<(Content, Kind)>,
    /// The documents that have been in a restricted folder.
    enclosed: BTreeSet<Content>,
    /// The contents that saves have set aside.
    backups: BTreeSet<Content>,
    /// The backups that a whole round has seen.
    seen: BTreeSet<Content>,
    /// The documents with a backup that was moved before that. One of the two files is a copy.
    copied: BTreeSet<Content>,
}

fn pick<T>(
    tree: &BTreeMap<String, T>,
    at: usize,
    is_fit: impl Fn(&str, &T) -> bool,
) -> Option<String> {
    let all = Vec::from_iter(tree.iter().filter(|it| is_fit(it.0, it.1)).map(|it| it.0));
    (!all.is_empty()).then(|| all[at % all.len()].clone())
}

fn is_inside(path: &str, top: &str) -> bool {
    chain(path).any(|it| it == top)
}

impl History {
    fn new(layout: &[&str]) -> Self {
        let mut device = Device::with(layout);
        let (mut ids, mut secret) = (BTreeMap::new(), BTreeSet::new());
        for (path, there) in device.model.there.clone() {
            let content = device.model.content_there(&path);
            ids.extend(content.map(|it| (it, there.id().to_owned())));
            if matches!(split(&path).1, "pay" | "board") {
                device.restrict(&path);
                secret.extend(content);
            }
        }
        device.sync();
        let (wanted, done, enclosed) = (ids.keys().copied().collect(), Vec::new(), BTreeSet::new());
        let (backups, seen, copied) = Default::default();
        Self { device, ids, secret, wanted, done, enclosed, backups, seen, copied }
    }

    fn document(&self, content: Content) -> Content {
        self.device.documents.get(&content).copied().unwrap_or(content)
    }

    /// Returns a new content, which replaces `old`.
    fn write(&mut self, old: Option<Content>) -> Content {
        let new = self.device.model.next();
        if let Some(old) = old {
            self.wanted.remove(&old);
            self.device.documents.insert(new, self.document(old));
        }
        self.wanted.insert(new);
        new
    }

    fn note(&mut self, contents: Vec<Content>, kind: Kind) {
        for content in contents {
            self.done.push((self.document(content), kind));
            self.wanted
                .retain(|it| *it != content || !matches!(kind, Kind::Delete | Kind::TheirDeletion));
        }
    }

    fn act_here(&mut self, (kind, x, y): Act) -> Option<()> {
        let (model, number) = (&self.device.model, self.device.model.count + 1);
        let needs_file =
            matches!(kind, Kind::Edit | Kind::Save | Kind::SaveWithBackup | Kind::Open);
        let is_item = |path: &str, it: &Here| {
            path.contains('/') && (!needs_file || matches!(it, Here::File { .. }))
        };
        let folder = pick(&model.here, y, |_, it| matches!(it, Here::Folder { .. }))?;
        let (path, new) = (pick(&model.here, x, is_item)?, join(&folder, &format!("n{number}")));
        let (old, other) = (model.content_here(&path), pick(&model.here, y, is_item)?);
        // To work on a backup is to make a copy, which gets the permissions of its place.
        let is_backup = old.is_some_and(|it| self.backups.contains(&it));
        if needs_file && is_backup {
            return None;
        }
        let mut contents = Vec::from_iter(old);
        match kind {
            Kind::Edit | Kind::Save | Kind::SaveWithBackup => {
                let (content, backup) = (self.write(old), format!("{path}~"));
                if kind == Kind::SaveWithBackup && !self.device.model.here.contains_key(&backup) {
                    self.device.model.move_here(&path, &backup);
                    self.backups.extend(old);
                } else if kind != Kind::Edit {
                    self.device.model.remove_here(&path);
                }
                self.device.model.write_here(&path, content);
            }
            Kind::Rename => {
                self.device.model.move_here(&path, &join(split(&path).0, split(&new).1))
            }
            Kind::Move if !is_inside(&folder, &path) => {
                let to =
                    Some(join(&folder, split(&path).1)).filter(|it| !model.here.contains_key(it));
                self.device.model.move_here(&path, &to?);
            }
            Kind::Swap if !is_inside(&path, &other) && !is_inside(&other, &path) => {
                let inside = below(&model.here, &path).chain(below(&model.here, &other));
                contents = inside.filter_map(|it| model.content_here(it.0)).collect();
                for (from, to) in [(&*path, "swap"), (&other, &path), ("swap", &other)] {
                    self.device.model.move_here(from, to);
                }
            }
            Kind::Delete => {
                contents =
                    below(&model.here, &path).filter_map(|it| model.content_here(it.0)).collect();
                self.device.model.remove_here(&path);
            }
            Kind::NewFile => {
                let content = self.write(None);
                self.device.model.write_here(&new, content);
            }
            Kind::NewFolder => self.device.model.mkdir_here(&new),
            Kind::Open => drop(self.device.disk.locked.insert(path)),
            _ => return None,
        }
        if matches!(kind, Kind::Rename | Kind::Move | Kind::Swap) {
            let unseen = contents.iter().filter(|it| self.backups.contains(it));
            let unseen = unseen.filter(|it| !self.seen.contains(it));
            self.copied.extend(Vec::from_iter(unseen.map(|it| self.document(*it))));
        }
        self.note(contents, kind);
        Some(())
    }

    fn act_there(&mut self, (kind, x, y): Act) -> Option<()> {
        let (model, number) = (&self.device.model, self.device.model.count + 1);
        let is_item = |path: &str, it: &There| {
            path.contains('/') && (kind != Kind::TheirEdit || matches!(it, There::File { .. }))
        };
        let folder = pick(&model.there, y, |_, it| matches!(it, There::Folder { .. }))?;
        let (path, name) = (pick(&model.there, x, is_item)?, format!("n{number}"));
        let contents =
            below(&model.there, &path).filter_map(|it| model.content_there(it.0)).collect();
        match kind {
            Kind::TheirEdit => {
                let content = self.write(model.content_there(&path));
                self.device.model.write_there(&path, content);
            }
            Kind::TheirRename => self.device.model.move_there(&path, &join(split(&path).0, &name)),
            Kind::TheirMove if !is_inside(&folder, &path) => {
                let to =
                    Some(join(&folder, split(&path).1)).filter(|it| !model.there.contains_key(it));
                rename(&mut self.device.model.there, &path, &to?);
            }
            Kind::TheirDeletion => remove_if_present(&mut self.device.model.there, &path),
            Kind::TheirNewFile => {
                let content = self.write(None);
                self.device.model.write_there(&join(&folder, &name), content);
            }
            Kind::Refuse if self.device.mounts() == 1 => {
                let id = model.there[&path].id().to_owned();
                self.device.model.locked.insert(id);
            }
            _ => return None,
        }
        self.note(contents, kind);
        Some(())
    }

    fn act(&mut self, act @ (kind, x, y): Act) {
        let mount = x % self.device.mounts();
        match kind {
            Kind::Kill => {
                self.device.steps_left = Some(y);
                self.device.round(mount);
                self.device.steps_left = None;
            }
            Kind::Sync => self.round(mount, None),
            Kind::Allow | Kind::Decline => self.round(mount, Some(kind == Kind::Allow)),
            _ => drop(self.act_here(act).or_else(|| self.act_there(act))),
        }
        self.device.model.next();
        self.device.remember_places();
        self.note_enclosed();
    }

    fn note_enclosed(&mut self) {
        let Device { model, restricted, .. } = &self.device;
        let folders =
            model.base.values().filter(|it| it.is_folder() && restricted.contains(it.id()));
        let inodes = BTreeSet::from_iter(folders.map(|it| it.inode().number));
        let here = model.here.keys().filter(|path| {
            chain(split(path).0)
                .any(|it| model.here[it].inode().is_some_and(|it| inodes.contains(&it)))
        });
        let there = model.there.keys();
        let there =
            there.filter(|path| chain(split(path).0).any(|it| self.device.has_restrictions(it)));
        let contents = here.filter_map(|it| model.content_here(it));
        let contents = contents.chain(there.filter_map(|it| model.content_there(it)));
        let documents = Vec::from_iter(contents.map(|it| self.document(it)));
        self.enclosed.extend(documents);
        // A deleted item moves with its folder too.
        let is_enclosed = |id: &String| self.device.restrictions(id).iter().any(|it| it != id);
        self.enclosed.extend(self.ids.iter().filter(|it| is_enclosed(it.1)).map(|it| *it.0));
    }

    /// Runs a whole round, and checks that what it leaves is listed.
    fn round(&mut self, mount: usize, answer: Option<bool>) {
        self.note_enclosed();
        let (round, name) = (self.device.round(mount), mount.to_string());
        let model = &self.device.model;
        let here = below(&model.here, &name).map(|it| (it.0, model.content_here(it.0)));
        let there = below(&model.there, &name).map(|it| (it.0, model.content_there(it.0)));
        self.seen.extend(
            below(&model.here, &name)
                .filter_map(|it| model.content_here(it.0))
                .filter(|it| self.backups.contains(it)),
        );
        let is_listed = !round.holds.is_empty() || !round.questions.open().is_empty();
        assert!(
            here.eq(there) || is_listed || !model.locked.is_empty(),
            "a difference has no hold"
        );
        let is_move = |kind| matches!(kind, Kind::Move | Kind::Swap | Kind::TheirMove);
        let is_asked = round.holds.iter().any(|it| it.reason == Reason::Question);
        assert!(
            !is_asked || self.device.model.count > 0 && self.has_moved(is_move),
            "a false question"
        );
        if let Some(allow) = answer {
            self.device.answer(mount, &round, allow);
        }
    }

    fn has_moved(&self, is_move: impl Fn(Kind) -> bool) -> bool {
        self.done.iter().any(|it| is_move(it.1))
    }

    fn check(mut self, acts: &[Act]) {
        self.note_enclosed();
        for act in acts {
            // A folder without files has no document, and still counts as moved.
            self.done.push((Content::MAX, act.0));
            self.act(*act);
        }
        self.device.disk.locked.clear();
        self.device.model.locked.clear();
        for turn in 0..12 {
            let held = (0..self.device.mounts())
                .flat_map(|it| self.device.notes(it).held.keys().cloned().collect::<Vec<_>>());
            self.device.pass.confirmed = held.collect();
            let before = self.device.model.describe();
            (0..self.device.mounts()).for_each(|mount| self.round(mount, Some(true)));
            let model = &self.device.model;
            if model.listing_here() == model.listing_there() && before == model.describe() {
                return self.check_documents();
            }
            assert!(turn < 11, "the sides differ");
        }
    }

    fn check_documents(&self) {
        let (model, mut found) = (&self.device.model, BTreeSet::new());
        let had =
            |document, kinds: &[Kind]| kinds.iter().any(|it| self.done.contains(&(document, *it)));
        let is_saved = |document| had(document, &[Kind::Save, Kind::SaveWithBackup]);
        // A saved file at the path of another has the same traces as a save of that one.
        let is_disguised = |document| {
            had(document, &[Kind::Swap])
                && self.done.iter().any(|it| it.1 == Kind::Swap && is_saved(it.0))
        };
        // So has any file in the place of a restricted one that was deleted.
        let has_replaced = |document| {
            had(document, &[Kind::Swap])
                && self.secret.iter().any(|it| had(*it, &[Kind::Swap]) && had(*it, &[Kind::Delete]))
        };
        for (path, there) in &model.there {
            let Some(content) = model.content_there(path) else { continue };
            let (document, is_restricted) =
                (self.document(content), self.device.has_restrictions(path));
            assert!(
                found.insert(content) || is_saved(document) || is_disguised(document),
                "{path} is doubled in {}",
                model.listing_there()
            );
            if !is_disguised(document) {
                let is_secret = self.secret.contains(&document);
                let is_copy = self.copied.contains(&document) && !self.ids.contains_key(&content);
                assert!(is_restricted || !is_secret || is_copy, "{path} is exposed");
                assert!(
                    !is_restricted
                        || is_secret
                        || self.enclosed.contains(&document)
                        || has_replaced(document),
                    "{path} is withheld"
                );
                let owner = self.ids.iter().find(|it| it.1 == there.id()).map(|it| *it.0);
                assert!(
                    owner.is_none_or(|it| it == document
                        || had(it, &[Kind::Swap])
                            && (is_disguised(it) || had(it, &[Kind::Delete]))),
                    "{path} took another's id"
                );
            }
        }
        assert!(self.wanted.is_subset(&found), "{:?} is lost", &self.wanted - &found);
        for (&document, id) in &self.ids {
            let is_untraceable = is_saved(document) && had(document, &[Kind::Rename, Kind::Move]);
            let is_excused = had(document, &[Kind::Delete, Kind::TheirDeletion])
                || is_untraceable
                || is_disguised(document);
            assert!(
                is_excused || model.there.values().any(|it| it.id() == id),
                "{id} was replaced"
            );
        }
    }
}

/// Returns the shortest failing part of a history.
fn failure(layout: &[&str], mut acts: Vec<Act>) -> Option<String> {
    let fails =
        |acts: &[Act]| catch_unwind(AssertUnwindSafe(|| History::new(layout).check(acts))).is_err();
    fails(&acts).then_some(())?;
    let without = |acts: &[Act], at: usize| [&acts[..at], &acts[at + 1..]].concat();
    while let Some(shorter) = (0..acts.len()).map(|at| without(&acts, at)).find(|it| fails(it)) {
        acts = shorter;
    }
    let (mut history, mut states) = (History::new(layout), String::new());
    for act in &acts {
        let _ = catch_unwind(AssertUnwindSafe(|| history.act(*act)));
        let model = &history.device.model;
        states += &format!("{act:?}: {} | {}\n", model.listing_here(), model.listing_there());
    }
    let reason = catch_unwind(AssertUnwindSafe(|| History::new(layout).check(&acts))).unwrap_err();
    let reason =
        reason.downcast_ref::<String>().map(String::as_str).or(reason.downcast_ref().copied());
    Some(format!("{}\n{layout:?}\n{states}", reason.unwrap_or_default()))
}

fn check_all<'l>(histories: impl Iterator<Item = (&'l [&'l str], Vec<Act>)>) {
    let failures = histories.filter_map(|(layout, acts)| failure(layout, acts));
    let failures = BTreeSet::from_iter(failures.take(6));
    assert!(failures.is_empty(), "{}", Vec::from_iter(failures).join("\n"));
}

fn check_seeds(first: u64) {
    check_all((first..case_count(CASES)).step_by(2).map(|seed| {
        let mut random = Random(seed);
        let mut act = || (KINDS[random.below(KINDS.len())], random.below(12), random.below(12));
        (LAYOUTS[(seed / 2 % 3) as usize], (0..2 + seed / 6 % 8).map(|_| act()).collect())
    }));
}

#[test]
fn even_histories_keep_content_ids_and_readers() {
    check_seeds(0);
}

#[test]
fn odd_histories_keep_content_ids_and_readers() {
    check_seeds(1);
}

/// With a million cases, these are all histories of three actions.
#[test]
fn short_histories_on_four_items_keep_content_ids_and_readers() {
    let targets = |kind| match kind {
        Kind::Move | Kind::TheirMove | Kind::Swap | Kind::Kill => 2,
        _ => 1,
    };
    let items = |kind| match kind {
        Kind::Kill | Kind::Sync | Kind::Allow | Kind::Decline | Kind::NewFolder => 1,
        _ => 4,
    };
    let of_kind =
        |kind| (0..items(kind)).flat_map(move |x| (0..targets(kind)).map(move |y| (kind, x, y)));
    let all = Vec::from_iter(KINDS.into_iter().flat_map(of_kind));
    let (count, total) = (all.len(), all.len().pow(3));
    // A step that shares no factor with the count spreads a sample over all three places.
    let step =
        (total / case_count(CASES) as usize..).find(|it| it % 2 == 1 && it % 3 > 0 && it % 13 > 0);
    let history = |at: usize| [1, count, count * count].map(|unit| all[at / unit % count]).into();
    check_all((0..total).step_by(step.unwrap()).map(|at| (SMALL, history(at))));
}

#[test]
fn a_deleted_restricted_file_stays_restricted_wherever_it_is_dragged() {
    use Kind::{Delete, Move, Rename, Swap, TheirDeletion, TheirRename};
    let over = vec![(Rename, 3, 11), (TheirDeletion, 1, 7), (Swap, 11, 1), (Delete, 8, 6)];
    let into = vec![(TheirDeletion, 0, 11), (Delete, 1, 4), (Move, 1, 3), (Move, 8, 5)];
    let into = [into, vec![(TheirRename, 5, 0)]].concat();
    check_all([(LAYOUTS[2], over), (LAYOUTS[1], into)].into_iter());
}
