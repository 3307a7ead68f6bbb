//! Marks the matches in a name or another short text.

use std::ops::Range;

use super::clause::Tolerance;
use super::fold::{fold, transcribe};
use super::grammar::Stemmers;
use super::highlight::MatchedClause;
use super::vocabulary::WORD_LETTERS_MIN;
use super::words::{Split, Words};
use crate::{Highlight, Key};

/// A name's folded words without separators.
#[derive(Default)]
struct Letters {
    text: String,
    /// For each byte of `text`, its bytes in the name.
    sources: Vec<Range<usize>>,
    /// The bytes of each word in `text`.
    words: Vec<Range<usize>>,
}

impl Letters {
    fn new(name: &str, spell: fn(&str) -> String) -> Self {
        let mut letters = Self::default();
        for word in Words::new(name, Split::Capitals) {
            let (start, original) = (letters.text.len(), &name[word.clone()]);
            letters.text.push_str(&spell(original));
            letters.words.push(start..letters.text.len());
            for (offset, character) in original.char_indices() {
                let source = word.start + offset..word.start + offset + character.len_utf8();
                let bytes =
                    if character.is_ascii() { 1 } else { spell(&name[source.clone()]).len() };
                letters.sources.extend(std::iter::repeat_n(source, bytes));
            }
            // Characters that fold together cannot be marked separately.
            if letters.sources.len() != letters.text.len() {
                letters.sources.truncate(start);
                letters.sources.resize(letters.text.len(), word);
            }
        }
        letters
    }

    /// Returns the bytes of `text` that spell a clause.
    fn find(&self, matched: &MatchedClause, spelling: &str) -> Vec<Range<usize>> {
        let clause = &matched.clause;
        let is_match = |found: &Range<usize>| {
            let starts = self.words.iter().any(|word| word.start == found.start);
            let ends = self.words.iter().any(|word| word.end == found.end);
            let gaps = self.sources[found.clone()].windows(2).filter(|it| it[0].end < it[1].start);
            let is_inside = gaps.count() < clause.words.len() && found.len() >= WORD_LETTERS_MIN;
            match clause.tolerance >= Tolerance::Unfinished {
                true => starts || is_inside || clause.is_open,
                false => starts && ends,
            }
        };
        self.text
            .match_indices(spelling)
            .map(|(at, it)| at..at + it.len())
            .filter(is_match)
            .collect()
    }
}

fn fold_transcribed(word: &str) -> String {
    fold(transcribe(word).as_deref().unwrap_or(word))
}

/// Returns the bytes that match, ordered by their start, each with the index of its clause. With a
/// key, only the word forms that matched in that item count.
pub(super) fn occurrences(
    clauses: &[MatchedClause],
    key: Option<Key>,
    name: &str,
) -> Vec<(Range<usize>, usize)> {
    let (mut ranges, mut stemmers) = (Vec::new(), Stemmers::new());
    let is_ascii = name.is_ascii() && clauses.iter().all(|it| it.clause.text.is_ascii());
    for spell in [fold, fold_transcribed].into_iter().take(if is_ascii { 1 } else { 2 }) {
        let letters = Letters::new(name, spell);
        let stems: Vec<_> =
            letters.words.iter().map(|it| stemmers.stem(&letters.text[it.clone()])).collect();
        let in_name =
            |it: Range<usize>| letters.sources[it.start].start..letters.sources[it.end - 1].end;
        for (clause, matched) in clauses.iter().enumerate() {
            let (text, pattern) = (&matched.clause.text, &matched.clause.pattern);
            let spelling: String =
                Words::new(text, Split::Digits).map(|it| spell(&text[it])).collect();
            let mut found = letters.find(matched, &spelling);
            for (range, stem) in letters.words.iter().zip(&stems) {
                let word = &letters.text[range.clone()];
                let keys = matched.expansions.words.get(word);
                let is_form = keys.is_some_and(|keys| key.is_none_or(|key| keys.contains(key)));
                let is_marked =
                    matched.clause.tolerance >= Tolerance::Unfinished && word.contains(&spelling);
                let has_stem = pattern
                    .edges
                    .iter()
                    .any(|it| it.to - it.from == pattern.end && it.term == *stem);
                found.extend((has_stem || (is_form && !is_marked)).then(|| range.clone()));
            }
            let found = found.into_iter().filter(|it| !it.is_empty());
            ranges.extend(found.map(|it| (in_name(it), clause)));
        }
    }
    ranges.sort_by_key(|(range, clause)| (range.start, *clause));
    ranges.dedup();
    ranges
}

pub(super) fn find(clauses: &[MatchedClause], key: Key, name: &str) -> Option<Highlight> {
    let found = occurrences(clauses, Some(key), name);
    let mut ranges: Vec<_> = found.into_iter().map(|(range, _)| range).collect();
    ranges.dedup_by(|next, last| {
        let touches = next.start <= last.end;
        if touches {
            last.end = last.end.max(next.end);
        }
        touches
    });
    (!ranges.is_empty()).then(|| Highlight { text: name.to_owned(), ranges, page: None })
}
