//! The parts of the deletion guard that remember earlier rounds.
//!
//! A move to another disk deletes files over many rounds, of which none looks like an accident. So
//! deletions that follow each other closely are counted together, and wait while more follow. A
//! mount point may be removed with its disk, which looks like the deletion of a folder.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use api_sync_core::{
    Base, Inode, Options, Plan, Remote, Step, Trees, is_mass_deletion, is_within, series_delay_ms,
    split,
};
use node_base::{Duration, Sha256};
use serde::{Deserialize, Serialize};

use crate::host::Host;
use crate::reconcile::deletions;
use crate::reconcile::folders::chain;
use crate::reconcile::outcome::HeldDeletions;
use crate::reconcile::pair::Pair;
use crate::state::{State, StateError};
use crate::transfer::engine::Engine;

/// The name of the series among the ledger's records.
const RECORD: &str = "deletions";
/// The ledger's record of the folders that are the top of another disk.
const MOUNTS_RECORD: &str = "mounts";
/// A longer pause ends a series.
const PAUSE_MS: i64 = 15 * 60_000;
/// Whatever follows this many deletions in a series is held.
const FILES_MAX: usize = 100_000;
const ALREADY_SENT: &str = "some deletions reached the server before the rest was held. If they \
    were an accident too, restore those files from the trash in the web app";

/// Local deletions without a long pause between them.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct DeletionSeries {
    began_ms: i64,
    latest_ms: i64,
    /// The files' paths by their ids.
    files: BTreeMap<String, String>,
    /// The checksums of those files, by their ids.
    #[serde(default)]
    checksums: BTreeMap<String, Sha256>,
    /// How many deleted files were created after it began.
    newer_files: usize,
}

impl DeletionSeries {
    /// Returns whether the file counts. One that was created during the series does not, so that
    /// temporary files neither add up nor keep a series going. Once there are as many of those as
    /// of the others, they begin a new series.
    fn add(&mut self, id: &str, path: &str, created_ms: i64, now_ms: i64) -> bool {
        self.newer_files += usize::from(created_ms > self.began_ms);
        if self.newer_files >= self.files.len() || (now_ms - self.latest_ms).abs() > PAUSE_MS {
            *self = Self { began_ms: now_ms, latest_ms: now_ms, ..Self::default() };
        }
        let counts = created_ms <= self.began_ms;
        if counts && self.files.len() < FILES_MAX && !self.files.contains_key(id) {
            self.files.insert(id.to_owned(), path.to_owned());
            self.latest_ms = now_ms;
        }
        counts
    }

    fn has_reached_server(&self, state: &State) -> Result<bool, StateError> {
        let nodes = state.view()?.nodes;
        Ok(self.files.keys().any(|id| matches!(nodes.get(id), Ok(None))))
    }

    /// A failure is no reason to stop: deleting must work on a full disk.
    fn store(&self, state: &State) {
        if let Err(error) = state.ledger().store(RECORD, self) {
            tracing::debug!(%error, "cannot store the recent deletions");
        }
    }
}

/// Plans a slice. Holds a mass deletion of content that the share has nowhere else. Files that have
/// a copy do not count, but they wait with the others, so that one answer covers all of them.
pub(super) async fn plan(
    engine: &Engine,
    pair: &Pair,
    state: &State,
    trees: &mut Trees,
    options: &Options,
) -> Result<Plan, StateError> {
    let (mut plan, mut is_late) = plan_series(engine, pair, state, trees, options).await?;
    if !plan.held.is_empty() && !options.other_folder {
        let mut series: DeletionSeries = state.ledger().load(RECORD)?.unwrap_or_default();
        let (count, mut freed) = (series.files.len(), options.clone());
        let copies = find_copies(pair, state, trees, &plan, &mut series)?;
        if series.files.len() < count {
            series.store(state);
        }
        if !copies.is_empty() || series.files.len() < count {
            // The folders of the other files are held again with them.
            let free = trees.base.iter().filter(|it| copies.contains(it.0) || it.1.is_folder());
            free.for_each(|(_, base)| drop(freed.held.take(base.id())));
            let is_new = |path: &&String| {
                trees.base.get(*path).is_some_and(|base| !options.held.contains(base.id()))
            };
            let new_copies = Vec::from_iter(copies.iter().filter(is_new).cloned());
            let exempt = trees.regenerated.clone();
            trees.regenerated.extend(copies);
            let rest;
            (rest, is_late) = plan_series(engine, pair, state, trees, &freed).await?;
            if rest.held.is_empty() {
                plan = rest;
            } else {
                trees.regenerated = exempt;
                // An earlier deletion that still waits is no reason to hold these files.
                if !new_copies.is_empty() && rest.held_ids.is_subset(&options.held) {
                    trees.regenerated.extend(new_copies);
                    (plan, is_late) = plan_series(engine, pair, state, trees, options).await?;
                }
            }
        }
    }
    if is_late {
        engine.warn(ALREADY_SENT.into());
    }
    Ok(plan)
}

/// Takes the deletions out of a plan that wait because their series is still growing. Returns them,
/// and how much longer they wait.
pub(super) fn delay(
    state: &State,
    trees: &Trees,
    plan: &mut Plan,
    now_ms: i64,
) -> Result<Option<(HeldDeletions, Duration)>, StateError> {
    if plan.lost_files.is_empty() {
        return Ok(None);
    }
    let series: DeletionSeries = state.ledger().load(RECORD)?.unwrap_or_default();
    let Some(left_ms) = series_delay_ms(series.files.len(), now_ms - series.latest_ms) else {
        return Ok(None);
    };
    let lost = plan.lost_files.iter().filter_map(|path| Some((path, trees.base.get(path)?.id())));
    let lost = Vec::from_iter(lost.filter(|(_, id)| series.files.contains_key(*id)));
    let above = BTreeSet::from_iter(lost.iter().flat_map(|(path, _)| chain(path)));
    let deletions = plan.steps.iter().filter(|it| matches!(it, Step::DeleteRemote { .. }));
    let tops = deletions.map(Step::path).filter(|path| above.contains(path));
    let tops: BTreeSet<String> = tops.map(str::to_owned).collect();
    let files = lost.iter().filter(|(path, _)| is_within(&tops, path));
    let ids: BTreeSet<String> = files.map(|(_, id)| (*id).to_owned()).collect();
    plan.steps.retain(|step| !is_within(&tops, step.path()));
    let (paths, files) = (Vec::from_iter(tops), ids.len());
    let delayed = HeldDeletions { paths, files, ids, is_paused: false };
    Ok((files > 0).then(|| (delayed, Duration::from_millis(left_ms.unsigned_abs()))))
}

/// Returns the held files whose content is in another file on the server, which stays. A folder
/// that was replaced may be a missing disk, so its files do not count. Takes such files out of the
/// `series` too.
fn find_copies(
    pair: &Pair,
    state: &State,
    trees: &Trees,
    plan: &Plan,
    series: &mut DeletionSeries,
) -> Result<BTreeSet<String>, StateError> {
    let is_replaced = |folder: &str| {
        let was = trees.base.get(folder).map(Base::inode);
        trees.local.get(folder).is_some_and(|now| Some(now.inode()) != was)
    };
    let (mut held, mut leaving) = (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new());
    for (path, remote) in trees.remote.iter().filter(|it| !trees.local.contains_key(it.0)) {
        let Remote::File(file) = remote else { continue };
        leaving.extend(trees.base.contains_key(path).then_some(file.id.as_str()));
        if plan.held_ids.contains(&file.id) && !chain(split(path).0).any(is_replaced) {
            held.entry(file.checksum).or_default().push(path.clone());
        }
    }
    held.remove(&None);
    for checksum in series.checksums.values() {
        held.entry(Some(*checksum)).or_default();
    }
    let (nodes, mut found) = (state.view()?.nodes, BTreeSet::new());
    let mut open = vec![pair.root_id().to_owned()];
    while let Some(folder) = open.pop().filter(|_| !held.is_empty()) {
        for (_, child) in nodes.children(&folder)? {
            match child {
                Remote::Folder(id) => open.push(id),
                Remote::File(file) if leaving.contains(&*file.id) => {}
                Remote::File(file) => found.extend(held.remove(&file.checksum).unwrap_or_default()),
            }
        }
    }
    let DeletionSeries { files, checksums, .. } = series;
    files.retain(|id, _| checksums.get(id).is_none_or(|it| held.contains_key(&Some(*it))));
    Ok(found)
}

/// Holds the deletions if they complete a mass deletion. Also returns whether a part of that has
/// reached the server.
async fn plan_series(
    engine: &Engine,
    pair: &Pair,
    state: &State,
    trees: &mut Trees,
    options: &Options,
) -> Result<(Plan, bool), StateError> {
    let is_continuous = pair.memory.watcher.is_some();
    if is_continuous && !options.other_folder {
        allow_only_file(trees);
    }
    record_mounts(pair, state, trees)?;
    let mut options = options.clone();
    if missing_folders(trees).next().is_some() {
        let mounts = state.ledger().load(MOUNTS_RECORD)?.unwrap_or_default();
        options.held.extend(unmounted_ids(trees, &mounts));
    }
    let plan = deletions::plan(engine, pair, trees, &options).await;
    let is_confirmed = options.accept_deletions || !pair.memory.confirmed.is_empty();
    if !is_confirmed && (!is_continuous || plan.lost_files.is_empty()) {
        return Ok((plan, false));
    }
    let stored: DeletionSeries = state.ledger().load(RECORD)?.unwrap_or_default();
    let mut series = if is_confirmed { DeletionSeries::default() } else { stored.clone() };
    // What waits for confirmation has not been deleted, and must not hold up other deletions.
    series.files.retain(|id, at| !options.held.contains(id) && !trees.regenerated.contains(at));
    let now_ms = engine.world.wall().millis();
    let is_mass = !is_confirmed && extend(&mut series, state, trees, &plan.lost_files, now_ms)?;
    if series != stored {
        series.store(state);
    }
    if !is_mass {
        return Ok((plan, false));
    }
    let lost = plan.lost_files.iter().filter_map(|path| trees.base.get(path));
    options.held.extend(lost.map(|base| base.id().to_owned()));
    Ok((deletions::plan(engine, pair, trees, &options).await, series.has_reached_server(state)?))
}

/// Records the new local folders that are mount points.
fn record_mounts(pair: &Pair, state: &State, trees: &Trees) -> Result<(), StateError> {
    let mut found = BTreeSet::new();
    for (path, local) in trees.local.iter().filter(|it| it.1.is_folder()) {
        if trees.base.get(path).map(Base::inode) != Some(local.inode())
            && local.inode().number != 0
            && is_mount_point(&pair.host, &pair.root, path)
        {
            found.insert(local.inode());
        }
    }
    add_mounts(state, found)
}

/// Records the synced folders that are mount points, which an earlier release may have missed.
pub(super) fn record_synced_mounts(root: &Path, state: &State) -> Result<(), StateError> {
    let mut found = BTreeSet::new();
    state.view()?.find_base("", |path, base| {
        if base.is_folder() && base.inode().number != 0 && is_mount_point(&state.host, root, path) {
            found.insert(base.inode());
        }
        false
    })?;
    add_mounts(state, found)
}

fn add_mounts(state: &State, mut found: BTreeSet<Inode>) -> Result<(), StateError> {
    if found.is_empty() {
        return Ok(());
    }
    found.extend(state.ledger().load::<Vec<Inode>>(MOUNTS_RECORD)?.unwrap_or_default());
    state.ledger().store(MOUNTS_RECORD, &found)
}

fn is_mount_point(host: &Host, root: &Path, path: &str) -> bool {
    let volume = |path: &str| host.files().volume(&root.join(path)).ok();
    host.files().is_mount_point(&root.join(path))
        || volume(path).zip(volume(split(path).0)).is_some_and(|(own, above)| own != above)
}

fn missing_folders(trees: &Trees) -> impl Iterator<Item = (&String, &Base)> {
    trees.base.iter().filter(move |it| it.1.is_folder() && !trees.local.contains_key(it.0))
}

/// Returns the ids of the synced items at and below the mount points that are gone.
fn unmounted_ids(trees: &Trees, mounts: &BTreeSet<Inode>) -> Vec<String> {
    let gone = missing_folders(trees).filter(|it| mounts.contains(&it.1.inode()));
    let gone: BTreeSet<String> = gone.map(|it| it.0.clone()).collect();
    trees.base.iter().filter(|it| is_within(&gone, it.0)).map(|it| it.1.id().to_owned()).collect()
}

/// Adds the `lost` files to the series. Returns whether that makes it a mass deletion.
fn extend(
    series: &mut DeletionSeries,
    state: &State,
    trees: &Trees,
    lost: &[String],
    now_ms: i64,
) -> Result<bool, StateError> {
    let view = state.view()?;
    let is_gone = |path: &str| trees.base.contains_key(path) && !trees.local.contains_key(path);
    // Files that were put back or restored no longer count.
    series.files.retain(|_, path| is_gone(path) || !matches!(view.base(path), Ok(Some(_))));
    let (was_full, began_ms) = (series.files.len() >= FILES_MAX, series.began_ms);
    let mut has_grown = false;
    for path in lost {
        let Some(Base::File(file)) = trees.base.get(path) else { continue };
        let born = file.stamp.inode.born;
        let created = if born == 0 { file.stamp.modified } else { born };
        has_grown |= series.add(&file.id, path, created / 1_000_000, now_ms);
        if let Some(Remote::File(there)) = trees.remote.get(path) {
            series.checksums.extend(there.checksum.map(|it| (file.id.clone(), it)));
        }
    }
    series.checksums.retain(|id, _| series.files.contains_key(id));
    let mut kept = 0;
    view.find_base("", |path, base| {
        kept += usize::from(!base.is_folder() && !is_gone(path));
        kept >= series.files.len()
    })?;
    let is_over_limit = was_full && series.began_ms == began_ms;
    Ok(has_grown && (is_over_limit || is_mass_deletion(series.files.len(), kept, false)))
}

/// Deleting the only file leaves none, but is no sign of a missing disk while its folder is the
/// same. The trees then count one more file, so that all other rules still apply.
fn allow_only_file(trees: &mut Trees) {
    let mut files = trees.base.iter().filter(|(_, base)| !base.is_folder());
    let (Some((path, _)), None) = (files.next(), files.next()) else { return };
    let folder = split(path).0;
    if trees.local.get(folder).map(|it| it.inode()) == trees.base.get(folder).map(Base::inode) {
        let count = trees.omitted.entry(String::new()).or_default();
        *count = (*count).max(1);
    }
}

#[cfg(test)]
mod tests {
    use api_sync_core::{Base, Inode, Local, Trees};

    use super::{DeletionSeries, unmounted_ids};

    #[test]
    fn only_the_items_of_a_missing_mount_point_are_held() {
        let (mut trees, inode) = (Trees::default(), |number: u64| Inode { number, born: 1 });
        for (path, number) in [("usb", 1), ("usb/d", 2), ("deleted", 3), ("mounted", 4)] {
            let base = Base::Folder { id: path.to_owned(), inode: inode(number) };
            trees.base.insert(path.to_owned(), base);
        }
        trees.local.insert("mounted".to_owned(), Local::Folder(inode(4)));
        assert_eq!(unmounted_ids(&trees, &[inode(1), inode(4)].into()), ["usb", "usb/d"]);
    }

    #[test]
    fn only_old_files_that_are_deleted_in_close_succession_add_up() {
        for (pause_minutes, is_temporary, expected) in
            [(5, false, 60), (20, false, 1), (1, true, 1)]
        {
            let mut series = DeletionSeries::default();
            for number in 1..=60_i64 {
                let now_ms = number * pause_minutes * 60_000;
                let created_ms = if is_temporary { now_ms - 1_000 } else { 0 };
                series.add(&number.to_string(), "path", created_ms, now_ms);
            }
            assert_eq!(series.files.len(), expected, "{pause_minutes}");
        }
    }
}
