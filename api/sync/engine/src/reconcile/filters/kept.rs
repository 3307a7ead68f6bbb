//! The local items that a colleague's change took out of the reach of their patterns. They stay on
//! this device until the user chooses to upload them.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::{Base, Inode, Step, Trees, chain, join, rename, split};
use node_base::Name;

use crate::failure::{Cause, Failure, SkipCause};
use crate::folder::actions;
use crate::local::disk::Kind;
use crate::local::filter::{Selection, normalised};
use crate::local::scan::SkippedItem;
use crate::reconcile::filters::unchecked::{literal_path, pattern_for};
use crate::reconcile::observe::round::Round;
use crate::reconcile::pair::Pair;
use crate::state::records::Filters;
use crate::state::view::View;
use crate::state::{Edit, State, StateError};

/// A local item that the filters leave out.
#[derive(Clone, Copy)]
pub(crate) struct ExcludedItem {
    is_folder: bool,
    /// The user has chosen to keep it local.
    is_decided: bool,
}

type ExcludedItems = BTreeMap<String, ExcludedItem>;

/// The user's choice about the kept items at and below a path.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Deserialize)]
pub struct KeptChoice {
    /// Empty for the whole folder.
    #[serde(default)]
    pub path: String,
    /// Only the items that are listed with this cause.
    pub cause: Option<SkipCause>,
    pub upload: bool,
}

impl KeptChoice {
    pub(crate) fn covers(&self, path: &str, cause: SkipCause) -> bool {
        matches!(cause, SkipCause::FormerlyIgnored | SkipCause::KeptLocal)
            && self.cause.is_none_or(|it| it == cause)
            && (self.path.is_empty() || chain(path).any(|it| it == self.path))
    }

    /// # Errors
    /// It covers no item, or the state cannot be written.
    pub fn store(&self, pair: &Pair, state: &State) -> Result<(), Failure> {
        let mut filters = state.filters()?;
        adopt_generated(&mut filters, &state.view()?, pair)?;
        let is_covered =
            |path: &String, is_decided: &mut bool| self.covers(path, cause(*is_decided));
        let paths = Vec::from_iter(filters.kept.extract_if(.., is_covered).map(|it| it.0));
        if paths.is_empty() {
            return Err(Cause::AlreadyDecided.into());
        }
        filters.kept.extend(paths.into_iter().filter(|_| !self.upload).map(|it| (it, true)));
        Ok(state.write(&[Edit::Filters(filters)])?)
    }
}

fn cause(is_decided: bool) -> SkipCause {
    if is_decided { SkipCause::KeptLocal } else { SkipCause::FormerlyIgnored }
}

/// Takes the patterns that sync once generated for single items out of the user's list.
pub(crate) fn adopt_generated(
    filters: &mut Filters,
    view: &View,
    pair: &Pair,
) -> Result<(), StateError> {
    let unchecked = filters.unchecked.iter().flat_map(|it| it.former.iter().chain([&it.path]));
    let given = pair.filters.exclude.iter().flatten().cloned();
    let own = BTreeSet::from_iter(unchecked.map(|path| pattern_for(path)).chain(given));
    let mut adopted = BTreeSet::new();
    for pattern in filters.followed.iter().filter(|it| !own.contains(*it)) {
        let Some(path) = literal_path(pattern) else { continue };
        let is_unsent = view.excluded(&path)?.is_none() && lookup(pair, &path).is_some();
        if is_unsent || view.nodes.find(pair.root_id(), &path)?.is_none() {
            filters.kept.insert(normalised(&path).into_owned(), true);
            adopted.insert(pattern.clone());
        }
    }
    filters.exclude.retain(|it| !adopted.contains(it));
    filters.followed.retain(|it| !adopted.contains(it));
    Ok(())
}

/// The disk may spell a name in another Unicode form. What cannot be read counts as present.
fn lookup(pair: &Pair, path: &str) -> Option<Kind> {
    let respelled = || actions::find(pair, path).map_or(Some(Kind::Other), |it| Some(it?.1));
    let found = pair.host.lookup(&pair.root.join(path)).unwrap_or(Some(Kind::Other));
    if found.is_some() || path.is_ascii() { found } else { respelled() }
}

fn cannot_sync(pair: &Pair, path: &str) -> bool {
    Name::new(split(path).1, pair.policy).is_err()
        || matches!(pair.host.lookup(&pair.root.join(path)), Ok(Some(Kind::Other)))
}

/// Returns whether a synced folder above `path` has left, and may have taken the item along.
fn has_lost_folder(path: &str, view: &View, pair: &Pair) -> Result<bool, StateError> {
    for folder in chain(split(path).0) {
        if let Some(was) = view.base(folder)?.map(|it| it.inode())
            && lookup(pair, folder).and_then(|it| it.inode()).is_none_or(|now| now != was)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Drops the items that `patterns` cover again, and the undecided ones that only the server has.
/// Any other missing item may be in the middle of a save. Lists those that either side has.
pub(crate) fn review(
    kept: &mut BTreeMap<String, bool>,
    patterns: &Selection,
    view: &View,
    pair: &Pair,
) -> Result<Vec<SkippedItem>, StateError> {
    let mut listed = Vec::new();
    for (path, is_decided) in std::mem::take(kept) {
        let here = lookup(pair, &path).map(|kind| matches!(kind, Kind::Folder { .. }));
        let there = view.nodes.find(pair.root_id(), &path)?.map(|it| it.is_folder());
        if let Some(is_folder) = here.or(there) {
            if !is_taken(patterns, &path, is_folder) {
                continue;
            }
            if here.is_none() && !is_decided {
                if has_lost_folder(&path, view, pair)? {
                    kept.insert(path, false);
                }
                continue;
            }
            // Uploading is no choice for these, so they stay ignored.
            if there.is_none() && cannot_sync(pair, &path) {
                kept.insert(path, true);
                continue;
            }
            let reason = match is_decided {
                true => "it is kept on this device, although no pattern matches it",
                false => "it was ignored here until a colleague's change, and is not uploaded yet",
            };
            let (path, cause) = (path.clone(), cause(is_decided));
            listed.push(SkippedItem { path, reason: reason.into(), cause });
        }
        kept.insert(path, is_decided);
    }
    Ok(listed)
}

/// Keeps the items local that these steps take out of the reach of their patterns.
pub(crate) fn follow_moves(state: &State, round: &Round, steps: &[Step]) -> Result<(), StateError> {
    let mut excluded = excluded_items(round);
    for step in steps {
        if let Step::MoveLocal { from, to, .. } | Step::KeepBeside { from, to } = step {
            rename(&mut excluded, from, to);
        }
    }
    add(state, round, excluded).map(drop)
}

/// Returns the kept items whose folders the user has moved. `source` resolves a path of the base.
pub(crate) fn find_carried<'t, 's>(
    trees: &'t Trees,
    source: impl Fn(&'t str) -> (&'s Round, &'t str),
) -> ExcludedItems {
    let has_left = |(path, was): &(&String, &Base)| {
        was.is_folder()
            && was.inode().number != 0
            && trees.local.get(*path).is_none_or(|now| now.inode() != was.inode())
    };
    let moved = trees.base.iter().filter(has_left).map(|(path, was)| (was.inode(), source(path)));
    let moved: BTreeMap<Inode, _> = moved.filter(|it| !it.1.0.selection.kept.is_empty()).collect();
    let mut found = ExcludedItems::new();
    for (path, item) in trees.local.iter().take_while(|_| !moved.is_empty()) {
        let is_decided = path.rmatch_indices('/').find_map(|(end, _)| {
            let (round, folder) = moved.get(&trees.local.get(&path[..end])?.inode())?;
            round.selection.kept.get(&join(folder, &path[end + 1..])).copied()
        });
        let item = |is_decided| ExcludedItem { is_folder: item.is_folder(), is_decided };
        found.extend(is_decided.map(|it| (path.clone(), item(it))));
    }
    found
}

/// Returns whether the user has moved kept items, so that the trees are outdated.
pub(crate) fn follow_local_moves(state: &State, round: &Round) -> Result<bool, StateError> {
    add(state, round, find_carried(&round.trees, |path| (round, path)))
}

fn is_taken(selection: &Selection, path: &str, is_folder: bool) -> bool {
    selection.takes(path, is_folder) && selection.takes_folder(split(path).0)
}

pub(crate) fn excluded_items(Round { scan, selection, .. }: &Round) -> ExcludedItems {
    let all = scan.excluded.iter().map(|it| {
        let is_decided = selection.kept.get(&it.path) == Some(&true);
        (
            it.path.clone(),
            ExcludedItem { is_folder: matches!(it.kind, Kind::Folder { .. }), is_decided },
        )
    });
    all.filter(|(path, it)| !is_taken(selection, path, it.is_folder)).collect()
}

/// Keeps those of the items that no filter covers. Returns whether it added any.
pub(crate) fn add(
    state: &State,
    round: &Round,
    mut items: ExcludedItems,
) -> Result<bool, StateError> {
    items.retain(|path, it| is_taken(&round.selection, path, it.is_folder));
    if items.is_empty() {
        return Ok(false);
    }
    let mut filters = state.filters()?;
    let count = filters.kept.len();
    filters.kept.extend(items.iter().map(|(path, it)| (normalised(path).into(), it.is_decided)));
    let has_added = filters.kept.len() > count;
    state.write(&[Edit::Filters(filters)])?;
    Ok(has_added)
}
