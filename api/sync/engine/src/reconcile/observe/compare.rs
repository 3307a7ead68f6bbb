//! Finds the folders in which the three trees differ, and loads them slice by slice.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use api_sync_core::{Base, Deferred, Trees, chain, fingerprint, select, split};

use crate::failure::{Cause, Failure};
use crate::local::editors::OpenDocuments;
use crate::local::index::{Index, Listing};
use crate::local::scan::Scan;
use crate::local::{races, search};
use crate::reconcile::filters::ActiveFilters;
use crate::reconcile::observe::folders::FolderReader;
use crate::reconcile::observe::slice::Slice;
use crate::state::changes::Summary;
use crate::state::{Edit, StateError};

/// How often a pass scans before it gives up on folders that keep moving.
const SCANS_MAX: usize = 5;
/// An import's first slice is small, so that transfers start early. Three later ones are in memory
/// at once. These divide the entries of an ordinary slice.
const IMPORT_FIRST_DIVISOR: usize = 8;
const IMPORT_LATER_DIVISOR: usize = 3;
/// Likewise, the number of changed folders above which a first sync is an import.
const IMPORT_FOLDERS_DIVISOR: usize = 256;

/// The comparison of one pass.
pub(crate) struct Comparison {
    pub(crate) reader: FolderReader,
    pub(crate) index: Index,
    pub(crate) open: OpenDocuments,
    pub(crate) keeps_marks: bool,
    pub(crate) slice_entries: usize,
    /// The folders of the slices after the first.
    pub(crate) later: VecDeque<Deferred>,
    /// The transfers of a slice can run while the next one is loaded.
    pub(crate) may_import: bool,
    /// In an import, the folders that have been found and not yet read. Nothing was synced before
    /// it, so nothing can have been moved or deleted, and no slice depends on a later one.
    pub(crate) unread: Option<BTreeSet<String>>,
    /// Some of them were left to the next pass.
    pub(crate) has_skipped_folders: bool,
    /// Items that came or went during the scan were left to the next pass.
    pub(crate) has_skipped_items: bool,
}

/// What one scan has read. Listings and trees are kept up to the size of a slice.
#[derive(Default)]
struct Cache {
    listings: BTreeMap<String, Listing>,
    folders: BTreeMap<String, (Scan, Arc<Trees>)>,
    entries: usize,
    summaries: BTreeMap<String, Summary>,
    is_stable: bool,
    /// The folders that could be listed during the scan, and not afterwards.
    vanished: BTreeSet<String>,
}

pub(crate) fn moving_too_fast() -> Failure {
    Cause::MovingTooFast.into()
}

impl Comparison {
    /// Scans, and returns the slice that has every move and deletion.
    pub(crate) fn first_slice(&mut self, filters: &ActiveFilters) -> Result<Slice, Failure> {
        let mut slice = self.scan(filters)?;
        // What moves between two folders during a scan may be missed in both, or seen in both.
        if !slice.scan.is_stable
            && (slice.has_departures() || slice.has_arrivals() || !self.later.is_empty())
        {
            let known: BTreeSet<u64> = self.later.iter().map(|it| it.fingerprint).collect();
            let earlier = std::mem::replace(&mut slice, self.scan(filters)?);
            if !slice.scan.is_stable {
                let (blocked, later) = (slice.scan.blocked.len(), self.later.len());
                let was_listed = |path: &str| earlier.folders.contains(split(path).0);
                races::block_missed(&earlier.scan, was_listed, &mut slice.scan, &slice.trees.base);
                races::drop_stale_paths(
                    &self.reader.state.host,
                    &self.reader.root,
                    &mut slice.scan,
                );
                races::block_unconfirmed(&earlier.scan, &mut slice.scan, &slice.trees.base);
                self.later.retain(|it| known.contains(&it.fingerprint));
                self.has_skipped_items = slice.scan.blocked.len() > blocked;
                self.has_skipped_folders = self.later.len() < later;
            }
        }
        if slice.has_departures() {
            slice.scan.excluded = self.index.excluded().cloned().collect();
            slice.trees.left_here =
                search::excluded_items(&self.reader.state.host, &slice.scan, &slice.trees.base);
        }
        slice.count_omitted(&self.reader.state.view()?)?;
        Ok(slice)
    }

    pub(crate) fn has_more(&self) -> bool {
        !self.later.is_empty() || self.unread.as_ref().is_some_and(|it| !it.is_empty())
    }

    /// Leaves the later folders that were never synced to another pass. Changes in the others need
    /// not wait for a large import.
    pub(crate) fn postpone_new_folders(&mut self) -> Result<(), StateError> {
        let view = self.reader.state.view()?;
        self.later.retain(|it| matches!(view.summary(&it.folder), Ok(Some(_))));
        Ok(())
    }

    /// Loads the next slice. A folder that has gained or lost items since the scan is left to the
    /// next pass, because they may have been moved.
    pub(crate) fn next_slice(&mut self) -> Result<Slice, Failure> {
        let (mut slice, mut entries) = (self.import(self.slice_entries / IMPORT_LATER_DIVISOR)?, 0);
        while entries < self.slice_entries
            && let Some(next) = self.later.pop_front()
        {
            let scan = self.with_spellings(&next.folder, self.index.list(&next.folder));
            let children = self.reader.read(&next.folder, &scan)?;
            if fingerprint(&children) != Some(next.fingerprint) {
                self.has_skipped_folders = true;
            } else if slice.add(&self.reader, &self.index, &next.folder, (scan, children))? {
                entries += next.entries.max(1);
            }
        }
        self.reader.flush()?;
        // The first slice reports these for all folders.
        slice.scan.problems.clear();
        slice.scan.left_alone.clear();
        Ok(slice)
    }

    /// Loads the next folders of an import, if this is one. A folder that has changed since the
    /// scan, or in which a file meets a folder, is left to the next pass with all below it.
    fn import(&mut self, entries_max: usize) -> Result<Slice, StateError> {
        let (mut slice, mut entries, mut visited) = (Slice::default(), 0, Vec::new());
        while entries < entries_max.max(1)
            && let Some(folder) = self.unread.as_mut().and_then(BTreeSet::pop_first)
        {
            let listing = self.index.list(&folder);
            let is_current = listing.as_ref().map(|it| it.digest) == self.index.digest(&folder);
            let scan = self.with_spellings(&folder, listing);
            let children = self.reader.read(&folder, &scan)?;
            let local = children.local.iter().filter(|it| it.1.is_folder()).map(|it| it.0);
            let remote = children.remote.iter().filter(|it| it.1.is_folder()).map(|it| it.0);
            let below = Vec::from_iter(local.chain(remote).cloned());
            let count = children.local.len().max(children.remote.len());
            if !is_current || fingerprint(&children).is_none() {
                self.has_skipped_folders = true;
            } else if slice.add(&self.reader, &self.index, &folder, (scan, children))? {
                self.unread.get_or_insert_default().extend(below);
                entries += count.max(1);
            }
            visited.push(folder);
        }
        self.reader.edits.extend((!visited.is_empty()).then_some(Edit::Changed(visited)));
        Ok(slice)
    }

    /// Returns the first slice without reading the other folders, if this pass can be an import.
    fn begin_import(&mut self, changed: usize) -> Result<Option<Slice>, StateError> {
        if !self.may_import
            || changed <= self.slice_entries / IMPORT_FOLDERS_DIVISOR
            || !self.reader.state.view()?.has_no_base()?
        {
            return Ok(None);
        }
        self.unread = Some([String::new()].into());
        let mut slice = self.import(self.slice_entries / IMPORT_FIRST_DIVISOR)?;
        self.reader.flush()?;
        if slice.folders.is_empty() {
            (self.unread, self.has_skipped_folders) = (None, false);
            return Ok(None);
        }
        slice.scan.is_stable = true;
        Ok(Some(slice))
    }

    fn scan(&mut self, filters: &ActiveFilters) -> Result<Slice, Failure> {
        for _ in 0..SCANS_MAX {
            let (changed, mut cache) = self.refresh()?;
            // A mistyped selection must fail before anything leaves the base.
            filters.remember(&self.reader.state, &self.index)?;
            // An import cannot correct a scan during which items were moved.
            self.may_import &= cache.is_stable;
            if let Some(slice) = self.begin_import(changed.len())? {
                return Ok(slice);
            }
            self.may_import = false;
            let first = self.select(changed, &mut cache)?;
            let slice = self.load(&first, cache)?;
            self.reader.flush()?;
            if let Some(slice) = slice {
                return Ok(slice);
            }
        }
        Err(moving_too_fast())
    }

    /// Returns the folders that may have changed in any tree.
    fn refresh(&mut self) -> Result<(BTreeSet<String>, Cache), Failure> {
        let FolderReader { state, window, root, .. } = &self.reader;
        let (view, mut changed) = (state.view()?, state.changed_folders()?);
        let since = window.as_ref().map_or(i64::MAX, |window| *window.start());
        let refreshed = self.index.refresh(&mut |folder, digest| {
            // A file can be written twice within one tick of the clock.
            let is_current = |it: Summary| it.digest == digest && it.changed_at < since;
            if !view.summary(folder).is_ok_and(|summary| summary.is_some_and(is_current)) {
                changed.insert(folder.to_owned());
            }
            changed.contains(folder)
        });
        let refreshed = refreshed.map_err(|error| Failure::file("listing", root, &error))?;
        let (listings, is_stable) = (refreshed.listings, refreshed.is_stable);
        Ok((changed, Cache { listings, is_stable, ..Cache::default() }))
    }

    /// Compares the folders, and records which agree. Returns those of the first slice.
    fn select(
        &mut self,
        changed: BTreeSet<String>,
        cache: &mut Cache,
    ) -> Result<BTreeSet<String>, StateError> {
        let slices = select(changed, self.keeps_marks, self.slice_entries, |folder| {
            if let Some((_, trees)) = cache.folders.get(folder) {
                return Ok::<_, StateError>(Arc::clone(trees));
            }
            let (scan, trees) = self.read(folder, cache)?;
            let trees = Arc::new(trees);
            if cache.entries < self.slice_entries {
                cache.entries +=
                    1 + trees.local.len().max(trees.remote.len()).max(trees.base.len());
                cache.folders.insert(folder.to_owned(), (scan, Arc::clone(&trees)));
            }
            Ok(trees)
        })?;
        let later = slices.later.iter().map(|it| &it.folder);
        let mut changed: Vec<String> = slices.first.iter().chain(later).cloned().collect();
        let end = self.reader.window.as_ref().map_or(i64::MAX, |window| *window.end());
        let mut settled = Vec::new();
        for folder in slices.settled {
            match cache.summaries.remove(&folder) {
                // Only the next window covers that change.
                Some(summary) if summary.changed_at > end => changed.push(folder),
                summary => settled.push((folder, summary)),
            }
        }
        let edits = &mut self.reader.edits;
        edits.extend((!settled.is_empty()).then_some(Edit::Settled(settled)));
        edits.extend((!changed.is_empty()).then_some(Edit::Changed(changed)));
        self.reader.flush()?;
        self.later = slices.later.into();
        Ok(slices.first)
    }

    /// Returns `None` if a folder was moved or replaced since the scan. Without that folder, what
    /// was moved into it would look deleted.
    fn load(
        &mut self,
        folders: &BTreeSet<String>,
        mut cache: Cache,
    ) -> Result<Option<Slice>, StateError> {
        let (mut slice, mut stale) = (Slice::default(), BTreeSet::new());
        for folder in folders {
            let children = match cache.folders.remove(folder) {
                Some((scan, trees)) => (scan, Arc::unwrap_or_clone(trees)),
                None => self.read(folder, &mut cache)?,
            };
            if !slice.add(&self.reader, &self.index, folder, children)? {
                stale.extend(chain(folder).map(|path| split(path).0.to_owned()));
            }
        }
        // The same holds for a folder that vanished between two reads: its children are not here.
        let is_unloaded = |(path, was): &(&String, &Base)| {
            was.is_folder()
                && !folders.contains(*path)
                && slice.scan.tree.get(*path).is_none_or(|now| now.inode() != was.inode())
        };
        let unloaded = slice.trees.base.iter().filter(is_unloaded);
        stale.extend(unloaded.map(|(path, _)| split(path).0.to_owned()));
        // And for a folder that the last pass made, if its event is late.
        let is_unlisted = |path: &&String| {
            self.index.digest(path).is_none()
                && slice.trees.base.contains_key(*path)
                && slice.scan.tree.get(*path).is_some_and(|now| now.is_folder())
        };
        let unlisted = folders.iter().filter(is_unlisted).flat_map(|path| chain(path));
        stale.extend(unlisted.map(|path| split(path).0.to_owned()));
        stale.extend(cache.vanished);
        slice.scan.is_stable = cache.is_stable;
        if stale.is_empty() {
            return Ok(Some(slice));
        }
        stale.iter().for_each(|folder| self.index.invalidate(folder));
        self.reader.edits.push(Edit::Changed(Vec::from_iter(stale)));
        Ok(None)
    }

    fn read(&mut self, folder: &str, cache: &mut Cache) -> Result<(Scan, Trees), StateError> {
        let listing = cache.listings.remove(folder).or_else(|| self.index.list(folder));
        if let Some(Listing { scan, digest }) = &listing {
            if self.index.digest(folder) != Some(*digest) {
                cache.is_stable = false;
                cache.vanished.extend(scan.blocked.get(folder).cloned());
            }
            let changed_at = scan.seen.values().map(|seen| seen.ctime_ms).max().unwrap_or_default();
            let summary = Summary { digest: *digest, changed_at };
            cache.summaries.entry(folder.to_owned()).or_insert(summary);
        }
        let scan = self.with_spellings(folder, listing);
        let trees = self.reader.read(folder, &scan)?;
        Ok((scan, trees))
    }

    /// Returns a folder's local children, with the names that the folders above have on disk.
    fn with_spellings(&self, folder: &str, listing: Option<Listing>) -> Scan {
        let mut scan = listing.map(|listing| listing.scan).unwrap_or_default();
        for (path, name) in chain(folder).zip(&self.index.on_disk(folder)) {
            if name != split(path).1 {
                scan.spellings.insert(path.to_owned(), name.to_string_lossy().into_owned());
            }
        }
        scan
    }
}
