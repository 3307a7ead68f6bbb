//! Archives of a user's files: ZIP, tar and gzip. Nothing is written to disk.

use std::io::Cursor;

use flate2::bufread::MultiGzDecoder;
use zip::ZipArchive;
use zip::result::ZipError;

use super::archive::plausible_size;
use super::binary::legacy_text;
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
    content.get(..TAR_BLOCK_BYTES).map(tar::Header::from_byte_slice).is_some_and(|header| {
        let mut summed = header.clone();
        summed.set_cksum();
        header.cksum().ok() == summed.cksum().ok()
    })
}

fn read_tar(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    let mut archive = tar::Archive::new(Cursor::new(content));
    // Joined archives have blocks of zeros between them.
    archive.set_ignore_zeros(true);
    for entry in archive.entries_with_seek().map_err(ExtractError::corrupt)? {
        let member = entry.ok().and_then(|entry| {
            let rest = content.get(usize::try_from(entry.raw_file_position()).ok()?..)?;
            let data = rest.get(..usize::try_from(entry.header().entry_size().ok()?).ok()?)?;
            Some((entry.header().entry_type(), legacy_text(&entry.path_bytes()), data))
        });
        let Some((kind, name, data)) = member else {
            out.skip(ExtractError::corrupt("an entry of the archive is incomplete"));
            break;
        };
        // Links, devices and folders have no data.
        if kind.is_file() || !(data.is_empty() || kind.is_pax_global_extensions()) {
            out.nest(&name, |out| read_member(&name, data, out));
        }
    }
    Ok(())
}
