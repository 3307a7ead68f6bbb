//! The deletion guard: holds local deletions that look like an accident.
//!
//! An unmounted disk, an old backup in the folder's place and a mistyped `rm` all look like many
//! deletions. Only those deletions wait for confirmation. Deletions that come from the server are
//! never held: they were confirmed where they were made, and go to the local trash.

use std::collections::{BTreeMap, BTreeSet};

use crate::options::Options;
use crate::plan::{Phase, Plan};
use crate::step::Step;
use crate::tree::{Base, Local, Remote, Trees, ancestors, below, current, is_within};

/// This many files may always be deleted, unless nothing is left.
const FEW: usize = 20;
/// A folder may be emptied of this many files, if it cannot be the mount point of a missing disk.
const EMPTIED_MAX: usize = 200;
/// How long a series of more than a few deletions must not grow before it is sent.
const SERIES_QUIET_MS: i64 = 60_000;

/// Version control systems prune their own files in bulk.
const REPOSITORIES: [&str; 4] = [".git", ".hg", ".jj", ".svn"];

/// Moves the suspicious deletions out of `steps`, and drops the steps that depend on them.
pub(crate) fn hold(trees: &Trees, options: &Options, steps: &mut Vec<(Phase, Step)>) -> Plan {
    let mut plan = Plan::default();
    let is_deletion = |(_, step): &(Phase, Step)| matches!(step, Step::DeleteRemote { .. });
    if options.accept_deletions || !steps.iter().any(is_deletion) {
        return plan;
    }
    let lost = lost_files(trees);
    let replaced = replaced_folders(trees, options, &lost);
    let is_recent = |path: &&str| {
        !options.held.contains(trees.base[*path].id()) && !is_managed_by_tool(trees, path)
    };
    let recent: Vec<&str> = lost.iter().copied().filter(is_recent).collect();
    plan.lost_files = recent.iter().map(|path| (*path).to_owned()).collect();
    let (remaining, is_empty) = (kept(trees, ""), !has_file(trees, ""));
    let is_all = options.other_folder || is_mass_deletion(recent.len(), remaining, is_empty);
    let mut scopes = emptied_folders(trees, options, &recent);
    scopes.extend(replaced.iter().cloned());
    let is_suspect = |path: &str, id: &str| {
        let is_exempt = !options.other_folder && is_managed_by_tool(trees, path);
        options.held.contains(id) || !is_exempt && (is_all || is_within(&scopes, path))
    };
    let mut held_paths = BTreeSet::new();
    for path in lost.into_iter().filter(|path| is_suspect(path, trees.base[*path].id())) {
        plan.held_files += 1;
        plan.held_ids.insert(trees.base[path].id().to_owned());
        held_paths.extend(ancestors(path).chain([path]));
    }
    let mut waiting = BTreeSet::new();
    for (_, step) in steps.iter() {
        if let Step::DeleteRemote { path, id, .. } = step
            && (held_paths.contains(path.as_str()) || is_suspect(path, id))
        {
            plan.held_ids.insert(id.clone());
            waiting.insert(path.clone());
        }
    }
    let is_top = |path: &&String| !ancestors(path).any(|folder| waiting.contains(folder));
    plan.held = waiting.iter().filter(is_top).cloned().collect();
    // Nothing is downloaded into what may be the empty mount point of a missing disk.
    plan.is_paused = options.other_folder && is_empty;
    waiting.extend(replaced.iter().filter(|path| !has_file(trees, path)).cloned());
    steps.retain(|(_, step)| {
        !plan.is_paused && !is_within(&waiting, step.path()) && !replaced.contains(step.path())
    });
    plan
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

fn is_managed_by_tool(trees: &Trees, path: &str) -> bool {
    is_within(&trees.regenerated, path)
        || ancestors(path).any(|folder| {
            REPOSITORIES.contains(&crate::tree::split(folder).1) && has_file(trees, folder)
        })
}

/// Returns whether deletions on one side need confirmation: the side has no file left, or more than
/// a few and more than half of its synced files are gone.
pub fn is_mass_deletion(lost: usize, kept: usize, is_empty: bool) -> bool {
    lost > 0 && is_empty || lost > FEW && lost > kept
}

/// Returns how much longer the deletions of a series wait, which has `files` and last grew
/// `quiet_ms` ago. It may be the start of a move to another disk.
pub fn series_delay_ms(files: usize, quiet_ms: i64) -> Option<i64> {
    (files > FEW && (0..SERIES_QUIET_MS).contains(&quiet_ms)).then(|| SERIES_QUIET_MS - quiet_ms)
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
                && !is_managed_by_tool(trees, folder)
                && kept(trees, folder) == 0
        }
        (_, _) => false,
    };
    folders.into_iter().filter(is_replaced).map(str::to_owned).collect()
}
