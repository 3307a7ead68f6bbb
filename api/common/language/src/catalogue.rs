//! The embedded catalogues. Each is parsed when its language is first used.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::Language;

type Catalogue = BTreeMap<String, String>;

static GERMAN: LazyLock<Catalogue> = LazyLock::new(|| parse(include_str!("../catalogues/de.po")));
static FRENCH: LazyLock<Catalogue> = LazyLock::new(|| parse(include_str!("../catalogues/fr.po")));
static DUTCH: LazyLock<Catalogue> = LazyLock::new(|| parse(include_str!("../catalogues/nl.po")));
static SPANISH: LazyLock<Catalogue> = LazyLock::new(|| parse(include_str!("../catalogues/es.po")));
static PSEUDO: LazyLock<Catalogue> =
    LazyLock::new(|| GERMAN.keys().map(|key| (key.clone(), pseudo(key))).collect());

pub(crate) fn of(language: Language) -> Option<&'static Catalogue> {
    match language {
        Language::English => None,
        Language::German => Some(&GERMAN),
        Language::French => Some(&FRENCH),
        Language::Dutch => Some(&DUTCH),
        Language::Spanish => Some(&SPANISH),
        Language::Pseudo => Some(&PSEUDO),
    }
}

/// Parses a PO file in which each `msgid` and `msgstr` is one line.
fn parse(file: &str) -> Catalogue {
    let strings = |start: &'static str| {
        let quoted =
            file.lines().filter_map(move |line| line.strip_prefix(start)?.strip_suffix('"'));
        quoted.map(|text| text.replace("\\\"", "\""))
    };
    strings("msgid \"").zip(strings("msgstr \"")).filter(|(key, _)| !key.is_empty()).collect()
}

/// Accents and doubles the vowels outside placeholders.
fn pseudo(english: &str) -> String {
    let (mut text, mut is_placeholder) = (String::from("["), false);
    for letter in english.chars() {
        is_placeholder = letter == '{' || (is_placeholder && letter != '}');
        let accented = "aeiouyAEIOUY".find(letter).and_then(|at| "áéíóúýÁÉÍÓÚÝ".chars().nth(at));
        match accented.filter(|_| !is_placeholder) {
            Some(vowel) => text.extend([vowel; 2]),
            None => text.push(letter),
        }
    }
    text + "]"
}
