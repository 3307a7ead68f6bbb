//! Looking after what others wrote here a while ago.
//!
//! Who writes a chunk answers for it before its last shards are written, and may find no place for
//! some, or go down then. It need not have a shard itself, and its own surveys do not see the chunk
//! where it has none; so the nodes that have some look after it once the writer must have ended.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use chunkstore_core::shard::ChunkKey;
use chunkstore_core::stripe::Shape;
use node_base::Duration;
use node_world::Instant;

use super::{Inner, held};
use crate::peer::{Kept, Shard};

/// Longer than a writer tries, unless it is overloaded.
const LOOKED_AFTER: Duration = Duration::from_secs(30);
/// Chunks kept in mind; where there are more, a survey looks at all.
const FRESH_MAX: usize = 100_000;

/// Chunks that others wrote shards of here lately, and when.
#[derive(Default)]
pub(super) struct Fresh(Mutex<BTreeMap<ChunkKey, (Shape, Instant)>>);

/// Chunks of which this node writes shards just now, its own or others', and how often.
#[derive(Default)]
pub(super) struct UnderWay(Mutex<BTreeMap<ChunkKey, usize>>);

/// Chunks are being written for as long as this is held.
pub(crate) struct Writing {
    inner: Arc<Inner>,
    keys: Vec<ChunkKey>,
}

impl Drop for Writing {
    fn drop(&mut self) {
        let mut under_way = held(&self.inner.under_way.0);
        for key in &self.keys {
            match under_way.get_mut(key) {
                Some(count) if *count > 1 => *count -= 1,
                _ => drop(under_way.remove(key)),
            }
        }
    }
}

impl Inner {
    /// Keeps in mind that these chunks are being written.
    pub(crate) fn begin_writing(self: &Arc<Self>, keys: Vec<ChunkKey>) -> Writing {
        let mut under_way = held(&self.under_way.0);
        for key in &keys {
            *under_way.entry(*key).or_default() += 1;
        }
        drop(under_way);
        Writing { inner: Arc::clone(self), keys }
    }

    /// Whether shards of a chunk may yet come: too few of them are no loss then.
    pub(crate) fn may_be_unfinished(&self, key: &ChunkKey) -> bool {
        self.is_under_way(key) || held(&self.fresh.0).contains_key(key)
    }

    /// Whether peers have written shards here whose chunks have not been checked yet.
    pub(super) fn has_fresh(&self) -> bool {
        !held(&self.fresh.0).is_empty()
    }

    pub(super) fn keys_under_way(&self) -> Vec<ChunkKey> {
        held(&self.under_way.0).keys().copied().collect()
    }

    /// Whether this node writes shards of a chunk just now.
    pub(super) fn is_under_way(&self, key: &ChunkKey) -> bool {
        held(&self.under_way.0).contains_key(key)
    }

    /// Keeps in mind that shards of these chunks came, as far as they were kept.
    pub(crate) fn note_fresh(&self, shards: &[(ChunkKey, Shape)], kept: &[Kept]) {
        let now = self.world.now();
        let mut fresh = held(&self.fresh.0);
        for ((key, shape), _) in shards.iter().zip(kept).filter(|(_, kept)| **kept == Kept::Durable)
        {
            if fresh.len() >= FRESH_MAX && !fresh.contains_key(key) {
                self.want_survey();
                return;
            }
            fresh.insert(*key, (*shape, now));
        }
    }

    /// Takes the chunks whose time to be looked after has come.
    pub(super) fn take_fresh(&self) -> Vec<(ChunkKey, Shape)> {
        let now = self.world.now();
        let mut due = Vec::new();
        held(&self.fresh.0).retain(|key, (shape, came)| {
            let waits = now.since(*came) < LOOKED_AFTER;
            if !waits {
                due.push((*key, *shape));
            }
            waits
        });
        due
    }
}

/// What of shards is kept in mind.
pub(crate) fn chunks(shards: &[Shard]) -> Vec<(ChunkKey, Shape)> {
    shards.iter().map(|(header, _)| (header.key, header.shape)).collect()
}
