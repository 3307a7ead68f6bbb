//! Drops a local shard of which another drive has a copy, without ever dropping the last copy.
//!
//! The other drive's node must first confirm that its copy is intact, durable and not being
//! dropped. A node registers its intent to drop *before* it asks, and stops confirming that shard.
//! If nodes disagree on placement and rely on each other in a cycle, at least one is refused.
//!
//! A drain does not depend on writing to the drained drive. If that is full, read-only or broken,
//! the confirmed duplicates stay on it.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use chunkstore_core::shard::ChunkKey;
use node_base::DriveId;
use node_world::Class;

use super::read::read_checked;
use super::rebuild::RepairError;
use super::{Inner, lock};
use crate::drive::index::Marker;
use crate::drive::{AppendError, Drive, LocalShard};
use crate::peer::{Reply, Request};

type ShardCopy = (ChunkKey, u8, DriveId);

#[derive(Default)]
pub(crate) struct PendingDrops(Mutex<BTreeSet<ShardCopy>>);

/// Keeps a shard in [`PendingDrops`] while it exists.
struct DropGuard {
    inner: Arc<Inner>,
    copy: ShardCopy,
}

impl Drop for DropGuard {
    fn drop(&mut self) {
        lock(&self.inner.pending_drops.0).remove(&self.copy);
    }
}

impl Inner {
    /// Whether the shard is here, intact, durable and not about to be dropped.
    pub(crate) async fn confirm_shard(
        self: &Arc<Self>,
        key: &ChunkKey,
        index: u8,
        drive: DriveId,
    ) -> bool {
        let Some((position, shard)) = self.shard_at(key, index, drive) else { return false };
        if self.drives[position].is_hung() {
            return false;
        }
        let (inner, holder) = (Arc::clone(self), Arc::clone(&self.drives[position]));
        let verify = move || {
            if read_checked(&holder, &shard).is_err() {
                inner.note_read_failure(&holder, &shard);
                return false;
            }
            !holder.is_trashed(shard.shard_id)
        };
        let is_intact = self.read_drives(&[drive], verify).await == Some(true);
        if !is_intact || self.drives[position].sync_all().await.is_err() {
            return false;
        }
        // Checked last. A drop that starts after this needs a confirmation of its own.
        let pending_drops = lock(&self.pending_drops.0);
        !pending_drops.contains(&(*key, index, drive)) && self.shard_at(key, index, drive).is_some()
    }

    /// Drops a local shard if the drive `keeper` confirms its copy. Returns whether it is done.
    pub(super) async fn drop_duplicate(
        self: &Arc<Self>,
        key: &ChunkKey,
        index: u8,
        drive: DriveId,
        keeper: DriveId,
    ) -> Result<bool, RepairError> {
        let copy = (*key, index, drive);
        if !lock(&self.pending_drops.0).insert(copy) {
            return Ok(false);
        }
        let guard = DropGuard { inner: Arc::clone(self), copy };
        let Some((position, shard)) = self.shard_at(key, index, drive) else { return Ok(false) };
        if !self.is_confirmed_by(key, index, keeper).await {
            return Ok(false);
        }
        let holder = &self.drives[position];
        if holder.is_hung() {
            return Ok(!self.layout().is_active(drive));
        }
        match write_tombstone(holder, shard, guard).await {
            Err(error) if !self.layout().is_active(drive) => {
                tracing::debug!(%drive, %error, "a duplicate stays on a drained drive");
                Ok(true)
            }
            result => result,
        }
    }

    async fn is_confirmed_by(self: &Arc<Self>, key: &ChunkKey, index: u8, keeper: DriveId) -> bool {
        match self.layout().node_of(keeper) {
            Some(node) if node == self.settings.node => {
                self.confirm_shard(key, index, keeper).await
            }
            Some(node) => {
                let request = Request::Confirm { key: (*key).into(), index, drive: keeper };
                let reply = self.call(node, Class::ShardBackground, &request, &[]).await;
                matches!(reply, Ok((Reply::Confirm(true), _)))
            }
            None => false,
        }
    }

    /// Returns the position of the shard's drive in `drives`, and its index entry.
    pub(super) fn shard_at(
        &self,
        key: &ChunkKey,
        index: u8,
        drive: DriveId,
    ) -> Option<(usize, LocalShard)> {
        let position = self.drive_index(drive)?;
        let local = self.drives[position].find(key).into_iter();
        Some((position, local.into_iter().find(|local| local.shard_id.index() == index)?))
    }
}

/// Purges a shard durably. Returns false if it has moved since it was confirmed elsewhere.
async fn write_tombstone(
    drive: &Arc<Drive>,
    shard: LocalShard,
    guard: DropGuard,
) -> Result<bool, RepairError> {
    let append = move |drive: &Drive| {
        let is_unmoved = drive.with_index(|index| index.get(shard.shard_id)) == Some(shard.slot);
        let marker = is_unmoved.then(|| drive.append_markers(&[shard.shard_id], Marker::Tombstone));
        // Released only now that the shard has left the index and cannot be confirmed.
        drop(guard);
        marker.transpose()
    };
    let Some(ticket) = drive.write(append).await.map_err(AppendError::Io)?? else {
        return Ok(false);
    };
    drive.commit(ticket).await?;
    Ok(true)
}
