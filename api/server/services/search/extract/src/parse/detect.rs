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

/// Returns whether a file with this start is a video, a sound recording, or a camera's picture in a
/// format that has no parser here. Such a file is no document.
pub fn is_recording(start: &[u8]) -> bool {
    const SIGNATURES: [(usize, &[u8]); 22] = [
        // MP4, QuickTime, HEIF, AVIF and Canon's raw files.
        (4, b"ftyp"),
        (4, b"moov"),
        (4, b"mdat"),
        (4, b"wide"),
        // Matroska and WebM, ASF, MPEG program streams, Flash video and MXF.
        (0, b"\x1a\x45\xdf\xa3"),
        (0, b"\x30\x26\xb2\x75\x8e\x66\xcf\x11"),
        (0, b"\0\0\x01\xba"),
        (0, b"FLV\x01"),
        (0, b"\x06\x0e\x2b\x34\x02\x05\x01\x01"),
        (8, b"AVI LIST"),
        (8, b"WAVE"),
        (8, b"AIFF"),
        (0, b"OggS\0"),
        (0, b"fLaC"),
        (0, b"ID3"),
        // The frames of MP3 without a tag, and of AAC.
        (0, b"\xff\xfb"),
        (0, b"\xff\xf3"),
        (0, b"\xff\xf1"),
        (0, b"#!AMR"),
        // The raw files of Fujifilm, Olympus and Panasonic.
        (0, b"FUJIFILMCCD-RAW"),
        (0, b"IIRO"),
        (0, b"IIU\0"),
    ];
    let has = |(at, word): &(usize, &[u8])| start.get(*at..).is_some_and(|it| it.starts_with(word));
    // An MPEG transport stream has no header, but each of its packets has a sync byte.
    let is_stream = |(at, size): (usize, usize)| {
        (0..5).all(|packet| start.get(at + packet * size) == Some(&0x47))
    };
    // Several signatures are letters that a text can start with.
    (SIGNATURES.iter().any(has) || [(0, 188), (4, 192)].into_iter().any(is_stream))
        && nested::is_binary(start)
}

/// Returns whether a file with this start is a HEIC or AVIF picture.
pub fn is_heif(start: &[u8]) -> bool {
    matches!(start.get(4..12), Some(b"ftypheic" | b"ftypheix" | b"ftypmif1" | b"ftypavif"))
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
