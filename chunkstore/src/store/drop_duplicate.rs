//! Drops local shards of which another drive has a copy, without ever dropping the last copy.
//!
//! The other drive's node must first confirm that its copy is intact, durable and not being
//! dropped. A node registers its intent to drop *before* it asks, and stops confirming that shard.
//! If nodes disagree on placement and rely on each other in a cycle, at least one is refused.
//!
//! A drain does not depend on writing to the drained drive. If that is full, read-only or broken,
//! the confirmed duplicates stay on it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use chunkstore_core::shard::ChunkKey;
use futures_util::future::join_all;
use node_base::{DriveId, NodeId};
use node_world::Class;

use super::read::read_checked;
use super::rebuild::RepairError;
use super::{Inner, lock};
use crate::drive::index::Marker;
use crate::drive::{Drive, LocalShard};
use crate::peer::{KEYS_MAX, Reply, Request};

/// A chunk, a shard index and a drive.
type ShardCopy = (ChunkKey, u8, DriveId);

/// A shard on the local `drive`, of which `keeper` should have a copy.
#[derive(Clone, Copy)]
pub(super) struct Duplicate {
    pub(super) key: ChunkKey,
    pub(super) index: u8,
    pub(super) drive: DriveId,
    pub(super) keeper: DriveId,
}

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

/// A shard that is about to be dropped.
struct Doomed {
    /// Its position among the duplicates.
    at: usize,
    /// The position of its drive in `drives`.
    holder: usize,
    shard: LocalShard,
    guard: DropGuard,
}

impl Inner {
    /// Returns for each shard whether it is here, intact, durable and not about to be dropped.
    pub(crate) async fn confirm_shards(self: &Arc<Self>, copies: &[ShardCopy]) -> Vec<bool> {
        let mut by_drive: BTreeMap<usize, Vec<(usize, LocalShard)>> = BTreeMap::new();
        for (at, (key, index, drive)) in copies.iter().enumerate() {
            if let Some((position, shard)) = self.shard_at(key, *index, *drive) {
                by_drive.entry(position).or_default().push((at, shard));
            }
        }
        let checks = by_drive.into_iter().map(|(on, shards)| self.find_durable(on, shards));
        let durable = join_all(checks).await;
        // Checked last. A drop that starts after this needs a confirmation of its own.
        let pending_drops = lock(&self.pending_drops.0);
        let mut confirmed = vec![false; copies.len()];
        for at in durable.into_iter().flatten() {
            let copy @ (key, index, drive) = copies[at];
            confirmed[at] =
                !pending_drops.contains(&copy) && self.shard_at(&key, index, drive).is_some();
        }
        confirmed
    }

    /// Returns the numbers of the shards that are intact and durable on the drive at `position`.
    async fn find_durable(
        self: &Arc<Self>,
        position: usize,
        shards: Vec<(usize, LocalShard)>,
    ) -> Vec<usize> {
        let drive = &self.drives[position];
        if drive.is_hung() {
            return Vec::new();
        }
        let (inner, holder) = (Arc::clone(self), Arc::clone(drive));
        let verify = move || {
            let is_intact = |(_, shard): &(usize, LocalShard)| {
                if read_checked(&holder, shard).is_err() {
                    inner.note_read_failure(&holder, shard);
                    return false;
                }
                !holder.is_trashed(shard.shard_id)
            };
            shards.into_iter().filter(is_intact).map(|(at, _)| at).collect()
        };
        let intact: Vec<usize> = self.read_drives(&[drive.id], verify).await.unwrap_or_default();
        if intact.is_empty() || drive.sync_all().await.is_err() { Vec::new() } else { intact }
    }

    /// Drops each shard whose keeper confirms its copy, and returns a result for each.
    pub(super) async fn drop_duplicates(
        self: &Arc<Self>,
        duplicates: &[Duplicate],
    ) -> Vec<Result<(), RepairError>> {
        let (layout, mut by_keeper) = (self.layout(), BTreeMap::<NodeId, Vec<Doomed>>::new());
        for (at, Duplicate { key, index, drive, keeper }) in duplicates.iter().enumerate() {
            let copy = (*key, *index, *drive);
            if !lock(&self.pending_drops.0).insert(copy) {
                continue;
            }
            let guard = DropGuard { inner: Arc::clone(self), copy };
            if let Some((holder, shard)) = self.shard_at(key, *index, *drive)
                && let Some(node) = layout.node_of(*keeper)
            {
                by_keeper.entry(node).or_default().push(Doomed { at, holder, shard, guard });
            }
        }
        let calls = by_keeper.into_iter().map(|(node, doomed)| async move {
            let kept = |Duplicate { key, index, keeper, .. }| (key, index, keeper);
            let copies: Vec<ShardCopy> = doomed.iter().map(|it| kept(duplicates[it.at])).collect();
            doomed.into_iter().zip(self.request_confirmations(node, &copies).await)
        });
        let mut by_holder: BTreeMap<usize, Vec<Doomed>> = BTreeMap::new();
        for (doomed, is_confirmed) in join_all(calls).await.into_iter().flatten() {
            if is_confirmed {
                by_holder.entry(doomed.holder).or_default().push(doomed);
            }
        }
        let drops = by_holder.into_iter().map(|(on, doomed)| self.drop_confirmed(on, doomed));
        let mut results = vec![Err(RepairError::Unconfirmed); duplicates.len()];
        for (positions, result) in join_all(drops).await {
            positions.into_iter().for_each(|at| results[at] = result);
        }
        results
    }

    /// Returns the duplicates to which the result applies. The others have moved meanwhile.
    async fn drop_confirmed(
        &self,
        holder: usize,
        doomed: Vec<Doomed>,
    ) -> (Vec<usize>, Result<(), RepairError>) {
        let (drive, all) = (&self.drives[holder], doomed.iter().map(|it| it.at).collect());
        let dropped = match drive.is_hung() {
            true => Err(RepairError::Unconfirmed),
            false => write_tombstones(drive, doomed).await,
        };
        match dropped {
            Ok(dropped) => (dropped, Ok(())),
            Err(error) if !self.layout().is_active(drive.id) => {
                tracing::debug!(drive = %drive.id, %error, "duplicates stay on a drained drive");
                (all, Ok(()))
            }
            Err(error) => (all, Err(error)),
        }
    }

    /// Returns what the node says about each copy. The list ends at the first call that fails.
    async fn request_confirmations(
        self: &Arc<Self>,
        node: NodeId,
        copies: &[ShardCopy],
    ) -> Vec<bool> {
        if node == self.settings.node {
            return self.confirm_shards(copies).await;
        }
        let mut confirmed = Vec::with_capacity(copies.len());
        for part in copies.chunks(KEYS_MAX) {
            let shards = part.iter().map(|(key, at, on)| ((*key).into(), *at, *on)).collect();
            let request = Request::ConfirmMany { shards };
            match self.call(node, Class::ShardBackground, &request, &[]).await {
                Ok((Reply::ConfirmMany(each), _)) => confirmed.extend(each),
                _ => break,
            }
        }
        confirmed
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

/// Purges shards durably, and returns their positions. Leaves out those that have moved since they
/// were confirmed elsewhere.
async fn write_tombstones(
    drive: &Arc<Drive>,
    mut doomed: Vec<Doomed>,
) -> Result<Vec<usize>, RepairError> {
    let append = move |drive: &Drive| {
        let slot_of = |shard: &LocalShard| drive.with_index(|index| index.get(shard.shard_id));
        doomed.retain(|it| slot_of(&it.shard) == Some(it.shard.slot));
        let shard_ids: Vec<_> = doomed.iter().map(|it| it.shard.shard_id).collect();
        let ticket =
            (!doomed.is_empty()).then(|| drive.append_markers(&shard_ids, Marker::Tombstone));
        // Released only now that the shards have left the index and cannot be confirmed.
        let (positions, guards): (Vec<_>, Vec<_>) =
            doomed.into_iter().map(|it| (it.at, it.guard)).unzip();
        drop(guards);
        ticket.transpose().map(|ticket| (positions, ticket))
    };
    let Ok(Ok((positions, ticket))) = drive.write(append).await else {
        return Err(RepairError::Append);
    };
    if let Some(ticket) = ticket {
        drive.commit(ticket).await.map_err(|_| RepairError::Sync)?;
    }
    Ok(positions)
}
