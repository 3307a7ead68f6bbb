//! Chooses the parser for a file. Each parser appends to a [`DocumentBuilder`].

pub(crate) mod archive;
mod binary;
mod bundle;
pub(crate) mod cells;
mod compound;
mod css;
mod detect;
pub(crate) mod email;
mod epub;
mod equation;
pub(crate) mod hidden;
pub(crate) mod html;
mod iwork;
mod markdown;
mod microsoft;
mod nested;
mod office_parts;
mod office_records;
mod onenote;
mod open_document;
pub(crate) mod outlook;
pub(crate) mod pdf;
mod print;
mod rich_strings;
mod rtf;
mod ruby;
mod runs;
pub(crate) mod scan;
mod supplement;
pub(crate) mod xml;
mod xps;

use crate::document::{Coverage, Document, DocumentBuilder};
use crate::encoding;
use crate::error::ExtractError;
use crate::format::Format;

use archive::Archive;
pub use detect::{DETECTION_BYTES, detect_format, is_heif, is_recording};
pub(crate) use nested::read_nested;
pub use print::thumbnail_shows_print;

/// The largest file that is read without a worker process.
const INLINE_BYTES_MAX: usize = 256 << 10;
pub(crate) const ZIP_FILE: &[u8] = b"PK\x03\x04";
/// The signature of a compound file, the container of the older Microsoft formats.
pub(crate) const COMPOUND_FILE: &[u8] = b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1";

/// Extracts small UTF-8 text and Markdown, which needs one pass and no parser library. Returns
/// `None` for everything else.
pub fn extract_inline(format: Format, content: &[u8]) -> Option<Document> {
    if !matches!(format, Format::Text | Format::Markdown) || content.len() > INLINE_BYTES_MAX {
        return None;
    }
    let mut out = DocumentBuilder::default();
    read_text(format, encoding::as_plain_utf8(content)?, &mut out);
    Some(out.finish())
}

/// Extracts in the calling process, without time or memory limits. Use an
/// [`Extractor`](crate::Extractor) for untrusted files.
///
/// # Errors
/// If the file cannot be read as its format.
pub fn extract_unconfined(format: Format, content: &[u8]) -> Result<Document, ExtractError> {
    extract_covering(format, content, Coverage::Indexed)
}

pub(crate) fn extract_covering(
    format: Format,
    content: &[u8],
    coverage: Coverage,
) -> Result<Document, ExtractError> {
    let mut out = DocumentBuilder::covering(coverage);
    read(format, content, &mut out)?;
    Ok(out.finish())
}

fn read(format: Format, content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    if content.is_empty() {
        return Ok(());
    }
    match format {
        Format::Text | Format::Markdown => {
            read_text(format, &encoding::decode(content, None).unwrap_or_default(), out);
            Ok(())
        }
        Format::Html => {
            html::read(&decode_markup(content).unwrap_or_default(), out);
            Ok(())
        }
        Format::Email => email::read(content, out),
        Format::Pdf => pdf::read(content, out),
        Format::Office => read_office(content, out),
        Format::Image => scan::read_image(content, out),
        Format::Archive => bundle::read(content, out),
    }
}

fn read_text(format: Format, text: &str, out: &mut DocumentBuilder) {
    if format == Format::Markdown { markdown::read(text, out) } else { out.push(text) }
}

fn decode_markup(content: &[u8]) -> Option<std::borrow::Cow<'_, str>> {
    encoding::decode(content, encoding::declared_in_markup(content))
}

/// The content decides, because many programs export HTML, RTF or CSV as `.doc` or `.xls`.
fn read_office(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    if content.starts_with(COMPOUND_FILE) {
        return compound::read(content, out);
    }
    if content.starts_with(ZIP_FILE) {
        return read_package(content, out);
    }
    if content.starts_with(onenote::SIGNATURE) {
        return onenote::read(content, out);
    }
    if content.starts_with(b"%PDF-") {
        return pdf::read(content, out);
    }
    let unmarked = content.strip_prefix(b"\xef\xbb\xbf").unwrap_or(content).trim_ascii_start();
    if unmarked.starts_with(b"{\\rt") {
        return rtf::read(unmarked, out);
    }
    if unmarked.starts_with(b"MIME-Version:") {
        return email::read(unmarked, out);
    }
    let text = decode_markup(content);
    let text = text.ok_or_else(|| ExtractError::corrupt("it is not an office document"))?;
    if !text.trim_start().starts_with('<') {
        out.push(&text);
    } else if text.contains("<office:document") {
        open_document::read_xml(&text, "", out)?;
    } else if !(out.is_preview() && hidden::cells::is_xml_workbook(&text)) {
        html::read(&text, out);
    }
    Ok(())
}

/// Reads a document that is stored as a ZIP archive.
fn read_package(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    let mut archive = Archive::open(content)?;
    out.charge(archive.expanded_bytes())?;
    if out.coverage == Coverage::All {
        scan::note_pasted_pages(&mut archive, out);
    }
    if archive.has("META-INF/container.xml") {
        epub::read(&mut archive, out)
    } else if archive.has("content.xml") || archive.has("encrypted-package") {
        open_document::read(&mut archive, out)
    } else if archive.has(".iwph") {
        Err(ExtractError::Encrypted)
    } else if archive.has(iwork::MAIN_ENTRY) {
        iwork::read(&mut archive, out)
    } else {
        microsoft::read_package(&mut archive, out)
    }
}
