//! Vectors in Weaviate, one collection per node and index.
//!
//! Weaviate receives keys, stamps and vectors, but no names or text. The node keeps the list of
//! keys and stamps in a local log. It turns the filter into a list of keys for the query, and
//! accepts only hits that agree with that log.

mod client;
#[cfg(test)]
mod fake;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use reqwest::Method;
use serde_json::{Value, json};

use super::log::{Change, Content, Log};
use super::{Stamp, VectorHit, VectorIndex, VectorStore};
use super::{check_dimension, check_name, normalize, rank};
use crate::{IndexCipher, IndexError, Key, KeyFilter, Result, files};
use client::{WeaviateClient, rejected};

const LOG_FILE: &str = "weaviate-1.log";
const NEXT_LOG_FILE: &str = "weaviate-1.next";
/// The most objects or keys in one write request.
const BATCH_MAX: usize = 100;
/// How often a query is sent when it returns vectors that a crash left behind.
const QUERY_ATTEMPTS_MAX: usize = 4;

/// Where Weaviate is.
#[derive(Clone)]
pub struct WeaviateSettings {
    /// The server's base URL.
    pub url: String,
    /// Sent as a bearer token.
    pub api_key: Option<String>,
    /// Distinguishes this node's collections from those of other nodes and clusters: ASCII letters,
    /// digits and underscores.
    pub prefix: String,
}

/// Keeps vectors in a Weaviate server.
pub struct WeaviateStore {
    dir: PathBuf,
    cipher: Option<IndexCipher>,
    prefix: String,
    client: Arc<WeaviateClient>,
}

impl WeaviateStore {
    /// Uses `dir` for the lists of keys. This does not contact the server.
    pub fn new(
        dir: &Path,
        cipher: Option<IndexCipher>,
        settings: WeaviateSettings,
    ) -> Result<Self> {
        check_name(&settings.prefix)?;
        let client = Arc::new(WeaviateClient::new(&settings)?);
        Ok(Self { dir: dir.to_owned(), cipher, prefix: settings.prefix, client })
    }

    fn collection(&self, name: &str) -> Result<Collection> {
        check_name(name)?;
        let name = format!("ScaiDrive_{}_{name}", self.prefix);
        Ok(Collection { client: Arc::clone(&self.client), name })
    }
}

impl VectorStore for WeaviateStore {
    fn open(&self, name: &str, dimension: usize) -> Result<Arc<dyn VectorIndex>> {
        check_dimension(dimension)?;
        let (collection, dir) = (self.collection(name)?, self.dir.join(name));
        files::create_dir(&dir)?;
        let mut catalog = Catalog::default();
        let path = dir.join(LOG_FILE);
        let mut log = Log::open(&path, 0, self.cipher.clone(), |change, _| catalog.apply(change))?;
        // If either side has lost its data, both start empty.
        if catalog.items.is_empty() || !collection.exists()? {
            (log, catalog) = (log.create_like(&path)?, Catalog::default());
            collection.delete()?;
            collection.create()?;
        }
        let (log, catalog) = (Mutex::new(log), Mutex::new(catalog));
        Ok(Arc::new(WeaviateIndex { collection, dir, dimension, log, catalog }))
    }

    fn names(&self) -> Result<Vec<String>> {
        Ok(files::list(&self.dir)?.into_iter().filter(|name| check_name(name).is_ok()).collect())
    }

    fn destroy(&self, name: &str) -> Result<()> {
        self.collection(name)?.delete()?;
        files::remove_dir(&self.dir.join(name))
    }
}

struct Collection {
    client: Arc<WeaviateClient>,
    name: String,
}

impl Collection {
    fn exists(&self) -> Result<bool> {
        Ok(self.client.try_send(Method::GET, &format!("/schema/{}", self.name), None)?.is_some())
    }

    fn delete(&self) -> Result<()> {
        self.client.try_send(Method::DELETE, &format!("/schema/{}", self.name), None).map(drop)
    }

    fn create(&self) -> Result<()> {
        let class = json!({
            "class": self.name,
            "vectorizer": "none",
            "vectorIndexConfig": { "distance": "cosine" },
            "properties": [
                { "name": "key", "dataType": ["int"], "indexFilterable": true },
                { "name": "passage", "dataType": ["int"], "indexFilterable": false },
                {
                    "name": "stamp",
                    "dataType": ["text"],
                    "indexFilterable": false,
                    "indexSearchable": false,
                },
            ],
        });
        self.client.send(Method::POST, "/schema", Some(&class)).map(drop)
    }

    /// Reports a failure as corruption if its cause is that the collection is gone.
    fn diagnose(&self, error: IndexError) -> IndexError {
        match self.exists() {
            Ok(false) => IndexError::Corrupt(format!("Weaviate has no collection {}", self.name)),
            _ => error,
        }
    }

    fn delete_keys(&self, keys: &[Key]) -> Result<()> {
        let filter = json!({ "path": ["key"], "operator": "ContainsAny", "valueIntArray": keys });
        let body = json!({ "match": { "class": self.name, "where": filter }, "output": "minimal" });
        // One request deletes a limited number of objects.
        loop {
            let response = self.client.send(Method::DELETE, "/batch/objects", Some(&body));
            let response = response.map_err(|error| self.diagnose(error))?;
            let count = |name: &str| response["results"][name].as_f64().unwrap_or_default();
            if count("failed") > 0.0 {
                return Err(rejected(format!("{} objects were not deleted", count("failed"))));
            }
            if count("successful") == 0.0 || count("matches") < count("limit") {
                return Ok(());
            }
        }
    }

    fn insert(&self, key: Key, stamp: Stamp, vectors: &[(u32, &[f32])]) -> Result<()> {
        let stamp = BASE64_STANDARD.encode(stamp);
        let object = |(passage, vector): &(u32, &[f32])| {
            json!({
                "class": self.name,
                "id": format!("{key:08x}-0000-4000-8000-{passage:012x}"),
                "properties": { "key": key, "passage": passage, "stamp": stamp },
                "vector": vector,
            })
        };
        let body = json!({ "objects": vectors.iter().map(object).collect::<Vec<_>>() });
        let response = self.client.send(Method::POST, "/batch/objects", Some(&body))?;
        let results = response.as_array().filter(|results| results.len() == vectors.len());
        // Weaviate responds with 200 even if objects fail.
        for object in results.ok_or_else(|| rejected("the batch response is incomplete"))? {
            if let Some(error) = object.pointer("/result/errors/error/0/message") {
                return Err(rejected(error));
            }
        }
        Ok(())
    }

    /// `condition` is a GraphQL argument or empty.
    fn nearest(&self, query: &[f32], limit: usize, condition: &str) -> Result<Vec<VectorHit>> {
        let vector: Vec<String> = query.iter().map(|value| format!("{value:.8}")).collect();
        let query = format!(
            "{{Get{{{}(nearVector:{{vector:[{}]}} limit:{limit}{condition})\
             {{key passage stamp _additional{{distance}}}}}}}}",
            self.name,
            vector.join(","),
        );
        let response =
            self.client.send(Method::POST, "/graphql", Some(&json!({ "query": query })))?;
        if let Some(error) = response.pointer("/errors/0/message") {
            return Err(self.diagnose(rejected(error)));
        }
        let hit = |object: &Value| {
            Some(VectorHit {
                key: object["key"].as_f64()? as Key,
                passage: object["passage"].as_f64()? as u32,
                stamp: BASE64_STANDARD.decode(object["stamp"].as_str()?).ok()?.try_into().ok()?,
                similarity: (1.0 - object["_additional"]["distance"].as_f64()? as f32)
                    .clamp(-1.0, 1.0),
            })
        };
        let objects = response["data"]["Get"][&self.name].as_array();
        let hits = objects.and_then(|objects| objects.iter().map(hit).collect());
        hits.ok_or_else(|| rejected("the query response has an unexpected form"))
    }
}

/// The local log's content in memory.
#[derive(Default)]
struct Catalog {
    items: BTreeMap<Key, Content>,
    /// Keys that are not in `items` but may still have vectors in Weaviate.
    tombstones: BTreeSet<Key>,
    changes: usize,
}

impl Catalog {
    fn apply(&mut self, change: &Change) {
        self.changes += 1;
        if let Some(content) = change.content.clone() {
            self.items.insert(change.key, content);
            self.tombstones.remove(&change.key);
        } else {
            self.items.remove(&change.key);
            self.tombstones.insert(change.key);
        }
    }

    /// Returns the `where` argument with the shorter of the allowed and the denied keys, or `None`
    /// if no key is allowed.
    fn condition(&self, filter: KeyFilter<'_>) -> Option<String> {
        let (allowed, mut denied): (Vec<Key>, Vec<Key>) =
            self.items.keys().partition(|&&key| filter(key));
        denied.extend(&self.tombstones);
        let (operator, keys) = match (allowed.len(), denied.len()) {
            (0, _) => return None,
            (_, 0) => return Some(String::new()),
            (allowed_count, denied_count) if allowed_count <= denied_count => {
                ("ContainsAny", allowed)
            }
            _ => ("ContainsNone", denied),
        };
        Some(format!(" where:{{path:[\"key\"] operator:{operator} valueInt:{}}}", json!(keys)))
    }
}

struct WeaviateIndex {
    collection: Collection,
    dir: PathBuf,
    dimension: usize,
    /// Its holder is the only writer, locally and in Weaviate. Lock it before `catalog`.
    log: Mutex<Log>,
    catalog: Mutex<Catalog>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl WeaviateIndex {
    fn append(&self, log: &mut Log, change: &Change) -> Result<()> {
        log.append(change)?;
        lock(&self.catalog).apply(change);
        Ok(())
    }

    fn compact_log(&self, log: &mut Log) -> Result<()> {
        let items = {
            let catalog = lock(&self.catalog);
            if !catalog.tombstones.is_empty() || catalog.changes <= 3 * catalog.items.len() {
                return Ok(());
            }
            catalog.items.clone()
        };
        let path = self.dir.join(NEXT_LOG_FILE);
        let mut next = log.create_like(&path)?;
        let count = items.len();
        for (key, content) in items {
            next.append(&Change { key, content: Some(content), values: Vec::new() })?;
        }
        files::rename(&path, &self.dir.join(LOG_FILE))?;
        *log = next;
        lock(&self.catalog).changes = count;
        Ok(())
    }
}

impl VectorIndex for WeaviateIndex {
    fn put(&self, key: Key, stamp: Stamp, vectors: &[Vec<f32>], record: &[u8]) -> Result<()> {
        let Change { content, values, .. } =
            Change::put(key, stamp, vectors, record, self.dimension)?;
        let passages: Vec<(u32, &[f32])> = (0..).zip(values.chunks_exact(self.dimension)).collect();
        let mut log = lock(&self.log);
        // The key is a tombstone until all of its vectors are stored.
        self.append(&mut log, &Change::removal(key))?;
        self.collection.delete_keys(&[key])?;
        for batch in passages.chunks(BATCH_MAX) {
            self.collection.insert(key, stamp, batch)?;
        }

        self.append(&mut log, &Change { key, content, values: Vec::new() })
    }

    fn remove(&self, key: Key) -> Result<()> {
        match self.stamp(key) {
            Some(_) => self.append(&mut lock(&self.log), &Change::removal(key)),
            None => Ok(()),
        }
    }

    fn stamp(&self, key: Key) -> Option<Stamp> {
        lock(&self.catalog).items.get(&key).map(|content| content.stamp)
    }

    fn record(&self, key: Key) -> Option<Vec<u8>> {
        lock(&self.catalog).items.get(&key).map(|content| content.record.to_vec())
    }

    fn stamps(&self) -> Vec<(Key, Stamp)> {
        lock(&self.catalog).items.iter().map(|(key, content)| (*key, content.stamp)).collect()
    }

    fn search(&self, query: &[f32], limit: usize, filter: KeyFilter<'_>) -> Result<Vec<VectorHit>> {
        let query = normalize(&[query], self.dimension)?;
        let (mut hits, mut outdated) = (Vec::new(), BTreeSet::new());
        for _ in 0..QUERY_ATTEMPTS_MAX {
            let condition =
                lock(&self.catalog).condition(&|key| filter(key) && !outdated.contains(&key));
            let Some(condition) = condition.filter(|_| limit > 0) else { break };
            hits = self.collection.nearest(&query, limit, &condition)?;
            let (returned, mut catalog) = (hits.len(), lock(&self.catalog));
            hits.retain(|hit| match catalog.items.get(&hit.key) {
                Some(content) if content.stamp == hit.stamp && hit.passage < content.count => {
                    filter(hit.key)
                }
                Some(_) => {
                    outdated.insert(hit.key);
                    false
                }
                None => {
                    catalog.tombstones.insert(hit.key);
                    false
                }
            });
            if hits.len() == returned {
                break;
            }
        }
        Ok(rank(hits, limit))
    }

    /// With `ASYNC_INDEXING`, only a shard's status shows the queue: `vectorQueueSize` stays 0.
    fn has_queued_vectors(&self) -> Result<bool> {
        let Collection { client, name } = &self.collection;
        let shards = client.send(Method::GET, &format!("/schema/{name}/shards"), None)?;
        let shards = shards.as_array().ok_or_else(|| rejected("the shards are not a list"))?;
        Ok(shards.iter().any(|shard| shard["status"] == "INDEXING"))
    }

    fn count(&self) -> usize {
        lock(&self.catalog).items.values().map(|content| content.count as usize).sum()
    }

    fn maintain(&self, stop: &AtomicBool) -> Result<bool> {
        let mut changed = false;
        while !stop.load(Ordering::Relaxed) {
            let mut log = lock(&self.log);
            let keys: Vec<Key> =
                lock(&self.catalog).tombstones.iter().copied().take(BATCH_MAX).collect();
            if keys.is_empty() {
                self.compact_log(&mut log)?;
                break;
            }
            self.collection.delete_keys(&keys)?;
            let mut catalog = lock(&self.catalog);
            for key in &keys {
                catalog.tombstones.remove(key);
            }
            changed = true;
        }
        Ok(changed)
    }
}
