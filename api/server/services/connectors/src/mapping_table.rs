//! Reads and writes a connector's table of identity mappings, also as CSV from a spreadsheet.

use std::collections::BTreeMap;
use std::io::{Read, Take};

use api_ops::meta::command::connector::MAPPINGS_MAX;
use api_ops::meta::table::connector::{IdentityMapping, MappingTarget};
use api_ops::meta::table::people::Principal;
use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};

use crate::identity::{Directory, folded};

const SOURCE_HEADERS: [&str; 9] =
    ["source", "sid", "account", "principal", "external", "from", "quelle", "konto", "von"];
const TARGET_HEADERS: [&str; 10] =
    ["target", "ziel", "scaidrive", "email", "user", "group", "to", "benutzer", "gruppe", "nach"];
/// The first characters of a cell that a spreadsheet would run as a formula.
const FORMULA_STARTS: [char; 4] = ['=', '+', '-', '@'];
/// Enough for the 16,384 columns of a spreadsheet.
const ROW_BYTES_MAX: u64 = 64 << 10;
/// The last row that can be the header.
const HEADER_ROW_MAX: usize = 20;
/// The most invalid rows that one error message names.
const PROBLEMS_SHOWN: usize = 10;

/// A mapping as an administrator writes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MappingRow {
    /// The row's number in the file or list, from 1.
    pub number: u64,
    pub source: String,
    /// An e-mail address, a group's name, an id, `everyone` or `nobody`.
    pub target: String,
}

/// Parses a table with a header row. Rows without a target are skipped, so that a downloaded table
/// can be filled in partly. A table without any target is refused: it would remove all mappings.
///
/// # Errors
/// A message for the administrator.
pub fn parse_csv(bytes: &[u8]) -> Result<Vec<MappingRow>, String> {
    if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\xD0\xCF\x11\xE0") {
        return Err("this is a workbook; save it as CSV".to_owned());
    }
    let encoding = match Encoding::for_bom(bytes) {
        Some((encoding, _)) => encoding,
        None if std::str::from_utf8(bytes).is_ok() => UTF_8,
        None => WINDOWS_1252,
    };
    let text = encoding.decode_with_bom_removal(bytes).0.replace("\r\n", "\n").replace('\r', "\n");
    for delimiter in *b",;\t|" {
        let mut reader = RowReader::new(&text, delimiter);
        // Titles and `sep=;` may precede the header row.
        for _ in 0..HEADER_ROW_MAX {
            if let Some(columns) = reader.read()?.and_then(|(_, record)| columns(&record)) {
                return rows(reader, delimiter, columns);
            }
        }
    }
    Err("the table needs a header row with source and target".to_owned())
}

/// Reads rows of a limited length. A cell takes many times its length in memory.
struct RowReader<'a> {
    text: &'a [u8],
    reader: csv::Reader<Take<&'a [u8]>>,
}

impl<'a> RowReader<'a> {
    fn new(text: &'a str, delimiter: u8) -> Self {
        let (text, mut builder) = (text.as_bytes(), csv::ReaderBuilder::new());
        builder.delimiter(delimiter).has_headers(false).flexible(true);
        Self { text, reader: builder.from_reader(text.take(0)) }
    }

    /// Returns the next row and its number.
    fn read(&mut self) -> Result<Option<(u64, csv::StringRecord)>, String> {
        // The reader's position is before any empty lines that precede the row.
        let start = self.reader.position().clone();
        let rest = self.text.get(start.byte() as usize..).unwrap_or_default();
        let empty_lines = rest.iter().take_while(|byte| **byte == b'\n').count() as u64;
        let (number, limit) = (start.line() + empty_lines, empty_lines + ROW_BYTES_MAX);
        self.reader.get_mut().set_limit(limit + 1);
        let mut record = csv::StringRecord::new();
        let result = self.reader.read_record(&mut record);
        match result.ok().filter(|_| self.reader.position().byte() - start.byte() <= limit) {
            Some(is_row) => Ok(is_row.then_some((number, record))),
            None => Err(format!(
                "row {number} is longer than {ROW_BYTES_MAX} bytes, or a quotation mark in it is \
                 not closed"
            )),
        }
    }
}

fn rows(
    mut reader: RowReader<'_>,
    delimiter: u8,
    (source, target): (usize, usize),
) -> Result<Vec<MappingRow>, String> {
    let mut rows = Vec::new();
    while let Some((number, record)) = reader.read()? {
        if record.iter().any(|cell| cell.contains('\n') && cell.contains(char::from(delimiter)))
            && record.len() <= source.max(target) + 1
        {
            return Err(format!("row {number}: a quotation mark is not closed"));
        }
        let cell = |column| unescaped(record.get(column).unwrap_or_default().trim()).to_owned();
        let row = MappingRow { number, source: cell(source), target: cell(target) };
        if !row.target.is_empty() {
            rows.push(row);
        }
        if rows.len() > MAPPINGS_MAX {
            return Err(format!("the table has more than {MAPPINGS_MAX} rows"));
        }
    }
    if rows.is_empty() {
        let message = "no row has a target; fill in at least one, or send an empty JSON list to \
                       remove all mappings";
        return Err(message.to_owned());
    }
    Ok(rows)
}

/// Finds the two columns in a header row: by exact name, or else by the first word.
fn columns(record: &csv::StringRecord) -> Option<(usize, usize)> {
    let names: Vec<String> = record
        .iter()
        .map(|cell| folded(cell).trim_matches('"').replace("e-mail", "email"))
        .collect();
    let find = |headers: &[&str]| {
        let starts_with = |name: &String, header: &str| {
            name.split([' ', '_', '-']).next() == Some(header)
                && !name.contains([',', ';', '\t', '|'])
        };
        headers.iter().find_map(|header| {
            let exact = names.iter().position(|name| name == header);
            exact.or_else(|| names.iter().position(|name| starts_with(name, header)))
        })
    };
    find(&SOURCE_HEADERS).zip(find(&TARGET_HEADERS))
}

fn unescaped(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|rest| needs_escape(rest)).unwrap_or(cell)
}

fn needs_escape(cell: &str) -> bool {
    cell.trim_start_matches('\'').starts_with(FORMULA_STARTS)
}

/// Writes the columns `source`, `target` and `name`, in UTF-8 with the BOM that Excel needs.
pub fn write_csv(rows: &[[&str; 3]]) -> String {
    let mut text = "\u{feff}source,target,name\r\n".to_owned();
    for row in rows {
        let cells = row.map(|cell| {
            let cell = if needs_escape(cell) { format!("'{cell}") } else { cell.to_owned() };
            match cell.contains([',', '"', '\n', '\r']) {
                true => format!("\"{}\"", cell.replace('"', "\"\"")),
                false => cell,
            }
        });
        text += &cells.join(",");
        text += "\r\n";
    }
    text
}

/// Looks up the targets. A repeated row is dropped.
pub(crate) fn resolve(
    rows: &[MappingRow],
    directory: &Directory,
) -> Result<Vec<IdentityMapping>, String> {
    let (mut mappings, mut problems, mut seen) = (Vec::new(), Vec::new(), BTreeMap::new());
    for MappingRow { number, source, target: text } in rows {
        let source = source.trim();
        let Some(target) = find_target(text.trim(), directory) else {
            let cause = match text.contains('@') {
                true => {
                    "is no user's address; check its spelling, or add the user (not as a guest)"
                }
                false => "is not a user's e-mail address, a group's name, `everyone` or `nobody`",
            };
            let shown = &text[..text.floor_char_boundary(100)];
            problems.push(format!("row {number}: '{shown}' {cause}"));
            continue;
        };
        match seen.insert(folded(source), (number, target)) {
            _ if source.is_empty() => problems.push(format!("row {number}: the source is empty")),
            Some((first, other)) if other != target => {
                problems
                    .push(format!("row {number}: row {first} maps the same source differently"));
            }
            Some(_) => {}
            None => mappings.push(IdentityMapping { source: source.to_owned(), target }),
        }
    }
    let more = problems.len().saturating_sub(PROBLEMS_SHOWN);
    problems.truncate(PROBLEMS_SHOWN);
    problems.extend((more > 0).then(|| format!("and {more} more")));
    if problems.is_empty() { Ok(mappings) } else { Err(problems.join("; ")) }
}

/// Mail programs copy a recipient as `Doe, Jane <jane@example.com>`.
fn address_in_brackets(text: &str) -> Option<&str> {
    let (name, address) = text.strip_suffix('>')?.split_once('<')?;
    (!name.contains('@')).then_some(address)
}

fn find_target(text: &str, directory: &Directory) -> Option<MappingTarget> {
    match folded(text).as_str() {
        "everyone" => return Some(MappingTarget::Everyone),
        "nobody" => return Some(MappingTarget::NoUser),
        _ => {}
    }
    let user = text.parse().ok().map(Principal::User);
    let by_id = user.or_else(|| text.parse().ok().map(Principal::Group));
    let found = by_id
        .filter(|principal| directory.has(*principal))
        .or_else(|| directory.with_email(text))
        .or_else(|| directory.with_name(true, text))
        .or_else(|| directory.with_email(address_in_brackets(text)?));
    found.map(MappingTarget::Principal)
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::{prop_assert_eq, proptest};

    use super::{parse_csv, resolve, write_csv};
    use crate::identity::tests::directory;

    fn pairs(bytes: &[u8]) -> Vec<(String, String)> {
        parse_csv(bytes).unwrap().into_iter().map(|row| (row.source, row.target)).collect()
    }

    #[test]
    fn tables_are_read_as_spreadsheets_save_them() {
        let plain = "source,target\nCORP\\ann,ann@example.org\nS-1-5,\"Büro, Nord\"\n";
        let tabs = "Source\tTarget\r\nCORP\\ann\tann@example.org\r\nS-1-5\tBüro, Nord";
        let utf16: Vec<u8> =
            format!("\u{feff}{tabs}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        let variants: [&[u8]; 5] = [
            tabs.as_bytes(),
            &utf16,
            b"SOURCE;TARGET;;\r\nCORP\\ann;ann@example.org;;\r\n;;;\r\n\r\n\
              S-1-5;B\xfcro, Nord;;\r\n",
            "\u{feff}sep=;\n\nE-Mail ; SID\n ann@example.org ;CORP\\ann\n;x\n\
             Büro, Nord;S-1-5"
                .as_bytes(),
            "source_id,note,target\rCORP\\ann,,ann@example.org\r\
             S-1-5,,\"Büro, Nord\"\r"
                .as_bytes(),
        ];
        let expected = pairs(plain.as_bytes());
        assert_eq!(expected[1], ("S-1-5".to_owned(), "Büro, Nord".to_owned()));
        for variant in variants {
            assert_eq!(pairs(variant), expected, "{}", String::from_utf8_lossy(variant));
        }
    }

    #[test]
    fn errors_name_their_rows() {
        let error = |text: &str| {
            parse_csv(text.as_bytes()).and_then(|rows| resolve(&rows, &directory())).unwrap_err()
        };
        assert!(error("").contains("header row") && error("a,ann@example.org").contains("header"));
        assert!(error("source,target\n\na,who@example.org").starts_with("row 3: 'who@"));
        assert!(error("source,target\na,ann@exmaple.org").contains("is no user's address"));
        assert!(error("source,target\na,Slaes").contains("a group's name"));
        assert!(error("source,target\na,nobody\nA,everyone").starts_with("row 3: row 2 maps"));
        assert!(error("source,target\n\"a,nobody\nb,nobody\n").contains("not closed"));
        assert!(error("source,target\n,nobody").contains("source is empty"));
        for empty in ["source,target", "Source;Target\r\n;\r\n", "source,target\nS-1-5,\n"] {
            assert!(error(empty).starts_with("no row has a target"), "{empty}");
        }
    }

    #[test]
    fn the_length_limit_applies_to_each_row() {
        for (head, row) in [("", "row 1 "), ("source,target\n\n", "row 3 ")] {
            for cell in [",", "\"\n\",", "ü"] {
                let text = head.to_owned() + &cell.repeat(100_000);
                let error = parse_csv(text.as_bytes()).unwrap_err();
                assert!(error.starts_with(row) && error.contains("longer than"), "{error}");
            }
        }
        let row = format!("a,b{}{}", ",".repeat(60_000), "\n".repeat(90_000));
        assert_eq!(pairs(format!("source,target\n{}", row.repeat(3)).as_bytes()).len(), 3);
    }

    proptest! {
        #[test]
        fn any_bytes_give_rows_or_an_error(bytes: Vec<u8>) {
            let _ = parse_csv(&bytes);
            let _ = parse_csv(&[b"source;target\n", bytes.as_slice()].concat());
        }

        #[test]
        fn a_written_table_is_read_back(
            rows in vec(("[a=@',;\"\\\\ü]{1,6}", "[a+',;\"]{1,6}"), 1..5),
        ) {
            let cells: Vec<[&str; 3]> =
                rows.iter().map(|(a, b)| [a.as_str(), b.as_str(), ""]).collect();
            let text = write_csv(&cells);
            prop_assert_eq!(pairs(text.as_bytes()), rows);
        }
    }
}
