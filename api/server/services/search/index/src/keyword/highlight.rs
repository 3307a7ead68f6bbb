//! Chooses the excerpt of a text that matches a query best.

use super::analyzer::CHECKPOINT_WORDS;
use super::clause::Clause;
use super::cursor::{PatternCursor, present_edges};
use super::grammar::Stemmers;
use super::matcher::Expansions;
use super::pattern::Pattern;
use super::schema::StoredText;
use super::snapshot::Snapshot;
use super::words::Words;
use crate::error::classify;
use crate::{Highlight, Key, Result};

/// Matches this close together count towards one excerpt.
const WINDOW_WORDS: u32 = 24;
/// The context before the first match.
const LEAD_BYTES: usize = 60;
/// An excerpt ends at the first word boundary beyond this length.
const EXCERPT_BYTES: usize = 240;
/// The limit for text without word boundaries.
const EXCERPT_BYTES_MAX: usize = 600;
/// Bounds the work for a word that fills a long text.
const OCCURRENCES_MAX: usize = 10_000;
/// The different partial matches of a clause that are marked in one text.
const EXPANSIONS_MAX: usize = 32;

/// A clause that has been evaluated.
pub(super) struct MatchedClause {
    pub(super) clause: Clause,
    pub(super) idf: f32,
    pub(super) expansions: Expansions,
}

impl MatchedClause {
    /// Returns the longer words and phrases that matched in an item.
    fn expansions_in(&self, key: Key, stemmers: &mut Stemmers) -> Vec<Pattern> {
        let words = self.expansions.words.iter().filter(|(_, keys)| keys.contains(key));
        let phrases = self.expansions.phrases.iter().filter(|(_, keys)| keys.contains(key));
        let words = words.map(|(word, _)| Pattern::sequence([stemmers.stem(word)]));
        words.chain(phrases.map(|(phrase, _)| phrase.clone())).take(EXPANSIONS_MAX).collect()
    }
}

/// An occurrence of a clause, in word positions.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Span {
    start: u32,
    is_partial: bool,
    end: u32,
    clause: usize,
}

pub(super) fn find(
    snapshot: &Snapshot,
    clauses: &[MatchedClause],
    key: Key,
) -> Result<Option<(Highlight, Vec<u8>)>> {
    let Some((reader, address)) = snapshot.find_text(key)? else { return Ok(None) };
    let index = reader.inverted_index(snapshot.fields.text).map_err(classify)?;
    let (mut spans, mut stemmers) = (Vec::new(), Stemmers::new());
    for (clause, matched) in clauses.iter().enumerate() {
        let (expansions, limit) =
            (matched.expansions_in(key, &mut stemmers), spans.len() + OCCURRENCES_MAX);
        let patterns = [&matched.clause.pattern, &matched.expansions.regrouped];
        for (place, pattern) in patterns.into_iter().chain(&expansions).enumerate() {
            if let Some(mut cursor) = PatternCursor::open(&index, &present_edges(&index, pattern)?)?
                && cursor.skip_to(address.doc_id) == address.doc_id
            {
                let span =
                    |&(start, end): &(u32, u32)| Span { start, is_partial: place > 0, end, clause };
                spans.extend(cursor.spans().iter().take(limit - spans.len()).map(span));
            }
        }
    }
    if spans.is_empty() {
        return Ok(None);
    }
    spans.sort_unstable();
    let window = &spans[best_window(&spans, clauses)..];
    snapshot.with_text(address, |stored| Some((excerpt(stored, window)?, stored.record.to_vec())))
}

/// Returns the first span of the window whose distinct clauses weigh most. Among equals, the
/// shortest window wins, and then the first.
fn best_window(spans: &[Span], clauses: &[MatchedClause]) -> usize {
    let mut counted_in = vec![usize::MAX; clauses.len()];
    let (mut best, mut best_weight, mut best_length) = (0, 0, 0);
    for (first, head) in spans.iter().enumerate() {
        let (mut weight, mut length) = (0, 0);
        for span in spans[first..].iter().take_while(|span| span.start < head.start + WINDOW_WORDS)
        {
            if std::mem::replace(&mut counted_in[span.clause], first) != first {
                // Integers add up to the same sum in any order.
                let scale = if span.is_partial { 512.0 } else { 1024.0 };
                weight += (clauses[span.clause].idf * scale) as u64 + 1;
                length = span.start - head.start;
            }
        }
        if weight > best_weight || (weight == best_weight && length < best_length) {
            (best, best_weight, best_length) = (first, weight, length);
        }
    }
    best
}

/// Cuts out the text around the first span, within its part.
fn excerpt(stored: &StoredText<'_>, spans: &[Span]) -> Option<Highlight> {
    let (text, first) = (stored.text, spans.first()?.start);
    let (offset, skip) = match stored.checkpoints.get((first / CHECKPOINT_WORDS) as usize) {
        Some(&offset) => (offset, first % CHECKPOINT_WORDS),
        None => (0, first),
    };
    let mut words =
        Words::new(text, stored.split).starting_at(offset).skip(skip as usize).peekable();
    let anchor = words.peek()?.start;
    let part = stored.spans.get(stored.spans.partition_point(|part| part.end <= anchor))?;
    let mut start = text.ceil_char_boundary(anchor.saturating_sub(LEAD_BYTES)).max(part.start);
    if start > part.start {
        start += text[start..anchor].find(char::is_whitespace).unwrap_or(0);
    }
    let limit = part.end.min(text.floor_char_boundary(start + EXCERPT_BYTES_MAX));
    let mut highlight = Highlight { text: String::new(), ranges: Vec::new(), page: part.page };
    let (mut copied, mut matched_until) = (start, 0);
    let mut spans = spans.iter().peekable();
    for (position, word) in (first..).zip(words.take_while(|word| word.start < limit)) {
        let continues = position < matched_until;
        if !continues && position >= first + WINDOW_WORDS && copied - start >= EXCERPT_BYTES {
            return Some(highlight);
        }
        while let Some(span) = spans.next_if(|span| span.start <= position) {
            matched_until = matched_until.max(span.end);
        }
        append(&mut highlight.text, &text[copied..word.start]);
        let from = highlight.text.len();
        copied = word.end.min(limit);
        highlight.text.push_str(&text[word.start..copied]);
        if position < matched_until {
            match highlight.ranges.last_mut() {
                Some(last) if continues || last.end == from => last.end = highlight.text.len(),
                _ => highlight.ranges.push(from..highlight.text.len()),
            }
        }
    }
    append(&mut highlight.text, &text[copied..limit]);
    highlight.text.truncate(highlight.text.trim_end().len());
    Some(highlight)
}

fn append(excerpt: &mut String, text: &str) {
    for character in text.chars() {
        if !character.is_whitespace() && !character.is_control() {
            excerpt.push(character);
        } else if !excerpt.is_empty() && !excerpt.ends_with(' ') {
            excerpt.push(' ');
        }
    }
}
