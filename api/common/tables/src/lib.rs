//! Reads tables as people save them, in CSV or an Excel workbook, and writes CSV.
//!
//! [`Table::read`] finds the encoding, the separator and the header. Its caller knows the headings.
//!
//! Never here: I/O, or the meaning of a column.

mod rows;
#[cfg(test)]
mod tests;
mod workbook;
mod write;

use std::cmp::Reverse;

use api_charset::Encoding;

use self::rows::{COLUMNS_MAX, ROW_BYTES_MAX, RowReader};
pub use self::rows::{QuoteError, Row};
use self::workbook::WORKBOOK_BYTES_MAX;
pub use self::write::{BYTE_ORDER_MARK, LineEnd, encode_rows, unescape_formulas};

/// Of separators that fit equally well, the first is used.
const SEPARATORS: [u8; 4] = *b",;\t|";
/// The header is among this many rows. A title or Excel's `sep=;` may precede it.
const HEADER_ROW_MAX: usize = 30;
/// Text that was copied from a web page or joined from several files contains these.
const INVISIBLE: [char; 5] = ['\u{200b}', '\u{200e}', '\u{200f}', '\u{feff}', '\u{ad}'];

/// Why a file cannot be read. Each message names the next step.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TableError {
    #[error("the file is not text in a known encoding; save it as CSV in UTF-8, or as .xlsx")]
    NotText,
    #[error("the file has no header row; start it with a line such as: {0}")]
    NoHeader(&'static str),
    #[error("the header in row {0} has more than {max} columns", max = COLUMNS_MAX)]
    WideHeader(u64),
    #[error("row {0}: {1}")]
    MisquotedHeader(u64, QuoteError),
    #[error(
        "row {0} is longer than {max} bytes, or a quotation mark in it is not closed",
        max = ROW_BYTES_MAX
    )]
    LongRow(u64),
    #[error(
        "the file is no readable Excel workbook, or it has a password or more than {max} MiB of \
         content; save it as CSV, or as .xlsx without a password",
        max = WORKBOOK_BYTES_MAX >> 20
    )]
    UnreadableWorkbook,
    #[error("several sheets of the workbook have the table's header; join them into one")]
    SeveralSheets,
    #[error("the cells {0} are merged; unmerge them, and give each row its value")]
    MergedRows(String),
    #[error("the workbook's formulas have no results; open and save it in a spreadsheet")]
    UncalculatedFormulas,
}

/// How to recognize the header of one kind of table.
#[derive(Debug, Clone, Copy)]
pub struct HeaderRule {
    /// Returns 0 for a row that is no header. Of the others, the first with the highest score wins.
    pub score: fn(&[String]) -> usize,
    /// A header line for error messages, such as `email,name`.
    pub example: &'static str,
}

#[derive(Debug)]
pub struct Table {
    pub header: Row,
    /// The name of the encoding, if it is a guess. The user must see it, because it can be wrong.
    pub assumed_encoding: Option<&'static str>,
    /// CSV with `\n` as its only line end.
    text: String,
    separator: u8,
}

impl Table {
    /// Reads CSV or an `.xlsx` workbook. `declared` is the encoding of CSV that is not Unicode.
    ///
    /// # Errors
    /// If the file is neither, or has no header.
    pub fn read(
        content: &[u8],
        declared: Option<&'static Encoding>,
        rule: HeaderRule,
    ) -> Result<Self, TableError> {
        if workbook::is_workbook(content) {
            return workbook::read(content, rule, WORKBOOK_BYTES_MAX);
        }
        let encoding = api_charset::encoding_of(content, declared).ok_or(TableError::NotText)?;
        let text = encoding.decode(content).0;
        // The byte order mark of UTF-32 starts like that of UTF-16.
        if text.starts_with('\0') {
            return Err(TableError::NotText);
        }
        let is_known = declared == Some(encoding) || encoding.name().starts_with("UTF-");
        let assumed_encoding = (!is_known).then(|| encoding.name());
        Ok(Self { assumed_encoding, ..Self::of_text(&text, rule)? })
    }

    fn of_text(text: &str, rule: HeaderRule) -> Result<Self, TableError> {
        let text = text.trim_end_matches(['\0', '\x1a']).replace(INVISIBLE, "");
        let text = text.replace("\r\n", "\n").replace('\r', "\n");
        let (mut headers, mut error) = (Vec::new(), None);
        for separator in SEPARATORS {
            match find_header(&text, separator, rule) {
                Ok(found) => headers.extend(found.map(|(score, row)| (score, row, separator))),
                Err(cause) => error = Some(cause),
            }
        }
        let best = headers.into_iter().min_by_key(|(score, row, _)| (Reverse(*score), row.line));
        let (_, header, separator) =
            best.ok_or(error.unwrap_or(TableError::NoHeader(rule.example)))?;
        if let Some(cause) = header.quote_error {
            return Err(TableError::MisquotedHeader(header.line, cause));
        }
        if header.cells.len() > COLUMNS_MAX {
            return Err(TableError::WideHeader(header.line));
        }
        Ok(Self { header, assumed_encoding: None, text, separator })
    }

    /// Returns the header's cells without the empty ones at its end.
    pub fn headings(&self) -> &[String] {
        self.header.filled_cells()
    }

    /// Returns the rows below the header that are not blank. No row follows an error.
    pub fn rows(&self) -> impl Iterator<Item = Result<Row, TableError>> {
        // Joined tables repeat their header.
        let is_data =
            |row: &Row| row.line > self.header.line && row.filled_cells() != self.headings();
        RowReader::new(&self.text, self.separator)
            .filter(move |row| row.as_ref().ok().is_none_or(is_data))
    }
}

/// Returns the best header with this separator, and its score.
fn find_header(
    text: &str,
    separator: u8,
    rule: HeaderRule,
) -> Result<Option<(usize, Row)>, TableError> {
    let mut best: Option<(usize, Row)> = None;
    for row in RowReader::new(text, separator).take(HEADER_ROW_MAX) {
        let row = match row {
            Ok(row) => row,
            Err(_) if best.is_some() => break,
            Err(error) => return Err(error),
        };
        // A title may name its author, but below a header an e-mail address is data.
        if best.is_some() && row.cells.iter().any(|cell| cell.contains('@')) {
            break;
        }
        let score = (rule.score)(&row.cells);
        if score > best.as_ref().map_or(0, |(highest, _)| *highest) {
            best = Some((score, row));
        }
    }
    Ok(best)
}
