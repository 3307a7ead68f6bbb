//! What a source holds at this moment, and where the map's folders are in it.
//!
//! An item's *key* is its path, with a slash after each folder. The root's key is empty. So a
//! folder sorts directly before its contents, and can have the name of a file, as in S3.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_engine::Failure;
use serde::{Deserialize, Serialize};

use super::map::{FolderMap, Mapping, fold};
use super::omissions::Omissions;
use super::store::{Store, Table};

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Entry {
    /// What a rename does not change and no later item will have, if the source has such a thing.
    pub(super) identity: Option<String>,
    pub(super) kind: EntryKind,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum EntryKind {
    Folder { is_mount: bool },
    File { size: u64, modified_ms: Option<i64>, stamp: String, is_executable: bool },
    Skipped { reason: String },
}

impl Entry {
    pub(super) fn skipped(reason: impl Into<String>) -> Self {
        Self { identity: None, kind: EntryKind::Skipped { reason: reason.into() } }
    }
}

pub(super) trait Lister {
    /// Adds a folder's children, or everything below it. An unreadable folder is not a failure.
    fn list(&self, key: &str, is_recursive: bool, listing: &mut Listing) -> Result<(), Failure>;

    /// Whether the root is a mount point.
    fn is_mount(&self) -> bool {
        false
    }

    /// Returns the name that the last part of a key stands for.
    fn name(&self, listed: &str) -> String {
        listed.to_owned()
    }
}

/// Splits a key into its parent's key and the rest.
pub(super) fn split(key: &str) -> (&str, &str) {
    key.split_at(key.trim_end_matches('/').rfind('/').map_or(0, |slash| slash + 1))
}

pub(super) struct Listing<'a> {
    pub(super) entries: Table<'a, Entry>,
    /// For each identity, whether only one item has it.
    identities: Table<'a, bool>,
    /// For each folder that was not listed completely, the reason.
    pub(super) gaps: Table<'a, String>,
    /// For each path that has no entry or needs a remark, the text.
    pub(super) notes: Table<'a, String>,
    /// For each item that is left out on purpose, the reason. An earlier copy of it is deleted.
    pub(super) omitted: Table<'a, String>,
    omissions: Omissions,
    /// The key of the mapped folder that is being listed.
    top: Option<String>,
}

/// Where the rows of the map are in the source.
pub(super) struct MappedFolders<'a> {
    pub(super) lister: &'a dyn Lister,
    pub(super) found: BTreeMap<String, &'a Mapping>,
    pub(super) missing: Vec<&'a Mapping>,
    /// The folders on the way to mapped ones. They are in no share.
    pub(super) above: BTreeSet<String>,
}

impl MappedFolders<'_> {
    /// Returns the key of the nearest mapped folder at or above `key`.
    pub(super) fn share_of<'k>(&self, mut key: &'k str) -> Option<&'k str> {
        while !self.found.contains_key(key) {
            if key.is_empty() {
                return None;
            }
            key = split(key).0;
        }
        Some(key)
    }
}

impl<'a> Listing<'a> {
    pub(super) fn new(store: &'a Store, map: &FolderMap) -> Result<Self, Failure> {
        Ok(Self {
            entries: store.scratch("entries")?,
            identities: store.scratch("identities")?,
            gaps: store.scratch("gaps")?,
            notes: store.scratch("notes")?,
            omitted: store.scratch("omitted")?,
            omissions: Omissions::new(map),
            top: None,
        })
    }

    /// Returns whether an item is left out with all that is below it, and records that.
    pub(super) fn omits(&mut self, key: &str) -> Result<bool, Failure> {
        let found = self.top.as_ref().and_then(|top| self.omissions.find(top, key));
        found.map_or(Ok(false), |(key, reason)| self.omitted.put(key, &reason).map(|()| true))
    }

    pub(super) fn add(&mut self, key: &str, entry: &Entry) -> Result<(), Failure> {
        if let Some(identity) = &entry.identity {
            let is_unique = !self.identities.has(identity)?;
            self.identities.put(identity, &is_unique)?;
        }
        self.entries.put(key, entry)
    }

    pub(super) fn has_identity(&self, identity: &str) -> Result<bool, Failure> {
        self.identities.has(identity)
    }

    /// Whether exactly one item has this identity. Hard links share one.
    pub(super) fn has_once(&self, identity: &str) -> Result<bool, Failure> {
        Ok(self.identities.get(identity)? == Some(true))
    }

    /// Lists the mapped folders and the way to them, but nothing else.
    pub(super) fn fill<'m>(
        &mut self,
        lister: &'m dyn Lister,
        map: &'m FolderMap,
    ) -> Result<MappedFolders<'m>, Failure> {
        let kind = EntryKind::Folder { is_mount: lister.is_mount() };
        self.add("", &Entry { identity: None, kind })?;
        let (found, missing, above) = Default::default();
        let mut folders = MappedFolders { lister, found, missing, above };
        let mut mappings: Vec<&Mapping> = map.mappings.iter().collect();
        mappings.sort_by_key(|mapping| mapping.folder.len());
        for mapping in mappings {
            self.find(mapping, &mut folders)?;
        }
        self.omissions.check(&folders.found)?;
        match self.gaps.get("")? {
            Some(reason) if self.entries.rows_from("")?.nth(1).is_none() => {
                Err(Failure::not_found(format!("cannot list the source: {reason}")))
            }
            _ => Ok(folders),
        }
    }

    fn find<'m>(
        &mut self,
        mapping: &'m Mapping,
        folders: &mut MappedFolders<'m>,
    ) -> Result<(), Failure> {
        let mut key = String::new();
        for name in &mapping.folder {
            let outer = folders.share_of(&key).and_then(|key| folders.found.get(key)).copied();
            if outer.is_none() && folders.above.insert(key.clone()) {
                folders.lister.list(&key, false, self)?;
            }
            match (self.find_folder(&key, name)?, outer) {
                (Some(child), _) => key = child,
                (None, None) => {
                    folders.missing.push(mapping);
                    return Ok(());
                }
                // Under another name, its files would go to the members of the outer share.
                (None, Some(outer)) => {
                    return Err(Failure::not_found(format!(
                        "row {} of the map: the source has no folder {}, and its files could end \
                         up in {}",
                        mapping.row,
                        mapping.shown_folder(),
                        outer.shown_share()
                    ))
                    .hint("correct the row, or remove it if the folder is gone"));
                }
            }
        }
        if folders.share_of(&key).is_none() {
            self.top = Some(key.clone());
            folders.lister.list(&key, true, self)?;
            self.top = None;
        }
        match folders.found.insert(key, mapping) {
            Some(other) => Err(Failure::usage(format!(
                "rows {} and {} of the map send the folder {} to different shares",
                other.row.min(mapping.row),
                other.row.max(mapping.row),
                mapping.shown_folder()
            ))),
            None => Ok(()),
        }
    }

    /// Returns the key of the child with this name, or else of the only one that a person would
    /// type like that.
    fn find_folder(&self, parent: &str, name: &str) -> Result<Option<String>, Failure> {
        let exact = format!("{parent}{name}/");
        if self.entries.has(&exact)? {
            return Ok(Some(exact));
        }
        let (wanted, mut start, mut similar) = (fold(name), format!("{parent}\0"), Vec::new());
        while let Some((key, _)) = self.entries.rows_from(&start)?.next().transpose()?
            && let Some(rest) = key.strip_prefix(parent)
        {
            match rest.strip_suffix('/') {
                Some(child) => {
                    // `0` follows the slash, so this skips the child's contents.
                    start = format!("{parent}{child}0");
                    similar.extend((fold(child) == wanted).then(|| key.clone()));
                }
                None => start = format!("{key}\0"),
            }
        }
        Ok(similar.pop().filter(|_| similar.is_empty()))
    }
}
