//! Effects that are about to happen on either side.
//!
//! A batch of intents is durable before its first effect, and is removed in the transaction that
//! records its results. One that outlives its operation is settled before the next plan: otherwise
//! the client would take its own effect for a user's change. The types are stored: append only.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use api_sync_core::{Inode, Stamp};
use node_base::Sha256;
use redb::{ReadableDatabase, ReadableTable, TableDefinition, WriteTransaction};
use serde::{Deserialize, Serialize};
use tokio::sync::OwnedMutexGuard;

use super::records::PlannedDownload;
use super::{Chunk, Edit, Node, State, StateError, failed};
use crate::transfer::scope::Scope;

/// A rising number → [`IntentBatch`].
pub(super) const INTENTS: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("intents");

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IntentBatch {
    /// When it was stored, in milliseconds.
    pub at: i64,
    pub intents: Vec<Intent>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Intent {
    /// The change feed will show whether it happened.
    Remote(RemoteEffect),
    /// The feed showed that it happened to the item `id`. The base does not have it yet.
    Confirmed {
        effect: RemoteEffect,
        id: String,
        node: Box<Node>,
    },
    /// The disk shows whether it happened.
    Local {
        place: LocalPlace,
        effect: LocalEffect,
    },
    Restore(FolderRestore),
    /// The user has excluded this path, and may delete its files before the next scan. The empty
    /// path stands for a folder that was stopped, and is synced again.
    Exclusion {
        path: String,
    },
    /// A download of this batch is durable under this temporary name. If that name is gone, it got
    /// its real one. A later entry without a `stamp` withdraws this.
    CompletePart {
        name: String,
        stamp: Option<Stamp>,
    },
}

/// The id of a share's root is empty.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RemoteEffect {
    Upload(Box<PlannedUpload>),
    /// Without a `parent_id`, the same request creates the parent.
    Folder {
        path: String,
        parent_id: Option<String>,
        inode: Inode,
    },
    /// Without a `name`, the server chooses one.
    Move {
        id: String,
        parent_id: String,
        name: Option<String>,
    },
    Deletion {
        id: String,
        path: String,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedUpload {
    pub path: String,
    pub target: UploadTarget,
    pub stamp: Stamp,
    pub executable: bool,
    pub chunks: Vec<Chunk>,
    pub checksum: Option<Sha256>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum UploadTarget {
    NewFile {
        parent_id: String,
    },
    /// The server chooses its name.
    ConflictCopy {
        parent_id: String,
    },
    NextVersion {
        id: String,
        base_version_id: String,
    },
}

/// A name in a synced folder, which the user may move before the intent is settled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocalPlace {
    /// `None` if only the path is known.
    pub folder_id: Option<String>,
    pub path: String,
    pub name_on_disk: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum LocalEffect {
    Download(PlannedDownload),
    Folder {
        id: String,
    },
    /// The item comes to this place.
    Move {
        id: String,
        inode: Inode,
        from: String,
    },
    /// The item is deleted, or becomes a conflict copy.
    Removal {
        id: String,
    },
    ExecutableBit(bool),
}

/// A folder that a release up to 1.0.0 took out of the server's trash. It is read and dropped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderRestore {
    pub id: String,
    pub idempotency_key: String,
    /// The ids that stay. All others return to the trash.
    pub needed: Vec<String>,
    /// The position of the change feed before the restore.
    pub cursor: Option<String>,
}

/// Lets transfers write to the state while a pass runs.
pub(super) struct SharedWrites {
    next_key: AtomicU64,
    queued: Mutex<Vec<Edit>>,
    /// A pull keeps its transaction open across requests. Waiting for it must not block a thread.
    turn: Arc<tokio::sync::Mutex<()>>,
}

impl SharedWrites {
    pub(super) fn open(write: &WriteTransaction) -> Result<Self, StateError> {
        let table = write.open_table(INTENTS).map_err(failed)?;
        let next = table.last().map_err(failed)?.map_or(0, |(key, _)| key.value() + 1);
        Ok(Self { next_key: AtomicU64::new(next), queued: Mutex::default(), turn: Arc::default() })
    }
}

pub(super) fn store(
    write: &WriteTransaction,
    key: u64,
    batch: &IntentBatch,
) -> Result<(), StateError> {
    let mut table = write.open_table(INTENTS).map_err(failed)?;
    if batch.intents.is_empty() {
        table.remove(key).map_err(failed)?;
    } else {
        table.insert(key, postcard::to_allocvec(batch)?.as_slice()).map_err(failed)?;
    }
    Ok(())
}

pub(super) fn add(write: &WriteTransaction, key: u64, more: &[Intent]) -> Result<(), StateError> {
    let mut batch: IntentBatch = {
        let table = write.open_table(INTENTS).map_err(failed)?;
        let Some(row) = table.get(key).map_err(failed)? else { return Ok(()) };
        postcard::from_bytes(row.value())?
    };
    batch.intents.extend_from_slice(more);
    store(write, key, &batch)
}

pub(super) fn clear(write: &WriteTransaction) -> Result<(), StateError> {
    write.open_table(INTENTS).map_err(failed)?.retain(|_, _| false).map_err(failed)
}

impl Edit {
    pub fn intents(key: u64, at: i64, intents: Vec<Intent>) -> Self {
        Self::Intents { key, batch: IntentBatch { at, intents } }
    }

    pub fn close_intents(key: u64) -> Self {
        Self::intents(key, 0, Vec::new())
    }
}

impl State {
    pub fn new_intent_key(&self) -> u64 {
        self.shared.next_key.fetch_add(1, Ordering::Relaxed)
    }

    pub fn intents(&self) -> Result<BTreeMap<u64, IntentBatch>, StateError> {
        let read = self.database.begin_read().map_err(failed)?;
        let mut all = BTreeMap::new();
        for row in read.open_table(INTENTS).map_err(failed)?.iter().map_err(failed)? {
            let (key, value) = row.map_err(failed)?;
            all.insert(key.value(), postcard::from_bytes(value.value())?);
        }
        Ok(all)
    }

    /// Keeps [`State::flush`] waiting until the guard is dropped.
    pub(crate) async fn take_turn(&self) -> OwnedMutexGuard<()> {
        Arc::clone(&self.shared.turn).lock_owned().await
    }

    /// Adds edits to the next [`State::flush`].
    pub(crate) fn queue(&self, edits: impl IntoIterator<Item = Edit>) {
        self.shared.queued.lock().unwrap_or_else(PoisonError::into_inner).extend(edits);
    }

    /// Makes the queued edits durable. Callers that wait together share one transaction.
    pub(crate) async fn flush(self: &Arc<Self>, scope: &Scope) -> Result<(), StateError> {
        let (turn, state) = (self.take_turn().await, Arc::clone(self));
        if self.shared.queued.lock().unwrap_or_else(PoisonError::into_inner).is_empty() {
            return Ok(());
        }
        let write = move || {
            let queued = || state.shared.queued.lock().unwrap_or_else(PoisonError::into_inner);
            let edits = std::mem::take(&mut *queued());
            let written = state.write(&edits);
            if written.is_err() {
                // The other callers must not take their edits for written.
                queued().splice(..0, edits);
            }
            drop(turn);
            written
        };
        scope.blocking(write).await
    }
}
