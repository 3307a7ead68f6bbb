//! Determines a file's format from its first bytes, whatever its name and declared type.

use super::{decode_markup, nested, onenote};
use crate::format::Format;

/// The leading bytes that [`detect_format`] needs.
pub const DETECTION_BYTES: u64 = 64 << 10;
/// PDF readers accept this many bytes before the signature.
const PDF_OFFSET_MAX: usize = 1_024;
const MESSAGE_HEADERS: [&str; 5] =
    ["from:", "received:", "mime-version:", "content-type:", "content-transfer-encoding:"];

/// Returns the format that reads a file with this start. Unknown content is tried as text. Every
/// ZIP file is an archive, whose parser recognises the documents that are stored as one.
pub fn detect_format(start: &[u8]) -> Format {
    if let Some(format) = nested::detect(start) {
        return format;
    }
    if start.starts_with(onenote::SIGNATURE) {
        return Format::Office;
    }
    if nested::is_picture(start) {
        return Format::Image;
    }
    let find = |word: &[u8]| start.windows(word.len()).position(|bytes| bytes == word);
    if find(b"%PDF-").is_some_and(|at| at < PDF_OFFSET_MAX) && find(b" 0 obj").is_some() {
        return Format::Pdf;
    }
    let text = decode_markup(start).unwrap_or_default();
    let text = text.trim_start();
    if text.starts_with("{\\rt") || (text.starts_with('<') && text.contains("<office:document")) {
        Format::Office
    } else if is_message(text) {
        Format::Email
    } else if text.starts_with('<') || text.contains("</") {
        Format::Html
    } else {
        Format::Text
    }
}

fn is_message(text: &str) -> bool {
    let is_header = |line: &&str| {
        line.starts_with([' ', '\t'])
            || line.starts_with("from ")
            || line.split_once(':').is_some_and(|(name, _)| !name.contains(' '))
    };
    let text = text.to_ascii_lowercase().replace("\r\n", "\n");
    let mut headers = text.split(['\r', '\n']).take_while(is_header);
    headers.any(|line| MESSAGE_HEADERS.iter().any(|name| line.starts_with(name)))
}
