//! Physically removes deleted shards, after a tenant is deleted or data is converted to encryption.
//!
//! Deleted shards normally stay in their pack (an append-only shard file) until compaction is
//! worthwhile. A wipe compacts every pack that holds a selected one, however little that frees.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use chunkstore_core::shard::ChunkKey;
use node_base::TenantId;

use super::compact::CompactError;
use super::record::{ALIGN, Record, RecordScanner};
use super::{AppendError, Drive, SyncFailed, lock};

/// The shards that must not remain on the drives.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Selection {
    Plaintext,
    /// Plaintext, and everything with a lower writer id. Raft assigns these in rising order.
    WrittenBefore(u64),
    Tenant(TenantId),
}

impl Selection {
    pub fn contains(self, key: &ChunkKey, is_encrypted: bool) -> bool {
        match self {
            Self::Plaintext => !is_encrypted,
            Self::WrittenBefore(writer) => !is_encrypted || key.generation.writer() < writer,
            Self::Tenant(tenant) => key.tenant == tenant,
        }
    }
}

/// A drive may still hold selected shards. Trying again is harmless.
#[derive(Debug, thiserror::Error)]
#[error("cannot remove deleted data from the drive at {}", folder.display())]
pub struct WipeError {
    folder: PathBuf,
    source: CompactError,
}

/// A pack's number and, for the open pack, the length up to which no write is in progress.
type Extent = (u32, Option<u64>);

/// What a pack holds of a selection.
#[derive(Default)]
struct PackScan {
    live: u64,
    dead: u64,
    /// The pack has garbage that may stem from selected shards.
    has_traces: bool,
    /// The owners of all shard records, whether selected or not.
    tenants: BTreeSet<TenantId>,
}

impl Drive {
    /// Rewrites the packs with dead selected records. Returns the number of live ones.
    pub(crate) async fn wipe(self: &Arc<Self>, selection: Selection) -> Result<u64, WipeError> {
        // Compaction could move a selected shard into a pack that is not scanned.
        let _guard = self.rewriting.lock().await;
        let (mut live, mut failure) = (0, None);
        // Oldest first: a tombstone is dropped only after the record that it covers.
        for extent in self.extents().await? {
            match self.wipe_pack(extent, selection).await {
                Ok(count) => live += count,
                Err(error) => failure = Some(self.wipe_error(error)),
            }
        }
        failure.map_or(Ok(live), Err)
    }

    /// Returns the number of selected shard records and the tenants of all records, live or dead.
    pub(crate) async fn scan_records(
        self: &Arc<Self>,
        selection: Selection,
    ) -> Result<(u64, BTreeSet<TenantId>), WipeError> {
        let _guard = self.rewriting.lock().await;
        let (mut count, mut tenants) = (0, BTreeSet::new());
        for extent in self.extents().await? {
            let drive = Arc::clone(self);
            let scan = self.world.blocking(move || drive.scan_pack(extent, selection)).await;
            let scan = scan.map_err(|error| self.wipe_error(error))?;
            count += scan.live + scan.dead;
            tenants.extend(scan.tenants);
        }
        Ok((count, tenants))
    }

    fn wipe_error(&self, source: impl Into<CompactError>) -> WipeError {
        WipeError { folder: self.folder.clone(), source: source.into() }
    }

    async fn extents(self: &Arc<Self>) -> Result<Vec<Extent>, WipeError> {
        let drive = Arc::clone(self);
        let list = move || {
            let appender = lock(&drive.appender);
            let open = (appender.pack, Some(appender.file.len()?));
            let closed = lock(&drive.index).closed_packs(appender.pack);
            io::Result::Ok(closed.iter().map(|pack| (pack.number, None)).chain([open]).collect())
        };
        self.world.blocking(list).await.map_err(|error| self.wipe_error(error))
    }

    async fn wipe_pack(
        self: &Arc<Self>,
        extent @ (pack, _): Extent,
        selection: Selection,
    ) -> Result<u64, CompactError> {
        // Its records may be live although the index does not know them.
        if lock(&self.compaction).unreadable.contains(&pack) {
            return Err(CompactError::Unreadable(pack));
        }
        let drive = Arc::clone(self);
        let scan = self.world.blocking(move || drive.scan_pack(extent, selection)).await?;
        if scan.dead == 0 && !scan.has_traces {
            return Ok(scan.live);
        }
        if self.has_failed_sync() {
            return Err(SyncFailed.into());
        }
        let drive = Arc::clone(self);
        let is_closed = self.world.blocking(move || drive.close_pack(pack)).await?;
        if is_closed && !self.rewrite_pack(pack).await? {
            return Err(CompactError::Unreadable(pack));
        }
        Ok(scan.live)
    }

    /// Returns whether the pack is closed now: an empty one stays open. Blocks.
    fn close_pack(&self, pack: u32) -> Result<bool, AppendError> {
        let mut appender = lock(&self.appender);
        if appender.pack == pack {
            self.roll(&mut appender)?;
        }
        Ok(appender.pack != pack)
    }

    /// Reads a pack's record headers. Blocks.
    fn scan_pack(&self, (pack, len): Extent, selection: Selection) -> io::Result<PackScan> {
        let file = match self.pack_file(pack) {
            // An interrupted removal may have left the pack's hint file, which lists its records.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Ok(PackScan { has_traces: true, ..PackScan::default() });
            }
            file => file?,
        };
        let len = len.map_or_else(|| file.len(), Ok)?;
        let mut scanner = RecordScanner::new(&*file, &self.codec, pack, 0, len);
        let (mut scan, mut record_bytes) = (PackScan::default(), 0);
        while let Some((at, record)) = scanner.next()? {
            let entry = record.entry(&self.codec, at);
            record_bytes += entry.len();
            if let Record::Shard(header) = &record {
                scan.tenants.insert(header.key.tenant);
            }
            match record {
                Record::Shard(header) if selection.contains(&header.key, header.is_encrypted) => {
                    let slot = lock(&self.index).get(entry.shard_id);
                    let is_live = slot.is_some_and(|slot| (slot.pack, slot.at()) == (pack, at));
                    scan.live += u64::from(is_live);
                    scan.dead += u64::from(!is_live);
                }
                // The tombstone of a plaintext shard would confirm a guess of its hash.
                Record::Marker(shard_id, marker) if !matches!(selection, Selection::Tenant(_)) => {
                    scan.has_traces |= !lock(&self.index).is_marker_needed(shard_id, marker, pack);
                }
                Record::Shard(_) | Record::Marker(..) => {}
            }
        }
        // A torn write leaves content without a header.
        scan.has_traces |= record_bytes < len.next_multiple_of(ALIGN);
        Ok(scan)
    }
}
