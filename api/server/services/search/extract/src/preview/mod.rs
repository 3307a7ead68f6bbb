//! Builds previews that consist of plain text: tables, messages and documents without layout.

mod blocks;
mod delimited;
mod grid;
mod message;
mod workbook;
mod xml_workbook;

use api_search_types::preview::{Preview, PreviewKind};

use crate::document::Coverage;
use crate::error::ExtractError;
use crate::format::Format;
use crate::parse::{COMPOUND_FILE, ZIP_FILE, extract_covering};

/// Identifies the behaviour of previews. Raise it when stored results should be replaced.
pub const PREVIEW_VERSION: u32 = 3;

pub(crate) fn build(
    format: Format,
    kind: PreviewKind,
    content: &[u8],
) -> Result<Preview, ExtractError> {
    let preview = match kind {
        PreviewKind::Workbook => workbook::read(content)?,
        PreviewKind::Delimited => {
            let text = api_charset::decode(content, None).ok_or(ExtractError::Unsupported)?;
            Some(delimited::read(&text))
        }
        PreviewKind::Message => message::read(content),
        PreviewKind::Document | PreviewKind::Image | PreviewKind::Text => None,
    };
    if let Some(preview) = preview {
        return Ok(preview);
    }
    let document = extract_covering(format, content, Coverage::Shown)?;
    // It may be a workbook under another name.
    if document.text.is_empty()
        && format == Format::Office
        && kind != PreviewKind::Workbook
        && (content.starts_with(ZIP_FILE) || content.starts_with(COMPOUND_FILE))
    {
        return Ok(workbook::read(content)?.unwrap_or_default());
    }
    Ok(blocks::of(&document))
}
