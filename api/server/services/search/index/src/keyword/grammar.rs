//! The stems and inflected forms of folded words.
//!
//! The language of a text is unknown, so each script has one stemmer. Other languages in Latin
//! script are covered when a query runs, by looking for each form that its words could have.

use std::collections::BTreeSet;

use tantivy::tokenizer::{Language, RawTokenizer, Stemmer, TextAnalyzer};

/// Shorter words are not inflected, because too many unrelated words would match.
const BASE_LETTERS_MIN: usize = 3;

/// The end of a base form, and what may replace it. Folding has already removed umlauts.
const ENDINGS: &[(&str, &[&str])] = &[
    // German; also the regular forms of Dutch, French and Spanish.
    ("", &["e", "em", "en", "er", "ern", "es", "s"]),
    ("e", &["en"]),
    ("el", &["eln"]),
    ("er", &["ern", "eren"]),
    ("in", &["innen"]),
    ("s", &["sse", "ssen", "sses"]),
    ("um", &["en"]),
    ("ma", &["men"]),
    ("al", &["alien"]),
    // French
    ("al", &["aux"]),
    ("ail", &["aux"]),
    ("u", &["ux"]),
    ("if", &["ive", "ives"]),
    ("el", &["elle", "elles"]),
    // Dutch
    ("d", &["deren"]),
    ("f", &["ven"]),
    ("s", &["zen"]),
    ("heid", &["heden"]),
    // Spanish, Portuguese and Italian
    ("z", &["ces"]),
    ("ao", &["oes"]),
    ("o", &["i"]),
];

/// The Arabic article, alone and after a conjunction or preposition.
const ARABIC_ARTICLES: [&str; 6] = ["وال", "بال", "كال", "فال", "لل", "ال"];
/// The endings of the Arabic dual, regular plurals and feminine.
const ARABIC_ENDINGS: [&str; 5] = ["ان", "ات", "ون", "ين", "ه"];

/// Stems folded words: Latin script as English, Cyrillic as Russian, and Arabic.
#[derive(Clone)]
pub(super) struct Stemmers {
    english: TextAnalyzer,
    russian: TextAnalyzer,
}

impl Stemmers {
    pub(super) fn new() -> Self {
        let stemmer = |language: Language| {
            TextAnalyzer::builder(RawTokenizer::default()).filter(Stemmer::new(language)).build()
        };
        Self { english: stemmer(Language::English), russian: stemmer(Language::Russian) }
    }

    pub(super) fn stem(&mut self, folded: &str) -> String {
        let analyzer = match folded.chars().next() {
            Some('a'..='z') => &mut self.english,
            Some('а'..='я') => &mut self.russian,
            Some('\u{621}'..='\u{64A}') => return stem_arabic(folded).to_owned(),
            _ => return folded.to_owned(),
        };
        let mut stem = String::new();
        analyzer.token_stream(folded).process(&mut |token| stem.push_str(&token.text));
        stem
    }
}

fn stem_arabic(word: &str) -> &str {
    let is_base = |rest: &&str| rest.chars().count() >= BASE_LETTERS_MIN;
    let bare = ARABIC_ARTICLES.iter().filter_map(|it| word.strip_prefix(it)).find(is_base);
    let word = bare.unwrap_or(word);
    ARABIC_ENDINGS.iter().filter_map(|it| word.strip_suffix(it)).find(is_base).unwrap_or(word)
}

/// Returns a word and the forms that it may have. Most of them exist in no language.
pub(super) fn inflections(word: &str) -> BTreeSet<String> {
    let mut forms = BTreeSet::from([word.to_owned()]);
    if word.len() < BASE_LETTERS_MIN || !word.is_ascii() {
        return forms;
    }
    let rules =
        || ENDINGS.iter().flat_map(|(base, ends)| ends.iter().map(move |end| (*base, *end)));
    let replace = |word: &str, old: &str, new: &str| {
        word.strip_suffix(old)
            .filter(|it| it.len() >= BASE_LETTERS_MIN)
            .map(|it| [it, new].concat())
    };
    forms.extend(rules().filter_map(|(base, end)| replace(word, end, base)));
    // A short base, such as `pap` of `paper`, would lead on to unrelated words.
    for form in forms.clone().iter().filter(|it| *it == word || it.len() > BASE_LETTERS_MIN) {
        forms.extend(rules().filter_map(|(base, end)| replace(form, base, end)));
    }
    forms.extend(dutch_number(word.as_bytes()).and_then(|form| String::from_utf8(form).ok()));
    forms
}

/// Returns the other number of a Dutch noun whose spelling shows the length of its last vowel:
/// `factuur` and `facturen`, `stuk` and `stukken`.
fn dutch_number(word: &[u8]) -> Option<Vec<u8>> {
    let singular = word.strip_suffix(b"en");
    let (head, &[before, last]) = singular.unwrap_or(word).split_last_chunk()?;
    let tail: &[u8] = match (singular, b"aeiou".contains(&before)) {
        (Some(_), true) => &[before, before, last],
        (Some(_), false) if before == last => &[last],
        (None, true) if head.ends_with(&[before]) => &[last, b'e', b'n'],
        (None, true) => &[before, last, last, b'e', b'n'],
        _ => return None,
    };
    Some([head, tail].concat())
}
