//! What a node knows about one tenant: its catalog, what the index holds, and the work between.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};

use api_ops::meta::query::catalog::{Catalog, Entry, Fixed, MediaTypeOf, PageCache, PagedMap};
use api_ops::meta::query::vectorization::Plan;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::{Reader, TableError};
use api_search::{Cause, Embedder, Stats};
use api_search_extract::VERSION;
use api_search_index::{IndexError, Key, Stamp, StoredRecord, TERMS_VERSION, VectorIndex};
use node_base::{ProviderId, TenantId, VersionId};
use roaring::RoaringBitmap;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, RwLock};

use crate::content::{is_stamp_of_version, stamp};
use crate::failures::Failures;
use crate::ocr::Ocr;
use crate::pacing::CatalogDeferral;
use crate::text_record::{ScanMark, TextDetails, TextRecord};
use crate::waiters::Progress;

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

/// The records of one key in the keyword index, including uncommitted ones.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Indexed {
    pub(crate) stamp: u64,
    pub(crate) wanted_content: u64,
    pub(crate) content: u64,
    pub(crate) digest: Option<Stamp>,
}

impl Fixed for Indexed {
    const BYTES: usize = <((u64, u64), (u64, Option<Stamp>))>::BYTES;

    fn write(self, bytes: &mut [u8]) {
        ((self.stamp, self.wanted_content), (self.content, self.digest)).write(bytes);
    }

    fn read(bytes: &[u8]) -> Self {
        let ((stamp, wanted_content), (content, digest)) = Fixed::read(bytes);
        Self { stamp, wanted_content, content, digest }
    }
}

/// Returns whether the index holds what the catalog says of a key.
fn is_current(entry: Option<Entry>, indexed: Option<Indexed>) -> bool {
    match (entry.filter(|entry| entry.item().is_some()), indexed) {
        (None, None) => true,
        (Some(entry), Some(indexed)) => {
            indexed.stamp == item_stamp(entry.name_digest, entry.file.map(|file| file.version))
                && indexed.content == indexed.wanted_content
        }
        _ => false,
    }
}

/// Returns whether a stamp of content belongs to another version than a file's entry.
fn is_other_version(entry: Option<Entry>, content: u64) -> bool {
    let file = entry.and_then(|entry| entry.file);
    file.is_some_and(|file| !is_stamp_of_version(file.version, content))
}

/// Changes with an item's name and version.
pub(crate) fn item_stamp(name_digest: u64, version: Option<VersionId>) -> u64 {
    stamp(&(name_digest, version, VERSION, TERMS_VERSION))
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
    pub(crate) deferral: CatalogDeferral,
    /// The keys that the index had at startup. `None` once the catalog is loaded.
    stored_keys: Option<PagedMap<Target, Key>>,
    pub(crate) indexed: PagedMap<Key, Indexed>,
    /// Whether the index's files may hold anything of the tenant, including removed items.
    pub(crate) has_indexed: bool,
    pub(crate) failures: Failures,
    /// The files that may have scanned pages.
    scans: BTreeMap<ScanMark, RoaringBitmap>,
    /// Those that the OCR lane has looked at in its current round.
    pub(crate) visited_scans: RoaringBitmap,
    /// See [`TextDetails::is_reread`].
    pub(crate) reread: RoaringBitmap,
    /// The keys whose committed records differ from the catalog.
    pub(crate) pending: RoaringBitmap,
    /// The files whose committed text may be from another version than the catalog's.
    pub(crate) superseded: RoaringBitmap,
    /// For a key that is pending here or in `vectors`: the number in the tenant's feed of the
    /// change that made it so. A key that was found at startup has none.
    pub(crate) pending_since: PagedMap<Key, u64>,
    /// Pending files whose last extraction could not be carried out, and whose last two.
    retried: RoaringBitmap,
    stalled: RoaringBitmap,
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
    /// As last reported, for the times when `state` is locked.
    pub(crate) embedding_error: Mutex<Option<String>>,
}

impl Tenant {
    pub(crate) fn new(id: TenantId, media_type_of: MediaTypeOf, cache: &PageCache) -> Self {
        let state = TenantState {
            catalog: Catalog::new(id, media_type_of, cache),
            deferral: CatalogDeferral::default(),
            stored_keys: Some(PagedMap::new(cache)),
            indexed: PagedMap::new(cache),
            has_indexed: false,
            failures: Failures::new(cache),
            scans: BTreeMap::new(),
            visited_scans: RoaringBitmap::new(),
            reread: RoaringBitmap::new(),
            pending: RoaringBitmap::new(),
            superseded: RoaringBitmap::new(),
            pending_since: PagedMap::new(cache),
            retried: RoaringBitmap::new(),
            stalled: RoaringBitmap::new(),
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
            embedding_error: Mutex::default(),
        }
    }
}

impl TenantState {
    /// Takes over a record of the index at startup.
    pub(crate) fn restore(&mut self, record: StoredRecord<'_>) -> Result<(), IndexError> {
        if record.is_text {
            self.record_text(record.key, Some(TextRecord::decode(record.bytes)?));
        } else if let Some(stored_keys) = &mut self.stored_keys {
            let name: NameRecord = postcard::from_bytes(record.bytes)?;
            stored_keys.insert(Target::Item(name.item), record.key);
            self.record_name(record.key, name);
        }
        Ok(())
    }

    pub(crate) fn record_name(&mut self, key: Key, record: NameRecord) {
        self.has_indexed = true;
        let mut indexed = self.indexed.get(key).unwrap_or_default();
        (indexed.stamp, indexed.wanted_content) = (record.stamp, record.content);
        self.indexed.insert(key, indexed);
    }

    pub(crate) fn record_text(&mut self, key: Key, record: Option<TextRecord>) {
        let none = TextRecord { content: 0, digest: Ok(None), details: TextDetails::default() };
        let TextRecord { content, digest, details } = record.unwrap_or(none);
        self.failures.set(key, details.gap);
        for keys in self.scans.values_mut().chain([&mut self.visited_scans, &mut self.reread]) {
            keys.remove(key);
        }
        if let Some(mark) = details.scan {
            self.scans.entry(mark).or_default().insert(key);
        }
        self.reread.extend(details.is_reread.then_some(key));
        let digest = digest.unwrap_or_default();
        let indexed = self.indexed.get(key).unwrap_or_default();
        // A lane may be ahead of the catalog, and the former text stays until the next commit.
        if indexed.digest.is_some() && is_other_version(self.catalog.entries().get(key), content) {
            self.superseded.insert(key);
        }
        if indexed.digest != digest && !details.is_reread {
            for collection in self.vectors.collections.values_mut() {
                collection.ready.remove(key);
            }
        }
        self.indexed.insert(key, Indexed { content, digest, ..indexed });
    }

    pub(crate) fn record_removal(&mut self, key: Key) {
        self.record_text(key, None);
        self.indexed.remove(key);
        self.pending_since.remove(key);
    }

    /// Notes whether an attempt to index a key could be carried out.
    pub(crate) fn record_attempt(&mut self, key: Key, is_carried_out: bool) {
        if is_carried_out {
            self.retried.remove(key);
            self.stalled.remove(key);
        } else if !self.retried.insert(key) {
            self.stalled.insert(key);
        }
    }

    pub(crate) fn progress(&self) -> Progress<'_> {
        Progress { keywords: &self.pending, vectors: &self.vectors.pending, stalled: &self.stalled }
    }

    /// Returns the keys for which the index differs from the catalog.
    fn outdated(&self, keys: &RoaringBitmap) -> RoaringBitmap {
        let (mut entry, mut indexed) = (self.catalog.entries().cursor(), self.indexed.cursor());
        keys.iter().filter(|key| !is_current(entry(*key), indexed(*key))).collect()
    }

    /// Returns the keys that have the text of another version than the catalog's.
    fn find_superseded(&self, keys: &RoaringBitmap) -> RoaringBitmap {
        let (mut entry, mut indexed) = (self.catalog.entries().cursor(), self.indexed.cursor());
        let is_superseded = |key: &Key| {
            let text = indexed(*key).filter(|it| it.digest.is_some());
            text.is_some_and(|text| is_other_version(entry(*key), text.content))
        };
        keys.iter().filter(is_superseded).collect()
    }

    /// Brings the catalog up to this snapshot and queues what changed. Returns how many items did.
    pub(crate) fn catch_up(
        &mut self,
        tables: &dyn Reader,
        new_key: &dyn Fn() -> Key,
    ) -> Result<u64, TableError> {
        let mut stored_key = |target| self.stored_keys.as_mut()?.remove(target);
        self.catalog.catch_up(tables, &mut |target| stored_key(target).unwrap_or_else(new_key))?;
        let changes = self.catalog.take_changes();
        if self.stored_keys.take().is_some() {
            let keys: RoaringBitmap = self.indexed.range(0, Key::MAX).map(|(key, _)| key).collect();
            self.backlog = self.outdated(&(keys | changes.items));
            self.pending |= &self.backlog;
            self.superseded = self.find_superseded(&self.backlog);
            return Ok(self.backlog.len());
        }
        for &(key, sequence) in &changes.sequences {
            if !self.pending.contains(key) && !self.vectors.pending.contains(key) {
                self.pending_since.insert(key, sequence);
            }
        }
        let superseded = self.find_superseded(&changes.items);
        self.superseded |= superseded;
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

    /// Returns whether the catalog has been loaded since the index was opened.
    pub(crate) fn has_catalog(&self) -> bool {
        self.stored_keys.is_none()
    }

    /// Takes the `awaited` keys from the embedding queue, or else the newest. Returns none until
    /// the catalog is loaded: their files would look deleted, and lose their vectors.
    pub(crate) fn take_keys_to_embed(&mut self, awaited: &RoaringBitmap, count: usize) -> Vec<Key> {
        if !self.has_catalog() {
            return Vec::new();
        }
        let source = if awaited.is_empty() { &self.vectors.queue } else { awaited };
        let keys: Vec<Key> = source.iter().rev().take(count).collect();
        self.vectors.queue -= keys.iter().collect::<RoaringBitmap>();
        keys
    }

    /// Settles the keys that a commit has made searchable. Those that changed again are queued.
    pub(crate) fn settle(&mut self) {
        let written = std::mem::take(&mut self.written);
        let outdated = self.outdated(&written);
        self.superseded = (&self.superseded - &written) | self.find_superseded(&outdated);
        let current = written - &outdated;
        self.pending -= &current;
        self.pending |= &outdated;
        self.queue |= outdated;
        self.vectors.enqueue(&current);
    }

    /// Returns the images, or the other files, that OCR has not read with the current settings.
    pub(crate) fn unread_scans(&self, ocr: &Ocr, is_image: bool) -> RoaringBitmap {
        let Some(profile) = ocr.profile(is_image) else { return RoaringBitmap::new() };
        let is_unread =
            |mark: &ScanMark| mark.is_image == is_image && mark.profile != Some(profile);
        let unread = self.scans.iter().filter(|(mark, _)| is_unread(mark));
        unread.fold(RoaringBitmap::new(), |all, (_, keys)| all | keys) & self.catalog.items()
    }

    /// Returns the files that this node is going to read with OCR.
    pub(crate) fn pending_scans(&self, ocr: &Ocr) -> RoaringBitmap {
        if !ocr.is_working() {
            return RoaringBitmap::new();
        }
        self.unread_scans(ocr, false) | self.unread_scans(ocr, true)
    }

    /// Returns the files that are not fully searchable and not pending OCR, each under one cause.
    pub(crate) fn failed(&self, pending_scans: &RoaringBitmap) -> BTreeMap<Cause, RoaringBitmap> {
        let mut failed = self.failures.keys().clone();
        let refused: RoaringBitmap = self.vectors.failures.keys().collect();
        failed.insert(Cause::NotEmbedded, failed.values().fold(refused, |rest, keys| rest - keys));
        for keys in failed.values_mut() {
            *keys &= self.catalog.items();
            *keys -= pending_scans;
        }
        failed
    }

    pub(crate) fn stats(&self, ocr: &Ocr) -> Stats {
        let scans = self.pending_scans(ocr);
        let vectors = &self.vectors;
        let is_stalled = vectors.error.is_some() || !vectors.provider_errors.is_empty();
        Stats {
            documents: self.indexed.len(),
            keyword_pending: self.pending.union_len(&scans),
            vector_pending: match vectors.plan {
                Some(_) => vectors.pending.union_len(&self.pending),
                None => 0,
            },
            failed: self.failed(&scans).values().map(RoaringBitmap::len).sum(),
            vectors: vectors.collections.values().map(|it| it.index.count() as u64).sum(),
            stalled_tenants: u64::from(is_stalled),
            ..Stats::default()
        }
    }
}
