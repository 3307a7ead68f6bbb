//! The sync state of each item in a local folder, for the badges of a file manager.
//!
//! It is computed on request, so it costs nothing while no file manager shows the folder.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use api_sync_core::{Base, is_within, join};
use node_base::NamePolicy;

use crate::failure::{Cause, Failure, SkipCause};
use crate::folder::known::KnownFolder;
use crate::folder::open::SyncedFolder;
use crate::folder::report::{Report, SyncState};
use crate::host::Host;
use crate::local::disk::{Entry, Kind};
use crate::local::filter::{IGNORE_FILE, Selection, decode_patterns};
use crate::local::ignore_files::IgnoreFiles;
use crate::local::index::CONFLICT_MARK;
use crate::local::scan;
use crate::state::State;
use crate::state::view::View;

/// Further items of one folder get no state.
const ITEMS_MAX: usize = 100_000;
const IGNORE_FILE_MAX: usize = 1 << 20;

/// A folder has the greatest state of its contents.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ItemState {
    Synced,
    Syncing,
    /// Sync is paused, offline or signed out, so the item cannot be compared with the server.
    Paused,
    /// A conflict, a skipped item or a held deletion or move.
    Problem,
}

/// The open state of a running folder, for readers on other threads. Clones share it.
///
/// A reader holds the lock for as long as it uses the database, so [`Self::clear`] waits for it.
#[derive(Clone, Default)]
pub struct StateSlot(Arc<Mutex<Option<OpenState>>>);

struct OpenState {
    state: Weak<State>,
    policy: NamePolicy,
    is_scanned: bool,
}

impl StateSlot {
    pub(super) fn fill(&self, folder: &SyncedFolder, is_scanned: bool) {
        let (state, policy) = (Arc::downgrade(&folder.state), folder.pair.policy);
        *self.lock() = Some(OpenState { state, policy, is_scanned });
    }

    /// When this returns, no reader keeps the database open.
    pub(super) fn clear(&self) {
        *self.lock() = None;
    }

    fn lock(&self) -> MutexGuard<'_, Option<OpenState>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A synced folder whose items are asked for. Its methods block.
pub struct ItemStates {
    pub host: Host,
    pub known: KnownFolder,
    /// The latest report, also if the folder has stopped since.
    pub report: Report,
    /// Empty if the folder is not running.
    pub slot: StateSlot,
}

impl ItemStates {
    /// Returns the state of the synced folder itself.
    ///
    /// # Errors
    /// The sync state cannot be read.
    pub fn of_root(&self) -> Result<ItemState, Failure> {
        if matches!(self.report.state, SyncState::NeedsAttention | SyncState::Missing) {
            return Ok(ItemState::Problem);
        }
        self.read(|reader| Ok(reader.summary("")))
    }

    /// Returns the states of the items in a subfolder, by their names on the disk. Ignored items
    /// are left out.
    ///
    /// # Errors
    /// The subfolder or the sync state cannot be read.
    pub fn of_children(&self, folder: &str) -> Result<BTreeMap<String, ItemState>, Failure> {
        let on_disk = self.known.path.join(folder);
        let entries = self.host.list(&on_disk);
        let entries = entries.map_err(|error| Failure::file("listing", &on_disk, &error))?;
        self.read(|reader| {
            let (mut parent, mut states) = (String::new(), BTreeMap::new());
            for name in folder.split_terminator('/') {
                parent = join(&parent, &scan::normalize_name(name, reader.policy));
                if scan::is_reserved(name) || !reader.selection.takes(&parent, true) {
                    return Ok(states);
                }
            }
            for entry in entries.into_iter().take(ITEMS_MAX) {
                states.extend(reader.item(&parent, &entry)?.map(|state| (entry.shown, state)));
            }
            Ok(states)
        })
    }

    fn read<T>(&self, read: impl FnOnce(&Reader<'_>) -> Result<T, Failure>) -> Result<T, Failure> {
        let (known, report) = (&self.known, &self.report);
        let ignored = self.host.read_small(&known.path.join(IGNORE_FILE), IGNORE_FILE_MAX);
        let slot = self.slot.lock();
        let open = slot.as_ref().and_then(|open| Some((open, open.state.upgrade()?)));
        let (mut exclude, mut has_defaults, mut stored) = (known.exclude.clone(), true, None);
        let (mut others, mut kept) = (IgnoreFiles::default(), BTreeMap::new());
        if let Some((open, state)) = &open {
            let filters = state.filters()?;
            (others, kept) = (*filters.other_ignore_files, filters.kept);
            (exclude, has_defaults) = (filters.exclude, !filters.no_default_excludes);
            if matches!(report.state, SyncState::Syncing | SyncState::UpToDate) {
                let changed = open.is_scanned.then(|| state.changed_folders()).transpose()?;
                stored = Some(StoredTrees { view: state.view()?, changed });
            }
        }
        let mut selection =
            Selection::new(&exclude, report.select.as_ref().unwrap_or(&known.select))
                .map_err(Cause::InvalidExclude)?
                .for_single_file(known.file_name.as_deref())
                .skipping_leftovers(has_defaults);
        selection.ignore_others(&others);
        selection.kept = kept.into_iter().filter(|(_, is_decided)| *is_decided).collect();
        if let Ok(Some(bytes)) = ignored {
            selection.ignore(&decode_patterns(&bytes));
        }
        let policy = slot.as_ref().map_or(NamePolicy::Portable, |open| open.policy);
        let mut problems = problem_paths(report);
        let moved = report.questions.iter().flat_map(|question| &question.disk_paths);
        for path in moved.filter_map(|path| path.strip_prefix(&known.path).ok()) {
            let names = path.iter().map(|name| name.to_string_lossy());
            problems.insert(names.fold(String::new(), |at, name| join(&at, &name)));
        }
        let reader = Reader { report, policy, selection, problems, stored };
        read(&reader)
    }
}

fn problem_paths(report: &Report) -> BTreeSet<String> {
    let conflicts = report.conflicts.iter().flat_map(|it| [&it.path, &it.copy]);
    let held = report.held.iter().flat_map(|held| &held.paths);
    let skipped = report.skipped.iter().filter(|it| it.cause != SkipCause::KeptLocal);
    conflicts.chain(held).chain(skipped.map(|it| &it.path)).cloned().collect()
}

/// Whether `paths` has the path itself or one below it.
fn has_subtree(paths: &BTreeSet<String>, top: &str) -> bool {
    // '0' is the character after '/'.
    let mut below = paths.range(format!("{top}/")..format!("{top}0"));
    if top.is_empty() { !paths.is_empty() } else { paths.contains(top) || below.next().is_some() }
}

struct StoredTrees {
    view: View,
    /// The folders in which the trees differ. `None` until the first round has ended.
    changed: Option<BTreeSet<String>>,
}

struct Reader<'a> {
    report: &'a Report,
    policy: NamePolicy,
    selection: Selection,
    problems: BTreeSet<String>,
    /// `None` while the server is not being followed.
    stored: Option<StoredTrees>,
}

impl Reader<'_> {
    /// Returns `None` for an ignored item.
    fn item(&self, parent: &str, entry: &Entry) -> Result<Option<ItemState>, Failure> {
        let name = scan::normalize_name(&entry.shown, self.policy);
        let (path, is_folder) =
            (join(parent, &name), matches!(entry.kind, Ok(Kind::Folder { .. })));
        if scan::is_part(&name)
            || scan::is_reserved(&name)
            || !self.selection.takes(&path, is_folder)
        {
            return Ok(None);
        }
        let is_problem = entry.name.is_none()
            || matches!(entry.kind, Ok(Kind::Other) | Err(_))
            || name.contains(CONFLICT_MARK)
            || has_subtree(&self.problems, &path);
        if is_problem {
            return Ok(Some(ItemState::Problem));
        }
        let Some(StoredTrees { view, .. }) = &self.stored else {
            return Ok(Some(ItemState::Paused));
        };
        Ok(Some(match (view.base(&path)?, &entry.kind) {
            (Some(Base::Folder { .. }), Ok(Kind::Folder { .. })) => self.summary(&path),
            (Some(Base::File(base)), Ok(Kind::File { seen, .. })) if base.stamp == seen.stamp => {
                let remote = view.nodes.get(&base.id)?.and_then(|node| node.file);
                let is_current = remote.is_some_and(|file| file.version_id == base.version_id);
                if is_current { ItemState::Synced } else { self.unsent(&path) }
            }
            _ => self.unsent(&path),
        }))
    }

    /// Returns the state of an item that differs from the server's.
    fn unsent(&self, path: &str) -> ItemState {
        let is_unlisted = self.report.state == SyncState::UpToDate
            && self.report.skipped_counts.values().any(|count| *count > Report::LISTED_MAX);
        if is_unlisted || is_within(&self.problems, path) {
            ItemState::Problem
        } else {
            ItemState::Syncing
        }
    }

    /// Returns the state of a folder that both sides have.
    fn summary(&self, path: &str) -> ItemState {
        let is_syncing = self.report.state == SyncState::Syncing;
        match self.stored.as_ref().map(|stored| &stored.changed) {
            _ if has_subtree(&self.problems, path) => ItemState::Problem,
            None => ItemState::Paused,
            Some(None) => ItemState::Syncing,
            Some(Some(changed))
                if is_syncing && (path.is_empty() || has_subtree(changed, path)) =>
            {
                ItemState::Syncing
            }
            Some(Some(_)) => ItemState::Synced,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::has_subtree;

    #[test]
    fn a_folder_covers_its_contents_and_not_its_namesakes() {
        let paths = ["a b/x".to_owned(), "a0".to_owned(), "c/d/e".to_owned()].into();
        let covers =
            ["", "a", "a b", "a0", "c", "c/d/e", "c/d/e/f"].map(|it| has_subtree(&paths, it));
        assert_eq!(covers, [true, false, true, true, true, true, false]);
        assert!(!has_subtree(&[].into(), ""));
    }
}
