//! Reads the terms and postings of one tenant's documents.
//!
//! Tantivy's own scorers use the statistics of the entire index, including other tenants and
//! deleted documents. These use one tenant's live documents, so every node computes the same
//! scores.

use std::sync::Arc;

use tantivy::postings::TermInfo;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, InvertedIndexReader, TERMINATED};

use super::cursor::{PatternCursor, present_edges};
use super::pattern::Pattern;
use super::schema::{Fields, Kind};
use super::snapshot::{FieldTotals, SegmentInfo, Snapshot};
use crate::error::classify;
use crate::{Key, KeyFilter, Result, Tenant};

const K1: f32 = 1.2;
const B: f32 = 0.75;

/// One tenant's documents.
pub(super) struct Corpus<'a> {
    snapshot: &'a Snapshot,
    tenant: Tenant,
    pub(super) fields: Fields,
    pub(super) filter: KeyFilter<'a>,
    totals: [FieldTotals; 2],
    pub(super) key_bound: usize,
}

impl<'a> Corpus<'a> {
    pub(super) fn new(snapshot: &'a Snapshot, tenant: Tenant, filter: KeyFilter<'a>) -> Self {
        let (mut totals, mut key_bound) = ([FieldTotals::default(); 2], 0);
        for own in snapshot.segments().filter_map(|(_, info)| info.tenants.get(&tenant)) {
            for (sum, totals) in totals.iter_mut().zip(own.totals) {
                sum.documents += totals.documents;
                sum.words += totals.words;
            }
            key_bound = key_bound.max(own.key_bound as usize);
        }
        Self { snapshot, tenant, fields: snapshot.fields, filter, totals, key_bound }
    }

    pub(super) fn idf(&self, matches: usize) -> f32 {
        let items = self.totals[0].documents.max(self.totals[1].documents) as f64;
        let matches = matches as f64;
        (((items - matches).max(0.0) + 0.5) / (matches + 0.5)).ln_1p() as f32
    }

    pub(super) fn segments(&self, field: Field) -> Result<Vec<FieldSegment<'a>>> {
        let per_word = self.totals.map(|it| K1 * B * it.documents as f32 / it.words.max(1) as f32);
        let mut segments = Vec::new();
        for (reader, info) in self.snapshot.segments() {
            if info.tenants.contains_key(&self.tenant) {
                let index = reader.inverted_index(field).map_err(classify)?;
                segments.push(FieldSegment { index, info, tenant: self.tenant, per_word });
            }
        }
        Ok(segments)
    }
}

/// A live document of the tenant that has a term or a pattern. It may not pass the filter.
#[derive(Clone, Copy)]
pub(super) struct Posting {
    pub(super) key: Key,
    pub(super) kind: Kind,
    doc: DocId,
    count: u32,
}

/// One field of a tenant's documents in one segment.
pub(super) struct FieldSegment<'a> {
    pub(super) index: Arc<InvertedIndexReader>,
    info: &'a SegmentInfo,
    tenant: Tenant,
    /// What a word adds to the length norm, by [`Kind`].
    per_word: [f32; 2],
}

impl FieldSegment<'_> {
    /// Returns the saturated term frequency of BM25.
    #[inline]
    pub(super) fn weight(&self, Posting { kind, doc, count, .. }: Posting) -> f32 {
        let (count, length) = (count.max(1) as f32, self.info.length(kind, doc) as f32);
        count * (K1 + 1.0) / (count + K1 * (1.0 - B) + self.per_word[kind as usize] * length)
    }

    pub(super) fn scan(&self, term: &TermInfo, mut visit: impl FnMut(Posting)) -> Result<()> {
        let mut postings =
            self.index.read_block_postings_from_terminfo(term, IndexRecordOption::WithFreqs)?;
        let (mut ids, owns_all) = (Vec::new(), self.info.is_uniform());
        while !postings.docs().is_empty() {
            self.info.read_ids(postings.docs(), &mut ids);
            for (place, (&doc, &id)) in postings.docs().iter().zip(&ids).enumerate() {
                if owns_all || self.info.belongs_to(self.tenant, doc) {
                    let (key, kind) = Kind::split(id as u32);
                    visit(Posting { key, kind, doc, count: postings.freq(place) });
                }
            }
            postings.advance();
        }
        Ok(())
    }

    /// Visits the documents that match, some of them once for each spelling.
    pub(super) fn find(&self, pattern: &Pattern, mut visit: impl FnMut(Posting)) -> Result<()> {
        let mut edges = present_edges(&self.index, pattern)?;
        // A path of one term needs no positions.
        for (_, term) in edges.extract_if(.., |(edge, _)| edge.to - edge.from == pattern.end) {
            self.scan(&term, &mut visit)?;
        }
        let Some(mut cursor) = PatternCursor::open(&self.index, &edges)? else { return Ok(()) };
        let mut doc = 0;
        while doc != TERMINATED {
            let next = cursor.skip_to(doc);
            if next == doc
                && self.info.belongs_to(self.tenant, doc)
                && let count @ 1.. = cursor.spans().len() as u32
            {
                let (key, kind) = Kind::split(self.info.id(doc));
                visit(Posting { key, kind, doc, count });
            }
            doc = next.max(doc + 1);
        }
        Ok(())
    }

    /// Visits the terms with a prefix. They include those of other tenants.
    pub(super) fn for_each_term(
        &self,
        prefix: &str,
        mut visit: impl FnMut(&str, &TermInfo) -> Result<()>,
    ) -> Result<()> {
        // UTF-8 has no byte 0xFF.
        let end = [prefix.as_bytes(), &[0xFF]].concat();
        let mut terms = self.index.terms().range().ge(prefix).lt(&end).into_stream()?;
        while terms.advance() {
            visit(&String::from_utf8_lossy(terms.key()), terms.value())?;
        }
        Ok(())
    }
}
