//! The filters of a pass: the remembered ones, changed by the run's flags, with selected folders
//! followed to where they are now.

pub(crate) mod ignore_file;
pub(crate) mod inclusion;
pub mod kept;
pub(crate) mod resumption;
pub(crate) mod unchecked;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use api_sync_core::{Base, Inode, join};
use node_base::sha256;

use crate::failure::{Cause, Failure, SkipCause};
use crate::host::Host;
use crate::local::filter::{IGNORE_FILE, Selection, folder_path, normalised};
use crate::local::filter_backup::{FilterBackup, FilterLists};
use crate::local::index::Index;
use crate::local::scan::SkippedItem;
use crate::reconcile::pair::Pair;
use crate::state::records::{Filters, SelectedFolder};
use crate::state::view::View;
use crate::state::{Edit, State, StateError};
use crate::transfer::engine::Engine;

pub(crate) struct ActiveFilters {
    stored: Filters,
    current: Filters,
    backup: Box<FilterBackup>,
    pub(crate) selection: Selection,
    /// What is wrong with the ignore file, and the local items that are kept or unchecked.
    pub(crate) warnings: Vec<SkippedItem>,
    /// The other synced folders to which shared items are left, by the items' paths on the server.
    pub(crate) elsewhere: BTreeMap<String, PathBuf>,
    /// Those of the paths that were not left out before.
    pub(crate) newly_elsewhere: Vec<String>,
    /// The inodes of the selected folders.
    inodes: Vec<Inode>,
    /// Everything that the selection is made from.
    sources: String,
}

impl ActiveFilters {
    pub(crate) async fn load(
        engine: &Engine,
        pair: &Pair,
        state: &Arc<State>,
    ) -> Result<Self, Failure> {
        let ignored = ignore_file::refresh(engine, pair, state).await?;
        Self::new(pair, state, ignored)
    }

    fn new(pair: &Pair, state: &State, ignored: Option<String>) -> Result<Self, Failure> {
        let stored = state.filters()?;
        let (view, root, mut current) = (state.view()?, pair.root_id(), stored.clone());
        kept::adopt_generated(&mut current, &view, pair)?;
        let mut current = changed(&current, pair);
        current.select.iter_mut().try_for_each(|folder| locate(folder, &view, root))?;
        unchecked::follow(&mut current, &view, pair)?;
        state.write(&unchecked::release(&mut current, &view, pair)?)?;
        let mut paths: Vec<String> = current.select.iter().map(|at| at.path.clone()).collect();
        let mut inodes = Vec::new();
        // While a rename is being synced, the folder is selected under both names.
        for id in current.select.iter().filter_map(|folder| folder.id.as_deref()) {
            if let Some((path, was)) = synced(&view, root, id)? {
                paths.push(path);
                inodes.push(was.inode());
            }
        }
        let (mut elsewhere, mut newly_elsewhere) = (BTreeMap::new(), Vec::new());
        for (id, folder) in &pair.memory.neighbours {
            let Some(path) = view.nodes.path(root, id)?.filter(|it| !it.is_empty()) else {
                continue;
            };
            // What is here already stays, because it may have changes that were not sent.
            let is_known = stored.elsewhere.contains(id);
            if is_known || synced(&view, root, id)?.is_none() {
                current.elsewhere.insert(id.clone());
                newly_elsewhere.extend((!is_known).then(|| path.clone()));
                elsewhere.insert(path, folder.clone());
            }
        }
        let mut selection = Selection::new(&current.exclude, &paths)
            .map_err(Cause::InvalidExclude)?
            .without(pair.own_folders.clone())
            .for_single_file(pair.file.as_ref().map(|file| file.name.as_str()))
            .skipping_leftovers(!current.no_default_excludes);
        selection.unchecked = current.unchecked.iter().map(|it| it.path.clone()).collect();
        paths.sort();
        paths.dedup();
        let others = &current.other_ignore_files;
        let patterns = (&current.exclude, current.no_default_excludes, &ignored, others);
        let mut sources = format!("{:?}", (patterns, paths, &pair.own_folders, pair.policy));
        sources.extend(elsewhere.keys().flat_map(|path| ["\0\0", path.as_str()]));
        let errors = ignored.map(|text| selection.ignore(&text)).unwrap_or_default();
        let errors = errors.into_iter().map(|error| (String::new(), error));
        let warning = |(folder, reason): (String, _)| SkippedItem {
            path: join(&folder, IGNORE_FILE),
            reason,
            cause: SkipCause::InvalidPattern,
        };
        let mut warnings = unchecked::local_items(&current, pair);
        warnings.extend(errors.chain(selection.ignore_others(others)).map(warning));
        warnings.extend(kept::review(&mut current.kept, &selection, &view, pair)?);
        sources.extend(current.kept.iter().map(|item| format!("{item:?}")));
        selection.kept.clone_from(&current.kept);
        let remote = (pair.device.share_id.as_str(), pair.folder_id.as_deref().unwrap_or_default());
        Ok(Self {
            stored,
            current,
            backup: Box::new(FilterBackup::new(&pair.root, remote)),
            selection,
            warnings,
            elsewhere,
            newly_elsewhere,
            inodes,
            sources,
        })
    }

    /// Returns a digest of the settings that decide whether the trees agree in a folder. The
    /// built-in excludes depend on the release.
    pub(crate) fn digest(&self, keeps_marks: bool) -> String {
        let settings = format!("{} {keeps_marks} {}", env!("CARGO_PKG_VERSION"), self.sources);
        sha256(settings.as_bytes()).to_string()
    }

    /// Selects the local paths that selected folders were renamed to. Returns true if any were.
    pub(crate) fn follow(&mut self, excluded: &BTreeMap<Inode, String>) -> bool {
        let mut has_changed = false;
        for (inode, path) in excluded {
            if self.inodes.iter().any(|selected| selected.may_be(*inode)) {
                has_changed |= self.selection.select_too(path);
                self.sources.extend(["\0", path]);
            }
        }
        has_changed
    }

    /// Space is scarce there, so unchecked folders without local items are left out.
    fn back_up(&self, host: &Host) {
        let mut absent = BTreeSet::new();
        for folder in &self.current.unchecked {
            if matches!(host.lookup(&self.backup.root.join(&folder.path)), Ok(None)) {
                absent.insert(unchecked::pattern_for(&folder.path));
            }
        }
        let exclude = self.current.exclude.iter().filter(|it| !absent.contains(*it));
        let select = self.current.select.iter().map(|folder| folder.path.clone()).collect();
        let kept = self.current.kept.keys().map(|path| unchecked::pattern_for(path));
        let exclude = exclude.cloned().chain(kept).collect();
        self.backup.write(host, &FilterLists { exclude, select });
    }

    /// Stores the filters, unless a newly selected folder exists on neither side.
    pub(crate) fn remember(&self, state: &State, index: &Index) -> Result<(), Failure> {
        for folder in self.current.select.iter().filter(|folder| folder.id.is_none()) {
            let is_known = self.stored.select.iter().any(|old| old.given == folder.given);
            if !is_known && !index.folders().any(|path| normalised(path) == folder.path) {
                return Err(Cause::UnknownSelection(folder.given.clone()).into());
            }
        }
        self.back_up(&state.host);
        if self.current == self.stored {
            return Ok(());
        }
        let edits = [Edit::Filters(self.current.clone())];
        // The first intents make the first filters durable, together with the first snapshot.
        if self.stored == Filters::default() && state.view()?.has_no_base()? {
            return Ok(state.write_unsynced(&edits)?);
        }
        Ok(state.write(&edits)?)
    }
}

fn changed(stored: &Filters, pair: &Pair) -> Filters {
    let change = &pair.filters;
    let selected = |given: String| {
        let known = stored.select.iter().find(|folder| folder.given == given).cloned();
        known.unwrap_or(SelectedFolder { path: given.clone(), given, id: None })
    };
    let select = change.select.as_ref().map(|arguments| {
        let paths: Vec<String> = arguments.iter().map(|argument| folder_path(argument)).collect();
        let is_everything = paths.iter().any(String::is_empty);
        paths.into_iter().filter(|_| !is_everything).map(selected).collect()
    });
    let mut exclude = change.exclude.clone().unwrap_or_else(|| stored.exclude.clone());
    // A service keeps passing the old patterns. The added ones last until the user removes any.
    let kept: BTreeSet<&String> = exclude.iter().chain(&stored.followed).collect();
    let before: BTreeSet<&String> = stored.exclude.iter().collect();
    let is_intact = before.is_subset(&kept);
    drop(kept);
    let mut followed = stored.followed.clone();
    followed.retain(|pattern| is_intact && before.contains(pattern));
    let added: BTreeSet<String> = followed.iter().cloned().collect();
    exclude.retain(|pattern| !added.contains(pattern));
    exclude.extend_from_slice(&followed);
    Filters {
        exclude,
        followed,
        select: select.unwrap_or_else(|| stored.select.clone()),
        no_default_excludes: change.no_default_excludes.unwrap_or(stored.no_default_excludes),
        unchecked: stored.unchecked.clone(),
        kept: stored.kept.clone(),
        elsewhere: BTreeSet::new(),
        ignore_file: stored.ignore_file.clone(),
        other_ignore_files: stored.other_ignore_files.clone(),
    }
}

/// Finds the folder on the server: by its id, or else by its path.
fn locate(folder: &mut SelectedFolder, view: &View, root: &str) -> Result<(), StateError> {
    if let Some(id) = &folder.id
        && let Some(path) = view.nodes.path(root, id)?
    {
        folder.path = normalised(&path).into_owned();
        return Ok(());
    }
    let mut id = root.to_owned();
    for wanted in folder.path.split('/') {
        let mut children = view.nodes.children(&id)?.into_iter();
        let found = children.find(|(name, item)| item.is_folder() && normalised(name) == wanted);
        let Some((_, item)) = found else { return Ok(()) };
        item.id().clone_into(&mut id);
    }
    folder.id = Some(id);
    Ok(())
}

/// Finds a folder in the base. That takes a search only if the server has moved or deleted it.
fn synced(view: &View, root: &str, id: &str) -> Result<Option<(String, Base)>, StateError> {
    if let Some(path) = view.nodes.path(root, id)?
        && let Some(base) = view.base(&path)?.filter(|base| base.id() == id)
    {
        return Ok(Some((path, base)));
    }
    view.find_base("", |_, base| base.id() == id)
}
