//! The raised and lowered parts of shared strings in xls and xlsb, which the Office library omits.

use std::collections::BTreeMap;

use super::archive::Archive;
use super::binary::Fields;
use super::office_records::xls_sheet;
use super::runs::{RunStyle, Runs};

// Record types of [MS-XLS].
const FONT: usize = 0x31;
const CONTINUE: usize = 0x3c;
const BOUND_SHEET: usize = 0x85;
const SHARED_STRINGS: usize = 0xfc;
const STRING_CELL: usize = 0xfd;
// Record types of [MS-XLSB].
const BINARY_STRING: usize = 19;
const BINARY_FONT: usize = 43;

/// Where each run starts, in UTF-16 units, and its style.
type StyleRuns = Vec<(usize, RunStyle)>;

#[derive(Default)]
pub(super) struct RichStrings {
    /// By the index of the string. Strings without a raised or lowered run are left out.
    runs: BTreeMap<usize, StyleRuns>,
    /// In xls, the indexes of those strings by sheet, row and column.
    cells: BTreeMap<String, BTreeMap<(usize, usize), usize>>,
}

/// Reads the field `sss` of a font.
fn font_style(mut font: Fields<'_>, offset: usize) -> RunStyle {
    match font.take(offset).and_then(|_| font.int(2)) {
        Some(1) => RunStyle::Raised,
        Some(2) => RunStyle::Lowered,
        _ => RunStyle::Plain,
    }
}

fn binary_records(part: &[u8], wanted: usize) -> impl Iterator<Item = Fields<'_>> {
    let mut rest = Fields(part);
    let records = std::iter::from_fn(move || rest.varint().zip(rest.varint_sized()));
    records.filter(move |record| record.0 == wanted).map(|record| Fields(record.1))
}

impl RichStrings {
    /// Finds nothing in an xlsx workbook.
    pub(super) fn of_xlsb(archive: &mut Archive<'_>) -> Self {
        let mut part = |name| archive.bytes(name).ok().flatten().unwrap_or_default();
        let (styles, mut found) = (part("xl/styles.bin"), Self::default());
        let fonts =
            Vec::from_iter(binary_records(&styles, BINARY_FONT).map(|it| font_style(it, 6)));
        if fonts.iter().all(|style| *style == RunStyle::Plain) {
            return found;
        }
        let strings = part("xl/sharedStrings.bin");
        for (index, mut string) in binary_records(&strings, BINARY_STRING).enumerate() {
            let mut runs = || {
                string.int(1).filter(|flags| flags & 1 != 0)?;
                let length = string.int(4)?;
                string.take(length.checked_mul(2)?)?;
                let count = string.int(4)?;
                string.take(count.checked_mul(4)?)
            };
            found.add(index, runs().unwrap_or_default(), &fonts);
        }
        found
    }

    pub(super) fn of_xls(stream: &[u8]) -> Self {
        let (mut found, mut fonts, mut starts) = (Self::default(), Vec::new(), BTreeMap::new());
        let (mut rest, mut sheet) = (Fields(stream), String::new());
        loop {
            sheet = starts.remove(&(stream.len() - rest.0.len())).unwrap_or(sheet);
            let Some((kind, mut data)) = rest.int(2).zip(rest.sized(2).map(Fields)) else {
                return found;
            };
            match kind {
                BOUND_SHEET => starts.extend(xls_sheet(stream, data.0)),
                FONT => {
                    // No font has the number 4.
                    fonts.extend((fonts.len() == 4).then_some(RunStyle::Plain));
                    fonts.push(font_style(data, 8));
                }
                SHARED_STRINGS => {
                    let mut table = StringTable { record: data, rest };
                    table.bytes(8);
                    for (index, runs) in std::iter::from_fn(|| table.next_runs()).enumerate() {
                        found.add(index, &runs, &fonts);
                    }
                }
                STRING_CELL => {
                    let (place, index) =
                        (data.int(2).zip(data.int(2)), data.take(2).and(data.int(4)));
                    if let Some(cell) = place.zip(index.filter(|it| found.runs.contains_key(it))) {
                        found.cells.entry(sheet.clone()).or_default().extend([cell]);
                    }
                }
                _ => {}
            }
        }
    }

    /// `pairs` has an offset and a font number for each run.
    fn add(&mut self, index: usize, pairs: &[u8], fonts: &[RunStyle]) {
        let mut pairs = Fields(pairs);
        let pairs = std::iter::from_fn(|| pairs.int(2).zip(pairs.int(2)));
        let style = |font: usize| fonts.get(font).copied().unwrap_or_default();
        let runs: StyleRuns = pairs.map(|(offset, font)| (offset, style(font))).collect();
        if runs.iter().any(|run| run.1 != RunStyle::Plain) {
            self.runs.insert(index, runs);
        }
    }

    /// Returns the index of the string in a cell of an xls sheet, if it has such runs.
    pub(super) fn index_at(&self, sheet: &str, place: (usize, usize)) -> Option<usize> {
        self.cells.get(sheet)?.get(&place).copied()
    }

    /// Separates the raised and lowered digits in the text of a shared string.
    pub(super) fn with_marks(&self, index: Option<usize>, text: String) -> String {
        let Some(styles) = index.and_then(|index| self.runs.get(&index)) else { return text };
        let (mut marked, mut runs, mut offset) = (String::new(), Runs::default(), 0);
        let (mut styles, mut style) = (styles.iter().peekable(), RunStyle::Plain);
        for character in text.chars() {
            while let Some(run) = styles.next_if(|run| run.0 <= offset) {
                style = run.1;
            }
            marked.push_str(runs.separator(style, character.encode_utf8(&mut [0; 4])));
            marked.push(character);
            offset += character.len_utf16();
        }
        marked
    }
}

/// The shared strings of an xls workbook, which go on in the following records.
struct StringTable<'a> {
    record: Fields<'a>,
    rest: Fields<'a>,
}

impl StringTable<'_> {
    fn next_record(&mut self) -> Option<()> {
        self.rest.int(2).filter(|kind| *kind == CONTINUE)?;
        self.record = Fields(self.rest.sized(2)?);
        Some(())
    }

    fn bytes(&mut self, count: usize) -> Option<Vec<u8>> {
        let mut bytes = Vec::new();
        loop {
            bytes.extend(self.record.take((count - bytes.len()).min(self.record.0.len()))?);
            if bytes.len() == count {
                return Some(bytes);
            }
            self.next_record()?;
        }
    }

    fn int(&mut self, width: usize) -> Option<usize> {
        Fields(&self.bytes(width)?).int(width)
    }

    /// Passes one string, and returns its runs.
    fn next_runs(&mut self) -> Option<Vec<u8>> {
        let (mut characters, mut flags) = (self.int(2)?, self.int(1)?);
        let runs = self.int(if flags & 8 == 0 { 0 } else { 2 })?;
        let phonetic_bytes = self.int(if flags & 4 == 0 { 0 } else { 4 })?;
        loop {
            let width = 1 + (flags & 1);
            let present = characters.min(self.record.0.len() / width);
            self.record.take(present * width)?;
            characters -= present;
            if characters == 0 {
                break;
            }
            // A record that continues the characters states their width again.
            self.next_record()?;
            flags = self.record.int(1)?;
        }
        let runs = self.bytes(4 * runs)?;
        self.bytes(phonetic_bytes)?;
        Some(runs)
    }
}
