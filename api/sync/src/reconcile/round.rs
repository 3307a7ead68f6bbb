//! Builds the three trees of one pass.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use api_sync_core::{Base, Inode, Local, Remote, Trees, folded, is_within, split};
use node_base::Timestamp;

use crate::failure::Failure;
use crate::local::disk::{Habits, Seen};
use crate::local::filter::Selection;
use crate::local::scan::{self, Scan};
use crate::local::{races, search};
use crate::reconcile::filters::ActiveFilters;
use crate::reconcile::pair::Pair;
use crate::reconcile::protection::Protection;
use crate::reconcile::recover;
use crate::state::{Chunk, Edit, State};
use crate::transfer::engine::Engine;

/// What one pass works on.
pub(super) struct Round {
    pub(super) scan: Scan,
    pub(super) trees: Trees,
    pub(super) selection: Selection,
    /// The chunks of local files that turned out to have the server's content.
    pub(super) known: BTreeMap<String, Vec<Chunk>>,
    pub(super) protection: Protection,
    pub(super) habits: Habits,
    /// When the scan ended. No content had been read by then.
    pub(super) seen: Timestamp,
}

/// Scans the folder. `window` is the time since the previous scan, in milliseconds.
pub(super) async fn look(
    engine: &Engine,
    pair: &Pair,
    state: &State,
    mut remote: BTreeMap<String, Remote>,
    window: Option<RangeInclusive<i64>>,
    habits: Habits,
) -> Result<Round, Failure> {
    let base = Arc::new(state.base()?);
    let mut filters = ActiveFilters::load(pair, state, &remote, &base)?;
    let (mut scan, mut left_here) = scan(engine, pair, &filters.selection, &base).await?;
    if filters.follow(&left_here) {
        (scan, left_here) = self::scan(engine, pair, &filters.selection, &base).await?;
    }
    let seen = engine.world.wall();
    filters.remember(state, &scan)?;
    let ActiveFilters { selection, mut warnings, .. } = filters;
    scan.left_alone.append(&mut warnings);
    let mut base = Arc::unwrap_or_clone(base);
    let (planned, mut edits) = (state.downloads()?, Vec::new());
    if !planned.is_empty() {
        let root = pair.root.clone();
        let recover = move || (recover::arrived(&root, &scan, planned, &mut base), scan, base);
        (edits, scan, base) = engine.world.blocking(recover).await;
    }
    edits.extend(forget_unselected(&selection, &mut base));
    edits.extend(add_birth_times(&scan, &mut base));
    if let Some(window) = &window {
        edits.extend(doubt(&state.own()?, &scan, window, &mut base));
    }
    state.write(&edits)?;
    let mut left_there = selection.rejected(remote.iter().map(|(at, it)| (at, it.is_folder())));
    // A `.DS_Store` on the server does not keep its folder from being deleted.
    left_there.retain(|path| {
        remote.remove(path).is_some_and(|left| left.is_folder() || !selection.is_leftover(path))
    });
    let (local, blocked) = (scan.tree.clone(), scan.blocked.clone());
    let trees = Trees { local, remote, base, left_there, left_here, blocked, ..Trees::default() };
    let (known, protection) = (BTreeMap::new(), Protection::default());
    Ok(Round { scan, trees, selection, known, protection, habits, seen })
}

/// The scan, and the synced items that are now at excluded paths.
async fn scan(
    engine: &Engine,
    pair: &Pair,
    selection: &Selection,
    base: &Arc<BTreeMap<String, Base>>,
) -> Result<(Scan, BTreeMap<Inode, String>), Failure> {
    let (root, policy, selection) = (pair.root.clone(), pair.policy, selection.clone());
    let (watcher, base) = (pair.memory.watcher.clone(), Arc::clone(base));
    let look = move || -> std::io::Result<_> {
        let look = || scan::scan(&root, policy, &selection, watcher.as_deref());
        let mut scan = look()?;
        // What moves between two folders during a scan may be missed in both.
        if !scan.is_calm && !base.keys().all(|path| scan.tree.contains_key(path)) {
            let earlier = std::mem::replace(&mut scan, look()?);
            if !scan.is_calm {
                races::block_missed(&earlier, &mut scan, &base);
            }
        }
        if !scan.is_calm {
            races::drop_stale_paths(&root, &mut scan);
        }
        let excluded = search::excluded_items(&scan, &base);
        Ok((scan, excluded))
    };
    let scanned = engine.world.blocking(look).await;
    scanned.map_err(|error| Failure::file("listing", &pair.root, &error))
}

/// What is no longer selected leaves the base, so that the user can delete it locally to make room.
/// When it is selected again, both sides are merged.
fn forget_unselected(selection: &Selection, base: &mut BTreeMap<String, Base>) -> Vec<Edit> {
    let rejected = selection.rejected(base.iter().map(|(path, was)| (path, was.is_folder())));
    base.retain(|path, _| !rejected.contains(path));
    let topmost = rejected.iter().filter(|path| !rejected.contains(split(path).0));
    topmost.map(|path| Edit::Forget { path: path.clone() }).collect()
}

/// State of format version 1 has no birth times.
fn add_birth_times(scan: &Scan, base: &mut BTreeMap<String, Base>) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (path, was) in base.iter_mut().filter(|(_, was)| was.inode().born == 0) {
        let now = scan.tree.get(path).map(Local::inode).unwrap_or_default();
        if now.born != 0 && now.may_be(was.inode()) {
            match was {
                Base::Folder { inode, .. } => *inode = now,
                Base::File(file) => file.stamp.inode = now,
            }
            edits.push(Edit::Base { path: path.clone(), base: was.clone(), chunks: None });
        }
    }
    edits
}

/// Some programs restore a file's modification time after writing to it. A file whose change time
/// is in the window, other than by this program's own write, gets a base stamp that it cannot have,
/// so that its content is compared.
fn doubt(
    own: &BTreeMap<String, i64>,
    scan: &Scan,
    window: &RangeInclusive<i64>,
    base: &mut BTreeMap<String, Base>,
) -> Vec<Edit> {
    let mut edits = Vec::new();
    let is_edit = |(path, seen): &(&String, &Seen)| {
        window.contains(&seen.noted) && own.get(*path) != Some(&seen.noted)
    };
    for (path, seen) in scan.seen.iter().filter(is_edit) {
        if let Some(Base::File(was)) = base.get_mut(path)
            && was.stamp == seen.stamp
        {
            was.stamp.modified = was.stamp.modified.wrapping_add(1);
            let base = Base::File(was.clone());
            edits.push(Edit::Base { path: path.clone(), base, chunks: None });
        }
    }
    edits
}

impl Round {
    /// Leaves these paths, and all below them, out of the pass.
    pub(super) fn leave_out(&mut self, paths: &BTreeSet<String>) {
        if paths.is_empty() {
            return;
        }
        if self.habits.folds_case {
            let paths = paths.iter().map(|path| folded(path)).collect();
            self.trees.leave_out(|path| is_within(&paths, &folded(path)));
        } else {
            self.trees.leave_out(|path| is_within(paths, path));
        }
    }

    /// The id of a folder on the server.
    pub(super) fn folder_id(&self, path: &str) -> Option<&str> {
        self.trees.remote.get(path).filter(|remote| remote.is_folder()).map(Remote::id)
    }
}
