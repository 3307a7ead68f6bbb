//! Coding a chunk anew: it is read, whatever its profile, and written again by the newest map's,
//! under another generation. Which of the two is to stand is for the caller to have agreed on.

use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::gather::Whole;
use chunkstore_core::redundancy::count_shards;
use chunkstore_core::shard::ChunkKey;
use node_base::{Generation, NodeId, Profile, Sha256, TenantId};
use node_world::Class;

use super::error::{GetError, PutError};
use super::look::Looked;
use super::read::whole_of;
use super::write::{NewChunk, StoredChunk};
use super::{Inner, Store, held, stats};

/// Why a chunk was not coded anew.
#[derive(Debug, thiserror::Error)]
pub enum RecodeError {
    #[error("cannot read the chunk")]
    Get(#[from] GetError),
    #[error("cannot write the chunk")]
    Put(#[from] PutError),
}

/// What the caller's re-encoding is doing. Moving a shard that it replaces would be wasted work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reencoding {
    Running,
    /// It has finished or is stuck for this profile, and starts again if the profile changes.
    Idle(Profile),
}

impl Inner {
    fn is_reencoding(&self) -> bool {
        let state = *held(&self.reencoding);
        state.is_some_and(|it| it != Reencoding::Idle(self.layout().current().profile()))
    }

    /// Whether a chunk is intact and about to be re-encoded, so that repair leaves it alone.
    pub(super) fn awaits_reencoding(&self, looked: &Looked) -> bool {
        let layout = self.layout();
        self.is_reencoding()
            && looked.shape.profile != layout.current().profile()
            && count_shards(&looked.intact()) == looked.shape.shards()
    }
}

impl Store {
    /// Until this is called, repair does not wait for re-encoding.
    pub fn set_reencoding(&self, state: Reencoding) {
        let was_reencoding = self.0.is_reencoding();
        *held(&self.0.reencoding) = Some(state);
        if was_reencoding && !self.0.is_reencoding() {
            self.0.doubts.raise_urgent();
        }
    }

    /// Returns the profile of new chunks. It follows the metadata with a short delay.
    pub fn profile(&self) -> Profile {
        self.0.layout().current().profile()
    }

    /// The node whose drive is the first home of a chunk by the newest map: of all nodes it is the
    /// one to do what has to be done once.
    pub fn first_home(&self, tenant: TenantId, hash: Sha256) -> Option<NodeId> {
        let layout = self.0.layout();
        let key = ChunkKey { tenant, hash, generation: Generation(0) };
        let first = layout.ranked(&key, 1).first().copied();
        first.and_then(|drive| layout.node_of(drive))
    }

    /// A chunk's plain bytes, checked against its SHA-256, read behind whatever people wait for.
    /// Damage that is found on the way is mended in the background.
    ///
    /// # Errors
    /// When the chunk is not here, or too little of it, or its key is unavailable.
    pub async fn get_behind(&self, key: &ChunkKey) -> Result<Bytes, GetError> {
        let whole = self.collect_behind(key).await;
        self.0.evidence.note_read(*key, &whole);
        Ok(Box::pin(self.0.content_of(whole?)).await?.plain)
    }

    /// Checks that a chunk can be reconstructed. Needs no key.
    ///
    /// # Errors
    /// If too few intact shards were found.
    pub async fn probe(&self, key: &ChunkKey) -> Result<(), GetError> {
        self.collect_behind(key).await.map(drop)
    }

    async fn collect_behind(&self, key: &ChunkKey) -> Result<Whole, GetError> {
        let collected = self.0.collect(*key, Class::ShardBackground).await;
        if collected.is_damaged {
            self.0.mend_soon(*key);
        }
        whole_of(collected)
    }

    /// Reads a chunk of about `size` bytes and stores it again under `generation`, by the newest
    /// map's profile and within the budget of repair. When the answer is there it is durable.
    ///
    /// # Errors
    /// When it cannot be read, or not enough drives take it.
    pub async fn recode(
        &self,
        key: &ChunkKey,
        size: u32,
        generation: Generation,
    ) -> Result<StoredChunk, RecodeError> {
        let in_hand = (size as usize).saturating_mul(2);
        let _in_hand = self.0.repairing.take(&self.0.world, in_hand).await;
        let payload = self.get_behind(key).await?.into();
        let chunk = NewChunk { tenant: key.tenant, generation, payload, expected: Some(key.hash) };
        let put = Arc::clone(&self.0).put_batch(vec![chunk], Class::ShardBackground, None, None);
        let stored = put.await.pop().unwrap_or(Err(PutError::NotDurable { durable: 0 }));
        if stored.is_err() {
            // Retries would fill the drives. What this misses is collected when the lease ends.
            let _ = Box::pin(self.withdraw(vec![ChunkKey { generation, ..*key }])).await;
        }
        let stored = stored?;
        stats::add(&self.0.counts.recoded_chunks, 1);
        Ok(stored)
    }
}
