//! Finds what the author of a file has hidden or deleted, so that previews can omit it.

pub(crate) mod cells;
pub(super) mod elements;
pub(super) mod html;
pub(super) mod shapes;

use serde::{Deserialize, Serialize};

use super::archive::Archive;
use super::compound::Compound;
use super::{COMPOUND_FILE, ZIP_FILE, decode_markup, extract_covering};
use crate::document::Coverage;
use crate::error::ExtractError;
use crate::format::Format;

/// What LibreOffice would print of a file although a preview must omit it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PrintRisk {
    None,
    /// It is a text document that may have tracked deletions.
    Deletions,
    /// It is a web page with hidden elements.
    HiddenMarkup,
    /// It is a workbook with a hidden sheet, or with rows or columns of size zero.
    HiddenCells,
    /// It is a ppt presentation with a hidden group of shapes.
    HiddenGroup,
}

pub(crate) fn print_risk(content: &[u8]) -> Result<PrintRisk, ExtractError> {
    if cells::may_be_printed(content)? {
        return Ok(PrintRisk::HiddenCells);
    }
    let has = |word: &[u8]| content.windows(word.len()).any(|bytes| bytes == word);
    let start = content.strip_prefix(b"\xef\xbb\xbf").unwrap_or(content).trim_ascii_start();
    let has_deletions = if content.starts_with(ZIP_FILE) {
        package_has_deletions(&mut Archive::open(content)?)?
    } else if content.starts_with(COMPOUND_FILE) {
        let mut file = Compound::open(content)?;
        let root = file.storage(0);
        let slides = file.stream(&root, "powerpoint document")?.unwrap_or_default();
        if shapes::has_hidden_group(&slides) {
            return Ok(PrintRisk::HiddenGroup);
        }
        // The Office library does not report whether a binary document has tracked changes.
        root.contains_key("worddocument")
    } else if start.starts_with(b"{\\rt") {
        has(br"\deleted") || has(br"\mvf")
    } else {
        let text = decode_markup(content).unwrap_or_default();
        if !text.contains("<office:document") && !cells::is_xml_workbook(&text) {
            let read = |coverage| extract_covering(Format::Html, content, coverage);
            if read(Coverage::Shown)? != read(Coverage::Indexed)? {
                return Ok(PrintRisk::HiddenMarkup);
            }
        }
        xml_has_deletions(&text)
    };
    Ok(if has_deletions { PrintRisk::Deletions } else { PrintRisk::None })
}

fn package_has_deletions(archive: &mut Archive<'_>) -> Result<bool, ExtractError> {
    for name in archive.names() {
        let lower = name.to_lowercase();
        let is_word_part = lower.starts_with("word") && lower.ends_with(".xml");
        if (is_word_part || matches!(&*name, "content.xml" | "styles.xml"))
            && xml_has_deletions(&archive.required_text(&name)?)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

fn xml_has_deletions(xml: &str) -> bool {
    xml.split('<').any(|tag| {
        let name = tag.split([' ', '\t', '\r', '\n', '/', '>']).next().unwrap_or_default();
        name == "text:deletion"
            || matches!(name.rsplit(':').next(), Some("delText" | "moveFrom"))
            || name.ends_with(":del")
    })
}
