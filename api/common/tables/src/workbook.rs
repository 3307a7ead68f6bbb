//! Reads the one sheet of an Excel workbook that has the table's header.

use std::io::Cursor;

use office_oxide::options::ParseOptions;
use office_oxide::xlsx::cell::MAX_ROWS;
use office_oxide::xlsx::{Cell, CellRef, CellValue, Worksheet, XlsxDocument};
use office_oxide::{Document, DocumentFormat};

use crate::rows::CELL_LINE_BREAK;
use crate::{HeaderRule, Table, TableError};

/// Limits the unpacked parts, and also the text of all sheets. The library limits the XML's depth.
pub(crate) const WORKBOOK_BYTES_MAX: usize = 32 << 20;
const PARTS_MAX: usize = 1_000;
const ZIP_FILE: &[u8] = b"PK\x03\x04";
/// An `.xls` workbook, or one with a password.
const COMPOUND_FILE: &[u8] = b"\xd0\xcf\x11\xe0";

pub(crate) fn is_workbook(content: &[u8]) -> bool {
    content.starts_with(ZIP_FILE) || content.starts_with(COMPOUND_FILE)
}

pub(crate) fn read(
    content: &[u8],
    rule: HeaderRule,
    bytes_max: usize,
) -> Result<Table, TableError> {
    let document = open(content, bytes_max).ok_or(TableError::UnreadableWorkbook)?;
    // A missing part could hold the row that keeps a folder private.
    let is_whole = |workbook: &&XlsxDocument| {
        workbook.unreadable_sheets.is_empty()
            && workbook.worksheets.iter().all(|sheet| sheet.damage.is_none())
    };
    let workbook = document.as_xlsx().filter(is_whole).ok_or(TableError::UnreadableWorkbook)?;
    let (mut found, mut room) = (None, bytes_max);
    for sheet in &workbook.worksheets {
        let text = sheet_text(workbook, sheet, room).ok_or(TableError::UnreadableWorkbook)?;
        room -= text.len();
        match Table::of_text(&text, rule) {
            Err(TableError::NoHeader(_)) => {}
            Ok(_) if found.is_some() => return Err(TableError::SeveralSheets),
            table => found = Some((table?, sheet)),
        }
    }
    let (table, sheet) = found.ok_or(TableError::NoHeader(rule.example))?;
    check_blank_cells(workbook, sheet, table.header.line)?;
    Ok(table)
}

fn open(content: &[u8], bytes_max: usize) -> Option<Document> {
    if !content.starts_with(ZIP_FILE) {
        return None;
    }
    let mut options = ParseOptions::default();
    options.limits.package_entries = PARTS_MAX;
    options.limits.package_bytes = bytes_max as u64;
    options.limits.part_bytes = bytes_max as u64;
    options.limits.embedded_depth = 0;
    Document::from_reader_with(Cursor::new(content.to_vec()), DocumentFormat::Xlsx, &options).ok()
}

/// Returns a cell's text. A formula has its stored result.
fn cell_text(workbook: &XlsxDocument, cell: &Cell) -> Option<String> {
    Some(match &cell.value {
        CellValue::Empty => String::new(),
        CellValue::SharedString(index) => workbook.shared_strings.get(*index)?.to_owned(),
        CellValue::String(text) => text.clone(),
        _ => workbook.format_cell_value(cell),
    })
}

/// Writes a sheet as CSV of at most `room` bytes. Each row is on the line that has its number.
fn sheet_text(workbook: &XlsxDocument, sheet: &Worksheet, room: usize) -> Option<String> {
    let (mut text, mut line) = (String::new(), 1);
    for row in &sheet.rows {
        let mut column = None;
        for cell in &row.cells {
            let value = cell_text(workbook, cell)?;
            if value.is_empty() {
                continue;
            }
            // Cells that are out of order mean that the file is damaged.
            let is_repeated_row = column.is_none() && row.index == line && !text.is_empty();
            if is_repeated_row || column >= Some(cell.reference.col) {
                return None;
            }
            let gap = row.index.checked_sub(line).filter(|_| row.index <= MAX_ROWS)?;
            text += &"\n".repeat(gap as usize);
            text += &",".repeat((cell.reference.col - column.unwrap_or(0)) as usize);
            // Excel writes a carriage return as `_x000D_`.
            let value = value.replace("_x000D_", "").replace('\r', "");
            let value = value.trim().replace('"', "\"\"").replace('\n', CELL_LINE_BREAK);
            text.extend(["\"", &value, "\""]);
            (line, column) = (row.index, Some(cell.reference.col));
            if text.len() > room {
                return None;
            }
        }
    }
    Some(text)
}

/// Refuses cells that are stored as blank although their author sees a value.
fn check_blank_cells(
    workbook: &XlsxDocument,
    sheet: &Worksheet,
    header_line: u64,
) -> Result<(), TableError> {
    let spans_data_rows = |range: &&String| {
        let mut rows = range.split(':').filter_map(CellRef::parse).map(|cell| cell.row + 1);
        let (first, last) = (rows.next(), rows.next());
        last > first && first.map(u64::from) > Some(header_line)
    };
    if let Some(range) = sheet.merged_cells.iter().find(spans_data_rows) {
        return Err(TableError::MergedRows(range.chars().take(24).collect()));
    }
    let cells = sheet.rows.iter().flat_map(|row| &row.cells);
    let mut formulas = cells.filter(|cell| cell.formula().is_some()).peekable();
    let is_blank = |cell| cell_text(workbook, cell).is_none_or(|text| text.is_empty());
    if formulas.peek().is_some() && formulas.all(is_blank) {
        return Err(TableError::UncalculatedFormulas);
    }
    Ok(())
}
