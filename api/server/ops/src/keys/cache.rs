//! The unwrapped keys in a node's memory, and the loop that renews them.
//!
//! Root keys last for `encryption.cache_seconds` after the provider last unwrapped them. Everything
//! read from the metadata lasts until [`Ops::auth_epoch`] changes, as it does with every key row.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use chunkstore::{DataKey, KeyError as StoreKeyError, KeySource};
use node_base::crypto::SecretKey;
use node_base::{Duration, TenantId};
use node_world::{BoxFuture, Instant};
use raft_meta::command::keys::{AddTenantKey, Report};
use raft_meta::keys::{RootChain, open_roots};
use raft_meta::table::keys::{KeyProbes, KeyReports, RootKey, TenantKeys};
use raft_meta::{Reader, query, table};

use super::{KeyOps, KeyProviders};
use crate::call::{Ops, WeakOps};
use crate::error::OpError;
use crate::secrets::SecretsSettings;

const TENANT_KEYS_MAX: usize = 50_000;
/// Adding a tenant key has no effect if a rotation comes first.
const ADD_ATTEMPTS: u32 = 4;
const ROUND_MAX: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct KeyState {
    pub(super) providers: OnceLock<(KeyProviders, SecretsSettings)>,
    /// The chunk store has only a weak reference.
    source: OnceLock<Arc<dyn KeySource>>,
    cache: Mutex<Cache>,
    /// Held during a call to the provider.
    loading: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct Cache {
    auth_epoch: u64,
    rows: Option<Arc<KeyRows>>,
    write_versions: BTreeMap<TenantId, u32>,
    tenant_keys: BTreeMap<(TenantId, u32), SecretKey>,
    roots: Option<(Arc<RootChain>, Instant)>,
    /// The row that the provider was last asked to unwrap, and why that failed.
    attempt: Option<(RootKey, Option<String>)>,
}

pub(super) struct KeyRows {
    pub(super) enabled_index: Option<u64>,
    root: Option<(u32, RootKey)>,
    probe: Option<RootKey>,
}

fn unavailable(reason: impl ToString) -> OpError {
    OpError::KeyUnavailable(reason.to_string())
}

impl<'a> KeyOps<'a> {
    fn lifetime(self) -> Duration {
        let seconds = self.providers().map(|providers| providers.settings.cache_seconds);
        seconds.map_or(Duration::MAX, Duration::from_secs)
    }

    /// Locks the cache, and removes what is outdated.
    fn cache(self) -> MutexGuard<'a, Cache> {
        let mut cache = self.state().cache.lock().unwrap_or_else(PoisonError::into_inner);
        let is_expired = |at: Instant| self.ops.world.now().since(at) >= self.lifetime();
        let has_expired = cache.roots.take_if(|(_, at)| is_expired(*at)).is_some();
        let auth_epoch = self.ops.auth_epoch();
        if has_expired || cache.auth_epoch != auth_epoch {
            let (roots, attempt) = (cache.roots.take(), cache.attempt.take());
            *cache = Cache { auth_epoch, roots, attempt, ..Cache::default() };
        }
        cache
    }

    /// Caches what was read after the counter was `auth_epoch`, unless it has changed since.
    fn fill(self, auth_epoch: u64, insert: impl FnOnce(&mut Cache)) {
        let mut cache = self.cache();
        if cache.tenant_keys.len() >= TENANT_KEYS_MAX {
            cache.tenant_keys.clear();
            cache.write_versions.clear();
        }
        if cache.auth_epoch == auth_epoch {
            insert(&mut cache);
        }
    }

    pub(super) async fn rows(self) -> Result<Arc<KeyRows>, OpError> {
        if let Some(rows) = &self.cache().rows {
            return Ok(Arc::clone(rows));
        }
        self.read_rows().await
    }

    /// Bypasses the cache, whose counter changes a moment after a new row can be read.
    pub(super) async fn read_rows(self) -> Result<Arc<KeyRows>, OpError> {
        let auth_epoch = self.ops.auth_epoch();
        let read = self.ops.read_local(|tables| {
            Ok(KeyRows {
                enabled_index: query::keys::encryption(tables)?.map(|row| row.enabled_index),
                root: query::keys::root(tables)?,
                probe: table::get::<KeyProbes>(tables, &())?,
            })
        });
        let rows = Arc::new(read.await?);
        self.fill(auth_epoch, |cache| cache.rows = Some(Arc::clone(&rows)));
        Ok(rows)
    }

    /// Returns why this node's last call to the provider failed.
    pub fn problem(self) -> Option<String> {
        self.cache().attempt.as_ref()?.1.clone()
    }

    /// After a failure only the loop calls the provider, so requests do not wait for its timeout.
    pub(super) async fn roots(self, rows: &KeyRows) -> Result<Option<Arc<RootChain>>, OpError> {
        let Some((version, row)) = &rows.root else { return Ok(None) };
        let cached = || match &*self.cache() {
            Cache { roots: Some((roots, _)), .. } if roots.version >= *version => {
                Ok(Some(Arc::clone(roots)))
            }
            Cache { attempt: Some((tried, Some(problem))), .. } if tried == row => {
                Err(unavailable(problem))
            }
            _ => Ok(None),
        };
        if let Some(roots) = cached()? {
            return Ok(Some(roots));
        }
        let _loading = self.state().loading.lock().await;
        match cached()? {
            Some(roots) => Ok(Some(roots)),
            None => Box::pin(self.load(row)).await.map(Some),
        }
    }

    pub(super) async fn required_roots(self) -> Result<Arc<RootChain>, OpError> {
        let roots = self.roots(&*self.read_rows().await?).await?;
        roots.ok_or_else(|| unavailable("the cluster has no root key"))
    }

    async fn load(self, row: &RootKey) -> Result<Arc<RootChain>, OpError> {
        let roots = match self.open_root(&row.wrapped).await {
            Ok(root) => {
                let opened = self.ops.read_local(move |tables| Ok(open_roots(tables, &root)));
                opened.await?.map(Arc::new).map_err(|error| error.to_string())
            }
            Err(error) => Err(error.0),
        };
        let problem = roots.as_ref().err().cloned();
        match &problem {
            same if *same == self.problem() => {}
            Some(error) => tracing::error!(error, "cannot unwrap the encryption key"),
            None => tracing::info!("the encryption key is available again"),
        }
        let mut cache = self.cache();
        cache.attempt = Some((row.clone(), problem));
        let roots = roots.map_err(unavailable)?;
        cache.roots = Some((Arc::clone(&roots), self.ops.world.now()));
        Ok(roots)
    }

    fn cached_key(self, id: (TenantId, u32)) -> Option<SecretKey> {
        let cache = self.cache();
        cache.roots.as_ref().and(cache.tenant_keys.get(&id)).cloned()
    }

    async fn tenant_key(self, id: (TenantId, u32)) -> Result<SecretKey, OpError> {
        if let Some(key) = self.cached_key(id) {
            return Ok(key);
        }
        let auth_epoch = self.ops.auth_epoch();
        let read = move |tables: &dyn Reader| table::get::<TenantKeys>(tables, &id);
        let row = match self.ops.read_local(read).await? {
            None => self.ops.read_linearizable(read).await?,
            row => row,
        };
        let failed = |state| unavailable(format!("key {} of tenant {} is {state}", id.1, id.0));
        let row = row.ok_or_else(|| failed("unknown"))?;
        let key = self.required_roots().await?.open_tenant_key(id, &row);
        let key = key.map_err(|_| failed("corrupt"))?;
        self.fill(auth_epoch, |cache| cache.tenant_keys.extend([(id, key.clone())]));
        Ok(key)
    }

    /// Returns the key for a tenant's new content as of this replica, and creates it if necessary.
    /// `None` means that encryption is off.
    pub async fn write_key(self, tenant: TenantId) -> Result<Option<DataKey>, OpError> {
        if !self.is_encrypting().await? {
            return Ok(None);
        }
        let cached = self.cache().write_versions.get(&tenant).copied();
        let version = match cached {
            Some(version) => version,
            None => Box::pin(self.write_version(tenant)).await?,
        };
        Ok(Some(DataKey { version, key: Box::pin(self.tenant_key((tenant, version))).await? }))
    }

    async fn write_version(self, tenant: TenantId) -> Result<u32, OpError> {
        for _ in 0..ADD_ATTEMPTS {
            let auth_epoch = self.ops.auth_epoch();
            let read = self.ops.read_local(move |tables| query::keys::write_key(tables, tenant));
            let (version, row) = read.await?;
            if row.is_some() {
                self.fill(auth_epoch, |cache| cache.write_versions.extend([(tenant, version)]));
                return Ok(version);
            }
            let roots = self.required_roots().await?;
            let sealed = roots.wrap_tenant_key(self.salt(), (tenant, version), &self.random_key());
            let add = AddTenantKey { tenant, version, root: roots.version, sealed };
            self.ops.propose_as_node(add).await?;
            self.catch_up().await?;
        }
        Err(OpError::unavailable())
    }

    async fn round(self) -> Result<(), OpError> {
        let rows = self.rows().await?;
        if let Some((_, row)) = &rows.root {
            let _loading = self.state().loading.lock().await;
            let is_fresh = matches!(
                &*self.cache(),
                Cache { roots: Some((_, at)), attempt: Some((tried, None)), .. }
                    if tried == row && self.ops.world.now().since(*at) < self.lifetime() / 5
            );
            if !is_fresh {
                // The report below carries a failure.
                let _ = self.load(row).await;
            }
        } else if rows.probe.is_none() {
            return Ok(());
        }
        let node = (self.ops.node.0,);
        let stored = self.ops.read_local(move |tables| table::get::<KeyReports>(tables, &node));
        let stored = stored.await?.unwrap_or_default();
        let mut report = stored.clone();
        report.problem = self.problem();
        if let Some(probe) = &rows.probe
            && stored.probe.as_ref().is_none_or(|(tried, _)| *tried != probe.fingerprint)
        {
            let result = self.open_root(&probe.wrapped).await.map(drop).map_err(|error| error.0);
            report.probe = Some((probe.fingerprint, result));
        }
        if report != stored {
            self.ops.propose_as_node(Report { report }).await?;
        }
        Ok(())
    }

    /// Makes the chunk store take its keys from this cache.
    pub(super) fn connect_store(self) {
        let source = self.state().source.get_or_init(|| Arc::new(StoreKeys(self.ops.downgrade())));
        self.ops.store.set_keys(Arc::downgrade(source));
    }
}

/// Renews the root keys before they expire, answers probes, and reports failures to the cluster.
pub(crate) async fn run(ops: Ops, every: Duration) {
    loop {
        if let Err(error) = Box::pin(ops.keys().round()).await {
            tracing::debug!(%error, "cannot report the state of the key provider");
        }
        ops.world.sleep(every.min(ROUND_MAX)).await;
    }
}

struct StoreKeys(WeakOps);

fn for_store(error: OpError) -> StoreKeyError {
    StoreKeyError::Unavailable(match error {
        OpError::KeyUnavailable(reason) => reason,
        error => error.to_string(),
    })
}

impl KeySource for StoreKeys {
    fn write_key(
        &self,
        tenant: TenantId,
        writer: u64,
    ) -> BoxFuture<Result<Option<DataKey>, StoreKeyError>> {
        let ops = self.0.upgrade();
        Box::pin(async move {
            let ops = ops.map_err(for_store)?;
            // Conversion relies on this: a writer never uses a key that was retired before it.
            if ops.raft.applied() < writer {
                ops.keys().catch_up().await.map_err(for_store)?;
            }
            match ops.keys().rows().await.map_err(for_store)?.enabled_index {
                Some(index) if writer >= index => {
                    ops.keys().write_key(tenant).await.map_err(for_store)
                }
                // An older writer may repeat a generation that it has already written in the clear.
                _ => Ok(None),
            }
        })
    }

    fn read_key(
        &self,
        tenant: TenantId,
        version: u32,
    ) -> BoxFuture<Result<SecretKey, StoreKeyError>> {
        let ops = self.0.upgrade();
        Box::pin(async move {
            ops.map_err(for_store)?.keys().tenant_key((tenant, version)).await.map_err(for_store)
        })
    }

    fn cached_key(&self, tenant: TenantId, version: u32) -> Option<SecretKey> {
        self.0.upgrade().ok()?.keys().cached_key((tenant, version))
    }
}
