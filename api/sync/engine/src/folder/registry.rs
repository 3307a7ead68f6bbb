//! Records which local folder and which remote folder each state belongs to.
//!
//! A state has the files `ID.redb`, `ID.json`, `ID.lock`, `ID.ledger` and the record `ID.folder`.
//! The id is a hash of where the folder was first synced, and stays the same when it moves.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::failure::{Cause, Failure};
use crate::folder::wipe::{self, Owner};
use crate::host::{Host, OpenFile};
use crate::local::{disk, trash};
use crate::state::{State, StateError, ledger, peek, receipts, status};

const ID_LEN: usize = 32;
const RECORD_BYTES_MAX: usize = 1 << 20;
/// How many earlier paths and names a record keeps.
const FORMER_MAX: usize = 16;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Record {
    #[serde(skip)]
    pub id: String,
    /// The folder's paths, the current one last. The first release stored none.
    pub(super) paths: Vec<OsString>,
    /// See [`Host::identity`].
    pub(super) identity: Option<String>,
    pub(super) servers: Vec<String>,
    pub(super) has_own_token: bool,
    /// The credentials that have synced it. Earlier releases stored none.
    pub owners: Vec<Owner>,
    /// The first release did not store it; `items` then lead to it.
    pub share_id: Option<String>,
    /// Empty for the share's root, and `None` if it is unknown. With `file_name`, a file's id.
    pub folder_id: Option<String>,
    /// The local name of a shared file that is synced without its folder.
    pub(super) file_name: Option<String>,
    /// The item was shared with the user by itself. It is synced at one path only, and its sync
    /// waits when access ends.
    pub(super) is_shared: bool,
    pub(super) items: Vec<(String, bool)>,
    /// The remote folder's name when it was last opened: `Team:/plans`.
    pub(super) place: String,
    /// The names that commands gave for the remote folder, the latest last.
    pub names: Vec<String>,
    /// When an earlier release last synced it, in milliseconds; `None` once this one has.
    pub(super) imported_ms: Option<i64>,
    /// This is a copy of that state, kept in case the folder that it used to describe returns.
    pub(super) spare_of: Option<String>,
    /// The user has stopped syncing it, or lost access to it, and it has not been opened since.
    pub(super) is_stopped: bool,
    /// Since when a stopped folder has not been found, in milliseconds.
    pub(super) missing_since_ms: Option<i64>,
}

/// Moves `value` to the end of a list. The first entry is never dropped, since a service that was
/// installed then still uses it.
pub(super) fn push_latest<T: PartialEq>(list: &mut Vec<T>, value: T) {
    list.retain(|old| *old != value);
    list.push(value);
    if list.len() > FORMER_MAX {
        list.remove(1);
    }
}

fn hash(text: &str) -> String {
    node_base::sha256(text.as_bytes()).to_string()[..ID_LEN].to_owned()
}

/// The id under which every release stores a new folder's state.
pub(super) fn first_id(root: &Path, share_id: &str, folder_id: &str) -> String {
    hash(&format!("{}\0{share_id}\0{folder_id}", root.display()))
}

pub(super) fn identity(host: &Host, path: &Path) -> Option<String> {
    host.identity(path).ok().flatten()
}

impl Record {
    pub fn root(&self) -> Option<&Path> {
        self.paths.last().map(Path::new)
    }

    pub fn was_at(&self, path: &Path) -> bool {
        self.paths.iter().any(|former| former == path)
    }

    /// Returns whether the folder at `path` is the recorded one.
    pub fn is_at(&self, host: &Host, path: &Path) -> bool {
        self.identity.as_ref().zip(identity(host, path)).is_some_and(|(a, b)| disk::is_same(a, &b))
    }

    /// Returns whether the folder is at its recorded path, and not behind a link that was left.
    pub(super) fn is_in_place(&self, host: &Host) -> bool {
        let is_direct = |root| host.absolute(root).is_ok_and(|resolved| resolved == root);
        self.root().is_some_and(|root| self.is_at(host, root) && is_direct(root))
    }

    pub fn syncs_with(&self, share_id: &str, folder_id: &str) -> bool {
        // An item keeps its id in another share.
        if !folder_id.is_empty() && self.folder_id.as_deref() == Some(folder_id) {
            return true;
        }
        let has_id = |root| first_id(root, share_id, folder_id) == self.id;
        self.share_id.as_deref() == Some(share_id)
            && self
                .folder_id
                .as_ref()
                .map_or(self.paths.iter().map(Path::new).any(has_id), |id| id == folder_id)
    }

    /// Orders the states of one folder: the greatest is the one to continue from.
    pub(super) fn rank(&self) -> (bool, i64) {
        (self.spare_of.is_none(), self.imported_ms.unwrap_or(i64::MAX))
    }

    /// Earlier releases began a new state after each move, and left the old one behind.
    pub(super) fn supersedes(&self, host: &Host, other: &Self) -> bool {
        (&self.identity, &self.share_id, &self.folder_id)
            == (&other.identity, &other.share_id, &other.folder_id)
            && self.identity.is_some()
            && self.rank() > other.rank()
            && !other.is_in_place(host)
    }

    pub(super) fn write(&self, host: &Host, file: &Path) -> Result<(), Failure> {
        let json = serde_json::to_vec(self).map_err(std::io::Error::from);
        json.and_then(|json| host.write_private(file, &json))
            .map_err(|error| Failure::file("writing", file, &error))
    }
}

/// All records. Other processes wait while this exists.
pub struct Registry {
    pub(super) host: Host,
    home: PathBuf,
    pub(super) records: Vec<Record>,
    _lock: Box<dyn OpenFile>,
}

impl Registry {
    pub fn lock(host: &Host) -> Result<Self, Failure> {
        let home = host.state_folder()?;
        let (folder, lock) = (status::sync_folder(&home), home.join("sync.lock"));
        host.make_folders(&folder).map_err(|error| Failure::file("creating", &folder, &error))?;
        let lock = host.lock(&lock).map_err(|error| Failure::file("locking", &lock, &error))?;
        let files =
            host.list(&folder).map_err(|error| Failure::file("listing", &folder, &error))?;
        let ids: BTreeSet<&str> = files
            .iter()
            .filter_map(|file| file.shown.split_once('.'))
            .filter(|(id, kind)| id.len() == ID_LEN && matches!(*kind, "redb" | "folder"))
            .filter_map(|(id, _)| id.is_ascii().then_some(id))
            .collect();
        let mut registry = Self { host: host.clone(), home, records: Vec::new(), _lock: lock };
        registry.records = ids.into_iter().map(|id| registry.read(id)).collect();
        Ok(registry)
    }

    pub(super) fn file(&self, id: &str, extension: &str) -> PathBuf {
        status::sync_folder(&self.home).join(format!("{id}.{extension}"))
    }

    pub(super) fn trash(&self, id: &str) -> PathBuf {
        self.home.join(trash::HOMES).join(&id[..8])
    }

    fn read(&self, id: &str) -> Record {
        let bytes = self.host.read_small(&self.file(id, "folder"), RECORD_BYTES_MAX).ok().flatten();
        let record = bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok());
        Record { id: id.to_owned(), ..record.unwrap_or_else(|| self.import(id)) }
    }

    /// Builds the record of an earlier release's state, or one that was damaged.
    fn import(&self, id: &str) -> Record {
        let mut record = Record::default();
        if let Some(status) = status::read(&self.host, &self.file(id, "json")) {
            let is_share = first_id(&status.folder, &status.share_id, "") == id;
            record.folder_id = is_share.then(String::new);
            record.identity = identity(&self.host, &status.folder);
            record.paths.push(status.folder.into());
            let path = status.place.split_once(":/").unwrap_or_default().1;
            record.names = vec![format!("{}:/{path}", status.share_id), status.place.clone()];
            (record.share_id, record.place) = (Some(status.share_id), status.place);
        }
        // This fails while that release is running, and is then repeated next time.
        if let Ok(found) = peek::peek(&self.host, &self.file(id, "redb")) {
            (record.identity, record.items) = (found.identity, found.items);
            record.folder_id = record.folder_id.or(found.folder_id);
            record.imported_ms = Some(found.seen);
            if let Err(failure) = record.write(&self.host, &self.file(id, "folder")) {
                tracing::debug!(reason = failure.line(), "cannot store a folder's record");
            }
        }
        record
    }

    /// The records that are neither spares nor outdated.
    pub fn current(&self) -> impl Iterator<Item = &Record> {
        self.records.iter().filter(|record| {
            record.spare_of.is_none()
                && !self.records.iter().any(|it| it.supersedes(&self.host, record))
        })
    }

    /// The current records without the stopped ones.
    pub(super) fn active(&self) -> impl Iterator<Item = &Record> {
        self.current().filter(|record| !record.is_stopped)
    }

    pub(super) fn get(&self, id: &str) -> Result<Record, Failure> {
        self.records
            .iter()
            .find(|record| record.id == id)
            .cloned()
            .ok_or_else(|| Cause::StateGone.into())
    }

    /// Returns `id`, or another one if a folder that has moved away holds it.
    pub(super) fn unused_id(&self, mut id: String) -> String {
        while self.records.iter().any(|record| record.id == id) {
            id = hash(&id);
        }
        id
    }

    pub(super) fn is_running(&self, id: &str) -> bool {
        self.host.is_locked(&self.file(id, "lock"))
    }

    pub(super) fn save(&mut self, record: &Record) -> Result<(), Failure> {
        if !self.records.contains(record) {
            record.write(&self.host, &self.file(&record.id, "folder"))?;
            self.records.retain(|old| old.id != record.id);
            self.records.push(record.clone());
        }
        Ok(())
    }

    pub(super) fn open_state(&self, record: &Record, cache_bytes: usize) -> Result<State, Failure> {
        let database = self.file(&record.id, "redb");
        State::open_with(&self.host, &database, cache_bytes).map_err(|error| match error {
            StateError::InUse => in_use(record),
            other => Failure::from(other).with_subject(&database.display().to_string()),
        })
    }

    /// Keeps a copy of a closed state for the folder that it describes now.
    pub(super) fn keep_spare(&mut self, record: &Record) -> Result<(), Failure> {
        self.remove(|it| it.spare_of.as_ref() == Some(&record.id))?;
        let (id, spare_of) = (self.unused_id(record.id.clone()), Some(record.id.clone()));
        self.save(&Record { id: id.clone(), spare_of, paths: Vec::new(), ..record.clone() })?;
        let (part, spare) = (self.file(&id, "part"), self.file(&id, "redb"));
        self.host
            .files()
            .copy(&self.file(&record.id, "redb"), &part)
            .and_then(|()| self.host.rename_no_replace(&part, &spare))
            .or_else(|error| self.host.remove_private(&part).and(Err(error)))
            .map_err(|error| Failure::file("writing", &spare, &error))
    }

    pub(super) fn remove_ledger(&self, id: &str) -> Result<(), Failure> {
        let ledger = self.file(id, ledger::EXTENSION);
        if self.host.files().stat(&ledger).is_err() {
            return Ok(());
        }
        let removed = self.host.files().remove_tree(&ledger);
        removed.map_err(|error| Failure::file("removing", &ledger, &error))
    }

    /// Deletes states. Their local trash stays.
    pub(super) fn remove(&mut self, is_removed: impl Fn(&Record) -> bool) -> Result<(), Failure> {
        while let Some(at) = self.records.iter().position(&is_removed) {
            let id = self.records.remove(at).id;
            self.remove_ledger(&id)?;
            let kinds = ["redb", wipe::DETACHED, "json", "lock", "part", "folder", wipe::MARKER];
            for file in kinds.iter().chain(&[receipts::EXTENSION]).map(|it| self.file(&id, it)) {
                self.host
                    .remove_private(&file)
                    .map_err(|it| Failure::file("removing", &file, &it))?;
            }
        }
        Ok(())
    }
}

pub(super) fn in_use(record: &Record) -> Failure {
    Cause::InUse(record.root().unwrap_or(Path::new("this folder")).to_owned()).into()
}
