//! An open index with the state of all tenants. It lives until the index fails.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use api_ops::meta::table::cluster::Clusters;
use api_ops::meta::{Reader, TableError, table};
use api_search::SearchError;
use api_search_index::{
    IndexError, Key, KeywordIndex, LocalVectorStore, VectorStore, WeaviateSettings, WeaviateStore,
};
use node_base::TenantId;
use node_world::Instant;
use roaring::RoaringBitmap;
use tokio::sync::{Notify, watch};

use crate::resources::{Shared, lock};
use crate::slow_queue::SlowQueue;
use crate::tenant::{NameRecord, Tenant, TenantState, TextRecord};
use crate::worker::Worker;

/// Gives out keys. A key is reused only after a restart, when the index is known not to have it.
struct Keys {
    free: RoaringBitmap,
    next: Key,
}

/// The last count of changes and transferred bytes, and when it was first seen.
#[derive(Default)]
pub(crate) struct Activity(pub(crate) Mutex<(u64, Option<Instant>)>);

pub(crate) struct Engine {
    pub(crate) shared: Arc<Shared>,
    pub(crate) keywords: KeywordIndex,
    pub(crate) vector_store: Box<dyn VectorStore>,
    /// Runs every write to the keyword index, so that writes and commits are ordered.
    pub(crate) writer: Arc<Worker>,
    tenants: Mutex<BTreeMap<TenantId, Arc<Tenant>>>,
    keys: Mutex<Keys>,
    /// Wakes the task that writes the keyword index.
    pub(crate) keyword_work: Notify,
    pub(crate) has_uncommitted: AtomicBool,
    pub(crate) slow: SlowQueue,
    /// Signals that a tenant needs a task to embed its files.
    pub(crate) vector_tasks: Notify,
    pub(crate) wants_vector_task: Mutex<Vec<Arc<Tenant>>>,
    /// Items that have changed since the engine started.
    pub(crate) changes_seen: AtomicU64,
    pub(crate) activity: Activity,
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
        let writer = Arc::new(Worker::start("search-index")?);
        let own = Arc::clone(&writer);
        writer.run(move || Self::open_blocking(shared, own, prefix).map(Arc::new)).await
    }

    fn open_blocking(
        shared: Arc<Shared>,
        writer: Arc<Worker>,
        prefix: String,
    ) -> Result<Self, SearchError> {
        let keywords = KeywordIndex::open(&shared.directory.join("keywords"))?;
        let entries = keywords.entries()?;
        let next = entries.last().map_or(0, |entry| entry.key + 1);
        let mut free = RoaringBitmap::new();
        free.insert_range(0..next);
        let mut tenants = BTreeMap::new();
        for entry in entries {
            free.remove(entry.key);
            let name = postcard::from_bytes::<NameRecord>(&entry.record);
            let text = entry.text_record.map(|bytes| postcard::from_bytes::<TextRecord>(&bytes));
            let (Ok(name), Ok(text)) = (name, text.transpose()) else {
                keywords.remove(entry.key)?;
                continue;
            };
            let new = || Tenant::new(name.tenant, shared.media_type_of);
            let tenant = tenants.entry(name.tenant).or_insert_with(new);
            tenant.state.get_mut().restore(entry.key, name, text);
        }
        let directory = shared.directory.join("vectors");
        let vector_store: Box<dyn VectorStore> = match shared.weaviate.url.clone() {
            Some(url) => {
                let api_key = shared.weaviate.api_key.clone();
                Box::new(WeaviateStore::new(&directory, WeaviateSettings { url, api_key, prefix })?)
            }
            None => Box::new(LocalVectorStore::new(&directory)),
        };
        Ok(Self {
            shared,
            keywords,
            vector_store,
            writer,
            tenants: Mutex::new(tenants.into_iter().map(|(id, it)| (id, Arc::new(it))).collect()),
            keys: Mutex::new(Keys { free, next }),
            keyword_work: Notify::new(),
            has_uncommitted: AtomicBool::new(false),
            slow: SlowQueue::default(),
            vector_tasks: Notify::new(),
            wants_vector_task: Mutex::default(),
            changes_seen: AtomicU64::new(0),
            activity: Activity::default(),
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
        let new = || Arc::new(Tenant::new(id, self.shared.media_type_of));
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
        let changes = state.catch_up(tables, &|| self.new_key())?;
        if changes > 0 {
            self.changes_seen.fetch_add(state.queue.len().min(changes), Ordering::Relaxed);
            self.keyword_work.notify_one();
            tenant.vector_work.notify_one();
        }
        Ok(())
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
