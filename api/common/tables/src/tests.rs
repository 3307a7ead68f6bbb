//! The forms in which people save a table, and the mistakes that must not pass unnoticed.

use std::io::Cursor;

use office_oxide::xlsx::write::{CellData, XlsxWriter};
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, any, prop_assert, prop_assert_eq, proptest};
use proptest::sample::select;
use proptest::test_runner::RngSeed;

use crate::write::escape_formulas;
use crate::{HeaderRule, LineEnd, Table, TableError, encode_rows, unescape_formulas};

const RULE: HeaderRule = HeaderRule {
    score: |cells| cells.iter().filter(|cell| matches!(cell.as_str(), "id" | "name")).count(),
    example: "id,name",
};

/// Returns the rows as `LINE cell|cell` between slashes, or the error.
fn describe(content: &[u8]) -> String {
    let read = || -> Result<Vec<String>, TableError> {
        let mut lines = Vec::new();
        for row in Table::read(content, None, RULE)?.rows() {
            let row = row?;
            let cells = || row.filled_cells().join("|");
            let text = row.quote_error.map_or_else(cells, |error| error.to_string());
            lines.push(format!("{} {text}", row.line));
        }
        Ok(lines)
    };
    read().map_or_else(|error| error.to_string(), |lines| lines.join(" / "))
}

fn cells_of(content: &[u8]) -> Vec<Vec<String>> {
    let table = Table::read(content, None, RULE).unwrap();
    table.rows().map(|row| row.unwrap().filled_cells().to_vec()).collect()
}

fn save(writer: &XlsxWriter) -> Vec<u8> {
    let mut file = Cursor::new(Vec::new());
    writer.write_to(&mut file).unwrap();
    file.into_inner()
}

/// Builds a workbook from sheets in the form `cell|cell / cell|cell`.
fn workbook(sheets: &[&str]) -> Vec<u8> {
    let cell = |text: &str| match (text.strip_prefix('='), text.parse::<f64>()) {
        (Some(formula), _) => CellData::Formula(formula.to_owned()),
        (None, Ok(number)) => CellData::Number(number),
        (None, Err(_)) => CellData::String(text.to_owned()),
    };
    let mut writer = XlsxWriter::new();
    for (number, rows) in sheets.iter().enumerate() {
        let mut sheet = writer.add_sheet(&format!("Sheet{number}"));
        for (row, texts) in rows.split(" / ").enumerate() {
            for (column, text) in texts.split('|').enumerate().filter(|(_, it)| !it.is_empty()) {
                sheet.set_cell(row, column, cell(text));
            }
        }
    }
    save(&writer)
}

#[test]
fn a_table_is_read_as_people_save_it() {
    for (text, expected) in [
        ("sep=;\r\nid;name;\r\n;;\r\n1;Lee, Ann;\r\n", "4 1|Lee, Ann"),
        ("name\n\nid\tname\n \n1\t Ann\u{a0}\0\n\x1a", "5 1|Ann"),
        ("id, name\n1, \"Lee, Ann\"\n2,  \"Bo\"", "2 1|Lee, Ann / 3 2|Bo"),
        ("id|name\r=\"007\"|A\u{200b}nn\r\u{feff}\"id\"|name|\r2|Bo", "2 007|Ann / 4 2|Bo"),
        ("id,name\n1,\"a\n\"\"b\"\"\" \n2,5\" disk", "2 1|a\n\"b\" / 4 2|5\" disk"),
    ] {
        assert_eq!(describe(text.as_bytes()), expected, "{text:?}");
    }
}

#[test]
fn a_doubtful_table_gets_a_message_with_the_cause() {
    let long = format!("id,name\n\n{}\n1,Ann", "ü".repeat(200_000));
    let wide = format!("id,name{}", ",".repeat(20_000));
    let cases: [(&[u8], &str); 11] = [
        (b"", "the file has no header row; start it with a line such as: id,name"),
        (b"i\0d\0\n\0x\0", "the file is not text"),
        (b"\xff\xfe\0\0i\0\0\0d\0\0\0", "the file is not text"),
        (b"\xd0\xcf\x11\xe0id", "the file is no readable Excel workbook"),
        (b"PK\x03\x04id", "the file is no readable Excel workbook"),
        (b"id,\"name\n1,Ann", "row 1: a quotation mark is not closed"),
        (b"id,name\n1,\"Ann\n2,Bo\n", "2 a quotation mark is not closed, so the lines up to 3"),
        (b"id,name\n1,\"Ann\n2,\"Bo\n", "2 a quotation mark is not closed, so the lines up to 3"),
        (b"id,name\n1,  \"Lee, Ann\"", "2 a quotation mark follows spaces"),
        (long.as_bytes(), "row 3 is longer than 262144 bytes"),
        (wide.as_bytes(), "the header in row 1 has more than 16384 columns"),
    ];
    for (content, expected) in cases {
        let found = describe(content);
        assert!(found.starts_with(expected), "{found}");
    }
}

#[test]
fn only_a_guessed_encoding_is_named() {
    let assumed = |content: &[u8], label: &str| {
        let declared = api_charset::Encoding::for_label(label.as_bytes());
        Table::read(content, declared, RULE).unwrap().assumed_encoding
    };
    assert_eq!(assumed(b"name\nJ\xfcrgen M\xfcller", ""), Some("windows-1252"));
    assert_eq!(assumed(b"name\nJ\xfcrgen M\xfcller", "windows-1252"), None);
    assert_eq!(assumed("name\nJürgen".as_bytes(), ""), None);
    assert_eq!(assumed(b"\xff\xfei\0d\0", ""), None);
}

#[test]
fn a_workbook_has_one_table_whose_rows_keep_their_numbers() {
    let table = "Staff / | / |id|name / |7|two\nlines / ||R&\"D\"";
    let cases: [(&[&str], &str); 5] = [
        (&[table], "4 |7|two\nlines / 5 ||R&\"D\""),
        (&["notes", table, "more notes"], "4 |7|two\nlines / 5 ||R&\"D\""),
        (&["notes"], "the file has no header row"),
        (&[table, table], "several sheets"),
        (&["id|name / 1|=A2"], "the workbook's formulas have no results"),
    ];
    for (sheets, expected) in cases {
        let found = describe(&workbook(sheets));
        assert!(found.starts_with(expected), "{found}");
    }
}

#[test]
fn cells_may_be_merged_across_rows_only_above_the_data() {
    for (first_row, expected) in [(0, "4 1 / 5 2"), (3, "the cells B4:B5 are merged")] {
        let mut writer = XlsxWriter::new();
        let mut sheet = writer.add_sheet("Staff");
        for text in ["Staff", "2026", "id", "1", "2"] {
            sheet.add_row(vec![CellData::String(text.to_owned())]);
        }
        sheet.merge_cells(first_row, 1, 2, 1);
        let found = describe(&save(&writer));
        assert!(found.starts_with(expected), "{found}");
    }
}

#[test]
fn the_limit_of_a_workbook_applies_to_its_parts_and_to_its_text() {
    let large_part = workbook(&[&format!("id{}", " / 1".repeat(3_000))]);
    // An empty cell takes no space in the file, but one byte in the text.
    let wide_text = workbook(&[&format!("id{}", format!(" / {}1", "|".repeat(10_000)).repeat(6))]);
    for content in [large_part, wide_text] {
        assert!(crate::workbook::read(&content, RULE, 1 << 20).is_ok());
        let error = crate::workbook::read(&content, RULE, 50_000).unwrap_err();
        assert_eq!(error, TableError::UnreadableWorkbook);
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default()
    })]

    #[test]
    fn any_saved_form_has_the_cells_of_the_clean_table(
        rows in vec(vec("[A-Zé李]([a-zü,;|\"'\t\n .-]{0,6}[a-zß])?", 2), 1..6),
        separator in select(vec![b',', b';', b'\t', b'|']),
        end in select(vec!["\n", "\r\n", "\r", "\n\n"]),
        title in select(vec!["", "sep=;\n", "Staff, 2026\n\n", "By ann@example.org\n"]),
        quotes_all in any::<bool>(),
        encoding in 0..4,
    ) {
        let separator = char::from(separator).to_string();
        let quote = |cell: &String| {
            let is_special = cell.contains(['"', '\n']) || cell.contains(&separator);
            let quoted = format!("\"{}\"", cell.replace('"', "\"\""));
            if quotes_all || is_special { quoted } else { cell.clone() }
        };
        let mut text = format!("{title}id{separator}name{end}");
        for row in &rows {
            text += &(row.iter().map(quote).collect::<Vec<_>>().join(&separator) + end);
        }
        let marked = format!("\u{feff}{text}");
        let content: Vec<u8> = match encoding {
            0 => text.into_bytes(),
            1 => marked.into_bytes(),
            2 => marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            _ => marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        };
        let table = Table::read(&content, None, RULE).unwrap();
        prop_assert!(table.rows().all(|row| row.unwrap().quote_error.is_none()));
        prop_assert_eq!(cells_of(&content), rows);
    }

    #[test]
    fn any_text_gives_rows_on_rising_lines(body in "[a,;\"\r\n =é\u{feff}]{0,40}") {
        let table = Table::read(format!("id,name\n{body}").as_bytes(), None, RULE).unwrap();
        let lines: Vec<u64> = table.rows().map(|row| row.unwrap().line).collect();
        prop_assert!(lines.is_sorted_by(|first, second| first < second));
    }

    #[test]
    fn no_cell_starts_a_formula(cell in "[-=+@ ;'\"\t\r\na1]{0,8}") {
        let text = escape_formulas(&cell);
        for part in text.split([';', '\t', '\r', '\n']) {
            let part = part.trim_start_matches([' ', '"']);
            prop_assert!(!part.starts_with(['=', '+', '-', '@']));
        }
        prop_assert_eq!(unescape_formulas(&text), cell);
    }

    #[test]
    fn written_rows_are_read_back(rows in vec(vec("[-=a@',;\"ü]{1,6}", 2), 1..5)) {
        let content = [b"id,name\n".to_vec(), encode_rows(&rows, LineEnd::CrLf)].concat();
        let mut found = cells_of(&content);
        for cell in found.iter_mut().flatten() {
            *cell = unescape_formulas(cell);
        }
        prop_assert_eq!(found, rows);
    }
}
