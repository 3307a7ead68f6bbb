//! Previews that need no LibreOffice.

use api_search_extract::{ExtractError, Extractor, Format, Limits};
use api_search_types::preview::{Block, MessageHeaders, Preview, PreviewKind};
use office_oxide::DocumentFormat;
use proptest::collection::vec;
use proptest::test_runner::{Config, RngSeed, TestRunner};

use crate::documents::{extractor, microsoft, open_document};

pub(crate) async fn preview(extractor: &Extractor, name: &str, content: &[u8]) -> Preview {
    let (format, kind) = (Format::of(name, None).unwrap(), PreviewKind::of(name).unwrap().0);
    extractor.preview(format, kind, content.to_vec()).await.expect(name)
}

pub(crate) fn cells(preview: &Preview) -> String {
    let rows = preview.sheets.iter().flat_map(|sheet| &sheet.rows);
    rows.map(|row| row.join("|")).collect::<Vec<_>>().join("/")
}

#[tokio::test]
async fn tables_keep_their_cells_in_place() {
    let extractor = extractor(Limits::default());
    let ods = open_document(
        r#"<style name="h"><table-properties display="false"/></style><spreadsheet>
        <table name="Hidden" style-name="h"><table-row><table-cell><p>secret</p></table-cell>
        </table-row></table><table name="Shown"><table-row/><table-row number-rows-repeated="2">
        <table-cell number-columns-repeated="2"/><table-cell><annotation><p>note</p></annotation>
        <p>1<s/>€</p></table-cell></table-row><table-row number-rows-repeated="1048000">
        <table-cell number-columns-repeated="16384"/></table-row></table></spreadsheet>"#,
    );
    let xlsx = microsoft("| a | b |\n|---|---|\n| | 2 |", DocumentFormat::Xlsx);
    let cases: [(&str, &[u8], &str); 14] = [
        ("a.csv", b"a,\"b;c\"\r\n\"x\ny\",\"\"\"\"", "a|b;c/x\ny|\""),
        ("a.CSV", b"Title\n1,5;2,5\n3,5;4,5", "Title/1,5|2,5/3,5|4,5"),
        ("a.csv", b"Betrag\n1,50\n\"2,75\"\n-1.000,5 EUR\n", "Betrag/1,50/2,75/-1.000,5 EUR"),
        ("a.csv", b"Sum\n1,000,000\n2,500", "Sum/1,000,000/2,500"),
        ("a.csv", b"Name\nDoe, Ann\nRoe, Bob", "Name/Doe, Ann/Roe, Bob"),
        ("a.csv", b"Note\na;b\nc\nd", "Note/a;b/c/d"),
        ("a.csv", b"Title\nMay\nday,sum\n1,50\nEnd", "Title/May/day|sum/1|50/End"),
        ("a.csv", b"Title\n1,2,3\n4,5,6", "Title/1|2|3/4|5|6"),
        ("a.csv", b"sep=:\r\na:b,c", "a|b,c"),
        ("a.csv", b"\xce\xf2\xf7\xb8\xf2;1", "Отчёт|1"),
        ("a.tsv", b"\xff\xfea\0\t\0b\0", "a|b"),
        ("export.xls", b"a\tb\n1\t2", "a|b/1|2"),
        ("a.xlsx", &xlsx, "a|b/|2"),
        ("a.ods", &ods, "/||1 €/||1 €"),
    ];
    for (name, content, expected) in cases {
        let preview = preview(&extractor, name, content).await;
        assert_eq!((&*cells(&preview), preview.is_truncated), (expected, false), "{name}");
    }
}

#[tokio::test]
async fn large_tables_stop_at_their_limits() {
    let extractor = extractor(Limits::default());
    let repeated = open_document(
        r#"<spreadsheet><table><table-row number-rows-repeated="18446744073709551615">
        <table-cell number-columns-repeated="4000000000"><p>x</p></table-cell>
        </table-row></table></spreadsheet>"#,
    );
    let long = "1\n".repeat(2_001).into_bytes();
    for (name, content, size) in [("a.ods", repeated, (500, 100)), ("a.csv", long, (2_000, 1))] {
        let preview = preview(&extractor, name, &content).await;
        let rows = &preview.sheets[0].rows;
        assert_eq!(((rows.len(), rows[0].len()), preview.is_truncated), (size, true));
    }
}

#[test]
fn a_written_csv_file_is_read_back() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let extractor = extractor(Limits::default());
    let config = Config { rng_seed: RngSeed::Fixed(1), ..Config::with_cases(64) };
    let tables = (vec(vec("[aя][a ,;\"\n]{0,4}[1é]", 3), 1..6), "[,;\t|]");
    let result = TestRunner::new(config).run(&tables, |(mut rows, delimiter)| {
        rows.insert(0, vec!["name".to_owned(); 3]);
        let mut builder = csv::WriterBuilder::new();
        builder.delimiter(delimiter.as_bytes()[0]).quote_style(csv::QuoteStyle::Always);
        let mut writer = builder.from_writer(Vec::new());
        rows.iter().for_each(|row| writer.write_record(row).unwrap());
        let preview = runtime.block_on(preview(&extractor, "a.csv", &writer.into_inner().unwrap()));
        assert_eq!(preview.sheets[0].rows, rows);
        Ok(())
    });
    result.unwrap();
}

#[tokio::test]
async fn a_message_has_headers_and_only_the_text_of_its_body() {
    let message = b"From: Sales <sales@example.org>\nTo: a@example.org, b@example.org\n\
        Subject: \xce\xf2\xf7\xb8\xf2\nDate: Thu, 1 Jan 1970 02:00:00 +0100\n\
        Content-Type: multipart/mixed; boundary=b\n\n--b\nContent-Type: text/html\n\n\
        <p>Hello<script>run()</script><img src=x></p>\n--b\n\
        Content-Disposition: attachment; filename=plan.txt\n\nattached\n--b--\n";
    let preview = preview(&extractor(Limits::default()), "a.eml", message).await;
    let headers = MessageHeaders {
        subject: "Отчёт".into(),
        from: "Sales <sales@example.org>".into(),
        to: "a@example.org, b@example.org".into(),
        cc: String::new(),
        sent_at: Some(3_600),
        attachments: vec!["plan.txt".into()],
    };
    assert_eq!(preview.message, Some(headers));
    assert_eq!(preview.blocks, [Block::Paragraph("Hello".into())]);
}

#[tokio::test]
async fn the_text_of_a_document_keeps_its_headings_and_tables() {
    let file = microsoft("# Plan\n\nText\n\n| a | b |\n|---|---|\n| 1 | 2 |", DocumentFormat::Docx);
    let table = Block::Table(vec![vec!["a".into(), "b".into()], vec!["1".into(), "2".into()]]);
    let expected = [Block::Heading("Plan".into()), Block::Paragraph("Text".into()), table];
    assert_eq!(preview(&extractor(Limits::default()), "a.docx", &file).await.blocks, expected);
}

#[tokio::test]
async fn each_page_of_a_tiff_is_rendered() {
    // Behind the header are the pixels, the fractions 2/1 and 1/1, and the directories.
    let mut file = b"II*\0\x1c\0\0\0abcd\x02\0\0\0\x01\0\0\0\x01\0\0\0\x01\0\0\0".to_vec();
    // A page, its reduced copy, and a fax page that points back to the first.
    for (kind, width, x_resolution, next) in [(0, 3, 20, 142), (1, 1, 20, 256), (2, 4, 12, 28u32)] {
        let tags = [254u16, 256, 257, 258, 262, 273, 279, 282, 283];
        file.extend([9, 0]);
        for (tag, value) in tags.iter().zip([kind, width, 1, 8, 1, 8, width, x_resolution, 20u32]) {
            file.extend(tag.to_le_bytes());
            file.extend([if *tag < 282 { 4 } else { 5 }, 0, 1, 0, 0, 0]);
            file.extend(value.to_le_bytes());
        }
        file.extend(next.to_le_bytes());
    }
    let extractor = extractor(Limits::default());
    let missing = Err(ExtractError::NoSuchPage { pages: 2 });
    for (page, expected) in [(1, Ok((3, 1, 2))), (2, Ok((4, 2, 2))), (3, missing)] {
        let image = extractor.thumbnail(Format::Image, file.clone(), 16, page).await;
        assert_eq!(image.map(|image| (image.width, image.height, image.pages)), expected);
    }
    for end in 0..file.len() {
        let image = extractor.thumbnail(Format::Image, file[..end].to_vec(), 16, 2).await;
        assert_ne!(image, Err(ExtractError::Crashed), "{end}");
    }
}

#[tokio::test]
async fn a_message_may_end_its_lines_with_carriage_returns() {
    let message = b"From: a@example.org\rSubject: Plan\r\rText\r";
    let preview = preview(&extractor(Limits::default()), "a.eml", message).await;
    assert_eq!(preview.message.unwrap().subject, "Plan");
}
