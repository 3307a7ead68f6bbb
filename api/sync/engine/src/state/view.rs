//! Reads parts of the stored trees.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::Base;
use redb::{ReadOnlyTable, ReadableDatabase, ReadableTable, ReadableTableMetadata};

use super::changes::{SUMMARIES, Summary};
use super::ledger::Ledger;
use super::nodes::{CHILDREN, StoredNodes};
use super::records::Filters;
use super::{BASE, Chunk, EXCLUDED, NODES, OWN, State, StateError, decode, failed};

pub(crate) type ExcludedEntry = (Base, Option<Vec<Chunk>>);

/// The state at one moment.
pub struct View {
    pub nodes: StoredNodes,
    base: ReadOnlyTable<&'static str, &'static [u8]>,
    excluded: ReadOnlyTable<&'static str, &'static [u8]>,
    summaries: ReadOnlyTable<&'static str, &'static [u8]>,
    own: ReadOnlyTable<&'static str, i64>,
}

/// A state for code that must not change it.
pub(crate) struct Reader<'a> {
    pub(crate) view: View,
    state: &'a State,
}

impl Reader<'_> {
    pub(crate) fn chunks(&self, path: &str) -> Result<Option<Vec<Chunk>>, StateError> {
        self.state.chunks(path)
    }

    pub(crate) fn filters(&self) -> Result<Filters, StateError> {
        self.state.filters()
    }

    pub(crate) fn ledger(&self) -> &Ledger {
        self.state.ledger()
    }
}

impl State {
    pub(crate) fn reader(&self) -> Result<Reader<'_>, StateError> {
        Ok(Reader { view: self.view()?, state: self })
    }

    pub fn view(&self) -> Result<View, StateError> {
        let read = self.database.begin_read().map_err(failed)?;
        let rows = read.open_table(NODES).map_err(failed)?;
        Ok(View {
            nodes: StoredNodes { rows, index: read.open_table(CHILDREN).map_err(failed)? },
            base: read.open_table(BASE).map_err(failed)?,
            excluded: read.open_table(EXCLUDED).map_err(failed)?,
            summaries: read.open_table(SUMMARIES).map_err(failed)?,
            own: read.open_table(OWN).map_err(failed)?,
        })
    }

    /// Returns whether there are synced files with at least this total size.
    pub fn holds_bytes(&self, size: u64) -> Result<bool, StateError> {
        let mut total = 0_u64;
        let last = self.view()?.find_base("", |_, base| {
            if let Base::File(file) = base {
                total = total.saturating_add(file.stamp.size);
            }
            total >= size
        })?;
        Ok(last.is_some())
    }
}

fn prefix(folder: &str) -> String {
    if folder.is_empty() { String::new() } else { format!("{folder}/") }
}

impl View {
    pub fn summary(&self, folder: &str) -> Result<Option<Summary>, StateError> {
        decode(&self.summaries, folder)
    }

    /// Returns the change time, in milliseconds, of this program's own recent write to a file.
    pub fn own_write(&self, path: &str) -> Result<Option<i64>, StateError> {
        Ok(self.own.get(path).map_err(failed)?.map(|time| time.value()))
    }

    pub fn base(&self, path: &str) -> Result<Option<Base>, StateError> {
        decode(&self.base, path)
    }

    /// Returns whether the base is empty, including the entries that were set aside.
    pub(crate) fn has_no_base(&self) -> Result<bool, StateError> {
        Ok(self.base.is_empty().map_err(failed)? && self.excluded.is_empty().map_err(failed)?)
    }

    pub(crate) fn has_excluded(&self) -> Result<bool, StateError> {
        Ok(!self.excluded.is_empty().map_err(failed)?)
    }

    pub(crate) fn excluded(&self, path: &str) -> Result<Option<Base>, StateError> {
        Ok(decode::<ExcludedEntry>(&self.excluded, path)?.map(|it| it.0))
    }

    /// Returns the paths of the topmost excluded folders. Each subtree costs one seek.
    pub(crate) fn excluded_folders(&self) -> Result<BTreeSet<String>, StateError> {
        let (mut found, mut next) = (BTreeSet::<String>::new(), Some(String::new()));
        while let Some(first) = next.take() {
            for row in self.excluded.range(first.as_str()..).map_err(failed)? {
                let (key, value) = row.map_err(failed)?;
                let path = key.value();
                let mut above = path.match_indices('/').map(|(end, _)| &path[..end]);
                if let Some(top) = above.find(|it| found.contains(*it)) {
                    next = Some(format!("{top}0"));
                    break;
                }
                let (base, _): ExcludedEntry = postcard::from_bytes(value.value())?;
                found.extend(base.is_folder().then(|| path.to_owned()));
            }
        }
        Ok(found)
    }

    /// Returns the excluded entries with these ids, by path.
    pub(crate) fn find_excluded(
        &self,
        ids: &BTreeSet<&str>,
    ) -> Result<BTreeMap<String, Base>, StateError> {
        if ids.is_empty() {
            Ok(BTreeMap::new())
        } else {
            self.excluded_where(|id| ids.contains(id))
        }
    }

    pub(crate) fn excluded_where(
        &self,
        has_id: impl Fn(&str) -> bool,
    ) -> Result<BTreeMap<String, Base>, StateError> {
        let mut found = BTreeMap::new();
        for row in self.excluded.iter().map_err(failed)? {
            let (path, value) = row.map_err(failed)?;
            let (base, _): ExcludedEntry = postcard::from_bytes(value.value())?;
            found.extend(has_id(base.id()).then(|| (path.value().to_owned(), base)));
        }
        Ok(found)
    }

    /// Returns the base path of an item. That takes a search unless it is `hint`.
    pub(crate) fn base_path(
        &self,
        root: &str,
        id: &str,
        hint: &str,
    ) -> Result<Option<String>, StateError> {
        if id == root {
            return Ok(Some(String::new()));
        }
        if self.base(hint)?.is_some_and(|it| it.id() == id) {
            return Ok(Some(hint.to_owned()));
        }
        Ok(self.find_base("", |_, it| it.id() == id)?.map(|(path, _)| path))
    }

    /// Returns the base entries at and below a path, parents first.
    pub(crate) fn base_subtree(&self, top: &str) -> Result<Vec<(String, Base)>, StateError> {
        let mut found = Vec::from_iter(self.base(top)?.map(|it| (top.to_owned(), it)));
        self.find_base(top, |path, base| {
            found.push((path.to_owned(), base.clone()));
            false
        })?;
        Ok(found)
    }

    /// Returns the base entries directly in a folder. Each subtree costs one seek.
    pub fn base_children(&self, folder: &str) -> Result<BTreeMap<String, Base>, StateError> {
        Self::children(&self.base, folder)
    }

    /// The same for the entries that were set aside when they were excluded.
    pub(crate) fn excluded_children(
        &self,
        folder: &str,
    ) -> Result<BTreeMap<String, ExcludedEntry>, StateError> {
        Self::children(&self.excluded, folder)
    }

    /// Returns those entries at and below a path, parents first.
    pub(crate) fn excluded_subtree(
        &self,
        top: &str,
    ) -> Result<Vec<(String, ExcludedEntry)>, StateError> {
        let mut found = Vec::from_iter(decode(&self.excluded, top)?.map(|it| (top.to_owned(), it)));
        let (first, end) = (prefix(top), format!("{top}0"));
        for row in self.excluded.range(first.as_str()..end.as_str()).map_err(failed)? {
            let (path, value) = row.map_err(failed)?;
            found.push((path.value().to_owned(), postcard::from_bytes(value.value())?));
        }
        Ok(found)
    }

    fn children<T: serde::de::DeserializeOwned>(
        table: &ReadOnlyTable<&'static str, &'static [u8]>,
        folder: &str,
    ) -> Result<BTreeMap<String, T>, StateError> {
        let (prefix, mut found) = (prefix(folder), Vec::new());
        let mut next = Some(prefix.clone());
        while let Some(first) = next.take() {
            for row in table.range(first.as_str()..).map_err(failed)? {
                let (key, value) = row.map_err(failed)?;
                let path = key.value();
                let Some(rest) = path.strip_prefix(&prefix) else { break };
                if let Some((subfolder, _)) = rest.split_once('/') {
                    // '0' is the character after '/'.
                    next = Some(format!("{prefix}{subfolder}0"));
                    break;
                }
                found.push((path.to_owned(), postcard::from_bytes(value.value())?));
            }
        }
        Ok(BTreeMap::from_iter(found))
    }

    /// Returns the first base entry at any depth below a folder that `is_wanted` accepts.
    pub fn find_base(
        &self,
        folder: &str,
        mut is_wanted: impl FnMut(&str, &Base) -> bool,
    ) -> Result<Option<(String, Base)>, StateError> {
        let prefix = prefix(folder);
        for row in self.base.range(prefix.as_str()..).map_err(failed)? {
            let (path, value) = row.map_err(failed)?;
            if !path.value().starts_with(&prefix) {
                break;
            }
            let base = postcard::from_bytes(value.value())?;
            if is_wanted(path.value(), &base) {
                return Ok(Some((path.value().to_owned(), base)));
            }
        }
        Ok(None)
    }
}
