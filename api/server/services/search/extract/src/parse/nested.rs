//! Files inside files: attachments, embedded objects and the members of archives.

use std::io::Read;

use super::{COMPOUND_FILE, ZIP_FILE, bundle};
use crate::document::{Coverage, DocumentBuilder};
use crate::encoding;
use crate::error::ExtractError;
use crate::format::{DOCUMENT_BYTES_MAX, Format};

/// The prefix that decides whether a file is text.
const SAMPLE_BYTES: usize = 16 << 10;

/// Appends the name and text of a contained file. If it is unreadable, the container is incomplete.
pub(crate) fn read_nested(name: &str, content: &[u8], out: &mut DocumentBuilder) {
    out.nest(name, |out| read_file(name, None, content, out));
}

/// Reads a file whose name may be missing or misleading, inside [`DocumentBuilder::nest`].
pub(super) fn read_file(
    name: &str,
    mime: Option<&str>,
    content: &[u8],
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    let named = Format::of(name.rsplit('/').next().unwrap_or(name), mime);
    // For content rules, a video or a photo leaves nothing unread in its container.
    if out.coverage == Coverage::All && super::is_recording(content) {
        return Ok(());
    }
    let is_package = named == Some(Format::Office) && content.starts_with(ZIP_FILE);
    let mut format = detect(content).filter(|_| !is_package).or(named).unwrap_or(Format::Text);
    if matches!(format, Format::Text | Format::Markdown | Format::Html) && is_binary(content) {
        format = is_picture(content).then_some(Format::Image).ok_or(ExtractError::Unsupported)?;
    }
    let limit = format.bytes_to_read(content.len() as u64)?;
    if limit < content.len() as u64 {
        out.skip(ExtractError::TooLarge { limit });
    }
    let start = out.text().len();
    match super::read(format, &content[..limit as usize], out) {
        Err(ExtractError::NotAScan) if out.coverage == Coverage::All => return Ok(()),
        read => read?,
    }
    // It may hold only pictures, and its name must not make it pass as read.
    if named == Some(Format::Office) && limit > 0 && out.text().len() == start {
        out.skip(ExtractError::Limit("a document inside the file has no text".to_owned()));
    }
    Ok(())
}

pub(super) fn detect(content: &[u8]) -> Option<Format> {
    if content.starts_with(b"%PDF-") {
        Some(Format::Pdf)
    } else if content.starts_with(COMPOUND_FILE) || content.starts_with(b"{\\rtf") {
        Some(Format::Office)
    } else {
        let is_archive = content.starts_with(ZIP_FILE) || content.starts_with(bundle::GZIP_FILE);
        (is_archive || bundle::is_tar(content)).then_some(Format::Archive)
    }
}

pub(super) fn is_binary(content: &[u8]) -> bool {
    encoding::decode(&content[..content.len().min(SAMPLE_BYTES)], None).is_none()
}

/// Some signatures are letters that a text can start with, such as `BM`.
pub(super) fn is_picture(content: &[u8]) -> bool {
    image::guess_format(content).is_ok() && content.iter().take(SAMPLE_BYTES).any(|byte| *byte == 0)
}

/// Decompresses one file of at most `limit` bytes, and counts it against the shared budget.
pub(super) fn expand(
    decoder: impl Read,
    limit: u64,
    out: &mut DocumentBuilder,
) -> Result<Vec<u8>, ExtractError> {
    let limit = limit.min(DOCUMENT_BYTES_MAX);
    let mut bytes = Vec::new();
    let result = decoder.take(limit + 1).read_to_end(&mut bytes);
    out.charge(bytes.len() as u64)?;
    result.map_err(ExtractError::corrupt)?;
    if bytes.len() as u64 > limit { Err(ExtractError::Bomb) } else { Ok(bytes) }
}
