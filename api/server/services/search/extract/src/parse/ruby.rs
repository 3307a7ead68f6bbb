//! Text with a reading aid in doc and RTF files, where it exists only as the code of a field:
//!
//! ```text
//! EQ \* jc2 \o\ad(\s\up 10(READING),BASE)
//! ```

use super::binary::utf16;

const FIELD_START: char = '\u{13}';
const FIELD_SEPARATOR: char = '\u{14}';
const FIELD_END: char = '\u{15}';

/// Returns the base text and the reading, if the code is that of a reading aid.
pub(super) fn split(code: &str) -> Option<(&str, &str)> {
    let (_, raised) = code.trim().strip_prefix("EQ ")?.split_once("(\\s\\")?;
    let (reading, base) = raised.split_once('(')?.1.split_once(')')?;
    Some((base.strip_prefix([',', ';'])?.strip_suffix(')')?, reading))
}

/// Returns the paragraphs with a reading aid in the main stream of a doc file, and the readings.
pub(super) fn doc_paragraphs(stream: &[u8]) -> String {
    let mut text = String::new();
    let units = utf16(stream);
    // U+0007 ends a table cell.
    for paragraph in units.split(['\r', '\u{7}', '\0']).filter(|it| it.contains("EQ \\* jc")) {
        let mut fields = paragraph.split(FIELD_START);
        let mut readings = Vec::new();
        text.extend(fields.next());
        for (code, rest) in fields.filter_map(|it| it.split_once([FIELD_SEPARATOR, FIELD_END])) {
            let (base, reading) = split(code).unwrap_or_default();
            text.extend([base, rest]);
            readings.push(reading);
        }
        text.extend(["\n", &readings.join(" "), "\n"]);
    }
    // The mark of a comment can be inside a word.
    text.replace('\u{5}', "")
}
