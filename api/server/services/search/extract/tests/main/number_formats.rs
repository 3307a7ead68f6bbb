//! Cells are shown and found as Excel shows them.
//!
//! `cargo xtask spreadsheets` compares `number_formats.tsv` with LibreOffice Calc. A format there
//! is a code or a built-in `id`. A value is a number, `'text`, `TRUE`, an error or
//! `=formula=result`, with `1904:` in front for that date system.

use api_search_extract::{Format, Limits, extract_unconfined};
use proptest::collection::vec;
use proptest::prelude::any;
use proptest::sample::select;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use quick_xml::escape::escape;

use crate::documents::{extractor, open_document};
use crate::packages::{compound, package, record, wide, zip_of};
use crate::previews::preview;

/// A format and a value.
type Cell<'a> = (&'a str, &'a str);

fn format_id(index: usize, format: &str) -> u16 {
    format.strip_prefix("id ").map_or(164 + index as u16, |id| id.parse().unwrap())
}

/// Returns a workbook with one cell in each row.
fn xlsx(cells: &[Cell<'_>], is_1904: bool) -> Vec<u8> {
    let (mut codes, mut styles, mut rows) = (String::new(), String::new(), String::new());
    for (index, (format, value)) in cells.iter().enumerate() {
        let (id, row) = (format_id(index, format), index + 1);
        if id >= 164 {
            codes += &format!("<numFmt numFmtId='{id}' formatCode='{}'/>", escape(*format));
        }
        styles += &format!("<xf numFmtId='{id}'/>");
        let (kind, content) = match value.split_at(1) {
            ("'", text) => ("inlineStr", format!("<is><t>{text}</t></is>")),
            ("<", _) => ("inlineStr", format!("<is>{value}</is>")),
            ("T", _) => ("b", "<v>1</v>".to_owned()),
            ("#", _) => ("e", format!("<v>{value}</v>")),
            ("=", formula) => ("n", format!("<f>{}</v>", formula.replace('=', "</f><v>"))),
            _ => ("n", format!("<v>{value}</v>")),
        };
        rows += &format!("<row r='{row}'><c r='A{row}' s='{index}' t='{kind}'>{content}</c></row>");
    }
    let workbook = format!(
        "<workbook xmlns:r='http://schemas.openxmlformats.org/officeDocument/2006/relationships'>\
         <workbookPr date1904='{}'/><sheets><sheet name='Sheet' sheetId='1' r:id='r1'/></sheets>\
         </workbook>",
        u8::from(is_1904)
    );
    let sheet = format!("<worksheet><sheetData>{rows}</sheetData></worksheet>");
    let styles =
        format!("<styleSheet><numFmts>{codes}</numFmts><cellXfs>{styles}</cellXfs></styleSheet>");
    package(&[
        (" officeDocument xl/workbook.xml", workbook.as_bytes()),
        ("xl/workbook.xml worksheet xl/worksheets/sheet1.xml", sheet.as_bytes()),
        ("xl/workbook.xml styles xl/styles.xml", styles.as_bytes()),
    ])
}

/// The same in the records of [MS-XLS].
fn xls(cells: &[Cell<'_>], is_1904: bool) -> Vec<u8> {
    let record = |kind: u16, data: &[&[u8]]| record(&kind.to_le_bytes(), 2, &data.concat());
    let string = |text: &str| {
        let length = text.encode_utf16().count() as u16;
        [&length.to_le_bytes()[..], &[1], &wide(text)].concat()
    };
    let begin = |kind: u8| record(0x809, &[&[0, 6, kind, 0], &[0; 12]]);
    let mut globals = [begin(5), record(0x22, &[&[is_1904.into(), 0]])].concat();
    let mut sheet = begin(0x10);
    for (index, (format, value)) in cells.iter().enumerate() {
        let (id, row) = (format_id(index, format), (index as u16).to_le_bytes());
        if id >= 164 {
            globals.extend(record(0x41e, &[&id.to_le_bytes(), &string(format)]));
        }
        globals.extend(record(0xe0, &[&[0, 0], &id.to_le_bytes(), &[0; 16]]));
        let place = [row, [0, 0], row].concat();
        let number = |text: &str| text.parse::<f64>().unwrap().to_le_bytes();
        sheet.extend(match value.split_at(1) {
            ("'", text) => record(0x204, &[&place, &string(text)]),
            ("T", _) => record(0x205, &[&place, &[1, 0]]),
            ("#", _) => record(0x205, &[&place, &[7, 1]]),
            ("=", rest) => record(6, &[&place, &number(rest.split_once('=').unwrap().1), &[0; 8]]),
            _ => record(0x203, &[&place, &number(value)]),
        });
    }
    let end = record(0x0a, &[]);
    let entry = |start: usize| record(0x85, &[&(start as u32).to_le_bytes(), b"\0\0\x05\0Sheet"]);
    let entry = entry(globals.len() + entry(0).len() + end.len());
    compound(&[("Workbook", &[globals, entry, end.clone(), sheet, end].concat())])
}

fn text(format: Format, content: &[u8]) -> String {
    extract_unconfined(format, content).unwrap().text
}

#[tokio::test]
async fn previews_and_search_have_the_text_that_excel_shows() {
    let extractor = extractor(Limits::default());
    let table = include_str!("number_formats.tsv").lines().skip(1);
    let table: Vec<Vec<_>> = table.map(|line| line.split('\t').collect()).collect();
    let mut wrong = Vec::new();
    for is_1904 in [false, true] {
        let cases = table.iter().filter(|case| case[1].starts_with("1904:") == is_1904);
        let (cells, expected): (Vec<_>, Vec<_>) =
            cases.map(|case| ((case[0], case[1].trim_start_matches("1904:")), case[2])).unzip();
        for (name, content) in [("a.xlsx", xlsx(&cells, is_1904)), ("a.xls", xls(&cells, is_1904))]
        {
            let rows = preview(&extractor, name, &content).await.sheets.remove(0).rows;
            assert_eq!(rows.len(), cells.len(), "{name}");
            let shown: Vec<_> = rows.iter().map(|row| row.concat()).collect();
            let compared = cells.iter().zip(&expected).zip(&shown);
            let different = compared.filter(|((_, expected), shown)| **expected != shown.as_str());
            wrong.extend(different.map(|case| format!("{name}: {case:?}")));
            let lines: Vec<_> = shown.into_iter().filter(|line| !line.is_empty()).collect();
            let (indexed, lines) = (text(Format::Office, &content), lines.join("\n"));
            assert!(indexed.starts_with(&format!("Sheet\n\n{lines}")), "{name}: {indexed}");
        }
    }
    assert_eq!(wrong, [""; 0]);
}

#[test]
fn unformatted_values_follow_the_rows_also_in_an_archive() {
    let cells = [
        ("#,##0.00 €", "1234.5"),
        ("00000", "1067"),
        ("0 €", "5"),
        ("id 14", "46450"),
        ("General", "4111111111111111"),
        (";;;", "'hidden"),
    ];
    let expected = "Sheet\n\n1,234.50 €\n01067\n5 €\n3/4/2027\n4.11111E+15\n\n\
        04.03.2027\t1067\t1234.5\t2027-03-04\t4111111111111111\thidden";
    for (name, content) in [("a.xlsx", xlsx(&cells, false)), ("a.xls", xls(&cells, false))] {
        assert_eq!(text(Format::Office, &content), expected);
        let archive = zip_of(&[(name, &content)]);
        assert_eq!(text(Format::Archive, &archive), format!("{name}\n\n{expected}"));
    }
}

/// These are not in the table, because Calc applies them only in their own locales. The formats
/// are those of its `numberformatsbuffer.cxx`.
#[test]
fn the_built_in_formats_of_asian_editions_are_shown_and_found() {
    let cases: [(&[u32], &str, &str); 19] = [
        (&[34, 52, 55, 75], "0.5625", "13:30"),
        (&[35, 53, 56, 76], "0.5625", "13:30:00"),
        (&[34, 35, 52, 53, 55, 56], "46450", "2027-03-04"),
        (&[59], "1234.5", "1235"),
        (&[62], "1234.5", "1,234.50"),
        (&[63, 64], "1234.5", "฿1,235"),
        (&[65, 66], "-1234.5", "(฿1,234.50)"),
        (&[67], "0.256", "26%"),
        (&[68], "0.256", "25.60%"),
        (&[69], "1.75", "1 3/4"),
        (&[71], "46450", "4/3/2570"),
        (&[72], "46450", "4-มี.ค.-70"),
        (&[73], "46450", "4-มี.ค."),
        (&[74], "46450", "มี.ค.-70"),
        (&[77], "46450.75", "4/3/2570 18:00"),
        (&[78], "0.5625", "30:00"),
        (&[79], "1.5625", "37:30:00"),
        (&[80], "0.5625", "30:00.0"),
        (&[81], "46450", "4/3/70"),
    ];
    for (ids, value, expected) in cases {
        for format in ids.iter().map(|id| format!("id {id}")) {
            let cells = [(format.as_str(), value)];
            for content in [xlsx(&cells, false), xls(&cells, false)] {
                let text = text(Format::Office, &content);
                assert_eq!(text.lines().nth(2), Some(expected), "{format}");
                assert_eq!(text.contains("2027-03-04"), value.starts_with("46450"), "{format}");
            }
        }
    }
}

#[tokio::test]
async fn an_open_document_cell_is_found_by_its_text_and_its_value() {
    let ods = open_document(
        r#"<spreadsheet><table name="Sheet"><table-row><table-cell value="1234.5"><p>1.234,50 €</p>
        </table-cell><table-cell date-value="2027-03-04"><p>04.03.2027</p></table-cell>
        <table-cell value="7"/></table-row></table></spreadsheet>"#,
    );
    let rows = preview(&extractor(Limits::default()), "a.ods", &ods).await.sheets.remove(0).rows;
    assert_eq!(rows, [["1.234,50 €", "04.03.2027", "7"]]);
    let expected = "Sheet\n\n1.234,50 €\t04.03.2027\n\n1234.5\t2027-03-04\t7";
    assert_eq!(text(Format::Office, &ods), expected);
}

#[tokio::test]
async fn a_negative_number_that_is_only_red_gets_a_sign() {
    let cases = [
        (("#,##0.00;[Red]#,##0.00", "-1234.5"), "-1,234.50"),
        (("#,##0.00;[Red]#,##0.00", "1234.5"), "1,234.50"),
        (("[Red][<0]$0;$0", "-5"), "-$5"),
        // Conditional formatting may colour this one.
        (("0%;0%", "-0.25"), "-25%"),
        (("0;[Red]0", "-0.2"), "0"),
        (("0;[Red](0)", "-5"), "(5)"),
        (("0;[Red]0-", "-5"), "5-"),
        (("0;[Red]\"▲\"0", "-5"), "▲5"),
        (("0;[Red]0\" CR\"", "-5"), "5 CR"),
        (("0;[Red]\"loss\"", "-5"), "loss"),
    ];
    let (cells, expected): (Vec<_>, Vec<_>) = cases.into_iter().unzip();
    let extractor = extractor(Limits::default());
    let check = async |name: &str, content: Vec<u8>, expected: &[&str]| {
        assert_eq!(preview(&extractor, name, &content).await.sheets[0].rows.concat(), expected);
        let text = text(Format::Office, &content);
        assert!(text.starts_with(&format!("Sheet\n\n{}", expected.join("\n"))), "{name}: {text}");
    };
    check("a.xlsx", xlsx(&cells, false), &expected).await;
    check("a.xls", xls(&cells, false), &expected).await;

    let rows =
        [("-1234.5", "1.234,50 &#8364;"), ("-5", "(5)"), ("7", "7")].map(|(value, shown)| {
            format!(
                "<table-row><table-cell value='{value}'><p>{shown}</p></table-cell></table-row>"
            )
        });
    let sheet = format!("<spreadsheet><table name='Sheet'>{}</table></spreadsheet>", rows.concat());
    check("a.ods", open_document(&sheet), &["-1.234,50 €", "(5)", "7"]).await;
}

fn runner() -> TestRunner {
    TestRunner::new(Config { rng_seed: RngSeed::Fixed(1), ..Config::with_cases(32) })
}

#[test]
fn no_format_costs_more_than_its_cell() {
    let tokens = "0 # ? . , % E+ e- / ; @ * _ \\ \" [ ] [h] [>5] [<-1] [$€-411] [$-ffffffff] \
        General yyyy mmm m d ss .000 AM/PM B2 ggg e 9 é 0000000000000000000000 ?/????????????";
    let code = vec(select(Vec::from_iter(tokens.split(' '))), 1..12);
    let cases = vec((code, any::<f64>(), -1e7..1e7_f64), 40);
    let result = runner().run(&cases, |cases| {
        let mut owned = vec![("@".repeat(1_000), format!("'{}", "a".repeat(30_000)))];
        owned.push(("0".repeat(100_000), "1".to_owned()));
        for (code, extreme, usual) in cases {
            owned.extend([extreme, usual].map(|value| (code.concat(), format!("{value:e}"))));
        }
        owned.push(("00000".to_owned(), "1067".to_owned()));
        let cells: Vec<_> = owned.iter().map(|(code, value)| (&**code, &**value)).collect();
        let document = extract_unconfined(Format::Office, &xlsx(&cells, false)).unwrap();
        assert!(document.text.contains("\n01067\n") && document.text.len() < 200_000);
        assert_eq!(document.skipped, None);
        Ok(())
    });
    result.unwrap();
}

#[test]
fn amounts_and_durations_round_as_in_decimal_arithmetic() {
    let cases = vec((0..100_000_000_000_000_u64, 0..10_000_000_u64), 40);
    let result = runner().run(&cases, |cases| {
        let (mut owned, mut expected) = (Vec::new(), "Sheet\n".to_owned());
        for (thousandths, seconds) in cases {
            owned.push(("0.00", format!("{thousandths}e-3")));
            owned.push(("[h]:mm:ss", (seconds as f64 / 86_400.0).to_string()));
            let (cents, minutes) = ((thousandths + 5) / 10, seconds / 60);
            expected += &format!("\n{}.{:02}", cents / 100, cents % 100);
            expected += &format!("\n{}:{:02}:{:02}", minutes / 60, minutes % 60, seconds % 60);
        }
        let cells: Vec<_> = owned.iter().map(|(code, value)| (*code, &**value)).collect();
        let text = text(Format::Office, &xlsx(&cells, false));
        assert!(text.starts_with(&expected), "{text}\n{expected}");
        Ok(())
    });
    result.unwrap();
}

#[test]
fn an_exponent_in_a_cell_stays_apart_from_its_base() {
    let runs = "<r><t>10</t></r><r><rPr><vertAlign val='superscript'/></rPr><t>6</t></r>";
    assert_eq!(text(Format::Office, &xlsx(&[("id 0", runs)], false)), "Sheet\n\n10^6");
}
