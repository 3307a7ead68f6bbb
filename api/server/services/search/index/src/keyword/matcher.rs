//! Finds the items that one clause matches, exactly or in part.
//!
//! Only documents that pass the filter take part in a partial match, even in its statistics.
//! Otherwise scores would let a caller spell out a hidden word letter by letter.

use std::collections::{BTreeMap, BTreeSet};

use roaring::RoaringBitmap;
use tantivy::postings::TermInfo;

use super::accumulator::{KeyBits, Scores};
use super::clause::{Clause, Occurrence, Tolerance};
use super::corpus::{Corpus, FieldSegment, Posting};
use super::grammar::{Stemmers, inflections};
use super::pattern::Pattern;
use super::schema::Kind;
use super::tokenizer::{BOUNDARY, name_spellings};
use super::vocabulary::{HEAD_LETTERS_MIN, LONG, REVERSED, WORD_LETTERS_MIN, address_term};
use super::words::is_unspaced;
use crate::Result;

/// A word in a name of average length outranks any number of occurrences in a text.
const NAME_WEIGHT: f32 = 2.5;
/// The weights of partial matches. One exact occurrence in a text of average length is 1.
const NAME_PREFIX_WEIGHT: f32 = 1.0;
const NAME_PART_WEIGHT: f32 = 0.6;
const FORM_WEIGHT: f32 = 0.5;
const WORD_PART_WEIGHT: f32 = 0.3;
/// With fewer matches, the middle of long words is searched too, which reads all of them.
const FEW_MATCHES: usize = 20;
/// A shorter start of a word matches too much of the dictionary, even before `*`.
const WILDCARD_LETTERS_MIN: usize = 2;
/// The terms in all completions of a number or a phrase. The lowest completions are kept.
const COMPLETION_TERMS_MAX: usize = 4_096;

/// What matched besides a clause's own pattern, for highlights.
#[derive(Default)]
pub(super) struct Expansions {
    pub(super) regrouped: Pattern,
    /// Folded words, and the keys that have them.
    pub(super) words: BTreeMap<String, RoaringBitmap>,
    /// Completions of a number or a phrase, and the keys that have them.
    pub(super) phrases: Vec<(Pattern, RoaringBitmap)>,
}

/// The matches of one clause.
pub(super) struct Matcher<'a> {
    corpus: &'a Corpus<'a>,
    /// The matches that pass the filter.
    pub(super) keys: KeyBits,
    /// The number of exact matches, and how many of those do not pass the filter.
    exact_count: usize,
    hidden_count: usize,
    /// Weights by [`Kind`]. A document is in only one of the two.
    exact: [Scores; 2],
    partial: [Scores; 2],
    /// For an identifier: the keys that have it, by several measures of exactness.
    pub(super) tiers: Vec<KeyBits>,
    expansions: Expansions,
}

impl<'a> Matcher<'a> {
    pub(super) fn run(
        corpus: &'a Corpus<'a>,
        clause: &Clause,
        stemmers: &mut Stemmers,
    ) -> Result<Self> {
        let scores = || [(); 2].map(|()| Scores::new(corpus.key_bound));
        let mut matcher = Self {
            corpus,
            keys: KeyBits::new(corpus.key_bound),
            exact_count: 0,
            hidden_count: 0,
            exact: scores(),
            partial: scores(),
            tiers: Vec::new(),
            expansions: Expansions::default(),
        };
        matcher.find_exact(clause)?;
        matcher.tiers.extend(clause.is_identifier.then(|| matcher.keys.clone()));
        let has_forms =
            clause.tolerance >= Tolerance::Forms && clause.occurrence != Occurrence::Excluded;
        if has_forms {
            let pattern = Pattern::regrouped(&clause.words, stemmers);
            matcher.find_partial(&pattern)?;
            matcher.expansions.regrouped = pattern;
        }
        if clause.is_identifier {
            matcher.tiers.push(matcher.keys.clone());
            matcher.find_address(&clause.text)?;
        }
        for spelling in name_spellings(&clause.text).iter().filter(|it| !it.is_empty()) {
            if clause.single_word().is_some() {
                matcher.find_words(clause, spelling, has_forms)?;
            }
            if clause.tolerance >= Tolerance::Unfinished {
                matcher.find_in_names(clause, spelling)?;
            }
        }
        if clause.tolerance == Tolerance::Wildcard && clause.single_word().is_none() {
            matcher.complete_phrase(&clause.words, stemmers)?;
        }
        Ok(matcher)
    }

    /// Adds the clause's scores to a sum. Returns its inverse document frequency and expansions.
    pub(super) fn add_to(self, sum: &mut Scores, factor: f32) -> (f32, Expansions) {
        let exact = factor * self.corpus.idf(self.exact_count);
        let partial = factor * self.corpus.idf(self.hidden_count + self.keys.count());
        self.exact.into_iter().for_each(|scores| sum.add(exact, scores));
        self.partial.into_iter().for_each(|scores| sum.add(partial, scores));
        (partial, self.expansions)
    }

    fn find_exact(&mut self, clause: &Clause) -> Result<()> {
        let (corpus, mut hidden) = (self.corpus, KeyBits::new(self.corpus.key_bound));
        let fields =
            [(corpus.fields.name, NAME_WEIGHT, NAME_PREFIX_WEIGHT), (corpus.fields.text, 1.0, 0.0)];
        for (scores, (field, factor, least)) in self.exact.iter_mut().zip(fields) {
            for segment in corpus.segments(field)? {
                segment.find(&clause.pattern, |posting| {
                    if (corpus.filter)(posting.key) {
                        self.keys.insert(posting.key);
                        scores.raise(posting.key, (factor * segment.weight(posting)).max(least));
                    } else {
                        hidden.insert(posting.key);
                    }
                })?;
            }
        }
        // A phrase could be extended piece by piece. Two ideographs count as a word.
        let words = if clause.text.starts_with(is_unspaced) { 2 } else { 1 };
        self.hidden_count = if clause.pattern.end <= words { hidden.count() } else { 0 };
        self.exact_count = self.hidden_count + self.keys.count();
        Ok(())
    }

    /// Records a partial match if it passes the filter, and returns whether it does.
    fn add(&mut self, Posting { key, kind, .. }: Posting, weight: f32) -> bool {
        let is_allowed = (self.corpus.filter)(key);
        if is_allowed && !self.exact[kind as usize].contains(key) {
            self.keys.insert(key);
            self.partial[kind as usize].raise(key, weight);
        }
        is_allowed
    }

    fn add_weighted(&mut self, segment: &FieldSegment<'_>, posting: Posting, factor: f32) -> bool {
        let field = if posting.kind == Kind::Name { NAME_WEIGHT } else { 1.0 };
        self.add(posting, factor * field * segment.weight(posting))
    }

    fn find_partial(&mut self, pattern: &Pattern) -> Result<RoaringBitmap> {
        let mut keys = RoaringBitmap::new();
        for field in [self.corpus.fields.name, self.corpus.fields.text] {
            for segment in self.corpus.segments(field)? {
                segment.find(pattern, |posting| {
                    if self.add_weighted(&segment, posting, FORM_WEIGHT) {
                        keys.insert(posting.key);
                    }
                })?;
            }
        }
        Ok(keys)
    }

    /// As a phrase, `berg@example.com` also matches `anna.berg@example.com`.
    fn find_address(&mut self, address: &str) -> Result<()> {
        let (pattern, mut keys) =
            (Pattern::sequence([address_term(address)]), KeyBits::new(self.corpus.key_bound));
        for segment in self.corpus.segments(self.corpus.fields.vocabulary)? {
            segment.find(&pattern, |posting| keys.insert(posting.key))?;
        }
        keys.intersect(&self.keys);
        self.tiers.push(keys);
        Ok(())
    }

    fn add_word(
        &mut self,
        segment: &FieldSegment<'_>,
        word: &str,
        term: &TermInfo,
        factor: f32,
    ) -> Result<()> {
        let mut keys = Vec::new();
        segment.scan(term, |posting| {
            if self.add_weighted(segment, posting, factor) {
                keys.push(posting.key);
            }
        })?;
        if !keys.is_empty() {
            keys.sort_unstable();
            self.expansions.words.entry(word.to_owned()).or_default().extend(keys);
        }
        Ok(())
    }

    /// Finds the forms of a word, and the words that it is a part of.
    fn find_words(&mut self, clause: &Clause, word: &str, has_forms: bool) -> Result<()> {
        let letters = word.chars().count();
        let is_start = match clause.tolerance {
            Tolerance::None => return Ok(()),
            Tolerance::Forms => false,
            Tolerance::Unfinished => letters >= WORD_LETTERS_MIN,
            Tolerance::Wildcard => letters >= WILDCARD_LETTERS_MIN,
        };
        let forms = if has_forms { inflections(word) } else { [word.to_owned()].into() };
        let is_part = (has_forms || clause.is_open) && letters >= HEAD_LETTERS_MIN;
        let heads = forms.iter().filter(|form| is_part && form.len() >= HEAD_LETTERS_MIN);
        let heads: Vec<String> =
            heads.map(|it| REVERSED.chars().chain(it.chars().rev()).collect()).collect();
        let segments = self.corpus.segments(self.corpus.fields.vocabulary)?;
        for segment in &segments {
            for form in forms.iter().filter(|form| *form != word) {
                if let Some(term) = segment.index.terms().get(form)? {
                    self.add_word(segment, form, &term, FORM_WEIGHT)?;
                }
            }
            for head in &heads {
                segment.for_each_term(head, |reversed, term| {
                    if reversed[head.len()..].chars().count() < WORD_LETTERS_MIN && !clause.is_open
                    {
                        return Ok(());
                    }
                    let compound: String = reversed[REVERSED.len()..].chars().rev().collect();
                    self.add_word(segment, &compound, term, WORD_PART_WEIGHT)
                })?;
            }
            if is_start {
                segment.for_each_term(word, |longer, term| match forms.contains(longer) {
                    true => Ok(()),
                    false => self.add_word(segment, longer, term, WORD_PART_WEIGHT),
                })?;
            }
        }
        if is_part && is_start && (clause.is_open || self.keys.count() < FEW_MATCHES) {
            for segment in &segments {
                segment.for_each_term(LONG, |long, term| match long.contains(word) {
                    true => self.add_word(segment, &long[LONG.len()..], term, WORD_PART_WEIGHT),
                    false => Ok(()),
                })?;
            }
        }
        Ok(())
    }

    fn find_in_names(&mut self, clause: &Clause, part: &str) -> Result<()> {
        self.find_substring(&format!("{BOUNDARY}{part}"), NAME_PREFIX_WEIGHT)?;
        // One or two letters are inside most names.
        let is_selective = part.chars().count() >= WORD_LETTERS_MIN || self.keys.count() == 0;
        if clause.is_open || (is_selective && clause.tolerance != Tolerance::Wildcard) {
            self.find_substring(part, NAME_PART_WEIGHT)?;
        }
        for segment in self.corpus.segments(self.corpus.fields.prefix)? {
            segment.for_each_term(&clause.words.concat(), |_, term| {
                segment.scan(term, |posting| _ = self.add(posting, NAME_PREFIX_WEIGHT))
            })?;
        }
        Ok(())
    }

    fn find_substring(&mut self, part: &str, weight: f32) -> Result<()> {
        let pattern = Pattern::substring(&part.chars().collect::<Vec<_>>());
        for segment in self.corpus.segments(self.corpus.fields.trigrams)? {
            let mut add = |posting| _ = self.add(posting, weight);
            if pattern.edges.is_empty() {
                // `C` is not the start of `C++`.
                segment.for_each_term(part, |trigram, term| {
                    match trigram[part.len()..].starts_with(['+', '#']) {
                        true => Ok(()),
                        false => segment.scan(term, &mut add),
                    }
                })?;
            } else {
                segment.find(&pattern, add)?;
            }
        }
        Ok(())
    }

    /// Finds the words in texts, with anything after the last: `INV-2024-009*`.
    fn complete_phrase(&mut self, words: &[String], stemmers: &mut Stemmers) -> Result<()> {
        let Some((last, leading)) = words.split_last() else { return Ok(()) };
        if last.chars().count() < WILDCARD_LETTERS_MIN {
            return Ok(());
        }
        let leading: Vec<String> = leading.iter().map(|word| stemmers.stem(word)).collect();
        let (corpus, mut candidates) = (self.corpus, KeyBits::new(self.corpus.key_bound));
        let mut endings = BTreeSet::new();
        for segment in corpus.segments(corpus.fields.text)? {
            segment.find(&Pattern::sequence(leading.clone()), |it| candidates.insert(it.key))?;
            let is_candidate =
                |key| (leading.is_empty() || candidates.contains(key)) && (corpus.filter)(key);
            segment.for_each_term(last, |ending, term| {
                let mut is_used = false;
                segment.scan(term, |posting| is_used = is_used || is_candidate(posting.key))?;
                if is_used
                    && endings.insert(ending.to_owned())
                    && endings.len() * words.len() > COMPLETION_TERMS_MAX
                {
                    endings.pop_last();
                }
                Ok(())
            })?;
        }
        for ending in endings {
            let pattern = Pattern::sequence(leading.iter().cloned().chain([ending]));
            let keys = self.find_partial(&pattern)?;
            self.expansions.phrases.push((pattern, keys));
        }
        Ok(())
    }
}
