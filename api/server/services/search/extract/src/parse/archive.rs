//! ZIP containers, with the limits that stop decompression bombs.

use std::collections::BTreeMap;
use std::io::{Cursor, Read, Write};

use percent_encoding::percent_decode_str;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipArchive, ZipWriter};

use crate::document::EXPANDED_BYTES_MAX;
use crate::error::ExtractError;

/// The most entries in one document.
const ENTRIES_MAX: usize = 50_000;
/// The highest compression ratio of an entry above [`RATIO_FROM_BYTES`]. Sheets of identical rows
/// reach a few hundred; a run of one byte reaches a thousand.
const RATIO_MAX: u64 = 500;
const RATIO_FROM_BYTES: u64 = 16 << 20;

#[derive(Clone)]
pub(crate) struct Archive<'a> {
    zip: ZipArchive<Cursor<&'a [u8]>>,
    /// The bytes that may still be decompressed. Reading an entry twice counts twice.
    budget: u64,
    expanded_bytes: u64,
    /// The entries by [`loose_name`].
    indexes: BTreeMap<String, usize>,
}

impl<'a> Archive<'a> {
    /// Opens an archive and checks the sizes that it declares.
    pub(crate) fn open(content: &'a [u8]) -> Result<Self, ExtractError> {
        let mut zip = ZipArchive::new(Cursor::new(content)).map_err(ExtractError::corrupt)?;
        if zip.len() > ENTRIES_MAX {
            return Err(ExtractError::Bomb);
        }
        let mut total: u64 = 0;
        for index in 0..zip.len() {
            let entry = zip.by_index_raw(index).map_err(ExtractError::corrupt)?;
            if entry.encrypted() {
                return Err(ExtractError::Encrypted);
            }
            total = total.saturating_add(entry.size());
            if total > EXPANDED_BYTES_MAX || entry.size() > plausible_size(entry.compressed_size())
            {
                return Err(ExtractError::Bomb);
            }
        }
        let names = zip.file_names_raw().map(|name| loose_name(&String::from_utf8_lossy(name)));
        let indexes = names.zip(0..).collect();
        Ok(Self { zip, budget: EXPANDED_BYTES_MAX, expanded_bytes: total, indexes })
    }

    pub(super) fn expanded_bytes(&self) -> u64 {
        self.expanded_bytes
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.zip.file_names_raw().map(|name| String::from_utf8_lossy(name).into_owned()).collect()
    }

    fn index(&self, name: &str) -> Option<usize> {
        self.zip.index_for_name(name).or_else(|| self.indexes.get(&loose_name(name)).copied())
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.zip.index_for_name(name).is_some()
    }

    pub(crate) fn has_folder(&self, prefix: &str) -> bool {
        self.zip.file_names_raw().any(|name| name.starts_with(prefix.as_bytes()))
    }

    /// Returns an entry, or `None` if the archive lacks it.
    pub(crate) fn bytes(&mut self, name: &str) -> Result<Option<Vec<u8>>, ExtractError> {
        if let Some(index) = self.index(name) {
            return self.entry(index).map(Some);
        }
        // The Open Packaging Conventions allow a part to be stored in pieces.
        let (mut bytes, mut number) = (Vec::new(), 0);
        while let Some(index) = self.index(&format!("{name}/[{number}].piece")) {
            bytes.extend(self.entry(index)?);
            number += 1;
        }
        let Some(last) = self.index(&format!("{name}/[{number}].last.piece")) else {
            return Ok(None);
        };
        bytes.extend(self.entry(last)?);
        Ok(Some(bytes))
    }

    fn entry(&mut self, index: usize) -> Result<Vec<u8>, ExtractError> {
        let entry = self.zip.by_index(index).map_err(ExtractError::corrupt)?;
        let declared = entry.size();
        self.budget = self.budget.checked_sub(declared).ok_or(ExtractError::Bomb)?;
        let mut bytes = Vec::new();
        entry.take(declared + 1).read_to_end(&mut bytes).map_err(ExtractError::corrupt)?;
        if bytes.len() as u64 > declared {
            return Err(ExtractError::Bomb);
        }
        Ok(bytes)
    }

    /// Returns a copy of the archive in which some entries are replaced, or removed by `None`.
    pub(super) fn edited(
        &mut self,
        edits: Vec<(String, Option<String>)>,
    ) -> Result<Vec<u8>, ExtractError> {
        if edits.is_empty() {
            return Ok(self.zip.clone().into_inner().into_inner().to_vec());
        }
        let edits: BTreeMap<_, _> = edits.into_iter().map(|it| (self.index(&it.0), it)).collect();
        let mut copy = || -> zip::result::ZipResult<_> {
            let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
            let stored = SimpleFileOptions::DEFAULT.compression_method(CompressionMethod::Stored);
            for index in 0..self.zip.len() {
                match edits.get(&Some(index)) {
                    None => writer.raw_copy_file(self.zip.by_index_raw(index)?)?,
                    Some((name, Some(text))) => {
                        writer.start_file(name, stored)?;
                        writer.write_all(text.as_bytes())?;
                    }
                    Some((_, None)) => {}
                }
            }
            writer.finish()
        };
        copy().map(Cursor::into_inner).map_err(ExtractError::corrupt)
    }

    /// Returns an entry as text, or `None` if the archive lacks it.
    pub(crate) fn text(&mut self, name: &str) -> Result<Option<String>, ExtractError> {
        let Some(bytes) = self.bytes(name)? else { return Ok(None) };
        // UTF-16 without a byte order mark can also be valid UTF-8.
        if bytes.starts_with(b"<\0") {
            return Ok(Some(super::binary::utf16(&bytes)));
        }
        Ok(Some(String::from_utf8(bytes).unwrap_or_else(|error| {
            super::decode_markup(error.as_bytes()).unwrap_or_default().into_owned()
        })))
    }

    /// Returns an entry that the format requires.
    pub(crate) fn required_text(&mut self, name: &str) -> Result<String, ExtractError> {
        self.text(name)?.ok_or_else(|| ExtractError::corrupt(format!("{name} is missing")))
    }
}

/// Returns the most bytes that compressed data may expand to.
pub(super) fn plausible_size(compressed: u64) -> u64 {
    compressed.saturating_mul(RATIO_MAX).max(RATIO_FROM_BYTES)
}

/// Office ignores case, percent-encoding and the direction of slashes in the names of parts.
fn loose_name(name: &str) -> String {
    percent_decode_str(name).decode_utf8_lossy().to_lowercase().replace('\\', "/")
}

/// Returns the archive entry that a URL in the entry `base` names.
pub(super) fn resolve(base: &str, reference: &str) -> String {
    let reference = percent_decode_str(reference).decode_utf8_lossy();
    let base = if reference.starts_with('/') { "" } else { base };
    let mut parts: Vec<&str> = base.split('/').collect();
    parts.pop();
    for part in reference.split('/') {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            _ => parts.push(part),
        }
    }
    parts.join("/")
}
