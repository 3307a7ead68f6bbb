//! An open index with the state of all tenants. It lives until the index fails.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use api_ops::meta::query::catalog::{Page, PageCache, PageFile};
use api_ops::meta::table::cluster::Clusters;
use api_ops::meta::{Reader, TableError, table};
use api_search::SearchError;
use api_search_index::{
    IndexError, Key, KeywordIndex, LocalVectorStore, TemporaryPages, VectorStore, WeaviateSettings,
    WeaviateStore,
};
use node_base::{KeyFingerprint, TenantId};
use roaring::RoaringBitmap;
use tokio::sync::{Notify, watch};

use crate::pacing::{Activity, Demand};
use crate::query_slots::QuerySlots;
use crate::resources::{Shared, lock};
use crate::slow_queue::SlowQueue;
use crate::storage::Storage;
use crate::tenant::{Tenant, TenantState};
use crate::waiters::Waiters;
use crate::worker::Worker;

/// The cache of all catalogs, in pages of 4 KiB.
const CACHE_PAGES: usize = 2_048;

/// Gives out keys. A key is reused only after a restart, when the index is known not to have it.
struct Keys {
    free: RoaringBitmap,
    next: Key,
}

#[derive(Debug)]
struct CatalogFile(TemporaryPages);

impl PageFile for CatalogFile {
    fn read(&mut self, number: u32, page: &mut Page) -> io::Result<()> {
        self.0.read(number, page)
    }

    fn write(&mut self, number: u32, page: &Page) -> io::Result<()> {
        self.0.write(number, page)
    }
}

pub(crate) struct Engine {
    pub(crate) shared: Arc<Shared>,
    /// The root key from which the index's key is derived.
    pub(crate) root: Option<KeyFingerprint>,
    pub(crate) keywords: KeywordIndex,
    pub(crate) vector_store: Box<dyn VectorStore>,
    /// Runs every write to the keyword index, so that writes and commits are ordered.
    pub(crate) writer: Arc<Worker>,
    tenants: Mutex<BTreeMap<TenantId, Arc<Tenant>>>,
    keys: Mutex<Keys>,
    /// Wakes the task that writes the keyword index.
    pub(crate) keyword_work: Notify,
    /// Held from reading a batch to writing it, so that an older name never replaces a newer one.
    pub(crate) batch_turn: tokio::sync::Mutex<()>,
    pub(crate) has_uncommitted: AtomicBool,
    pub(crate) waiters: Arc<Waiters>,
    pub(crate) slow: SlowQueue,
    /// Signals that a tenant needs a task to embed its files.
    pub(crate) vector_tasks: Notify,
    pub(crate) wants_vector_task: Mutex<Vec<Arc<Tenant>>>,
    activity: Mutex<Activity>,
    pages: PageCache,
    pub(crate) query_slots: QuerySlots,
    /// Damage that a query has found.
    pub(crate) damage: watch::Sender<Option<IndexError>>,
}

impl Engine {
    /// Opens the index and restores the state that it records.
    pub(crate) async fn open(shared: Arc<Shared>) -> Result<Arc<Self>, SearchError> {
        let ops = &shared.contents.ops;
        let cluster = ops.read_local(|tables| table::get::<Clusters>(tables, &())).await?;
        // Keys differ between nodes, so each has its own collections in an external store.
        let prefix = format!("C{:032x}N{}", cluster.map_or(0, |cluster| cluster.id), ops.node.0);
        let storage = Storage::prepare(&shared).await?;
        let writer = Arc::new(Worker::start("search-index")?);
        let own = Arc::clone(&writer);
        writer.run(move || Self::open_blocking(shared, &storage, own, prefix).map(Arc::new)).await
    }

    fn open_blocking(
        shared: Arc<Shared>,
        storage: &Storage,
        writer: Arc<Worker>,
        prefix: String,
    ) -> Result<Self, SearchError> {
        let cipher = storage.cipher.clone();
        let keywords = KeywordIndex::open(&storage.directory.join("keywords"), cipher.clone())?;
        keywords.retain_tenants(&|tenant| storage.tenants.contains(&tenant.into()))?;
        let file = CatalogFile(TemporaryPages::create(&storage.directory, cipher.clone())?);
        let pages = PageCache::new(Box::new(file), CACHE_PAGES);
        let (mut tenants, mut used) = (BTreeMap::new(), RoaringBitmap::new());
        keywords.for_each_record(|record| {
            used.insert(record.key);
            let id = TenantId::from(record.tenant);
            let new = || Tenant::new(id, shared.media_type_of, &pages);
            tenants.entry(id).or_insert_with(new).state.get_mut().restore(record)
        })?;
        let next = used.max().map_or(0, |key| key + 1);
        let free = (0..next).filter(|key| !used.contains(*key)).collect();
        let directory = storage.directory.join("vectors");
        let vector_store: Box<dyn VectorStore> = match shared.weaviate.url.clone() {
            Some(url) => {
                let api_key = shared.weaviate.api_key.clone();
                let settings = WeaviateSettings { url, api_key, prefix };
                Box::new(WeaviateStore::new(&directory, cipher, settings)?)
            }
            None => Box::new(LocalVectorStore::new(&directory, cipher)),
        };
        storage.retain_vectors(&*vector_store);
        Ok(Self {
            shared,
            root: storage.root,
            keywords,
            vector_store,
            writer,
            tenants: Mutex::new(tenants.into_iter().map(|(id, it)| (id, Arc::new(it))).collect()),
            keys: Mutex::new(Keys { free, next }),
            keyword_work: Notify::new(),
            batch_turn: tokio::sync::Mutex::new(()),
            has_uncommitted: AtomicBool::new(false),
            waiters: Arc::default(),
            slow: SlowQueue::default(),
            vector_tasks: Notify::new(),
            wants_vector_task: Mutex::default(),
            activity: Mutex::default(),
            pages,
            query_slots: QuerySlots::new(),
            damage: watch::Sender::new(None),
        })
    }

    /// Wakes the task that embeds a tenant's files, or starts it.
    pub(crate) fn wake_vectors(&self, tenant: &Arc<Tenant>) {
        if !tenant.has_vector_task.swap(true, Ordering::Relaxed) {
            lock(&self.wants_vector_task).push(Arc::clone(tenant));
            self.vector_tasks.notify_one();
        }
        tenant.vector_work.notify_one();
    }

    /// Has the index rebuilt if this error shows that it is corrupt.
    pub(crate) fn report(&self, error: &SearchError) {
        if let SearchError::Index(error @ IndexError::Corrupt(_)) = error {
            self.damage.send_replace(Some(error.clone()));
        }
    }

    pub(crate) fn tenant(&self, id: TenantId) -> Arc<Tenant> {
        let new = || Arc::new(Tenant::new(id, self.shared.media_type_of, &self.pages));
        Arc::clone(lock(&self.tenants).entry(id).or_insert_with(new))
    }

    pub(crate) fn tenants(&self) -> Vec<Arc<Tenant>> {
        lock(&self.tenants).values().cloned().collect()
    }

    /// Brings a tenant's catalog up to a snapshot, and wakes the tasks that then have work.
    pub(crate) fn catch_up(
        &self,
        tables: &dyn Reader,
        tenant: &Tenant,
        state: &mut TenantState,
    ) -> Result<(), TableError> {
        let is_first = !state.has_catalog();
        let changes = state.catch_up(tables, &|| self.new_key())?;
        if changes > 0 || is_first {
            self.sample_activity(state.queue.len().min(changes));
            self.keyword_work.notify_one();
            tenant.vector_work.notify_one();
        }
        Ok(())
    }

    /// Fails, and has the index opened again, if anything read from a catalog may be incomplete.
    pub(crate) fn check_catalogs(&self) -> Result<(), IndexError> {
        let Some(failure) = self.pages.failure() else { return Ok(()) };
        let error = IndexError::Io(failure);
        self.damage.send_replace(Some(error.clone()));
        Err(error)
    }

    /// Returns how much users need the node at the moment.
    pub(crate) fn demand(&self) -> Demand {
        self.sample_activity(0)
    }

    pub(crate) fn sample_activity(&self, changes: u64) -> Demand {
        let (ops, mut activity) = (&self.shared.contents.ops, lock(&self.activity));
        let files = ops.file_stats();
        activity.sample(ops.world.now(), files.uploaded_bytes + files.downloaded_bytes, changes)
    }

    fn new_key(&self) -> Key {
        let mut keys = lock(&self.keys);
        if let Some(key) = keys.free.min() {
            keys.free.remove(key);
            return key;
        }
        keys.next += 1;
        keys.next - 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn embedding_waits_for_the_catalog() {
        let home = tempfile::tempdir().expect("a folder");
        let file = CatalogFile(TemporaryPages::create(home.path(), None).expect("a file"));
        let pages = PageCache::new(Box::new(file), CACHE_PAGES);
        let mut tenant = Tenant::new(TenantId::from(1), |stored, _| stored, &pages);
        let state = tenant.state.get_mut();
        state.vectors.queue.extend([1, 2, 3]);
        assert!(state.take_keys_to_embed(&RoaringBitmap::new(), 2).is_empty());
        assert_eq!(state.vectors.queue.len(), 3);
    }
}
