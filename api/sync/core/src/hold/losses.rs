//! Finds the local deletions that look like an accident.
//!
//! An unmounted disk, an old backup in the folder's place and a mistyped `rm` all look like many
//! deletions. Only those deletions wait for confirmation. Deletions that come from the server are
//! never held: they were confirmed where they were made, and go to the local trash.

use std::collections::{BTreeMap, BTreeSet};

use super::Steps;
use super::questions::digest;
use crate::options::Options;
use crate::step::Step;
use crate::tree::{Base, Local, Remote, Trees, ancestors, below, chain, current, is_within};

/// This many files may always be deleted, unless nothing is left.
pub(super) const FEW: usize = 20;
/// A folder may be emptied of this many files, if it cannot be the mount point of a missing disk.
const EMPTIED_MAX: usize = 200;

/// Version control systems prune their own files in bulk.
const REPOSITORIES: [&str; 4] = [".git", ".hg", ".jj", ".svn"];

/// Local deletions that wait.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HeldDeletions {
    /// The topmost paths.
    pub paths: Vec<String>,
    pub files: usize,
    /// The ids of all items, at any depth.
    pub ids: BTreeSet<String>,
    /// Nothing is synced, because the folder looks like the mount point of a missing disk.
    pub is_paused: bool,
}

impl HeldDeletions {
    /// Identifies the set of items.
    pub fn digest(&self) -> String {
        digest(self.ids.iter().map(String::as_str))
    }
}

/// What a plan deletes on the server.
pub(crate) struct Losses<'t> {
    pub(super) trees: &'t Trees,
    options: Options,
    files: Vec<&'t str>,
    /// The paths and ids of the deletions, including those of folders.
    deletions: Vec<(String, String)>,
}

/// What is known about some of the losses beforehand.
#[derive(Clone, Default)]
pub(crate) struct Leniency {
    /// The paths at and below which nothing counts.
    pub(crate) exempt: BTreeSet<String>,
    /// The ids that were held before. They stay held until they are confirmed.
    pub(crate) held: BTreeSet<String>,
    /// The ids on a disk that is gone together with its mount point.
    pub(crate) unmounted: BTreeSet<String>,
}

impl Leniency {
    pub(super) fn is_held(&self, id: &str) -> bool {
        self.held.contains(id) || self.unmounted.contains(id)
    }
}

#[derive(Default)]
pub(crate) struct Verdict<'t> {
    pub(super) held: HeldDeletions,
    pub(super) counted: Vec<&'t str>,
    /// They are held because they complete a mass deletion of several rounds.
    pub(super) is_series: bool,
    /// The folders that may be mount points without their disks.
    replaced: BTreeSet<String>,
    /// The paths at and below which nothing is done.
    waiting: BTreeSet<String>,
}

impl<'t> Losses<'t> {
    pub(crate) fn of(trees: &'t Trees, options: &Options, steps: &[Step]) -> Self {
        let deletion = |step: &Step| match step {
            Step::DeleteRemote { path, id, .. } => Some((path.clone(), id.clone())),
            _ => None,
        };
        let unconfirmed = steps.iter().take_while(|_| !options.accept_deletions);
        let deletions = Vec::from_iter(unconfirmed.filter_map(deletion));
        let files = if deletions.is_empty() { Vec::new() } else { lost_files(trees) };
        Self { trees, options: options.clone(), files, deletions }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.deletions.is_empty()
    }

    fn is_exempt(&self, leniency: &Leniency, path: &str) -> bool {
        is_within(&leniency.exempt, path) || is_in_repository(self.trees, path)
    }

    /// Returns the files that were neither held before nor removed by a tool.
    pub(super) fn counted(&self, leniency: &Leniency) -> Vec<&'t str> {
        let counts = |path: &&str| {
            !leniency.is_held(self.trees.base[*path].id()) && !self.is_exempt(leniency, path)
        };
        self.files.iter().copied().filter(counts).collect()
    }

    pub(crate) fn judge(&self, leniency: &Leniency, is_series: bool) -> Verdict<'t> {
        let Self { trees, options, .. } = self;
        if self.is_empty() {
            return Verdict::default();
        }
        let mut replaced = replaced_folders(trees, options, &self.files);
        replaced.retain(|folder| !self.is_exempt(leniency, folder));
        let (counted, is_empty) = (self.counted(leniency), !has_file(trees, ""));
        let is_all =
            options.other_folder || is_mass_deletion(counted.len(), kept(trees, ""), is_empty);
        let scopes = &emptied_folders(trees, options, &counted) | &replaced;
        let is_suspect = |path: &str, id: &str| {
            let is_exempt = !options.other_folder && self.is_exempt(leniency, path);
            leniency.is_held(id)
                || is_series && counted.binary_search(&path).is_ok()
                || !is_exempt && (is_all || is_within(&scopes, path))
        };
        let (mut held, mut above) = (HeldDeletions::default(), BTreeSet::new());
        for &path in self.files.iter().filter(|path| is_suspect(path, trees.base[**path].id())) {
            held.files += 1;
            held.ids.insert(trees.base[path].id().to_owned());
            above.extend(chain(path));
        }
        let mut waiting = BTreeSet::new();
        for (path, id) in &self.deletions {
            if above.contains(path.as_str()) || is_suspect(path, id) {
                held.ids.insert(id.clone());
                waiting.insert(path.clone());
            }
        }
        let is_top = |path: &&String| !ancestors(path).any(|folder| waiting.contains(folder));
        held.paths = waiting.iter().filter(is_top).cloned().collect();
        // Nothing is downloaded into what may be the empty mount point of a missing disk.
        held.is_paused = options.other_folder && is_empty;
        waiting.extend(replaced.iter().filter(|path| !has_file(trees, path)).cloned());
        Verdict { held, counted, is_series, replaced, waiting }
    }
}

impl Verdict<'_> {
    pub(crate) fn apply(self, steps: &mut Steps) -> HeldDeletions {
        steps.withhold(&self.waiting);
        steps.take_out(|step| self.held.is_paused || self.replaced.contains(step.path()));
        self.held
    }
}

/// The entries at and below a folder, which may be the root.
fn subtree<'a, T>(
    tree: &'a BTreeMap<String, T>,
    folder: &'a str,
) -> impl Iterator<Item = (&'a String, &'a T)> {
    tree.iter().take_while(|_| folder.is_empty()).chain(below(tree, folder))
}

fn omitted(trees: &Trees, folder: &str) -> usize {
    trees.omitted.get(folder).copied().unwrap_or(0)
}

fn has_file(trees: &Trees, folder: &str) -> bool {
    omitted(trees, folder) > 0 || subtree(&trees.local, folder).any(|(_, local)| !local.is_folder())
}

fn is_file_here(trees: &Trees, path: &str) -> bool {
    matches!(trees.local.get(path), Some(Local::File(_)))
}

/// The synced files that are gone locally and unchanged on the server.
fn lost_files(trees: &Trees) -> Vec<&str> {
    let is_lost = |(path, base): &(&String, &Base)| match (base, trees.remote.get(*path)) {
        (Base::File(base), Some(Remote::File(remote))) => {
            current(remote, base) && !is_file_here(trees, path)
        }
        (_, _) => false,
    };
    trees.base.iter().filter(is_lost).map(|(path, _)| path.as_str()).collect()
}

/// The synced files below a folder that are still there. New files do not count: a file
/// manager leaves some in every folder that it shows.
fn kept(trees: &Trees, folder: &str) -> usize {
    let files = subtree(&trees.base, folder).filter(|(_, base)| !base.is_folder());
    omitted(trees, folder) + files.filter(|(path, _)| is_file_here(trees, path)).count()
}

fn is_in_repository(trees: &Trees, path: &str) -> bool {
    ancestors(path).any(|folder| {
        REPOSITORIES.contains(&crate::tree::split(folder).1) && has_file(trees, folder)
    })
}

/// Returns whether deletions on one side need confirmation: the side has no file left, or more than
/// a few and more than half of its synced files are gone.
pub fn is_mass_deletion(lost: usize, kept: usize, is_empty: bool) -> bool {
    lost > 0 && is_empty || lost > FEW && lost > kept
}

/// Folders that are still there and lost all their files, more than tidying up explains.
fn emptied_folders(trees: &Trees, options: &Options, lost: &[&str]) -> BTreeSet<String> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for folder in lost.iter().flat_map(|path| ancestors(path)) {
        *counts.entry(folder).or_default() += 1;
    }
    let is_emptied = |(folder, count): &(&str, usize)| {
        // With an inode, `replaced_folders` finds a missing disk.
        let has_inode = trees.base.get(*folder).is_some_and(|it| it.inode().number != 0);
        *count > if options.detects_unmounts && has_inode { EMPTIED_MAX } else { FEW }
            && trees.local.get(*folder).is_some_and(Local::is_folder)
            && kept(trees, folder) == 0
    };
    counts.into_iter().filter(is_emptied).map(|(folder, _)| folder.to_owned()).collect()
}

/// Folders that have another inode and none of their files, as a mount point without its disk has.
/// One that was created since the last scan is no mount point.
fn replaced_folders(trees: &Trees, options: &Options, lost: &[&str]) -> BTreeSet<String> {
    let folders: BTreeSet<&str> = lost.iter().flat_map(|path| ancestors(path)).collect();
    let is_replaced = |folder: &&str| match (trees.base.get(*folder), trees.local.get(*folder)) {
        (Some(Base::Folder { inode: was, .. }), Some(Local::Folder(now))) => {
            was.number != 0
                && !was.may_be(*now)
                && options.last_scan.is_none_or(|scan| now.born < scan)
                && kept(trees, folder) == 0
        }
        (_, _) => false,
    };
    folders.into_iter().filter(is_replaced).map(str::to_owned).collect()
}
