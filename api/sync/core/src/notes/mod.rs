//! What a synced folder remembers about its items, besides the base.
//!
//! The notes are stored with the base, one row for each kind and item. The types are append only.

mod departures;
mod table;

use std::collections::{BTreeMap, BTreeSet};

use node_base::Sha256;
use serde::{Deserialize, Serialize};

pub use self::departures::DepartureRecord;
pub(crate) use self::departures::SAVE_MS;
use self::table::{Stored, Table};
use crate::names::CONFLICT_MARK;
use crate::tree::{Inode, split};

/// How long the note of a conflict copy lasts while no file has its name, in milliseconds.
const CONFLICT_MS: i64 = 24 * 3_600_000;
/// How many former paths are remembered.
const FORMER_MAX: usize = 10_000;

/// A changed row. One without a value is removed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NoteRow {
    pub key: String,
    pub value: Option<Vec<u8>>,
}

/// Why an item counts as having restrictions of its own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mark {
    /// With the server's fingerprint of the restrictions.
    Listed(String),
    /// Known from another synced folder, or from the share's history.
    Assumed,
    /// It went out of sight: it was restricted, or only moved to another share.
    #[serde(alias = "Unreadable")]
    Hidden,
    /// A restore from a backup, noticed at `at` milliseconds, left it with other restrictions.
    Lost { fingerprint: Option<String>, at: i64 },
}

/// An item that the user has moved to another folder.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MovedItem {
    /// The server had deleted it, so only its local copy has moved.
    pub(crate) is_deleted: bool,
    /// The ids below it that colleagues had moved out before. Changes follow those.
    pub(crate) moved_out: BTreeSet<String>,
}

#[derive(Debug, Clone, Default)]
pub struct Notes {
    /// By id.
    pub marks: Table<Mark>,
    pub departures: Table<DepartureRecord>,
    /// By id, until the server has everything that the base has below it.
    pub moved: Table<MovedItem>,
    /// By the id of a missing file: the modification time that its folder had, in nanoseconds.
    pub left_at: Table<i64>,
    /// The ids whose deletion waits for confirmation.
    pub held: Table<()>,
    /// The one row has the times and the count of newer files of the [`crate::Series`].
    pub(crate) series: Table<(i64, i64, usize)>,
    /// By id: the paths and the checksums of its files.
    pub(crate) deleted: Table<(String, Option<Sha256>)>,
    /// The local folders that are the top of another disk.
    pub(crate) mounts: Table<Inode>,
    /// By the name of a conflict copy that this device made: its original's name, and the time.
    conflicts: Table<(String, i64)>,
    /// By the path that an item was moved from: its id, and the time.
    former: Table<(String, i64)>,
    /// The keys of the departures that the latest pass saw.
    seen: BTreeSet<String>,
    pub(crate) now_ms: i64,
}

impl Notes {
    /// Returns empty notes. New ones are dated `now_ms`, or with the latest decision.
    pub fn new(now_ms: i64) -> Self {
        Self { now_ms, ..Self::default() }
    }

    fn tables(&mut self) -> [(&'static str, &mut dyn Stored); 10] {
        [
            ("conflict", &mut self.conflicts),
            ("deleted", &mut self.deleted),
            ("departure", &mut self.departures),
            ("former", &mut self.former),
            ("held", &mut self.held),
            ("left", &mut self.left_at),
            ("mark", &mut self.marks),
            ("mount", &mut self.mounts),
            ("moved", &mut self.moved),
            ("series", &mut self.series),
        ]
    }

    /// Adds a stored row.
    ///
    /// # Errors
    /// It is damaged.
    pub fn load(&mut self, key: &str, value: &[u8]) -> postcard::Result<()> {
        let (kind, item) = key.split_once('/').unwrap_or_default();
        let table = self.tables().into_iter().find(|it| it.0 == kind);
        table.ok_or(postcard::Error::DeserializeBadEnum)?.1.load(item, value)
    }

    /// Returns the rows that have changed since the last call.
    pub fn take_changes(&mut self) -> Vec<NoteRow> {
        let rows = self.tables().map(|(kind, table)| table.take_changes(kind));
        rows.into_iter().flat_map(|it| it.expect("every note can be encoded")).collect()
    }

    pub fn is_restricted(&self, id: &str) -> bool {
        self.marks.contains_key(id)
    }

    /// Returns whether a restore took restrictions from this item.
    pub fn is_lost(&self, id: &str) -> bool {
        matches!(self.marks.get(id), Some(Mark::Lost { .. }))
    }

    /// Marks an item that the server does not list in this folder as restricted.
    pub fn assume_restricted(&mut self, id: &str) {
        if matches!(self.marks.get(id), None | Some(Mark::Hidden)) {
            self.marks.insert(id.to_owned(), Mark::Assumed);
        }
    }

    pub fn add_mount(&mut self, inode: Inode) {
        self.mounts.insert(format!("{} {}", inode.number, inode.born), inode);
    }

    /// Records that the item at `original` gets the conflict copy `copy`.
    pub fn add_conflict(&mut self, original: &str, copy: &str) {
        self.conflicts
            .insert(split(copy).1.to_owned(), (split(original).1.to_owned(), self.now_ms));
    }

    /// Follows a conflict copy to the name that the server chose, which may have another time.
    pub(crate) fn follow_conflict(&mut self, from: &str, to: &str) {
        let is_copy = split(to).1.contains(CONFLICT_MARK);
        if let Some(original) = self.original_of(from).filter(|_| is_copy).map(str::to_owned) {
            self.add_conflict(&original, to);
        }
    }

    /// Records that conflict copies were made before these notes began.
    pub fn miss_conflicts(&mut self) {
        self.conflicts.insert(String::new(), (String::new(), 0));
    }

    /// Returns whether no round has listed the conflict copies since [`Self::miss_conflicts`].
    pub fn lacks_conflicts(&self) -> bool {
        self.conflicts.contains_key("")
    }

    /// Returns the name of a file's original, if this device made it as a conflict copy.
    pub fn original_of(&self, path: &str) -> Option<&str> {
        self.conflicts.get(split(path).1).map(|it| it.0.as_str())
    }

    /// Remembers where an item was, because a backup may bring it there again. That matters only
    /// in a share with restrictions.
    pub(crate) fn add_former(&mut self, path: &str, id: &str) {
        if !self.marks.is_empty() {
            self.former.insert(path.to_owned(), (id.to_owned(), self.now_ms));
        }
    }

    /// Returns the id of the item that was last moved from `path`.
    pub fn moved_from(&self, path: &str) -> Option<&str> {
        self.former.get(path).map(|it| it.0.as_str())
    }

    pub fn set_held(&mut self, ids: &BTreeSet<String>) {
        self.held.replace(BTreeMap::from_iter(ids.iter().map(|id| (id.clone(), ()))));
    }

    /// Ends a round, and drops what is no longer needed. `copies` has the paths of all conflict
    /// copies, if the round has listed them.
    pub fn finish(
        &mut self,
        is_on_server: impl Fn(&str) -> bool,
        copies: Option<&[String]>,
        has_failures: bool,
    ) {
        self.expire_departures(has_failures);
        self.expire_series();
        if self.former.len() > FORMER_MAX {
            let mut all = Vec::from_iter(BTreeMap::clone(&self.former));
            all.sort_by_key(|(_, (_, at))| *at);
            self.former.replace(all.into_iter().rev().take(FORMER_MAX).collect());
        }
        let ids = self.departures.values().flat_map(|record| record.departure.ids());
        let named = BTreeSet::from_iter(ids);
        self.marks.retain(|id, _| is_on_server(id) || named.contains(id));
        if let Some(copies) = copies {
            let names = BTreeSet::from_iter(copies.iter().map(|path| split(path).1));
            self.conflicts
                .retain(|name, it| self.now_ms - it.1 < CONFLICT_MS || names.contains(name));
        }
    }
}
