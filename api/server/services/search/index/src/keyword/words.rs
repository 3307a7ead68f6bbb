//! Splits text into words.

use std::ops::Range;

use unicode_normalization::char::is_combining_mark;

/// Returns whether a character's script is written without spaces, or attaches particles to words
/// as Korean does. Each such character is a word of its own, and queries match adjacent pairs.
pub(super) fn is_unspaced(character: char) -> bool {
    matches!(u32::from(character),
        0x0E00..=0x0EFF // Thai, Lao
        | 0x1000..=0x109F // Myanmar
        | 0x1100..=0x115F | 0xAC00..=0xD7AF // Hangul
        | 0x1780..=0x17FF // Khmer
        | 0x3005..=0x31FF | 0xFF66..=0xFF9D // kana, Bopomofo
        | 0x3400..=0x9FFF | 0xF900..=0xFAFF | 0x20000..=0x323AF) // ideographs
}

pub(super) fn is_invisible(character: char) -> bool {
    matches!(character, '\u{AD}' | '\u{200C}' | '\u{200D}' | '\u{2060}' | '\u{FE00}'..='\u{FE0F}')
}

fn extends_previous(character: char) -> bool {
    matches!(character, '\u{1160}'..='\u{11FF}' | '\u{FF9E}' | '\u{FF9F}')
        || is_invisible(character)
        || is_combining_mark(character)
}

/// Returns whether two adjacent words are also spelled as one: `e-mail`, `O'Brien`, `U.S.A.`
pub(super) fn are_joined(text: &str, first: &Range<usize>, second: &Range<usize>) -> bool {
    let is_letter = |character: char| character.is_alphabetic() && !is_unspaced(character);
    let joins = match &text[first.end..second.start] {
        " " => false,
        "" | "-" | "_" | "'" | "’" | "‐" | "‑" | "·" | "-\n" => true,
        "." | "/" | "&" => first.len() == 1 && second.len() == 1,
        _ => false,
    };
    joins && [first, second].iter().all(|word| text[word.start..].starts_with(is_letter))
}

/// Where words end. Each variant also splits wherever the one before it does.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Split {
    /// At anything but letters and digits. Version 1 of the terms counts positions this way.
    Separators,
    /// Between letters and digits, for texts.
    #[default]
    Digits,
    /// Before a capital (`AnnualReport`, `PDFExport`), for names.
    Capitals,
}

/// The byte ranges of a text's words. A word's ordinal is its position in the index.
pub(super) struct Words<'a> {
    text: &'a str,
    offset: usize,
    split: Split,
}

impl<'a> Words<'a> {
    pub(super) fn new(text: &'a str, split: Split) -> Self {
        Self { text, offset: 0, split }
    }

    pub(super) fn starting_at(self, offset: usize) -> Self {
        Self { offset, ..self }
    }

    #[inline]
    fn peek(&self) -> Option<char> {
        match *self.text.as_bytes().get(self.offset)? {
            byte @ 0..0x80 => Some(char::from(byte)),
            _ => self.text.get(self.offset..)?.chars().next(),
        }
    }

    #[inline]
    fn splits_between(&self, previous: char, next: char) -> bool {
        let starts_part = || {
            let rest = &self.text[self.offset + next.len_utf8()..];
            next.is_uppercase() && (previous.is_lowercase() || rest.starts_with(char::is_lowercase))
        };
        (self.split != Split::Separators && previous.is_numeric() != next.is_numeric())
            || (self.split == Split::Capitals && starts_part())
    }

    /// Returns the length of the signs that belong to a single letter, as in `C++` and `F#`.
    fn sign_bytes(&self) -> usize {
        match &self.text.as_bytes()[self.offset..] {
            [b'+', b'+', ..] => 2,
            [b'#', rest @ ..] if !rest.first().is_some_and(u8::is_ascii_alphanumeric) => 1,
            _ => 0,
        }
    }
}

impl Iterator for Words<'_> {
    type Item = Range<usize>;

    fn next(&mut self) -> Option<Range<usize>> {
        let (start, first) = loop {
            let (start, character) = (self.offset, self.peek()?);
            self.offset += character.len_utf8();
            if character.is_alphanumeric() {
                break (start, character);
            }
        };
        let (spaced, mut previous) = (!is_unspaced(first), first);
        // No way of splitting divides small letters that follow a letter.
        if first.is_ascii_alphabetic() {
            let rest = &self.text.as_bytes()[self.offset..];
            let run = rest.iter().take_while(|byte| byte.is_ascii_lowercase()).count();
            previous = rest[..run].last().map_or(first, |last| char::from(*last));
            self.offset += run;
        }
        while let Some(next) = self.peek() {
            if next.is_ascii() || !extends_previous(next) {
                let continues = if next.is_ascii() {
                    next.is_ascii_alphanumeric()
                } else {
                    next.is_alphanumeric() && !is_unspaced(next)
                };
                if !spaced || !continues || self.splits_between(previous, next) {
                    break;
                }
                previous = next;
            }
            self.offset += next.len_utf8();
        }
        if self.offset == start + 1 && first.is_ascii_alphabetic() {
            self.offset += self.sign_bytes();
        }
        Some(start..self.offset)
    }
}

/// Returns the e-mail addresses in a text.
pub(super) fn addresses(text: &str) -> impl Iterator<Item = &str> {
    text.match_indices('@').filter_map(|(at, _)| {
        let before =
            text[..at].trim_end_matches(|c: char| c.is_alphanumeric() || "._+-'".contains(c));
        let after =
            text[at + 1..].trim_start_matches(|c: char| c.is_alphanumeric() || ".-".contains(c));
        let address = &text[before.len()..text.len() - after.len()];
        Some(address.trim_matches(|c: char| !c.is_alphanumeric())).filter(|it| it.contains('@'))
    })
}
