//! The journal: what earlier passes wrote to ScaiDrive, as tables of JSON values.
//!
//! The server keeps it, and a pass works on a copy in a local database, whose one transaction stays
//! open. A write is visible at once, and durable at the next [`Pass::commit`](crate::Pass). The
//! database's key is the table's name, a NUL and the key.

mod changes;
mod server;

use std::collections::VecDeque;
use std::fmt::Display;
use std::ops::Bound;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use api_sync_engine::{Exit, Failure, Host};
use redb::{Database, DatabaseError, ReadableTable, Table, TableDefinition, WriteTransaction};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use self::changes::{Changes, Row};
pub(crate) use self::server::{Lease, ServerCopy, journal_id};

const ROWS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("rows");
const CACHE_BYTES: usize = 32 << 20;
/// The rows that a scan reads at once.
const PAGE_ROWS: usize = 256;

/// Shares, folders and files by manifest id. Each row starts with the fields of a [`Placed`].
pub(crate) const ITEMS: &str = "core.items";
/// The user who owns a share's items, by the share's id in ScaiDrive.
const OWNERS: &str = "core.owners";
/// Has the text by which the server knows this copy. It is the only row that the file keeps.
const WRITER: &str = "core.writer";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Share,
    Folder,
    File,
}

/// Where an item of the manifest is in ScaiDrive.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placed {
    pub share_id: String,
    /// For a share, the same as `share_id`.
    pub id: String,
    pub kind: Kind,
}

pub struct Journal {
    /// `None` after a failed commit. It is declared first, to end before the database does.
    transaction: Mutex<Option<WriteTransaction>>,
    database: Database,
    path: PathBuf,
    /// The writes since the last commit, once there is a server to send them to.
    changes: Mutex<Option<Changes>>,
}

type Rows<'a> = Table<'a, &'static [u8], &'static [u8]>;

impl Journal {
    /// Opens or creates the database, and locks it.
    pub fn open(host: &Host, path: &Path) -> Result<Self, Failure> {
        let mut builder = Database::builder();
        builder.set_cache_size(CACHE_BYTES);
        let database = host.files().open_database(&builder, path).map_err(|error| match error {
            DatabaseError::DatabaseAlreadyOpen => {
                let text = format!("another import is using the journal {}", path.display());
                Failure::new(Exit::Unavailable, text).hint("wait until it has ended")
            }
            other => failure(path, other),
        })?;
        // It lists every file name. A file system without modes refuses this.
        let _ = host.files().make_private(path);
        let transaction = database.begin_write().map_err(|error| failure(path, error))?;
        let transaction = Mutex::new(Some(transaction));
        Ok(Self { transaction, database, path: path.to_owned(), changes: Mutex::default() })
    }

    fn with_rows<T>(
        &self,
        work: impl FnOnce(&mut Rows<'_>) -> Result<T, redb::StorageError>,
    ) -> Result<T, Failure> {
        let transaction = self.transaction.lock().unwrap_or_else(PoisonError::into_inner);
        let transaction = transaction.as_ref().ok_or_else(|| self.failure("a write failed"))?;
        let mut rows = transaction.open_table(ROWS).map_err(|error| self.failure(error))?;
        work(&mut rows).map_err(|error| self.failure(error))
    }

    fn failure(&self, cause: impl Display) -> Failure {
        failure(&self.path, cause)
    }

    pub fn get<T: DeserializeOwned>(&self, table: &str, key: &str) -> Result<Option<T>, Failure> {
        let value = self.with_rows(|rows| {
            let row = rows.get(row_key(table, key).as_slice())?;
            Ok(row.map(|row| serde_json::from_slice(row.value())))
        })?;
        value.transpose().map_err(|error| self.failure(error))
    }

    pub fn put<T: Serialize>(&self, table: &str, key: &str, value: &T) -> Result<(), Failure> {
        let value = serde_json::to_vec(value).map_err(|error| self.failure(error))?;
        self.write((&row_key(table, key), Some(&value)))
    }

    pub fn remove(&self, table: &str, key: &str) -> Result<(), Failure> {
        self.write((&row_key(table, key), None))
    }

    fn write(&self, (key, value): Row<'_>) -> Result<(), Failure> {
        let is_same = self.with_rows(|rows| {
            let old = match value {
                Some(value) => rows.insert(key, value)?,
                None => rows.remove(key)?,
            };
            Ok(old.as_ref().map(redb::AccessGuard::value) == value)
        })?;
        match self.changes().as_mut().filter(|_| !is_same) {
            Some(changes) => changes.add((key, value)).map_err(|error| self.failure(error)),
            None => Ok(()),
        }
    }

    fn changes(&self) -> MutexGuard<'_, Option<Changes>> {
        self.changes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn clear(&self) -> Result<(), Failure> {
        self.with_rows(|rows| rows.retain(|_, _| false))
    }

    /// Adds some of the rows after the key `after` to `changes`. Returns the last key, if any.
    fn copy_page(&self, after: &[u8], changes: &mut Changes) -> Result<Option<Vec<u8>>, Failure> {
        self.with_rows(|rows| {
            let mut last = None;
            let range = (Bound::Excluded(after), Bound::Unbounded);
            for row in rows.range::<&[u8]>(range)?.take(PAGE_ROWS) {
                let (key, value) = row?;
                changes.add((key.value(), Some(value.value())))?;
                last = Some(key.value().to_vec());
            }
            Ok(last)
        })
    }

    /// Returns the rows whose keys start with `prefix`, in order. The journal may be written
    /// meanwhile, but a row that was read ahead is returned as it was then.
    pub fn scan<T: DeserializeOwned>(&self, table: &str, prefix: &str) -> Scan<'_, T> {
        let (prefix, page) = (row_key(table, prefix), VecDeque::new());
        let from = Some(Bound::Included(prefix.clone()));
        Scan { journal: self, prefix, key_start: table.len() + 1, from, page }
    }

    /// Returns the text by which the server knows this copy. A pass that is killed leaves it in the
    /// file, so that the next one need not wait for the server to give up on that pass.
    pub(crate) fn writer(&self, random: u128) -> Result<String, Failure> {
        let writer = self.get(WRITER, "")?.unwrap_or_else(|| format!("{random:032x}"));
        self.put(WRITER, "", &writer)?;
        let mut slot = self.transaction.lock().unwrap_or_else(PoisonError::into_inner);
        let transaction = slot.take().ok_or_else(|| self.failure("a write failed"))?;
        transaction.commit().map_err(|error| self.failure(error))?;
        *slot = Some(self.database.begin_write().map_err(|error| self.failure(error))?);
        drop(slot);
        self.remove(WRITER, "").map(|()| writer)
    }

    pub(crate) fn has_writer(&self) -> Result<bool, Failure> {
        Ok(self.get::<String>(WRITER, "")?.is_some())
    }

    /// Returns a share, folder or file by its id in the manifest.
    pub fn item(&self, id: &str) -> Result<Option<Placed>, Failure> {
        self.get(ITEMS, id)
    }

    /// Records a share. `item_owner` is the user who is to own its items, and to be their author
    /// where the manifest names none.
    pub fn set_share(
        &self,
        id: &str,
        share_id: &str,
        item_owner: Option<&str>,
    ) -> Result<(), Failure> {
        let (share, kind) = (share_id.to_owned(), Kind::Share);
        self.put(ITEMS, id, &Placed { share_id: share.clone(), id: share, kind })?;
        self.put(OWNERS, share_id, &item_owner)
    }

    /// Gives the items that later arrive for one account to another.
    pub(crate) fn replace_item_owner(&self, old: &str, new: &str) -> Result<(), Failure> {
        for row in self.scan::<Option<String>>(OWNERS, "") {
            if let (share, Some(owner)) = row?
                && owner == old
            {
                self.put(OWNERS, &share, &Some(new))?;
            }
        }
        Ok(())
    }

    pub(crate) fn item_owner(&self, share_id: &str) -> Result<Option<String>, Failure> {
        Ok(self.get::<Option<String>>(OWNERS, share_id)?.flatten())
    }
}

fn row_key(table: &str, key: &str) -> Vec<u8> {
    [table.as_bytes(), b"\0", key.as_bytes()].concat()
}

fn failure(path: &Path, cause: impl Display) -> Failure {
    Failure::new(Exit::Failed, format!("cannot use the journal {}: {cause}", path.display()))
        .hint("check that its disk has room, and that the file is the journal of an import")
}

/// The rows of a table, with their keys.
pub struct Scan<'a, T> {
    journal: &'a Journal,
    prefix: Vec<u8>,
    key_start: usize,
    /// Where the next page starts. `None` after the last one.
    from: Option<Bound<Vec<u8>>>,
    page: VecDeque<(String, serde_json::Result<T>)>,
}

impl<T: DeserializeOwned> Scan<'_, T> {
    fn read_page(&mut self, from: &Bound<Vec<u8>>) -> Result<(), Failure> {
        let journal = self.journal;
        journal.with_rows(|rows| {
            let range = (from.as_ref().map(Vec::as_slice), Bound::Unbounded);
            for row in rows.range::<&[u8]>(range)? {
                let (key, value) = row?;
                if !key.value().starts_with(&self.prefix) {
                    break;
                }
                let text = String::from_utf8_lossy(&key.value()[self.key_start..]).into_owned();
                self.page.push_back((text, serde_json::from_slice(value.value())));
                if self.page.len() == PAGE_ROWS {
                    self.from = Some(Bound::Excluded(key.value().to_vec()));
                    break;
                }
            }
            Ok(())
        })
    }
}

impl<T: DeserializeOwned> Iterator for Scan<'_, T> {
    type Item = Result<(String, T), Failure>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.page.is_empty() {
            let from = self.from.take()?;
            if let Err(failure) = self.read_page(&from) {
                return Some(Err(failure));
            }
        }
        let (key, value) = self.page.pop_front()?;
        Some(value.map(|value| (key, value)).map_err(|error| self.journal.failure(error)))
    }
}

#[cfg(test)]
mod tests {
    use super::Journal;

    #[test]
    fn a_file_keeps_only_its_writer_and_a_scan_stays_in_its_table() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("journal");
        let open = || Journal::open(api_sync_native::host(), &path);
        let journal = open().unwrap();
        assert!(open().err().unwrap().line().contains("another import"));
        let writer = journal.writer(1).unwrap();
        for number in 0..600 {
            journal.put("a", &format!("{number:03}"), &number).unwrap();
        }
        journal.put("ab", "0", &0).unwrap();
        let values = |prefix| journal.scan::<u32>("a", prefix).map(|row| row.unwrap().1);
        assert!(values("").eq(0..600) && values("59").eq(590..600));
        drop(journal);
        let journal = open().unwrap();
        assert_eq!((journal.writer(2).unwrap(), journal.scan::<u32>("a", "").count()), (writer, 0));
    }
}
