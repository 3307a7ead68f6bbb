//! OneNote sections ([MS-ONESTORE], [MS-ONE]): the paragraphs of all revisions, and attached files.

use std::collections::{BTreeSet, VecDeque};

use super::binary::{Fields, utf16};
use super::compound;
use crate::document::DocumentBuilder;
use crate::error::ExtractError;

/// The start of the GUID of a section file.
pub(super) const SIGNATURE: &[u8] = b"\xe4\x52\x5c\x7b\x8c\xd8\xa7\x4d";
/// The start of the GUID of the desktop's storage format. OneDrive exports another.
const REVISION_STORE: &[u8] = b"\x3f\xdd\x9a\x10";
const ROOT_LIST_OFFSET: usize = 172;
/// The deepest nesting of property sets.
const DEPTH_MAX: u32 = 16;
// Node types.
const OBJECTS: [usize; 8] = [0x2d, 0x2e, 0x41, 0x42, 0xa4, 0xa5, 0xc4, 0xc5];
const ENCRYPTION_KEY: usize = 0x7c;
const FILE_DATA: usize = 0x94;
const TERMINATOR: usize = 0xff;
// Properties.
const UNICODE_TEXT: usize = 0x1c00_1c22;
const FILE_NAME: usize = 0x1c00_1d9c;
const ASCII_TEXT: usize = 0x1c00_3498;

/// An offset and a length in the file.
type Reference = (usize, usize);

struct SectionReader<'a> {
    content: &'a [u8],
    out: &'a mut DocumentBuilder,
    /// The fragments of node lists that are still to be read.
    pending: VecDeque<Reference>,
    visited: BTreeSet<usize>,
    /// Each revision repeats most paragraphs.
    paragraphs: BTreeSet<&'a [u8]>,
    is_encrypted: bool,
}

pub(super) fn read(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    if content.get(48..52) != Some(REVISION_STORE) {
        return Err(ExtractError::Unsupported);
    }
    let invalid = || ExtractError::corrupt("a list of the section is invalid");
    let mut header = Fields(content.get(ROOT_LIST_OFFSET..).unwrap_or_default());
    let pending = [header.int(8).zip(header.int(4)).ok_or_else(invalid)?].into();
    let (visited, paragraphs) = Default::default();
    let mut reader =
        SectionReader { content, out, pending, visited, paragraphs, is_encrypted: false };
    while let Some(fragment) = reader.pending.pop_front() {
        if reader.read_fragment(fragment).is_none() {
            reader.out.skip(invalid());
        }
    }
    if reader.is_encrypted { Err(ExtractError::Encrypted) } else { Ok(()) }
}

impl<'a> SectionReader<'a> {
    fn chunk(&self, (offset, length): Reference) -> Option<&'a [u8]> {
        self.content.get(offset..)?.get(..length)
    }

    fn read_fragment(&mut self, fragment: Reference) -> Option<()> {
        let (nodes, footer) = self.chunk(fragment)?.get(16..)?.split_last_chunk::<20>()?;
        let (mut nodes, mut footer) = (Fields(nodes), Fields(footer));
        let next = (footer.int(8)?, footer.int(4)?);
        if next.1 > 0 && self.visited.insert(next.0) {
            self.pending.push_front(next);
        }
        while let Some(header) = nodes.int(4).filter(|it| !matches!(it & 0x3ff, 0 | TERMINATOR)) {
            let (kind, base_type) = (header & 0x3ff, header >> 27 & 15);
            let mut node = Fields(nodes.take((header >> 10 & 0x1fff).checked_sub(4)?)?);
            if base_type == 0 {
                continue;
            }
            // The two short forms of each number count in units of eight bytes.
            let mut number = |widths: [usize; 4], form: usize| {
                Some(node.int(widths[form])? * if form < 2 { 1 } else { 8 })
            };
            let offset = number([8, 4, 2, 4], header >> 23 & 3)?;
            let target = (offset, number([4, 8, 1, 2], header >> 25 & 3)?);
            match kind {
                ENCRYPTION_KEY => self.is_encrypted = true,
                _ if target.1 == 0 || !self.visited.insert(offset) => {}
                _ if base_type == 2 => self.pending.push_back(target),
                FILE_DATA => {
                    let mut data = Fields(self.chunk(target)?.get(16..)?);
                    let length = data.int(8)?;
                    let file = data.0.get(12..)?.get(..length)?;
                    self.out.nest("", |out| compound::read_object(file, out));
                }
                _ if OBJECTS.contains(&kind) => self.read_object(Fields(self.chunk(target)?))?,
                _ => {}
            }
        }
        Some(())
    }

    fn read_object(&mut self, mut data: Fields<'a>) -> Option<()> {
        // Up to three lists of references come first. Each says whether another follows.
        let mut skip_list = || {
            let header = data.int(4)?;
            data.take(4 * (header & 0xff_ffff)).map(|_| header)
        };
        if skip_list()? >> 31 == 0 && skip_list()? >> 30 & 1 == 1 {
            skip_list()?;
        }
        self.read_properties(&mut data, DEPTH_MAX)
    }

    fn read_properties(&mut self, data: &mut Fields<'a>, depth_left: u32) -> Option<()> {
        let (count, depth_left) = (data.int(2)?, depth_left.checked_sub(1)?);
        let mut ids = Fields(data.take(4 * count)?);
        while let Some(id) = ids.int(4) {
            // These bits give the layout of the value.
            match id >> 26 & 31 {
                1 | 2 | 8 | 10 | 12 => {}
                kind @ 3..=6 => _ = data.take(1 << (kind - 3))?,
                7 => self.push(id, data.sized(4)?),
                9 | 11 | 13 => _ = data.take(4)?,
                16 => {
                    let sets = data.int(4)?;
                    data.take(4 * sets.min(1))?;
                    (0..sets).try_for_each(|_| self.read_properties(data, depth_left))?;
                }
                17 => self.read_properties(data, depth_left)?,
                _ => return None,
            }
        }
        Some(())
    }

    fn push(&mut self, id: usize, value: &'a [u8]) {
        let text = match id {
            UNICODE_TEXT | FILE_NAME => utf16(value),
            ASCII_TEXT => encoding_rs::WINDOWS_1252.decode(value).0.into_owned(),
            _ => return,
        };
        if self.paragraphs.insert(value) {
            self.out.push_paragraph(&text.replace("\u{fddf}HYPERLINK", " "));
        }
    }
}
