//! Deleting in three steps, of which the caller starts each: into the trash, out of the index,
//! and, by compaction, off the drive. Each node does so with its own drives: what is deleted is
//! agreed, and every node knows it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use chunkstore_core::shard::ChunkKey;
use futures_util::future::join_all;
use node_base::{DriveId, Duration, NodeId, Timestamp};

use super::error::DeleteError;
use super::{Inner, Store};
use crate::drive::index::{Note, Print};
use crate::drive::wipe::{Selection, WipeError};
use crate::drive::{AppendError, Drive, ReadError, SyncFailed};
use crate::peer::{KEYS_MAX, Key, Request};

/// How often it is looked whether the last shards of withdrawn chunks are written.
const UNFINISHED_EVERY: Duration = Duration::from_millis(100);

/// How far a pass through each drive's trash has come.
#[derive(Default)]
pub struct TrashCursor(BTreeMap<DriveId, TrashPass>);

#[derive(Default)]
struct TrashPass {
    after: Option<Print>,
    started: Option<Timestamp>,
    /// When the last complete pass started.
    previous: Option<Timestamp>,
}

/// A shard can reach the trash this long after the time that it is recorded with.
const TRASH_DELAY: Duration = Duration::from_secs(120);

impl From<AppendError> for DeleteError {
    fn from(error: AppendError) -> Self {
        match error {
            AppendError::Full => Self::Full,
            AppendError::Io(source) => Self::Io(source),
        }
    }
}

impl From<SyncFailed> for DeleteError {
    fn from(SyncFailed: SyncFailed) -> Self {
        Self::NotDurable
    }
}

impl Store {
    /// Puts the shards of these chunks into the trash; `at` is the log time at which their deletion
    /// was agreed. They can still be read until they are purged.
    ///
    /// # Errors
    /// When a drive cannot note it.
    pub async fn delete(&self, keys: Vec<ChunkKey>, at: Timestamp) -> Result<(), DeleteError> {
        self.0.note(keys, Note::Trash(at)).await
    }

    /// Puts what nothing names into the trash on all nodes at once: a node that still kept a shard
    /// in use would have the others made anew from it. Nodes that do not answer find theirs when
    /// they look for what nothing names.
    ///
    /// # Errors
    /// When a drive of this node cannot note it.
    pub async fn delete_orphaned(
        &self,
        keys: Vec<ChunkKey>,
        at: Timestamp,
    ) -> Result<(), DeleteError> {
        let asked = self.0.to_others(&keys, |keys| Request::Trash { keys, at });
        let (here, _) = tokio::join!(self.0.note(keys, Note::Trash(at)), self.0.ask_all(asked));
        here
    }

    /// Takes chunks out of the trash again.
    ///
    /// # Errors
    /// When a drive cannot note it.
    pub async fn restore(&self, keys: Vec<ChunkKey>) -> Result<(), DeleteError> {
        self.0.note(keys, Note::Restore).await?;
        // Nobody mended them there.
        self.0.want_survey();
        Ok(())
    }

    /// Chunks that were in the trash by then, up to `limit` of each drive: their time is over,
    /// unless the agreed tables, asked once more, know them after all. Those are to be restored,
    /// the others purged. Those that cannot be read now are left for later.
    pub async fn trashed_by(&self, by: Timestamp, limit: usize) -> Vec<ChunkKey> {
        self.trashed_within(Timestamp::from_millis(i64::MIN)..=by, limit).await
    }

    /// As [`Self::trashed_by`], for a range of times that is not empty.
    pub async fn trashed_within(
        &self,
        times: RangeInclusive<Timestamp>,
        limit: usize,
    ) -> Vec<ChunkKey> {
        let inner = Arc::clone(&self.0);
        self.0.world.blocking(move || inner.trashed_keys(&times, limit)).await
    }

    /// Advances by `limit` shards of each drive's trash, and returns the chunks among them that
    /// were there by then. The next pass skips old shards, because each costs a read.
    pub async fn next_trashed(
        &self,
        cursor: &mut TrashCursor,
        by: Timestamp,
        limit: usize,
    ) -> Vec<ChunkKey> {
        let mut keys = Vec::new();
        for drive in self.0.drives.iter().filter(|drive| !drive.is_hung()).cloned() {
            let pass = cursor.0.entry(drive.id).or_default();
            let (previous, started) = (pass.previous, *pass.started.get_or_insert(by));
            let mut page = drive.with_index(|index| index.trash_page(pass.after, limit));
            pass.after = page.last().filter(|_| page.len() == limit).map(|(print, _)| *print);
            if pass.after.is_none() {
                (pass.previous, pass.started) = (Some(started), None);
            }
            page.retain(|(_, at)| *at <= by && Some(at.after(TRASH_DELAY)) > previous);
            if page.is_empty() {
                continue;
            }
            let read = move || {
                let due = page.into_iter();
                let headers = due.filter_map(|(print, _)| drive.read(print, |_| None).ok());
                headers.map(|header| header.key).collect::<Vec<_>>()
            };
            keys.extend(self.0.world.blocking(read).await);
        }
        keys
    }

    /// Ends chunks for good: they are not found any more, and compaction gives their bytes back.
    ///
    /// # Errors
    /// When a drive cannot note it.
    pub async fn purge(&self, keys: Vec<ChunkKey>) -> Result<(), DeleteError> {
        self.0.end(keys).await
    }

    /// Removes purged shards of a selection from all files on this node's drives. Returns how many
    /// selected shards remain because they are not purged. Safe to cancel and to repeat.
    ///
    /// # Errors
    /// If a pack cannot be rewritten. The other packs are wiped regardless.
    pub async fn wipe(&self, selection: Selection) -> Result<u64, WipeError> {
        let wipes = self.0.drives.iter().map(|drive| drive.wipe(selection));
        let remaining = join_all(wipes).await.into_iter().sum();
        // Copying a shard can reveal that it is corrupt.
        if self.0.drives.iter().any(|drive| !drive.rotten(1).is_empty()) {
            self.0.want_survey();
        }
        remaining
    }

    /// Returns how many selected shards are in this node's packs, including purged ones.
    ///
    /// # Errors
    /// If a pack cannot be read.
    pub async fn count_records(&self, selection: Selection) -> Result<u64, WipeError> {
        let counts = self.0.drives.iter().map(|drive| drive.count_records(selection));
        join_all(counts).await.into_iter().sum()
    }

    /// Ends chunks that nobody was told of, on all nodes: what was written for nothing. Nodes that
    /// do not answer find theirs when they look for what nothing names.
    ///
    /// # Errors
    /// When a drive of this node cannot note it.
    pub async fn withdraw(&self, keys: Vec<ChunkKey>) -> Result<(), DeleteError> {
        let unfinished: Vec<ChunkKey> =
            keys.iter().copied().filter(|key| self.0.is_under_way(key)).collect();
        if !unfinished.is_empty() {
            self.0.world.spawn(Arc::clone(&self.0).end_the_rest(unfinished));
        }
        self.0.end_everywhere(keys).await
    }
}

impl Inner {
    /// Ends chunks on all nodes that answer.
    async fn end_everywhere(self: &Arc<Self>, keys: Vec<ChunkKey>) -> Result<(), DeleteError> {
        let asked = self.to_others(&keys, |keys| Request::Purge { keys });
        let (here, _) = tokio::join!(self.end(keys), self.ask_all(asked));
        here
    }

    /// Ends chunks once more when their last shards are written. A chunk is answered for before
    /// that, and shards that came after its end would be taken for what is left of a lost one.
    async fn end_the_rest(self: Arc<Self>, keys: Vec<ChunkKey>) {
        while keys.iter().any(|key| self.is_under_way(key)) {
            self.world.sleep(UNFINISHED_EVERY).await;
        }
        if let Err(error) = self.end_everywhere(keys).await {
            tracing::debug!(%error, "shards of withdrawn chunks stay for the search for orphans");
        }
    }

    /// Ends chunks on this node's drives.
    pub(crate) async fn end(self: &Arc<Self>, keys: Vec<ChunkKey>) -> Result<(), DeleteError> {
        self.note(keys, Note::Gone).await
    }

    /// A request about these chunks to each other node that is not away.
    fn to_others(
        &self,
        keys: &[ChunkKey],
        request: impl Fn(Vec<Key>) -> Request,
    ) -> Vec<(NodeId, Request)> {
        let mut asked = Vec::new();
        for part in keys.chunks(KEYS_MAX) {
            let keys: Vec<Key> = part.iter().copied().map(Key::from).collect();
            let others = self.others().into_iter().filter(|node| !self.is_away(*node));
            asked.extend(others.map(|node| (node, request(keys.clone()))));
        }
        asked
    }

    pub(crate) async fn note(
        self: &Arc<Self>,
        keys: Vec<ChunkKey>,
        note: Note,
    ) -> Result<(), DeleteError> {
        // A drive that fails or hangs keeps no other from deleting.
        let notes = self.drives.iter().map(|drive| write_notes(drive, &keys, note));
        join_all(notes).await.into_iter().collect()
    }

    fn trashed_keys(&self, times: &RangeInclusive<Timestamp>, limit: usize) -> Vec<ChunkKey> {
        let mut keys = BTreeSet::new();
        for drive in self.drives.iter().filter(|drive| !drive.is_hung()) {
            // So many of each: what stays on one that takes no notes must not hide the others'.
            for print in drive.trashed_within(times, limit) {
                match drive.read(print, |_| None) {
                    Ok(header) => drop(keys.insert(header.key)),
                    Err(ReadError::Removed) => {}
                    // Another time it may be read, unless the scrub has tried too.
                    Err(ReadError::Io(_)) if !drive.with_index(|index| index.is_rotten(print)) => {}
                    // Nobody will ever name it: it can go right away.
                    Err(_) => drop(drive.note_prints(&[print], Note::Gone)),
                }
            }
        }
        keys.into_iter().collect()
    }
}

/// Makes a note durable for the shards of these chunks on one drive.
async fn write_notes(drive: &Arc<Drive>, keys: &[ChunkKey], note: Note) -> Result<(), DeleteError> {
    if keys.iter().all(|key| drive.find(key).is_empty()) {
        return Ok(());
    }
    if drive.is_hung() {
        return Err(DeleteError::NotDurable);
    }
    let keys = keys.to_vec();
    let write = move |drive: &Drive| {
        let found = keys.iter().flat_map(|key| drive.find(key));
        let mut prints: Vec<_> = found.map(|held| held.print).collect();
        // Taken first, so that it reports a sync that loses an earlier note.
        let earlier = drive.ticket();
        if matches!(note, Note::Trash(_)) {
            // While one drive fails, the caller keeps retrying on all of them.
            prints.retain(|print| !drive.is_surely_trashed(*print));
        }
        if prints.is_empty() { Ok(earlier) } else { drive.note_prints(&prints, note) }
    };
    let ticket = drive.write(write).await.map_err(DeleteError::Io)??;
    Ok(drive.commit(ticket).await?)
}
