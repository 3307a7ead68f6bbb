//! A committed state of the index. What it knows about each document stays in the mapped files.

use std::collections::BTreeMap;
use std::sync::Arc;

use tantivy::columnar::ColumnValues;
use tantivy::fieldnorm::FieldNormReader;
use tantivy::schema::{IndexRecordOption, Value};
use tantivy::{
    DocAddress, DocId, DocSet, Searcher, SegmentReader, TERMINATED, TantivyDocument, Term,
};

use super::schema::{self, Fields, Kind};
use crate::error::classify;
use crate::{IndexError, KEY_BOUND, Key, Result, Tenant};

/// What the caller stored with a name or a text.
#[derive(Clone, Copy, Debug)]
pub struct StoredRecord<'a> {
    /// The item's tenant.
    pub tenant: Tenant,
    /// The item's key.
    pub key: Key,
    /// Whether the record belongs to the text and not to the name.
    pub is_text: bool,
    /// The record.
    pub bytes: &'a [u8],
}

/// The live, non-empty documents of one kind.
#[derive(Clone, Copy, Default)]
pub(super) struct FieldTotals {
    pub(super) documents: u64,
    pub(super) words: u64,
}

#[derive(Clone, Default)]
pub(super) struct TenantInfo {
    /// Indexed by [`Kind`].
    pub(super) totals: [FieldTotals; 2],
    pub(super) key_bound: Key,
}

#[derive(Clone)]
pub(super) struct SegmentInfo {
    reader: SegmentReader,
    ids: Arc<dyn ColumnValues<u64>>,
    /// The high and low halves.
    tenant_ids: [Arc<dyn ColumnValues<u64>>; 2],
    /// Indexed by [`Kind`].
    lengths: [FieldNormReader; 2],
    pub(super) tenants: BTreeMap<Tenant, TenantInfo>,
}

impl SegmentInfo {
    fn load(reader: &SegmentReader, fields: &Fields) -> Result<Self> {
        // Every document has one value in each column, so its number is the row.
        let column = |name| reader.fast_fields().u64(name).map(|it| it.values).map_err(classify);
        let lengths = |field| reader.get_fieldnorms_reader(field).map_err(classify);
        let mut info = Self {
            reader: reader.clone(),
            ids: column(schema::ID)?,
            tenant_ids: [column(schema::TENANT_HIGH)?, column(schema::TENANT_LOW)?],
            lengths: [lengths(fields.name)?, lengths(fields.text)?],
            tenants: BTreeMap::new(),
        };
        reader.doc_ids_alive().try_for_each(|doc| info.count(doc, 1))?;
        Ok(info)
    }

    /// Returns the same segment after further deletions.
    fn after_deletions(&self, reader: &SegmentReader) -> Result<Self> {
        let mut info = Self { reader: reader.clone(), ..self.clone() };
        let is_gone = |doc: &DocId| reader.is_deleted(*doc) && !self.reader.is_deleted(*doc);
        (0..reader.max_doc()).filter(is_gone).try_for_each(|doc| info.count(doc, -1))?;
        Ok(info)
    }

    /// Adds a document to its tenant's totals, or subtracts it.
    fn count(&mut self, doc: DocId, sign: i64) -> Result<()> {
        let (key, kind) = Kind::split(self.id(doc));
        if key >= KEY_BOUND {
            return Err(IndexError::Corrupt("a key is out of range".into()));
        }
        let (tenant, length) = (self.tenant(doc), i64::from(self.length(kind, doc)));
        let tenant = self.tenants.entry(tenant).or_default();
        let totals = &mut tenant.totals[kind as usize];
        totals.documents = totals.documents.saturating_add_signed(sign * length.signum());
        totals.words = totals.words.saturating_add_signed(sign * length);
        tenant.key_bound = tenant.key_bound.max(key + 1);
        Ok(())
    }

    #[inline]
    pub(super) fn id(&self, doc: DocId) -> u32 {
        self.ids.get_val(doc) as u32
    }

    pub(super) fn tenant(&self, doc: DocId) -> Tenant {
        let [high, low] = &self.tenant_ids;
        u128::from(high.get_val(doc)) << 64 | u128::from(low.get_val(doc))
    }

    /// Returns the number of words in a document.
    #[inline]
    pub(super) fn length(&self, kind: Kind, doc: DocId) -> u32 {
        self.lengths[kind as usize].fieldnorm(doc)
    }

    /// Like [`Self::id`] for many documents, and faster.
    pub(super) fn read_ids(&self, docs: &[DocId], ids: &mut Vec<u64>) {
        ids.resize(docs.len(), 0);
        self.ids.get_vals(docs, ids);
    }

    /// Returns whether all documents are live and belong to one tenant.
    pub(super) fn is_uniform(&self) -> bool {
        self.tenants.len() == 1 && !self.reader.has_deletes()
    }

    /// Returns whether a document is live and belongs to this one of the segment's tenants.
    #[inline]
    pub(super) fn belongs_to(&self, tenant: Tenant, doc: DocId) -> bool {
        (self.tenants.len() == 1 || self.tenant(doc) == tenant) && !self.reader.is_deleted(doc)
    }

    pub(super) fn live_ids(&self) -> impl Iterator<Item = u32> {
        self.reader.doc_ids_alive().map(|doc| self.id(doc))
    }
}

pub(super) struct Snapshot {
    searcher: Searcher,
    pub(super) fields: Fields,
    segments: Vec<Arc<SegmentInfo>>,
}

impl Snapshot {
    /// Reuses what `previous` knows about segments that have not changed.
    pub(super) fn load(
        searcher: Searcher,
        fields: Fields,
        previous: Option<&Self>,
    ) -> Result<Self> {
        let mut segments = Vec::new();
        for reader in searcher.segment_readers() {
            let mut old = previous.into_iter().flat_map(Self::segments);
            segments.push(match old.find(|(old, _)| old.segment_id() == reader.segment_id()) {
                Some((old, info)) if old.num_docs() == reader.num_docs() => Arc::clone(info),
                Some((_, info)) => Arc::new(info.after_deletions(reader)?),
                None => Arc::new(SegmentInfo::load(reader, &fields)?),
            });
        }
        Ok(Self { searcher, fields, segments })
    }

    pub(super) fn segments(&self) -> impl Iterator<Item = (&SegmentReader, &Arc<SegmentInfo>)> {
        self.searcher.segment_readers().iter().zip(&self.segments)
    }

    /// Calls `visit` with the caller's record of every live document.
    pub(super) fn for_each_record(
        &self,
        mut visit: impl FnMut(StoredRecord<'_>) -> Result<()>,
    ) -> Result<()> {
        let missing = || IndexError::Corrupt("a record is missing".into());
        for (reader, info) in self.segments() {
            let column = reader
                .fast_fields()
                .bytes(schema::RECORD)
                .map_err(classify)?
                .ok_or_else(missing)?;
            let mut live = vec![TERMINATED; column.num_terms()];
            for doc in reader.doc_ids_alive() {
                live[column.ords().first(doc).ok_or_else(missing)? as usize] = doc;
            }
            let mut stream = column.dictionary().stream()?;
            for doc in live {
                if !stream.advance() {
                    return Err(missing());
                }
                if doc != TERMINATED {
                    let (id, bytes) = stream.key().split_first_chunk().ok_or_else(missing)?;
                    let (key, kind) = Kind::split(u32::from_be_bytes(*id));
                    let (tenant, is_text) = (info.tenant(doc), kind == Kind::Text);
                    visit(StoredRecord { tenant, key, is_text, bytes })?;
                }
            }
        }
        Ok(())
    }

    /// Finds the document with a key's text.
    pub(super) fn find_text(&self, key: Key) -> Result<Option<(&SegmentReader, DocAddress)>> {
        let term = Term::from_field_u64(self.fields.id, u64::from(Kind::Text.id(key)));
        for (segment, reader) in (0..).zip(self.searcher.segment_readers()) {
            let index = reader.inverted_index(self.fields.id).map_err(classify)?;
            let Some(mut postings) = index.read_postings(&term, IndexRecordOption::Basic)? else {
                continue;
            };
            while postings.doc() != TERMINATED {
                if !reader.is_deleted(postings.doc()) {
                    return Ok(Some((reader, DocAddress::new(segment, postings.doc()))));
                }
                postings.advance();
            }
        }
        Ok(None)
    }

    /// Passes a document's stored text to `read`.
    pub(super) fn with_text<T>(
        &self,
        address: DocAddress,
        read: impl FnOnce(&schema::StoredText<'_>) -> T,
    ) -> Result<T> {
        let document: TantivyDocument = self.searcher.doc(address).map_err(classify)?;
        let bytes = document.get_first(self.fields.stored).and_then(|value| value.as_bytes());
        Ok(read(&schema::StoredText::decode(bytes.unwrap_or_default())?))
    }
}
