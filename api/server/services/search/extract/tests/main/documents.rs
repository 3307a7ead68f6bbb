//! Writers of small documents.

use std::fmt::Write as _;
use std::io::{Cursor, Write};

use api_search_extract::{Extractor, Limits, WORKER_COMMAND};
use office_oxide::DocumentFormat;
use zip::write::SimpleFileOptions;

pub(crate) fn extractor(limits: Limits) -> Extractor {
    Extractor::new(env!("CARGO_BIN_EXE_extract-text").into(), vec![WORKER_COMMAND.into()], limits)
}

pub(crate) fn zip(entries: &[(&str, &str)]) -> Vec<u8> {
    let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in entries {
        writer.start_file(*name, SimpleFileOptions::default()).unwrap();
        writer.write_all(content.as_bytes()).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

pub(crate) fn microsoft(markdown: &str, format: DocumentFormat) -> Vec<u8> {
    let mut bytes = Cursor::new(Vec::new());
    office_oxide::create::create_from_markdown_to_writer(markdown, format, &mut bytes).unwrap();
    bytes.into_inner()
}

pub(crate) fn open_document(body: &str) -> Vec<u8> {
    zip(&[("content.xml", &format!("<office:document-content>{body}</office:document-content>"))])
}

pub(crate) fn epub(encryption: &str) -> Vec<u8> {
    let package = r#"<package><manifest><item id="a" href="../t/a%20b.html"/>
        <item id="b" href="b.html"/></manifest>
        <spine><itemref idref="b"/><itemref idref="a"/></spine></package>"#;
    zip(&[
        ("META-INF/container.xml", r#"<container><rootfile full-path="o/p.opf"/></container>"#),
        ("META-INF/encryption.xml", encryption),
        ("o/p.opf", package),
        ("t/a b.html", "<h1>Two</h1><p>second</p>"),
        ("o/b.html", "<?xml version='1.0'?><title/><script/><h1>One</h1><p>first</p>"),
    ])
}

/// Returns a PDF whose pages of 200 by 100 points have these content streams. Font `/H` maps the
/// codes `a` to `c` to Hebrew letters.
pub(crate) fn pdf(pages: &[&str], trailer: &str) -> Vec<u8> {
    let kids: String = (0..pages.len()).map(|page| format!("{} 0 R ", 4 + 2 * page)).collect();
    let stream = |text: &str| format!("<</Length {}>>\nstream\n{text}\nendstream", text.len());
    let font = "/Type/Font/Subtype/Type1/BaseFont/Helvetica/Encoding/WinAnsiEncoding";
    let mut objects = vec![
        "<</Type/Catalog/Pages 2 0 R>>".to_owned(),
        format!("<</Type/Pages/Count {}/Kids[{kids}]>>", pages.len()),
        stream(
            "begincmap 1 begincodespacerange <00> <ff> endcodespacerange \
             1 beginbfrange <61> <63> <05d0> endbfrange endcmap",
        ),
    ];
    for content in pages {
        objects.push(format!(
            "<</Type/Page/Parent 2 0 R/MediaBox[0 0 200 100]/Contents {} 0 R\
             /Resources<</Font<</F<<{font}>>/H<<{font}/ToUnicode 3 0 R>>>>>>>>",
            objects.len() + 2,
        ));
        objects.push(stream(content));
    }
    let (mut file, mut table) = ("%PDF-1.4\n".to_owned(), "0000000000 65535 f \n".to_owned());
    for (index, object) in objects.iter().enumerate() {
        writeln!(table, "{:010} 00000 n ", file.len()).unwrap();
        writeln!(file, "{} 0 obj\n{object}\nendobj", index + 1).unwrap();
    }
    let (size, start) = (objects.len() + 1, file.len());
    write!(file, "xref\n0 {size}\n{table}trailer\n<</Size {size}/Root 1 0 R{trailer}>>\n").unwrap();
    format!("{file}startxref\n{start}\n%%EOF\n").into_bytes()
}

/// Returns a compound file with one stream.
pub(crate) fn compound_file(name: &str, content: &[u8]) -> Vec<u8> {
    crate::packages::compound(&[(name, content)])
}
