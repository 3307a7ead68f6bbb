//! The keyword index of one node: names and texts of all tenants, in tantivy.

mod highlight;
mod query;
mod schema;
mod score;
mod snapshot;
#[cfg(test)]
mod tests;
mod words;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_search_types::QUERY_BYTES_MAX;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use roaring::RoaringBitmap;
use tantivy::directory::MmapDirectory;
use tantivy::indexer::IndexWriterOptions;
use tantivy::{
    Index, IndexReader, IndexSettings, IndexWriter, ReloadPolicy, TantivyDocument, Term,
};

pub use schema::TextPart;
pub use score::Matches;

use crate::error::classify;
use crate::{IndexError, Key, KeyFilter, Result, Tenant, check_key, files};
use schema::{Fields, Kind};
use snapshot::Snapshot;

/// Increase this when the schema or the tokenizer changes, so that nodes rebuild their indexes.
const FORMAT_VERSION: u8 = 1;
/// The writer flushes a segment when it has buffered this much.
const WRITER_BYTES: usize = 96 << 20;

/// An item in the index, with the records that the caller stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The item's key.
    pub key: Key,
    /// The record stored with the name. Empty if the item has only a text.
    pub record: Vec<u8>,
    /// The record stored with the text, if there is a text.
    pub text_record: Option<Vec<u8>>,
}

struct Writer {
    inner: IndexWriter,
    /// The ids of all documents, committed or not. Deleting an id costs a lookup in every segment,
    /// which new items can skip.
    ids: RoaringBitmap,
}

impl Writer {
    fn delete(&mut self, fields: &Fields, id: u32) {
        if self.ids.remove(id) {
            self.inner.delete_term(Term::from_field_u64(fields.id, u64::from(id)));
        }
    }
}

/// A full-text index. Changes become visible and durable together at [`commit`](Self::commit).
pub struct KeywordIndex {
    index: Index,
    fields: Fields,
    reader: IndexReader,
    writer: Mutex<Writer>,
    snapshot: Mutex<Arc<Snapshot>>,
}

impl KeywordIndex {
    /// Opens or creates the index in a directory, and verifies the checksums of its files.
    pub fn open(dir: &Path) -> Result<Self> {
        files::create_dir(dir)?;
        guard(|| {
            let (fields, schema) = Fields::new();
            let directory = MmapDirectory::open(dir).map_err(|error| classify(error.into()))?;
            let settings =
                IndexSettings { docstore_compress_dedicated_thread: false, ..Default::default() };
            let index = Index::builder()
                .schema(schema)
                .settings(settings)
                .open_or_create(directory)
                .map_err(classify)?;
            index.tokenizers().register(schema::TOKENIZER, words::StemTokenizer::new());
            read_cursor(&index)?;
            if let Some(path) = index.validate_checksum().map_err(classify)?.iter().next() {
                return Err(IndexError::Corrupt(format!("{} fails its checksum", path.display())));
            }
            let reader: IndexReader = index
                .reader_builder()
                .reload_policy(ReloadPolicy::Manual)
                .doc_store_cache_num_blocks(0)
                .try_into()
                .map_err(classify)?;
            let snapshot = Snapshot::load(reader.searcher(), fields, None)?;
            let ids = snapshot.segments().flat_map(|(_, info)| info.live_ids()).collect();
            let options = IndexWriterOptions::builder()
                .memory_budget_per_thread(WRITER_BYTES)
                .num_merge_threads(1)
                .build();
            let inner: IndexWriter = index.writer_with_options(options).map_err(classify)?;
            // A crash leaves files behind whose names the next commit may need.
            inner.garbage_collect_files().wait().map_err(classify)?;
            let writer = Mutex::new(Writer { inner, ids });
            Ok(Self { index, fields, reader, writer, snapshot: Mutex::new(Arc::new(snapshot)) })
        })
    }

    /// Deletes the index in a directory. Drop it first.
    pub fn destroy(dir: &Path) -> Result<()> {
        files::remove_dir(dir)
    }

    /// Returns the cursor of the last commit.
    pub fn cursor(&self) -> Result<Option<Vec<u8>>> {
        read_cursor(&self.index)
    }

    /// Returns all committed items, in key order.
    pub fn entries(&self) -> Result<Vec<Entry>> {
        let mut entries = BTreeMap::new();
        guard(|| {
            self.snapshot().for_each_record(|id, record| {
                let (key, kind) = Kind::split(id);
                let empty = Entry { key, record: Vec::new(), text_record: None };
                let entry = entries.entry(key).or_insert(empty);
                match kind {
                    Kind::Name => entry.record = record.to_vec(),
                    Kind::Text => entry.text_record = Some(record.to_vec()),
                }
            })
        })?;
        Ok(entries.into_values().collect())
    }

    /// Sets an item's name and record (at most 16 KiB). Its text is unchanged.
    pub fn put_name(&self, tenant: Tenant, key: Key, name: &str, record: &[u8]) -> Result<()> {
        check_key(key)?;
        self.put(Kind::Name.id(key), self.fields.name_document(tenant, key, name, record)?)
    }

    /// Sets an item's text and the text's record (at most 16 KiB).
    pub fn put_text(
        &self,
        tenant: Tenant,
        key: Key,
        parts: &[TextPart],
        record: &[u8],
    ) -> Result<()> {
        check_key(key)?;
        self.put(Kind::Text.id(key), self.fields.text_document(tenant, key, parts, record)?)
    }

    fn put(&self, id: u32, document: TantivyDocument) -> Result<()> {
        let mut writer = self.writer();
        writer.delete(&self.fields, id);
        writer.inner.add_document(document).map_err(classify)?;
        writer.ids.insert(id);
        Ok(())
    }

    /// Removes an item's text and keeps its name.
    pub fn remove_text(&self, key: Key) -> Result<()> {
        check_key(key)?;
        self.writer().delete(&self.fields, Kind::Text.id(key));
        Ok(())
    }

    /// Removes an item.
    pub fn remove(&self, key: Key) -> Result<()> {
        check_key(key)?;
        let mut writer = self.writer();
        writer.delete(&self.fields, Kind::Name.id(key));
        writer.delete(&self.fields, Kind::Text.id(key));
        Ok(())
    }

    /// Atomically stores all changes and the caller's cursor. After an error, reopen the index and
    /// continue from its cursor.
    pub fn commit(&self, cursor: &[u8]) -> Result<()> {
        let mut payload = [&[FORMAT_VERSION], cursor].concat();
        payload.extend(crc32c::crc32c(&payload).to_le_bytes());
        let mut writer = self.writer();
        guard(|| {
            let mut commit = writer.inner.prepare_commit().map_err(classify)?;
            commit.set_payload(&BASE64_STANDARD.encode(payload));
            commit.commit().map_err(classify)?;
            self.reader.reload().map_err(classify)?;
            let next = Snapshot::load(self.reader.searcher(), self.fields, Some(&self.snapshot()))?;
            *self.snapshot.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(next);
            Ok(())
        })
        // Tantivy's threads do not say why they failed.
        .map_err(|error| self.cursor().err().unwrap_or(error))
    }

    /// Returns an item's committed text.
    pub fn text(&self, key: Key) -> Result<Option<Vec<TextPart>>> {
        check_key(key)?;
        let snapshot = self.snapshot();
        guard(|| match snapshot.find_text(key)? {
            Some((_, address)) => snapshot.with_text(address, |stored| Some(stored.parts())),
            None => Ok(None),
        })
    }

    /// Finds a tenant's items that have any word of the query, all of its `"phrases"` and none of
    /// its `-exclusions`. `filter` is called once for each of them.
    pub fn search(&self, tenant: Tenant, query: &str, filter: KeyFilter<'_>) -> Result<Matches> {
        if query.len() > QUERY_BYTES_MAX {
            let message = format!("the query is longer than {QUERY_BYTES_MAX} bytes");
            return Err(IndexError::Invalid(message));
        }
        let clauses = query::parse(query);
        guard(|| score::evaluate(self.snapshot(), tenant, clauses, filter))
    }

    fn snapshot(&self) -> Arc<Snapshot> {
        Arc::clone(&self.snapshot.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn writer(&self) -> MutexGuard<'_, Writer> {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The payload of a commit is base64 of the format version, the cursor and their CRC-32C.
fn read_cursor(index: &Index) -> Result<Option<Vec<u8>>> {
    let metas = index.load_metas().map_err(classify)?;
    if metas.payload.is_none() && metas.segments.is_empty() {
        return Ok(None);
    }
    let bytes = BASE64_STANDARD.decode(metas.payload.unwrap_or_default()).unwrap_or_default();
    match files::strip_checksum(&bytes) {
        Some([FORMAT_VERSION, cursor @ ..]) => Ok(Some(cursor.to_vec())),
        _ => Err(IndexError::Corrupt("the last commit is damaged or in another format".into())),
    }
}

/// Tantivy's decoders panic on damaged bytes.
fn guard<T>(work: impl FnOnce() -> Result<T>) -> Result<T> {
    catch_unwind(AssertUnwindSafe(work))
        .unwrap_or_else(|_| Err(IndexError::Corrupt("a file cannot be decoded".into())))
}
