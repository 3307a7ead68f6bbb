//! Tracks the hidden elements of HTML, which programs also export as `.xls` and `.doc`.

use std::collections::{BTreeMap, BTreeSet};

use super::cells::HiddenLines;

const VOID_ELEMENTS: &str = "area base br col embed hr img input link meta source track wbr";
const HIDING_STYLES: [&str; 4] =
    ["display:none", "visibility:hidden", "visibility:collapse", "mso-hide:all"];
/// The most columns that HTML lets a cell span.
const SPAN_MAX: usize = 1_000;

#[derive(Default)]
pub(in crate::parse) struct HiddenElements {
    /// Each open element's name, and whether it or an ancestor is hidden.
    open: Vec<(String, bool)>,
    tables: Vec<Table>,
    /// Selectors of the forms `.class`, `name.class` and `#id` that hide their elements.
    selectors: BTreeSet<String>,
    style_sheet: String,
}

#[derive(Default)]
pub(in crate::parse) struct Table {
    /// The first column of the last cell.
    pub(in crate::parse) cell_column: usize,
    hidden_columns: HiddenLines,
    row: usize,
    column: usize,
    /// For each column, the first row that no earlier cell reaches into.
    free_rows: BTreeMap<usize, usize>,
}

impl Table {
    /// Advances past a start tag, and returns whether it is a cell in hidden columns.
    pub(in crate::parse) fn advance(
        &mut self,
        name: &str,
        is_hidden: bool,
        get: &dyn Fn(&str) -> String,
    ) -> bool {
        let span = |name| get(name).parse().unwrap_or(1_usize).max(1);
        match name {
            "tr" => (self.row, self.column) = (self.row + 1, 0),
            "col" => {
                let columns = self.column..self.column + span("span").min(SPAN_MAX);
                self.column = columns.end;
                if is_hidden || get("width") == "0" {
                    self.hidden_columns.push(columns);
                }
            }
            "td" | "th" => {
                while self.free_rows.get(&self.column).is_some_and(|free| *free > self.row) {
                    self.column += 1;
                }
                let columns = self.column..self.column + span("colspan").min(SPAN_MAX);
                self.cell_column = columns.start;
                let free = self.row.saturating_add(span("rowspan"));
                self.free_rows.extend(columns.clone().map(|column| (column, free)));
                self.column = columns.end;
                return self.hidden_columns.shown(&columns).is_empty();
            }
            _ => {}
        }
        false
    }
}

fn hides(style: &str) -> bool {
    let style = style.to_lowercase().replace(char::is_whitespace, "");
    style.split(';').any(|rule| HIDING_STYLES.iter().any(|hiding| rule.starts_with(hiding)))
}

impl HiddenElements {
    fn is_hidden(&self) -> bool {
        self.open.last().is_some_and(|(_, is_hidden)| *is_hidden)
    }

    /// Opens an element, and returns whether it is hidden.
    pub(in crate::parse) fn start(
        &mut self,
        name: &str,
        is_empty: bool,
        attribute: &dyn Fn(&str) -> Option<String>,
    ) -> bool {
        let get = |name: &str| attribute(name).unwrap_or_default();
        match name {
            // These elements need no end tag.
            "td" | "th" => self.close(&["td", "th"], &["table"]),
            "tr" => self.close(&["tr", "colgroup"], &["table"]),
            "li" => self.close(&["li"], &["ul", "ol"]),
            "p" => self.close(&["p"], &["table", "div"]),
            "table" => self.tables.push(Table::default()),
            // In the XML of Word 2003, this is a property of the enclosing run.
            "w:vanish" if !matches!(&*get("w:val"), "off" | "0" | "false") => {
                if let [.., (parent, is_hidden), _] = &mut self.open[..] {
                    *is_hidden |= *parent == "w:r";
                }
            }
            _ => {}
        }
        let has = |selector: String| self.selectors.contains(&selector);
        let is_hiding = |class: &str| has(format!(".{class}")) || has(format!("{name}.{class}"));
        let mut is_hidden = self.is_hidden()
            || name == "w:deltext"
            || attribute("hidden").is_some()
            || hides(&get("style"))
            || has(format!("#{}", get("id")))
            || get("class").split_whitespace().any(|class| class == "msoDel" || is_hiding(class));
        if let Some(table) = self.tables.last_mut() {
            is_hidden |= table.advance(name, is_hidden, &get);
        }
        if !is_empty && !VOID_ELEMENTS.split(' ').any(|void| void == name) {
            self.open.push((name.to_owned(), is_hidden));
        }
        is_hidden
    }

    /// Takes the next text, which may be a style sheet, and returns whether it is shown.
    pub(in crate::parse) fn shows_text(&mut self, text: &str) -> bool {
        if self.open.last().is_some_and(|(name, _)| name == "style") {
            self.style_sheet.push_str(text);
        }
        !self.is_hidden()
    }

    pub(in crate::parse) fn end(&mut self, name: &str) {
        self.close(&[name], &["table"]);
        self.tables.pop_if(|_| name == "table");
        for rule in std::mem::take(&mut self.style_sheet).replace("<!--", "").split('}') {
            if let Some((selectors, _)) = rule.split_once('{').filter(|(_, style)| hides(style)) {
                let selectors = selectors.rsplit("*/").next().unwrap_or_default();
                self.selectors.extend(selectors.split(',').map(|it| it.trim().to_owned()));
            }
        }
    }

    /// Closes the innermost element with one of the names, unless one of `barriers` is inside it.
    fn close(&mut self, names: &[&str], barriers: &[&str]) {
        let is_among = |names: &[&str], element: &(String, bool)| names.contains(&&*element.0);
        let found = self.open.iter().rposition(|it| is_among(names, it) || is_among(barriers, it));
        if let Some(index) = found.filter(|index| is_among(names, &self.open[*index])) {
            self.open.truncate(index);
        }
    }
}
