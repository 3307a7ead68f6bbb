//! OpenDocument text, spreadsheets and presentations.

use std::collections::BTreeMap;

use quick_xml::events::BytesStart;

use super::archive::{Archive, resolve};
use super::cells::{Spellings, stored_value};
use super::compound;
use super::hidden::elements::shown_open_document;
use super::runs::{RunStyle, Runs};
use super::supplement::Supplement;
use super::xml::{self, XmlEvent};
use crate::document::{Coverage, DocumentBuilder, RowCell};
use crate::error::ExtractError;
use crate::number_format::with_minus;

/// Elements whose text is not part of the document: deleted text, images and note numbers.
const SKIPPED: [&str; 5] = ["tracked-changes", "binary-data", "note-citation", "creator", "date"];
/// Elements that can start in the middle of a word. Their text follows the paragraph.
const ASIDES: [&str; 2] = ["annotation", "ruby-text"];
/// The headers and footers of slides.
const DECLARATIONS: [&str; 3] = ["header-decl", "footer-decl", "date-time-decl"];
/// Fields for which the master pages of sheets and slides store only a sample.
const SAMPLE_FIELDS: [&str; 7] =
    ["sheet-name", "page-number", "page-count", "title", "file-name", "date", "time"];

pub(super) fn read(
    archive: &mut Archive<'_>,
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    let manifest = archive.text("META-INF/manifest.xml")?.unwrap_or_default();
    if manifest.contains("encryption-data") {
        return Err(ExtractError::Encrypted);
    }
    read_folder(archive, "", out)
}

/// Reads the document, or a chart or other document that is embedded as a folder.
fn read_folder(
    archive: &mut Archive<'_>,
    folder: &str,
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    let mut supplement = Supplement::new(out);
    let content = archive.required_text(&format!("{folder}content.xml"))?;
    // Page headers and footers are among the styles.
    let styles = archive.text(&format!("{folder}styles.xml"))?.unwrap_or_default();
    let mut objects = read_xml(&content, &styles, out)?;
    if content.contains("<office:text") {
        out.begin_section("");
        objects.extend(read_xml(&styles, "", out)?);
    } else if !out.is_preview() {
        out.end_segment();
        out.attempt(|out| master_text(&styles).map(|text| supplement.add(&text, out)));
    }
    for object in objects {
        let name = resolve(folder, &object);
        out.nest("", |out| {
            if archive.has(&format!("{name}/content.xml")) {
                return read_folder(archive, &format!("{name}/"), out);
            }
            compound::read_object(&archive.bytes(&name)?.unwrap_or_default(), out)
        });
    }
    Ok(())
}

/// Returns the text of the master pages of sheets or slides, without prompts and sample values.
fn master_text(styles: &str) -> Result<String, ExtractError> {
    let (mut text, mut skipped_depth, mut paragraph_depth) = (String::new(), 0, 0);
    let is_skipped = |name: &str, tag: &BytesStart<'_>| {
        SAMPLE_FIELDS.contains(&name)
            || xml::attribute(tag, "display").as_deref() == Some("false")
            || xml::attribute(tag, "class").is_some_and(|it| it != "header" && it != "footer")
    };
    xml::walk(styles, |event| match event {
        XmlEvent::Start(name, tag) if skipped_depth > 0 || is_skipped(name, tag) => {
            skipped_depth += 1
        }
        XmlEvent::End(_) if skipped_depth > 0 => skipped_depth -= 1,
        XmlEvent::Start("p", _) => paragraph_depth += 1,
        XmlEvent::Start("s" | "tab" | "line-break", _) => text.push(' '),
        XmlEvent::End("p") => {
            paragraph_depth -= 1;
            text.push('\n');
        }
        XmlEvent::Text(part) if skipped_depth == 0 && paragraph_depth > 0 => text.push_str(part),
        _ => {}
    })?;
    Ok(text)
}

/// Returns the references to embedded objects. `styles` has the styles of another part.
pub(super) fn read_xml(
    text: &str,
    styles: &str,
    out: &mut DocumentBuilder,
) -> Result<Vec<String>, ExtractError> {
    let shown = out.is_preview().then(|| shown_open_document(text, styles)).transpose()?;
    let text = shown.as_deref().unwrap_or(text);
    let mut reader = OdfReader {
        out,
        is_spreadsheet: false,
        pages: 0,
        skipped_depth: 0,
        paragraph_depth: 0,
        cell_depth: 0,
        is_title_frame: false,
        heading: None,
        aside_depth: 0,
        aside: String::new(),
        objects: Vec::new(),
        value: None,
        depth: 0,
        negative_cell: None,
        negative_text: None,
        spellings: Spellings::default(),
        run_styles: run_styles([styles, text])?,
        spans: Vec::new(),
        runs: Runs::default(),
        row: None,
        row_repeats: 1,
    };
    xml::walk(text, |event| match event {
        XmlEvent::Start(name, tag) => reader.start(name, tag),
        XmlEvent::End(name) => reader.end(name),
        XmlEvent::Text(text) => reader.text(text),
    })?;
    reader.spellings.finish(reader.out);
    Ok(reader.objects)
}

/// Returns the styles that set the vertical position of text, by name.
fn run_styles(parts: [&str; 2]) -> Result<BTreeMap<String, RunStyle>, ExtractError> {
    let (mut styles, mut name) = (BTreeMap::new(), None::<String>);
    for part in parts.into_iter().filter(|part| part.contains("text-position")) {
        xml::walk(part, |event| match event {
            XmlEvent::Start("style", tag) => name = xml::attribute(tag, "name"),
            XmlEvent::End("style") => name = None,
            XmlEvent::Start("text-properties", tag) => {
                let position = xml::attribute(tag, "text-position");
                styles.extend(name.take().zip(position.as_deref().map(RunStyle::parse)));
            }
            _ => {}
        })?;
    }
    Ok(styles)
}

fn repeat_count(tag: &BytesStart<'_>, attribute: &str) -> usize {
    xml::attribute(tag, attribute).and_then(|it| it.parse::<usize>().ok()).unwrap_or(1).max(1)
}

struct OdfReader<'a> {
    out: &'a mut DocumentBuilder,
    is_spreadsheet: bool,
    pages: usize,
    skipped_depth: u32,
    paragraph_depth: u32,
    cell_depth: u32,
    is_title_frame: bool,
    /// The text so far of the open heading or slide title.
    heading: Option<String>,
    aside_depth: u32,
    aside: String,
    objects: Vec<String>,
    /// The value of the open cell of a sheet, and where its text starts.
    value: Option<(String, usize)>,
    /// The number of open elements.
    depth: u32,
    /// The depth of the open cell, if its value is negative.
    negative_cell: Option<u32>,
    /// The text so far of that cell's paragraph, which may lack a sign.
    negative_text: Option<String>,
    spellings: Spellings,
    run_styles: BTreeMap<String, RunStyle>,
    /// The style of each open span.
    spans: Vec<RunStyle>,
    runs: Runs,
    /// The cells of the open row, unless it contains another table.
    row: Option<Vec<RowCell>>,
    row_repeats: usize,
}

impl OdfReader<'_> {
    fn start(&mut self, name: &str, tag: &BytesStart<'_>) {
        self.depth += 1;
        // A date field in a paragraph is content, unlike the date of a comment.
        let is_read = tag.name().0 == "text:date"
            || (name == "tracked-changes" && self.out.coverage == Coverage::All);
        if self.skipped_depth > 0 || (SKIPPED.contains(&name) && !is_read) {
            self.skipped_depth += 1;
            return;
        }
        if self.aside_depth > 0 || (self.paragraph_depth > 0 && ASIDES.contains(&name)) {
            self.aside_depth += 1;
            self.aside.extend((name != "span").then_some(' '));
            return;
        }
        match name {
            _ if tag.name().0.starts_with("form:") => self.form_field(name, tag),
            _ if DECLARATIONS.contains(&name) => self.paragraph_depth += 1,
            "object" | "object-ole" => match xml::attribute(tag, "href") {
                // A flat file holds a foreign object as Base64.
                None if name == "object-ole" => self.out.skip(ExtractError::Unsupported),
                reference => self.objects.extend(reference),
            },
            "spreadsheet" => self.is_spreadsheet = true,
            "table" if self.is_spreadsheet => {
                let name = xml::attribute(tag, "name").unwrap_or_default();
                self.out.push_heading(&name);
                self.spellings.begin_sheet(&name);
            }
            "page" => {
                self.out.begin_page(self.pages);
                self.pages += 1;
            }
            "frame" => {
                self.is_title_frame = xml::attribute(tag, "class").as_deref() == Some("title");
            }
            "p" | "h" => {
                // Notes and text boxes start in the middle of a paragraph.
                self.text(" ");
                self.runs = Runs::default();
                self.paragraph_depth += 1;
                if name == "h" || self.is_title_frame {
                    self.heading.get_or_insert_default();
                } else if self.negative_cell == Some(self.depth - 1) {
                    self.negative_text = Some(String::new());
                }
            }
            "span" => {
                let own = xml::attribute(tag, "style-name").and_then(|it| self.run_styles.get(&it));
                let style = own.or(self.spans.last()).copied().unwrap_or_default();
                self.spans.push(style);
            }
            "table-row" => {
                self.row = Some(Vec::new());
                self.row_repeats = repeat_count(tag, "number-rows-repeated");
            }
            "covered-table-cell" => self.begin_cell(tag),
            "table-cell" => {
                self.begin_cell(tag);
                self.cell_depth += 1;
                let value = if self.is_spreadsheet { stored_value(tag) } else { None };
                let is_negative = value.as_ref().is_some_and(|it| it.starts_with('-'));
                self.negative_cell = is_negative.then_some(self.depth);
                self.value = value.map(|value| (value, self.out.text().len()));
            }
            "s" | "tab" | "line-break" => self.text(" "),
            _ => {}
        }
    }

    fn begin_cell(&mut self, tag: &BytesStart<'_>) {
        let Some(row) = &mut self.row else { return };
        let repeats = repeat_count(tag, "number-columns-repeated");
        let column = row.last().map_or(0, |last| last.column.saturating_add(last.repeats));
        row.push(RowCell { start: self.out.text().len(), column, repeats });
    }

    fn form_field(&mut self, name: &str, tag: &BytesStart<'_>) {
        let is_shown = !matches!(name, "hidden" | "password" | "checkbox" | "radio" | "property");
        let value = xml::attribute(tag, "current-value").or_else(|| xml::attribute(tag, "value"));
        for text in xml::attribute(tag, "label").into_iter().chain(value.filter(|_| is_shown)) {
            self.out.push_paragraph(&text);
        }
    }

    fn end(&mut self, name: &str) {
        self.depth = self.depth.saturating_sub(1);
        if self.skipped_depth > 0 {
            self.skipped_depth -= 1;
            return;
        }
        match name {
            _ if self.aside_depth > 0 => self.aside_depth -= 1,
            _ if matches!(name, "p" | "h") || DECLARATIONS.contains(&name) => {
                self.paragraph_depth = self.paragraph_depth.saturating_sub(1);
                if let Some(shown) = self.negative_text.take() {
                    self.out.push_collapsed(&with_minus(shown));
                }
                match self.heading.take() {
                    Some(heading) => self.out.push_heading(&heading),
                    None if self.cell_depth > 0 => self.out.separate("\t"),
                    None => self.out.end_paragraph(),
                }
                if !self.aside.is_empty() {
                    self.out.push_paragraph(&std::mem::take(&mut self.aside));
                }
            }
            "frame" => self.is_title_frame = false,
            "table-cell" => {
                self.cell_depth = self.cell_depth.saturating_sub(1);
                self.negative_cell = None;
                if let Some((value, start)) = self.value.take() {
                    self.spellings.add(value, &self.out.text()[start..]);
                }
            }
            "span" => {
                self.spans.pop();
            }
            "table-row" => {
                self.out.join_row(&self.row.take().unwrap_or_default(), self.row_repeats);
                self.out.end_line();
            }
            _ => {}
        }
    }

    fn text(&mut self, text: &str) {
        let style = self.spans.last().copied().unwrap_or_default();
        match self.heading.as_mut().or(self.negative_text.as_mut()) {
            _ if self.skipped_depth > 0 || self.paragraph_depth == 0 => {}
            _ if self.aside_depth > 0 => self.aside.push_str(text),
            Some(held) => held.extend([self.runs.separator(style, text), text]),
            None => {
                self.out.push(self.runs.separator(style, text));
                self.out.push_collapsed(text);
            }
        }
    }
}
