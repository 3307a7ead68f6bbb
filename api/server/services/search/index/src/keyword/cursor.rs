//! Finds the occurrences of a pattern in one field of a segment.

use tantivy::postings::{Postings, SegmentPostings, TermInfo};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, DocSet, InvertedIndexReader, TERMINATED};

use super::pattern::{Edge, Pattern};
use crate::Result;

/// The buffer that a passed node keeps. A long phrase could otherwise hold a text many times over.
const KEPT_SPANS_MAX: usize = 1_024;

/// Returns the edges that are on a complete path of terms which the segment has.
pub(super) fn present_edges<'a>(
    index: &InvertedIndexReader,
    pattern: &'a Pattern,
) -> Result<Vec<(&'a Edge, TermInfo)>> {
    let (mut edges, mut is_reached) = (Vec::new(), vec![false; pattern.end + 1]);
    is_reached[0] = true;
    for edge in &pattern.edges {
        if is_reached[edge.from]
            && let Some(info) = index.terms().get(&edge.term)?
        {
            is_reached[edge.to] = true;
            edges.push((edge, info));
        }
    }
    is_reached[..pattern.end].fill(false);
    for (edge, _) in edges.iter().rev() {
        is_reached[edge.from] |= is_reached[edge.to];
    }
    edges.retain(|(edge, _)| is_reached[edge.to]);
    Ok(edges)
}

pub(super) struct PatternCursor<'a> {
    edges: Vec<(&'a Edge, SegmentPostings)>,
    /// For each node, the first document in which a path can reach it.
    earliest: Vec<DocId>,
    /// For each node, the start and end positions of the paths to it in the current document.
    spans: Vec<Vec<(u32, u32)>>,
    positions: Vec<u32>,
}

impl<'a> PatternCursor<'a> {
    /// Takes edges from [`present_edges`], and returns `None` if there are none.
    pub(super) fn open(
        index: &InvertedIndexReader,
        present: &[(&'a Edge, TermInfo)],
    ) -> Result<Option<Self>> {
        let Some(end) = present.iter().map(|(edge, _)| edge.to).max() else { return Ok(None) };
        let mut edges = Vec::with_capacity(present.len());
        for (edge, info) in present {
            let option = IndexRecordOption::WithFreqsAndPositions;
            edges.push((*edge, index.read_postings_from_terminfo(info, option)?));
        }
        let (earliest, spans) = (vec![0; end + 1], vec![Vec::new(); end + 1]);
        Ok(Some(Self { edges, earliest, spans, positions: Vec::new() }))
    }

    /// Skips the documents before `target`, and returns a lower bound of the next match. That is
    /// `target` if it has all the terms of a path, in any order.
    pub(super) fn skip_to(&mut self, target: DocId) -> DocId {
        self.earliest.fill(TERMINATED);
        self.earliest[0] = target;
        for (edge, postings) in &mut self.edges {
            let from = self.earliest[edge.from];
            if from != TERMINATED {
                let doc = if postings.doc() < from { postings.seek(from) } else { postings.doc() };
                self.earliest[edge.to] = self.earliest[edge.to].min(doc);
            }
        }
        self.earliest[self.earliest.len() - 1]
    }

    /// Returns the start and end positions of the occurrences in the last target, in order.
    pub(super) fn spans(&mut self) -> &[(u32, u32)] {
        self.spans.iter_mut().for_each(Vec::clear);
        let mut node = 0;
        for (edge, postings) in &mut self.edges {
            if node < edge.from {
                self.spans[node].clear();
                self.spans[node].shrink_to(KEPT_SPANS_MAX);
                node = edge.from;
            }
            let (before, after) = self.spans.split_at_mut(edge.to);
            let (from, to) = (&before[edge.from], &mut after[0]);
            if postings.doc() != self.earliest[0] || (edge.from > 0 && from.is_empty()) {
                continue;
            }
            postings.positions(&mut self.positions);
            if edge.from == 0 {
                to.extend(self.positions.iter().map(|at| (*at, at + edge.width)));
            } else {
                let continued =
                    from.iter().filter(|it| self.positions.binary_search(&it.1).is_ok());
                to.extend(continued.map(|(start, end)| (*start, end + edge.width)));
            }
            to.sort();
            to.dedup();
        }
        &self.spans[self.spans.len() - 1]
    }
}
