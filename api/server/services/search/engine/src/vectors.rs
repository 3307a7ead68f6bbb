//! Keeps a tenant's vector indexes in line with its text and its embedding plan.

mod embed;

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use api_ops::meta::chain::Chain;
use api_ops::meta::command::derived::DerivedTarget;
use api_ops::meta::query::catalog::MediaTypeOf;
use api_ops::meta::query::vectorization::{self, Plan};
use api_ops::meta::table::derived::{DerivedResult, DerivedResults, DerivedStatus, source_id};
use api_ops::meta::table::item::{Body, ItemId};
use api_ops::meta::{Reader, TableError, table};
use api_ops::{OpError, ResultState};
use api_search::SearchError;
use api_search_embed::Passage;
use api_search_index::{IndexError, Key, Stamp};
use node_base::{Duration, FileId, ProviderId, TenantId, Timestamp, backoff};
use node_world::Instant;
use roaring::RoaringBitmap;
use tokio::sync::Notify;

use crate::content::{FileContent, Outcome, encode};
use crate::engine::Engine;
use crate::storage::index_name;
use crate::tenant::{Collection, Indexed, Tenant};
use crate::worker::Worker;

/// Files in one step.
const STEP_FILES: usize = 128;
/// While files are embedded, those that are complete become searchable this often.
const PUBLISH_EVERY: Duration = Duration::from_secs(2);
/// The wait for files that another node is embedding.
const CLAIMED_PAUSE: Duration = Duration::from_millis(300);
/// The wait after a failure doubles from the first of these to the second.
const BACKOFF_MIN: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(30);
const MAINTAIN_EVERY: Duration = Duration::from_secs(3);
/// The start of the kind of every stored result that holds vectors.
const KIND_PREFIX: &str = "vectors/";

/// A file whose vectors are missing from its collection.
struct Job {
    key: Key,
    content: FileContent,
    digest: Stamp,
    target: DerivedTarget,
}

/// When to try again after failures.
#[derive(Clone, Copy, Default)]
struct Backoff {
    pause: Duration,
    until: Instant,
}

impl Backoff {
    fn fail(&mut self, now: Instant) {
        self.pause = backoff::next(self.pause, BACKOFF_MAX).max(BACKOFF_MIN);
        self.until = now.after(self.pause);
    }
}

/// The task that embeds one tenant's files.
struct Embedding {
    engine: Arc<Engine>,
    tenant: Arc<Tenant>,
    /// The providers in use whose collection is open.
    routes: BTreeMap<ProviderId, Collection>,
    backoffs: BTreeMap<ProviderId, Backoff>,
    /// Pending keys that wait for another node or for a provider.
    deferred: RoaringBitmap,
    /// When the awaited ones among them were last queued again.
    requeued_at: Instant,
    /// Whether the store may have indexes that the plan does not use.
    has_leftovers: bool,
}

/// Returns only if an index is corrupt.
pub(crate) async fn run(engine: Arc<Engine>, tenant: Arc<Tenant>) -> SearchError {
    let world = engine.shared.contents.ops.world.clone();
    let mut task = Embedding {
        engine,
        tenant,
        routes: BTreeMap::new(),
        backoffs: BTreeMap::new(),
        deferred: RoaringBitmap::new(),
        requeued_at: Instant::default(),
        has_leftovers: true,
    };
    let mut backoff = Backoff::default();
    loop {
        match Box::pin(task.round()).await {
            Ok(()) => backoff = Backoff::default(),
            Err(error @ SearchError::Index(IndexError::Corrupt(_))) => return error,
            Err(error) => {
                if backoff.pause.is_zero() {
                    tracing::warn!(tenant = %task.tenant.id, %error, "embedding is stalled");
                }
                backoff.fail(world.now());
                {
                    let vectors = &mut task.tenant.state.write().await.vectors;
                    vectors.error = Some(error.to_string());
                    vectors.queue = vectors.pending.clone();
                }
                world.sleep(backoff.pause).await;
            }
        }
    }
}

impl Embedding {
    /// Does one step of work, or waits for some.
    async fn round(&mut self) -> Result<(), SearchError> {
        let (ops, id) = (self.engine.shared.contents.ops.clone(), self.tenant.id);
        let waiters = Arc::clone(&self.engine.waiters);
        let planned_at = waiters.tick();
        let plan = ops.read_local(move |tables| vectorization::plan(tables, id)).await?;
        self.adopt(plan.as_ref()).await?;
        let (keys, is_settled) = {
            let state = &mut *self.tenant.state.write().await;
            let is_indexed = plan.is_none() || (state.has_catalog() && state.pending.is_empty());
            waiters.update(id, state.progress(), Some(planned_at));
            // The other deferred keys wait until the queue is empty.
            if ops.world.now().since(self.requeued_at) >= CLAIMED_PAUSE {
                let awaited = waiters.awaited(id, &self.deferred, STEP_FILES);
                self.deferred -= &awaited;
                state.vectors.queue |= awaited & &state.vectors.pending;
                self.requeued_at = ops.world.now();
            }
            let awaited = waiters.awaited(id, &state.vectors.queue, STEP_FILES);
            let keys = state.take_keys_to_embed(&awaited, STEP_FILES);
            (keys, is_indexed && state.vectors.pending.is_empty())
        };
        let has_work = !keys.is_empty();
        if let Some(plan) = plan.filter(|_| has_work) {
            self.step(plan, keys).await?;
        } else if is_settled && self.has_leftovers {
            self.drop_leftovers().await?;
        }
        self.tenant.state.write().await.vectors.error = None;
        if !has_work {
            self.wait().await;
        }
        Ok(())
    }

    async fn wait(&mut self) {
        let world = &self.engine.shared.contents.ops.world;
        let woken = self.tenant.vector_work.notified();
        let retry = self.backoffs.values().map(|backoff| backoff.until.since(world.now())).min();
        if self.deferred.is_empty() && retry.is_none_or(|pause| pause.is_zero()) {
            return woken.await;
        }
        let pause = retry.unwrap_or_default().max(CLAIMED_PAUSE);
        if world.within(pause, woken).await.is_err() || retry.is_none() {
            let vectors = &mut self.tenant.state.write().await.vectors;
            vectors.queue |= std::mem::take(&mut self.deferred) & &vectors.pending;
        }
    }

    /// Opens the collections of a plan. If it is a new plan, checks every file against it.
    async fn adopt(&mut self, plan: Option<&Plan>) -> Result<(), SearchError> {
        {
            let state = &mut *self.tenant.state.write().await;
            if state.vectors.plan.as_ref() != plan {
                (self.routes, self.backoffs) = Default::default();
                (self.deferred, self.has_leftovers) = (RoaringBitmap::new(), true);
                let collections = std::mem::take(&mut state.vectors.collections);
                state.vectors = Default::default();
                (state.vectors.plan, state.vectors.collections) = (plan.cloned(), collections);
                let with_text =
                    state.indexed.range(0, Key::MAX).filter(|(_, it)| it.digest.is_some());
                state.vectors.enqueue(&with_text.map(|(key, _)| key).collect());
            }
        }
        let Some(plan) = plan else { return Ok(()) };
        for id in plan.in_use() {
            if !self.routes.contains_key(&id) && !self.is_backing_off(id) {
                match self.open(plan, id).await {
                    Err(error @ SearchError::Provider(_)) => self.note(id, Some(error)).await,
                    opened => drop(self.routes.insert(id, opened?)),
                }
            }
        }
        Ok(())
    }

    async fn open(&self, plan: &Plan, provider: ProviderId) -> Result<Collection, SearchError> {
        let shared = &self.engine.shared;
        let row = &plan.providers[&provider];
        let embedder = shared.providers.embedder(self.tenant.id, provider, row).await?;
        let space = embedder.space().to_owned();
        if let Some(open) = self.tenant.state.write().await.vectors.collections.get_mut(&space) {
            (open.provider, open.embedder) = (provider, embedder);
            return Ok(Collection { ready: RoaringBitmap::new(), ..open.clone() });
        }
        let (engine, tenant) = (Arc::clone(&self.engine), Arc::clone(&self.tenant));
        let open = move || {
            let (store, name) = (&engine.vector_store, index_name(tenant.id, &space));
            let index = match store.open(&name, embedder.dimension()) {
                Err(error @ IndexError::Corrupt(_)) => {
                    tracing::warn!(%error, "rebuilding a vector index");
                    engine.shared.rebuilds.fetch_add(1, Ordering::Relaxed);
                    store.destroy(&name)?;
                    store.open(&name, embedder.dimension())?
                }
                opened => opened?,
            };
            let stamps = index.stamps();
            let route = Collection { provider, embedder, index, ready: RoaringBitmap::new() };
            let state = &mut *tenant.state.blocking_write();
            let digest = |key: &Key| state.indexed.get(*key).and_then(|indexed| indexed.digest);
            let current = stamps.iter().filter(|(key, stamp)| digest(key) == Some(*stamp));
            let ready: RoaringBitmap = current.map(|(key, _)| *key).collect();
            let all: RoaringBitmap = stamps.iter().map(|(key, _)| *key).collect();
            state.vectors.enqueue(&(&all - &ready));
            let ready = ready | (all & &state.reread);
            state.vectors.collections.insert(space, Collection { ready, ..route.clone() });
            Ok(route)
        };
        shared.contents.ops.world.blocking(open).await
    }

    /// Deletes the indexes of models that the plan no longer uses.
    async fn drop_leftovers(&mut self) -> Result<(), SearchError> {
        let spaces = self.routes.values().map(|route| route.embedder.space());
        let spaces: BTreeSet<String> = spaces.map(str::to_owned).collect();
        let (engine, id) = (Arc::clone(&self.engine), self.tenant.id);
        let collections = {
            let collections = &mut self.tenant.state.write().await.vectors.collections;
            collections.extract_if(.., |space, _| !spaces.contains(space)).collect::<Vec<_>>()
        };
        let destroy = move || {
            drop(collections);
            for name in engine.vector_store.names()? {
                let space = name.strip_prefix(&index_name(id, ""));
                if space.is_some_and(|space| !spaces.contains(space)) {
                    engine.vector_store.destroy(&name)?;
                }
            }
            Ok::<_, IndexError>(())
        };
        self.engine.shared.contents.ops.world.blocking(destroy).await?;
        self.has_leftovers = false;
        Ok(())
    }

    fn is_backing_off(&self, provider: ProviderId) -> bool {
        let now = self.engine.shared.contents.ops.world.now();
        self.backoffs.get(&provider).is_some_and(|backoff| now < backoff.until)
    }

    /// Records the outcome of an attempt to use a provider.
    async fn note(&mut self, provider: ProviderId, error: Option<SearchError>) {
        let errors = &mut self.tenant.state.write().await.vectors.provider_errors;
        let Some(error) = error else {
            self.backoffs.remove(&provider);
            errors.remove(&provider);
            return;
        };
        let now = self.engine.shared.contents.ops.world.now();
        self.backoffs.entry(provider).or_default().fail(now);
        if errors.insert(provider, error.to_string()).is_none() {
            tracing::warn!(tenant = %self.tenant.id, %provider, %error, "cannot embed documents");
        }
    }

    async fn step(&mut self, plan: Plan, keys: Vec<Key>) -> Result<(), SearchError> {
        let ops = self.engine.shared.contents.ops.clone();
        let files: Vec<(Key, Option<ItemId>, Indexed)> = {
            let state = self.tenant.state.read().await;
            let indexed = |key| state.indexed.get(key).unwrap_or_default();
            keys.into_iter().map(|key| (key, state.catalog.item(key), indexed(key))).collect()
        };
        let (tenant, media_type_of) = (self.tenant.id, self.engine.shared.media_type_of);
        let route = move |tables: &dyn Reader| {
            let each = files.into_iter().map(|(key, id, indexed)| {
                let id = id.filter(|_| indexed.digest.is_some());
                let found = id.map(|id| select(tables, (tenant, id), &plan, media_type_of));
                Ok((key, indexed, found.transpose()?.flatten()))
            });
            each.collect::<Result<Vec<_>, TableError>>()
        };
        let mut jobs: BTreeMap<ProviderId, Vec<Job>> = BTreeMap::new();
        let mut finished = Vec::new();
        for (key, indexed, selected) in ops.read_local(route).await? {
            let (Some(digest), Some((provider, content))) = (indexed.digest, selected) else {
                finished.push((key, Ok(None)));
                continue;
            };
            let Some(route) = self.routes.get(&provider) else {
                self.deferred.insert(key);
                continue;
            };
            let space = route.embedder.space();
            let name = &blake3::Hash::from_bytes(digest).to_hex()[..32];
            match content.target(format!("{KIND_PREFIX}{space}/{name}")) {
                _ if route.index.stamp(key) == Some(digest) => {
                    finished.push((key, Ok(Some(space.to_owned()))));
                }
                // The keyword index is behind the file.
                _ if content.stamp() != indexed.content => drop(self.deferred.insert(key)),
                Ok(target) => {
                    jobs.entry(provider).or_default().push(Job { key, content, digest, target });
                }
                Err(reason) => finished.push((key, Err(reason))),
            }
        }
        self.finish(finished).await?;
        for (provider, jobs) in jobs {
            self.fill(provider, jobs).await?;
        }
        Ok(())
    }

    /// Installs the stored vectors of files, and embeds those that no node has begun.
    async fn fill(&mut self, provider: ProviderId, jobs: Vec<Job>) -> Result<(), SearchError> {
        let (shared, route) = (Arc::clone(&self.engine.shared), self.routes[&provider].clone());
        let mut open = Vec::new();
        for (job, is_open) in self.install_stored(&route, jobs.iter().collect()).await? {
            if is_open && !self.is_backing_off(provider) {
                open.push(job);
            } else {
                self.deferred.insert(job.key);
            }
        }
        if open.is_empty() {
            return Ok(());
        }
        let ended = Notify::new();
        let store = Box::pin(async {
            let stored = embed::store_vectors(&shared, &route.embedder, &open).await;
            ended.notify_one();
            stored
        });
        let publish = Box::pin(self.publish_until(&ended, &route, open.clone()));
        let (stored, left) = tokio::join!(store, publish);
        let keys = left?;
        match stored {
            Ok(skipped) => {
                self.note(provider, None).await;
                // The next step finds their vectors stored.
                self.tenant.state.write().await.vectors.queue |= &keys - &skipped;
                self.deferred |= keys & skipped;
            }
            Err(error) => {
                self.note(provider, Some(error)).await;
                self.deferred |= keys;
            }
        }
        Ok(())
    }

    /// Installs files as their vectors are stored. Returns the keys of those that are left.
    async fn publish_until(
        &self,
        ended: &Notify,
        route: &Collection,
        mut jobs: Vec<&Job>,
    ) -> Result<RoaringBitmap, SearchError> {
        let world = &self.engine.shared.contents.ops.world;
        while world.within(PUBLISH_EVERY, ended.notified()).await.is_err() {
            let left = self.install_stored(route, jobs).await?;
            jobs = left.into_iter().map(|(job, _)| job).collect();
        }
        Ok(jobs.iter().map(|job| job.key).collect())
    }

    /// Installs the files whose vectors are stored. Returns the others, each with whether this node
    /// may embed it.
    async fn install_stored<'a>(
        &self,
        route: &Collection,
        jobs: Vec<&'a Job>,
    ) -> Result<Vec<(&'a Job, bool)>, SearchError> {
        let ops = &self.engine.shared.contents.ops;
        let targets: Vec<_> = jobs.iter().map(|job| job.target.clone()).collect();
        let states = ops.derived(self.tenant.id).states(&targets).await?;
        let (mut left, mut finished) = (Vec::new(), Vec::new());
        for (job, state) in jobs.into_iter().zip(states) {
            match state {
                ResultState::Finished(row) => match self.install(route, job, &row).await {
                    Err(SearchError::Op(OpError::Unreadable(_))) => left.push((job, false)),
                    installed => finished.push((job.key, installed?)),
                },
                ResultState::Open(_) => left.push((job, true)),
                ResultState::Busy => left.push((job, false)),
            }
        }
        self.finish(finished).await?;
        Ok(left)
    }

    /// Puts a stored result into a collection, and returns the collection's model.
    async fn install(
        &self,
        route: &Collection,
        job: &Job,
        row: &DerivedResult,
    ) -> Result<Outcome<Option<String>>, SearchError> {
        if let DerivedStatus::Failed(reason) = &row.status {
            return Ok(Err(reason.clone()));
        }
        let ops = &self.engine.shared.contents.ops;
        let bytes = ops.derived(self.tenant.id).read(row).await?;
        let (index, key, digest) = (Arc::clone(&route.index), job.key, job.digest);
        let passage_count = row.units as usize;
        let put = move || {
            let (passages, vectors): (Vec<Passage>, Vec<Vec<f32>>) = embed::decode(&bytes)?;
            let refused = passage_count.saturating_sub(passages.len());
            index.put(key, digest, &vectors, &encode(&(passages, refused)))
        };
        match ops.world.blocking(put).await {
            Err(IndexError::Invalid(reason)) => Ok(Err(reason)),
            put => Ok(put.map(|()| Ok(Some(route.embedder.space().to_owned())))?),
        }
    }

    /// Ends the work on keys. Each belongs in the collection of one model, or in none.
    async fn finish(&self, keys: Vec<(Key, Outcome<Option<String>>)>) -> Result<(), SearchError> {
        let (tenant, waiters) = (Arc::clone(&self.tenant), Arc::clone(&self.engine.waiters));
        let in_use = self.routes.values().map(|route| route.embedder.space().to_owned());
        let in_use: BTreeSet<String> = in_use.collect();
        let finish = move || {
            let mut removals = Vec::new();
            let mut guard = tenant.state.blocking_write();
            let state = &mut *guard;
            for (key, outcome) in &keys {
                let mut failure = outcome.clone().err();
                let wanted = outcome.clone().unwrap_or_default();
                let digest = state.indexed.get(*key).and_then(|indexed| indexed.digest);
                for (space, collection) in &mut state.vectors.collections {
                    let stamp = collection.index.stamp(*key);
                    // A former model keeps the key until its replacement is complete.
                    if wanted.as_ref() == Some(space) && stamp == digest {
                        collection.ready.insert(*key);
                        failure = collection.index.record(*key).and_then(|it| describe_gap(&it));
                    } else if stamp.is_some() && (wanted.is_none() || in_use.contains(space)) {
                        collection.ready.remove(*key);
                        removals.push((Arc::clone(&collection.index), *key));
                    }
                }
                match failure {
                    None => state.vectors.failures.remove(key),
                    Some(reason) => state.vectors.failures.insert(*key, reason),
                };
            }
            drop(guard);
            removals.into_iter().try_for_each(|(index, key)| index.remove(key))?;
            let state = &mut *tenant.state.blocking_write();
            let vectors = &mut state.vectors;
            vectors.pending -= keys.iter().map(|(key, _)| *key).collect::<RoaringBitmap>();
            vectors.pending |= &vectors.queue;
            waiters.update(tenant.id, state.progress(), None);
            Ok(())
        };
        self.engine.shared.contents.ops.world.blocking(finish).await
    }
}

/// Describes the refused passages of a file, if it has any. Its record in the index holds the
/// embedded passages and then the number of refused ones, which older releases do not write.
fn describe_gap(record: &[u8]) -> Option<String> {
    let (passages, refused): (Vec<Passage>, usize) = postcard::from_bytes(record).ok()?;
    let total = passages.len().saturating_add(refused);
    (refused > 0).then(|| {
        format!("the provider refused {refused} of {total} passages; keyword search finds them")
    })
}

/// Returns the provider that the plan selects for a file, and the file's content.
fn select(
    tables: &dyn Reader,
    (tenant, id): (TenantId, ItemId),
    plan: &Plan,
    media_type_of: MediaTypeOf,
) -> Result<Option<(ProviderId, FileContent)>, TableError> {
    let Some(chain) = Chain::of(tables, tenant, id)? else { return Ok(None) };
    let Some(item) = chain.item() else { return Ok(None) };
    let Body::File(file) = &item.body else { return Ok(None) };
    let path: String =
        chain.items.iter().rev().flat_map(|(_, it)| ["/", it.name.as_str()]).collect();
    let media_type = media_type_of(&file.mime_type, item.name.as_str());
    let Some(provider) = plan.provider_for(chain.share_id, &path, media_type) else {
        return Ok(None);
    };
    Ok(FileContent::of(tables, tenant, id, item)?.map(|content| (provider, content)))
}

/// Returns when the content of each file was last embedded, if the plan selects the file.
pub(crate) fn vectorized_at(
    tables: &dyn Reader,
    tenant: TenantId,
    files: &[FileId],
    media_type_of: MediaTypeOf,
) -> Result<Vec<Option<Timestamp>>, TableError> {
    let Some(plan) = vectorization::plan(tables, tenant)? else { return Ok(Vec::new()) };
    let time = |file: &FileId| {
        let selected = select(tables, (tenant, ItemId::File(*file)), &plan, media_type_of)?;
        let Some(Ok(source)) = selected.map(|(_, content)| content.source) else { return Ok(None) };
        let rows = table::all::<DerivedResults>(tables, &(tenant, source_id(&source)))?;
        let complete = rows.into_iter().filter(|((.., kind), row)| {
            kind.starts_with(KIND_PREFIX) && row.status == DerivedStatus::Complete
        });
        Ok(complete.map(|(_, row)| row.updated_at).max())
    };
    files.iter().map(time).collect()
}

/// Sets a flag when it is dropped.
struct StopOnDrop(Arc<AtomicBool>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Builds graphs and reclaims removed vectors in all collections.
pub(crate) async fn maintain(engine: &Arc<Engine>) -> Result<Infallible, SearchError> {
    let (worker, stop) = (Worker::start("search-vectors")?, StopOnDrop(Arc::default()));
    let own = Arc::clone(engine);
    // A tenant that turned semantic search off while this node was down still has indexes.
    let names = worker.run(move || Ok(own.vector_store.names().unwrap_or_default())).await?;
    for tenant in engine.tenants() {
        if names.iter().any(|name| name.starts_with(&index_name(tenant.id, ""))) {
            engine.wake_vectors(&tenant);
        }
    }
    loop {
        engine.shared.contents.ops.world.sleep(MAINTAIN_EVERY).await;
        for tenant in engine.tenants() {
            let indexes: Vec<_> = {
                let state = tenant.state.read().await;
                state.vectors.collections.values().map(|it| Arc::clone(&it.index)).collect()
            };
            for index in indexes {
                let stop = Arc::clone(&stop.0);
                if let Err(error) = worker.run(move || Ok(index.maintain(&stop)?)).await {
                    tracing::debug!(%error, "cannot maintain a vector index");
                    engine.report(&error);
                }
            }
        }
    }
}
