//! Detects the character encoding of text, and decodes it.
//!
//! Search, previews and inline downloads share it, so that they show the same text.
//!
//! Never here: I/O or document formats.

#[cfg(test)]
mod tests;

use std::borrow::Cow;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
pub use encoding_rs::Encoding;
use encoding_rs::{ISO_2022_JP, UTF_8};

/// The prefix that decides whether content is binary.
const SAMPLE_BYTES: usize = 8 << 10;
/// The bytes that the detector sees, from the first one that is not ASCII.
const DETECTION_BYTES: usize = 64 << 10;

/// Returns the text, or `None` for binary content.
pub fn decode<'a>(content: &'a [u8], declared: Option<&'static Encoding>) -> Option<Cow<'a, str>> {
    Some(encoding_of(content, declared)?.decode(content).0)
}

/// Returns the encoding of text or of its start, or `None` for binary content.
///
/// A byte order mark decides, then valid UTF-8, then the declared encoding, then `chardetng`.
/// UTF-8 precedes the declaration because editors convert files without updating it.
pub fn encoding_of(
    content: &[u8],
    declared: Option<&'static Encoding>,
) -> Option<&'static Encoding> {
    Some(match Encoding::for_bom(content) {
        Some((encoding, _)) => encoding,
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
    let end = content.len().min(Encoding::ascii_valid_up_to(content) + DETECTION_BYTES);
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    // Longer content may be a prefix that ends inside a character.
    detector.feed(&content[..end], content.len() < SAMPLE_BYTES);
    detector.guess(None, Utf8Detection::Deny)
}
