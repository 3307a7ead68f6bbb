//! Evaluates a query with BM25.
//!
//! Tantivy's own scorers use the statistics of the entire index, including other tenants and
//! deleted documents. These use one tenant's live documents, so every node computes the same
//! scores. They also join an item's name and text.

use std::sync::Arc;

use api_search_types::Highlight;
use tantivy::postings::BlockSegmentPostings;
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, SegmentReader, TERMINATED, Term};

use super::highlight;
use super::query::{Clause, Occurrence};
use super::schema::Kind;
use super::snapshot::{DocumentInfo, FieldTotals, PhraseCursor, SegmentInfo, Snapshot};
use crate::error::classify;
use crate::{Hit, Key, KeyFilter, Result, Tenant};

const K1: f32 = 1.2;
const B: f32 = 0.75;
/// A word in a name of average length outranks any number of occurrences in a text.
const NAME_WEIGHT: f32 = 2.5;
/// A name prefix counts as much as one occurrence in a text.
const PREFIX_WEIGHT: f32 = 1.0;
/// The count of required clauses of a key that has an excluded word.
const EXCLUDED: u16 = u16::MAX;

/// All items that match a query and pass its filter.
pub struct Matches {
    snapshot: Arc<Snapshot>,
    /// With each clause's inverse document frequency.
    clauses: Vec<(Clause, f32)>,
    hits: Vec<Hit>,
    /// By key. Zero unless the key is in `hits`.
    scores: Vec<f32>,
    /// By key: the number of required clauses that match, or [`EXCLUDED`].
    required: Vec<u16>,
}

impl Matches {
    /// Returns the exact number of matches.
    pub fn total(&self) -> usize {
        self.hits.len()
    }

    /// Returns the best `count` matches. Equal scores are ordered by `tie_break`, ascending.
    pub fn top<T: Ord>(&self, count: usize, tie_break: impl Fn(Key) -> T) -> Vec<Hit> {
        let order = |a: &Hit, b: &Hit| {
            b.score.total_cmp(&a.score).then_with(|| tie_break(a.key).cmp(&tie_break(b.key)))
        };
        let mut hits = self.hits.clone();
        if count < hits.len() {
            hits.select_nth_unstable_by(count, order);
            hits.truncate(count);
        }
        hits.sort_unstable_by(order);
        hits
    }

    /// Returns whether a key is among the matches.
    pub fn contains(&self, key: Key) -> bool {
        self.scores.get(key as usize).is_some_and(|&score| score > 0.0)
    }

    /// Returns whether a key's name or text has a word that the query excludes.
    pub fn excludes(&self, key: Key) -> bool {
        self.required.get(key as usize) == Some(&EXCLUDED)
    }

    /// Returns the best excerpt of a match, or `None` if its text does not match.
    pub fn highlight(&self, key: Key) -> Result<Option<Highlight>> {
        if !self.contains(key) {
            return Ok(None);
        }
        super::guard(|| highlight::find(&self.snapshot, &self.clauses, key))
    }
}

pub(super) fn evaluate(
    snapshot: Arc<Snapshot>,
    tenant: Tenant,
    clauses: Vec<Clause>,
    filter: KeyFilter<'_>,
) -> Result<Matches> {
    let corpus = Corpus::new(&snapshot, tenant);
    let mut found = ClauseMatches::new(corpus.key_bound);
    let (mut scores, mut required) = (vec![0.0; corpus.key_bound], vec![0; corpus.key_bound]);
    let (mut keys, mut weighted, mut required_count) = (Vec::new(), Vec::new(), 0);
    for clause in clauses {
        corpus.find(&clause, &mut found)?;
        let idf = corpus.idf(found.keys.len());
        let is_required = u16::from(clause.occurrence == Occurrence::Required);
        required_count += is_required;
        for key in found.keys.drain(..) {
            let place = key as usize;
            let weight = std::mem::take(&mut found.weights[place]);
            if clause.occurrence == Occurrence::Excluded {
                required[place] = EXCLUDED;
                continue;
            }
            if scores[place] == 0.0 {
                keys.push(key);
            }
            scores[place] += idf * weight;
            required[place] = required[place].saturating_add(is_required);
        }
        if clause.occurrence != Occurrence::Excluded {
            weighted.push((clause, idf));
        }
    }
    let mut hits = Vec::with_capacity(keys.len());
    for key in keys {
        if required[key as usize] == required_count && filter(key) {
            hits.push(Hit { key, score: scores[key as usize] });
        } else {
            scores[key as usize] = 0.0;
        }
    }
    Ok(Matches { snapshot, clauses: weighted, hits, scores, required })
}

/// The keys that one clause matches.
struct ClauseMatches {
    keys: Vec<Key>,
    /// By key: the saturated term frequency, or zero.
    weights: Vec<f32>,
}

impl ClauseMatches {
    fn new(key_bound: usize) -> Self {
        Self { keys: Vec::new(), weights: vec![0.0; key_bound] }
    }

    #[inline]
    fn weight(&mut self, document: DocumentInfo) -> &mut f32 {
        let (key, _) = Kind::split(document.id);
        let weight = &mut self.weights[key as usize];
        if *weight == 0.0 {
            self.keys.push(key);
        }
        weight
    }
}

/// One tenant's documents in one segment.
struct TenantSegment<'a> {
    reader: &'a SegmentReader,
    info: &'a SegmentInfo,
    tenant: u32,
}

impl TenantSegment<'_> {
    #[inline]
    fn document(&self, doc: DocId) -> Option<DocumentInfo> {
        Some(self.info.documents[doc as usize]).filter(|info| info.tenant == self.tenant)
    }

    fn scan(&self, postings: &mut BlockSegmentPostings, mut visit: impl FnMut(DocumentInfo, u32)) {
        while !postings.docs().is_empty() {
            for (place, &doc) in postings.docs().iter().enumerate() {
                if let Some(document) = self.document(doc) {
                    visit(document, postings.freq(place));
                }
            }
            postings.advance();
        }
    }
}

/// One tenant's documents.
struct Corpus<'a> {
    snapshot: &'a Snapshot,
    segments: Vec<TenantSegment<'a>>,
    totals: [FieldTotals; 2],
    key_bound: usize,
}

impl<'a> Corpus<'a> {
    fn new(snapshot: &'a Snapshot, tenant: Tenant) -> Self {
        let mut corpus =
            Self { snapshot, segments: Vec::new(), totals: Default::default(), key_bound: 0 };
        for (reader, info) in snapshot.segments() {
            let Some(tenant) = info.tenants.get(&tenant) else { continue };
            for (sum, totals) in corpus.totals.iter_mut().zip(tenant.totals) {
                sum.documents += totals.documents;
                sum.words += totals.words;
            }
            corpus.key_bound = corpus.key_bound.max(tenant.key_bound as usize);
            corpus.segments.push(TenantSegment { reader, info, tenant: tenant.number });
        }
        corpus
    }

    fn idf(&self, matches: usize) -> f32 {
        let items = self.totals[0].documents.max(self.totals[1].documents) as f64;
        let matches = matches as f64;
        (((items - matches).max(0.0) + 0.5) / (matches + 0.5)).ln_1p() as f32
    }

    fn find(&self, clause: &Clause, found: &mut ClauseMatches) -> Result<()> {
        // A name counts once, as a word or as a prefix. The text adds to that.
        self.find_stems(Kind::Name, &clause.stems, |document, weight| {
            *found.weight(document) = (NAME_WEIGHT * weight).max(PREFIX_WEIGHT);
        })?;
        if let Some(prefix) = &clause.prefix {
            self.find_prefix(prefix, |document| {
                let weight = found.weight(document);
                *weight = weight.max(PREFIX_WEIGHT);
            })?;
        }
        self.find_stems(Kind::Text, &clause.stems, |document, weight| {
            *found.weight(document) += weight;
        })
    }

    /// Calls `visit` with each document that has the stems in sequence, and its BM25 weight.
    fn find_stems(
        &self,
        kind: Kind,
        stems: &[String],
        mut visit: impl FnMut(DocumentInfo, f32),
    ) -> Result<()> {
        let fields = &self.snapshot.fields;
        let field = if kind == Kind::Name { fields.name } else { fields.text };
        let totals = self.totals[kind as usize];
        let per_word = K1 * B * totals.documents as f32 / totals.words.max(1) as f32;
        let mut visit = |document: DocumentInfo, count: u32| {
            let count = count.max(1) as f32;
            let norm = K1 * (1.0 - B) + per_word * document.length as f32;
            visit(document, count * (K1 + 1.0) / (count + norm));
        };
        for segment in &self.segments {
            if let [stem] = stems {
                let index = segment.reader.inverted_index(field).map_err(classify)?;
                let term = Term::from_field_text(field, stem);
                if let Some(mut postings) =
                    index.read_block_postings(&term, IndexRecordOption::WithFreqs)?
                {
                    segment.scan(&mut postings, &mut visit);
                }
            } else if let Some(mut phrase) = PhraseCursor::open(segment.reader, field, stems)? {
                let mut doc = phrase.seek(0);
                while doc != TERMINATED {
                    if let Some(document) = segment.document(doc)
                        && let count @ 1.. = phrase.starts().len()
                    {
                        visit(document, count as u32);
                    }
                    doc = phrase.seek(doc + 1);
                }
            }
        }
        Ok(())
    }

    fn find_prefix(&self, prefix: &str, mut visit: impl FnMut(DocumentInfo)) -> Result<()> {
        // UTF-8 has no byte 0xFF.
        let end = [prefix.as_bytes(), &[0xFF]].concat();
        for segment in &self.segments {
            let index =
                segment.reader.inverted_index(self.snapshot.fields.prefix).map_err(classify)?;
            let mut terms = index.terms().range().ge(prefix).lt(&end).into_stream()?;
            while terms.advance() {
                let mut postings = index
                    .read_block_postings_from_terminfo(terms.value(), IndexRecordOption::Basic)?;
                segment.scan(&mut postings, |document, _| visit(document));
            }
        }
        Ok(())
    }
}
