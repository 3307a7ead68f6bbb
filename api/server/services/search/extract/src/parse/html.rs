//! HTML: the visible text, with a section for each heading.

use html5gum::{DefaultEmitter, Token, Tokenizer};

use super::css::Positions;
use super::hidden::html::{HiddenElements, Table};
use super::runs::{RunStyle, Runs};
use crate::document::{Coverage, DocumentBuilder, RowCell};

/// Elements whose content is not shown.
const HIDDEN: [&str; 5] = ["script", "style", "template", "iframe", "noframes"];
/// The types of form fields whose value is not shown.
const UNSHOWN_INPUTS: [&str; 4] = ["hidden", "password", "checkbox", "radio"];
const HEADINGS: [&str; 6] = ["h1", "h2", "h3", "h4", "h5", "h6"];
/// Elements that can occur inside a word. Every other tag separates words.
const INLINE: &str = "a abbr b bdi bdo big cite code data del dfn em font i ins kbd mark nobr q s \
    samp small span strike strong sub sup time tt u var wbr ruby rb rp rt";
/// A longer heading lacks its end tag, and the rest is ordinary text.
const HEADING_BYTES_MAX: usize = 1_000;

fn is_inline(name: &str) -> bool {
    INLINE.split(' ').any(|inline| inline == name)
}

pub(crate) fn to_text(html: &str) -> String {
    let mut out = DocumentBuilder::default();
    read(html, &mut out);
    out.finish().text
}

/// The same without hidden elements.
pub(crate) fn shown_text(html: &str) -> String {
    let mut out = DocumentBuilder::covering(Coverage::Shown);
    read(html, &mut out);
    out.finish().text
}

pub(crate) fn read(html: &str, out: &mut DocumentBuilder) {
    let mut emitter = DefaultEmitter::<()>::default();
    // In XHTML, `<script/>` and `<title/>` are empty. HTML rules would hide all text behind them.
    emitter.naively_switch_states(!html.trim_start().starts_with("<?xml"));
    let mut hidden = out.is_preview().then(HiddenElements::default);
    let mut reader = HtmlReader {
        out,
        hidden: None,
        heading: None,
        is_reading: false,
        readings: String::new(),
        style: RunStyle::Plain,
        positions: Positions::default(),
        runs: Runs::default(),
        tables: Vec::new(),
        row: None,
    };
    for token in Tokenizer::new_with_emitter(html, emitter).flatten() {
        match token {
            Token::StartTag(tag) => {
                let name = String::from_utf8_lossy(&tag.name);
                reader.start(&name, tag.self_closing);
                let get = |wanted: &[u8]| {
                    let found = tag.attributes.iter().find(|(key, _)| key.as_slice() == wanted);
                    found.map(|(_, value)| String::from_utf8_lossy(&value.value))
                };
                let attribute = |name: &str| get(name.as_bytes()).map(String::from);
                let text_of = |name: &str| attribute(name).unwrap_or_default();
                reader.track_table(&name, &text_of);
                if is_inline(&name) && !tag.self_closing {
                    reader.positions.start(&name, &text_of("style"), &text_of("class"));
                }
                if hidden.as_mut().is_some_and(|it| it.start(&name, tag.self_closing, &attribute)) {
                    continue;
                }
                let is_field = name == "input"
                    && !UNSHOWN_INPUTS.contains(&&*get(b"type").unwrap_or_default().to_lowercase());
                for text in get(b"alt").into_iter().chain(get(b"value").filter(|_| is_field)) {
                    reader.text(&format!(" {text} "));
                }
            }
            Token::EndTag(tag) => {
                let name = String::from_utf8_lossy(&tag.name);
                if let Some(hidden) = &mut hidden {
                    hidden.end(&name);
                }
                reader.end(&name);
            }
            Token::String(text) => {
                let text = String::from_utf8_lossy(&text.value);
                if hidden.as_mut().is_none_or(|hidden| hidden.shows_text(&text)) {
                    reader.text(&text);
                }
            }
            _ => {}
        }
        if reader.out.is_full() {
            return;
        }
    }
    reader.end_heading();
    reader.end_row();
    reader.out.end_paragraph();
    reader.out.push_paragraph(&reader.readings);
}

struct HtmlReader<'a> {
    out: &'a mut DocumentBuilder,
    /// The element whose end tag makes text visible again.
    hidden: Option<&'static str>,
    /// The text so far of the open heading.
    heading: Option<String>,
    is_reading: bool,
    /// Reading aids follow the text, so that they split no word.
    readings: String,
    style: RunStyle,
    positions: Positions,
    runs: Runs,
    tables: Vec<Table>,
    /// The cells of the open row, unless it contains another table.
    row: Option<Vec<RowCell>>,
}

impl HtmlReader<'_> {
    fn start(&mut self, name: &str, is_empty: bool) {
        if self.hidden.is_none() && !is_empty {
            self.hidden = HIDDEN.into_iter().find(|hidden| *hidden == name);
        }
        self.boundary(name);
        match name {
            "sup" | "sub" => self.style = RunStyle::parse(name),
            "del" | "s" | "strike" => self.style = RunStyle::Struck,
            _ => {}
        }
        self.is_reading |= matches!(name, "rt" | "rp");
        if HEADINGS.contains(&name) && !is_empty {
            self.heading = Some(String::new());
        }
    }

    fn track_table(&mut self, name: &str, get: &dyn Fn(&str) -> String) {
        match name {
            "table" => {
                self.tables.push(Table::default());
                self.row = None;
            }
            "tr" => {
                self.end_row();
                self.row = Some(Vec::new());
            }
            _ => {}
        }
        let Some(table) = self.tables.last_mut() else { return };
        table.advance(name, false, get);
        if let ("td" | "th", Some(row)) = (name, &mut self.row) {
            row.push(RowCell {
                start: self.out.text().len(),
                column: table.cell_column,
                repeats: 1,
            });
        }
    }

    fn end_row(&mut self) {
        let cells = self.row.take().unwrap_or_default();
        if cells.iter().any(|cell| cell.column > 0) {
            self.out.join_row(&cells, 1);
        }
    }

    fn end(&mut self, name: &str) {
        match name {
            "sup" | "sub" | "del" | "s" | "strike" => self.style = RunStyle::Plain,
            "tr" | "table" => self.end_row(),
            _ => {}
        }
        self.positions.end(name);
        self.tables.pop_if(|_| name == "table");
        self.hidden = self.hidden.filter(|hidden| *hidden != name);
        self.boundary(name);
    }

    fn boundary(&mut self, name: &str) {
        if self.is_reading && matches!(name, "ruby" | "rb" | "rt" | "rp" | "p") {
            self.is_reading = false;
            self.readings.push(' ');
        }
        if HEADINGS.contains(&name) || name == "p" {
            self.end_heading();
        }
        match name {
            _ if is_inline(name) => return,
            _ if self.heading.is_some() => self.text(" "),
            "p" | "table" | "ul" | "ol" | "pre" | "title" => self.out.end_paragraph(),
            "td" | "th" => self.out.separate("\t"),
            "br" | "div" | "li" | "tr" | "dt" | "dd" => self.out.end_line(),
            _ => self.out.separate(" "),
        }
        self.runs = Runs::default();
        self.positions.end_block();
    }

    fn text(&mut self, text: &str) {
        if self.hidden == Some("style") {
            self.positions.push_style_sheet(text);
        }
        let separator = self.runs.separator(self.positions.current().unwrap_or(self.style), text);
        self.append(separator);
        self.append(text);
    }

    fn append(&mut self, text: &str) {
        match &mut self.heading {
            _ if self.hidden.is_some() => {}
            _ if self.is_reading => self.readings.push_str(text),
            Some(heading) if heading.len() < HEADING_BYTES_MAX => heading.push_str(text),
            _ => {
                self.end_heading();
                self.out.push_collapsed(text);
            }
        }
    }

    fn end_heading(&mut self) {
        if let Some(heading) = self.heading.take() {
            self.out.push_heading(&heading);
        }
    }
}
