//! The cells of Excel workbooks as they are shown, for previews and for search.

use std::collections::{BTreeMap, BTreeSet};

use office_oxide::{xls, xlsx};
use quick_xml::events::BytesStart;

use super::archive::Archive;
use super::office_records::{XlsFormats, xls_formats};
use super::rich_strings::RichStrings;
use super::runs::{RunStyle, Runs};
use super::xml;
use crate::document::{DocumentBuilder, TEXT_BYTES_MAX};
use crate::number_format::{CellFormat, Epoch, unformatted};

/// The most number formats of a workbook that are applied. Excel allows about 250.
const FORMATS_MAX: usize = 1_000;
/// Inside a cell, these would move the rest of its row to other columns.
pub(super) const CELL_BREAKS: [char; 3] = ['\t', '\r', '\n'];

/// A cell, counted from 0.
pub(crate) struct ShownCell {
    pub(crate) row: usize,
    pub(crate) column: usize,
    pub(crate) text: String,
    /// Other forms of its value by which it is found.
    spellings: Vec<String>,
}

/// Applies the number formats of one workbook. A formula shows its stored result.
pub(crate) struct CellReader {
    epoch: Epoch,
    parsed: BTreeMap<u32, CellFormat>,
    general: CellFormat,
    /// The format of each cell style.
    style_formats: Vec<u32>,
    strings: RichStrings,
}

impl CellReader {
    fn new<'a>(
        is_1904: bool,
        style_formats: Vec<u32>,
        strings: RichStrings,
        code: impl Fn(u32) -> Option<&'a String>,
    ) -> Self {
        let used: BTreeSet<u32> = style_formats.iter().copied().collect();
        let parse = |id| (id, CellFormat::new(id, code(id).map(String::as_str)));
        Self {
            epoch: if is_1904 { Epoch::Year1904 } else { Epoch::Year1900 },
            parsed: used.into_iter().take(FORMATS_MAX).map(parse).collect(),
            general: CellFormat::default(),
            style_formats,
            strings,
        }
    }

    pub(crate) fn of_xlsx(workbook: &xlsx::XlsxDocument, archive: &mut Archive<'_>) -> Self {
        let styles = workbook.styles.as_ref();
        let formats = styles.iter().flat_map(|it| &it.cell_formats).map(|it| it.number_format_id);
        Self::new(
            workbook.workbook.date1904,
            formats.collect(),
            RichStrings::of_xlsb(archive),
            |id| styles?.number_formats.get(&id),
        )
    }

    /// Takes the stream that holds the records of an xls workbook.
    pub(crate) fn of_xls(stream: &[u8]) -> Self {
        let XlsFormats { is_1904, style_formats, codes } = xls_formats(stream);
        Self::new(is_1904, style_formats, RichStrings::of_xls(stream), |id| codes.get(&id))
    }

    fn format(&self, style: usize) -> &CellFormat {
        let format = self.style_formats.get(style).and_then(|id| self.parsed.get(id));
        format.unwrap_or(&self.general)
    }

    fn number(&self, style: usize, value: f64) -> (String, Vec<String>) {
        let format = self.format(style);
        (format.number(value, self.epoch), format.spellings(value, self.epoch))
    }

    fn text(&self, style: usize, text: String) -> (String, Vec<String>) {
        match self.format(style).text(&text) {
            Some(shown) if shown != text && !text.is_empty() => (shown, vec![text]),
            _ => (text, Vec::new()),
        }
    }

    pub(crate) fn xlsx_cells(
        &self,
        workbook: &xlsx::XlsxDocument,
        sheet: &xlsx::Worksheet,
    ) -> impl Iterator<Item = ShownCell> {
        // The library places a cell without a reference one row too low.
        let cells = sheet.rows.iter().flat_map(|row| row.cells.iter().map(|it| (row.index, it)));
        cells.map(move |(row, cell)| {
            let style = cell.style_index.unwrap_or(0) as usize;
            let (text, spellings) = match &cell.value {
                xlsx::CellValue::Number(value) => self.number(style, *value),
                xlsx::CellValue::Date(date) if !self.format(style).is_general() => {
                    let seconds = (date.hour * 60 + date.minute) * 60 + date.second;
                    let time = (f64::from(seconds) + f64::from(date.millisecond) / 1e3) / 86_400.0;
                    let day = self.epoch.day_number(date.year, date.month, date.day);
                    // A time alone is stored with the last day of 1899.
                    self.number(style, if date.year == 1899 { time } else { day + time })
                }
                xlsx::CellValue::String(_) | xlsx::CellValue::SharedString(_) => {
                    let text = text_with_marks(workbook, cell);
                    let text = text.unwrap_or_else(|| workbook.format_cell_value(cell));
                    let index = match cell.value {
                        xlsx::CellValue::SharedString(index) => Some(index as usize),
                        _ => None,
                    };
                    self.text(style, self.strings.with_marks(index, text))
                }
                _ => (workbook.format_cell_value(cell), Vec::new()),
            };
            let (row, column) = (row.saturating_sub(1) as usize, cell.reference.col as usize);
            ShownCell { row, column, text, spellings }
        })
    }

    pub(crate) fn xls_cells(&self, sheet: &xls::Sheet) -> impl Iterator<Item = ShownCell> {
        sheet.rows.iter().enumerate().flat_map(move |(row, values)| {
            values.iter().enumerate().map(move |(column, value)| {
                let style = sheet.xf.get(row).and_then(|styles| styles.get(column));
                let style = usize::from(style.copied().unwrap_or(0));
                let (text, spellings) = match value {
                    xls::CellValue::Number(value) => self.number(style, *value),
                    xls::CellValue::String(text) => {
                        let index = self.strings.index_at(&sheet.name, (row, column));
                        self.text(style, self.strings.with_marks(index, text.clone()))
                    }
                    other => (other.as_text(), Vec::new()),
                };
                ShownCell { row, column, text, spellings }
            })
        })
    }
}

/// Returns the text of a cell if a part of it is raised or lowered.
fn text_with_marks(workbook: &xlsx::XlsxDocument, cell: &xlsx::Cell) -> Option<String> {
    let parts = match &cell.value {
        xlsx::CellValue::SharedString(index) => {
            workbook.shared_strings.get_shared(*index)?.rich_text.as_ref()
        }
        _ => cell.rich_runs(),
    };
    let parts = parts.filter(|parts| parts.iter().any(|part| part.vert_align.is_some()))?;
    let (mut text, mut runs) = (String::new(), Runs::default());
    for part in &**parts {
        text.push_str(runs.separator(RunStyle::of(part.vert_align.as_ref()), &part.text));
        text.push_str(&part.text);
    }
    Some(text)
}

/// Returns the number or date of an OpenDocument cell, whose paragraphs hold the shown text.
pub(crate) fn stored_value(cell: &BytesStart<'_>) -> Option<String> {
    match xml::attribute(cell, "value") {
        Some(number) => unformatted(number.parse().ok()?),
        None => Some(xml::attribute(cell, "date-value")?.replace('T', " ")),
    }
}

/// The values of a workbook whose words differ from those that are shown, such as 1234.5 for
/// `1,234.50 €`. They follow the workbook's text, so that its rows read as in Excel.
#[derive(Default)]
pub(super) struct Spellings {
    sheets: Vec<(String, BTreeSet<String>)>,
    bytes: usize,
}

impl Spellings {
    pub(super) fn begin_sheet(&mut self, name: &str) {
        self.sheets.push((name.to_owned(), BTreeSet::new()));
    }

    pub(super) fn add(&mut self, spelling: String, shown: &str) {
        let words = |text: &str| {
            let words = text.split(|c: char| !c.is_alphanumeric()).filter(|it| !it.is_empty());
            words.fold(" ".to_owned(), |all, word| all + word + " ")
        };
        // Text beyond the limit is dropped anyway, and marks the document as truncated.
        if let Some((_, known)) = self.sheets.last_mut()
            && self.bytes <= TEXT_BYTES_MAX
            && spelling != shown
            && !words(shown).contains(&words(&spelling))
        {
            let bytes = spelling.len() + 1;
            self.bytes += if known.insert(spelling) { bytes } else { 0 };
        }
    }

    /// Appends a sheet's cells, with a line for each row and a tab for each column.
    pub(super) fn read_sheet(
        &mut self,
        name: &str,
        cells: impl Iterator<Item = ShownCell>,
        out: &mut DocumentBuilder,
    ) {
        out.push_heading(name);
        self.begin_sheet(name);
        let mut previous = None;
        for ShownCell { row, column, text, spellings } in cells {
            if out.is_full() {
                return;
            }
            spellings.into_iter().for_each(|spelling| self.add(spelling, &text));
            if text.is_empty() {
                continue;
            }
            let tabs = match previous.replace((row, column)) {
                Some((last, before)) if last == row => column.saturating_sub(before).max(1),
                Some(_) => {
                    out.end_line();
                    column
                }
                None => column,
            };
            out.push(&"\t".repeat(tabs));
            let is_split = out.coverage.joins_rows() && text.contains(CELL_BREAKS);
            out.push(&if is_split { text.replace(CELL_BREAKS, " ") } else { text });
        }
        out.end_paragraph();
    }

    pub(super) fn finish(self, out: &mut DocumentBuilder) {
        for (name, spellings) in self.sheets.into_iter().filter(|(_, it)| !it.is_empty()) {
            out.end_paragraph();
            out.begin_section(&name);
            out.push_paragraph(&Vec::from_iter(spellings).join("\t"));
        }
    }
}
