//! Reads and writes a connector's table of identity mappings, also as a spreadsheet saves it.

use std::collections::BTreeMap;

use api_ops::meta::command::connector::MAPPINGS_MAX;
use api_ops::meta::table::connector::{IdentityMapping, MappingTarget};
use api_ops::meta::table::people::Principal;
use api_tables::{
    BYTE_ORDER_MARK, HeaderRule, LineEnd, Row, Table, encode_rows, unescape_formulas,
};
use unicode_normalization::UnicodeNormalization;

use crate::identity::{Directory, folded};

const SOURCE_HEADERS: [&str; 9] =
    ["source", "sid", "account", "principal", "external", "from", "quelle", "konto", "von"];
const TARGET_HEADERS: [&str; 10] =
    ["target", "ziel", "scaidrive", "email", "user", "group", "to", "benutzer", "gruppe", "nach"];
const HEADER: HeaderRule = HeaderRule { score: score_header, example: "source,target" };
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

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MappingFile {
    pub rows: Vec<MappingRow>,
    /// The name of the encoding, if it is a guess.
    pub assumed_encoding: Option<&'static str>,
}

/// Parses a table with a header row. Rows without a target are skipped, so that a downloaded table
/// can be filled in partly. A table without any target is refused: it would remove all mappings.
///
/// # Errors
/// A message for the administrator.
pub fn parse(bytes: &[u8]) -> Result<MappingFile, String> {
    let table = Table::read(bytes, None, HEADER).map_err(|error| error.to_string())?;
    let columns = find_columns(table.headings()).expect("a header has both columns");
    let mut rows = Vec::new();
    for row in table.rows() {
        let row = row.map_err(|error| error.to_string())?;
        let row = read_row(&row, columns).map_err(|cause| format!("row {}: {cause}", row.line))?;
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
    Ok(MappingFile { rows, assumed_encoding: table.assumed_encoding })
}

fn read_row(row: &Row, columns: [usize; 2]) -> Result<MappingRow, String> {
    if let Some(error) = row.quote_error {
        return Err(error.to_string());
    }
    let [source, target] = columns.map(|column| {
        let cell = row.cells.get(column).map_or("", String::as_str);
        unescape_formulas(cell).replace('\u{a0}', " ").nfc().collect::<String>()
    });
    // Such a source would match no account, without a sign of the cause.
    if source.contains(|sign: char| sign.is_control() || sign == char::REPLACEMENT_CHARACTER) {
        let cause =
            "the source has a line break, or a damaged or invisible character; type it again";
        return Err(cause.to_owned());
    }
    Ok(MappingRow { number: row.line, source, target })
}

/// Prefers exact names, because a title can start with the same words.
fn score_header(cells: &[String]) -> usize {
    let is_exact = |column: &&usize| !cells[**column].contains(' ');
    find_columns(cells).map_or(0, |columns| 1 + columns.iter().filter(is_exact).count())
}

/// Finds the source and the target in a header row: by exact name, or else by the first word.
fn find_columns(cells: &[String]) -> Option<[usize; 2]> {
    let names: Vec<String> =
        cells.iter().map(|cell| folded(cell).replace("e-mail", "email")).collect();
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
    Some([find(&SOURCE_HEADERS)?, find(&TARGET_HEADERS)?])
}

/// Writes the columns `source`, `target` and `name`.
pub fn write_csv(rows: &[[&str; 3]]) -> Vec<u8> {
    let rows = std::iter::once(&["source", "target", "name"]).chain(rows);
    [BYTE_ORDER_MARK.as_bytes(), &encode_rows(rows, LineEnd::CrLf)].concat()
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

    use super::{parse, resolve, write_csv};
    use crate::identity::tests::directory;

    fn pairs(bytes: &[u8]) -> Vec<(String, String)> {
        parse(bytes).unwrap().rows.into_iter().map(|row| (row.source, row.target)).collect()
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
        assert_eq!(parse(variants[1]).unwrap().assumed_encoding, None);
        assert_eq!(parse(variants[2]).unwrap().assumed_encoding, Some("windows-1252"));
        assert_eq!(pairs(format!("Source to target, user list\n{plain}").as_bytes()), expected);
        for variant in variants {
            assert_eq!(pairs(variant), expected, "{}", String::from_utf8_lossy(variant));
        }
    }

    #[test]
    fn errors_name_their_rows() {
        let error = |text: &str| {
            parse(text.as_bytes()).and_then(|file| resolve(&file.rows, &directory())).unwrap_err()
        };
        assert!(error("").contains("header row") && error("a,ann@example.org").contains("header"));
        assert!(error("source,target\n\na,who@example.org").starts_with("row 3: 'who@"));
        assert!(error("source,target\na,ann@exmaple.org").contains("is no user's address"));
        assert!(error("source,target\na,Slaes").contains("a group's name"));
        assert!(error("source,target\na,nobody\nA,everyone").starts_with("row 3: row 2 maps"));
        assert!(error("source,target\n\"a,nobody\nb,nobody\n").contains("not closed"));
        assert!(error("source,target\n\"a,x\nb\",everyone").contains("a line break"));
        assert!(error("source,target\n,nobody").contains("source is empty"));
        for empty in ["source,target", "Source;Target\r\n;\r\n", "source,target\nS-1-5,\n"] {
            assert!(error(empty).starts_with("no row has a target"), "{empty}");
        }
    }

    #[test]
    fn the_length_limit_applies_to_each_row() {
        for (head, row) in [("", "row 1 "), ("source,target\n\n", "row 3 ")] {
            for cell in [",", "\"\n\",", "ü"] {
                let text = head.to_owned() + &cell.repeat(300_000);
                let error = parse(text.as_bytes()).unwrap_err();
                assert!(error.starts_with(row) && error.contains("longer than"), "{error}");
            }
        }
        let row = format!("a,b{}{}", ",".repeat(60_000), "\n".repeat(90_000));
        assert_eq!(pairs(format!("source,target\n{}", row.repeat(3)).as_bytes()).len(), 3);
    }

    proptest! {
        #[test]
        fn any_bytes_give_rows_or_an_error(bytes: Vec<u8>) {
            let _ = parse(&bytes);
            let _ = parse(&[b"source;target\n", bytes.as_slice()].concat());
        }

        #[test]
        fn a_written_table_is_read_back(
            rows in vec(("[a=@',;\"\\\\ü]{1,6}", "[a+',;\"]{1,6}"), 1..5),
        ) {
            let cells: Vec<[&str; 3]> =
                rows.iter().map(|(a, b)| [a.as_str(), b.as_str(), ""]).collect();
            prop_assert_eq!(pairs(&write_csv(&cells)), rows);
        }
    }
}
