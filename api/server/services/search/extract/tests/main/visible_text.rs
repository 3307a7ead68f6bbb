//! Text outside the body of a document, files inside files, and the limits on those.

use std::io::Write;

use api_search_extract::ExtractError;
use office_oxide::DocumentFormat;
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, any, prop_assert, proptest};
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;

use crate::documents::{microsoft, open_document, pdf, zip};
use crate::formats::{check, extract};
use crate::packages::{compound, gzip, package, packaged_file, record, tar_entry, wide, zip_of};

/// A file's name, content and text.
type Case = (&'static str, Vec<u8>, &'static str);

const CASES: [fn() -> Case; 17] = [
    docx, xlsx, xlsb, pptx, doc, xls, ppt, vsdx, xps, ods, rtf, html, msg, eml, archive, pages,
    onenote,
];

fn docx() -> Case {
    let body = "<w:document><w:body><w:p><w:r><w:t>to</w:t><w:tab/><w:ruby>\
        <w:rt><w:r><w:t>ひがし</w:t></w:r></w:rt><w:rubyBase><w:r><w:t>東</w:t></w:r></w:rubyBase>\
        </w:ruby><w:t>口</w:t></w:r><w:r><w:rPr><w:vanish/></w:rPr><w:t>hidden</w:t></w:r></w:p>\
        <w:altChunk r:id='r1'/></w:body></w:document>";
    let native = record(b"", 4, &packaged_file("n.txt", b"dragged"));
    let content = package(&[
        (" officeDocument word/document.xml", body.as_bytes()),
        ("word/document.xml aFChunk word/a.mht", b"Content-Type: text/html\n\n<p>imported"),
        ("word/document.xml oleObject word/o.bin", &compound(&[("\x01Ole10Native", &native)])),
        ("word/document.xml package word/e.docx", &microsoft("inner", DocumentFormat::Docx)),
    ]);
    ("a.docx", content, "to 東口 ひがし imported n.txt dragged inner")
}

fn xlsx() -> Case {
    let book = b"<workbook><sheets><sheet name='A' sheetId='1' r:id='r1'/>\
        <sheet name='B' sheetId='2' r:id='r2'/></sheets></workbook>";
    let sheet = b"<worksheet><sheetData/><headerFooter><oddHeader>&amp;C&amp;Bplanning</oddHeader>\
        <oddFooter>&amp;C&amp;P</oddFooter></headerFooter></worksheet>";
    let content = package(&[
        (" officeDocument xl/workbook.xml", book),
        ("xl/workbook.xml worksheet xl/a.xml", sheet),
        ("xl/workbook.xml worksheet xl/b.xml", b"<worksheet><sheetData/></worksheet>"),
        ("xl/a.xml comments xl/c.xml", b"<comments><text><t>pl</t><t>an</t></text></comments>"),
        ("xl/a.xml threadedComment xl/t.xml", b"<c><text>plan</text><text>reply</text></c>"),
        ("xl/a.xml vmlDrawing xl/v.vml", b"<xml><div><font>push<br>me</font></div></xml>"),
        ("xl/b.xml drawing xl/d.xml", b"<wsDr><p><t>box</t></p></wsDr>"),
        ("xl/d.xml chart xl/h.xml", b"<c><p><t>title</t></p><f>A1</f><v>series</v></c>"),
        ("xl/d.xml diagramData xl/s.xml", b"<d><t><p><t>art</t></p></t></d>"),
    ]);
    ("a.xlsx", content, "[A] A planning plan reply push me [B] B box title series art")
}

fn xlsb() -> Case {
    let book = record(b"\x9c\x01", 1, &wide("\0\0\x01\0\x02\0r1\x01\0A"));
    let footer = record(b"\xdf\x03", 1, &wide("\0\u{ffff}\u{ffff}\x06\0&Lfoot"));
    let content = package(&[
        (" officeDocument xl/workbook.bin", &book),
        ("xl/workbook.bin worksheet xl/a.bin", &footer),
        ("xl/a.bin comments xl/c.bin", &record(b"\xfd\x04", 1, b"\0\x02\0\0\0o\0k\0")),
    ]);
    ("a.xlsb", content, "[A] A [] foot ok")
}

fn pptx() -> Case {
    let list = b"<presentation><sldIdLst><sldId id='256' r:id='r1'/></sldIdLst></presentation>";
    let layout = b"<sldLayout><sp><ph/><p><t>Click</t></p></sp><p><t>secret</t></p></sldLayout>";
    let content = package(&[
        (" officeDocument ppt/presentation.xml", list),
        ("ppt/presentation.xml slide ppt/s.xml", b"<sld><cSld><spTree/></cSld></sld>"),
        ("ppt/s.xml slideLayout ppt/l.xml", layout),
        ("ppt/s.xml package ppt/e.pptx", &microsoft("# One\n\n# Two", DocumentFormat::Pptx)),
    ]);
    ("a.pptx", content, "[1] secret One Two")
}

fn doc() -> Case {
    let text = wide("\x13EQ \\* jc2 \\o(\\s\\up 9(ひがし),東)\x15\r");
    let length = u8::try_from(text.len() / 2).unwrap();
    // The header gives the version, the sizes of its arrays, and those of the text and its table.
    let mut header = vec![0; 1024];
    header[..3].copy_from_slice(b"\xec\xa5\xc1");
    (header[0x20], header[0x3e], header[0x98]) = (14, 22, 93);
    (header[0x4c], header[0x1a6]) = (length, 21);
    let pieces = record(b"\x02", 4, &[0, 0, 0, 0, length, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 0]);
    let watermark = record(b"\x13\0\x0b\xf0", 4, &record(b"\xc0\xc0", 4, &wide("draft\0")));
    let content = compound(&[
        ("WordDocument", &[header, text].concat()),
        ("0Table", &[pieces, watermark].concat()),
        ("ObjectPool/_1/Package", &microsoft("inner", DocumentFormat::Docx)),
    ]);
    ("a.doc", content, "[Embedded OLE Package] draft 東 ひがし inner")
}

/// Returns the stream of a workbook with the sheet `S`, which has these records.
fn workbook(records: &[(u16, &[u8])]) -> Vec<u8> {
    let start: [(u16, &[u8]); 4] = [
        (0x809, b"\0\x06\x05\0"),
        (0x85, b"\x19\0\0\0\0\0\x01\0S"),
        (10, b""),
        (0x809, b"\0\x06\x10\0"),
    ];
    let all = start.iter().chain(records).chain(&start[2..3]);
    all.flat_map(|(kind, data)| record(&kind.to_le_bytes(), 2, data)).collect()
}

fn xls() -> Case {
    let smart_art = zip(&[("drs/diagrams/data1.xml", "<p><t>art</t></p>")]);
    let outer = workbook(&[
        (0x14, b"\x06\0\0&Chead"),
        (0x1b6, &wide("\0\0\0\0\0\x03\0\0\0")),
        (0x3c, b"\0bo"),
        (0x3c, b"\x01x\0"),
        (0x3c, b"\0formatting"),
        (0xec, &record(b"\x13\0\x22\xf1", 4, &record(b"\xa9\xc3", 4, &smart_art))),
        (0xec, &record(b"\x13\0\x0b\xf0", 4, &record(b"\xc0\xc0", 4, &wide("draft\0")))),
    ]);
    let inner = workbook(&[(0x204, b"\0\0\0\0\0\0\x04\0\0cell")]);
    let content = compound(&[("Workbook", &outer), ("MBD01/Workbook", &inner)]);
    ("a.xls", content, "[S] S head box [] art draft S cell")
}

fn ppt() -> Case {
    let object = compound(&[("CONTENTS", &pdf(&["BT /F 10 Tf (inner) Tj ET"], ""))]);
    let size = object.len().to_le_bytes()[..4].to_vec();
    let mut encoder = flate2::write::ZlibEncoder::new(size, flate2::Compression::fast());
    encoder.write_all(&object).unwrap();
    let comment = record(b"\x0f\0\xe0\x2e", 4, &record(b"\x10\0\xba\x0f", 4, &wide("remark")));
    let notes = |slide: u8, text: &[u8]| {
        let atoms =
            [record(b"\x01\0\xf1\x03", 4, &[0, slide, 0, 0]), record(b"\0\0\xa8\x0f", 4, text)];
        record(b"\x0f\0\xf0\x03", 4, &atoms.concat())
    };
    let stream = [
        record(b"\x0f\0\xe8\x03", 4, &record(b"\0\0\x8b\x13", 4, &comment)),
        notes(0, b"prompt"),
        notes(1, b"spoken"),
        record(b"\x10\0\x11\x10", 4, &encoder.finish().unwrap()),
    ];
    ("a.ppt", compound(&[("PowerPoint Document", &stream.concat())]), "remark spoken inner")
}

fn vsdx() -> Case {
    let content = package(&[
        (" document visio/d.xml", b"<VisioDocument/>"),
        ("visio/d.xml pages visio/l.xml", b"<Page Name='Flow'><Rel r:id='r2'/></Page>"),
        ("visio/l.xml page visio/p.xml", b"<Shape><Text>sh<cp/>ape</Text></Shape>"),
    ]);
    ("a.vsdx", content, "[1 Flow] Flow shape")
}

fn xps() -> Case {
    let runs =
        [(0, 9, "fo"), (9, 9, "nt"), (60, 9, "{}{cell}"), (62, 30, "line")].map(|(x, y, text)| {
            let origin = format!("OriginX='{x}' OriginY='{y}'");
            format!("<Glyphs FontRenderingEmSize='10' {origin} UnicodeString='{text}'/>")
        });
    let page = wide(&runs.concat());
    let content = package(&[
        (" fixedrepresentation s.fdseq", b"<DocumentReference Source='/D/d.fdoc'/>"),
        (" other d/d.fdoc", b"<PageContent Source='1.fpage'/>"),
        (" other d/1.fpage/[0].piece", &page[..99]),
        (" other d/1.fpage/[1].last.piece", &page[99..]),
    ]);
    ("a.xps", content, "[1] font {cell} line")
}

fn ods() -> Case {
    let body = "<spreadsheet><form:text form:current-value='typed'/><form:hidden form:value='no'/>\
        <p>un<annotation><creator>no</creator><p>note</p></annotation>split</p>\
        <object href='./Object 1'/><footer-decl>declared</footer-decl></spreadsheet>";
    let styles = "<s><footer><p>foot <date>00/00</date></p></footer>\
        <header display='false'><p>off</p></header><frame class='title'><p>Click</p></frame></s>";
    let content = zip(&[
        ("content.xml", body),
        ("styles.xml", styles),
        ("Object 1/content.xml", "<p>chart</p>"),
    ]);
    ("a.ods", content, "typed unsplit note declared foot chart")
}

fn rtf() -> Case {
    let header = b"\x01\x05\0\0\x02\0\0\0\x08\0\0\0Package\0\0\0\0\0\0\0\0\0";
    let object = record(header, 4, &packaged_file("n.txt", b"dragged"));
    let digits: String = object.iter().map(|byte| format!("{byte:02x}\n")).collect();
    let body = r"{\rtf1{\b\*\cs7 un}{\*\annotation a\par note}split\par next{ \*\x no}
        {\field{\*\fldinst {EQ \\o(\\s\\up 9(aid),base)}}}{\field{\*\fldinst PAGE}{\fldrslt 1}}
        {\*\shpinst{\sp{\sn gtextUNICODE}{\sv draft}}{\sp{\sn gtextFont}{\sv Arial}}}{\*\objdata ";
    (
        "a.rtf",
        [body, &digits, "}}"].concat().into(),
        "unsplit a note next base1 aid draft n.txt dragged",
    )
}

fn html() -> Case {
    let page = "<ruby>東<rt>ひがし</ruby>口<input value=typed><input type=HIDDEN value=no>";
    ("a.html", page.into(), "東口 typed ひがし")
}

fn msg() -> Case {
    // Six bytes from the dictionary, " ha", four bytes that overlap their source, and the end.
    let body = b"\0\0\0\0\0\0\0\0LZFu\0\0\0\0\x51\0\x04 ha\x0d\x62}\x0d\xd0";
    let content = compound(&[
        ("__substg1.0_10090102", body),
        ("__recip_version1.0_#0/__substg1.0_39FE001E", b"to@example.com"),
        ("__attach_version1.0_#0/__substg1.0_3707001F", &wide("a.txt")),
        ("__attach_version1.0_#0/__substg1.0_37010102", b"file"),
        ("__attach_version1.0_#1/__substg1.0_3001001F", &wide("Fwd")),
        ("__attach_version1.0_#1/__substg1.0_3701000D/__substg1.0_10130102", b"<p>inner"),
    ]);
    ("a.msg", content, "hahaha to@example.com [a.txt] a.txt file [Fwd] Fwd inner")
}

fn eml() -> Case {
    let message = b"Content-Type: multipart/mixed; boundary=m\n\n--m\n\
        Content-Type: multipart/alternative; boundary=a\n\n--a\n\nboth\n--a\n\
        Content-Type: text/html\n\n<p>both<p>rich\n--a--\n--m\n\
        Content-Type: image/gif\nContent-ID: <logo>\n\nGIF89a\0\n--m\n\
        Content-Type: text/rtf; name=a.rtf\n\n{\\rtf1 caf\\'e9}\n--m--\n";
    ("a.eml", message.into(), "both rich [a.rtf] a.rtf café")
}

fn archive() -> Case {
    let tar = [
        tar_entry("d/", b'5', b""),
        tar_entry("", b'L', b"gnu\0"),
        tar_entry("g", b'0', b"one"),
        tar_entry("", b'x', b"12 path=pax\n"),
        tar_entry("p", b'0', &gzip("i.html", b"<h1>two</h1>")),
    ];
    let content = zip_of(&[
        ("d/", b""),
        ("t.tgz", &gzip("", &tar.concat())),
        (".DS_Store", b"\0\0\0\x01Bud1\0\0"),
        ("w.bak", &microsoft("three", DocumentFormat::Docx)),
    ]);
    let text = "[t.tgz] t.tgz [gnu] gnu one [pax] pax [i.html] i.html two [.DS_Store] .DS_Store \
        [w.bak] w.bak three";
    ("a.zip", content, text)
}

fn pages() -> Case {
    // A literal of twelve bytes, then a copy of each of the two short kinds.
    let block = b"\x12\x2c\x07\x12\x05\x08\xd1\x0f\x18\x0a\x1a\x08la\x01\x02\x06\x02\0";
    ("a.pages", zip_of(&[("Index/Document.iwa", &record(b"\0", 3, block))]), "lalalala")
}

fn onenote() -> Case {
    let object = record(b"\0\0\0\x80\x02\0\xfe\x1c\0\x10\x22\x1c\0\x1c\x09\x04", 4, &wide("note"));
    let node = 0xa4_u32 | 12 << 10 | 1 << 23 | 1 << 27;
    let mut file = vec![0; 200];
    file[..8].copy_from_slice(b"\xe4\x52\x5c\x7b\x8c\xd8\xa7\x4d");
    file[48..52].copy_from_slice(b"\x3f\xdd\x9a\x10");
    // The root list has 48 bytes at offset 184, and its only node refers to the object.
    (file[172], file[180]) = (184, 48);
    file.extend([node, 232, 28, 0, 0, 0, 0, 0].into_iter().flat_map(u32::to_le_bytes));
    ("a.one", [file, object].concat(), "note")
}

#[test]
fn all_text_that_a_person_sees_is_read_once() {
    for (name, content, text) in CASES.map(|case| case()) {
        check(name, &content, text);
        assert_eq!(extract(name, content).unwrap().skipped, None, "{name}");
    }
}

/// Overwrites a field of the first entry in the central directory of a ZIP archive.
fn patched(mut archive: Vec<u8>, offset: usize, value: &[u8]) -> Vec<u8> {
    let directory = archive.windows(4).position(|bytes| bytes == b"PK\x01\x02").unwrap();
    archive[directory + offset..][..value.len()].copy_from_slice(value);
    archive
}

#[test]
fn an_unreadable_part_is_reported_and_hides_no_other() {
    let lost = || zip_of(&[("a.txt", b"lost")]);
    let locked = compound(&[("EncryptedPackage", b"lost")]);
    let attached = compound(&[
        ("__substg1.0_1000001E", b"hi"),
        ("__attach_version1.0_#0/__substg1.0_37010102", &locked),
    ]);
    for (name, content, reason) in [
        ("a.zip", patched(lost(), 8, &[1]), "encrypted"),
        ("a.zip", patched(lost(), 10, &[98]), "not supported"),
        ("a.zip", patched(lost(), 16, &[0; 4]), "corrupt"),
        ("a.zip", patched(lost(), 24, &[2]), "corrupt"),
        ("a.zip", patched(lost(), 27, &[2]), "decompresses"),
        ("a.zip", (0..3).fold(lost(), |inner, _| zip_of(&[("z", &inner)])), "4 levels"),
        ("a.tar", tar_entry("a", b'0', b"lost")[..514].to_vec(), "corrupt"),
        ("a.xls", compound(&[("Workbook", &workbook(&[])), ("Ctls", b"lost")]), "not supported"),
        ("a.msg", attached, "encrypted"),
        ("a.eml", b"Content-Type: application/pkcs7-mime\n\nlost".into(), "encrypted"),
        ("a.txt", b"\x7fELF\x02\x01\x01\0\0\0lost".into(), "not supported"),
        ("a.odt", open_document("<image/>"), "no text"),
    ] {
        let outer = [tar_entry(name, b'0', &content), tar_entry("b.txt", b'0', b"kept")].concat();
        let document = extract("a.tar", outer).unwrap();
        assert!(
            document.skipped.as_ref().is_some_and(|it| it.contains(reason)),
            "{reason}: {document:?}"
        );
        assert!(document.text.ends_with("kept") && !document.text.contains("lost"), "{document:?}");
    }
}

#[test]
fn all_levels_share_the_limits() {
    let deepest = (0..4).fold(b"found".to_vec(), |inner, _| gzip("", &inner));
    check("a.gz", deepest, "found");

    let many = tar_entry("", b'0', &tar_entry("", b'0', b"x").repeat(100)).repeat(100);
    let many = extract("a.tar", many).unwrap();
    assert_eq!(many.skipped.as_deref(), Some("the file contains more than 10000 files"));
    assert_eq!(many.text.matches('x').count(), 9_900);

    // Each document declares a little more than 15 MiB, so that 136 fit into 2 GiB.
    let large = zip_of(&[("a", b""), ("content.xml", b"<p>x</p>"), ("META-INF/manifest.xml", b"")]);
    let large = tar_entry("", b'0', &patched(large, 26, &[0xf0])).repeat(140);
    let large = extract("a.tar", large).unwrap();
    assert_eq!(large.skipped, Some(ExtractError::Bomb.to_string()));
    assert_eq!(large.text.matches('x').count(), 136);

    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    encoder.write_all(&vec![b' '; 1 << 20]).unwrap();
    assert_eq!(extract("a.gz", encoder.finish().unwrap().repeat(17)), Err(ExtractError::Bomb));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn damage_causes_no_panic(case in select(&CASES), changes in vec(any::<(Index, u8)>(), 1..4)) {
        let (name, mut content, _) = case();
        let is_padding = |at: &usize| matches!(content[*at], 0 | 0xff);
        let offsets: Vec<usize> = (0..content.len()).filter(|at| !is_padding(at)).collect();
        for (index, byte) in changes {
            content[*index.get(&offsets)] = byte;
        }
        let document = extract(name, content).unwrap_or_default();
        prop_assert!(document.is_valid());
        prop_assert!(document.skipped != Some(ExtractError::Crashed.to_string()));
    }
}
