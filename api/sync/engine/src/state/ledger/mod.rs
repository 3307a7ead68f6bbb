//! A log of a folder's base entries, for recognizing items that leave the folder.
//!
//! The database is locked by its process, so other synced folders read the ledger instead. It is
//! the directory `ID.ledger` beside the database. Rows are appended before the database commits.

mod frames;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use api_sync_core::{Base, Inode, join, rebased, split};
use node_base::limits::DEPTH_MAX;
use node_world::World;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use self::frames::{Extent, FRAME_ROWS_MAX};
pub(crate) use self::frames::{Key, Row};

use super::intents::{Intent, RemoteEffect, UploadTarget};
use super::view::View;
use super::{Edit, State, StateError};
use crate::host::{Host, OpenFile, OpenMode, RenameMode};

pub(crate) const EXTENSION: &str = "ledger";
pub(crate) const WRITE: OpenMode = OpenMode::Write { private: true, must_be_new: false };
const ROWS: &str = "rows";
/// The record of when the search began that still finds missing items in other folders.
pub(crate) const SEARCHING_SINCE: &str = "searching";
pub(crate) const OWNER: &str = "owner";

/// A compaction keeps the rows of removed entries for this long, and at most this many.
const REMOVED_MS: i64 = 90 * 24 * 3_600_000;
const REMOVED_MAX: usize = 100_000;
/// The growth that never causes a compaction.
const SPARE_ROWS: usize = 65_536;
const SPARE_FRAMES: usize = 1_024;
const RECORD_BYTES_MAX: u64 = 64 << 20;

/// The synced folder that a ledger describes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Owner {
    pub(crate) root: OsString,
    pub(crate) root_inode: Inode,
    pub(crate) identity: String,
    pub(crate) share_id: String,
    pub(crate) folder_id: Option<String>,
    /// It was last synced continuously, and the user has not chosen to stop syncing it.
    pub(crate) is_continuous: bool,
    pub(crate) is_stopped: bool,
    pub(crate) allows_any_name: bool,
    /// Stands for the account that last synced it. Empty in a ledger of feature level 4.
    pub(crate) viewer: String,
    /// The ids of the items with restrictions of their own.
    pub(crate) restricted: BTreeSet<String>,
    /// How many rows the last compaction left.
    pub(crate) compacted_rows: usize,
}

/// The files of any folder's ledger.
#[derive(Clone)]
pub(crate) struct Ledger {
    pub(crate) host: Host,
    pub(crate) path: PathBuf,
}

impl From<io::Error> for StateError {
    fn from(error: io::Error) -> Self {
        Self::Database(redb::Error::Io(error))
    }
}

impl Ledger {
    fn open(&self, name: &str) -> io::Result<Option<Box<dyn OpenFile>>> {
        match self.host.files().open(&self.path.join(name), OpenMode::Read) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            other => other.map(Some),
        }
    }

    /// Reads a JSON record, unless it is missing or corrupt.
    pub(crate) fn load<T: DeserializeOwned>(&self, name: &str) -> io::Result<Option<T>> {
        let Some(file) = self.open(name)? else { return Ok(None) };
        let bytes = frames::read(&*file, 0, file.size()?.min(RECORD_BYTES_MAX) as usize)?;
        Ok(serde_json::from_slice(&bytes).ok())
    }

    /// Replaces a JSON record, durably.
    pub(crate) fn store(&self, name: &str, record: &impl Serialize) -> Result<(), StateError> {
        self.host.write_private(&self.path.join(name), &serde_json::to_vec(record)?)?;
        Ok(self.host.sync_folder(&self.path)?)
    }

    pub(crate) fn owner(&self) -> io::Result<Option<Owner>> {
        self.load(OWNER)
    }

    /// Returns the ledgers of the user's other synced folders.
    pub(crate) fn others(&self) -> io::Result<Vec<Self>> {
        let Some(folder) = self.path.parent() else { return Ok(Vec::new()) };
        let names: BTreeSet<_> = self.host.files().names(folder)?.collect::<Result<_, _>>()?;
        let paths = names.into_iter().map(|(name, _)| folder.join(name));
        let paths = paths.filter(|it| it.extension() == self.path.extension() && *it != self.path);
        Ok(paths.map(|path| Self { host: self.host.clone(), path }).collect())
    }

    pub(crate) fn name(&self) -> String {
        self.path.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Returns the ledger with this [`Ledger::name`].
    pub(crate) fn sibling(&self, name: &str) -> Self {
        Self { host: self.host.clone(), path: self.path.with_file_name(name) }
    }

    /// Returns the current rows of these ids.
    pub(crate) fn latest<'i>(
        &self,
        ids: impl IntoIterator<Item = &'i str>,
    ) -> io::Result<BTreeMap<String, Row>> {
        let ids = BTreeSet::from_iter(ids.into_iter().filter(|id| !id.is_empty()));
        let mut rows = self.search(&Vec::from_iter(ids.iter().map(|id| Key::Id(id))))?;
        rows.retain(|row| ids.contains(row.base.id()));
        let mut latest = BTreeMap::new();
        latest.extend(rows.into_iter().map(|row| (row.base.id().to_owned(), row)));
        Ok(latest)
    }

    /// The same for those that are in the base.
    pub(crate) fn synced<'i>(
        &self,
        ids: impl IntoIterator<Item = &'i str>,
    ) -> io::Result<BTreeMap<String, Row>> {
        Ok(self.latest(ids)?.into_iter().filter(|(_, row)| !row.is_removed).collect())
    }

    /// Returns the rows of the base entries directly in these folders, by id. It reads all rows.
    pub(crate) fn synced_in(
        &self,
        folders: &BTreeSet<String>,
    ) -> io::Result<BTreeMap<String, Row>> {
        let mut found = BTreeMap::new();
        if let Some(file) = self.open(ROWS)?.filter(|_| !folders.is_empty()) {
            let keep = |row: Row| match !row.is_removed && folders.contains(split(&row.path).0) {
                true => drop(found.insert(row.base.id().to_owned(), row)),
                false => drop(found.remove(row.base.id())),
            };
            frames::scan(&*file, |_| true, keep)?;
        }
        found.remove("");
        Ok(found)
    }

    /// Returns those of the inodes that are in the base, and possibly others.
    pub(crate) fn synced_inodes(
        &self,
        inodes: impl Iterator<Item = Inode>,
    ) -> io::Result<BTreeSet<Inode>> {
        let rows = self.search(&Vec::from_iter(inodes.map(|it| Key::Inode(it.number))))?;
        let rows = self.synced(rows.iter().map(|row| row.base.id()))?;
        Ok(rows.values().map(|row| row.base.inode()).collect())
    }

    /// Returns the size of the rows, and the time of the last one in nanoseconds.
    pub(crate) fn size_and_time(&self) -> Option<(u64, i64)> {
        self.host.files().stat(&self.path.join(ROWS)).ok().map(|it| (it.size, it.modified))
    }

    /// Returns the rows that have one of the keys, and rarely others, oldest first.
    pub(crate) fn search(&self, keys: &[Key<'_>]) -> io::Result<Vec<Row>> {
        if keys.is_empty() {
            return Ok(Vec::new());
        }
        self.open(ROWS)?.map_or(Ok(Vec::new()), |file| frames::search(&*file, keys))
    }
}

/// A state's own ledger.
pub(super) struct LedgerWriter {
    pub(super) ledger: Ledger,
    tail: Mutex<Tail>,
}

#[derive(Default)]
struct Tail {
    /// `None` until the first use, and after a failure.
    open: Option<(Box<dyn OpenFile>, Extent)>,
    is_unsynced: bool,
    /// `None` before the first round.
    clock: Option<World>,
}

impl LedgerWriter {
    pub(super) fn new(host: &Host, database: &Path) -> Self {
        let ledger = Ledger { host: host.clone(), path: database.with_extension(EXTENSION) };
        Self { ledger, tail: Mutex::default() }
    }

    /// Opens the rows if they exist, and cuts off a frame that a crash left incomplete.
    fn lock(&self) -> io::Result<MutexGuard<'_, Tail>> {
        let mut tail = self.tail.lock().unwrap_or_else(PoisonError::into_inner);
        if tail.open.is_none() && self.ledger.open(ROWS)?.is_some() {
            let file = self.ledger.host.files().open(&self.ledger.path.join(ROWS), WRITE)?;
            let extent = frames::scan(&*file, |_| false, drop)?;
            if extent.bytes < file.size()? {
                file.set_len(extent.bytes)?;
            }
            tail.open = Some((file, extent));
        }
        Ok(tail)
    }
}

impl State {
    pub(crate) fn ledger(&self) -> &Ledger {
        &self.ledger.ledger
    }

    /// Dates the rows of a state that is changed outside its own rounds.
    pub(crate) fn set_clock(&self, world: &World) -> io::Result<()> {
        self.ledger.lock()?.clock = Some(world.clone());
        Ok(())
    }

    /// Creates or compacts the ledger if necessary, and stores its owner.
    pub(crate) fn publish(&self, world: &World, mut owner: Owner) -> Result<(), StateError> {
        let (stored, mut tail) = (self.ledger().owner()?, self.ledger.lock()?);
        tail.clock = Some(world.clone());
        owner.compacted_rows = stored.as_ref().map_or(0, |it| it.compacted_rows);
        let is_compact = tail.open.as_ref().is_some_and(|(_, extent)| {
            extent.rows / 2 <= owner.compacted_rows.max(SPARE_ROWS)
                && extent.frames <= extent.rows / 64 + SPARE_FRAMES
        });
        if !is_compact || stored.as_ref().is_none_or(|it| it.identity != owner.identity) {
            tail.open = None;
            owner.compacted_rows = self.compact_ledger(world.wall().millis())?;
        }
        if stored.as_ref() != Some(&owner) {
            self.ledger().store(OWNER, &owner)?;
        }
        Ok(())
    }

    /// Rewrites the rows from the recent removals and the base. Returns how many there are.
    fn compact_ledger(&self, now: i64) -> Result<usize, StateError> {
        let (Ledger { host, path }, mut removed) = (self.ledger(), VecDeque::new());
        if let Some(old) = self.ledger().open(ROWS)? {
            let keep = |row: Row| {
                if row.is_removed && now - row.written_at < REMOVED_MS {
                    removed.truncate(REMOVED_MAX - 1);
                    removed.push_front(row);
                }
            };
            frames::scan(&*old, |_| true, keep)?;
        } else {
            host.files().create_folders(path, true)?;
            path.parent().map_or(Ok(()), |parent| host.sync_folder(parent))?;
        }
        let part = path.join(ROWS).with_extension("part");
        let (file, mut extent) = (host.files().open(&part, WRITE)?, Extent::default());
        let (mut rows, mut written) = (Vec::from_iter(removed.into_iter().rev()), file.set_len(0));
        self.view()?.find_base("", |path, base| {
            let (path, base) = (path.to_owned(), base.clone());
            rows.push(Row { path, base, written_at: now, is_removed: false });
            if rows.len() >= FRAME_ROWS_MAX && written.is_ok() {
                written = frames::append(&*file, &mut extent, &std::mem::take(&mut rows));
            }
            written.is_err()
        })?;
        written?;
        frames::append(&*file, &mut extent, &rows)?;
        file.sync()?;
        drop(file);
        host.files().rename(&part, &path.join(ROWS), RenameMode::Replace)?;
        host.sync_folder(path)?;
        Ok(extent.rows)
    }

    /// Appends the rows for edits that are about to be applied.
    pub(super) fn log(&self, edits: &[Edit], is_durable: bool) -> Result<(), StateError> {
        let mut tail = self.ledger.lock()?;
        let Some((file, mut extent)) = tail.open.take() else { return Ok(()) };
        let now = match &tail.clock {
            Some(world) => world.wall().millis(),
            None => self.seen()?.unwrap_or_default(),
        };
        let rows = rows_of(&self.view()?, edits, now)?;
        frames::append(&*file, &mut extent, &rows)?;
        tail.is_unsynced |= !rows.is_empty();
        if is_durable && std::mem::take(&mut tail.is_unsynced) {
            file.sync()?;
        }
        tail.open = Some((file, extent));
        Ok(())
    }
}

/// The base in the middle of a batch of edits.
struct Overlay<'a> {
    view: &'a View,
    changes: BTreeMap<String, Option<Base>>,
    /// How many of the batch's rows are in `changes`.
    applied: usize,
}

impl Overlay<'_> {
    /// Applies the batch's new rows. Most batches only add entries, and never need this.
    fn catch_up(&mut self, rows: &[Row]) {
        let added = rows[self.applied..].iter().filter(|it| !it.is_removed);
        self.changes.extend(added.map(|it| (it.path.clone(), Some(it.base.clone()))));
        self.applied = rows.len();
    }

    /// Removes and returns the entries at and below a path.
    fn take(&mut self, path: &str) -> Result<Vec<(String, Base)>, StateError> {
        let top = self.changes.insert(path.to_owned(), None);
        let top = top.map_or_else(|| self.view.base(path), Ok)?;
        self.view.find_base(path, |at, base| {
            self.changes.entry(at.to_owned()).or_insert_with(|| Some(base.clone()));
            false
        })?;
        let below = self.changes.range_mut(format!("{path}/")..format!("{path}0"));
        let below = below.filter_map(|(at, base)| Some((at.clone(), base.take()?)));
        Ok(top.map(|base| (path.to_owned(), base)).into_iter().chain(below).collect())
    }

    /// Returns the entries that remain for the ids of removed rows, at their paths on the server.
    /// An item has two entries if it was downloaded again while its old copy was excluded.
    fn survivors(&mut self, rows: &[Row]) -> Result<Vec<(String, Base)>, StateError> {
        let (mut found, mut folders) = (Vec::new(), BTreeMap::new());
        for id in rows.iter().filter(|it| it.is_removed).map(|it| it.base.id()) {
            let Some(node) = self.view.nodes.get(id)? else { continue };
            if !folders.contains_key(&node.parent) {
                folders.insert(node.parent.clone(), server_path(self.view, node.parent.clone())?);
            }
            let path = join(&folders[&node.parent], &node.name);
            self.catch_up(rows);
            let base =
                self.changes.get(&path).cloned().map_or_else(|| self.view.base(&path), Ok)?;
            found.extend(base.filter(|it| it.id() == id).map(|it| (path, it)));
        }
        Ok(found)
    }
}

/// Returns a folder's path below the synced folder, which is the first one without a node.
fn server_path(view: &View, mut folder: Option<String>) -> Result<String, StateError> {
    let mut names = Vec::new();
    while let Some(id) = folder.filter(|_| names.len() <= DEPTH_MAX) {
        let Some(node) = view.nodes.get(&id)? else { break };
        names.push(node.name);
        folder = node.parent;
    }
    names.reverse();
    Ok(names.join("/"))
}

fn rows_of(view: &View, edits: &[Edit], written_at: i64) -> Result<Vec<Row>, StateError> {
    let mut overlay = Overlay { view, changes: BTreeMap::new(), applied: 0 };
    let mut rows = Vec::new();
    let row = |(path, base), is_removed| Row { path, base, written_at, is_removed };
    for edit in edits {
        match edit {
            Edit::Base { path, base, .. } => rows.push(row((path.clone(), base.clone()), false)),
            Edit::Forget { path } | Edit::Exclude { path } | Edit::LeftBehind { path } => {
                overlay.catch_up(&rows);
                rows.extend(overlay.take(path)?.into_iter().map(|entry| row(entry, true)));
            }
            Edit::Rebase(paths) => {
                overlay.catch_up(&rows);
                for from in paths.keys() {
                    for (path, base) in overlay.take(from)? {
                        let to = rebased(paths, &path);
                        let is_removed = to.is_none();
                        rows.push(row((to.unwrap_or(path), base), is_removed));
                    }
                }
            }
            _ => {}
        }
    }
    // The last row of an id counts, so a removal would hide the entry that remains.
    let survivors = overlay.survivors(&rows)?;
    rows.extend(survivors.into_iter().map(|entry| row(entry, false)));
    rows.extend(edits.iter().flat_map(announced).map(|entry| row(entry, false)));
    Ok(rows)
}

/// Returns an entry for each item that is about to be created on the server, in case it leaves the
/// folder before the result is recorded. It holds only the inode, in a folder's form without an id.
fn announced(edit: &Edit) -> impl Iterator<Item = (String, Base)> {
    let intents = if let Edit::Intents { batch, .. } = edit { &batch.intents[..] } else { &[] };
    intents.iter().filter_map(|intent| {
        let (path, inode) = match intent {
            Intent::Remote(RemoteEffect::Upload(it))
                if !matches!(it.target, UploadTarget::NextVersion { .. }) =>
            {
                (&it.path, it.stamp.inode)
            }
            Intent::Remote(RemoteEffect::Folder { path, inode, .. }) => (path, *inode),
            _ => return None,
        };
        Some((path.clone(), Base::Folder { id: String::new(), inode }))
    })
}
