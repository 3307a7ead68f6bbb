//! Word, Excel and PowerPoint, in the XML formats and the older binary ones, and Visio.
//!
//! A library reads the body. The text that it leaves out follows each sheet, slide or document.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Cursor;

use office_oxide::doc::DocError;
use office_oxide::ir::{Element, InlineContent, List, Paragraph, Section, TextSpan};
use office_oxide::options::ParseOptions;
use office_oxide::ppt::PptError;
use office_oxide::xls::{XlsDocument, XlsError};
use office_oxide::xlsx::XlsxDocument;
use office_oxide::{DocumentFormat, DocumentIR, OfficeError};

use super::archive::Archive;
use super::cells::{CELL_BREAKS, CellReader, Spellings};
use super::equation::with_operators;
use super::hidden::elements::shown_slide;
use super::hidden::shapes::may_hide_text;
use super::office_parts::{Part, PartReader, listed, related};
use super::runs::{RunStyle, Runs};
use super::supplement::Supplement;
use super::{office_records, xps};
use crate::document::{Coverage, DocumentBuilder};
use crate::error::ExtractError;

const FOLDERS: [(&str, DocumentFormat); 3] = [
    ("word/", DocumentFormat::Docx),
    ("xl/", DocumentFormat::Xlsx),
    ("ppt/", DocumentFormat::Pptx),
];

pub(super) fn read_package(
    archive: &mut Archive<'_>,
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    let roots = related(archive, "").unwrap_or_default();
    let root = |kind| roots.iter().find(|part| part.kind == kind);
    let Some((_, format)) = FOLDERS.into_iter().find(|(folder, _)| archive.has_folder(folder))
    else {
        return match root("fixedrepresentation") {
            Some(sequence) => xps::read(archive, &sequence.name, out),
            None => read_visio(archive, root("document").ok_or(ExtractError::Unsupported)?, out),
        };
    };
    // An error in the main part is reported when the `PartReader` reaches it.
    let main = root("officeDocument");
    let (mut edits, mut units) = (Vec::new(), Vec::new());
    match main {
        Some(main) if format == DocumentFormat::Docx => {
            edits = word_edits(archive, main).unwrap_or_default()
        }
        Some(main) => units = listed(archive, &main.name).unwrap_or_default(),
        None => out.skip(incomplete()),
    }
    if out.is_preview() && format == DocumentFormat::Pptx {
        for (_, slide) in &units {
            let shown = archive.required_text(&slide.name).and_then(|xml| shown_slide(&xml));
            edits.push((slide.name.clone(), shown.ok()));
        }
    }
    let texts = match (format, main) {
        (DocumentFormat::Docx, Some(main)) => word_texts(archive, main),
        (DocumentFormat::Pptx, _) => units.iter().map(|(_, slide)| slide.name.clone()).collect(),
        _ => Vec::new(),
    };
    // A clone has its own budget, so this extra read cannot make a large document fail.
    edit_equations(&mut archive.clone(), texts, &mut edits);
    let document = open(format, archive.edited(edits)?, out.coverage)?;
    if out.is_preview() {
        read_shown(&document, out);
        return Ok(());
    }
    let mut parts = PartReader::new(archive, out);
    let mut spellings = Spellings::default();
    // The generic representation needs far more memory for a large workbook.
    if let Some(workbook) = document.as_xlsx() {
        read_sheets(workbook, &units, &mut parts, &mut spellings, out);
    } else {
        read_sections(&document, out, |index, out| {
            if let Some((_, slide)) = units.get(index) {
                parts.read(slide, out);
            }
        });
    }
    if let Some(main) = main {
        out.end_segment();
        parts.read(main, out);
    }
    spellings.finish(out);
    Ok(())
}

/// Returns the changes that a Word document needs before the library reads it. Embedded files are
/// removed, because they are read under our limits. Text with a reading aid is moved out of its
/// run, because the library looks for it only in the paragraph.
fn word_edits(
    archive: &mut Archive<'_>,
    main: &Part,
) -> Result<Vec<(String, Option<String>)>, ExtractError> {
    let files = related(archive, &main.name)?.into_iter().filter(Part::is_file);
    let mut edits: Vec<_> = files.map(|part| (part.name, None)).collect();
    let body = archive.required_text(&main.name)?;
    if body.contains("<w:ruby>") {
        let body =
            body.replace("<w:ruby>", "</w:r><w:ruby>").replace("</w:ruby>", "</w:ruby><w:r>");
        if super::xml::walk(&body, |_| {}).is_ok() {
            edits.push((main.name.clone(), Some(body)));
        }
    }
    Ok(edits)
}

/// Returns the names of the parts that hold a Word document's text.
fn word_texts(archive: &mut Archive<'_>, main: &Part) -> Vec<String> {
    let kinds = ["header", "footer", "footnotes", "endnotes", "comments"];
    let parts = related(archive, &main.name).unwrap_or_default().into_iter();
    let names = parts.filter(|part| kinds.contains(&&*part.kind)).map(|part| part.name);
    names.chain([main.name.clone()]).collect()
}

/// Adds the operators of equations to these parts, after any other edit of them.
fn edit_equations(
    archive: &mut Archive<'_>,
    names: Vec<String>,
    edits: &mut Vec<(String, Option<String>)>,
) {
    let mut edited: BTreeMap<_, _> = std::mem::take(edits).into_iter().collect();
    for name in BTreeSet::from_iter(names) {
        let text = match edited.get(&name) {
            Some(text) => text.as_deref().and_then(with_operators),
            None => archive.required_text(&name).ok().and_then(|text| with_operators(&text)),
        };
        edited.extend(text.map(|text| (name, Some(text))));
    }
    edits.extend(edited);
}

fn read_visio(
    archive: &mut Archive<'_>,
    main: &Part,
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    let list = related(archive, &main.name)?.into_iter().find(|part| part.kind == "pages");
    let pages = listed(archive, &list.ok_or(ExtractError::Unsupported)?.name)?;
    let mut parts = PartReader::new(archive, out);
    for (index, (name, page)) in pages.iter().enumerate() {
        out.begin_page(index);
        out.push_heading(name);
        parts.read(page, out);
    }
    Ok(())
}

/// Reads a doc, xls or ppt file. `records` is its stream that holds the drawings.
pub(super) fn read_binary(
    format: DocumentFormat,
    content: Vec<u8>,
    records: &[u8],
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    if out.is_preview() && format == DocumentFormat::Ppt && may_hide_text(records) {
        return Err(ExtractError::Limit("its preview would show hidden text".to_owned()));
    }
    let document = open(format, content, out.coverage)?;
    if out.is_preview() {
        read_shown(&document, out);
        return Ok(());
    }
    let mut supplement = Supplement::new(out);
    let mut spellings = Spellings::default();
    if let Some(workbook) = document.as_xls() {
        read_xls(&document, workbook, records, &mut supplement, &mut spellings, out);
    } else {
        read_sections(&document, out, |_, _| {});
        out.end_segment();
    }
    office_records::read_shapes(records, &mut supplement, out);
    if format == DocumentFormat::Ppt {
        office_records::read_ppt(records, &mut supplement, out);
    }
    spellings.finish(out);
    Ok(())
}

fn read_xls(
    document: &office_oxide::Document,
    workbook: &XlsDocument,
    records: &[u8],
    supplement: &mut Supplement,
    spellings: &mut Spellings,
    out: &mut DocumentBuilder,
) {
    let (reader, mut texts) = (CellReader::of_xls(records), office_records::xls_texts(records));
    let mut sheets: BTreeMap<_, _> = workbook.sheets.iter().map(|it| (&it.name, it)).collect();
    let DocumentIR { metadata, sections } = document.to_ir();
    if metadata.text_truncated {
        out.skip(incomplete());
    }
    for mut section in sections {
        let title = section.title.take().unwrap_or_default();
        if let Some(sheet) = sheets.remove(&title) {
            spellings.read_sheet(&title, reader.xls_cells(sheet), out);
            // What remains are the comments and the text of charts.
            section.elements.retain(|element| !matches!(element, Element::Table(_)));
        } else {
            out.push_heading(&title);
        }
        out.push_paragraph(&plain_text(section));
        supplement.add(&texts.remove(&title).unwrap_or_default(), out);
    }
    out.end_segment();
    for text in texts.into_values() {
        supplement.add(&text, out);
    }
}

fn open(
    format: DocumentFormat,
    content: Vec<u8>,
    coverage: Coverage,
) -> Result<office_oxide::Document, ExtractError> {
    let mut options = ParseOptions::default();
    options.include_hidden_text = coverage == Coverage::All;
    options.include_deleted_text = coverage == Coverage::All;
    let opened = office_oxide::Document::from_reader_with(Cursor::new(content), format, &options);
    opened.map_err(|error| match error {
        OfficeError::Doc(DocError::Encrypted)
        | OfficeError::Xls(XlsError::Encrypted)
        | OfficeError::Ppt(PptError::Encrypted) => ExtractError::Encrypted,
        OfficeError::Panic(_) => ExtractError::Crashed,
        other => ExtractError::corrupt(other),
    })
}

fn incomplete() -> ExtractError {
    ExtractError::corrupt("a part of the document is invalid or too large")
}

fn read_sheets(
    workbook: &XlsxDocument,
    sheets: &[(String, Part)],
    parts: &mut PartReader<'_, '_>,
    spellings: &mut Spellings,
    out: &mut DocumentBuilder,
) {
    if !workbook.unreadable_sheets.is_empty() || !workbook.unreadable_parts.is_empty() {
        out.skip(incomplete());
    }
    let reader = CellReader::of_xlsx(workbook, parts.archive);
    for sheet in &workbook.worksheets {
        if out.is_full() {
            return;
        }
        if sheet.damage.is_some() {
            out.skip(incomplete());
        }
        spellings.read_sheet(&sheet.name, reader.xlsx_cells(workbook, sheet), out);
        for text in sheet.header_footer.active(&sheet.name).into_iter().flatten() {
            parts.supplement.add(&office_records::without_fields(text), out);
        }
        if let Some((_, part)) = sheets.iter().find(|(name, _)| *name == sheet.name) {
            parts.read(part, out);
        }
    }
}

/// Reads only through the library, because the second pass cannot tell what a style hides.
fn read_shown(document: &office_oxide::Document, out: &mut DocumentBuilder) {
    if document.as_xlsx().is_none() && document.as_xls().is_none() {
        read_sections(document, out, |_, _| {});
    }
}

/// The library returns comments as endnotes. Those of Word are labelled.
fn is_comment(element: &Element, is_word: bool) -> bool {
    let Element::Endnote(note) = element else { return false };
    !is_word || note.marker.as_ref().is_some_and(|it| it.to_lowercase().starts_with("comment"))
}

/// Calls `complete` with the number of each slide, after its text.
fn read_sections(
    document: &office_oxide::Document,
    out: &mut DocumentBuilder,
    mut complete: impl FnMut(usize, &mut DocumentBuilder),
) {
    let DocumentIR { metadata, sections } = document.to_ir();
    if metadata.text_truncated {
        out.skip(incomplete());
    }
    let is_word = matches!(document.format(), DocumentFormat::Docx | DocumentFormat::Doc);
    for (index, mut section) in sections.into_iter().enumerate() {
        if out.is_preview() {
            if section.hidden {
                continue;
            }
            section.speaker_notes = None;
            section.elements.retain(|element| !is_comment(element, is_word));
        }
        // A title that repeats a heading would no longer equal it, and would be printed too.
        let title = section.title.clone().unwrap_or_default();
        if !is_word && section.elements.iter().any(|element| is_heading_with(element, &title)) {
            section.title = None;
        }
        let margins = [
            &mut section.header,
            &mut section.footer,
            &mut section.first_page_header,
            &mut section.first_page_footer,
            &mut section.even_page_header,
            &mut section.even_page_footer,
        ];
        let margins = margins.into_iter().flatten().map(|margin| &mut margin.content);
        for elements in margins.chain(&mut section.speaker_notes).chain([&mut section.elements]) {
            prepare(elements, out.coverage);
        }
        if is_word {
            read_chapters(section, out);
            continue;
        }
        out.begin_page(index);
        out.begin_section(&title);
        out.push_paragraph(&plain_text(section));
        complete(index, out);
    }
}

/// Reads a Word section, in which each heading starts a section of ours.
fn read_chapters(mut section: Section, out: &mut DocumentBuilder) {
    for element in std::mem::take(&mut section.elements) {
        let is_heading = matches!(element, Element::Heading(_));
        let text = plain_text(Section { elements: vec![element], ..Section::default() });
        if is_heading { out.push_heading(&text) } else { out.push_paragraph(&text) }
    }
    // What remains are the page headers and footers.
    out.push_paragraph(&plain_text(Section { title: None, ..section }));
}

fn is_heading_with(element: &Element, text: &str) -> bool {
    let section = || Section { elements: vec![element.clone()], ..Section::default() };
    matches!(element, Element::Heading(_)) && plain_text(section()).trim() == text.trim()
}

fn plain_text(section: Section) -> String {
    DocumentIR { sections: vec![section], ..DocumentIR::default() }.plain_text()
}

/// Separates raised and lowered digits, and keeps each row of a table in one line.
fn prepare(elements: &mut [Element], coverage: Coverage) {
    for element in elements {
        match element {
            Element::Heading(heading) => prepare_runs(&mut heading.content),
            Element::Paragraph(paragraph) => prepare_runs(&mut paragraph.content),
            Element::List(list) => prepare_list(list, coverage),
            Element::TextBox(frame) => prepare(&mut frame.content, coverage),
            Element::Footnote(note) | Element::Endnote(note) => {
                prepare(&mut note.content, coverage);
            }
            Element::Table(table) => {
                for cell in table.rows.iter_mut().flat_map(|row| &mut row.cells) {
                    prepare(&mut cell.content, coverage);
                    if coverage.joins_rows() {
                        join_lines(&mut cell.content);
                    }
                }
            }
            _ => {}
        }
    }
}

/// Turns each block of a cell into one line. An inner table keeps its own rows and columns.
fn join_lines(blocks: &mut [Element]) {
    for block in blocks.iter_mut().filter(|block| !matches!(block, Element::Table(_))) {
        let elements = vec![std::mem::replace(block, Element::PageBreak)];
        let text = plain_text(Section { elements, ..Section::default() }).replace(CELL_BREAKS, " ");
        let content = vec![InlineContent::Text(TextSpan { text, ..TextSpan::default() })];
        *block = Element::Paragraph(Paragraph { content, ..Paragraph::default() });
    }
}

fn prepare_list(list: &mut List, coverage: Coverage) {
    for item in &mut list.items {
        prepare(&mut item.content, coverage);
        if let Some(nested) = &mut item.nested {
            prepare_list(nested, coverage);
        }
    }
}

fn prepare_runs(content: &mut [InlineContent]) {
    let mut runs = Runs::default();
    for inline in content {
        if matches!(inline, InlineContent::LineBreak) {
            runs = Runs::default();
        }
        let InlineContent::Text(span) = inline else { continue };
        let style = RunStyle::of(span.vertical_align.as_ref());
        let separator = runs.separator(style, &span.text);
        span.text.insert_str(0, separator);
    }
}
