//! Builds the three trees for each slice of a pass.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_language::message;
use api_sync_core::{Inode, Origins, Remote, Trees, split};
use node_base::Timestamp;

use crate::failure::Failure;
use crate::local::disk::FsCapabilities;
use crate::local::editors::{self, OpenDocuments};
use crate::local::filter::Selection;
use crate::local::index::Index;
use crate::local::scan::{Scan, copy_marker, template_name};
use crate::reconcile::filters::ActiveFilters;
use crate::reconcile::observe::compare::Comparison;
use crate::reconcile::observe::folders::FolderReader;
use crate::reconcile::observe::slice::Slice;
use crate::reconcile::pair::Pair;
use crate::state::ledger::Owner;
use crate::state::{Chunk, Edit, State, StateError};
use crate::transfer::engine::{Engine, WarningCause};

/// What one plan works on.
pub(crate) struct Round {
    pub(crate) scan: Scan,
    pub(crate) trees: Trees,
    /// The folders whose children are in the trees.
    pub(crate) folders: BTreeSet<String>,
    /// Only the first slice of a pass has moves and deletions.
    pub(crate) is_first: bool,
    /// The pass has more than one slice.
    pub(crate) is_sliced: bool,
    /// Nothing was synced before the pass, and its folders are read slice by slice.
    pub(crate) is_import: bool,
    /// In the first slice, the conflict copies in all folders.
    pub(crate) copies: Vec<String>,
    /// Those of them that have a [`copy_marker`].
    pub(crate) displaced: BTreeSet<String>,
    /// In the first slice under new settings, the synced folders that are mount points.
    pub(crate) mounts: Vec<Inode>,
    /// The local items at paths that the share refuses.
    pub(crate) refused: BTreeMap<Inode, String>,
    /// The synced folders that new items may come from, by the names of their ledgers.
    pub(crate) sources: BTreeMap<String, Arc<Owner>>,
    /// In the first slice, the other synced folders that hold the items of `left_elsewhere`.
    pub(crate) neighbours: BTreeMap<String, PathBuf>,
    /// The paths of the server's items that are left to other synced folders.
    pub(crate) left_elsewhere: BTreeSet<String>,
    pub(crate) selection: Selection,
    /// The documents that have a lock file, in all folders.
    pub(crate) open: OpenDocuments,
    /// The local paths of the folders that `trees` shows as if the server had not moved them.
    pub(crate) waiting_moves: BTreeSet<String>,
    /// The chunks of local files that turned out to have the server's content.
    pub(crate) known: BTreeMap<String, Vec<Chunk>>,
    /// The parts with the permissions for downloads, by their paths: see [`template_name`].
    pub(crate) templates: BTreeMap<String, PathBuf>,
    pub(crate) origins: Origins,
    pub(crate) capabilities: FsCapabilities,
    /// When the scan began in milliseconds, if no step is left out of the plan.
    pub(crate) complete_since: Option<i64>,
    /// When the scan ended. No content had been read by then.
    pub(crate) seen: Timestamp,
}

/// Scans the folder, and returns the first slice. `window` is the time since the previous scan, in
/// milliseconds.
pub(crate) async fn first(
    engine: &Engine,
    pair: &Pair,
    state: &Arc<State>,
    window: Option<RangeInclusive<i64>>,
    capabilities: FsCapabilities,
    slice_entries: usize,
    may_import: bool,
) -> Result<(Round, Comparison), Failure> {
    let mut filters = Box::pin(ActiveFilters::load(engine, pair, state)).await?;
    let mut mounts = Vec::new();
    // The digest changes with each release, and an earlier one may have missed some.
    if state.settings()? != Some(filters.digest(capabilities.keeps_marks))
        && !state.view()?.has_no_base()?
    {
        let (root, state) = (pair.root.clone(), Arc::clone(state));
        mounts = engine.world.blocking(move || find_mounts(&root, &state)).await?;
    }
    let (slice, mut comparison) = loop {
        let mut comparison = Comparison {
            index: index(pair, state, &filters, capabilities)?,
            reader: reader(pair, state, &filters, window.clone()),
            keeps_marks: capabilities.keeps_marks,
            slice_entries,
            later: VecDeque::new(),
            open: OpenDocuments::new(),
            may_import,
            unread: None,
            has_skipped_folders: false,
            has_skipped_items: false,
        };
        comparison.index.began = engine.world.wall().millis();
        let scan = move || (comparison.first_slice(&filters), comparison, filters);
        let (slice, comparison, returned) = engine.world.blocking(scan).await;
        filters = returned;
        let slice = slice?;
        if !filters.follow(&slice.trees.left_here) {
            break (slice, comparison);
        }
    };
    comparison.open = find_open(engine, pair, state, &comparison);
    let mut round = Round::new(engine, &comparison, slice, capabilities);
    (round.is_first, round.is_sliced) = (true, comparison.has_more());
    for path in &filters.newly_elsewhere {
        let folder = filters.elsewhere[path].display();
        engine.warn_about(
            WarningCause::SyncedAt(filters.elsewhere[path].clone()),
            message!(
                "{path} is left out here, because it is already synced at {folder}",
                path,
                folder
            ),
        );
    }
    (round.neighbours, round.mounts) = (filters.elsewhere, mounts);
    let notes = comparison.index.notes();
    round.scan.left_alone = [notes.left_alone, filters.warnings].concat();
    (round.scan.problems, round.copies) = (notes.problems, notes.copies);
    let is_marked = |copy: &&String| notes.parts.contains(&copy_marker(&round.disk(pair, copy)));
    round.displaced = round.copies.iter().filter(is_marked).cloned().collect();
    // A later slice may resume a partial download in its own folders.
    if !round.is_sliced {
        round.scan.parts = notes.parts;
    }
    round.find_templates(&pair.root);
    Ok((round, comparison))
}

fn find_mounts(root: &Path, state: &State) -> Result<Vec<Inode>, StateError> {
    let mut found = Vec::new();
    state.view()?.find_base("", |path, base| {
        if base.is_folder()
            && base.inode().number != 0
            && state.host.is_mount_point(&root.join(path))
        {
            found.push(base.inode());
        }
        false
    })?;
    Ok(found)
}

fn find_open(engine: &Engine, pair: &Pair, state: &State, scan: &Comparison) -> OpenDocuments {
    // A document may be off its name while it is saved, so the base has the names.
    let siblings = |folder: &str| {
        let children = state.view().and_then(|it| it.base_children(folder)).unwrap_or_default();
        children.keys().map(|path| split(path).1.to_owned()).collect()
    };
    let (last_seen, now) = (&mut pair.memory.editors().last_seen, engine.world.wall().millis());
    editors::find(
        &pair.host,
        (scan.index.excluded(), &scan.reader.selection),
        siblings,
        (last_seen, now),
    )
}

/// Returns the next slice of the pass.
pub(crate) async fn next(
    engine: &Engine,
    mut comparison: Comparison,
    capabilities: FsCapabilities,
) -> Result<(Round, Comparison), Failure> {
    if let Some(window) = &mut comparison.reader.window {
        *window = *window.start()..=engine.world.wall().millis();
    }
    let load = move || (comparison.next_slice(), comparison);
    let (slice, comparison) = engine.world.blocking(load).await;
    let mut round = Round::new(engine, &comparison, slice?, capabilities);
    round.find_templates(&comparison.reader.root);
    Ok((round, comparison))
}

/// Takes the index of the previous pass, or starts a new one if the settings have changed.
fn index(
    pair: &Pair,
    state: &State,
    filters: &ActiveFilters,
    capabilities: FsCapabilities,
) -> Result<Index, Failure> {
    let (mut kept, settings) =
        (pair.memory.replace_index(None), filters.digest(capabilities.keeps_marks));
    if state.settings()?.as_ref() != Some(&settings) {
        state.write_unsynced(&[Edit::Settings(settings)])?;
        kept = None;
    }
    Ok(kept.unwrap_or_else(|| {
        let (selection, watcher) = (filters.selection.clone(), pair.memory.watcher.clone());
        Index::new(&pair.host, pair.root.clone(), pair.policy, selection, watcher)
    }))
}

fn reader(
    pair: &Pair,
    state: &Arc<State>,
    filters: &ActiveFilters,
    window: Option<RangeInclusive<i64>>,
) -> FolderReader {
    FolderReader {
        state: Arc::clone(state),
        root: pair.root.clone(),
        root_id: pair.root_id().to_owned(),
        selection: filters.selection.clone(),
        elsewhere: filters.elsewhere.keys().cloned().collect(),
        window,
        taken_out: None,
        edits: Vec::new(),
    }
}

impl Round {
    fn new(
        engine: &Engine,
        comparison: &Comparison,
        slice: Slice,
        capabilities: FsCapabilities,
    ) -> Self {
        let Slice { folders, scan, trees } = slice;
        Self {
            trees: Trees { local: scan.tree.clone(), blocked: scan.blocked.clone(), ..trees },
            scan,
            folders,
            is_first: false,
            is_sliced: true,
            is_import: comparison.unread.is_some(),
            copies: Vec::new(),
            displaced: BTreeSet::new(),
            mounts: Vec::new(),
            refused: BTreeMap::new(),
            sources: BTreeMap::new(),
            neighbours: BTreeMap::new(),
            left_elsewhere: comparison.reader.elsewhere.clone(),
            selection: comparison.reader.selection.clone(),
            open: comparison.open.clone(),
            waiting_moves: BTreeSet::new(),
            known: BTreeMap::new(),
            templates: BTreeMap::new(),
            origins: Origins::default(),
            capabilities,
            complete_since: None,
            seen: engine.world.wall(),
        }
    }

    /// Takes the templates that are still needed out of the parts, which are cleared away.
    fn find_templates(&mut self, root: &Path) {
        if self.scan.parts.is_empty() {
            return;
        }
        let mut parts = BTreeSet::from_iter(self.scan.parts.iter().cloned());
        for path in self.trees.remote.keys().filter(|it| !self.trees.local.contains_key(*it)) {
            let template = root.join(self.scan.on_disk(path)).with_file_name(template_name(path));
            self.templates.extend(parts.take(&template).map(|it| (path.clone(), it)));
        }
        self.scan.parts.retain(|part| parts.contains(part));
    }

    /// Returns where a path of the trees is on the disk.
    pub(crate) fn disk(&self, pair: &Pair, path: &str) -> PathBuf {
        pair.root.iter().chain(&self.scan.on_disk(path)).collect()
    }

    /// The id of a folder on the server.
    pub(crate) fn folder_id(&self, path: &str) -> Option<&str> {
        self.trees.remote.get(path).filter(|remote| remote.is_folder()).map(Remote::id)
    }
}
