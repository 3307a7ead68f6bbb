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

use api_sync_core::{Base, BaseFile, rebased};
use node_base::Sha256Hasher;
use node_world::World;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use self::frames::{Extent, FRAME_ROWS_MAX};
pub(crate) use self::frames::{Key, Row};
use super::intents::{Intent, RemoteEffect, UploadTarget};
use super::view::View;
use super::{Chunk, Edit, State, StateError};
use crate::host::{Host, OpenFile, OpenMode, RenameMode};

pub(crate) const EXTENSION: &str = "ledger";
pub(crate) const WRITE: OpenMode = OpenMode::Write { private: true, must_be_new: false };
const ROWS: &str = "rows";
const OWNER: &str = "owner";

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
    pub(crate) identity: String,
    pub(crate) share_id: String,
    pub(crate) folder_id: Option<String>,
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

    pub(crate) fn is_syncing(&self) -> bool {
        self.host.is_locked(&self.path.with_extension("lock"))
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
    ledger: Ledger,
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
}

impl Overlay<'_> {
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
}

/// Identifies an upload by the version that it follows and by its content.
pub(crate) fn upload_tag(base_version_id: &str, chunks: &[Chunk]) -> String {
    let mut hasher = Sha256Hasher::new();
    for chunk in chunks {
        hasher.update(&chunk.hash.0);
    }
    format!("{base_version_id} {}", hasher.finish())
}

/// A file may leave before the result of its upload is known. So the upload gets a row without an
/// id, whose path is the file's id and whose version is the [`upload_tag`].
fn upload_entry(intent: &Intent) -> Option<(String, Base)> {
    let Intent::Remote(RemoteEffect::Upload(upload)) = intent else { return None };
    let UploadTarget::NextVersion { id, base_version_id } = &upload.target else { return None };
    let (stamp, executable) = (upload.stamp, upload.executable);
    let version_id = upload_tag(base_version_id, &upload.chunks);
    Some((id.clone(), Base::File(BaseFile { id: String::new(), version_id, stamp, executable })))
}

fn rows_of(view: &View, edits: &[Edit], written_at: i64) -> Result<Vec<Row>, StateError> {
    let (mut overlay, mut rows) = (Overlay { view, changes: BTreeMap::new() }, Vec::new());
    let row = |(path, base), is_removed| Row { path, base, written_at, is_removed };
    for edit in edits {
        let known = rows.len();
        match edit {
            Edit::Base { path, base, .. } => rows.push(row((path.clone(), base.clone()), false)),
            Edit::Forget { path } | Edit::Exclude { path } | Edit::LeftBehind { path } => {
                rows.extend(overlay.take(path)?.into_iter().map(|entry| row(entry, true)));
            }
            Edit::Rebase(paths) => {
                for from in paths.keys() {
                    for (path, base) in overlay.take(from)? {
                        let to = rebased(paths, &path);
                        let is_removed = to.is_none();
                        rows.push(row((to.unwrap_or(path), base), is_removed));
                    }
                }
            }
            Edit::Intents { batch, .. } => {
                rows.extend(batch.intents.iter().filter_map(upload_entry).map(|it| row(it, false)));
                continue;
            }
            _ => {}
        }
        let added = rows[known..].iter().filter(|it| !it.is_removed);
        overlay.changes.extend(added.map(|it| (it.path.clone(), Some(it.base.clone()))));
    }
    Ok(rows)
}
