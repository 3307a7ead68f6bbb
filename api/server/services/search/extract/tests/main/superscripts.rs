//! Raised and lowered digits that the Office library does not report.

use api_search_extract::Limits;

use crate::documents::extractor;
use crate::formats::check;
use crate::packages::{compound, package, record, wide};
use crate::previews::preview;

/// The cells of both workbooks. The last two have the same characters as the first.
const CELLS: [&str; 3] = ["10^3", "103", "10_3"];

fn xls() -> Vec<u8> {
    let record = |kind: u16, data: &[&[u8]]| record(&kind.to_le_bytes(), 2, &data.concat());
    let begin = |kind: u8| record(0x809, &[&[0, 6, kind, 0], &[0; 12]]);
    let mut stream = begin(5);
    for position in [0, 0, 0, 0, 1, 2] {
        stream.extend(record(0x31, &[&[0; 8], &[position], &[0; 7]]));
    }
    // The first string is split, and goes on in wide characters.
    stream.extend(record(0xfc, &[&[3, 0, 0, 0, 3, 0, 0, 0], &[3, 0, 8, 1, 0], b"1"]));
    let others: [&[u8]; 5] = [&[3, 0, 0], b"103", &[3, 0, 8, 1, 0], b"103", &[2, 0, 6, 0]];
    stream.extend(record(0x3c, &[&[1], &wide("03"), &[2, 0, 5, 0], &others.concat()]));
    let start = (stream.len() as u32 + 17).to_le_bytes();
    stream.extend(record(0x85, &[&start, &[0, 0, 1, 0, b'S']]));
    stream.extend([record(0x0a, &[]), begin(0x10)].concat());
    for row in 0..3 {
        stream.extend(record(0xfd, &[&[row, 0, 0, 0, 0, 0, row, 0, 0, 0]]));
    }
    stream.extend(record(0x0a, &[]));
    compound(&[("Workbook", &stream)])
}

fn xlsb() -> Vec<u8> {
    let string = |text: &str| [vec![text.len() as u8, 0, 0, 0], wide(text)].concat();
    let book = record(&[0x9c, 1], 1, &[vec![0; 8], string("r1"), string("S")].concat());
    let (mut styles, mut strings, mut sheet) = (Vec::new(), Vec::new(), Vec::new());
    for (row, font) in [(0, 1), (1, 0), (2, 2)] {
        styles.extend(record(&[43], 1, &[0, 0, 0, 0, 0, 0, row, 0]));
        let runs = vec![1, 0, 0, 0, 2, 0, font, 0];
        strings.extend(record(&[19], 1, &[vec![1], string("103"), runs].concat()));
        sheet.extend(record(&[0], 1, &[row, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0]));
        sheet.extend(record(&[7], 1, &[0, 0, 0, 0, 0, 0, 0, 0, row, 0, 0, 0]));
    }
    package(&[
        (" officeDocument xl/workbook.bin", &book),
        ("xl/workbook.bin worksheet xl/worksheets/sheet1.bin", &sheet),
        ("xl/workbook.bin styles xl/styles.bin", &styles),
        ("xl/workbook.bin sharedStrings xl/sharedStrings.bin", &strings),
    ])
}

#[tokio::test]
async fn binary_workbooks_mark_raised_and_lowered_digits() {
    let extractor = extractor(Limits::default());
    for (name, content) in [("a.xls", xls()), ("a.xlsb", xlsb())] {
        check(name, &content, &format!("[S] S {}", CELLS.join(" ")));
        assert_eq!(preview(&extractor, name, &content).await.sheets[0].rows.concat(), CELLS);
    }
}

#[test]
fn an_equation_keeps_its_structure() {
    let tag = |name: &str, content: &str| format!("<m:{name}>{content}</m:{name}>");
    let run = |text: &str| tag("r", &tag("t", text));
    let power =
        |base: &str, exponent: &str| tag("sSup", &(tag("e", base) + &tag("sup", &run(exponent))));
    let fraction = |above| tag("f", &(tag("num", &run(above)) + &tag("den", &run("2"))));
    for (equation, expected) in [
        (run("103"), "103"),
        (power(&run("10"), "3") + &run("5"), "10^3 5"),
        (power(&run("10"), "-3"), "10^-3"),
        (power(&run("2"), "n+1"), "2^(n+1)"),
        (power(&tag("d", &tag("e", &run("1+2"))), "3"), "(1+2)^3"),
        (run("1") + &fraction("1"), "1 1/2"),
        (fraction("a+b"), "(a+b)/2"),
        (run("2") + &tag("rad", &(tag("deg", "") + &tag("e", &run("3")))), "2√3"),
    ] {
        let body = format!(
            "<w:document><w:body><w:p>{}</w:p></w:body></w:document>",
            tag("oMath", &equation)
        );
        check(
            "a.docx",
            package(&[(" officeDocument word/document.xml", body.as_bytes())]),
            expected,
        );
    }
}

#[test]
fn css_raises_and_lowers_digits() {
    let sheet = "<style>p{color:red} .up, span.high {Vertical-Align: super} \
                 .top{vertical-align:top}</style>";
    for (body, expected) in [
        ("10<span style='font-size:8pt;vertical-align:super'>3</span>4", "10^3 4"),
        ("10<span style='vertical-align: sub'>3</span>", "10_3"),
        ("10<span class='a up'><span>1</span>2</span>4", "10^12 4"),
        ("10<span class=high>3</span> 10<b class=high>3</b>", "10^3 103"),
        ("10<span class=top>3</span> 10<span style='vertical-align:0'>3</span>", "103 103"),
        ("<p>1<span class=up>2<p>3<b>4</b>", "1^2 34"),
    ] {
        check("a.html", format!("{sheet}{body}"), expected);
    }
}
