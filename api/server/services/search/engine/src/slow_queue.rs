//! The files that wait for a slow lane.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Mutex;

use api_search_index::Key;
use node_base::TenantId;
use node_world::{Instant, World};
use roaring::RoaringBitmap;
use tokio::sync::Notify;

use crate::resources::lock;

/// The files whose order is remembered.
const RECENT_MAX: usize = 4_096;

/// The newest file is taken first.
#[derive(Default)]
struct ReadyFiles {
    recent: VecDeque<(TenantId, Key)>,
    /// Without empty sets.
    older: BTreeMap<TenantId, RoaringBitmap>,
}

impl ReadyFiles {
    fn push(&mut self, file: (TenantId, Key)) {
        if self.recent.len() == RECENT_MAX
            && let Some((tenant, key)) = self.recent.pop_front()
        {
            self.older.entry(tenant).or_default().insert(key);
        }
        self.recent.push_back(file);
    }

    fn pop(&mut self) -> Option<(TenantId, Key)> {
        self.recent.pop_back().or_else(|| {
            let (&tenant, keys) = self.older.iter_mut().max_by_key(|(_, keys)| keys.max())?;
            let key = keys.max()?;
            if keys.remove(key) && keys.is_empty() {
                self.older.remove(&tenant);
            }
            Some((tenant, key))
        })
    }

    fn keys(&self, tenant: TenantId) -> RoaringBitmap {
        let mut keys = self.older.get(&tenant).cloned().unwrap_or_default();
        keys.extend(self.recent.iter().filter(|file| file.0 == tenant).map(|file| file.1));
        keys
    }

    fn remove(&mut self, (tenant, key): (TenantId, Key)) {
        self.recent.retain(|file| *file != (tenant, key));
        if let Some(keys) = self.older.get_mut(&tenant)
            && keys.remove(key)
            && keys.is_empty()
        {
            self.older.remove(&tenant);
        }
    }
}

#[derive(Default)]
pub(crate) struct SlowQueue {
    ready: Mutex<ReadyFiles>,
    later: Mutex<BTreeMap<(Instant, Key), TenantId>>,
    pushed: Notify,
}

impl SlowQueue {
    pub(crate) fn push(&self, tenant: TenantId, key: Key) {
        lock(&self.ready).push((tenant, key));
        self.pushed.notify_one();
    }

    /// Has a file tried again at a later time.
    pub(crate) fn retry(&self, tenant: TenantId, key: Key, at: Instant) {
        lock(&self.later).insert((at, key), tenant);
        self.pushed.notify_one();
    }

    pub(crate) fn has_work(&self) -> bool {
        let ready = lock(&self.ready);
        !ready.recent.is_empty() || !ready.older.is_empty()
    }

    /// Takes the file that `choose` selects among a tenant's files that may be extracted now.
    pub(crate) fn take(
        &self,
        tenant: TenantId,
        now: Instant,
        choose: impl FnOnce(&RoaringBitmap) -> Option<Key>,
    ) -> Option<Key> {
        let (mut ready, mut later) = (lock(&self.ready), lock(&self.later));
        let mut keys = ready.keys(tenant);
        let due = later.range(..=(now, Key::MAX)).filter(|(_, owner)| **owner == tenant);
        keys.extend(due.map(|((_, key), _)| *key));
        let key = choose(&keys)?;
        ready.remove((tenant, key));
        later.retain(|(_, waiting), _| *waiting != key);
        Some(key)
    }

    /// Returns when the next file is to be tried again, after `now`.
    pub(crate) fn next_retry(&self, now: Instant) -> Option<Instant> {
        lock(&self.later).range((now, Key::MAX)..).next().map(|((at, _), _)| *at)
    }

    pub(crate) async fn pop(&self, world: &World) -> (TenantId, Key) {
        loop {
            let due = lock(&self.later).keys().next().map(|(at, _)| *at);
            if due.is_some_and(|at| at <= world.now())
                && let Some(((_, key), tenant)) = lock(&self.later).pop_first()
            {
                return (tenant, key);
            }
            if let Some(next) = lock(&self.ready).pop() {
                return next;
            }
            match due {
                Some(at) => drop(world.within(at.since(world.now()), self.pushed.notified()).await),
                None => self.pushed.notified().await,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{RECENT_MAX, ReadyFiles, TenantId};

    #[test]
    fn a_long_queue_is_compressed_and_loses_no_file() {
        let files = (0..5_000_u32).map(|key| (TenantId::from(u128::from(key % 3)), key));
        let mut ready = ReadyFiles::default();
        files.clone().for_each(|file| ready.push(file));
        assert_eq!(ready.recent.len(), RECENT_MAX);
        assert!(std::iter::from_fn(|| ready.pop()).eq(files.rev()));
        assert!(ready.older.is_empty());
    }
}
