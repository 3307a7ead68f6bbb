//! Tracks the folders that a pass has to compare.
//!
//! Each edit of the base or of the server's tree marks its folder in the same transaction. Only a
//! comparison that finds all three trees in agreement removes the mark.

use std::collections::BTreeSet;

use redb::{ReadableDatabase, ReadableTable, TableDefinition, WriteTransaction};
use serde::{Deserialize, Serialize};

use super::{META, State, StateError, clear, failed};

pub(super) type Set = TableDefinition<'static, &'static str, ()>;

/// The paths of the folders whose children may differ between the trees.
pub(super) const CHANGED: Set = TableDefinition::new("changed");
/// The same by id on the server, until the next pull resolves them to paths.
pub(super) const CHANGED_IDS: Set = TableDefinition::new("changed_ids");
/// folder path → [`Summary`].
pub(super) const SUMMARIES: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("summaries");

/// A local folder as it was when its children last agreed in all three trees.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    pub digest: u128,
    /// The latest change time of its files, in milliseconds.
    pub changed_at: i64,
}

impl State {
    pub fn changed_folders(&self) -> Result<BTreeSet<String>, StateError> {
        let read = self.database.begin_read().map_err(failed)?;
        keys(&read.open_table(CHANGED).map_err(failed)?)
    }

    /// Returns the digest of the settings under which the summaries hold.
    pub fn settings(&self) -> Result<Option<String>, StateError> {
        self.meta("settings")
    }
}

pub(super) fn keys(
    table: &impl ReadableTable<&'static str, ()>,
) -> Result<BTreeSet<String>, StateError> {
    let rows = table.iter().map_err(failed)?;
    rows.map(|row| Ok(row.map_err(failed)?.0.value().to_owned())).collect()
}

pub(super) fn mark(
    write: &WriteTransaction,
    set: Set,
    folders: impl IntoIterator<Item = impl AsRef<str>>,
) -> Result<(), StateError> {
    let mut table = write.open_table(set).map_err(failed)?;
    for folder in folders {
        // An insertion copies pages even if the key exists.
        if table.get(folder.as_ref()).map_err(failed)?.is_none() {
            table.insert(folder.as_ref(), ()).map_err(failed)?;
        }
    }
    Ok(())
}

pub(super) fn settle(
    write: &WriteTransaction,
    folders: &[(String, Option<Summary>)],
) -> Result<(), StateError> {
    let mut changed = write.open_table(CHANGED).map_err(failed)?;
    let mut summaries = write.open_table(SUMMARIES).map_err(failed)?;
    for (folder, summary) in folders {
        changed.remove(folder.as_str()).map_err(failed)?;
        match summary.as_ref().map(postcard::to_allocvec).transpose()? {
            Some(bytes) => summaries.insert(folder.as_str(), bytes.as_slice()).map_err(failed)?,
            None => summaries.remove(folder.as_str()).map_err(failed)?,
        };
    }
    Ok(())
}

/// Makes the next pass compare every folder.
pub(super) fn reset(write: &WriteTransaction) -> Result<(), StateError> {
    write.open_table(META).map_err(failed)?.remove("settings").map_err(failed)?;
    clear(write, &[SUMMARIES])
}
