//! Evaluates a query: joins the matches of its clauses, and ranks them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::ops::Range;
use std::sync::Arc;

use api_search_types::Highlight;

use super::accumulator::{KeyBits, Scores};
use super::clause::{Occurrence, Tolerance};
use super::corpus::Corpus;
use super::grammar::Stemmers;
use super::highlight::{self, MatchedClause};
use super::matcher::Matcher;
use super::snapshot::Snapshot;
use super::spelling::{self, Correction};
use super::words::Split;
use super::{name_highlight, query};
use crate::{Hit, Key, KeyFilter, Result, Tenant};

/// The words of one query for which a correction is sought.
const CORRECTIONS_MAX: usize = 4;
/// A corrected word is a guess, so it counts less than the words beside it.
const CORRECTION_WEIGHT: f32 = 0.5;

/// An occurrence of a query's word or phrase in a text.
#[derive(Debug, Clone)]
pub struct TextMatch {
    pub range: Range<usize>,
    /// Identifies the word or phrase within the query.
    pub term: usize,
    /// Positive, and higher for rarer terms.
    pub weight: f32,
}

/// All items that match a query and pass its filter.
pub struct Matches {
    snapshot: Arc<Snapshot>,
    query: String,
    clauses: Vec<MatchedClause>,
    /// With the bytes of the query that each replaces, last first.
    corrections: Vec<(Range<usize>, Correction)>,
    scores: Scores,
    total: usize,
    excluded: KeyBits,
    /// The matches of each required group.
    required: BTreeMap<Occurrence, KeyBits>,
    /// See [`Self::exactness`].
    tiers: Vec<KeyBits>,
}

impl Matches {
    /// Returns the exact number of matches.
    pub fn total(&self) -> usize {
        self.total
    }

    /// Keeps the matches that pass a test, which is called in key order.
    pub fn retain(&mut self, keep: impl FnMut(Key) -> bool) {
        self.total = self.scores.retain(keep);
    }

    /// Returns the best `count` matches. Equal scores are ordered by `tie_break`, ascending.
    /// It is called in key order, and only for keys whose score is among the best.
    pub fn top<T: Ord>(&self, count: usize, mut tie_break: impl FnMut(Key) -> T) -> Vec<Hit> {
        // Positive floats are ordered like their bits.
        let rank = |hit: Hit| Reverse(hit.score.to_bits());
        // If enough blocks reach a score, no lower one is among the best.
        let maxima = smallest(self.scores.block_maxima().map(|it| Reverse(it.to_bits())), count);
        let least = maxima.get(count.saturating_sub(1)).map_or(0.0, |it| f32::from_bits(it.0));
        let Some(cutoff) = smallest(self.scores.hits(least).map(rank), count).pop() else {
            return Vec::new();
        };
        let candidates = self.scores.hits(f32::from_bits(cutoff.0));
        let best = smallest(candidates.map(|hit| (rank(hit), tie_break(hit.key), hit.key)), count);
        best.into_iter().map(|(rank, _, key)| Hit { key, score: f32::from_bits(rank.0) }).collect()
    }

    /// Returns whether a key is among the matches.
    pub fn contains(&self, key: Key) -> bool {
        self.scores.contains(key)
    }

    /// Returns whether a key has a word that the query excludes, or lacks an operand of `AND`.
    pub fn excludes(&self, key: Key) -> bool {
        let is_missing = |(group, keys): (&Occurrence, &KeyBits)| {
            matches!(group, Occurrence::Required { is_explicit: true, .. }) && !keys.contains(key)
        };
        self.excluded.contains(key) || self.required.iter().any(is_missing)
    }

    /// Grows with the query's numbers and addresses that a match has, and with how exactly it has
    /// them. A match outranks all those with a lower value.
    pub fn exactness(&self, key: Key) -> usize {
        self.tiers.iter().filter(|keys| keys.contains(key) && self.contains(key)).count()
    }

    /// Returns the query with the corrections that led to matches, if there are any. Each word is
    /// taken from one match, for which `name_of` returns the name, or `None` to withhold it.
    pub fn suggestion<E: From<crate::IndexError>>(
        &self,
        mut name_of: impl FnMut(Key) -> std::result::Result<Option<String>, E>,
    ) -> std::result::Result<Option<String>, E> {
        let mut query = self.query.clone();
        for (range, correction) in &self.corrections {
            let Some(key) = correction.keys.iter().find(|key| self.contains(*key)) else {
                continue;
            };
            let Some(name) = name_of(key)? else { continue };
            let in_text = super::guard(|| {
                let Some((_, address)) = self.snapshot.find_text(key)? else { return Ok(None) };
                self.snapshot.with_text(address, |it| correction.spelling_in(it.text, it.split))
            })?;
            let word = in_text.or_else(|| correction.spelling_in(&name, Split::Capitals));
            let word = word.as_ref().unwrap_or(&correction.word);
            query.replace_range(
                range.clone(),
                &spelling::match_case(word, &self.query[range.clone()]),
            );
        }
        Ok(Some(query).filter(|query| *query != self.query))
    }

    /// Returns the name of a match with what matches in it, or `None` if nothing does.
    pub fn highlight_name(&self, key: Key, name: &str) -> Option<Highlight> {
        self.contains(key).then(|| name_highlight::find(&self.clauses, key, name))?
    }

    /// Returns the occurrences of the query's terms in a passage, ordered by their start.
    pub fn find_in(&self, passage: &str) -> Vec<TextMatch> {
        let weight = |term: usize| self.clauses[term].idf.max(f32::EPSILON);
        let found = name_highlight::occurrences(&self.clauses, None, passage).into_iter();
        found.map(|(range, term)| TextMatch { range, term, weight: weight(term) }).collect()
    }

    /// Returns the best excerpt of a match, or `None` if its text does not match.
    pub fn highlight(&self, key: Key) -> Result<Option<Highlight>> {
        Ok(self.highlight_with_record(key)?.map(|(highlight, _)| highlight))
    }

    /// The same with the text's record, which is empty if an earlier release stored the text.
    pub fn highlight_with_record(&self, key: Key) -> Result<Option<(Highlight, Vec<u8>)>> {
        if !self.contains(key) {
            return Ok(None);
        }
        super::guard(|| highlight::find(&self.snapshot, &self.clauses, key))
    }
}

/// Returns the `count` smallest values in ascending order, without holding the others.
fn smallest<T: Ord>(values: impl Iterator<Item = T>, count: usize) -> Vec<T> {
    let mut heap = BinaryHeap::new();
    values.for_each(|value| {
        if heap.len() < count {
            heap.push(value);
        } else if let Some(mut largest) = heap.peek_mut()
            && value < *largest
        {
            *largest = value;
        }
    });
    heap.into_sorted_vec()
}

pub(super) fn evaluate(
    snapshot: &Arc<Snapshot>,
    tenant: Tenant,
    query: &str,
    syntax: query::Syntax,
    filter: KeyFilter<'_>,
) -> Result<Matches> {
    let (corpus, mut stemmers) = (Corpus::new(snapshot, tenant, filter), Stemmers::new());
    let no_keys = || KeyBits::new(corpus.key_bound);
    let mut matches = Matches {
        snapshot: Arc::clone(snapshot),
        query: query.to_owned(),
        clauses: Vec::new(),
        corrections: Vec::new(),
        scores: Scores::new(corpus.key_bound),
        total: 0,
        excluded: no_keys(),
        required: BTreeMap::new(),
        tiers: Vec::new(),
    };
    let mut attempts = 0..CORRECTIONS_MAX;
    for mut clause in query::parse(query, syntax, &mut stemmers) {
        let (mut found, mut factor) = (Matcher::run(&corpus, &clause, &mut stemmers)?, 1.0);
        if clause.occurrence == Occurrence::Excluded {
            matches.excluded.unite(&found.keys);
            continue;
        }
        if matches!(clause.tolerance, Tolerance::Forms | Tolerance::Unfinished)
            && let Some(word) = clause.single_word()
            && found.keys.count() == 0
            && attempts.next().is_some()
            && let Some(correction) = spelling::correct(&corpus, word)?
        {
            clause.set_text(&correction.word, &mut stemmers);
            (found, factor) = (Matcher::run(&corpus, &clause, &mut stemmers)?, CORRECTION_WEIGHT);
            matches.corrections.push((clause.range.clone(), correction));
        }
        if clause.occurrence != Occurrence::Optional {
            matches.required.entry(clause.occurrence).or_insert_with(no_keys).unite(&found.keys);
        }
        matches.tiers.append(&mut found.tiers);
        let (idf, expansions) = found.add_to(&mut matches.scores, factor);
        matches.clauses.push(MatchedClause { clause, idf, expansions });
    }
    matches.corrections.sort_by_key(|(range, _)| Reverse(range.start));
    matches.corrections.dedup_by_key(|(range, _)| range.start);
    let required: Vec<&KeyBits> = matches.required.values().collect();
    let is_kept =
        |key| !matches.excluded.contains(key) && required.iter().all(|it| it.contains(key));
    matches.total = matches.scores.retain(is_kept);
    if !matches.tiers.is_empty() {
        let best = matches.scores.block_maxima().fold(0.0, f32::max);
        let mut tiers = Scores::new(corpus.key_bound);
        matches
            .scores
            .hits(0.0)
            .for_each(|hit| tiers.raise(hit.key, matches.exactness(hit.key) as f32));
        matches.scores.add(best, tiers);
    }
    Ok(matches)
}
