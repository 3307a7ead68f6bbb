//! Notes, form fields, attachments and right-to-left lines of PDFs.

use std::fmt::Write as _;

use api_search_extract::{Document, Format, Scans, extract_unconfined};
use proptest::prelude::{Just, ProptestConfig, Strategy, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;

fn stream(text: &str) -> String {
    format!("<</Length {}>>\nstream\n{text}\nendstream", text.len())
}

/// Reads a PDF of one page. `more` are the objects from number 6. Every glyph of font `/F` is 6
/// points wide at size 10; `A` to `F` are Hebrew letters, and `G` is a vowel sign.
fn read(catalog: &str, annotations: &str, content: &str, more: &[&str]) -> Document {
    let objects = [
        format!("<</Type/Catalog/Pages 2 0 R{catalog}>>"),
        "<</Type/Pages/Count 1/Kids[3 0 R]>>".to_owned(),
        format!(
            "<</Type/Page/Parent 2 0 R/MediaBox[0 0 200 100]/Contents 4 0 R/Annots[{annotations}]\
             /Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Courier\
             /ToUnicode 5 0 R>>>>>>>>"
        ),
        stream(content),
        stream(
            "begincmap 1 begincodespacerange <00> <ff> endcodespacerange 4 beginbfrange \
             <20> <40> <0020> <41> <46> <05d0> <47> <47> <05b8> <61> <7a> <0061> endbfrange \
             endcmap",
        ),
    ];
    let (mut file, mut table) = ("%PDF-1.7\n".to_owned(), "0000000000 65535 f \n".to_owned());
    for (object, number) in objects.iter().map(String::as_str).chain(more.to_vec()).zip(1..) {
        writeln!(table, "{:010} 00000 n ", file.len()).unwrap();
        writeln!(file, "{number} 0 obj\n{object}\nendobj").unwrap();
    }
    let (size, start) = (6 + more.len(), file.len());
    write!(file, "xref\n0 {size}\n{table}trailer\n<</Size {size}/Root 1 0 R>>\n").unwrap();
    extract_unconfined(Format::Pdf, format!("{file}startxref\n{start}\n%%EOF").as_bytes()).unwrap()
}

fn words(document: &Document) -> String {
    document.text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn notes_and_fields_are_read_once() {
    for (annotations, expected) in [
        (r"<</Subtype/Text/Contents(Gr\374\337e \2405)>>", "body Grüße €5"),
        ("99 0 R null<</Subtype/Highlight/Contents<FEFF04140430>>>", "body Да"),
        ("<</Subtype/Text/RC(<p>a<b>b</b></p><p>&amp;</p>)>>", "body ab &"),
        ("<</Subtype/Popup/Contents(alone)>><</Subtype/Link/Contents(x)>>", "body alone"),
        ("<</Subtype/FreeText/Contents(body)>><</Subtype/Widget/V(bod)>>", "body bod"),
        ("<</Subtype/Widget/Parent<</V(inherited)>>>>", "body inherited"),
        ("<</Subtype/Widget/V[(nl)(x)]/Opt[[(de)(German)][(nl)(Dutch)]]>>", "body Dutch x"),
        ("<</Subtype/Widget/Ff 8192/V(password)>><</Subtype/Widget/V/Off>>", "body"),
    ] {
        assert_eq!(words(&read("", annotations, "BT /F 10 Tf (body) Tj ET", &[])), expected);
    }
    let cycle = "<</Subtype/Widget/V(shown)/Parent 6 0 R/Kids[6 0 R<</V(unplaced)>>]>>";
    let xfa = stream("<xfa:datasets><a>shown</a><b>typed</b></xfa:datasets><c>script</c>");
    let form = "/AcroForm<</Fields[6 0 R]/XFA[(datasets)7 0 R]>>";
    assert_eq!(words(&read(form, "6 0 R", "", &[cycle, &xfa])), "shown unplaced typed");
}

#[test]
fn attachments_are_read_once_and_a_broken_one_is_reported() {
    let file = |name: &str, number: u32| format!("<</F({name})/EF<</F {number} 0 R>>>>");
    let (a, b, c) = (file("folder/a.txt", 6), file("b.pdf", 7), file("c.html", 8));
    let names = format!("/Names<</EmbeddedFiles<</Kids[<</Names[(a){a}(b){b}(c){c}]>>]>>>>");
    let streams = ["pinned", "broken", "<p>listed"].map(stream);
    let pinned = format!("<</Subtype/FileAttachment/FS{a}>>");
    let document = read(&names, &pinned, "", &streams.each_ref().map(String::as_str));
    assert_eq!(words(&document), "a.txt pinned b.pdf c.html listed");
    assert!(document.skipped.unwrap().contains("corrupt"));
}

#[test]
fn only_pages_without_text_count_as_scans() {
    let image = |size| format!("q {size} 0 0 cm BI /W 1/H 1/BPC 8/CS/G/F/AHx ID 80> EI Q ");
    let (page, logo) = (image("200 0 0 100"), image("9 0 0 9"));
    for (content, expected) in [
        (String::new(), Scans::None),
        (logo, Scans::None),
        (page.clone(), Scans::Unread),
        (format!("{page} BT /F 9 Tf (stamp) Tj ET"), Scans::Unread),
        (format!("{page} BT /F 9 Tf 3 Tr (recognised) Tj ET"), Scans::None),
        (format!("{page} BT /F 9 Tf ({}) Tj ET", "text ".repeat(30)), Scans::None),
        ("0 0 m 1 2 3 4 5 0 c f ".repeat(200), Scans::Unread),
    ] {
        assert_eq!(read("", "", &content, &[]).scans, expected, "{content}");
    }
}

#[test]
fn a_vowel_sign_follows_its_letter() {
    let content = "BT /F 10 Tf 0 50 Td (C) Tj 6 -6 Td (G) Tj 0 6 Td (BA) Tj ET";
    assert_eq!(read("", "", content, &[]).text, "אב\u{5b8}ג");
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 16, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default()
    })]

    #[test]
    fn a_right_to_left_line_reads_the_same_in_any_drawing_order(
        order in Just(Vec::from_iter(0..20_usize)).prop_shuffle(),
    ) {
        for (shown, expected) in [
            (".FED CBA", "אבג דהו."),
            ("FED 7 1,250.00 CBA", "אבג 1,250.00 7 דהו"),
            ("FED iso 9001 CBA", "אבג iso 9001 דהו"),
            ("see DC 12 BA, too", "see אב 12 גד, too"),
        ] {
            let draw = |at: &usize| {
                Some(format!("BT /F 10 Tf {} 50 Td ({}) Tj ET ", 6 * at, shown.get(*at..=*at)?))
            };
            let content: String = order.iter().filter_map(draw).collect();
            prop_assert_eq!(read("", "", &content, &[]).text, expected);
        }
    }
}
