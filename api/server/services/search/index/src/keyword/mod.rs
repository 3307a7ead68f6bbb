//! The keyword index of one node: names and texts of all tenants, in tantivy.

mod accumulator;
mod analyzer;
mod bounded;
mod clause;
mod corpus;
mod cursor;
mod encrypted;
mod fold;
mod grammar;
mod highlight;
mod matcher;
mod merges;
mod name_highlight;
mod pattern;
mod query;
mod schema;
mod score;
mod snapshot;
mod spelling;
#[cfg(test)]
mod tests;
mod tokenizer;
mod vocabulary;
mod words;
mod writer;

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_search_types::QUERY_BYTES_MAX;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use tantivy::directory::Directory;
use tantivy::schema::Schema;
use tantivy::{Index, IndexReader, IndexSettings, ReloadPolicy};

pub use schema::{TERMS_VERSION, TextPart};
pub use score::{Matches, TextMatch};
pub use snapshot::StoredRecord;

use crate::error::classify;
use crate::{IndexCipher, IndexError, Key, KeyFilter, Result, Tenant, check_key, files};
use bounded::BoundedDirectory;
use encrypted::EncryptedDirectory;
use merges::Merges;
use query::Syntax;
use schema::{Fields, Kind};
use snapshot::Snapshot;
use tokenizer::StemTokenizer;
use writer::Writer;

/// Increase this when existing documents become unreadable, so that nodes rebuild their indexes.
const FORMAT_VERSION: u8 = 1;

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
    /// Encrypted files are verified as they are read.
    pub fn open(dir: &Path, cipher: Option<IndexCipher>) -> Result<Self> {
        files::create_dir(dir)?;
        guard(|| {
            let (fields, schema) = Fields::new();
            let directory = BoundedDirectory::open(dir).map_err(classify)?;
            let merges = Merges { files: directory.clone(), is_encrypted: cipher.is_some() };
            let directory: Box<dyn Directory> = match cipher {
                Some(cipher) => Box::new(EncryptedDirectory::new(directory, cipher)),
                None => Box::new(directory),
            };
            add_missing_fields(&*directory, &schema)?;
            let index = Index::builder()
                .schema(schema)
                .settings(settings())
                .open_or_create(directory)
                .map_err(classify)?;
            for name in [schema::TEXT_TOKENIZER, schema::NAME_TOKENIZER] {
                index.tokenizers().register(name, StemTokenizer::default());
            }
            read_cursor(&index)?;
            if !merges.is_encrypted
                && let Some(path) = index.validate_checksum().map_err(classify)?.iter().next()
            {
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
            let writer = Mutex::new(Writer::open(&index, fields, ids, merges)?);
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

    /// Visits the records of all committed names and texts, in no particular order.
    pub fn for_each_record(&self, visit: impl FnMut(StoredRecord<'_>) -> Result<()>) -> Result<()> {
        guard(|| self.snapshot().for_each_record(visit))
    }

    /// Sets an item's name and record (at most 16 KiB). Its text is unchanged.
    pub fn put_name(&self, tenant: Tenant, key: Key, name: &str, record: &[u8]) -> Result<()> {
        check_key(key)?;
        let mut writer = self.writer();
        let document =
            self.fields.name_document(&mut writer.analyzer, tenant, key, name, record)?;
        writer.put(Kind::Name.id(key), document)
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
        let mut writer = self.writer();
        let document =
            self.fields.text_document(&mut writer.analyzer, tenant, key, parts, record)?;
        writer.put(Kind::Text.id(key), document)
    }

    /// Removes an item's text and keeps its name.
    pub fn remove_text(&self, key: Key) -> Result<()> {
        check_key(key)?;
        self.writer().delete(Kind::Text.id(key))
    }

    /// Removes an item.
    pub fn remove(&self, key: Key) -> Result<()> {
        check_key(key)?;
        let mut writer = self.writer();
        writer.delete(Kind::Name.id(key))?;
        writer.delete(Kind::Text.id(key))
    }

    /// Removes the committed items of all other tenants, and rewrites the files that hold their
    /// text in the background. Call it before any other write, when no merge is running.
    pub fn retain_tenants(&self, is_kept: &dyn Fn(Tenant) -> bool) -> Result<()> {
        let mut affected = BTreeSet::new();
        for (reader, info) in self.snapshot().segments() {
            for doc in (0..reader.max_doc()).filter(|doc| !is_kept(info.tenant(*doc))) {
                affected.insert(reader.segment_id());
                if !reader.is_deleted(doc) {
                    self.writer().delete(info.id(doc))?;
                }
            }
        }
        if affected.is_empty() {
            return Ok(());
        }
        self.writer().pause_merges();
        self.commit(&self.cursor()?.unwrap_or_default())?;
        let snapshot = self.snapshot();
        let segments = snapshot.segments().map(|(reader, _)| reader.segment_id());
        self.writer().rewrite(segments.filter(|id| affected.contains(id)));
        Ok(())
    }

    /// Atomically stores all changes and the caller's cursor. After an error, reopen the index and
    /// continue from its cursor.
    pub fn commit(&self, cursor: &[u8]) -> Result<()> {
        let mut payload = [&[FORMAT_VERSION], cursor].concat();
        payload.extend(crc32c::crc32c(&payload).to_le_bytes());
        let mut writer = self.writer();
        guard(|| {
            writer.commit(&BASE64_STANDARD.encode(payload))?;
            self.reader.reload().map_err(classify)?;
            let next = Snapshot::load(self.reader.searcher(), self.fields, Some(&self.snapshot()))?;
            *self.snapshot.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(next);
            Ok(())
        })
        // Tantivy's threads do not say why they failed.
        .map_err(|error| self.cursor().err().unwrap_or(error))
    }

    /// Returns an item's committed text and its record, which is empty if an earlier release stored
    /// the text.
    pub fn text(&self, key: Key) -> Result<Option<(Vec<TextPart>, Vec<u8>)>> {
        check_key(key)?;
        let snapshot = self.snapshot();
        guard(|| match snapshot.find_text(key)? {
            Some((_, address)) => {
                snapshot.with_text(address, |stored| Some((stored.parts(), stored.record.to_vec())))
            }
            None => Ok(None),
        })
    }

    /// Finds a tenant's items that match a query. Only keys that pass `filter` are scored, and only
    /// their words complete or correct the query.
    pub fn search(&self, tenant: Tenant, query: &str, filter: KeyFilter<'_>) -> Result<Matches> {
        self.evaluate(tenant, query, Syntax::Operators, filter)
    }

    /// Like [`search`](Self::search), for a text in which nothing is an operator.
    pub fn search_plain(
        &self,
        tenant: Tenant,
        text: &str,
        filter: KeyFilter<'_>,
    ) -> Result<Matches> {
        self.evaluate(tenant, text, Syntax::Plain, filter)
    }

    fn evaluate(
        &self,
        tenant: Tenant,
        query: &str,
        syntax: Syntax,
        filter: KeyFilter<'_>,
    ) -> Result<Matches> {
        if query.len() > QUERY_BYTES_MAX {
            let message = format!("the query is longer than {QUERY_BYTES_MAX} bytes");
            return Err(IndexError::Invalid(message));
        }
        guard(|| score::evaluate(&self.snapshot(), tenant, query, syntax, filter))
    }

    fn snapshot(&self) -> Arc<Snapshot> {
        Arc::clone(&self.snapshot.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn writer(&self) -> MutexGuard<'_, Writer> {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn settings() -> IndexSettings {
    IndexSettings {
        docstore_compress_dedicated_thread: false,
        // Each highlight decompresses a block.
        docstore_blocksize: 4 << 10,
        ..Default::default()
    }
}

/// Gives an index of an earlier release the current schema. Its segments stay as they are, and
/// have no terms in the added fields.
fn add_missing_fields(directory: &dyn Directory, schema: &Schema) -> Result<()> {
    if !directory.exists(Path::new("meta.json")).map_err(|error| classify(error.into()))? {
        return Ok(());
    }
    let mut metas =
        Index::open(directory.box_clone()).and_then(|it| it.load_metas()).map_err(classify)?;
    let is_start =
        metas.schema.fields().zip(schema.fields()).all(|(old, new)| old.1.name() == new.1.name());
    if is_start && metas.schema.num_fields() < schema.num_fields() {
        (metas.schema, metas.index_settings) = (schema.clone(), settings());
        let json = serde_json::to_vec(&metas).map_err(|error| classify(error.into()))?;
        directory.atomic_write(Path::new("meta.json"), &json)?;
    }
    Ok(())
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
