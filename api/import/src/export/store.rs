//! The database of one source. An export is one transaction, so a failed export changes nothing.

use std::fmt::Display;
use std::marker::PhantomData;

use api_sync_engine::{Exit, Failure, Host};
use redb::{Builder, Database, DatabaseError, ReadableTable, TableDefinition, WriteTransaction};
use serde::Serialize;
use serde::de::DeserializeOwned;

const CACHE_BYTES: usize = 32 << 20;
/// A table whose name starts with this lasts for one export.
const SCRATCH: &str = "scratch.";

pub(super) struct Store {
    transaction: WriteTransaction,
    _database: Database,
}

/// Returns 96 bits of a hash, in hexadecimal digits.
pub(super) fn short_hash(text: &str) -> String {
    node_base::sha256(text.as_bytes()).0[..12].iter().map(|byte| format!("{byte:02x}")).collect()
}

fn failure(error: impl Display) -> Failure {
    Failure::new(Exit::Failed, format!("cannot use the ids of earlier exports: {error}"))
        .hint("check the free space in the client's state folder")
}

impl Store {
    pub(super) fn open(host: &Host, source: &str) -> Result<Self, Failure> {
        let folder = host.state_folder()?.join("exports");
        host.make_private_folder(&folder).map_err(|it| Failure::file("creating", &folder, &it))?;
        let path = folder.join(format!("{}.redb", short_hash(source)));
        let opened = host.files().open_database(Builder::new().set_cache_size(CACHE_BYTES), &path);
        let database = opened.map_err(|error| match error {
            DatabaseError::DatabaseAlreadyOpen => {
                Failure::new(Exit::Failed, "another export of this source is running")
            }
            other => failure(format!("{}: {other}", path.display())),
        })?;
        Ok(Self { transaction: database.begin_write().map_err(failure)?, _database: database })
    }

    /// Opens a table that later exports see.
    pub(super) fn kept<T>(&self, name: &str) -> Result<Table<'_, T>, Failure> {
        let rows = self.transaction.open_table(TableDefinition::new(name)).map_err(failure)?;
        Ok(Table { rows, value: PhantomData })
    }

    pub(super) fn scratch<T>(&self, name: &str) -> Result<Table<'_, T>, Failure> {
        self.kept(&format!("{SCRATCH}{name}"))
    }

    pub(super) fn commit(self) -> Result<(), Failure> {
        let tables: Vec<_> = self.transaction.list_tables().map_err(failure)?.collect();
        for table in tables {
            if redb::TableHandle::name(&table).starts_with(SCRATCH) {
                self.transaction.delete_table(table).map_err(failure)?;
            }
        }
        self.transaction.commit().map_err(failure)
    }
}

pub(super) struct Table<'a, T> {
    rows: redb::Table<'a, &'static str, &'static [u8]>,
    value: PhantomData<T>,
}

impl<T: Serialize + DeserializeOwned> Table<'_, T> {
    pub(super) fn get(&self, key: &str) -> Result<Option<T>, Failure> {
        let row = self.rows.get(key).map_err(failure)?;
        row.map(|row| postcard::from_bytes(row.value()).map_err(failure)).transpose()
    }

    pub(super) fn has(&self, key: &str) -> Result<bool, Failure> {
        Ok(self.rows.get(key).map_err(failure)?.is_some())
    }

    pub(super) fn put(&mut self, key: &str, value: &T) -> Result<(), Failure> {
        let bytes = postcard::to_stdvec(value).map_err(failure)?;
        self.rows.insert(key, bytes.as_slice()).map(drop).map_err(failure)
    }

    pub(super) fn remove(&mut self, key: &str) -> Result<(), Failure> {
        self.rows.remove(key).map(drop).map_err(failure)
    }

    /// Returns the rows from the key `start` on, in order.
    pub(super) fn rows_from<'a>(
        &'a self,
        start: &str,
    ) -> Result<impl Iterator<Item = Result<(String, T), Failure>> + use<'a, T>, Failure> {
        Ok(self.rows.range(start..).map_err(failure)?.map(|row| {
            let (key, value) = row.map_err(failure)?;
            Ok((key.value().to_owned(), postcard::from_bytes(value.value()).map_err(failure)?))
        }))
    }
}
