//! CSV and its relatives, whose delimiter is detected.

use std::collections::BTreeMap;

use api_search_types::preview::Preview;

use super::grid::Grid;

/// The last wins a tie: commas also occur in the numbers of files with other delimiters.
const DELIMITERS: [u8; 4] = *b"|,;\t";
/// Never occurs in UTF-8, so each record has one field.
const NO_DELIMITER: u8 = 0xff;
/// The records that decide on the delimiter.
const SAMPLE_RECORDS: usize = 100;

pub(super) fn read(text: &str) -> Preview {
    // Excel accepts a first line that names the delimiter.
    let (delimiter, text) = match text.as_bytes() {
        [b's', b'e', b'p', b'=', delimiter, b'\r' | b'\n', rest @ ..] => (*delimiter, rest),
        text => (detect_delimiter(text), text),
    };
    let mut grid = Grid::default();
    grid.begin_sheet("", true);
    for (row, record) in records(text, delimiter).enumerate() {
        if !record.iter().enumerate().all(|(column, cell)| grid.set(row, column, cell.trim())) {
            break;
        }
    }
    grid.finish()
}

fn detect_delimiter(text: &[u8]) -> u8 {
    let candidates = DELIMITERS.into_iter().filter(|it| has_columns(text, *it));
    candidates.max_by_key(|it| fit(text, *it)).unwrap_or(NO_DELIMITER)
}

/// A first line without the delimiter is the header of a single column, unless a table follows it.
fn has_columns(text: &[u8], delimiter: u8) -> bool {
    let sample: Vec<_> = records(text, delimiter).take(SAMPLE_RECORDS).collect();
    let Some(start) = sample.iter().position(|record| record.len() > 1) else { return false };
    let table = &sample[start..];
    let split = table.iter().filter(|record| record.len() > 1).count();
    let is_one_value = delimiter == b',' && has_only_punctuation_commas(&table[0]);
    start == 0 || (split > 1 && 2 * split > table.len() && !is_one_value)
}

/// Returns whether the record was split only inside a number (`1,50`, `1,000,000`) or a phrase.
fn has_only_punctuation_commas(record: &csv::StringRecord) -> bool {
    record.iter().zip(record.iter().skip(1)).all(|(before, after)| {
        let digits = after.bytes().take_while(u8::is_ascii_digit).count();
        let continues_number = digits == 3 || (digits > 0 && record.len() == 2);
        after.starts_with(' ')
            || (continues_number && before.ends_with(|it: char| it.is_ascii_digit()))
    })
}

fn records(text: &[u8], delimiter: u8) -> impl Iterator<Item = csv::StringRecord> {
    let mut builder = csv::ReaderBuilder::new();
    builder.has_headers(false).flexible(true).delimiter(delimiter);
    builder.from_reader(text).into_records().flatten()
}

/// Returns how many records agree on a number of fields above one. Among equals, the delimiter
/// that leaves the fewest quotes in fields fits best.
fn fit(text: &[u8], delimiter: u8) -> (usize, std::cmp::Reverse<usize>) {
    let (mut counts, mut quotes) = (BTreeMap::<usize, usize>::new(), 0);
    for record in records(text, delimiter).take(SAMPLE_RECORDS) {
        *counts.entry(record.len()).or_default() += usize::from(record.len() > 1);
        quotes += record.as_slice().matches('"').count();
    }
    (counts.into_values().max().unwrap_or(0), std::cmp::Reverse(quotes))
}
