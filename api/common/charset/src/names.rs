//! Decodes a list of names, which a spreadsheet may also have saved in Mac Roman.
//!
//! The statistical detector does not know that encoding. The wrong reading shows in its *oddities*:
//! characters in places where names do not have them, as in "MŸller" or "JosÈ".

use std::borrow::Cow;
use std::collections::BTreeSet;

use encoding_rs::{Encoding, ISO_2022_JP, MACINTOSH, UTF_8};

use crate::short::is_latin;
use crate::{decode, decode_utf32, encoding_of};

/// Mac Roman has these where Windows code pages have frequent letters.
const RARE_IN_MAC_ROMAN: &str = "ÂÈÊËÌÍÎÏÒÔÕÙÛŒıµªº";
/// Mac Roman is certain only if the other reading has over this many times its oddities.
const ODDITY_RATIO_MIN: usize = 3;

#[derive(Debug, PartialEq, Eq)]
pub struct DecodedNames<'a> {
    pub text: Cow<'a, str>,
    /// The encoding, if it is a guess.
    pub assumed: Option<&'static Encoding>,
    /// Another encoding fits about as well, so any character outside ASCII may be wrong.
    pub is_ambiguous: bool,
}

/// Like [`decode`], for text whose characters outside ASCII are mostly in names.
pub fn decode_names<'a>(
    content: &'a [u8],
    declared: Option<&'static Encoding>,
) -> Option<DecodedNames<'a>> {
    let text = decode(content, declared)?;
    let encoding =
        if decode_utf32(content).is_some() { UTF_8 } else { encoding_of(content, declared)? };
    // UTF-16 has UTF-8 as its output encoding.
    if Some(encoding) == declared || [UTF_8, ISO_2022_JP].contains(&encoding.output_encoding()) {
        return Some(DecodedNames { text, assumed: None, is_ambiguous: false });
    }
    let mac_text = MACINTOSH.decode_without_bom_handling(content).0;
    let guess_oddities = count_oddities(&text, is_odd);
    let mac_oddities = count_oddities(&mac_text, |it| is_odd(it) || is_odd_in_mac_roman(it));
    Some(if mac_oddities < guess_oddities {
        let is_ambiguous = guess_oddities <= mac_oddities * ODDITY_RATIO_MIN;
        DecodedNames { text: mac_text, assumed: Some(MACINTOSH), is_ambiguous }
    } else {
        DecodedNames { text, assumed: Some(encoding), is_ambiguous: mac_oddities == guess_oddities }
    })
}

/// Counts each character once, so that a sign in every row does not outweigh the names. The test
/// gets a character outside ASCII between its neighbours.
fn count_oddities(text: &str, is_oddity: impl Fn([char; 3]) -> bool) -> usize {
    let mut oddities = BTreeSet::new();
    let mut window = [' '; 3];
    for next in text.chars().chain([' ']) {
        window = [window[1], window[2], next];
        if !window[1].is_ascii() && is_oddity(window) {
            oddities.insert(window[1]);
        }
    }
    oddities.len()
}

fn is_vowel(letter: char) -> bool {
    "aeiouAEIOU".contains(letter)
}

fn is_consonant(letter: char) -> bool {
    letter.is_ascii_alphabetic() && !is_vowel(letter) && letter != 'y'
}

fn is_odd([before, sign, after]: [char; 3]) -> bool {
    let touches_latin = is_latin(before) || is_latin(after);
    match sign {
        '\u{80}'..='\u{9f}' | '\u{e000}'..='\u{f8ff}' | char::REPLACEMENT_CHARACTER => true,
        'ƒ' | 'Ÿ' => true,
        // With the combining accents of Vietnamese.
        '\u{a0}' | '\u{ad}' | '’' | '\u{300}'..='\u{36f}' => false,
        '‘' | '´' => is_latin(before) && !is_latin(after),
        '“' | '„' => is_latin(before) && is_latin(after),
        '”' | '®' => is_latin(after),
        '–' | '—' => {
            is_latin(before) && is_latin(after) && before.is_lowercase() == after.is_lowercase()
        }
        // An r before these is a syllable in Czech and Croatian.
        'š' | 'ž' if is_consonant(before) && before != 'r' && is_consonant(after) => true,
        _ if !is_latin(sign) => touches_latin,
        _ if sign.is_uppercase() => {
            before.is_lowercase() || is_latin(before) && after.is_lowercase()
        }
        _ if !touches_latin => !"àéèªº".contains(sign),
        _ => after.is_uppercase(),
    }
}

/// Such letters come from punctuation or Slavic letters in a Windows code page, or from DOS.
fn is_odd_in_mac_roman([before, sign, after]: [char; 3]) -> bool {
    match sign {
        'ä' | 'ö' | 'ø' => is_vowel(before),
        'î' => is_latin(before) && !is_vowel(before),
        'ñ' => after.is_ascii() && !is_vowel(after),
        _ => RARE_IN_MAC_ROMAN.contains(sign),
    }
}
