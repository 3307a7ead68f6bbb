//! A committed state of the index, with the key, tenant and length of every document in memory.

use std::collections::BTreeMap;
use std::sync::Arc;

use tantivy::postings::{Postings, SegmentPostings};
use tantivy::schema::{Field, IndexRecordOption, Value};
use tantivy::{
    DocAddress, DocId, DocSet, Searcher, SegmentReader, TERMINATED, TantivyDocument, Term,
};

use super::schema::{self, Fields, Kind};
use crate::error::classify;
use crate::{IndexError, KEY_BOUND, Key, Result, Tenant};

/// The tenant number of a deleted document.
const DELETED: u32 = u32::MAX;

#[derive(Clone, Copy)]
pub(super) struct DocumentInfo {
    pub(super) id: u32,
    /// The tenant's number within the segment.
    pub(super) tenant: u32,
    /// In words.
    pub(super) length: u32,
}

/// The live, non-empty documents of one kind.
#[derive(Clone, Copy, Default)]
pub(super) struct FieldTotals {
    pub(super) documents: u64,
    pub(super) words: u64,
}

pub(super) struct TenantInfo {
    pub(super) number: u32,
    /// Indexed by [`Kind`].
    pub(super) totals: [FieldTotals; 2],
    pub(super) key_bound: Key,
}

pub(super) struct SegmentInfo {
    /// Indexed by tantivy's document id.
    pub(super) documents: Vec<DocumentInfo>,
    pub(super) tenants: BTreeMap<Tenant, TenantInfo>,
}

impl SegmentInfo {
    fn load(reader: &SegmentReader, fields: &Fields) -> Result<Self> {
        let column = |name| reader.fast_fields().column_first_or_default::<u64>(name);
        let ids = column(schema::ID).map_err(classify)?;
        let (high, low) = (
            column(schema::TENANT_HIGH).map_err(classify)?,
            column(schema::TENANT_LOW).map_err(classify)?,
        );
        let lengths = [
            reader.get_fieldnorms_reader(fields.name).map_err(classify)?,
            reader.get_fieldnorms_reader(fields.text).map_err(classify)?,
        ];
        let deleted = DocumentInfo { id: 0, tenant: DELETED, length: 0 };
        let mut documents = vec![deleted; reader.max_doc() as usize];
        let mut tenants = BTreeMap::new();
        for doc in reader.doc_ids_alive() {
            let id = ids.get_val(doc) as u32;
            let (key, kind) = Kind::split(id);
            if key >= KEY_BOUND {
                return Err(IndexError::Corrupt("a key is out of range".into()));
            }
            let length = lengths[kind as usize].fieldnorm(doc);
            let number = tenants.len() as u32;
            let tenant = tenants
                .entry(u128::from(high.get_val(doc)) << 64 | u128::from(low.get_val(doc)))
                .or_insert(TenantInfo { number, totals: Default::default(), key_bound: 0 });
            tenant.totals[kind as usize].documents += u64::from(length > 0);
            tenant.totals[kind as usize].words += u64::from(length);
            tenant.key_bound = tenant.key_bound.max(key + 1);
            documents[doc as usize] = DocumentInfo { id, tenant: tenant.number, length };
        }
        Ok(Self { documents, tenants })
    }

    pub(super) fn live_ids(&self) -> impl Iterator<Item = u32> {
        self.documents.iter().filter(|info| info.tenant != DELETED).map(|info| info.id)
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
        let version = |reader: &SegmentReader| (reader.segment_id(), reader.delete_opstamp());
        let mut segments = Vec::new();
        for reader in searcher.segment_readers() {
            let mut old = previous.into_iter().flat_map(Self::segments);
            segments.push(match old.find(|(old, _)| version(old) == version(reader)) {
                Some((_, info)) => Arc::clone(info),
                None => Arc::new(SegmentInfo::load(reader, &fields)?),
            });
        }
        Ok(Self { searcher, fields, segments })
    }

    pub(super) fn segments(&self) -> impl Iterator<Item = (&SegmentReader, &Arc<SegmentInfo>)> {
        self.searcher.segment_readers().iter().zip(&self.segments)
    }

    /// Calls `visit` with the id and the caller's record of every live document.
    pub(super) fn for_each_record(&self, mut visit: impl FnMut(u32, &[u8])) -> Result<()> {
        let missing = || IndexError::Corrupt("a record is missing".into());
        for reader in self.searcher.segment_readers() {
            let column = reader
                .fast_fields()
                .bytes(schema::RECORD)
                .map_err(classify)?
                .ok_or_else(missing)?;
            let mut live = vec![false; column.num_terms()];
            for doc in reader.doc_ids_alive() {
                live[column.ords().first(doc).ok_or_else(missing)? as usize] = true;
            }
            let mut stream = column.dictionary().stream()?;
            for is_live in live {
                if !stream.advance() {
                    return Err(missing());
                }
                if is_live {
                    let (id, record) = stream.key().split_first_chunk().ok_or_else(missing)?;
                    visit(u32::from_be_bytes(*id), record);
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

/// Finds a sequence of adjacent terms in one field of a segment.
pub(super) struct PhraseCursor {
    terms: Vec<SegmentPostings>,
    starts: Vec<u32>,
    positions: Vec<u32>,
}

impl PhraseCursor {
    /// Returns `None` if a term does not occur in the segment.
    pub(super) fn open(
        reader: &SegmentReader,
        field: Field,
        stems: &[String],
    ) -> Result<Option<Self>> {
        let index = reader.inverted_index(field).map_err(classify)?;
        let mut terms = Vec::new();
        for stem in stems {
            let term = Term::from_field_text(field, stem);
            match index.read_postings(&term, IndexRecordOption::WithFreqsAndPositions)? {
                Some(postings) => terms.push(postings),
                None => return Ok(None),
            }
        }
        Ok(Some(Self { terms, starts: Vec::new(), positions: Vec::new() }))
    }

    /// Advances to the first document from `target` on that has all the terms, in any order.
    pub(super) fn seek(&mut self, mut target: DocId) -> DocId {
        let mut agreeing = 0;
        for place in (0..self.terms.len()).cycle() {
            let postings = &mut self.terms[place];
            let doc = if postings.doc() < target { postings.seek(target) } else { postings.doc() };
            agreeing = if doc == target { agreeing + 1 } else { 1 };
            target = doc;
            if agreeing == self.terms.len() || target == TERMINATED {
                break;
            }
        }
        target
    }

    /// Returns the positions at which the phrase starts in the current document.
    pub(super) fn starts(&mut self) -> &[u32] {
        self.terms[0].positions(&mut self.starts);
        for (distance, postings) in (0..).zip(&mut self.terms).skip(1) {
            if self.starts.is_empty() {
                break;
            }
            postings.positions(&mut self.positions);
            self.starts.retain(|start| self.positions.binary_search(&(start + distance)).is_ok());
        }
        &self.starts
    }
}
