//! What a node knows about one tenant: its catalog, what the index holds, and the work between.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};

use api_ops::meta::query::catalog::{Catalog, MediaTypeOf};
use api_ops::meta::query::vectorization::Plan;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::{Reader, TableError};
use api_search::{Embedder, Stats};
use api_search_extract::VERSION;
use api_search_index::{Key, Stamp, VectorIndex};
use node_base::{ProviderId, TenantId, VersionId};
use roaring::RoaringBitmap;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, RwLock};

use crate::content::{Outcome, stamp};

/// Stored in the keyword index with an item's name.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct NameRecord {
    pub(crate) tenant: TenantId,
    pub(crate) item: ItemId,
    /// See [`item_stamp`].
    pub(crate) stamp: u64,
    /// The stamp of the content whose text belongs in the index; 0 if there is none.
    pub(crate) content: u64,
}

/// Stored in the keyword index with a file's text.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct TextRecord {
    /// The stamp of the content that the text is from.
    pub(crate) content: u64,
    /// The digest of the extracted document; `None` if its text is empty.
    pub(crate) digest: Outcome<Option<Stamp>>,
}

/// The records of one key in the keyword index, including uncommitted ones.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Indexed {
    pub(crate) stamp: u64,
    pub(crate) wanted_content: u64,
    pub(crate) content: u64,
    pub(crate) digest: Option<Stamp>,
}

/// Changes with an item's name and version.
pub(crate) fn item_stamp(name_digest: u64, version: Option<VersionId>) -> u64 {
    stamp(&(name_digest, version, VERSION))
}

/// The vectors of one model.
#[derive(Clone)]
pub(crate) struct Collection {
    pub(crate) provider: ProviderId,
    pub(crate) embedder: Embedder,
    pub(crate) index: Arc<dyn VectorIndex>,
    /// The keys whose vectors match their text in the keyword index.
    pub(crate) ready: RoaringBitmap,
}

#[derive(Default)]
pub(crate) struct VectorState {
    /// The plan that `pending` refers to.
    pub(crate) plan: Option<Plan>,
    /// By model. Those that the plan no longer uses stay until nothing is pending.
    pub(crate) collections: BTreeMap<String, Collection>,
    pub(crate) pending: RoaringBitmap,
    /// The pending keys that no step has in hand.
    pub(crate) queue: RoaringBitmap,
    pub(crate) failures: BTreeMap<Key, String>,
    pub(crate) provider_errors: BTreeMap<ProviderId, String>,
    /// Why embedding is stalled, other than by a provider.
    pub(crate) error: Option<String>,
}

impl VectorState {
    pub(crate) fn enqueue(&mut self, keys: &RoaringBitmap) {
        if self.plan.is_some() {
            self.pending |= keys;
            self.queue |= keys;
        }
    }
}

pub(crate) struct TenantState {
    pub(crate) catalog: Catalog,
    /// The keys that the index had at startup. `None` once the catalog is loaded.
    stored_keys: Option<BTreeMap<ItemId, Key>>,
    pub(crate) indexed: BTreeMap<Key, Indexed>,
    pub(crate) failures: BTreeMap<Key, String>,
    /// The keys whose committed records differ from the catalog.
    pub(crate) pending: RoaringBitmap,
    /// Pending keys from recent changes. They go before the backlog.
    pub(crate) queue: RoaringBitmap,
    /// Pending keys found at startup.
    pub(crate) backlog: RoaringBitmap,
    /// Keys that were processed since the last commit.
    pub(crate) written: RoaringBitmap,
    pub(crate) vectors: VectorState,
}

pub(crate) struct Tenant {
    pub(crate) id: TenantId,
    pub(crate) state: RwLock<TenantState>,
    /// Wakes the task that embeds the tenant's files.
    pub(crate) vector_work: Notify,
    pub(crate) has_vector_task: AtomicBool,
    /// The last counts, for a scrape that finds the state locked.
    pub(crate) stats: Mutex<Stats>,
}

impl Tenant {
    pub(crate) fn new(id: TenantId, media_type_of: MediaTypeOf) -> Self {
        let state = TenantState {
            catalog: Catalog::new(id, media_type_of),
            stored_keys: Some(BTreeMap::new()),
            indexed: BTreeMap::new(),
            failures: BTreeMap::new(),
            pending: RoaringBitmap::new(),
            queue: RoaringBitmap::new(),
            backlog: RoaringBitmap::new(),
            written: RoaringBitmap::new(),
            vectors: VectorState::default(),
        };
        Self {
            id,
            state: RwLock::new(state),
            vector_work: Notify::new(),
            has_vector_task: AtomicBool::new(false),
            stats: Mutex::default(),
        }
    }
}

impl TenantState {
    /// Takes over an entry of the index at startup.
    pub(crate) fn restore(&mut self, key: Key, name: NameRecord, text: Option<TextRecord>) {
        self.stored_keys.get_or_insert_default().insert(name.item, key);
        self.record_name(key, name);
        if text.is_some() {
            self.record_text(key, text);
        }
    }

    pub(crate) fn record_name(&mut self, key: Key, record: NameRecord) {
        let indexed = self.indexed.entry(key).or_default();
        (indexed.stamp, indexed.wanted_content) = (record.stamp, record.content);
    }

    pub(crate) fn record_text(&mut self, key: Key, record: Option<TextRecord>) {
        let TextRecord { content, digest } =
            record.unwrap_or(TextRecord { content: 0, digest: Ok(None) });
        self.failures.remove(&key);
        let digest = digest.unwrap_or_else(|reason| {
            self.failures.insert(key, reason);
            None
        });
        let indexed = self.indexed.entry(key).or_default();
        if indexed.digest != digest {
            for collection in self.vectors.collections.values_mut() {
                collection.ready.remove(key);
            }
        }
        (indexed.content, indexed.digest) = (content, digest);
    }

    pub(crate) fn record_removal(&mut self, key: Key) {
        self.record_text(key, None);
        self.indexed.remove(&key);
    }

    /// Returns whether the index holds what the catalog says of a key.
    fn is_current(&self, key: Key) -> bool {
        let entry = self.catalog.get(key).filter(|entry| matches!(entry.target, Target::Item(_)));
        match (entry, self.indexed.get(&key)) {
            (None, None) => true,
            (Some(entry), Some(indexed)) => {
                let version = entry.file.as_ref().map(|file| file.version);
                indexed.stamp == item_stamp(entry.name_digest, version)
                    && indexed.content == indexed.wanted_content
            }
            _ => false,
        }
    }

    /// Brings the catalog up to this snapshot and queues what changed. Returns how many items did.
    pub(crate) fn catch_up(
        &mut self,
        tables: &dyn Reader,
        new_key: &dyn Fn() -> Key,
    ) -> Result<u64, TableError> {
        let stored_keys = &mut self.stored_keys;
        self.catalog.catch_up(tables, &mut |target| match (target, stored_keys.as_mut()) {
            (Target::Item(id), Some(stored)) => stored.remove(&id).unwrap_or_else(new_key),
            _ => new_key(),
        })?;
        let changes = self.catalog.take_changes();
        if self.stored_keys.take().is_some() {
            let keys = self.indexed.keys().copied().chain(&changes.items);
            self.backlog = keys.filter(|key| !self.is_current(*key)).collect();
            self.pending |= &self.backlog;
            return Ok(self.backlog.len());
        }
        self.pending |= &changes.items;
        self.queue |= &changes.items;
        // A policy may select by share or path.
        if self.vectors.plan.as_ref().is_some_and(|plan| !plan.policies.is_empty()) {
            for key in &changes.moved {
                let mut keys = self.catalog.descendants(key);
                keys.insert(key);
                self.vectors.enqueue(&keys);
            }
        }
        Ok(changes.items.len() + changes.moved.len())
    }

    /// Settles the keys that a commit has made searchable. Those that changed again are queued.
    pub(crate) fn settle(&mut self) {
        let written = std::mem::take(&mut self.written);
        let current: RoaringBitmap = written.iter().filter(|key| self.is_current(*key)).collect();
        let outdated = written - &current;
        self.pending -= &current;
        self.pending |= &outdated;
        self.queue |= outdated;
        self.vectors.enqueue(&current);
    }

    /// Returns the keys of the files that failed.
    pub(crate) fn failed(&self) -> RoaringBitmap {
        let keys = self.failures.keys().chain(self.vectors.failures.keys());
        keys.copied().collect::<RoaringBitmap>() & self.catalog.items()
    }

    pub(crate) fn stats(&self) -> Stats {
        let vectors = &self.vectors;
        let is_stalled = vectors.error.is_some() || !vectors.provider_errors.is_empty();
        Stats {
            documents: self.indexed.len() as u64,
            keyword_pending: self.pending.len(),
            vector_pending: match vectors.plan {
                Some(_) => vectors.pending.union_len(&self.pending),
                None => 0,
            },
            failed: self.failed().len(),
            vectors: vectors.collections.values().map(|it| it.index.count() as u64).sum(),
            stalled_tenants: u64::from(is_stalled),
            ..Stats::default()
        }
    }
}
