//! The records of the binary Office formats that the Office library leaves out.

use std::collections::BTreeMap;
use std::io::Read;

use encoding_rs::mem::decode_latin1;
use flate2::bufread::ZlibDecoder;
use office_oxide::xlsx::worksheet::SheetHeaderFooter;

use super::archive::{Archive, plausible_size};
use super::binary::{Fields, legacy_text, utf16};
use super::compound;
use super::nested::expand;
use super::office_parts::read_paragraphs;
use super::supplement::Supplement;
use crate::document::DocumentBuilder;

// Record types of [MS-XLS].
const END_OF_FILE: usize = 0x0a;
const HEADER: usize = 0x14;
const FOOTER: usize = 0x15;
const DATE_1904: usize = 0x22;
const CONTINUE: usize = 0x3c;
const BOUND_SHEET: usize = 0x85;
const CELL_STYLE: usize = 0xe0;
const TEXT_OBJECT: usize = 0x1b6;
const LABEL: usize = 0x204;
const NUMBER_FORMAT: usize = 0x41e;
const HEADER_FOOTER: usize = 0x89c;
const CHART_DATA: usize = 0x1065;
// Record types of [MS-XLSB].
const BEGIN_HEADER_FOOTER: usize = 479;
const COMMENT_TEXT: usize = 637;
// Record types of [MS-PPT].
const NOTES: usize = 0x3f0;
const TEXT_CHARACTERS: usize = 0xfa0;
const TEXT_BYTES: usize = 0xfa8;
const STRING: usize = 0xfba;
const HEADERS_FOOTERS: usize = 0xfd9;
const OBJECT_STORAGE: usize = 0x1011;
const BINARY_TAG: usize = 0x138b;
const COMMENT: usize = 0x2ee0;
// The properties `gtextUNICODE` and `metroBlob` of [MS-ODRAW].
const WORD_ART_TEXT: usize = 0xc0;
const SHAPE_PACKAGE: usize = 0x3a9;
const SMART_ART_PART: &str = "drs/diagrams/data1.xml";

/// Returns the text boxes, chart labels, headers and footers of an xls workbook, by sheet name.
pub(super) fn xls_texts(stream: &[u8]) -> BTreeMap<String, String> {
    let (mut texts, mut starts) = (BTreeMap::<String, String>::new(), BTreeMap::new());
    let (mut rest, mut sheet) = (Fields(stream), String::new());
    let is_unicode = is_unicode(stream);
    let string = |fields: &mut Fields<'_>, width| xls_string(fields, width, is_unicode);
    let header = |fields: &mut Fields<'_>| string(fields, 2).map(|code| header_text(&code));
    let (mut characters_left, mut is_chart) = (0, false);
    loop {
        sheet = starts.remove(&(stream.len() - rest.0.len())).unwrap_or(sheet);
        let Some((kind, mut data)) = rest.int(2).zip(rest.sized(2).map(Fields)) else {
            return texts;
        };
        let text = match kind {
            BOUND_SHEET => {
                starts.extend(xls_sheet(stream, data.0));
                None
            }
            CHART_DATA | END_OF_FILE => {
                is_chart = kind == CHART_DATA;
                None
            }
            LABEL if is_chart && is_unicode => {
                data.take(6).and_then(|_| Some(format!("\n{}", string(&mut data, 2)?)))
            }
            HEADER | FOOTER => header(&mut data),
            HEADER_FOOTER => {
                data.take(38).map(|_| (0..4).map_while(|_| header(&mut data)).collect())
            }
            TEXT_OBJECT => {
                characters_left = data.take(10).and_then(|_| data.int(2)).unwrap_or(0);
                Some("\n".to_owned())
            }
            CONTINUE if characters_left > 0 => xls_characters(&mut data, &mut characters_left),
            _ => None,
        };
        if let Some(text) = text {
            texts.entry(sheet.clone()).or_default().push_str(&text);
        }
    }
}

/// Returns the offset and the name in the record that lists a sheet.
pub(super) fn xls_sheet(stream: &[u8], record: &[u8]) -> Option<(usize, String)> {
    let mut data = Fields(record);
    data.int(4).zip(data.take(2).and_then(|_| xls_string(&mut data, 1, is_unicode(stream))))
}

/// The number formats of an xls workbook.
#[derive(Default)]
pub(super) struct XlsFormats {
    pub(super) is_1904: bool,
    /// The format of each cell style.
    pub(super) style_formats: Vec<u32>,
    pub(super) codes: BTreeMap<u32, String>,
}

pub(super) fn xls_formats(stream: &[u8]) -> XlsFormats {
    let (mut formats, mut rest) = (XlsFormats::default(), Fields(stream));
    while let Some((kind, mut data)) = rest.int(2).zip(rest.sized(2).map(Fields)) {
        match kind {
            END_OF_FILE => break,
            DATE_1904 => formats.is_1904 = data.int(2) == Some(1),
            CELL_STYLE => {
                let id = data.take(2).and_then(|_| data.int(2));
                formats.style_formats.push(id.unwrap_or(0) as u32);
            }
            NUMBER_FORMAT => {
                let id = data.int(2).map(|id| id as u32);
                formats.codes.extend(id.zip(xls_string(&mut data, 2, is_unicode(stream))));
            }
            _ => {}
        }
    }
    formats
}

/// Before Excel 97, a string has a length of one byte and is in a code page.
fn is_unicode(stream: &[u8]) -> bool {
    stream.get(5) == Some(&6)
}

fn xls_string(fields: &mut Fields<'_>, width: usize, is_unicode: bool) -> Option<String> {
    if !is_unicode {
        return fields.sized(1).map(legacy_text);
    }
    let mut count = fields.int(width)?;
    xls_characters(fields, &mut count)
}

/// Reads the flag for the width of a character, and as many of `count` characters as there are.
fn xls_characters(fields: &mut Fields<'_>, count: &mut usize) -> Option<String> {
    let width = 1 + (fields.int(1)? & 1);
    let present = (*count).min(fields.0.len() / width);
    *count -= present;
    let bytes = fields.take(present * width)?;
    Some(if width == 2 { utf16(bytes) } else { decode_latin1(bytes).into_owned() })
}

/// Removes formatting codes such as `&B`, and starts a new line.
fn header_text(code: &str) -> String {
    format!("\n{}", without_fields(SheetHeaderFooter::text(code, "")))
}

/// Removes the placeholders of a page header, such as that of the page number.
pub(super) fn without_fields(header: String) -> String {
    ["&[Page]", "&[Pages]", "&[Date]", "&[Time]", "&[File]", "&[Path]", "&[Picture]"]
        .iter()
        .fold(header, |text, field| text.replace(field, " "))
}

/// Returns the comments, page headers and page footers in a part of an xlsb workbook.
pub(super) fn xlsb_texts(part: &[u8]) -> Vec<String> {
    let string = |fields: &mut Fields<'_>| {
        // A missing string has the highest length.
        let count = fields.int(4)?;
        fields.take(count.checked_mul(2)?).map(utf16)
    };
    let (mut rest, mut texts) = (Fields(part), Vec::new());
    while let Some((kind, mut data)) = rest.varint().zip(rest.varint_sized().map(Fields)) {
        match kind {
            COMMENT_TEXT => texts.extend(data.take(1).and_then(|_| string(&mut data))),
            BEGIN_HEADER_FOOTER => {
                data.take(2);
                texts.extend((0..6).filter_map(|_| Some(header_text(&string(&mut data)?))));
            }
            _ => {}
        }
    }
    texts
}

/// Reads the notes, comments, headers, footers and embedded objects of a ppt presentation.
pub(super) fn read_ppt(stream: &[u8], supplement: &mut Supplement, out: &mut DocumentBuilder) {
    let mut open = vec![(0, Fields(stream))];
    while let Some((parent, mut rest)) = open.pop() {
        let (Some(flags), Some(kind), Some(data)) = (rest.int(2), rest.int(2), rest.sized(4))
        else {
            continue;
        };
        open.push((parent, rest));
        match (parent, kind, flags >> 4) {
            (COMMENT, STRING, 1) | (HEADERS_FOOTERS, STRING, _) => {
                supplement.add(&utf16(data), out)
            }
            (NOTES, TEXT_CHARACTERS, _) => supplement.add(&utf16(data), out),
            (NOTES, TEXT_BYTES, _) => supplement.add(&decode_latin1(data), out),
            // The master of the notes refers to no slide, and holds only prompts.
            (_, NOTES, _) if matches!(data.get(8..12), Some([0, 0, 0, 0] | [.., 0x80])) => {}
            (NOTES, ..) if flags & 15 == 15 => open.push((NOTES, Fields(data))),
            (_, OBJECT_STORAGE, 0) => out.nest("", |out| compound::read(data, out)),
            (_, OBJECT_STORAGE, _) => out.nest("", |out| {
                let mut data = Fields(data);
                let size = data.int(4).unwrap_or(0) as u64;
                let decoder = ZlibDecoder::new(data.0).take(size);
                compound::read(&expand(decoder, plausible_size(data.0.len() as u64), out)?, out)
            }),
            _ if flags & 15 == 15 || kind == BINARY_TAG => open.push((kind, Fields(data))),
            _ => {}
        }
    }
}

/// Reads the SmartArt and WordArt in a stream. A watermark is WordArt.
pub(super) fn read_shapes(stream: &[u8], supplement: &mut Supplement, out: &mut DocumentBuilder) {
    for (id, value) in shape_properties(stream) {
        if id == WORD_ART_TEXT {
            supplement.add(&utf16(value), out);
        } else if let Ok(mut package) = Archive::open(value)
            && package.has(SMART_ART_PART)
        {
            out.attempt(|out| {
                out.charge(package.expanded_bytes())?;
                read_paragraphs(&package.required_text(SMART_ART_PART)?, false, supplement, out)
            });
        }
    }
}

/// Each format stores its drawings differently, so this searches for the headers of the primary
/// and tertiary property tables.
fn shape_properties(stream: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    let is_table = |(_, bytes): &(usize, &[u8])| {
        bytes[0] & 15 == 3 && matches!(bytes, [.., 0x0b, 0xf0] | [.., 0x22, 0xf1])
    };
    stream.windows(4).enumerate().filter(is_table).filter_map(|(start, _)| {
        let mut record = Fields(&stream[start..]);
        let count = (record.int(4)? & 0xffff) >> 4;
        let mut values = Fields(record.sized(4)?);
        let mut properties = Fields(values.take(6 * count)?);
        loop {
            let (id, length) = (properties.int(2)?, properties.int(4)?);
            let value = values.take(if id & 0x8000 == 0 { 0 } else { length })?;
            if let id @ (WORD_ART_TEXT | SHAPE_PACKAGE) = id & 0x3fff {
                return Some((id, value));
            }
        }
    })
}
