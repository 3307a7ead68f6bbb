//! Apple Pages and Numbers since 2013: Protocol Buffers messages in Snappy blocks.
//!
//! ```text
//! entry    (0 │ length (3) │ Snappy block)*
//! blocks   (length (varint) │ list of the messages' types and lengths │ messages)*
//! ```

use super::archive::Archive;
use super::binary::{Fields, copy_back};
use crate::document::DocumentBuilder;
use crate::error::ExtractError;
use crate::format::DOCUMENT_BYTES_MAX;

pub(super) const MAIN_ENTRY: &str = "Index/Document.iwa";
// Message types.
const TEXT_STORAGE: usize = 2001;
const COMMENT: usize = 3056;
const CHART: usize = 5021;
const TABLE: usize = 6001;
const TABLE_STRINGS: usize = 6005;

pub(super) fn read(
    archive: &mut Archive<'_>,
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    let mut names = archive.names();
    names.retain(|name| name.ends_with(".iwa"));
    names.sort_by_key(|name| name != MAIN_ENTRY);
    for name in names {
        let invalid = || ExtractError::corrupt("a part of the document is invalid");
        let stream = decompress(&archive.bytes(&name)?.unwrap_or_default());
        out.charge(stream.as_ref().map_or(0, Vec::len) as u64)?;
        out.attempt(|out| stream.and_then(|it| read_messages(&it, out)).ok_or_else(invalid));
    }
    Ok(())
}

fn read_messages(stream: &[u8], out: &mut DocumentBuilder) -> Option<()> {
    let mut rest = Fields(stream);
    while !rest.0.is_empty() {
        for info in field(rest.varint_sized()?, 2) {
            let number = |number| Fields(field(info, number).next()?).varint();
            let message = rest.take(number(3)?)?;
            // U+FFFC marks the place of a picture or table.
            let push =
                |text| out.push_paragraph(&String::from_utf8_lossy(text).replace('\u{fffc}', " "));
            match number(1)? {
                TEXT_STORAGE => field(message, 3).for_each(push),
                COMMENT => field(message, 1).for_each(push),
                TABLE_STRINGS => field(message, 3).flat_map(|entry| field(entry, 3)).for_each(push),
                // Charts and the numbers in tables are not read.
                CHART | TABLE => out.skip(ExtractError::Unsupported),
                _ => {}
            }
        }
    }
    Some(())
}

/// Returns the encoded values of one field of a message.
fn field(message: &[u8], number: usize) -> impl Iterator<Item = &[u8]> {
    let mut rest = Fields(message);
    let next = move || {
        let key = rest.varint()?;
        let value = match key & 7 {
            0 => rest.take(rest.0.iter().position(|byte| *byte < 0x80)? + 1),
            1 => rest.take(8),
            2 => rest.varint_sized(),
            5 => rest.take(4),
            _ => None,
        };
        Some((key >> 3 == number).then_some(value?))
    };
    std::iter::from_fn(next).flatten()
}

fn decompress(entry: &[u8]) -> Option<Vec<u8>> {
    let (mut rest, mut output) = (Fields(entry), Vec::new());
    while rest.take(1).is_some() {
        let mut block = Fields(rest.sized(3)?);
        block.varint()?;
        while let Some(tag) = block.int(1) {
            match (tag & 3, tag >> 2) {
                _ if output.len() as u64 > DOCUMENT_BYTES_MAX => return None,
                (0, short) => {
                    let length = if short < 60 { short } else { block.int(short - 59)? };
                    output.extend(block.take(length + 1)?);
                }
                (1, bits) => {
                    copy_back(&mut output, (bits >> 3) << 8 | block.int(1)?, (bits & 7) + 4)?
                }
                (kind, length) => copy_back(&mut output, block.int(2 * kind - 2)?, length + 1)?,
            }
        }
    }
    Some(output)
}
