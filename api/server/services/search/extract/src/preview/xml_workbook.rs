//! The visible cells of a workbook in the XML format of Excel 2003, with their plain values.

use std::ops::Range;

use api_search_types::preview::Preview;
use quick_xml::events::BytesStart;

use super::grid::Grid;
use crate::parse::hidden::cells::{HiddenCells, is_hidden, number};
use crate::parse::xml::{self, XmlEvent};

/// Whether a sheet is hidden is stored after its cells.
#[derive(Default)]
struct OpenSheet {
    name: String,
    visibility: String,
    hidden: HiddenCells,
    rows: Range<usize>,
    columns: Range<usize>,
    cells: Vec<(usize, usize, String)>,
}

impl OpenSheet {
    fn start(&mut self, name: &str, tag: &BytesStart<'_>) {
        let next = |end: usize, span| {
            let start = number(tag, "Index").map_or(end, |index| index.saturating_sub(1));
            start..start.saturating_add(number(tag, span).unwrap_or(0)).saturating_add(1)
        };
        match name {
            "Worksheet" => self.name = xml::attribute(tag, "Name").unwrap_or_default(),
            "Column" => {
                self.columns = next(self.columns.end, "Span");
                if is_hidden(tag, "Hidden", "Width") {
                    self.hidden.columns.push(self.columns.clone());
                }
            }
            "Row" => {
                (self.rows, self.columns) = (next(self.rows.end, "Span"), 0..0);
                if is_hidden(tag, "Hidden", "Height") {
                    self.hidden.rows.push(self.rows.clone());
                }
            }
            "Cell" => {
                self.columns = next(self.columns.end, "MergeAcross");
                self.cells.push((self.rows.start, self.columns.start, String::new()));
            }
            _ => {}
        }
    }
}

pub(super) fn read(text: &str) -> Option<Preview> {
    let (mut grid, mut sheet) = (Grid::default(), OpenSheet::default());
    let mut path: Vec<String> = Vec::new();
    let walked = xml::walk(text, |event| match event {
        XmlEvent::Start(name, tag) => {
            sheet.start(name, tag);
            path.push(name.to_owned());
        }
        XmlEvent::Text(text) if path.last().is_some_and(|name| name == "Visible") => {
            sheet.visibility.push_str(text);
        }
        XmlEvent::Text(text) => {
            let is_value = path.windows(2).any(|it| it[0] == "Cell" && it[1] == "Data");
            if let Some((.., cell)) = sheet.cells.last_mut().filter(|_| is_value) {
                cell.push_str(text);
            }
        }
        XmlEvent::End(name) => {
            path.pop();
            if name == "Worksheet" {
                let sheet = std::mem::take(&mut sheet);
                grid.begin_sheet(&sheet.name, !sheet.visibility.contains("Hidden"));
                grid.fill(sheet.cells, &sheet.hidden);
            }
        }
    });
    walked.ok().map(|()| grid.finish())
}
