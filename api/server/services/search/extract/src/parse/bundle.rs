//! Archives of a user's files: ZIP, tar and gzip. Nothing is written to disk.

use std::io::Cursor;

use flate2::bufread::MultiGzDecoder;
use zip::ZipArchive;
use zip::result::ZipError;

use super::archive::plausible_size;
use super::binary::{Fields, legacy_text};
use super::nested::{expand, read_file, read_nested};
use crate::document::DocumentBuilder;
use crate::error::ExtractError;
use crate::format::DOCUMENT_BYTES_MAX;

pub(super) const GZIP_FILE: &[u8] = b"\x1f\x8b\x08";
const TAR_BLOCK_BYTES: usize = 512;
/// The signatures of what macOS adds to an archive: AppleDouble files and `.DS_Store`.
const FINDER_FILES: [&[u8]; 2] = [b"\0\x05\x16\x07", b"\0\0\0\x01Bud1"];
/// An archive with one of these entries is a document.
const DOCUMENT_ENTRIES: [&str; 4] =
    ["_rels/.rels", "META-INF/manifest.xml", "META-INF/container.xml", super::iwork::MAIN_ENTRY];

pub(super) fn read(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    if is_tar(content) {
        return read_tar(content, out);
    }
    if !content.starts_with(GZIP_FILE) {
        return read_zip(content, out);
    }
    let mut decoder = MultiGzDecoder::new(content);
    let name = legacy_text(decoder.header().and_then(|it| it.filename()).unwrap_or_default());
    let bytes = expand(&mut decoder, plausible_size(content.len() as u64), out)?;
    if is_tar(&bytes) {
        return read_tar(&bytes, out);
    }
    read_nested(&name, &bytes, out);
    Ok(())
}

fn read_zip(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    let mut zip = ZipArchive::new(Cursor::new(content)).map_err(ExtractError::corrupt)?;
    if DOCUMENT_ENTRIES.iter().any(|name| zip.index_for_name(name).is_some()) {
        match super::read_package(content, out) {
            Err(ExtractError::Unsupported) => {}
            result => return result,
        }
    }
    let names: Vec<String> = zip.file_names_raw().map(legacy_text).collect();
    for (index, name) in names.iter().enumerate() {
        if name.ends_with('/') && zip.by_index_raw(index).is_ok_and(|entry| entry.size() == 0) {
            continue;
        }
        out.nest(name, |out| {
            if zip.by_index_raw(index).is_ok_and(|entry| entry.encrypted()) {
                return Err(ExtractError::Encrypted);
            }
            let entry = zip.by_index(index).map_err(|error| match error {
                ZipError::InvalidArchive(_) | ZipError::Io(_) => ExtractError::corrupt(error),
                _ => ExtractError::Unsupported,
            })?;
            let size = entry.size();
            if size > plausible_size(entry.compressed_size()).min(DOCUMENT_BYTES_MAX) {
                return Err(ExtractError::Bomb);
            }
            read_member(name, &expand(entry, size, out)?, out)
        });
    }
    Ok(())
}

fn read_member(name: &str, content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    let is_hidden = name.rsplit('/').next().is_some_and(|name| name.starts_with('.'));
    if is_hidden && FINDER_FILES.iter().any(|signature| content.starts_with(signature)) {
        return Ok(());
    }
    read_file(name, None, content, out)
}

/// Checks the first header's checksum, because old archives have no signature.
pub(super) fn is_tar(content: &[u8]) -> bool {
    content.get(..TAR_BLOCK_BYTES).is_some_and(|header| {
        let summed = header[..148].iter().chain(&[b' '; 8]).chain(&header[156..]);
        octal(&header[148..156]) == Some(summed.map(|byte| usize::from(*byte)).sum())
    })
}

fn octal(field: &[u8]) -> Option<usize> {
    usize::from_str_radix(std::str::from_utf8(field).ok()?.trim_matches([' ', '\0']), 8).ok()
}

/// Reads the ustar and pax formats of POSIX, and GNU's long names.
fn read_tar(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    let mut rest = Fields(content);
    let mut long_name = None;
    while !rest.0.is_empty() {
        let header = rest.take(TAR_BLOCK_BYTES).unwrap_or_else(|| std::mem::take(&mut rest.0));
        if header.iter().all(|byte| *byte == 0) {
            continue;
        }
        let size = is_tar(header).then(|| octal(&header[124..136])).flatten();
        let Some(data) = size.and_then(|size| rest.take(size)) else {
            out.skip(ExtractError::corrupt("an entry of the archive is incomplete"));
            break;
        };
        rest.take(data.len().next_multiple_of(TAR_BLOCK_BYTES) - data.len());
        match header[156] {
            b'L' => long_name = Some(legacy_text(data)),
            b'x' => {
                let path = |line: &str| Some(line.split_once(" path=")?.1.to_owned());
                long_name = String::from_utf8_lossy(data).lines().find_map(path);
            }
            b'g' | b'K' => {}
            // Links, devices and folders.
            b'1'..=b'6' if data.is_empty() => long_name = None,
            _ => {
                let name = long_name.take().unwrap_or_else(|| tar_name(header));
                out.nest(&name, |out| read_member(&name, data, out));
            }
        }
    }
    Ok(())
}

fn tar_name(header: &[u8]) -> String {
    let name = legacy_text(&header[..100]);
    let has_prefix = header[257..].starts_with(b"ustar\0") && header[345] != 0;
    if has_prefix { format!("{}/{name}", legacy_text(&header[345..500])) } else { name }
}
