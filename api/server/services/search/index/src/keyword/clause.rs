//! One condition of a query, and the ways in which it may match.

use std::ops::Range;

use super::fold::fold;
use super::grammar::Stemmers;
use super::pattern::Pattern;
use super::vocabulary::is_spelled;
use super::words::{Split, Words};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Occurrence {
    Excluded,
    /// One clause of the group with this number must match. An explicit group stands beside `AND`.
    Required {
        group: usize,
        is_explicit: bool,
    },
    Optional,
}

/// What matches besides the words themselves. Each variant includes the one before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Tolerance {
    None,
    /// Inflected forms, compounds, and numbers in other groups.
    Forms,
    /// Parts of names, and longer words.
    Unfinished,
    /// Longer numbers too: the clause ends with `*`.
    Wildcard,
}

/// A word, or a sequence of adjacent words.
#[derive(Debug)]
pub(super) struct Clause {
    pub(super) occurrence: Occurrence,
    pub(super) tolerance: Tolerance,
    /// Where `text` is in the query.
    pub(super) range: Range<usize>,
    pub(super) text: String,
    /// Folded.
    pub(super) words: Vec<String>,
    pub(super) pattern: Pattern,
    /// A number or an address: items that have it rank before all others.
    pub(super) is_identifier: bool,
    /// Whether `*` precedes it.
    pub(super) is_open: bool,
}

impl Clause {
    pub(super) fn set_text(&mut self, text: &str, stemmers: &mut Stemmers) {
        self.words = Words::new(text, Split::Digits).map(|word| fold(&text[word])).collect();
        self.pattern = Pattern::phrase(text, stemmers);
        text.clone_into(&mut self.text);
    }

    /// Returns the only word, if it consists of letters.
    pub(super) fn single_word(&self) -> Option<&str> {
        self.words.first().filter(|it| self.words.len() == 1 && is_spelled(it)).map(String::as_str)
    }
}
