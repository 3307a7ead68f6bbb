//! The sequences of terms that count as an occurrence of some words, as a graph.

use std::ops::Range;

use super::fold::{fold, fold_accents, transcribe};
use super::grammar::Stemmers;
use super::tokenizer::{JOINED_WORDS_MAX, joined_term};
use super::vocabulary::{WORD_LETTERS_MIN, is_spelled};
use super::words::{Split, Words, are_joined};

/// From this many digits, a number's groups may be joined or divided: `20240512`, `2024-05-12`.
const DIVIDED_DIGITS_MIN: usize = 6;
/// From this many, they may be different altogether. Dates have fewer: `1.12.2024`, `11.2.2024`.
const REGROUPED_DIGITS_MIN: usize = 9;
/// The work grows with the square of this. An IBAN has at most 34 characters.
const REGROUPED_BYTES_MAX: usize = 36;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Edge {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) term: String,
    /// The positions that the term covers in a document.
    pub(super) width: u32,
}

/// A document matches if it has the terms of a path from node 0 to `end`, one after another.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pattern {
    /// Sorted, and each leads to a higher node.
    pub(super) edges: Vec<Edge>,
    pub(super) end: usize,
}

impl Pattern {
    fn add(&mut self, nodes: Range<usize>, term: String, width: usize) {
        if !nodes.is_empty() {
            self.end = self.end.max(nodes.end);
            self.edges.push(Edge { from: nodes.start, to: nodes.end, term, width: width as u32 });
        }
    }

    fn sorted(mut self) -> Self {
        self.edges.sort_unstable();
        self.edges.dedup();
        self
    }

    /// Matches exactly these terms.
    pub(super) fn sequence(terms: impl IntoIterator<Item = String>) -> Self {
        let mut pattern = Self::default();
        terms.into_iter().enumerate().for_each(|(at, term)| pattern.add(at..at + 1, term, 1));
        pattern
    }

    /// Matches three or more characters among trigrams.
    pub(super) fn substring(characters: &[char]) -> Self {
        Self::sequence(characters.windows(3).map(String::from_iter))
    }

    /// Matches the words of a text, with or without the hyphens and apostrophes between them.
    pub(super) fn phrase(text: &str, stemmers: &mut Stemmers) -> Self {
        let starts: Vec<_> = Words::new(text, Split::Capitals).map(|word| word.start).collect();
        let node = |offset: usize| starts.partition_point(|start| *start < offset);
        let mut spellings = Vec::new();
        for split in [Split::Capitals, Split::Digits] {
            let words: Vec<_> = Words::new(text, split).collect();
            let chains = words.chunk_by(|first, second| are_joined(text, first, second));
            for run in
                chains.flat_map(|it| (1..=JOINED_WORDS_MAX).flat_map(|count| it.windows(count)))
            {
                let word: String = run.iter().map(|word| &text[word.clone()]).collect();
                let (from, to) = (node(run[0].start), node(run[run.len() - 1].end));
                spellings.extend(transcribe(&word).map(|other| (from, to, fold(&other))));
                spellings.push((from, to, fold(&word)));
            }
        }
        spellings.sort_unstable();
        spellings.dedup();
        let mut pattern = Self::default();
        for (from, to, word) in spellings {
            let stem = stemmers.stem(&word);
            for count in (2..=JOINED_WORDS_MAX.min(word.len())).filter(|_| is_spelled(&word)) {
                pattern.add(from..to, joined_term(&stem, count), count);
            }
            pattern.add(from..to, stem, 1);
        }
        // The terms of version 1, for documents that have not been written again yet.
        for word in Words::new(text, Split::Separators) {
            let mut term = String::new();
            fold_accents(&text[word.clone()], &mut term);
            if !term.starts_with(|first| ('\u{600}'..='\u{6FF}').contains(&first)) {
                term = stemmers.stem(&term);
            }
            pattern.add(node(word.start)..node(word.end), term, 1);
        }
        pattern.sorted()
    }

    /// Matches folded words with separators in other places: a number in other groups, or a word
    /// that is written as two.
    pub(super) fn regrouped(words: &[String], stemmers: &mut Stemmers) -> Self {
        let (text, mut pattern) = (words.concat(), Self::default());
        let (end, digits) = (text.len(), text.bytes().filter(u8::is_ascii_digit).count());
        if !text.is_ascii() || end > REGROUPED_BYTES_MAX || (digits == 0 && words.len() > 1) {
            return pattern;
        }
        let mut typed = vec![0];
        words.iter().for_each(|word| typed.push(typed[typed.len() - 1] + word.len()));
        let is_thousands = |at: usize| {
            let group = typed[typed.partition_point(|cut| *cut <= at)] - at;
            text.as_bytes()[at - 1..=at].iter().all(u8::is_ascii_digit) && group.is_multiple_of(3)
        };
        for (from, to) in (0..end).flat_map(|from| (from + 1..=end).map(move |to| (from, to))) {
            let added: Vec<usize> =
                [from, to].into_iter().filter(|at| !typed.contains(at)).collect();
            let removed: Vec<usize> = (from + 1..to).filter(|at| typed.contains(at)).collect();
            let is_plausible = match digits {
                0 => added.len() == 1 && to - from >= WORD_LETTERS_MIN,
                1..DIVIDED_DIGITS_MIN => added.iter().chain(&removed).all(|at| is_thousands(*at)),
                _ if added.len() == 2 && to - from == 1 => false,
                DIVIDED_DIGITS_MIN..REGROUPED_DIGITS_MIN => added.is_empty() || removed.is_empty(),
                _ => true,
            };
            if is_plausible && Words::new(&text[from..to], Split::Digits).count() == 1 {
                pattern.add(from..to, stemmers.stem(&text[from..to]), 1);
            }
        }
        Self { end, ..pattern }
    }
}
