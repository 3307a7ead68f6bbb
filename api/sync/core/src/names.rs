//! Skips items whose names the other side cannot store, without treating them as deleted.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use node_base::{Name, NamePolicy};
use unicode_normalization::{UnicodeNormalization, is_nfc};

use crate::options::Options;
use crate::tree::{Base, Remote, Trees, below, current, join, split};

/// The name of a file with patterns for what is not synced.
pub const IGNORE_FILE: &str = ".scaidriveignore";
/// Starts the mark in the name of a conflict copy.
pub const CONFLICT_MARK: &str = " (conflict of ";
/// Marks a name that is only held until the item moves on or is deleted.
pub(crate) const TEMPORARY: &str = " (moved aside by sync)";

/// An item that is not synced, and why.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Skipped {
    pub path: String,
    pub reason: NameProblem,
}

/// Why an item's name keeps it from being synced.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum NameProblem {
    #[error("the share does not allow this name: {0}")]
    Name(String),
    #[error("its name differs only in case or Unicode form from '{0}'")]
    Clash(String),
    #[error(
        "it was renamed to '{0}', which is not synced. It stays on the server; rename it back, or \
         delete it there with `scaidrive rm`"
    )]
    Renamed(String),
    #[error("this system does not allow its name: {0}")]
    LocalName(String),
}

/// Removes the subtrees whose names the other side cannot store. They leave the base too, so that
/// their absence is never taken for a deletion.
pub fn leave_out_names(trees: &mut Trees, options: &Options) -> Vec<Skipped> {
    let mut skipped = Vec::new();
    leave_out_local(trees, options.policy, &mut skipped);
    if options.needs_portable_names {
        leave_out_unportable(trees, &mut skipped);
    }
    if options.folds_case {
        leave_out_remote(trees, options.collision_policy(), &mut skipped);
    }
    skipped
}

fn leave_out_local(trees: &mut Trees, policy: NamePolicy, skipped: &mut Vec<Skipped>) {
    let new: Vec<String> = trees
        .local
        .keys()
        .filter(|path| !trees.remote.contains_key(*path) && !trees.base.contains_key(*path))
        .cloned()
        .collect();
    if new.is_empty() {
        return;
    }
    let mut taken = BTreeMap::new();
    for path in trees.remote.keys().chain(trees.base.keys()) {
        taken.entry(key(path, policy)).or_insert_with(|| path.clone());
    }
    for path in new {
        // It was removed with a skipped ancestor.
        if !trees.local.contains_key(&path) {
            continue;
        }
        let reason = match Name::new(split(&path).1, policy) {
            Err(error) => Some(NameProblem::Name(error.to_string())),
            Ok(_) => {
                let first = taken.entry(key(&path, policy)).or_insert_with(|| path.clone());
                let gone = !trees.local.contains_key(first) && !trees.remote.contains_key(first);
                // A local change of case is a move: see `moves`.
                let renamed = !trees.local.contains_key(first) && trees.base.contains_key(first);
                (*first != path && !gone && !renamed).then(|| NameProblem::Clash(first.clone()))
            }
        };
        if let Some(reason) = reason {
            let left = below(&trees.local, &path).map(|(at, local)| (local.inode(), at.clone()));
            trees.left_here.extend(left);
            drop_below(&mut trees.local, &path);
            skipped.push(Skipped { path, reason });
        }
    }
}

/// On Windows, a name such as `..\x` or `c:x` would even lead out of the synced folder.
fn leave_out_unportable(trees: &mut Trees, skipped: &mut Vec<Skipped>) {
    let refused =
        |path: &String| Some((path.clone(), Name::new(split(path).1, NamePolicy::Portable).err()?));
    for (path, error) in trees.remote.keys().filter_map(refused).collect::<Vec<_>>() {
        if trees.remote.contains_key(&path) {
            trees.left_there.insert(path.clone());
            drop_below(&mut trees.remote, &path);
            drop_below(&mut trees.base, &path);
            drop_below(&mut trees.local, &path);
            skipped.push(Skipped { path, reason: NameProblem::LocalName(error.to_string()) });
        }
    }
}

/// Returns the new local items whose names on the disk a new remote item would need too.
fn new_namesakes(trees: &Trees, folding: Folding) -> Vec<&String> {
    let slot = |path: &str| join(split(path).0, &folding.key(split(path).1));
    let is_new = |it: &&String| !trees.base.contains_key(*it) && !trees.remote.contains_key(*it);
    let new: BTreeMap<String, &String> =
        trees.local.keys().filter(is_new).map(|path| (slot(path), path)).collect();
    if new.is_empty() {
        return Vec::new();
    }
    let synced: BTreeSet<&str> = trees.base.values().map(Base::id).collect();
    let arrivals = trees.remote.iter().filter(|(_, remote)| !synced.contains(remote.id()));
    arrivals.filter_map(|(path, _)| new.get(&slot(path)).copied()).collect()
}

fn leave_out_remote(trees: &mut Trees, folding: Folding, skipped: &mut Vec<Skipped>) {
    let mut taken: BTreeMap<String, String> = BTreeMap::new();
    let paths: Vec<String> = trees.remote.keys().cloned().collect();
    // Local and synced items keep their names, even while their local deletion is pending.
    let there: BTreeSet<&str> = trees.remote.values().map(Remote::id).collect();
    let is_known =
        |path: &&String| trees.local.contains_key(*path) || trees.base.contains_key(*path);
    let is_going = |path: &&String| {
        let base = trees.base.get(*path);
        trees.local.contains_key(*path) && base.is_some_and(|base| !there.contains(base.id()))
    };
    let going = trees.base.keys().filter(is_going);
    let mut known = Vec::from_iter(paths.iter().filter(is_known));
    known.sort_by_key(|path| (!trees.base.contains_key(*path), !trees.local.contains_key(*path)));
    for path in going.chain(known).chain(new_namesakes(trees, folding)) {
        taken.entry(folding.key(path)).or_insert_with(|| path.clone());
    }
    for path in paths {
        if !trees.remote.contains_key(&path) {
            continue;
        }
        let first = taken.entry(folding.key(&path)).or_insert_with(|| path.clone());
        if *first != path {
            let reason = NameProblem::Clash(first.clone());
            trees.left_there.insert(path.clone());
            drop_below(&mut trees.remote, &path);
            drop_below(&mut trees.base, &path);
            skipped.push(Skipped { path, reason });
        }
    }
}

/// An item that was renamed to a name that is not synced is not deleted on the server. It is left
/// out, so that it keeps its identity when it is renamed again; if it changes on the server, it is
/// downloaded again. Returns the items left out, and the base paths to forget.
pub(crate) fn keep_renamed(trees: &mut Trees) -> (Vec<Skipped>, Vec<String>) {
    let (mut skipped, mut restored) = (Vec::new(), Vec::new());
    let renamed_to = |(path, base): (&String, &Base)| {
        let to = trees.left_at(base.inode())?;
        let is_gone = trees.local.get(path).is_none_or(|now| now.is_folder() != base.is_folder());
        (is_gone && trees.remote.contains_key(path)).then(|| (path.clone(), to.to_owned()))
    };
    let renamed: Vec<(String, String)> = trees.base.iter().filter_map(renamed_to).collect();
    for (path, to) in renamed {
        if !trees.base.contains_key(&path) {
            continue;
        }
        let is_unchanged =
            below(&trees.remote, &path).all(|(at, remote)| match (remote, trees.base.get(at)) {
                (Remote::File(file), Some(Base::File(base))) => current(file, base),
                (_, base) => base.is_some_and(|base| base.id() == remote.id()),
            });
        drop_below(&mut trees.base, &path);
        if is_unchanged && !trees.local.contains_key(&path) {
            drop_below(&mut trees.remote, &path);
            trees.left_there.insert(path.clone());
            skipped.push(Skipped { path, reason: NameProblem::Renamed(to) });
        } else {
            restored.push(path);
        }
    }
    (skipped, restored)
}

/// The first of `name (mark).ext`, `name (mark 2).ext` and so on that `is_free` accepts.
pub(crate) fn marked(name: &str, mark: &str, mut is_free: impl FnMut(&str) -> bool) -> String {
    let with = |mark: &str| match Name::new(name, NamePolicy::Any) {
        Ok(name) => name.marked(mark).to_string(),
        Err(_) => format!("{name}{mark}"),
    };
    let (mut free, mut count) = (with(mark), 1_u64);
    while !is_free(&free) {
        count += 1;
        free = with(&format!("{} {count})", mark.trim_end_matches(')')));
    }
    free
}

fn drop_below<T>(tree: &mut BTreeMap<String, T>, path: &str) {
    let paths: Vec<String> = below(tree, path).map(|(path, _)| path.clone()).collect();
    for path in paths {
        tree.remove(&path);
    }
}

/// Which names a share or a file system treats as one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Folding {
    None,
    /// Case and Unicode form do not count, as in a portable share.
    Simple,
    /// One character can also equal several, as `ß` and `ss` do on APFS.
    Full,
}

impl From<NamePolicy> for Folding {
    fn from(policy: NamePolicy) -> Self {
        if policy == NamePolicy::Any { Self::None } else { Self::Simple }
    }
}

impl Folding {
    pub fn new(folds_case: bool, folds_fully: bool) -> Self {
        match (folds_case, folds_fully) {
            (false, _) => Self::None,
            (true, false) => Self::Simple,
            (true, true) => Self::Full,
        }
    }

    /// Returns what two paths have in common if they lead to one item.
    pub fn key(self, path: &str) -> String {
        if self == Self::None {
            return path.to_owned();
        }
        let component = |name| {
            let simple = fold_simply(name).unwrap_or_default();
            if self == Self::Simple || simple.is_ascii() { simple } else { expand(&simple) }
        };
        path.split('/').map(component).collect::<Vec<_>>().join("/")
    }
}

fn fold_simply(name: &str) -> Option<String> {
    Some(Name::new(name, NamePolicy::Any).ok()?.key(NamePolicy::Portable).into())
}

/// Full folding differs from simple folding for the characters whose other case has several.
fn expand(simple: &str) -> String {
    let mut full = String::new();
    for character in simple.chars() {
        if character.to_uppercase().len() > 1 || character.to_lowercase().len() > 1 {
            full.extend(character.to_uppercase().flat_map(char::to_lowercase));
        } else {
            full.push(character);
        }
    }
    // This composes accents again, unless the result is too long for a name.
    fold_simply(&full).unwrap_or(full)
}

/// Returns what two paths have in common if some file system treats them as one.
pub fn folded(path: &str) -> String {
    Folding::Full.key(path)
}

/// Returns a key that is equal for colliding paths.
pub(crate) fn key(path: &str, folding: impl Into<Folding>) -> String {
    folding.into().key(path)
}

/// Returns a text in the Unicode form that the server stores.
pub fn normalised(text: &str) -> Cow<'_, str> {
    if text.is_ascii() || is_nfc(text) {
        text.into()
    } else {
        text.nfc().collect::<String>().into()
    }
}
