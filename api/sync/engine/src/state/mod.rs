//! The database of one synced folder: the base (the tree as of the last sync), the server's tree
//! and feed cursor, chunk locations and unfinished uploads. Each list of edits is atomic.

mod anchor;
pub mod changes;
pub mod intents;
pub(crate) mod ledger;
pub mod nodes;
pub mod peek;
pub(crate) mod receipts;
pub mod records;
mod rows;
pub mod status;
pub(crate) mod trash_index;
pub mod update;
mod upgrade;
pub mod view;
pub mod write_access;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

pub use api_sync_core::Chunk;
use api_sync_core::{Base, BaseFile, NoteRow, Notes, RemoteFile, Stamp, rebased, split};
use node_base::Sha256;
use node_base::plant::{self, Bug};
use redb::{
    Database, DatabaseError, Durability, ReadableDatabase, ReadableTable, TableDefinition,
    WriteTransaction,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub use crate::failure::StateError;
use crate::host::Host;
use crate::local::disk::FsCapabilities;
use crate::state::changes::{CHANGED, CHANGED_IDS, SUMMARIES, Summary};
use crate::state::nodes::CHILDREN;
use crate::state::records::{CopyCheck, Filters};

/// The size of the page cache. The operating system caches the file too.
pub const CACHE_BYTES: usize = 32 << 20;
/// The same in a process that keeps several folders open.
pub const SMALL_CACHE_BYTES: usize = 1 << 20;

/// `case`, `copy`, `cursor`, `filters`, `folder`, `format`, `full_case`, `marks`,
/// `restrictions_cursor`, `seen`, `settings`, `undated`, `write_access`.
const META: TableDefinition<'_, &str, &str> = TableDefinition::new("meta");
/// path → [`Base`].
const BASE: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("base");
/// path → [`Chunk`]s of the last synced content.
const CHUNKS: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("chunks");
/// SHA-256 of a chunk → [`Place`]. A hint: what is read there is hashed before it is used.
const PLACES: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("places");
/// path → the [`Base`] and the [`Chunk`]s that an item had when it was excluded.
const EXCLUDED: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("excluded");
/// `kind/item` → a row of the [`Notes`].
const NOTES: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("notes");
/// id → [`Node`].
const NODES: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("nodes");
/// An upload's destination → [`Resume`].
const UPLOADS: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("uploads");

/// path → the change time of this program's own write, in milliseconds.
const OWN: TableDefinition<'_, &str, i64> = TableDefinition::new("own");

/// Where a local file had a chunk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    pub path: String,
    pub offset: u64,
}

/// An item on the server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    /// The parent's id; `None` at the top level.
    pub parent: Option<String>,
    pub name: String,
    /// `None` for a folder.
    pub file: Option<RemoteFile>,
}

/// An unfinished upload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resume {
    pub session_id: String,
    /// The file's stamp when the upload began.
    pub stamp: Stamp,
    /// The version that the upload replaces.
    pub base_version_id: Option<String>,
}

/// One change of the state.
#[derive(Debug, Clone)]
pub enum Edit {
    /// Records a synced item. Without `chunks`, the stored ones are kept.
    Base {
        path: String,
        base: Base,
        chunks: Option<Vec<Chunk>>,
    },
    /// Removes a subtree from the base.
    Forget {
        path: String,
    },
    /// Moves base entries, all at once: see [`rebased`].
    Rebase(BTreeMap<String, Option<String>>),
    /// These folders have to be compared.
    Changed(Vec<String>),
    /// The trees agree in these folders. One that does not exist locally has no summary.
    Settled(Vec<(String, Option<Summary>)>),
    /// The digest of new settings, under which every folder has to be compared again.
    Settings(String),
    Filters(Filters),
    CopyCheck(CopyCheck),
    /// The topmost new folders whose modification times are still to be set.
    Undated(BTreeSet<String>),
    WriteAccess(write_access::WriteAccess),
    /// The position in the change feed at which the marks were current.
    MarksCursor(String),
    Note(NoteRow),
    /// Stores a batch, or removes it if it is empty.
    Intents {
        key: u64,
        batch: intents::IntentBatch,
    },
    /// Adds to a batch, unless it is closed.
    AddIntents {
        key: u64,
        more: Vec<intents::Intent>,
    },
    ForgetIntents,
    /// Sets the base entries at and below the path aside, until they are included again.
    Exclude {
        path: String,
    },
    /// Clears the ids of a subtree that does not follow its move on the server.
    LeftBehind {
        path: String,
    },
    ForgetAll,
    /// Keeps the server's tree.
    ForgetBase,
    Node {
        id: String,
        node: Option<Node>,
    },
    Cursor(Option<String>),
    /// The identity of the local folder.
    Folder(String),
    FsCapabilities(FsCapabilities),
    /// When the last scan began, in milliseconds.
    ScannedAt(i64),
    /// Drops the records of own writes before this time.
    ForgetOwn(i64),
    /// Records this program's own write, so that it is not taken for an edit.
    Own {
        path: String,
        ctime_ms: i64,
    },
    Upload {
        path: String,
        resume: Option<Resume>,
    },
}

impl Edit {
    /// Returns the edits that store what has changed in the notes.
    pub(crate) fn notes(notes: &mut Notes) -> Vec<Self> {
        notes.take_changes().into_iter().map(Self::Note).collect()
    }
}

fn failed(error: impl Into<redb::Error>) -> StateError {
    StateError::Database(error.into())
}

pub struct State {
    pub host: Host,
    database: Database,
    ledger: ledger::LedgerWriter,
    shared: intents::SharedWrites,
    /// The file with the receipts.
    receipts: PathBuf,
    has_failed: AtomicBool,
    anchor: Mutex<Option<anchor::Anchor>>,
}

impl State {
    /// Opens or creates the database.
    ///
    /// # Errors
    /// [`StateError::InUse`] while another process has it.
    pub fn open(host: &Host, path: &Path) -> Result<Self, StateError> {
        Self::open_with(host, path, CACHE_BYTES)
    }

    pub fn open_with(host: &Host, path: &Path, cache_bytes: usize) -> Result<Self, StateError> {
        let is_new = matches!(host.lookup(path), Ok(None));
        let database =
            host.files().open_database(Database::builder().set_cache_size(cache_bytes), path);
        let database = database.map_err(|error| match error {
            DatabaseError::DatabaseAlreadyOpen => StateError::InUse,
            other => {
                // On a full disk, a file without a header is left, which would never open.
                if is_new {
                    let _ = host.remove_private(path);
                }
                failed(other)
            }
        })?;
        // The state lists every file name. A file system without modes refuses this.
        let _ = host.files().make_private(path);
        let mut write = database.begin_write().map_err(failed)?;
        write.set_quick_repair(true);
        let ledger = ledger::LedgerWriter::new(host, path);
        upgrade::run(&write, &ledger.ledger)?;
        for table in [BASE, CHUNKS, EXCLUDED, NODES, NOTES, SUMMARIES, UPLOADS] {
            write.open_table(table).map_err(failed)?;
        }
        for set in [CHANGED, CHANGED_IDS, CHILDREN] {
            write.open_table(set).map_err(failed)?;
        }
        let shared = intents::SharedWrites::open(&write)?;
        write.open_table(PLACES).map_err(failed)?;
        write.open_table(OWN).map_err(failed)?;
        write.commit().map_err(failed)?;
        upgrade::clean_up(&ledger.ledger);
        let state = Self {
            host: host.clone(),
            database,
            ledger,
            shared,
            receipts: path.with_extension(receipts::EXTENSION),
            has_failed: AtomicBool::new(false),
            anchor: Mutex::default(),
        };
        state.load_receipts()?;
        Ok(state)
    }

    fn all<T: DeserializeOwned>(
        &self,
        table: TableDefinition<'_, &str, &[u8]>,
    ) -> Result<BTreeMap<String, T>, StateError> {
        let read = self.database.begin_read().map_err(failed)?;
        let table = read.open_table(table).map_err(failed)?;
        let mut all = BTreeMap::new();
        for entry in table.iter().map_err(failed)? {
            let (key, value) = entry.map_err(failed)?;
            all.insert(key.value().to_owned(), postcard::from_bytes(value.value())?);
        }
        Ok(all)
    }

    fn one<T: DeserializeOwned>(
        &self,
        table: TableDefinition<'_, &str, &[u8]>,
        key: &str,
    ) -> Result<Option<T>, StateError> {
        let read = self.database.begin_read().map_err(failed)?;
        decode(&read.open_table(table).map_err(failed)?, key)
    }

    /// Loads the entire base. A pass reads it through [`State::view`].
    pub fn base(&self) -> Result<BTreeMap<String, Base>, StateError> {
        self.all(BASE)
    }

    pub fn nodes(&self) -> Result<BTreeMap<String, Node>, StateError> {
        self.all(NODES)
    }

    pub fn chunks(&self, path: &str) -> Result<Option<Vec<Chunk>>, StateError> {
        self.one(CHUNKS, path)
    }

    pub fn upload(&self, path: &str) -> Result<Option<Resume>, StateError> {
        self.one(UPLOADS, path)
    }

    pub fn cursor(&self) -> Result<Option<String>, StateError> {
        self.meta("cursor")
    }

    /// Returns the identity that the local folder had at the last sync.
    pub fn folder(&self) -> Result<Option<String>, StateError> {
        self.meta("folder")
    }

    /// Returns the file system's capabilities, if they have been probed.
    pub fn capabilities(&self) -> Result<Option<FsCapabilities>, StateError> {
        let known = self.meta("marks")?.zip(self.meta("case")?);
        let full = self.meta("full_case")?;
        // Releases up to 0.4 do not probe for full folding.
        let known = known.filter(|(_, case)| case != "lost" || full.is_some());
        Ok(known.map(|(marks, case)| FsCapabilities {
            keeps_marks: marks == "kept",
            folds_case: case == "lost",
            folds_fully: full.as_deref() == Some("lost"),
        }))
    }

    /// Returns when the last scan began, in milliseconds.
    pub fn seen(&self) -> Result<Option<i64>, StateError> {
        Ok(self.meta("seen")?.and_then(|at| at.parse().ok()))
    }

    pub fn filters(&self) -> Result<Filters, StateError> {
        self.record("filters")
    }

    pub(crate) fn copy_check(&self) -> Result<CopyCheck, StateError> {
        self.record("copy")
    }

    pub(crate) fn undated(&self) -> Result<BTreeSet<String>, StateError> {
        self.record("undated")
    }

    /// `now_ms` dates the notes that are added.
    pub fn notes(&self, now_ms: i64) -> Result<Notes, StateError> {
        let (read, mut notes) = (self.database.begin_read().map_err(failed)?, Notes::new(now_ms));
        for row in read.open_table(NOTES).map_err(failed)?.iter().map_err(failed)? {
            let (key, value) = row.map_err(failed)?;
            notes.load(key.value(), value.value())?;
        }
        Ok(notes)
    }

    /// Returns the cursor at which the marks of restricted items were current.
    pub(crate) fn marks_cursor(&self) -> Result<Option<String>, StateError> {
        self.meta("restrictions_cursor")
    }

    fn record<T: DeserializeOwned + Default>(&self, key: &str) -> Result<T, StateError> {
        let record = self.meta(key)?.map(|json| serde_json::from_str(&json));
        Ok(record.transpose()?.unwrap_or_default())
    }

    fn meta(&self, key: &str) -> Result<Option<String>, StateError> {
        let read = self.database.begin_read().map_err(failed)?;
        let meta = read.open_table(META).map_err(failed)?;
        Ok(meta.get(key).map_err(failed)?.map(|value| value.value().to_owned()))
    }

    /// Returns the last known location of each chunk.
    pub fn places(&self, hashes: &[Sha256]) -> Result<Vec<Option<Place>>, StateError> {
        let read = self.database.begin_read().map_err(failed)?;
        let table = read.open_table(PLACES).map_err(failed)?;
        let place = |hash: &Sha256| -> Result<Option<Place>, StateError> {
            let value = table.get(hash.0.as_slice()).map_err(failed)?;
            value.map(|value| postcard::from_bytes(value.value())).transpose().map_err(Into::into)
        };
        hashes.iter().map(place).collect()
    }

    /// Applies the edits atomically and durably.
    pub fn write(&self, edits: &[Edit]) -> Result<(), StateError> {
        if edits.is_empty() {
            return Ok(());
        }
        self.check_anchor()?;
        self.checked(self.log(edits, true))?;
        self.checked(self.begin().and_then(|write| apply_all(write, edits)))?;
        // The edits are stored. If this fails, the next write tries again.
        drop(self.prune_receipts());
        Ok(())
    }

    /// Like [`State::write`], but the edits become durable only with the next such write.
    pub fn write_unsynced(&self, edits: &[Edit]) -> Result<(), StateError> {
        if edits.is_empty() {
            return Ok(());
        }
        self.check_anchor()?;
        self.checked(self.log(edits, false))?;
        self.checked(self.database.begin_write().map_err(failed).and_then(|mut write| {
            write.set_durability(Durability::None).map_err(failed)?;
            apply_all(write, edits)
        }))
    }

    fn begin(&self) -> Result<WriteTransaction, StateError> {
        let mut write = self.database.begin_write().map_err(failed)?;
        write.set_quick_repair(true);
        Ok(write)
    }

    /// Records a failure for [`State::has_failed`].
    fn checked<T>(&self, result: Result<T, StateError>) -> Result<T, StateError> {
        self.has_failed.fetch_or(result.is_err(), Ordering::Relaxed);
        result
    }

    /// Brings [`State::has_failed`] up to date. A read or a pull can break the database too.
    pub fn probe(&self) {
        drop(self.checked(self.begin()));
    }

    /// After a failed write, the database accepts no more until it is reopened.
    pub fn has_failed(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed)
    }
}

fn decode<T: DeserializeOwned>(
    table: &impl ReadableTable<&'static str, &'static [u8]>,
    key: &str,
) -> Result<Option<T>, StateError> {
    let value = table.get(key).map_err(failed)?;
    Ok(value.map(|value| postcard::from_bytes(value.value())).transpose()?)
}

/// Applies the edits and commits.
fn apply_all(write: WriteTransaction, edits: &[Edit]) -> Result<(), StateError> {
    for run in edits.chunk_by(|a, b| rows::is_row_edit(a) && rows::is_row_edit(b)) {
        match run {
            [edit] => apply(&write, edit)?,
            run => rows::apply(&write, run)?,
        }
    }
    write.commit().map_err(failed)
}

fn apply(write: &WriteTransaction, edit: &Edit) -> Result<(), StateError> {
    match edit {
        Edit::Base { .. } | Edit::Own { .. } | Edit::Node { .. } | Edit::Note(_) => {
            rows::apply(write, std::slice::from_ref(edit))
        }
        Edit::Forget { path } => forget(write, &[BASE, CHUNKS, EXCLUDED], path),
        Edit::Rebase(paths) => {
            [BASE, CHUNKS, EXCLUDED].into_iter().try_for_each(|it| rebase(write, it, paths))
        }
        Edit::Changed(folders) => changes::mark(write, CHANGED, folders),
        Edit::Settled(folders) => changes::settle(write, folders),
        Edit::Settings(digest) => {
            changes::reset(write)?;
            set_meta(write, "settings", digest)
        }
        Edit::Filters(filters) => set_meta(write, "filters", &serde_json::to_string(filters)?),
        Edit::CopyCheck(check) => set_meta(write, "copy", &serde_json::to_string(check)?),
        Edit::Intents { key, batch } => intents::store(write, *key, batch),
        Edit::AddIntents { key, more } => intents::add(write, *key, more),
        Edit::ForgetIntents => intents::clear(write),
        Edit::Exclude { path } => exclude(write, path),
        Edit::Undated(paths) => set_meta(write, "undated", &serde_json::to_string(paths)?),
        Edit::WriteAccess(it) => set_meta(write, "write_access", &serde_json::to_string(it)?),
        Edit::MarksCursor(cursor) => set_meta(write, "restrictions_cursor", cursor),
        Edit::LeftBehind { path } => {
            for (key, value) in below(write, BASE, path)? {
                let mut base: Base = postcard::from_bytes(&value)?;
                match &mut base {
                    Base::Folder { id, .. } | Base::File(BaseFile { id, .. }) => id.clear(),
                }
                put(write, BASE, &key, &base)?;
                changes::mark(write, CHANGED, [split(&key).0])?;
            }
            Ok(())
        }
        Edit::ForgetAll => {
            apply(write, &Edit::ForgetBase)?;
            clear(write, &[NODES])?;
            write.delete_table(CHILDREN).map_err(failed)?;
            write.open_table(CHILDREN).map_err(failed)?;
            set_cursor(write, None)
        }
        Edit::ForgetBase => {
            changes::reset(write)?;
            intents::clear(write)?;
            clear(write, &[BASE, CHUNKS, EXCLUDED])
        }
        Edit::Folder(folder) => set_meta(write, "folder", folder),
        Edit::FsCapabilities(FsCapabilities { keeps_marks, folds_case, folds_fully }) => {
            let encode = |kept| if kept { "kept" } else { "lost" };
            set_meta(write, "marks", encode(*keeps_marks))?;
            set_meta(write, "full_case", encode(!folds_fully))?;
            set_meta(write, "case", encode(!folds_case))
        }
        Edit::ScannedAt(at) => set_meta(write, "seen", &at.to_string()),
        Edit::ForgetOwn(at) => {
            let mut own = write.open_table(OWN).map_err(failed)?;
            own.retain(|_, ctime_ms| ctime_ms >= *at).map_err(failed)
        }
        Edit::Cursor(cursor) => set_cursor(write, cursor.as_deref()),
        Edit::Upload { path, resume: Some(resume) } => put(write, UPLOADS, path, resume),
        Edit::Upload { path, resume: None } => remove(write, UPLOADS, path),
    }
}

fn clear(
    write: &WriteTransaction,
    tables: &[TableDefinition<'_, &str, &[u8]>],
) -> Result<(), StateError> {
    for table in tables {
        write.delete_table(*table).map_err(failed)?;
        write.open_table(*table).map_err(failed)?;
    }
    Ok(())
}

fn put<T: Serialize>(
    write: &WriteTransaction,
    table: TableDefinition<'_, &str, &[u8]>,
    key: &str,
    value: &T,
) -> Result<(), StateError> {
    let bytes = postcard::to_allocvec(value)?;
    let mut table = write.open_table(table).map_err(failed)?;
    table.insert(key, bytes.as_slice()).map_err(failed)?;
    Ok(())
}

fn remove(
    write: &WriteTransaction,
    table: TableDefinition<'_, &str, &[u8]>,
    key: &str,
) -> Result<(), StateError> {
    write.open_table(table).map_err(failed)?.remove(key).map_err(failed)?;
    Ok(())
}

fn set_meta(write: &WriteTransaction, key: &str, value: &str) -> Result<(), StateError> {
    write.open_table(META).map_err(failed)?.insert(key, value).map_err(failed)?;
    Ok(())
}

fn set_cursor(write: &WriteTransaction, cursor: Option<&str>) -> Result<(), StateError> {
    let mut meta = write.open_table(META).map_err(failed)?;
    match cursor {
        Some(cursor) => meta.insert("cursor", cursor).map_err(failed)?,
        None => meta.remove("cursor").map_err(failed)?,
    };
    Ok(())
}

/// The keys at and below a path.
fn below(
    write: &WriteTransaction,
    table: TableDefinition<'_, &str, &[u8]>,
    path: &str,
) -> Result<Vec<(String, Vec<u8>)>, StateError> {
    let table = write.open_table(table).map_err(failed)?;
    let mut found = Vec::new();
    if let Some(value) = table.get(path).map_err(failed)? {
        found.push((path.to_owned(), value.value().to_vec()));
    }
    // `0` is the character after `/`.
    let (first, end) = (format!("{path}/"), format!("{path}0"));
    for entry in table.range(first.as_str()..end.as_str()).map_err(failed)? {
        let (key, value) = entry.map_err(failed)?;
        found.push((key.value().to_owned(), value.value().to_vec()));
    }
    Ok(found)
}

fn exclude(write: &WriteTransaction, path: &str) -> Result<(), StateError> {
    for (key, value) in below(write, BASE, path)? {
        let base: Base = postcard::from_bytes(&value)?;
        let chunks: Option<Vec<Chunk>> = decode(&write.open_table(CHUNKS).map_err(failed)?, &key)?;
        if !plant::on(Bug::ForgetExcludedBase) {
            put(write, EXCLUDED, &key, &(base, chunks))?;
        }
    }
    forget(write, &[BASE, CHUNKS], path)
}

fn forget(
    write: &WriteTransaction,
    tables: &[TableDefinition<'_, &str, &[u8]>],
    path: &str,
) -> Result<(), StateError> {
    for &table in tables {
        let rows = below(write, table, path)?;
        changes::mark(write, CHANGED, rows.iter().map(|(key, _)| split(key).0))?;
        for (key, _) in rows {
            remove(write, table, &key)?;
        }
    }
    Ok(())
}

fn rebase(
    write: &WriteTransaction,
    table: TableDefinition<'_, &str, &[u8]>,
    paths: &BTreeMap<String, Option<String>>,
) -> Result<(), StateError> {
    let mut rows = BTreeMap::new();
    for from in paths.keys() {
        rows.extend(below(write, table, from)?);
    }
    let mut open = write.open_table(table).map_err(failed)?;
    let mut changed: BTreeSet<String> = rows.keys().map(|key| split(key).0.to_owned()).collect();
    for key in rows.keys() {
        open.remove(key.as_str()).map_err(failed)?;
    }
    for (key, value) in rows {
        if let Some(to) = rebased(paths, &key) {
            open.insert(to.as_str(), value.as_slice()).map_err(failed)?;
            changed.insert(split(&to).0.to_owned());
        }
    }
    changes::mark(write, CHANGED, changed)
}
