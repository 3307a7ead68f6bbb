//! Corrects a word from the vocabulary of the documents that pass the filter.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use levenshtein_automata::{DFA, Distance, LevenshteinAutomatonBuilder, SINK_STATE};
use roaring::RoaringBitmap;
use tantivy_fst::Automaton;

use super::corpus::Corpus;
use super::fold::fold;
use super::vocabulary::FIRST_WORD;
use super::words::{Split, Words};
use crate::Result;

/// The letters that a word needs for one and for two edits. A swap of neighbours is one edit.
const LETTERS_MIN: [usize; 2] = [5, 9];

static BUILDERS: [LazyLock<LevenshteinAutomatonBuilder>; 2] = [
    LazyLock::new(|| LevenshteinAutomatonBuilder::new(1, true)),
    LazyLock::new(|| LevenshteinAutomatonBuilder::new(2, true)),
];

struct SimilarWords(DFA);

impl Automaton for SimilarWords {
    type State = u32;

    fn start(&self) -> u32 {
        self.0.initial_state()
    }

    fn is_match(&self, state: &u32) -> bool {
        matches!(self.0.distance(*state), Distance::Exact(_))
    }

    fn can_match(&self, state: &u32) -> bool {
        *state != SINK_STATE
    }

    fn accept(&self, state: &u32, byte: u8) -> u32 {
        self.0.transition(*state, byte)
    }
}

/// A folded word, and the keys that have it and pass the filter.
pub(super) struct Correction {
    pub(super) word: String,
    pub(super) keys: RoaringBitmap,
}

/// Returns the closest word. Among equally close ones, it is the one in most items.
pub(super) fn correct(corpus: &Corpus<'_>, word: &str) -> Result<Option<Correction>> {
    let mut candidates = BTreeMap::<String, RoaringBitmap>::new();
    for (builder, letters) in BUILDERS.iter().zip(LETTERS_MIN) {
        if word.chars().count() < letters || !candidates.is_empty() {
            break;
        }
        let similar = SimilarWords(builder.build_dfa(word));
        for segment in corpus.segments(corpus.fields.vocabulary)? {
            let mut terms = segment.index.terms().search(&similar).ge(FIRST_WORD).into_stream()?;
            while terms.advance() {
                let keys =
                    candidates.entry(String::from_utf8_lossy(terms.key()).into()).or_default();
                segment.scan(terms.value(), |posting| {
                    if (corpus.filter)(posting.key) {
                        keys.insert(posting.key);
                    }
                })?;
            }
        }
        candidates.retain(|_, keys| !keys.is_empty());
    }
    let best = candidates.into_iter().min_by_key(|(_, keys)| Reverse(keys.len()));
    Ok(best.map(|(word, keys)| Correction { word, keys }))
}

impl Correction {
    /// Returns the word with the accents that it has in a text.
    pub(super) fn spelling_in(&self, text: &str, split: Split) -> Option<String> {
        let is_word = |word: &&str| match word.is_ascii() {
            true => word.eq_ignore_ascii_case(&self.word),
            false => fold(word) == self.word,
        };
        Words::new(text, split).map(|word| &text[word]).find(is_word).map(str::to_lowercase)
    }
}

/// Gives a word in lower case the capitals of the word that it replaces.
pub(super) fn match_case(word: &str, typed: &str) -> String {
    if !typed.contains(char::is_lowercase) {
        return word.to_uppercase();
    }
    let capitals = usize::from(typed.starts_with(char::is_uppercase));
    let (head, tail) = word.split_at(word.ceil_char_boundary(capitals));
    head.to_uppercase() + tail
}
