//! The terms without positions: the words of a document before stemming, in the arrangements that
//! let a sorted dictionary find them by their start, their end or a misspelling.
//!
//! | First byte | Rest of the term |
//! |---|---|
//! | a letter | the word |
//! | [`REVERSED`] | a word that may be a compound, backwards |
//! | [`LONG`] | a word that may have three parts or more |
//! | `=` | an e-mail address |

use super::fold::{fold_into, transcribe};
use super::words::{addresses, is_unspaced};

pub(super) const REVERSED: &str = "<";
pub(super) const LONG: &str = ">";
/// Sorts after the markers and before all words.
pub(super) const FIRST_WORD: &str = "a";

pub(super) const WORD_LETTERS_MIN: usize = 3;
/// The shortest last part of a compound. A word of [`WORD_LETTERS_MIN`] must precede it.
pub(super) const HEAD_LETTERS_MIN: usize = 4;
const LONG_LETTERS_MIN: usize = 14;
/// Longer runs of letters are data, such as gene sequences.
const WORD_LETTERS_MAX: usize = 48;
/// From RFC 5321.
const ADDRESS_BYTES_MAX: usize = 254;

/// Returns whether a folded word is of a kind that has forms and misspellings.
pub(super) fn is_spelled(word: &str) -> bool {
    word.starts_with(|first: char| first.is_alphabetic() && !is_unspaced(first))
        && !word.ends_with(['+', '#'])
}

pub(super) fn address_term(address: &str) -> String {
    format!("={}", address.to_lowercase())
}

/// Appends the terms of a word, each with a space. `folded` is a buffer.
pub(super) fn add_word(word: &str, folded: &mut String, terms: &mut String) {
    if word.len() < WORD_LETTERS_MIN || !is_spelled(word) {
        return;
    }
    for spelling in [Some(word), transcribe(word).as_deref()].into_iter().flatten() {
        fold_into(spelling, folded);
        let letters = folded.chars().count();
        if !(WORD_LETTERS_MIN..=WORD_LETTERS_MAX).contains(&letters) {
            continue;
        }
        terms.extend([folded.as_str(), " "]);
        if letters >= WORD_LETTERS_MIN + HEAD_LETTERS_MIN {
            terms.push_str(REVERSED);
            terms.extend(folded.chars().rev());
            terms.push(' ');
        }
        if letters >= LONG_LETTERS_MIN {
            terms.extend([LONG, folded.as_str(), " "]);
        }
    }
}

/// Appends the terms of a text's e-mail addresses, each with a space.
pub(super) fn add_addresses(text: &str, terms: &mut String) {
    for address in addresses(text).filter(|address| address.len() <= ADDRESS_BYTES_MAX) {
        terms.extend([&address_term(address), " "]);
    }
}
