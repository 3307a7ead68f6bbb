//! Proof that a local effect of an open intent took place, whatever the user did afterwards.
//!
//! A receipt follows its effect, and lasts as long as its batch of intents. Neither the effect nor
//! the receipt is synced to the disk, so the file counts only until the machine starts again.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use api_sync_core::Inode;
use redb::ReadableDatabase;
use serde::{Deserialize, Serialize};

use super::intents::INTENTS;
use super::{State, StateError, failed};
use crate::host::{Host, OpenFile, OpenMode, fill};

/// The file has the boot's id, and then each receipt after the key of its batch.
pub(crate) const EXTENSION: &str = "receipts";
const FILE_MAX: u64 = 64 << 20;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Receipt {
    /// This part got the real name of the file `id`.
    Download { part: Inode, id: String, executable: bool },
    /// The item came to this path.
    Move { id: String, to: String },
}

/// A process's receipts by file. They outlive a state that is reopened because its disk is full.
#[derive(Default)]
pub(crate) struct Receipts(Mutex<BTreeMap<PathBuf, Log>>);

#[derive(Default)]
struct Log {
    by_batch: BTreeMap<u64, BTreeSet<Receipt>>,
    /// The open file and its length.
    file: Option<(Box<dyn OpenFile>, u64)>,
}

impl Log {
    fn append(&mut self, host: &Host, path: &Path, entry: (u64, &Receipt)) -> io::Result<()> {
        let (file, len) = match &mut self.file {
            Some(open) => open,
            None => {
                let Some(boot) = host.files().boot_id() else { return Ok(()) };
                let header = postcard::to_allocvec(&boot).map_err(io::Error::other)?;
                host.remove_private(path)?;
                let mode = OpenMode::Write { private: true, must_be_new: true };
                let file = host.files().open(path, mode)?;
                file.write_at(&header, 0)?;
                self.file.insert((file, header.len() as u64))
            }
        };
        let bytes = postcard::to_allocvec(&entry).map_err(io::Error::other)?;
        file.write_at(&bytes, *len)?;
        *len += bytes.len() as u64;
        Ok(())
    }
}

/// Returns the complete receipts in a file of the current boot.
fn read(host: &Host, path: &Path) -> Option<Vec<(u64, Receipt)>> {
    let file = host.files().open(path, OpenMode::Read).ok()?;
    let mut bytes = vec![0; file.size().ok()?.min(FILE_MAX) as usize];
    let len = fill(&*file, &mut bytes, 0).ok()?;
    let (boot, mut rest) = postcard::take_from_bytes::<String>(&bytes[..len]).ok()?;
    let entries = std::iter::from_fn(|| {
        let (entry, after) = postcard::take_from_bytes(rest).ok()?;
        rest = after;
        Some(entry)
    });
    (boot == host.files().boot_id()?).then(|| entries.collect())
}

impl State {
    fn logs(&self) -> MutexGuard<'_, BTreeMap<PathBuf, Log>> {
        self.host.process.receipts.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Call it directly after the effect. `key` is that of the intent's batch.
    pub(crate) fn add_receipt(&self, key: u64, receipt: Receipt) {
        let mut logs = self.logs();
        let log = logs.entry(self.receipts.clone()).or_default();
        if let Err(error) = log.append(&self.host, &self.receipts, (key, &receipt)) {
            tracing::debug!(%error, "a receipt is kept only in memory");
        }
        log.by_batch.entry(key).or_default().insert(receipt);
    }

    pub(crate) fn has_receipt(&self, key: u64, receipt: &Receipt) -> bool {
        let logs = self.logs();
        let batch = logs.get(&self.receipts).and_then(|log| log.by_batch.get(&key));
        batch.is_some_and(|receipts| receipts.contains(receipt))
    }

    /// Writes the file again without the closed batches, because their keys can be used again.
    pub(super) fn load_receipts(&self) -> Result<(), StateError> {
        let mut all = BTreeSet::from_iter(read(&self.host, &self.receipts).unwrap_or_default());
        let known = self.logs().remove(&self.receipts).unwrap_or_default().by_batch;
        for (key, receipts) in known {
            all.extend(receipts.into_iter().map(|receipt| (key, receipt)));
        }
        self.remove_receipts_file();
        let open = self.open_keys(all.iter().map(|(key, _)| *key))?;
        for (key, receipt) in all.into_iter().filter(|(key, _)| open.contains(key)) {
            self.add_receipt(key, receipt);
        }
        Ok(())
    }

    /// Drops the receipts of closed batches. Call it after a durable write.
    pub(super) fn prune_receipts(&self) -> Result<(), StateError> {
        let mut logs = self.logs();
        let Some(log) = logs.get_mut(&self.receipts) else { return Ok(()) };
        let open = self.open_keys(log.by_batch.keys().copied())?;
        log.by_batch.retain(|key, _| open.contains(key));
        if open.is_empty() {
            logs.remove(&self.receipts);
            self.remove_receipts_file();
        }
        Ok(())
    }

    fn remove_receipts_file(&self) {
        if let Err(error) = self.host.remove_private(&self.receipts) {
            tracing::debug!(%error, "the receipts cannot be removed");
        }
    }

    fn open_keys(&self, keys: impl Iterator<Item = u64>) -> Result<BTreeSet<u64>, StateError> {
        let read = self.database.begin_read().map_err(failed)?;
        let (table, mut open) = (read.open_table(INTENTS).map_err(failed)?, BTreeSet::new());
        for key in keys {
            open.extend(table.get(key).map_err(failed)?.map(|_| key));
        }
        Ok(open)
    }
}
