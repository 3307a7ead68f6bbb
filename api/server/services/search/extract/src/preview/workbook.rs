//! The visible cells of Excel and OpenDocument workbooks. Formulas show their stored results.

use std::collections::BTreeSet;
use std::io::Cursor;

use api_search_types::preview::Preview;
use office_oxide::cfb::CfbReader;
use office_oxide::xls::XlsDocument;
use office_oxide::xlsx::{SheetState, XlsxDocument};
use quick_xml::events::BytesStart;

use super::grid::{COLUMNS_MAX, Grid, ROWS_MAX};
use super::{delimited, xml_workbook};
use crate::error::ExtractError;
use crate::number_format::with_minus;
use crate::parse::COMPOUND_FILE;
use crate::parse::archive::Archive;
use crate::parse::cells::{CellReader, stored_value};
use crate::parse::hidden::cells::{HiddenCells, HiddenLines, is_xml_workbook};
use crate::parse::xml::{self, XmlEvent};

/// Returns `None` if the content is not a readable workbook. Text extraction then finds out why.
pub(super) fn read(content: &[u8]) -> Result<Option<Preview>, ExtractError> {
    let preview = if content.starts_with(COMPOUND_FILE) {
        read_xls(content)
    } else if content.starts_with(b"PK\x03\x04") {
        match Archive::open(content)?.text("content.xml")? {
            Some(text) => read_open_document(&text),
            None => read_xlsx(content),
        }
    } else {
        // Many programs export CSV or HTML as `.xls`.
        api_charset::decode(content, None).and_then(|text| match text.trim_start() {
            start if is_xml_workbook(start) => xml_workbook::read(start),
            start if start.starts_with('<') => read_open_document(&text),
            start if start.starts_with("MIME-Version:") => None,
            _ => Some(delimited::read(&text)),
        })
    };
    Ok(preview.filter(|preview| !preview.sheets.is_empty()))
}

fn read_xlsx(content: &[u8]) -> Option<Preview> {
    let mut workbook = XlsxDocument::from_reader(Cursor::new(content)).ok()?;
    workbook.ensure_styles();
    let (mut archive, mut has_gap) = (Archive::open(content).ok()?, false);
    let (mut grid, reader) = (Grid::default(), CellReader::of_xlsx(&workbook, &mut archive));
    for sheet in workbook.worksheets.iter().filter(|it| matches!(it.state, SheetState::Visible)) {
        grid.begin_sheet(&sheet.name, true);
        let entry = workbook.workbook.sheets.iter().find(|entry| entry.name == sheet.name);
        let cells = reader.xlsx_cells(&workbook, sheet).map(|it| (it.row, it.column, it.text));
        match entry.map(|entry| HiddenCells::of_part(&mut archive, &entry.rel_id)) {
            Some(Ok(hidden)) => grid.fill(cells, &hidden),
            _ => has_gap |= !sheet.rows.is_empty(),
        }
    }
    let mut preview = grid.finish();
    preview.is_truncated |= has_gap
        || !workbook.unreadable_sheets.is_empty()
        || workbook.worksheets.iter().any(|sheet| sheet.damage.is_some());
    Some(preview)
}

fn read_xls(content: &[u8]) -> Option<Preview> {
    let workbook = XlsDocument::from_reader(Cursor::new(content)).ok()?;
    let mut file = CfbReader::new(Cursor::new(content)).ok()?;
    let stream = file.open_stream("Workbook").or_else(|_| file.open_stream("Book")).ok()?;
    let (mut grid, reader) = (Grid::default(), CellReader::of_xls(&stream));
    let (hidden, mut has_gap) = (HiddenCells::of_xls(&stream), false);
    for (index, sheet) in workbook.sheets.iter().enumerate() {
        grid.begin_sheet(&sheet.name, !sheet.hidden);
        // Before Excel 97, a name is in a code page, which the library may decode differently.
        let by_position = hidden.get(index).filter(|_| hidden.len() == workbook.sheets.len());
        let cells = reader.xls_cells(sheet).map(|it| (it.row, it.column, it.text));
        match hidden.iter().find(|(name, _)| *name == sheet.name).or(by_position) {
            Some((_, hidden)) => grid.fill(cells, hidden),
            None => has_gap |= !sheet.rows.is_empty(),
        }
    }
    let mut preview = grid.finish();
    preview.is_truncated |= has_gap || workbook.truncated();
    Some(preview)
}

fn read_open_document(text: &str) -> Option<Preview> {
    let mut reader = OdsReader::default();
    let walked = xml::walk(text, |event| match event {
        XmlEvent::Start(name, tag) => reader.start(name, tag),
        XmlEvent::End(name) => reader.end(name),
        XmlEvent::Text(text) => reader.push(text),
    });
    walked.ok().map(|()| reader.grid.finish())
}

#[derive(Default)]
struct OdsReader {
    grid: Grid,
    is_spreadsheet: bool,
    style: String,
    hidden_styles: BTreeSet<String>,
    hidden_columns: HiddenLines,
    /// The depth inside comments and drawings.
    skipped_depth: u32,
    is_in_paragraph: bool,
    /// The rows and columns that the open cell is repeated in. Hidden rows are not counted.
    rows: std::ops::Range<usize>,
    columns: std::ops::Range<usize>,
    text: String,
    /// The open cell's value, until a paragraph says how it is shown.
    value: Option<String>,
    is_negative: bool,
    /// The open row's filled cells, by column.
    cells: Vec<(usize, String)>,
}

impl OdsReader {
    fn start(&mut self, name: &str, tag: &BytesStart<'_>) {
        let attribute = |name| xml::attribute(tag, name).unwrap_or_default();
        let next = |end: usize, name| end..end.saturating_add(attribute(name).parse().unwrap_or(1));
        if self.skipped_depth > 0 || name == "annotation" || tag.name().0.starts_with("draw:") {
            self.skipped_depth += 1;
            return;
        }
        let is_hidden = || matches!(&*attribute("visibility"), "collapse" | "filter");
        match name {
            "spreadsheet" => self.is_spreadsheet = true,
            "style" => self.style = attribute("name"),
            "table-properties" if attribute("display") == "false" => {
                self.hidden_styles.insert(self.style.clone());
            }
            "table" if self.is_spreadsheet => {
                let is_hidden = self.hidden_styles.contains(&attribute("style-name"));
                self.grid.begin_sheet(&attribute("name"), !is_hidden);
                (self.rows, self.columns, self.hidden_columns) = Default::default();
            }
            "table-column" => {
                self.columns = next(self.columns.end, "number-columns-repeated");
                if is_hidden() {
                    self.hidden_columns.push(self.columns.clone());
                }
            }
            "table-row" if is_hidden() => self.skipped_depth = 1,
            "table-row" => {
                (self.rows, self.columns) = (next(self.rows.end, "number-rows-repeated"), 0..0);
            }
            "table-cell" | "covered-table-cell" => {
                self.columns = next(self.columns.end, "number-columns-repeated");
                self.text.clear();
                self.value = stored_value(tag);
                self.is_negative = self.value.as_ref().is_some_and(|it| it.starts_with('-'));
            }
            "p" => (self.is_in_paragraph, self.value) = (true, None),
            "s" | "tab" => self.push(" "),
            "line-break" => self.push("\n"),
            _ => {}
        }
    }

    fn push(&mut self, text: &str) {
        if self.is_in_paragraph && self.skipped_depth == 0 {
            self.text.push_str(text);
        }
    }

    fn end(&mut self, name: &str) {
        if name == "table-cell" && self.skipped_depth == 0 {
            self.text.extend(self.value.take());
            if self.is_negative {
                self.text = with_minus(std::mem::take(&mut self.text));
            }
        }
        match name {
            _ if self.skipped_depth > 0 => self.skipped_depth -= 1,
            "p" => {
                self.push("\n");
                self.is_in_paragraph = false;
            }
            // One cell beyond each limit lets the grid notice that it is incomplete.
            "table-cell" if !self.text.trim().is_empty() => {
                let columns = self
                    .hidden_columns
                    .shown(&self.columns)
                    .take(COLUMNS_MAX + 1 - self.cells.len());
                self.cells.extend(columns.map(|column| (column, self.text.trim().to_owned())));
            }
            "table-row" if !self.cells.is_empty() => {
                let cells = std::mem::take(&mut self.cells);
                for row in self.rows.clone().take(ROWS_MAX + 1) {
                    if !cells.iter().all(|(column, text)| self.grid.set(row, *column, text)) {
                        break;
                    }
                }
            }
            _ => {}
        }
    }
}
