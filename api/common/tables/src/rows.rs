//! Splits CSV into rows of a limited size, and notices misplaced quotation marks.

use std::io::{Read, Take};

use csv::StringRecord;

use crate::TableError;

/// As many as a spreadsheet has.
pub(crate) const COLUMNS_MAX: usize = 16_384;
/// Reading stops here, because a cell takes many times its length in memory.
pub(crate) const ROW_BYTES_MAX: u64 = 256 << 10;
/// Stands for a line break inside a workbook's cell, so that lines and rows have the same numbers.
pub(crate) const CELL_LINE_BREAK: &str = "\u{2028}";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    /// Its first line in the file, or its number in the sheet, from 1.
    pub line: u64,
    /// Without the spaces around them. A row can have more or fewer cells than the header.
    pub cells: Vec<String>,
    /// With this error, the cells are not those that the author meant.
    pub quote_error: Option<QuoteError>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum QuoteError {
    #[error("a quotation mark is not closed, so the lines up to {last_line} were not read")]
    Unclosed { last_line: u64 },
    #[error("a quotation mark follows spaces, so its value was split; remove the spaces")]
    AfterSpaces,
}

impl Row {
    /// Returns the cells up to the last one that is not empty.
    pub(crate) fn filled_cells(&self) -> &[String] {
        let last = self.cells.iter().rposition(|cell| !cell.is_empty());
        &self.cells[..last.map_or(0, |at| at + 1)]
    }
}

/// Yields the rows that are not blank.
pub(crate) struct RowReader<'a> {
    text: &'a str,
    separator: u8,
    /// `None` after an error, because the start of the next row is unknown.
    reader: Option<csv::Reader<Take<&'a [u8]>>>,
    record: StringRecord,
}

fn csv_reader<R: Read>(input: R, separator: u8) -> csv::Reader<R> {
    let mut builder = csv::ReaderBuilder::new();
    builder.delimiter(separator).has_headers(false).flexible(true).from_reader(input)
}

impl<'a> RowReader<'a> {
    pub(crate) fn new(text: &'a str, separator: u8) -> Self {
        let reader = Some(csv_reader(text.as_bytes().take(0), separator));
        Self { text, separator, reader, record: StringRecord::new() }
    }

    fn read(&mut self) -> Option<Result<Row, TableError>> {
        let reader = self.reader.as_mut()?;
        // The reader's position is before any empty lines that precede the row.
        let start = reader.position().clone();
        let rest = self.text.get(start.byte() as usize..)?;
        let empty_lines = (rest.len() - rest.trim_start_matches('\n').len()) as u64;
        let line = start.line() + empty_lines;
        let limit = empty_lines + ROW_BYTES_MAX;
        reader.get_mut().set_limit(limit + 1);
        let result = reader.read_record(&mut self.record);
        let length = reader.position().byte() - start.byte();
        match result {
            Ok(false) => None,
            Ok(true) if length <= limit => {
                let raw = rest.get(..length as usize)?.trim_matches('\n');
                Some(Ok(self.row(line, raw)))
            }
            _ => {
                self.reader = None;
                Some(Err(TableError::LongRow(line)))
            }
        }
    }

    /// Converts the record that was read from `raw`.
    fn row(&mut self, line: u64, raw: &str) -> Row {
        let is_unclosed = has_unclosed_quote(raw, &self.record);
        // People type a space after each separator, but a quotation mark opens a cell only at once.
        if !is_unclosed && self.record.iter().any(is_split) {
            let separator = char::from(self.separator);
            let closed_up = raw.replace(&format!("{separator} \""), &format!("{separator}\""));
            let mut records = csv_reader(closed_up.as_bytes(), self.separator).into_records();
            let is_whole = |record: &StringRecord| {
                !has_unclosed_quote(&closed_up, record) && closed_up.matches('"').count() % 2 == 0
            };
            if let Some(record) = records.next().and_then(Result::ok).filter(is_whole) {
                self.record = record;
            }
        }
        let quote_error = if is_unclosed {
            Some(QuoteError::Unclosed { last_line: line + raw.matches('\n').count() as u64 })
        } else {
            self.record.iter().any(is_split).then_some(QuoteError::AfterSpaces)
        };
        let cells = self.record.iter().take(COLUMNS_MAX + 1).map(clean).collect();
        Row { line, cells, quote_error }
    }
}

impl Iterator for RowReader<'_> {
    type Item = Result<Row, TableError>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            match self.read()? {
                Ok(row) if row.filled_cells().is_empty() => {}
                other => return Some(other),
            }
        }
    }
}

/// A cell spans lines either between a pair of quotation marks, or because one has no partner.
fn has_unclosed_quote(raw: &str, record: &StringRecord) -> bool {
    let mut rest = raw;
    record.iter().filter(|cell| cell.contains('\n')).any(|cell| {
        let opened = format!("\"{}", cell.trim_end_matches(' ').replace('"', "\"\""));
        rest = rest.split_once(&opened).map_or("", |(_, after)| after);
        !rest.trim_start_matches(' ').starts_with('"')
    })
}

/// Returns whether this is the first part of a quoted value that follows a space.
fn is_split(cell: &str) -> bool {
    cell.starts_with(' ')
        && cell.trim_start().starts_with('"')
        && cell.matches('"').count() % 2 == 1
}

/// Removes padding, and the quotation marks that follow a space or make Excel keep a text.
fn clean(cell: &str) -> String {
    let text = cell.trim_matches(|sign: char| sign.is_whitespace() || sign == '\0');
    let after_space = text.strip_prefix('"').filter(|_| cell.starts_with(' '));
    let inner = text.strip_prefix("=\"").or(after_space).and_then(|rest| rest.strip_suffix('"'));
    inner.filter(|inner| !inner.contains('"')).unwrap_or(text).trim().replace(CELL_LINE_BREAK, "\n")
}
