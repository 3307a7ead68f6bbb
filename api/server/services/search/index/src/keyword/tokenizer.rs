//! Produces the terms that have positions: the stems of names and texts, and trigrams of names.

use tantivy::tokenizer::{Token, TokenStream, Tokenizer};

use super::fold::{fold, transcribe};
use super::words::{Split, Words};

/// The most words that are also indexed as one.
pub(super) const JOINED_WORDS_MAX: usize = 4;
/// Ends a stem that takes the next position.
pub(super) const NEXT_WORD: u8 = 0x10;
/// Ends another spelling of the last word. Each higher byte moves the term back by one word.
pub(super) const OTHER_SPELLING: u8 = NEXT_WORD + 1;

/// Returns the term for several words that are spelled as one. It is at the position of the first,
/// and ends with their number, so that a phrase knows where it continues.
pub(super) fn joined_term(stem: &str, words: usize) -> String {
    format!("{stem}{}", char::from(words as u8))
}

/// Passes on the stems that an [`Analyzer`](super::analyzer::Analyzer) has listed. Each ends with a
/// control character that gives its position, and that no word contains.
#[derive(Clone, Default)]
pub(super) struct StemTokenizer {
    token: Token,
}

impl Tokenizer for StemTokenizer {
    type TokenStream<'a> = StemStream<'a>;

    fn token_stream<'a>(&'a mut self, stems: &'a str) -> StemStream<'a> {
        self.token.reset();
        StemStream { rest: stems, words: 0, token: &mut self.token }
    }
}

pub(super) struct StemStream<'a> {
    rest: &'a str,
    /// The words so far.
    words: usize,
    token: &'a mut Token,
}

impl TokenStream for StemStream<'_> {
    fn advance(&mut self) -> bool {
        let is_end = |byte: u8| (NEXT_WORD..b' ').contains(&byte);
        let Some(end) = self.rest.bytes().position(is_end) else { return false };
        let mark = self.rest.as_bytes()[end];
        self.words += usize::from(mark == NEXT_WORD);
        self.token.position = self.words - 1 - usize::from(mark.saturating_sub(OTHER_SPELLING));
        self.token.text.clear();
        self.token.text.push_str(&self.rest[..end]);
        self.rest = &self.rest[end + 1..];
        true
    }

    fn token(&self) -> &Token {
        self.token
    }

    fn token_mut(&mut self) -> &mut Token {
        self.token
    }
}

/// Stands for any separator in [`name_spellings`].
pub(super) const BOUNDARY: char = '_';

/// Returns the spellings in which substrings of names are compared: folded words, with a
/// [`BOUNDARY`] between them.
pub(super) fn name_spellings(name: &str) -> Vec<String> {
    let spell = |name: &str| {
        let words: Vec<_> = Words::new(name, Split::Digits).map(|word| fold(&name[word])).collect();
        words.join(BOUNDARY.encode_utf8(&mut [0; 4]))
    };
    [Some(name), transcribe(name).as_deref()].into_iter().flatten().map(spell).collect()
}

/// Returns a name's trigrams in order, separated by spaces. Each character starts one.
pub(super) fn trigrams(name: &str) -> String {
    let mut terms = String::new();
    for spelling in name_spellings(name) {
        let padded: Vec<char> =
            [BOUNDARY].into_iter().chain(spelling.chars()).chain([BOUNDARY; 2]).collect();
        for trigram in padded.windows(3) {
            terms.extend(trigram);
            terms.push(' ');
        }
    }
    terms
}
