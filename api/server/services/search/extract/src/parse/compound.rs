//! Compound files ([MS-CFB]), and the embedded objects that are stored as such ([MS-OLEDS]).

use std::collections::{BTreeMap, BTreeSet};
use std::io::Cursor;

use office_oxide::DocumentFormat;
use office_oxide::cfb::{CfbReader, EntryType};

use super::binary::{Fields, legacy_text};
use super::nested::{is_picture, read_file};
use super::print;
use super::{microsoft, outlook, ruby};
use crate::document::{Coverage, DocumentBuilder};
use crate::error::ExtractError;

const MAIN_STREAMS: [(&str, DocumentFormat); 4] = [
    ("worddocument", DocumentFormat::Doc),
    ("workbook", DocumentFormat::Xls),
    ("book", DocumentFormat::Xls),
    ("powerpoint document", DocumentFormat::Ppt),
];
/// The streams in which Office, LibreOffice and Acrobat embed a file unchanged.
const FILE_STREAMS: [&str; 4] = ["package", "package_stream", "embeddedodf", "contents"];
/// The offset of the first child's number in a directory entry.
const CHILD_OFFSET: usize = 0x4c;

/// The entry numbers of a storage's children, by name in lower case.
pub(super) type Storage = BTreeMap<String, usize>;

pub(super) struct Compound<'a> {
    content: &'a [u8],
    reader: CfbReader<Cursor<&'a [u8]>>,
}

pub(super) fn read(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    let mut file = Compound::open(content)?;
    file.read_storage(0, out)?;
    if !file.reader.truncated_streams().is_empty() {
        out.skip(ExtractError::corrupt("a stream is incomplete"));
    }
    Ok(())
}

impl<'a> Compound<'a> {
    pub(super) fn open(content: &'a [u8]) -> Result<Self, ExtractError> {
        let reader = CfbReader::new(Cursor::new(content)).map_err(ExtractError::corrupt)?;
        Ok(Self { content, reader })
    }

    /// Lists a storage. The root has the number 0.
    pub(super) fn storage(&self, index: usize) -> Storage {
        let entries = self.reader.entries();
        let parent = entries.get(index).filter(|entry| entry.entry_type != EntryType::Stream);
        let mut pending = Vec::from_iter(parent.map(|entry| entry.child));
        let (mut children, mut visited) = (Storage::new(), BTreeSet::new());
        while let Some(next) = pending.pop() {
            if let Some(entry) = entries.get(next as usize).filter(|_| visited.insert(next)) {
                children.insert(entry.name.to_lowercase(), next as usize);
                pending.extend([entry.left_sibling, entry.right_sibling]);
            }
        }
        children
    }

    pub(super) fn stream(
        &mut self,
        storage: &Storage,
        name: &str,
    ) -> Result<Option<Vec<u8>>, ExtractError> {
        let stream = storage.get(name).map(|index| self.reader.read_stream_by_index(*index));
        stream.transpose().map_err(ExtractError::corrupt)
    }

    /// Reads the document, message or file that a storage holds.
    pub(super) fn read_storage(
        &mut self,
        index: usize,
        out: &mut DocumentBuilder,
    ) -> Result<(), ExtractError> {
        let storage = self.storage(index);
        let has = |name: &str| storage.contains_key(name);
        // An encrypted file of the XML formats is wrapped in a compound file.
        if has("encryptedpackage") || has("\tdrmcontent") {
            return Err(ExtractError::Encrypted);
        }
        if let Some((main, format)) = MAIN_STREAMS.into_iter().find(|(name, _)| has(name)) {
            out.charge(self.content.len() as u64)?;
            // Word keeps its drawings in one of two table streams.
            let name = ["1table", "0table"].into_iter().find(|name| has(name)).unwrap_or(main);
            let records = self.stream(&storage, name)?.unwrap_or_default();
            microsoft::read_binary(format, self.rooted_at(index), &records, out)?;
            if out.is_preview() {
                return Ok(());
            }
            if let Some(stream) = self.stream(&storage, "worddocument")? {
                out.push_paragraph(&ruby::doc_paragraphs(&stream));
            }
            if out.coverage == Coverage::All {
                for name in ["data", "pictures", "worddocument"] {
                    print::note_embedded(&self.stream(&storage, name)?.unwrap_or_default(), out);
                }
            }
            // The ActiveX controls of a workbook can hold text.
            if has("ctls") {
                out.skip(ExtractError::Unsupported);
            }
            self.read_objects(&storage, out);
            return Ok(());
        }
        if storage.keys().any(|name| name.starts_with(outlook::PROPERTY_PREFIX)) {
            return outlook::read(self, &storage, out);
        }
        if !out.is_nested() {
            return Err(ExtractError::Unsupported);
        }
        if let Some(message) = storage.get("mapimessage") {
            let message = self.storage(*message);
            return outlook::read(self, &message, out);
        }
        if let Some(native) = self.stream(&storage, "\u{1}ole10native")? {
            return read_native(native.get(4..).unwrap_or_default(), out);
        }
        for name in FILE_STREAMS {
            if let Some(content) = self.stream(&storage, name)? {
                return read_object(&content, out);
            }
        }
        // Formulas and macros are not text, and a link has only OLE's own streams.
        let is_link = storage.keys().all(|it| it.starts_with(char::is_control));
        let has_no_text = is_link || has("equation native") || has("vba");
        if has_no_text { Ok(()) } else { Err(ExtractError::Unsupported) }
    }

    /// Reads the objects that are embedded in a Word document or a workbook.
    fn read_objects(&mut self, storage: &Storage, out: &mut DocumentBuilder) {
        let pool = storage.get("objectpool").map(|pool| self.storage(*pool)).unwrap_or_default();
        for (_, object) in storage.iter().filter(|(name, _)| name.starts_with("mbd")).chain(&pool) {
            out.nest("", |out| self.read_storage(*object, out));
        }
    }

    /// Returns a copy of the file whose root has the children of another storage, because the
    /// Office library reads only from the root.
    fn rooted_at(&self, index: usize) -> Vec<u8> {
        let header = self.reader.header();
        let start = (header.first_dir_sector as usize + 1) * header.sector_size + CHILD_OFFSET;
        let mut copy = self.content.to_vec();
        if let Some(child) = copy.get_mut(start..start + 4) {
            child.copy_from_slice(&self.reader.entries()[index].child.to_le_bytes());
        }
        copy
    }
}

/// Reads the data of an OLE 1 object. A file that was dragged into a document has its name first.
pub(super) fn read_native(data: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    let packaged = || {
        let mut fields = Fields(data.strip_prefix(b"\x02\0")?);
        let name = legacy_text(fields.zero_terminated()?);
        // The original path, the kind of package, and a temporary path.
        fields.zero_terminated()?;
        fields.take(4)?;
        fields.sized(4)?;
        Some((name, fields.sized(4)?))
    };
    let Some((name, content)) = packaged() else { return read_object(data, out) };
    out.push_heading(&name);
    read_unwrapped(&name, content, out)
}

/// Reads an object that has no name. Like the other pictures of a document, a picture is left out.
pub(super) fn read_object(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    if !is_picture(content) {
        return read_unwrapped("", content, out);
    }
    print::note_picture(content, out);
    Ok(())
}

fn read_unwrapped(
    name: &str,
    content: &[u8],
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    // A compound file can be one more wrapper, so it counts as a level.
    if content.starts_with(super::COMPOUND_FILE) {
        out.nest("", |out| read(content, out));
        return Ok(());
    }
    read_file(name, None, content, out)
}
