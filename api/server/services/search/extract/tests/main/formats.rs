//! The text, pages and sections of each format, and the errors for unreadable files.

use api_search_extract::{
    Document, ExtractError, Format, TEXT_BYTES_MAX, extract_inline, extract_unconfined,
};
use office_oxide::DocumentFormat;
use proptest::prelude::{ProptestConfig, any, prop_assert, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;

use crate::documents::{compound_file, epub, microsoft, open_document, pdf, zip};
use crate::packages::package;

pub(crate) fn extract(name: &str, content: impl AsRef<[u8]>) -> Result<Document, ExtractError> {
    extract_unconfined(Format::of(name, None).unwrap(), content.as_ref())
}

/// Compares the words, with each segment written as `[page section]`.
#[track_caller]
pub(crate) fn check(name: &str, content: impl AsRef<[u8]>, expected: &str) {
    let Document { mut text, segments, .. } = extract(name, content).unwrap();
    for segment in segments.into_iter().rev() {
        let page = segment.page.map(|page| page.to_string());
        let label = page.into_iter().chain(segment.section).collect::<Vec<_>>().join(" ");
        text.insert_str(segment.start, &format!(" [{label}] "));
    }
    assert_eq!(text.split_whitespace().collect::<Vec<_>>().join(" "), expected, "{name}");
}

#[test]
fn the_extension_and_then_the_media_type_select_the_format() {
    for (name, mime, expected) in [
        ("A.PDF", Some("text/plain"), Some(Format::Pdf)),
        ("main.ts", Some("video/mp2t"), Some(Format::Text)),
        ("page.bak", Some("Text/HTML; charset=utf-8"), Some(Format::Html)),
        ("README", Some("application/octet-stream"), Some(Format::Text)),
        (".gitignore", None, Some(Format::Text)),
        ("Apache-2.0", Some("application/octet-stream"), Some(Format::Text)),
        ("Call with Dr. Lee", None, Some(Format::Text)),
        ("a.7z", None, None),
        ("a.tar.gz", None, Some(Format::Archive)),
        ("film.mp4", Some("video/mp4"), None),
    ] {
        assert_eq!(Format::of(name, mime), expected, "{name}");
    }
}

#[test]
fn text_is_decoded_from_common_encodings() {
    let russian = "Однажды, в студёную зимнюю пору, я из лесу вышел; был сильный мороз.";
    for (label, text) in [
        ("windows-1252", "Größe;Preis Übergrößen für “Café” kosten 5 €"),
        ("windows-1252", "un café"),
        ("windows-1250", "Příliš žluťoučký kůň úpěl ďábelské ódy."),
        ("windows-1251", russian),
        ("koi8-r", russian),
        ("ibm866", russian),
        ("shift_jis", "これは日本語の文書です。"),
        ("iso-2022-jp", "これは日本語の文書です。"),
        ("gbk", "这是一个用于测试的中文文件。"),
        ("euc-kr", "이것은 한국어 문서입니다."),
    ] {
        let encoding = encoding_rs::Encoding::for_label(label.as_bytes()).unwrap();
        check("a.csv", encoding.encode(text).0, text);
        let marked = format!("\u{feff}{text}");
        check("a.txt", text, text);
        check("a.txt", &marked, text);
        for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
            let utf16: Vec<u8> = format!("{marked}\r\n").encode_utf16().flat_map(bytes).collect();
            check("a.txt", utf16, text);
        }
    }
    check("a.txt", "o\u{fb03}ce cafe\u{301} co\u{ad}op\u{a0}x", "office café coop x");
    check("a.csv", "one\0two", "one two");
    check("a.csv", "four\0five", "four five");
    check("a.out.txt", b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0\x03\0>", "");
}

#[test]
fn markup_has_sections() {
    let markdown = "intro\r\n# C# #\r\n```\r\n# code\r\n```\r\nNext\r\n====\r\n#tag";
    check("a.md", markdown, "intro [C#] # C# # ``` # code ``` [Next] Next ==== #tag");
    let html = b"<meta charset=koi8-r><title>T</title><style>p{}</style><script>a<b</script>\
        <h1>A <i>&amp;</i> B</h1>un<b>break</b>able<td>x<td>\xcd\xc9\xd2<img alt=logo><!-- no -->";
    check("a.html", html, "T [A & B] A & B unbreakable x мир logo");
    check("a.epub", epub(""), "[One] One first [Two] Two second");
    check("export.xls", "<table><tr><td>a<td>b", "a b");
}

#[test]
fn mail_includes_headers_and_attachments() {
    let message = b"From: Ann <ann@example.com>\r\nSubject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=\r\n\
        Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\n\
        sch\xf6ne Gr\xfc\xdfe\r\n--b\r\n\
        Content-Type: application/rtf; name=a.rtf\r\n\r\n{\\rtf1 attached}\r\n--b--\r\n";
    let expected = "[Grüße] Grüße From: Ann ann@example.com schöne Grüße [a.rtf] a.rtf attached";
    check("a.eml", message, expected);
    let mailbox = "From a\nSubject: One\n\nfirst\n\nFrom b\nSubject: Two\n\nsecond\n";
    check("a.mbox", mailbox, "[One] One first [Two] Two second");
    check("a.eml", "Subject: One\r\rfirst\r", "[One] One first");
    check("a.msg", compound_file("__substg1.0_1000001F", b"h\0i\0"), "hi");
}

#[test]
fn office_documents_have_headings_sheets_and_slides() {
    let markdown = "# One\n\nfirst\n\n# Two\n\nsecond";
    check("a.docx", microsoft(markdown, DocumentFormat::Docx), "[One] One first [Two] Two second");
    let slides = microsoft(markdown, DocumentFormat::Pptx);
    check("a.pptx", slides, "[1 One] One first [2 Two] Two second");
    let sheet = microsoft("# Costs\n\n| a | b |\n|---|---|\n| tea | 12 |", DocumentFormat::Xlsx);
    let sheet = extract("a.xlsx", sheet).unwrap();
    let section = &sheet.locate(sheet.text.find("tea\t12").unwrap()).unwrap().section;
    assert_eq!(section.as_deref(), Some("Costs"));

    let text = "<text:tracked-changes><text:p>deleted</text:p></text:tracked-changes>\
        <text:h>R&amp;D</text:h><text:p>a<text:s/>b<text:span>c</text:span></text:p>";
    check("a.odt", open_document(text), "[R&D] R&D a bc");
    let cell = "<table:table-cell table:number-columns-repeated='999999'><text:p>x</text:p>\
        </table:table-cell>";
    let sheet = format!("<spreadsheet><table table:name='S'>{cell}{cell}</table></spreadsheet>");
    check("a.ods", open_document(&sheet), "[S] S x x");
    let slides = "<page/><page><frame class='title'><p>T</p></frame><frame><p>x</p></frame></page>";
    check("a.odp", open_document(slides), "[2 T] T x");

    let rtf = r"{\rtf1\ansi{\fonttbl{\f1\fcharset204 Arial;}{\f2\fcharset128 M;}}{\*\x no}caf\'e9
        {\f1\'ec\'e8\'f0}\par{\f2\'93\'fa}\tab\u-10179?\u-8704?{\pict\bin2 }}}\{x\}}";
    check("a.doc", rtf, "café мир 日 😀{x}");
}

fn word_document(body: &str) -> Vec<u8> {
    let body = format!("<w:document><w:body>{body}</w:body></w:document>");
    package(&[(" officeDocument word/document.xml", body.as_bytes())])
}

#[test]
fn formatting_changes_no_quantity() {
    let symbol = "<w:p><w:r><w:t>5</w:t><w:sym w:font='Symbol' w:char='F06D'/><w:t>g</w:t>\
        </w:r></w:p>";
    check("a.docx", word_document(symbol), "5\u{3bc}g");
    let raised = "<w:p><w:r><w:t>10</w:t></w:r><w:r><w:rPr><w:vertAlign w:val='superscript'/>\
        </w:rPr><w:t>6</w:t></w:r></w:p>";
    check("a.docx", word_document(raised), "10^6");
    let raised = "<style name='r'><text-properties text-position='super 58%'/></style>\
        <p>10<span style-name='r'>1</span><span style-name='r'>2</span></p>";
    check("a.odt", open_document(raised), "10^12");
    check("a.rtf", r"{\rtf1 10{\super -6} 11{\sub 2} H{\sub 2}O}", "10^-6 11_2 H2O");
    check("a.html", "10<sup>6</sup> 1<sup>st</sup> <del>100</del>200", "10^6 1st 100 200");
}

#[test]
fn a_value_stays_in_its_column() {
    let cell = |run: &str| format!("<w:tc><w:p><w:r>{run}</w:r></w:p></w:tc>");
    let first = ["", "", "<w:t>c</w:t>"].map(cell).concat();
    let second = ["<w:t>a</w:t><w:br/><w:t>b</w:t>", "<w:t>7</w:t>", "<w:t>7</w:t>"];
    let second = second.map(cell).concat();
    let docx = format!("<w:tbl><w:tr>{first}</w:tr><w:tr>{second}</w:tr></w:tbl>");
    let odt = "<table-row><table-cell/><covered-table-cell/><table-cell><p>c</p></table-cell>\
        </table-row><table-row><table-cell><p>a</p><p>b</p></table-cell>\
        <table-cell number-columns-repeated='2'><p>7</p></table-cell></table-row>";
    let rtf = r"{\rtf1\intbl\cell\cell c\cell\row a\par b\cell 7\cell 7\cell\row}";
    let html = "<table><tr><td colspan=2><td>c<tr><td><p>a<p>b<td>7 <td>7</table>";
    for (name, content) in [
        ("a.docx", word_document(&docx)),
        ("a.odt", open_document(odt)),
        ("a.rtf", rtf.into()),
        ("a.html", html.into()),
        ("heading.html", html.replace("<td>7 ", "<td><h3>7</h3>").into()),
    ] {
        let text = extract(name, content).unwrap().text;
        let rows: Vec<_> = text.lines().map(str::trim_end).collect();
        assert_eq!(rows, ["\t\tc", "a b\t7\t7"], "{name}");
    }
}

#[test]
fn a_long_row_is_one_line_unless_it_lays_out_a_page() {
    let long = "a".repeat(5_000);
    let text = |rest| extract("a.html", format!("<table><tr><td>{long}{rest}")).unwrap().text;
    assert_eq!(text("<td><td>7"), format!("{long}\t\t7"));
    assert_eq!(text("<p>b<td>c"), format!("{long}\n\nb\tc"));
}

#[test]
fn repeated_rows_leave_room_for_later_text() {
    let read = |count: u32| {
        let body = format!(
            "<table-row number-rows-repeated='{count}'>\
             <table-cell number-columns-repeated='{count}'><p>7</p></table-cell></table-row>\
             <p>end</p>"
        );
        extract("a.ods", open_document(&body)).unwrap()
    };
    assert_eq!(read(2).text, "7\t7\n7\t7\nend");
    let large = read(u32::MAX);
    assert!(large.text.ends_with("7\nend") && large.skipped.is_some());
}

#[test]
fn a_pdf_has_words_and_pages() {
    let first = "BT /F 10 Tf 10 80 Td [(ker) -20 (ned) -300 (hy-)] TJ 0 -12 Td (phen) Tj ET";
    let third = "BT /H 10 Tf 10 80 Td (cb) Tj 20 0 Td (ba) Tj ET";
    check("a.pdf", pdf(&[first, "", third], ""), "[1] kerned hyphen [3] אב בג");
}

#[test]
fn unreadable_files_have_typed_errors() {
    let (zeros, id) = ("00".repeat(32), "<00112233>");
    let password =
        format!("/ID[{id}{id}]/Encrypt<</Filter/Standard/V 1/R 2/P -4/O<{zeros}>/U<{zeros}>>>");
    let word = microsoft("text", DocumentFormat::Docx);
    let manifest = ("META-INF/manifest.xml", "<manifest:encryption-data/>");
    // The central directory claims that the entry expands to 1 GiB.
    let mut bomb = open_document("");
    let directory = bomb.windows(4).position(|bytes| bytes == b"PK\x01\x02").unwrap();
    bomb[directory + 24..][..4].copy_from_slice(&(1_u32 << 30).to_le_bytes());
    for (name, content, code) in [
        ("password.pdf", pdf(&[""], &password), "encrypted"),
        ("password.docx", compound_file("EncryptedPackage", b""), "encrypted"),
        ("password.odt", zip(&[("content.xml", "?"), manifest]), "encrypted"),
        ("drm.epub", epub("<CipherReference URI='o/b.html'/>"), "encrypted"),
        ("truncated.docx", word[..word.len() / 2].to_vec(), "corrupt"),
        ("truncated.pdf", pdf(&[""], "")[..30].to_vec(), "corrupt"),
        ("nested.rtf", format!("{{\\rtf1{}", "{".repeat(2_000)).into_bytes(), "corrupt"),
        ("claimed.odt", bomb, "decompression_limit"),
        ("bomb.docx", zip(&[("word/document.xml", &" ".repeat(17 << 20))]), "decompression_limit"),
        ("other.docx", zip(&[("a", "b")]), "unsupported"),
    ] {
        assert_eq!(extract(name, content).map_err(|error| error.code()), Err(code), "{name}");
    }
    assert_eq!(
        Format::Pdf.bytes_to_read(1 << 30),
        Err(ExtractError::TooLarge { limit: 256 << 20 })
    );
    let long = extract("a.txt", "x".repeat(TEXT_BYTES_MAX + 1)).unwrap();
    assert_eq!((long.text.len(), long.is_truncated), (TEXT_BYTES_MAX, true));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn markup_of_any_shape_gives_a_valid_document(
        text in r"(<h1>|</h1>|<p>|</p>|<page>|\\u-?[0-9]|\\'|\\bin9|[{}#\r\n é\x00a]|---|&#){0,40}",
    ) {
        for (format, start) in [
            (Format::Markdown, ""),
            (Format::Html, ""),
            (Format::Email, "Subject: a\n"),
            (Format::Office, "{\\rtf1"),
            (Format::Office, "<office:document>"),
        ] {
            let document = extract_unconfined(format, format!("{start}{text}").as_bytes());
            let document = document.unwrap_or_default();
            prop_assert!(document.is_valid() && !document.text.contains(['\0', '\r']));
        }
    }

    #[test]
    fn the_inline_path_agrees_with_the_worker(text in any::<String>()) {
        for format in [Format::Text, Format::Markdown] {
            let inline = extract_inline(format, text.as_bytes()).ok_or(ExtractError::Unsupported);
            prop_assert_eq!(inline, extract_unconfined(format, text.as_bytes()));
        }
    }
}
