//! Finds the chunks that a new snapshot need not copy.
//!
//! A writer visits chunks in key order, and every index is sorted. It therefore merges them, and
//! holds only the index blocks around its position.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, stream};

use super::format::{Block, DATA, Location, MANIFESTS, Manifest, Name};
use super::listing::{Listing, list_committed, list_names, newest_number};
use super::{READS_MAX, Repository, Suspects};
use crate::error::{Result, isolate};

/// How much of the content that a backup reuses is read back. Corrupt chunks are copied again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verification {
    /// Detects only missing and truncated packs.
    None,
    Full,
}

/// Which stored chunks a writer trusts.
pub(crate) struct ReusePolicy {
    pub(crate) verification: Verification,
    /// Chunks in these packs are always read back.
    pub(crate) suspects: Suspects,
    /// Unless it is 0, uncommitted packs of other epochs are ignored: pruning may be deleting them.
    pub(crate) upload_epoch: u32,
}

/// The chunks of the newest snapshot, and of the interrupted attempts since.
pub(super) struct StoredChunks {
    /// The number of the newest snapshot, or 0.
    pub(super) base: u32,
    policy: ReusePolicy,
    /// Whether the packs of interrupted writers are read before they are reused.
    checks_interrupted: bool,
    packs: Listing,
    /// Mostly unused packs. Their chunks are copied again so that the packs can expire.
    sparse: BTreeSet<Name>,
    /// The blocks that have not been reached, in descending order.
    ahead: Vec<Block>,
    window: BTreeMap<Vec<u8>, Location>,
}

impl StoredChunks {
    pub(super) async fn load(repository: &Repository, policy: ReusePolicy) -> Result<Self> {
        let (target, key) = (&repository.target, repository.newest_key()?.fingerprint);
        let snapshots = list_committed(target).await?;
        let (base, packs) = (newest_number(&snapshots), list_names(target, DATA).await?);
        let mut manifest = Manifest::default();
        if let Some(name) = snapshots.keys().next_back().copied().filter(|name| name.key == key) {
            let manifests = list_names(target, MANIFESTS).await?;
            match isolate(repository.read_manifest(name, &manifests).await)? {
                Ok(read) => manifest = read,
                Err(error) => tracing::warn!(%error, "the backup copies all content again"),
            }
        }
        // The index can be half of a pack of tiny chunks, and is not counted as used.
        manifest.packs.retain(|name, used| packs.get(name).is_some_and(|len| *used < len / 3));
        let (sparse, mut ahead) = (manifest.packs.into_keys().collect(), manifest.chunk_index);
        let mut interrupted = packs.clone();
        interrupted.retain(|name, _| name.number == base && name.key == key);
        interrupted.retain(|name, _| [0, name.upload_epoch()].contains(&policy.upload_epoch));
        let reads =
            stream::iter(interrupted).map(|(name, len)| repository.read_pack_index(name, len));
        let mut reads = reads.buffered(READS_MAX).boxed();
        while let Some(index) = reads.next().await {
            ahead.extend(isolate(index)?.unwrap_or_default());
        }
        ahead.sort_by(|a, b| b.first_key.cmp(&a.first_key));
        let checks_interrupted = target.reads_back();
        Ok(Self { base, policy, checks_interrupted, packs, sparse, ahead, window: BTreeMap::new() })
    }

    /// Returns the newest copy of a chunk. Keys must ascend from call to call.
    pub(super) async fn find(
        &mut self,
        repository: &Repository,
        key: &[u8],
    ) -> Result<Option<Location>> {
        while let Some(block) = self.ahead.pop_if(|block| block.first_key.as_slice() <= key) {
            let rows = isolate(repository.read_block(block.location).await)?;
            let rows = rows.inspect_err(|error| tracing::warn!(%error, "skipped a backup index"));
            for (key, value) in rows.unwrap_or_default() {
                if let Ok(location) = postcard::from_bytes::<Location>(&value) {
                    let known = self.window.entry(key).or_insert(location);
                    *known = location.max(*known);
                }
            }
            self.window = self.window.split_off(key);
        }
        Ok(self.window.remove(key))
    }

    pub(super) fn is_present(&self, location: Location) -> bool {
        self.packs.get(&location.pack).is_some_and(|len| location.end() <= *len)
    }

    pub(super) fn is_sparse(&self, location: Location) -> bool {
        self.sparse.contains(&location.pack)
    }

    pub(super) fn is_due(&self, location: Location) -> bool {
        match self.policy.verification {
            _ if self.policy.suspects.contains(&location.pack.tag()) => true,
            _ if self.checks_interrupted && location.pack.number == self.base => true,
            Verification::None => false,
            Verification::Full => true,
        }
    }
}
