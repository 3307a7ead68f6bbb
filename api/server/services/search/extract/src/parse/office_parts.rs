//! Follows the relationships of an Office Open XML package (ECMA-376) to each part that has text.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use quick_xml::events::BytesStart;

use super::archive::{Archive, resolve};
use super::equation::with_operators;
use super::nested::read_file;
use super::office_records;
use super::runs::{RunStyle, Runs};
use super::supplement::{Supplement, UNKNOWN};
use super::xml::{self, XmlEvent};
use crate::document::DocumentBuilder;
use crate::error::ExtractError;

/// The kinds of parts whose paragraphs are read.
const TEXT_KINDS: &str = "header footer footnotes endnotes comments threadedComment drawing \
    vmlDrawing chart chartEx chartUserShapes diagramData notesSlide worksheet \
    chartsheet dialogsheet master control";
/// The kinds of parts that are files of their own.
const FILE_KINDS: [&str; 3] = ["oleObject", "package", "aFChunk"];
/// Elements that hold characters: in runs, comments, charts, form controls and Visio shapes.
const CHARACTERS: [&str; 5] = ["t", "text", "v", "div", "Text"];
/// Elements that are paragraphs. A reading aid (`rt`) is one too, so that it splits no word.
const PARAGRAPHS: [&str; 6] = ["p", "rt", "text", "v", "div", "Text"];
/// Moved or deleted text, phonetic hints and the numbers of charts.
const SKIPPED: [&str; 5] = ["moveFrom", "del", "rPh", "numCache", "numLit"];

#[derive(Clone)]
pub(super) struct Part {
    pub(super) id: String,
    /// The last segment of the relationship's type.
    pub(super) kind: String,
    pub(super) name: String,
}

impl Part {
    pub(super) fn is_file(&self) -> bool {
        FILE_KINDS.contains(&&*self.kind)
    }
}

/// Returns the parts that a part refers to. The package itself has the empty name.
pub(super) fn related(archive: &mut Archive<'_>, source: &str) -> Result<Vec<Part>, ExtractError> {
    let file = source.rsplit('/').next().unwrap_or(source);
    let list = archive.text(&resolve(source, &format!("_rels/{file}.rels")))?.unwrap_or_default();
    let mut parts = Vec::new();
    xml::walk(&list, |event| {
        let XmlEvent::Start("Relationship", tag) = event else { return };
        let get = |name| xml::attribute(tag, name).unwrap_or_default();
        if get("TargetMode") != "External" {
            let kind = get("Type").rsplit('/').next().unwrap_or_default().to_owned();
            parts.push(Part { id: get("Id"), kind, name: resolve(source, &get("Target")) });
        }
    })?;
    Ok(parts)
}

/// Returns the sheets, slides or pages that a part lists, in order and with their names.
pub(super) fn listed(
    archive: &mut Archive<'_>,
    source: &str,
) -> Result<Vec<(String, Part)>, ExtractError> {
    let parts = related(archive, source)?.into_iter().map(|part| (part.id.clone(), part));
    let mut parts: BTreeMap<_, _> = parts.collect();
    let (mut list, mut page_name) = (Vec::new(), None);
    xml::walk(&archive.required_text(source)?, |event| match event {
        XmlEvent::Start("Page", tag) => page_name = xml::attribute(tag, "Name"),
        XmlEvent::Start("sheet" | "sldId" | "Rel", tag) => {
            let id = tag.attributes().flatten().find(|attribute| attribute.key.0.ends_with(":id"));
            let name = xml::attribute(tag, "name").or(page_name.take()).unwrap_or_default();
            list.extend(id.and_then(|id| parts.remove(&*id.value)).map(|part| (name, part)));
        }
        _ => {}
    })?;
    Ok(list)
}

/// Reads each part of a package at most once.
pub(super) struct PartReader<'a, 'b> {
    pub(super) archive: &'a mut Archive<'b>,
    visited: BTreeSet<String>,
    pub(super) supplement: Supplement,
}

impl<'a, 'b> PartReader<'a, 'b> {
    pub(super) fn new(archive: &'a mut Archive<'b>, out: &DocumentBuilder) -> Self {
        Self { archive, visited: BTreeSet::new(), supplement: Supplement::new(out) }
    }

    /// Adds the missing text of a part and of all that it shows.
    pub(super) fn read(&mut self, first: &Part, out: &mut DocumentBuilder) {
        let mut pending = VecDeque::from([first.clone()]);
        while let Some(part) = pending.pop_front().filter(|_| !out.is_full()) {
            if !self.visited.insert(part.name.clone()) {
                continue;
            }
            if part.is_file() {
                out.nest("", |out| {
                    let content = self.archive.bytes(&part.name)?.unwrap_or_default();
                    read_file(&part.name, None, &content, out)
                });
                continue;
            }
            out.attempt(|out| self.read_text(&part, out));
            out.attempt(|_| {
                let targets = related(self.archive, &part.name)?;
                pending.extend(targets.into_iter().filter(|target| shows(&part, target)));
                Ok(())
            });
        }
    }

    fn read_text(&mut self, part: &Part, out: &mut DocumentBuilder) -> Result<(), ExtractError> {
        // An ActiveX control can hold text.
        if part.kind == "control" {
            return Err(ExtractError::Unsupported);
        }
        if part.name.ends_with(".bin") {
            let content = self.archive.bytes(&part.name)?.unwrap_or_default();
            self.supplement.add(&office_records::xlsb_texts(&content).join("\n"), out);
            return Ok(());
        }
        // The library reads cells, with their number formats.
        if part.kind.ends_with("sheet") {
            return Ok(());
        }
        let mut text = self.archive.text(&part.name)?.unwrap_or_default();
        if part.kind == "vmlDrawing" {
            // Excel writes HTML into this part, and conditional comments that are not XML.
            text = text.replace("<br>", " ").replace("<![if", "if").replace("<![endif", "");
        }
        let is_template = matches!(&*part.kind, "slideLayout" | "slideMaster");
        read_paragraphs(&text, is_template, &mut self.supplement, out)
    }
}

pub(super) fn read_paragraphs(
    text: &str,
    is_template: bool,
    supplement: &mut Supplement,
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    let mut reader = ParagraphReader { is_template, ..ParagraphReader::default() };
    xml::walk(with_operators(text).as_deref().unwrap_or(text), |event| {
        if let Some(paragraph) = reader.accept(event) {
            supplement.add(&paragraph, out);
        }
    })
}

/// Links to other slides and unused layouts are not shown.
fn shows(source: &Part, target: &Part) -> bool {
    match &*target.kind {
        "slide" | "slideMaster" => source.kind == "officeDocument",
        "slideLayout" => source.kind == "slide",
        kind => target.is_file() || TEXT_KINDS.split(' ').any(|known| known == kind),
    }
}

#[derive(Default)]
struct ParagraphReader {
    /// The part is a layout or master, whose placeholders hold only prompts.
    is_template: bool,
    is_placeholder: bool,
    is_hidden_run: bool,
    style: RunStyle,
    runs: Runs,
    /// The open paragraphs. A text box starts in the middle of one.
    open: Vec<String>,
    character_depth: u32,
    skipped_depth: u32,
}

impl ParagraphReader {
    /// Returns the paragraph that the event completes.
    fn accept(&mut self, event: XmlEvent<'_>) -> Option<String> {
        match event {
            XmlEvent::Start(name, tag) if self.skipped_depth > 0 || is_skipped(name, tag) => {
                self.skipped_depth += 1;
            }
            XmlEvent::End(_) if self.skipped_depth > 0 => self.skipped_depth -= 1,
            XmlEvent::Start("textpath", tag) => return xml::attribute(tag, "string"),
            XmlEvent::Start(name, tag) => self.start(name, tag),
            XmlEvent::End("sp" | "pic" | "graphicFrame") => self.is_placeholder = false,
            XmlEvent::End(name) => {
                self.character_depth -= u32::from(CHARACTERS.contains(&name));
                let paragraph = self.open.pop_if(|_| PARAGRAPHS.contains(&name));
                return paragraph.filter(|_| !self.is_placeholder).map(strip_thread_notice);
            }
            XmlEvent::Text(text) if self.character_depth > 0 && self.skipped_depth == 0 => {
                self.push(text);
            }
            XmlEvent::Text(_) => {}
        }
        None
    }

    fn start(&mut self, name: &str, tag: &BytesStart<'_>) {
        self.character_depth += u32::from(CHARACTERS.contains(&name));
        match name {
            "ph" => self.is_placeholder = self.is_template,
            "r" => (self.is_hidden_run, self.style) = (false, RunStyle::Plain),
            "vertAlign" | "rPr" => {
                let position =
                    xml::attribute(tag, "val").or_else(|| xml::attribute(tag, "baseline"));
                self.style = position.as_deref().map_or(self.style, RunStyle::parse);
            }
            "sym" if xml::attribute(tag, "char").is_some() => self.push(UNKNOWN),
            "vanish" => {
                let value = xml::attribute(tag, "val");
                self.is_hidden_run = !matches!(value.as_deref(), Some("0" | "false" | "off"));
            }
            "br" | "cr" | "tab" | "ptab" => self.push(" "),
            "noBreakHyphen" => self.push("\u{2011}"),
            _ if PARAGRAPHS.contains(&name) => {
                self.open.push(String::new());
                self.runs = Runs::default();
            }
            _ => {}
        }
    }

    fn push(&mut self, text: &str) {
        if let Some(paragraph) = self.open.last_mut().filter(|_| !self.is_hidden_run) {
            paragraph.extend([self.runs.separator(self.style, text), text]);
        }
    }
}

fn is_skipped(name: &str, tag: &BytesStart<'_>) -> bool {
    SKIPPED.contains(&name)
        || (name == "fld" && xml::attribute(tag, "type").as_deref() == Some("slidenum"))
}

/// For older readers, Excel repeats a thread of comments behind a notice that ends with this link.
fn strip_thread_notice(paragraph: String) -> String {
    match paragraph.split_once("fwlink/?linkid=870924") {
        Some((notice, thread)) if notice.starts_with('[') => thread.to_owned(),
        _ => paragraph,
    }
}
