//! P11: previews omit what an author has hidden or deleted, and content rules still read it.

use api_search_extract::{Format, LibreOffice, Limits, detect_format};
use api_search_types::preview::{Preview, PreviewKind};

use crate::conversions::converted_text;
use crate::documents::{extractor, open_document, pdf};
use crate::packages::{compound, package, record, wide};
use crate::previews::{cells, preview};

const NAMESPACES: &str = "\
    xmlns:r='http://schemas.openxmlformats.org/officeDocument/2006/relationships' \
    xmlns:w='http://schemas.openxmlformats.org/wordprocessingml/2006/main' \
    xmlns:p='http://schemas.openxmlformats.org/presentationml/2006/main' \
    xmlns:a='http://schemas.openxmlformats.org/drawingml/2006/main'";
/// The middle row and the middle column are hidden.
const TABLE: [[&str; 3]; 3] = [["a", "secret", "b"], ["secret"; 3], ["c", "secret", "d"]];
const RTF: &str =
    r"{\rtf1{\*\revtbl{Unknown;}{Ann;}}shown {\deleted\revauthdel1 secret1 }{\v secret2 }end\par}";

/// Returns [`TABLE`] as markup, in which `hiding` is the attribute of the hidden row.
fn rows(row: &str, hiding: &str, cell: &str) -> String {
    let each = TABLE.iter().zip(["", hiding, ""]).map(|(texts, attribute)| {
        format!("<{row} {attribute}>{}</{row}>", texts.map(|it| cell.replace('$', it)).concat())
    });
    each.collect()
}

fn xlsx(state: &str, column: &str, row: &str) -> Vec<u8> {
    let book = format!(
        "<workbook {NAMESPACES}><sheets><sheet name='S' sheetId='1' state='{state}' r:id='r1'/>\
         </sheets></workbook>"
    );
    let rows = rows("row", row, "<c t='inlineStr'><is><t>$</t></is></c>");
    let sheet = format!(
        "<worksheet><cols><col min='2' max='2' {column}/></cols><sheetData>{rows}</sheetData>\
         </worksheet>"
    );
    package(&[
        (" officeDocument xl/workbook.xml", book.as_bytes()),
        ("xl/workbook.xml worksheet xl/worksheets/sheet1.xml", sheet.as_bytes()),
    ])
}

/// The middle column and row have a size of zero if so requested, and are hidden otherwise.
fn xlsb(state: u8, is_narrow: bool, is_flat: bool) -> Vec<u8> {
    let string = |text: &str| [vec![text.len() as u8, 0, 0, 0], wide(text)].concat();
    let book =
        record(&[0x9c, 1], 1, &[vec![state], vec![0; 7], string("r1"), string("S")].concat());
    let (width, flags) = if is_narrow { (0, 2) } else { (9, 1) };
    let mut sheet =
        record(&[60], 1, &[1, 0, 0, 0, 1, 0, 0, 0, 0, width, 0, 0, 0, 0, 0, 0, flags, 0]);
    for (texts, row) in TABLE.iter().zip(0_u8..) {
        let (height, flags) = match row {
            1 if is_flat => (0, 0x20),
            1 => (1, 0x10),
            _ => (1, 0),
        };
        sheet.extend(record(
            &[0],
            1,
            &[row, 0, 0, 0, 0, 0, 0, 0, 0, height, 0, flags, 0, 0, 0, 0, 0],
        ));
        for (text, column) in texts.iter().zip(0_u8..) {
            sheet.extend(record(&[6], 1, &[vec![column], vec![0; 7], string(text)].concat()));
        }
    }
    package(&[
        (" officeDocument xl/workbook.bin", &book),
        ("xl/workbook.bin worksheet xl/worksheets/sheet1.bin", &sheet),
    ])
}

fn xls(state: u8, is_flat: bool) -> Vec<u8> {
    let record = |kind: u16, data: &[&[u8]]| record(&kind.to_le_bytes(), 2, &data.concat());
    let begin = |kind: u8| record(0x809, &[&[0, 6, kind, 0], &[0; 12]]);
    let entry = record(0x85, &[&[37, 0, 0, 0, state, 0, 1, 0, b'S']]);
    let mut stream = [begin(5), entry, record(0x0a, &[]), begin(0x10)].concat();
    stream.extend(record(0x7d, &[&[1, 0, 1, 0, 0, 9, 0, 0, 1, 0, 0, 0]]));
    let (height, flags) = if is_flat { (0, 0x40) } else { (255, 0x20) };
    stream.extend(record(0x208, &[&[1, 0, 0, 0, 3, 0, height, 0, 0, 0, 0, 0, flags, 1, 0, 0]]));
    for (texts, row) in TABLE.iter().zip(0_u8..) {
        for (text, column) in texts.iter().zip(0_u8..) {
            let header = [row, 0, column, 0, 0, 0, text.len() as u8, 0, 0];
            stream.extend(record(0x204, &[&header, text.as_bytes()]));
        }
    }
    stream.extend(record(0x0a, &[]));
    compound(&[("Workbook", &stream)])
}

#[tokio::test]
async fn hidden_rows_and_columns_are_omitted() {
    let ods = format!(
        "<spreadsheet><table><table-column/><table-column visibility='collapse'/>{}</table>\
         </spreadsheet>",
        rows("table-row", "visibility='filter'", "<table-cell><p>$</p></table-cell>")
    );
    let table = rows("Row", "Hidden='1'", "<Cell><Data>$</Data></Cell>");
    let xml = format!(
        "<Workbook xmlns='urn:schemas-microsoft-com:office:spreadsheet'>\
         <Worksheet><Table><Column Index='2' Hidden='1'/>{table}</Table></Worksheet>\
         <Worksheet><Table>{table}</Table><Visible>SheetHidden</Visible></Worksheet></Workbook>"
    );
    let extractor = extractor(Limits::default());
    for (name, content) in [
        ("a.xlsx", xlsx("visible", "hidden='1'", "hidden='true'")),
        ("zero.xlsx", xlsx("visible", "width='0'", "ht='0'")),
        ("renamed.docx", xlsx("visible", "hidden='1'", "hidden='1'")),
        ("a.xlsb", xlsb(0, false, false)),
        ("zero.xlsb", xlsb(0, true, true)),
        ("zero.xls", xls(0, true)),
        ("a.xls", xls(0, false)),
        ("a.ods", open_document(&ods)),
        ("a.fods", ods.into_bytes()),
        ("xml.xls", xml.into_bytes()),
    ] {
        assert_eq!(cells(&preview(&extractor, name, &content).await), "a|b/c|d", "{name}");
        let all = extractor.extract_all(detect_format(&content), content).await.unwrap();
        assert!(all.text.contains("secret"), "{name}");
    }
    // The text of a workbook must not stand in for sheets that are all hidden.
    assert_eq!(preview(&extractor, "a.xlsx", &xlsx("hidden", "", "")).await, Preview::default());
}

fn docx() -> Vec<u8> {
    let body = format!(
        "<w:document {NAMESPACES}><w:body><w:p><w:r><w:t>shown</w:t></w:r>\
         <w:del w:id='1' w:author='Ann'><w:r><w:delText>secret1</w:delText></w:r></w:del>\
         <w:r><w:rPr><w:rStyle w:val='h'/></w:rPr><w:t>secret2</w:t></w:r>\
         <w:r><w:t>end</w:t></w:r></w:p></w:body></w:document>"
    );
    let styles = format!(
        "<w:styles {NAMESPACES}><w:style w:type='character' w:styleId='h'><w:name w:val='h'/>\
         <w:rPr><w:vanish/></w:rPr></w:style></w:styles>"
    );
    package(&[
        (" officeDocument word/document.xml", body.as_bytes()),
        ("word/document.xml styles word/styles.xml", styles.as_bytes()),
    ])
}

fn pptx() -> Vec<u8> {
    let shape = |(hidden, text): &(u8, &str)| {
        format!(
            "<p:sp><p:nvSpPr><p:cNvPr id='2' name='n' hidden='{hidden}'/></p:nvSpPr>\
             <p:txBody><a:p><a:r><a:t>{text}</a:t></a:r></a:p></p:txBody></p:sp>"
        )
    };
    let slide = |show: u8, shapes: &[(u8, &str)]| {
        let shapes: String = shapes.iter().map(shape).collect();
        let tree = format!("<p:cSld><p:spTree>{shapes}</p:spTree></p:cSld>");
        format!("<p:sld {NAMESPACES} show='{show}'>{tree}</p:sld>").into_bytes()
    };
    let list = format!(
        "<p:presentation {NAMESPACES}><p:sldIdLst><p:sldId id='256' r:id='r1'/>\
         <p:sldId id='257' r:id='r2'/></p:sldIdLst></p:presentation>"
    );
    let second = slide(1, &[(0, "shown"), (1, "secret2"), (0, "end")]);
    package(&[
        (" officeDocument ppt/presentation.xml", list.as_bytes()),
        ("ppt/presentation.xml slide ppt/slides/slide1.xml", &slide(0, &[(0, "secret1")])),
        ("ppt/presentation.xml slide ppt/slides/slide2.xml", &second),
    ])
}

/// Returns a slide whose hidden shape has a record with this header.
fn ppt(header: &[u8]) -> Vec<u8> {
    let hidden = record(b"\x13\0\x0b\xf0", 4, &[0xbf, 3, 2, 0, 2, 0]);
    let shape = record(b"\x0f\0\x04\xf0", 4, &[hidden, record(header, 4, &[])].concat());
    compound(&[("PowerPoint Document", &record(b"\x0f\0\xee\x03", 4, &shape))])
}

#[tokio::test]
async fn a_ppt_with_a_hidden_text_box_is_not_shown_as_text() {
    let (extractor, content) = (extractor(Limits::default()), ppt(b"\x0f\0\x0d\xf0"));
    let shown = extractor.preview(Format::Office, PreviewKind::Document, content).await;
    assert!(shown.unwrap_err().to_string().contains("hidden text"));
}

fn assert_only_shown(name: &str, text: &str) {
    let is_right = text.contains("shown") && text.contains("end") && !text.contains("secret");
    assert!(is_right, "{name}: {text}");
}

#[tokio::test]
async fn hidden_text_and_deletions_reach_rules_but_no_preview() {
    let odt = "<style name='h'><text-properties display='none'/></style>\
        <style name='i' parent-style-name='h'/><tracked-changes><changed-region id='1'>\
        <deletion><p>secret1</p></deletion></changed-region></tracked-changes>\
        <section display='none'><p>secret</p></section><p>secret<hidden-paragraph/></p>\
        <p>shown<span style-name='i'>secret2</span><annotation><p>secret</p></annotation>\
        <change-start change-id='1'/>secret<change-end change-id='1'/>end</p>";
    let odp = "<style name='h'><drawing-page-properties visibility='hidden'/></style>\
        <page style-name='h'><p>secret1</p></page>\
        <page><p>shown end</p><notes><p>secret2</p></notes></page>";
    let html = "<style>.h { DISPLAY: none }</style><table><col><col style='display:none'>\
        <tr><td rowspan=2>shown<td>secret1<tr><td>secret<tr class=h><td>secret2<tr><td>end</table>";
    let extractor = extractor(Limits::default());
    for (name, content) in [
        ("a.docx", docx()),
        ("a.pptx", pptx()),
        ("a.rtf", RTF.into()),
        ("a.odt", open_document(odt)),
        ("a.odp", open_document(odp)),
        ("html.xls", html.into()),
    ] {
        assert_only_shown(name, &format!("{:?}", preview(&extractor, name, &content).await.blocks));
        let all = extractor.extract_all(Format::Office, content).await.unwrap().text;
        assert!(all.contains("secret1") && all.contains("secret2"), "{name}: {all}");
    }
}

#[tokio::test]
async fn pages_have_no_hidden_text_and_no_deletions() {
    assert_only_shown("rtf", &converted_text("rtf", RTF.into()).await);
    let (office, extractor) = (LibreOffice::find().unwrap(), extractor(Limits::default()));
    let ods = "<style name='h'><table-properties display='false'/></style>";
    for (extension, content) in [
        ("doc", b"<html><p hidden>secret".to_vec()),
        ("xlsx", xlsx("hidden", "", "")),
        ("docx", xlsx("veryHidden", "", "")),
        ("xlsx", xlsx("visible", "width='0'", "")),
        ("xlsx", xlsx("visible", "", "ht='0'")),
        ("xlsb", xlsb(1, false, false)),
        ("xlsb", xlsb(0, true, false)),
        ("xlsb", xlsb(0, false, true)),
        ("xls", xls(2, false)),
        ("xls", xls(0, true)),
        ("ppt", ppt(b"\x01\0\x09\xf0")),
        ("ods", open_document(ods)),
        ("fods", ods.into()),
    ] {
        let error = office.convert(&extractor, extension, content).await.unwrap_err();
        assert!(error.to_string().contains("hidden text"), "{extension}: {error}");
    }
}

#[test]
fn the_first_bytes_give_the_format() {
    for (content, expected) in [
        (docx(), Format::Archive),
        (xls(0, false), Format::Office),
        (format!("\u{feff}\n{RTF}").into(), Format::Office),
        ([b"junk\n".to_vec(), pdf(&[""], "")].concat(), Format::Pdf),
        ("Subject: a\r\n b\r\nFrom: c\r\n\r\nText".into(), Format::Email),
        (wide("\u{feff}<p>Text"), Format::Html),
        ("BMW writes %PDF-1.4\n\nFrom: Ann".into(), Format::Text),
    ] {
        assert_eq!(detect_format(&content), expected);
    }
}
