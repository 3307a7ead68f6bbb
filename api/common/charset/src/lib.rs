//! Detects the character encoding of text, and decodes it.
//!
//! Search, previews and inline downloads share it, so that they show the same text.
//!
//! Never here: I/O or document formats.

mod names;
mod short;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::BTreeSet;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
pub use encoding_rs::Encoding;
use encoding_rs::{ISO_2022_JP, UTF_8, UTF_16BE, UTF_16LE};

pub use self::names::{DecodedNames, decode_names};

/// The prefix that decides whether content is UTF-16 or binary.
const SAMPLE_BYTES: usize = 8 << 10;
/// The bytes that the statistical detector sees, from the lines that are not ASCII.
const DETECTION_BYTES: usize = 64 << 10;
/// The ASCII bytes at the start of such a line that it sees.
const CONTEXT_BYTES: usize = 16;

/// Returns the text, or `None` for binary content.
pub fn decode<'a>(content: &'a [u8], declared: Option<&'static Encoding>) -> Option<Cow<'a, str>> {
    match decode_utf32(content) {
        Some(text) => Some(Cow::Owned(text)),
        None => Some(encoding_of(content, declared)?.decode(content).0),
    }
}

/// Returns the encoding of text or of its start, or `None` for binary content.
///
/// A byte order mark decides, then valid UTF-8, then the declared encoding, then statistics. UTF-8
/// precedes the declaration because editors convert files without updating it.
pub fn encoding_of(
    content: &[u8],
    declared: Option<&'static Encoding>,
) -> Option<&'static Encoding> {
    let marked = Encoding::for_bom(content).map(|(encoding, _)| encoding);
    Some(match marked.or_else(|| unmarked_utf16(content)) {
        Some(encoding) => encoding,
        None if is_binary(content) => return None,
        None if is_iso_2022_jp(content) => ISO_2022_JP,
        None if is_mostly_utf8(content) => UTF_8,
        // A declaration that was readable as ASCII cannot be in UTF-16, and UTF-8 was ruled out.
        None => declared
            .filter(|declared| declared.output_encoding() != UTF_8)
            .unwrap_or_else(|| detect(content)),
    })
}

/// Returns the text if the content is UTF-8 and cannot be anything else.
pub fn as_plain_utf8(content: &[u8]) -> Option<&str> {
    let is_plain = !content.iter().any(|byte| matches!(byte, 0..=8 | 0x1b));
    std::str::from_utf8(content).ok().filter(|_| is_plain)
}

/// Returns the encoding that an HTML or XML file declares near its start.
pub fn declared_in_markup(content: &[u8]) -> Option<&'static Encoding> {
    let start = String::from_utf8_lossy(sample(content)).to_ascii_lowercase();
    let (_, value) = start.split_once("charset=").or_else(|| start.split_once("encoding="))?;
    let mut labels = value.trim_start_matches(['"', '\'', ' ']).split(['"', '\'', ' ', ';', '>']);
    Encoding::for_label_no_replacement(labels.next()?.as_bytes())
}

/// The same for content of any type, which is markup if it starts with a tag.
pub fn declared_if_markup(content: &[u8]) -> Option<&'static Encoding> {
    declared_in_markup(content).filter(|_| content.trim_ascii_start().starts_with(b"<"))
}

fn sample(content: &[u8]) -> &[u8] {
    &content[..content.len().min(SAMPLE_BYTES)]
}

fn decode_utf32(content: &[u8]) -> Option<String> {
    let (mark, units) = content.as_chunks::<4>().0.split_first()?;
    let read = match mark {
        [0xff, 0xfe, 0, 0] => u32::from_le_bytes,
        [0, 0, 0xfe, 0xff] => u32::from_be_bytes,
        _ => return None,
    };
    let decode = |unit: &[u8; 4]| char::from_u32(read(*unit));
    Some(units.iter().map(|unit| decode(unit).unwrap_or(char::REPLACEMENT_CHARACTER)).collect())
}

/// Without a mark, UTF-16 shows as spaces and punctuation with a zero byte always on one side.
fn unmarked_utf16(content: &[u8]) -> Option<&'static Encoding> {
    let units = sample(content).as_chunks::<2>().0;
    let fits = |read: fn([u8; 2]) -> u16, other: fn([u8; 2]) -> u16| {
        let count = |read: fn([u8; 2]) -> u16| {
            units.iter().filter(|unit| matches!(read(**unit), 9..=13 | 32..=126)).count()
        };
        count(read) * 50 > units.len()
            && count(read) > count(other).max(1)
            && !units.iter().any(|unit| matches!(read(*unit), 0..=8))
    };
    if fits(u16::from_le_bytes, u16::from_be_bytes) {
        Some(UTF_16LE)
    } else {
        fits(u16::from_be_bytes, u16::from_le_bytes).then_some(UTF_16BE)
    }
}

/// A few control characters are tolerated: logs and exports contain them, also as padding.
fn is_binary(content: &[u8]) -> bool {
    let end = content.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    let sample = sample(&content[..end]);
    let controls = sample.iter().filter(|byte| matches!(byte, 0..=8 | 14..=25)).count();
    controls > 1 && controls * 25 > sample.len()
}

fn is_iso_2022_jp(content: &[u8]) -> bool {
    content.is_ascii() && content.contains(&0x1b) && content.windows(3).any(|it| it == b"\x1b$B")
}

/// Tolerates a character that was cut at the end, and stray bytes among many valid characters.
fn is_mostly_utf8(content: &[u8]) -> bool {
    let (mut multibyte, mut invalid) = (0, 0);
    for chunk in content.utf8_chunks() {
        multibyte += chunk.valid().bytes().filter(|byte| *byte >= 0xc0).count();
        invalid += usize::from(!chunk.invalid().is_empty());
    }
    invalid * 3 <= multibyte
}

fn detect(content: &[u8]) -> &'static Encoding {
    let lines = content.split_inclusive(|byte| *byte == b'\n').filter(|line| !line.is_ascii());
    // A repeated line adds no evidence.
    let mut seen = BTreeSet::new();
    let evidence: Vec<u8> = lines
        .filter(|line| seen.insert(*line))
        .flat_map(|line| &line[Encoding::ascii_valid_up_to(line).saturating_sub(CONTEXT_BYTES)..])
        .take(DETECTION_BYTES)
        .copied()
        .collect();
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    // Longer content may be a prefix that ends inside a character.
    let is_short = short::is_short(&evidence);
    detector.feed(&evidence, is_short);
    let guess = detector.guess(None, Utf8Detection::Deny);
    if is_short { short::most_plausible(&evidence, guess) } else { guess }
}
