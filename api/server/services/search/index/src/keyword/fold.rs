//! Reduces the spellings of a word to one.

use std::sync::LazyLock;

use unicode_normalization::UnicodeNormalization;

use super::words::is_invisible;

/// Longer words are truncated, in documents and queries alike.
const WORD_BYTES_MAX: usize = 64;

/// Traditional Chinese characters in ascending order, each with its simplified form.
static SIMPLIFIED: LazyLock<Vec<(char, char)>> = LazyLock::new(|| {
    let pairs = include_str!("../../data/simplified.txt").split_whitespace().map(str::chars);
    pairs.filter_map(|mut pair| pair.next().zip(pair.next())).collect()
});

/// Writes a word in the form in which documents and queries are compared.
pub(super) fn fold_into(word: &str, folded: &mut String) {
    fold_accents(word, folded);
    if !folded.is_ascii() {
        *folded = folded.chars().filter_map(unify_script).collect();
    }
}

pub(super) fn fold(word: &str) -> String {
    let mut folded = String::new();
    fold_into(word, &mut folded);
    folded
}

/// Writes a word in lower case, without accents or compatibility forms.
pub(super) fn fold_accents(word: &str, folded: &mut String) {
    folded.clear();
    if word.is_ascii() {
        folded.push_str(&word[..word.len().min(WORD_BYTES_MAX)]);
        folded.make_ascii_lowercase();
        return;
    }
    let mut plain = String::new();
    for character in word.nfkd().flat_map(char::to_lowercase).take(4 * WORD_BYTES_MAX) {
        match character {
            // The Russian stemmer needs the short i.
            '\u{306}' if plain.ends_with('и') => plain.push(character),
            // Latin, Greek and Cyrillic accents, Hebrew points and Arabic vowel signs.
            '\u{300}'..='\u{36F}' | '\u{591}'..='\u{5C7}' | '\u{64B}'..='\u{65F}' => {}
            'ß' => plain.push_str("ss"),
            'æ' => plain.push_str("ae"),
            'œ' => plain.push_str("oe"),
            'þ' => plain.push_str("th"),
            'đ' | 'ð' => plain.push('d'),
            'ı' => plain.push('i'),
            'ł' => plain.push('l'),
            'ø' => plain.push('o'),
            'ς' => plain.push('σ'),
            _ if is_invisible(character) => {}
            _ => plain.push(character),
        }
    }
    folded.extend(plain.nfc());
    folded.truncate(folded.floor_char_boundary(WORD_BYTES_MAX));
}

/// Maps characters that writers use for one another to one of them.
fn unify_script(character: char) -> Option<char> {
    let code = u32::from(character);
    match character {
        'ァ'..='ヶ' => char::from_u32(code - 0x60),
        '\u{3400}'..='\u{9FFF}' => {
            let place = SIMPLIFIED.binary_search_by_key(&character, |pair| pair.0);
            Some(place.map_or(character, |place| SIMPLIFIED[place].1))
        }
        // Arabic: digits, teh marbuta, the forms of yeh and kaf, and the stroke that stretches.
        '\u{660}'..='\u{669}' | '\u{6F0}'..='\u{6F9}' => char::from_digit(code & 0xF, 10),
        '\u{629}' => Some('\u{647}'),
        '\u{649}' | '\u{6CC}' => Some('\u{64A}'),
        '\u{6A9}' => Some('\u{643}'),
        '\u{640}' | ' ' => None,
        _ => Some(character),
    }
}

/// Returns a text as it is typed without umlauts (`Mueller`), if that differs.
pub(super) fn transcribe(text: &str) -> Option<String> {
    if text.is_ascii() {
        return None;
    }
    let digraph = |character: char| match character {
        'ä' | 'Ä' => Some("ae"),
        'ö' | 'Ö' | 'ø' | 'Ø' => Some("oe"),
        'ü' | 'Ü' => Some("ue"),
        'å' | 'Å' => Some("aa"),
        _ => None,
    };
    if !text.contains(|c| digraph(c).is_some() || matches!(c, '\u{308}' | '\u{30A}')) {
        return None;
    }
    let mut plain = String::new();
    for character in text.nfc() {
        match digraph(character) {
            Some(digraph) => plain.push_str(digraph),
            None => plain.push(character),
        }
    }
    Some(plain)
}
