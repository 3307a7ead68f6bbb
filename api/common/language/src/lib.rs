//! Translates server-rendered pages, mail and the desktop client.
//!
//! As in gettext, a message's key is its English text, which is also the fallback. `tests/tidy`
//! compares the catalogues with the literals that the sources pass to `tr` and its relatives.
//!
//! Never here: HTTP, users, the web app's catalogue.

mod catalogue;
mod format;
mod message;
#[cfg(test)]
mod tests;

use std::fmt::Display;

pub use crate::message::{Message, Parameter};

/// Entries of an `Accept-Language` header that are considered.
const ACCEPTED_MAX: usize = 32;

/// The values of a message's `{placeholders}`.
pub type Values<'a> = [(&'a str, &'a dyn Display)];

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Language {
    #[default]
    English,
    German,
    French,
    Dutch,
    Spanish,
    /// Accented and lengthened English, which reveals untranslated and clipped text.
    Pseudo,
}

impl Language {
    /// The languages that a user can choose.
    pub const CHOICES: [Self; 5] =
        [Self::English, Self::German, Self::French, Self::Dutch, Self::Spanish];

    pub const fn tag(self) -> &'static str {
        match self {
            Self::English => "en",
            Self::German => "de",
            Self::French => "fr",
            Self::Dutch => "nl",
            Self::Spanish => "es",
            Self::Pseudo => "en-XA",
        }
    }

    /// Returns the language of a tag such as `de` or `de-CH`.
    pub fn from_tag(tag: &str) -> Option<Self> {
        if tag.eq_ignore_ascii_case(Self::Pseudo.tag()) {
            return Some(Self::Pseudo);
        }
        let primary = tag.split('-').next()?;
        Self::CHOICES.into_iter().find(|language| primary.eq_ignore_ascii_case(language.tag()))
    }

    /// Returns the best language for an `Accept-Language` value (RFC 9110, section 12.5.4).
    pub fn negotiate(accepted: &str) -> Self {
        let mut best = (Self::English, 0.0);
        for entry in accepted.split(',').take(ACCEPTED_MAX) {
            let (tag, weight) = entry.split_once(';').unwrap_or((entry, "q=1"));
            let weight = weight.split_once('=').and_then(|(_, q)| q.trim().parse::<f32>().ok());
            if let (Some(language), Some(weight)) = (Self::from_tag(tag.trim()), weight)
                && weight > best.1
            {
                best = (language, weight);
            }
        }
        best.0
    }

    /// Returns the translation of a text that may not be in the catalogue.
    pub fn lookup(self, english: &str) -> Option<&'static str> {
        catalogue::of(self)?.get(english).map(String::as_str)
    }

    /// Translates a message.
    pub fn tr(self, english: &'static str) -> &'static str {
        self.lookup(english).unwrap_or(english)
    }

    /// Translates a message and fills its placeholders.
    pub fn tr_with(self, english: &'static str, values: &Values<'_>) -> String {
        fill(self.tr(english), values)
    }

    /// Translates the singular or the plural of a message, and fills its `{count}`.
    pub fn tr_count(self, one: &'static str, many: &'static str, count: u64) -> String {
        let is_singular = count == 1 || (count == 0 && self == Self::French);
        self.tr_with(if is_singular { one } else { many }, &[("count", &self.number(count))])
    }
}

/// Fills placeholders in one pass, so that braces in a value stay as they are.
pub fn fill(template: &str, values: &Values<'_>) -> String {
    let mut text = String::new();
    for piece in template.split_inclusive('}') {
        let parts = piece.strip_suffix('}').and_then(|piece| piece.rsplit_once('{'));
        let filled = parts.and_then(|(before, name)| {
            let (_, value) = values.iter().find(|(key, _)| *key == name)?;
            Some(format!("{before}{value}"))
        });
        text += filled.as_deref().unwrap_or(piece);
    }
    text
}
