//! The journal: what earlier passes wrote to ScaiDrive, as tables of JSON values in one file.
//!
//! One transaction is always open. A write is visible at once and durable at the next commit, so a
//! kill leaves the state of a commit. The database's key is the table's name, a NUL and the key.

use std::collections::VecDeque;
use std::fmt::Display;
use std::ops::Bound;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use api_sync_engine::{Exit, Failure, Host};
use redb::{Database, DatabaseError, ReadableTable, Table, TableDefinition, WriteTransaction};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

const ROWS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("rows");
const CACHE_BYTES: usize = 32 << 20;
/// The rows that a scan reads at once.
const PAGE_ROWS: usize = 256;

/// Shares, folders and files by manifest id. Each row starts with the fields of a [`Placed`].
pub(crate) const ITEMS: &str = "core.items";
/// The user who owns a share's items, by the share's id in ScaiDrive.
const OWNERS: &str = "core.owners";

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
    is_durable: bool,
}

type Rows<'a> = Table<'a, &'static [u8], &'static [u8]>;

impl Journal {
    /// Opens or creates a journal, and locks it. Unless it `is_durable`, commits do nothing.
    pub fn open(host: &Host, path: &Path, is_durable: bool) -> Result<Self, Failure> {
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
        Ok(Self { transaction, database, path: path.to_owned(), is_durable })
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
        let key = row_key(table, key);
        self.with_rows(|rows| rows.insert(key.as_slice(), value.as_slice()).map(drop))
    }

    pub fn remove(&self, table: &str, key: &str) -> Result<(), Failure> {
        self.with_rows(|rows| rows.remove(row_key(table, key).as_slice()).map(drop))
    }

    /// Returns the rows whose keys start with `prefix`, in order. The journal may be written
    /// meanwhile, but a row that was read ahead is returned as it was then.
    pub fn scan<T: DeserializeOwned>(&self, table: &str, prefix: &str) -> Scan<'_, T> {
        let (prefix, page) = (row_key(table, prefix), VecDeque::new());
        let from = Some(Bound::Included(prefix.clone()));
        Scan { journal: self, prefix, key_start: table.len() + 1, from, page }
    }

    /// Makes all writes durable.
    pub fn commit(&self) -> Result<(), Failure> {
        if !self.is_durable {
            return Ok(());
        }
        let mut slot = self.transaction.lock().unwrap_or_else(PoisonError::into_inner);
        let transaction = slot.take().ok_or_else(|| self.failure("a write failed"))?;
        transaction.commit().map_err(|error| self.failure(error))?;
        *slot = Some(self.database.begin_write().map_err(|error| self.failure(error))?);
        Ok(())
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
    fn only_committed_rows_last_and_a_scan_stays_in_its_table() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("journal");
        let open = |is_durable| Journal::open(api_sync_native::host(), &path, is_durable);
        let journal = open(true).unwrap();
        assert!(open(true).err().unwrap().line().contains("another import"));
        for number in 0..600 {
            journal.put("a", &format!("{number:03}"), &number).unwrap();
        }
        journal.put("ab", "0", &0).unwrap();
        journal.commit().unwrap();
        journal.remove("a", "000").unwrap();
        drop(journal);
        let dry = open(false).unwrap();
        dry.remove("a", "001").unwrap();
        dry.commit().unwrap();
        drop(dry);
        let journal = open(true).unwrap();
        let values = |prefix| journal.scan::<u32>("a", prefix).map(|row| row.unwrap().1);
        assert!(values("").eq(0..600) && values("59").eq(590..600));
    }
}
