//! Selective sync by paths, stored in the same filters that `scaidrive sync` remembers.

use crate::failure::{Cause, Failure};
use crate::folder::open::SyncedFolder;
use crate::local::filter::{Selection, folder_path};
use crate::reconcile::filters::unchecked::{literal_path, pattern_for};
use crate::state::intents::Intent;
use crate::state::records::{SelectedFolder, UncheckedFolder};
use crate::state::{Edit, State};

/// The most selected folders, and the most exclude patterns.
const FILTERS_MAX: usize = 10_000;

/// Replaces the selected folders, the excluded paths, or both. Other exclude patterns are kept.
pub fn store(
    state: &State,
    select: Option<&[String]>,
    excluded: Option<&[String]>,
) -> Result<(), Failure> {
    let stored = state.filters()?;
    let (mut filters, mut edits) = (stored.clone(), Vec::new());
    if let Some(select) = select {
        let selected = |path: String| {
            let known = stored.select.iter().find(|folder| folder.path == path).cloned();
            known.unwrap_or(SelectedFolder { given: path.clone(), path, id: None })
        };
        filters.select = select.iter().map(|path| selected(folder_path(path))).collect();
        if filters.select.iter().any(|folder| folder.path.is_empty()) {
            filters.select.clear();
        }
    }
    if let Some(excluded) = excluded {
        filters.exclude.retain(|pattern| literal_path(pattern).is_none());
        filters.exclude.extend(excluded.iter().map(|path| pattern_for(path)));
        filters.unchecked.retain(|folder| excluded.contains(&folder.path));
        let view = state.view()?;
        for path in excluded.iter().filter(|path| !stored.exclude.contains(&pattern_for(path))) {
            let base = view.base(path)?;
            filters.unchecked.push(UncheckedFolder {
                path: path.clone(),
                id: base.as_ref().map(|base| base.id().to_owned()).filter(|id| !id.is_empty()),
                former: Vec::new(),
                needs_eviction: base.is_some(),
                was_absent: false,
                is_ignored: false,
            });
            // The user may delete it and check it again before the next round.
            edits.push(exclusion(state, path));
        }
    }
    if filters == stored {
        return Ok(());
    }
    if filters.select.len().max(filters.exclude.len()) > FILTERS_MAX {
        return Err(Cause::SelectionTooLarge(FILTERS_MAX).into());
    }
    Selection::new(&filters.exclude, &[]).map_err(Cause::InvalidSelection)?;
    edits.push(Edit::Filters(filters));
    Ok(state.write(&edits)?)
}

/// Returns the edit that takes a path out of the base, once earlier intents are settled.
pub(super) fn exclusion(state: &State, path: &str) -> Edit {
    Edit::intents(state.new_intent_key(), 0, vec![Intent::Exclusion { path: path.to_owned() }])
}

impl SyncedFolder {
    /// Adds to a new folder's first selection the local items that its former state left out.
    pub(super) fn with_kept_paths(&self, excluded: &[String]) -> Result<Vec<String>, Failure> {
        if self.state.cursor()?.is_none() && self.known().last_sync_ms.is_none() {
            return self.with_excluded_items(excluded);
        }
        Ok(excluded.to_vec())
    }

    /// Adds the paths of the local items that are excluded now, so that they are not uploaded.
    ///
    /// # Errors
    /// The state cannot be read.
    pub fn with_excluded_items(&self, excluded: &[String]) -> Result<Vec<String>, Failure> {
        let (host, root) = (&self.pair.host, &self.pair.root);
        let mut paths = excluded_paths(&self.state.filters()?.exclude);
        paths.retain(|it| {
            !excluded.contains(it) && !matches!(host.lookup(&root.join(it)), Ok(None))
        });
        paths.extend_from_slice(excluded);
        Ok(paths)
    }
}

/// Returns the paths of the exclude patterns that match a single item.
pub fn excluded_paths(patterns: &[String]) -> Vec<String> {
    patterns.iter().filter_map(|pattern| literal_path(pattern)).collect()
}
