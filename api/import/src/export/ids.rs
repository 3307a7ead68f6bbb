//! Gives each item the id that it had in the last export.
//!
//! An item's *place* is its parent's id and its name.
//! - A file takes the id of its place, because editors save by renaming a new file over the old
//!   one, or the old one away. Only a file in a new place is recognised by its identity.
//! - A folder is recognised by its identity first, so that a renamed folder keeps its id although a
//!   new one has its name.
//! - A new id is a hash of the place, so that another database differs in the ids of moved items
//!   only.

use std::collections::BTreeMap;

use api_sync_engine::Failure;
use serde::{Deserialize, Serialize};

use super::ExportOptions;
use super::listing::{Entry, EntryKind, Listing, MappedFolders, split};
use super::store::{Store, Table, short_hash};

/// An item in the last export that had it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Known {
    place: String,
    identity: Option<String>,
    first_seen_ms: i64,
}

pub(super) struct Ids<'a> {
    known: Table<'a, Known>,
    by_place: Table<'a, String>,
    by_identity: Table<'a, String>,
    /// The ids of this export by key, and the reverse.
    by_key: Table<'a, String>,
    keys: Table<'a, String>,
    /// The keys of the folders that were mount points and are none now, by id.
    pub(super) unmounted: BTreeMap<String, String>,
    now_ms: i64,
}

/// Returns a text that names this database. Another computer's assigns other ids.
pub(super) fn space(store: &Store, options: &ExportOptions) -> Result<String, Failure> {
    let mut table = store.kept::<String>("space")?;
    let new = || short_hash(&format!("{} {}", options.now.0, options.output.display()));
    let space = table.get("")?.unwrap_or_else(new);
    table.put("", &space).map(|()| space)
}

pub(super) fn assign<'a>(
    store: &'a Store,
    listing: &Listing,
    folders: &MappedFolders,
    options: &ExportOptions,
) -> Result<Ids<'a>, Failure> {
    let mut ids = Ids {
        known: store.kept("known")?,
        by_place: store.kept("places")?,
        by_identity: store.kept("identities")?,
        by_key: store.scratch("ids")?,
        keys: store.scratch("keys")?,
        unmounted: BTreeMap::new(),
        now_ms: options.now.0.millis(),
    };
    let mut mounts = store.kept::<String>("mounts")?;
    for row in listing.entries.rows_from("")? {
        let (key, entry) = row?;
        let id = match (&entry.kind, folders.found.get(&key)) {
            (EntryKind::Skipped { .. }, _) => None,
            (EntryKind::File { .. }, _) => ids.free_id_at(&ids.place(&key)?)?,
            (EntryKind::Folder { .. }, Some(mapping)) => Some(mapping.share_id()),
            (EntryKind::Folder { .. }, None) if key.is_empty() => Some("root".to_owned()),
            (EntryKind::Folder { .. }, None) => Some(ids.folder_id(&key, &entry, listing)?),
        };
        let Some(id) = id else { continue };
        if matches!(entry.kind, EntryKind::Folder { is_mount: true }) {
            mounts.put(&id, &key)?;
        }
        if key.is_empty() || folders.found.contains_key(&key) {
            ids.take(&key, &id)?;
        } else {
            ids.remember(&key, &id, &entry)?;
        }
    }
    // Every file that stayed in its place has its id now.
    for row in listing.entries.rows_from("")? {
        let (key, entry) = row?;
        if matches!(entry.kind, EntryKind::File { .. }) && !ids.by_key.has(&key)? {
            let moved = ids.moved_id(&key, &entry, listing)?;
            let id = moved.map_or_else(|| ids.new_id(&ids.place(&key)?), Ok)?;
            ids.remember(&key, &id, &entry)?;
        }
    }
    ids.find_unmounted(&mut mounts, listing, options.allows_deletions)?;
    Ok(ids)
}

impl Ids<'_> {
    /// Returns the id of a folder or file of the listing.
    pub(super) fn of(&self, key: &str) -> Result<String, Failure> {
        Ok(self.by_key.get(key)?.unwrap_or_default())
    }

    pub(super) fn first_seen_ms(&self, id: &str) -> Result<i64, Failure> {
        Ok(self.known.get(id)?.map_or(self.now_ms, |known| known.first_seen_ms))
    }

    /// Returns the ids of the file and the folder that were at `key` and are nowhere else now.
    pub(super) fn replaced_at(&self, key: &str) -> Result<Vec<String>, Failure> {
        let place = self.place(key.trim_end_matches('/'))?;
        Ok([self.free_id_at(&place)?, self.free_id_at(&(place + "/"))?]
            .into_iter()
            .flatten()
            .collect())
    }

    fn place(&self, key: &str) -> Result<String, Failure> {
        let (parent, name) = split(key);
        Ok(format!("{}/{name}", self.of(parent)?))
    }

    fn free_id_at(&self, place: &str) -> Result<Option<String>, Failure> {
        let Some(id) = self.by_place.get(place)? else { return Ok(None) };
        Ok((!self.keys.has(&id)?).then_some(id))
    }

    /// Returns the id of the earlier item with this identity, unless another has taken it.
    fn moved_id(
        &self,
        key: &str,
        entry: &Entry,
        listing: &Listing,
    ) -> Result<Option<String>, Failure> {
        let Some(identity) = &entry.identity else { return Ok(None) };
        let Some(id) = self.by_identity.get(identity)? else { return Ok(None) };
        let is_same_kind = |known: Known| known.place.ends_with('/') == key.ends_with('/');
        let is_same = listing.has_once(identity)? && self.known.get(&id)?.is_some_and(is_same_kind);
        Ok((is_same && !self.keys.has(&id)?).then_some(id))
    }

    fn folder_id(&self, key: &str, entry: &Entry, listing: &Listing) -> Result<String, Failure> {
        if let Some(id) = self.moved_id(key, entry, listing)? {
            return Ok(id);
        }
        let place = self.place(key)?;
        if let Some(id) = self.free_id_at(&place)? {
            let identity = self.known.get(&id)?.and_then(|known| known.identity);
            let has_moved = identity.map_or(Ok(false), |it| listing.has_once(&it))?;
            if !has_moved {
                return Ok(id);
            }
        }
        self.new_id(&place)
    }

    fn new_id(&self, place: &str) -> Result<String, Failure> {
        let mut id = short_hash(place);
        while self.known.has(&id)? {
            id = short_hash(&id);
        }
        Ok(id)
    }

    fn take(&mut self, key: &str, id: &str) -> Result<(), Failure> {
        self.by_key.put(key, &id.to_owned())?;
        self.keys.put(id, &key.to_owned())
    }

    fn remember(&mut self, key: &str, id: &str, entry: &Entry) -> Result<(), Failure> {
        self.take(key, id)?;
        let (old, id) = (self.known.get(id)?, id.to_owned());
        let first_seen_ms = old.as_ref().map_or(self.now_ms, |old| old.first_seen_ms);
        let new =
            Known { place: self.place(key)?, identity: entry.identity.clone(), first_seen_ms };
        let old_place = old.as_ref().map(|old| old.place.as_str());
        let old_identity = old.as_ref().and_then(|old| old.identity.as_deref());
        point(&mut self.by_place, &id, old_place, Some(&new.place))?;
        point(&mut self.by_identity, &id, old_identity, new.identity.as_deref())?;
        if old.as_ref() == Some(&new) { Ok(()) } else { self.known.put(&id, &new) }
    }

    fn find_unmounted(
        &mut self,
        mounts: &mut Table<String>,
        listing: &Listing,
        allows_deletions: bool,
    ) -> Result<(), Failure> {
        let rows = mounts.rows_from("")?.collect::<Result<Vec<_>, _>>()?;
        for (id, old_key) in rows {
            let key = self.keys.get(&id)?.unwrap_or(old_key);
            match listing.entries.get(&key)?.map(|entry| entry.kind) {
                Some(EntryKind::Folder { is_mount: true }) => {}
                _ if allows_deletions => mounts.remove(&id)?,
                _ => drop(self.unmounted.insert(id, key)),
            }
        }
        Ok(())
    }
}

/// Moves the row of `id` in an index from the key `old` to the key `new`.
fn point(
    index: &mut Table<String>,
    id: &String,
    old: Option<&str>,
    new: Option<&str>,
) -> Result<(), Failure> {
    if let Some(old) = old.filter(|old| Some(*old) != new)
        && index.get(old)?.as_ref() == Some(id)
    {
        index.remove(old)?;
    }
    match new {
        Some(new) if index.get(new)?.as_ref() != Some(id) => index.put(new, id),
        _ => Ok(()),
    }
}
