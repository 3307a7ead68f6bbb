//! Adds the paragraphs of a second source that the text does not have yet.
//!
//! Documents store much of their text twice, for old and new readers, and the Office library reads
//! some text boxes and comments but not others. Comparing the text avoids both gaps and repeats.

use super::runs::MARKS;
use crate::document::{DocumentBuilder, normalise};

/// The most bytes that are searched in vain. After that, paragraphs are added without a comparison.
const SEARCHED_BYTES_MAX: usize = 1 << 30;
/// Stands for a character that only the Office library can decode, and matches any.
pub(super) const UNKNOWN: &str = "\u{fffd}";

pub(super) struct Supplement {
    /// The words of the text, each between two spaces.
    words: String,
    /// The offset in the text up to which `words` is filled.
    copied: usize,
    /// The offset in `words` of the last match. The next paragraph usually follows it.
    cursor: usize,
    searched: usize,
}

impl Supplement {
    /// Compares with the text that is appended from now on.
    pub(super) fn new(out: &DocumentBuilder) -> Self {
        Self { words: " ".to_owned(), copied: out.text().len(), cursor: 0, searched: 0 }
    }

    pub(super) fn add(&mut self, text: &str, out: &mut DocumentBuilder) {
        for line in normalise(text).lines() {
            if line.contains(char::is_alphanumeric) && !out.is_full() && !self.has(line, out) {
                out.end_line();
                out.push_paragraph(line);
            }
        }
    }

    fn has(&mut self, line: &str, out: &DocumentBuilder) -> bool {
        self.words.extend(spaced(&out.text()[self.copied..]));
        self.copied = out.text().len();
        let wanted: String = [" "].into_iter().chain(spaced(line)).collect();
        wanted.split(UNKNOWN).all(|piece| self.find(piece))
    }

    fn find(&mut self, wanted: &str) -> bool {
        if self.searched > SEARCHED_BYTES_MAX {
            return false;
        }
        let found = self.words[self.cursor..].find(wanted).map(|at| self.cursor + at);
        let found = found.or_else(|| {
            self.searched += self.words.len();
            self.words.find(wanted)
        });
        self.cursor = found.unwrap_or(self.cursor);
        found.is_some()
    }
}

/// Omits the marks of raised and lowered digits, because only one source may know the style.
fn spaced(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| c.is_whitespace() || ",:;[]".contains(c));
    words.filter(|word| !word.is_empty()).flat_map(|word| word.split(MARKS).chain([" "]))
}
