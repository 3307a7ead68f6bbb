//! The hidden rows and columns of Excel workbooks, which the Office library does not report,
//! and the hidden cells that LibreOffice may print.

use std::ops::Range;

use quick_xml::events::BytesStart;

use crate::error::ExtractError;
use crate::parse::archive::Archive;
use crate::parse::binary::Fields;
use crate::parse::compound::Compound;
use crate::parse::office_parts::related;
use crate::parse::office_records::xls_sheet;
use crate::parse::xml::{self, XmlEvent};
use crate::parse::{COMPOUND_FILE, ZIP_FILE, decode_markup};

// Record types of [MS-XLS].
const XLS_END: usize = 0x0a;
const XLS_ENCRYPTION: usize = 0x2f;
const XLS_COLUMNS: usize = 0x7d;
const XLS_SHEET: usize = 0x85;
const XLS_ROW: usize = 0x208;
const XLS_BEGIN: usize = 0x809;
// Record types of [MS-XLSB].
const XLSB_ROW: usize = 0;
const XLSB_COLUMNS: usize = 60;
const XLSB_SHEET: usize = 156;

/// The hidden rows, or the hidden columns, of a sheet. They are counted from 0.
#[derive(Default)]
pub(crate) struct HiddenLines {
    /// Disjoint and ascending, each with the number of hidden lines before it.
    ranges: Vec<(Range<usize>, usize)>,
}

impl HiddenLines {
    fn new(mut ranges: Vec<Range<usize>>) -> Self {
        ranges.sort_by_key(|range| range.start);
        let mut lines = Self::default();
        ranges.into_iter().for_each(|range| lines.push(range));
        lines
    }

    /// Adds a range that starts no earlier than the previous one.
    pub(crate) fn push(&mut self, range: Range<usize>) {
        let last = self.ranges.last();
        let (end, count) = last.map_or((0, 0), |(last, before)| (last.end, before + last.len()));
        let range = range.start.max(end)..range.end;
        if !range.is_empty() {
            self.ranges.push((range, count));
        }
    }

    /// Returns the positions that the shown lines of a range have among all shown lines.
    pub(crate) fn shown(&self, lines: &Range<usize>) -> Range<usize> {
        let shown_before = |line: usize| {
            let earlier = &self.ranges[..self.ranges.partition_point(|it| it.0.start < line)];
            line - earlier.last().map_or(0, |(it, before)| before + (it.end.min(line) - it.start))
        };
        shown_before(lines.start)..shown_before(lines.end)
    }
}

#[derive(Default)]
pub(crate) struct HiddenCells {
    pub(crate) rows: HiddenLines,
    pub(crate) columns: HiddenLines,
}

impl HiddenCells {
    fn new(rows: Vec<Range<usize>>, columns: Vec<Range<usize>>) -> Self {
        Self { rows: HiddenLines::new(rows), columns: HiddenLines::new(columns) }
    }

    /// Returns the row and column in which a cell is shown, or `None` if it is hidden.
    pub(crate) fn place(&self, row: usize, column: usize) -> Option<(usize, usize)> {
        let find = |lines: &HiddenLines, at: usize| lines.shown(&(at..at.saturating_add(1))).next();
        find(&self.rows, row).zip(find(&self.columns, column))
    }

    /// Reads the sheet of an xlsx or xlsb workbook that has this relationship id.
    pub(crate) fn of_part(archive: &mut Archive<'_>, id: &str) -> Result<Self, ExtractError> {
        let main = related(archive, "")?.into_iter().find(|part| part.kind == "officeDocument");
        let main = main.map_or_else(|| "xl/workbook.xml".to_owned(), |part| part.name);
        let part = related(archive, &main)?.into_iter().find(|part| part.id == id);
        let missing = || ExtractError::corrupt("a sheet is missing");
        let name = part.ok_or_else(missing)?.name;
        if name.ends_with(".bin") {
            return Ok(Self::of_xlsb(&archive.bytes(&name)?.ok_or_else(missing)?));
        }
        Ok(Self::of_xlsx(&archive.required_text(&name)?))
    }

    fn of_xlsx(sheet: &str) -> Self {
        let (mut rows, mut columns, mut row) = (Vec::new(), Vec::new(), 0_usize);
        let walked = xml::walk(sheet, |event| match event {
            XmlEvent::Start("row", tag) => {
                row = number(tag, "r").unwrap_or(row.saturating_add(1));
                rows.extend(is_hidden(tag, "hidden", "ht").then(|| row.saturating_sub(1)..row));
            }
            XmlEvent::Start("col", tag) if is_hidden(tag, "hidden", "width") => {
                let first = number(tag, "min").unwrap_or(1);
                columns.push(first.saturating_sub(1)..number(tag, "max").unwrap_or(first));
            }
            _ => {}
        });
        // The library may read past the damage, where any row could be hidden.
        rows.extend(walked.is_err().then_some(row..usize::MAX));
        Self::new(rows, columns)
    }

    fn of_xlsb(sheet: &[u8]) -> Self {
        let (mut rows, mut columns, mut rest) = (Vec::new(), Vec::new(), Fields(sheet));
        while let Some((kind, data)) = rest.varint().zip(rest.varint_sized()) {
            match kind {
                XLSB_ROW if has_flag(data, 11, 0x10) || is_flat_xlsb_row(data) => {
                    rows.extend(Fields(data).int(4).map(|row| row..row + 1));
                }
                XLSB_COLUMNS => columns.extend(hidden_columns(Fields(data), 4)),
                _ => {}
            }
        }
        Self::new(rows, columns)
    }

    /// Reads each sheet in the stream of an xls workbook, and returns it with its name.
    pub(crate) fn of_xls(stream: &[u8]) -> Vec<(String, Self)> {
        let (mut rest, mut depth, mut start) = (Fields(stream), 0_u32, 0);
        let (mut rows, mut columns) = (Vec::new(), Vec::new());
        let (mut names, mut sheets) = (Vec::new(), Vec::new());
        while let Some((kind, data)) = rest.int(2).zip(rest.sized(2)) {
            match kind {
                XLS_SHEET => names.extend(xls_sheet(stream, data)),
                // A chart is nested in its sheet.
                XLS_BEGIN if depth > 0 => depth += 1,
                XLS_BEGIN => (depth, start) = (1, stream.len() - rest.0.len() - data.len() - 4),
                XLS_END if depth != 1 => depth = depth.saturating_sub(1),
                XLS_END => {
                    let hidden = Self::new(std::mem::take(&mut rows), std::mem::take(&mut columns));
                    sheets.push((start, hidden));
                    depth = 0;
                }
                XLS_ROW if has_flag(data, 12, 0x20) || is_flat_xls_row(data) => {
                    rows.extend(Fields(data).int(2).map(|row| row..row + 1));
                }
                XLS_COLUMNS => columns.extend(hidden_columns(Fields(data), 2)),
                _ => {}
            }
        }
        sheets.extend((depth > 0).then(|| (start, Self::new(rows, columns))));
        // The first substream is the workbook's own. Some writers store wrong offsets.
        let named = sheets.into_iter().skip(1).enumerate().map(|(index, (start, hidden))| {
            let entry = names.iter().find(|(offset, _)| *offset == start).or(names.get(index));
            (entry.map(|(_, name)| name.clone()).unwrap_or_default(), hidden)
        });
        named.collect()
    }
}

/// Returns whether this is a workbook whose pages may show hidden cells. LibreOffice prints a
/// hidden sheet that has a print area or is the active one, and rows and columns of size zero.
pub(super) fn may_be_printed(content: &[u8]) -> Result<bool, ExtractError> {
    if content.starts_with(COMPOUND_FILE) {
        let mut file = Compound::open(content)?;
        let root = file.storage(0);
        let streams = [file.stream(&root, "workbook")?, file.stream(&root, "book")?];
        return Ok(streams.iter().flatten().any(|stream| xls_hides_cells(stream)));
    }
    if !content.starts_with(ZIP_FILE) {
        return Ok(xml_hides_cells(&decode_markup(content).unwrap_or_default()));
    }
    let mut archive = Archive::open(content)?;
    for name in archive.names() {
        let lower = name.to_lowercase();
        let is_found = if lower.ends_with("workbook.bin") {
            xlsb_hides_sheet(&archive.bytes(&name)?.unwrap_or_default())
        } else if lower.contains("sheets/") && lower.ends_with(".bin") {
            xlsb_hides_cells(&archive.bytes(&name)?.unwrap_or_default())
        } else {
            let is_excel = lower.contains("workbook") || lower.contains("sheet");
            ((is_excel && lower.ends_with(".xml")) || name == "content.xml")
                && xml_hides_cells(&archive.required_text(&name)?)
        };
        if is_found {
            return Ok(true);
        }
    }
    Ok(false)
}

/// LibreOffice decrypts a workbook that has Excel's default password. Any sheet may be hidden then.
fn xls_hides_cells(stream: &[u8]) -> bool {
    let mut rest = Fields(stream);
    std::iter::from_fn(|| rest.int(2).zip(rest.sized(2))).any(|(kind, data)| {
        kind == XLS_ENCRYPTION
            || (kind == XLS_SHEET && has_flag(data, 4, 3))
            || (kind == XLS_ROW && is_flat_xls_row(data))
    })
}

fn xlsb_hides_sheet(workbook: &[u8]) -> bool {
    let mut rest = Fields(workbook);
    std::iter::from_fn(|| rest.varint().zip(rest.varint_sized()))
        .any(|(kind, data)| kind == XLSB_SHEET && data.first() != Some(&0))
}

fn xlsb_hides_cells(sheet: &[u8]) -> bool {
    let mut rest = Fields(sheet);
    std::iter::from_fn(|| rest.varint().zip(rest.varint_sized())).any(|(kind, data)| match kind {
        XLSB_ROW => is_flat_xlsb_row(data),
        XLSB_COLUMNS => hidden_columns(Fields(data), 4).is_some() && !has_flag(data, 16, 1),
        _ => false,
    })
}

/// Returns whether a row has a manual height of zero, without being marked as hidden.
fn is_flat_xls_row(row: &[u8]) -> bool {
    matches!(row.get(6..13), Some([0, 0, .., flags]) if flags & 0x60 == 0x40)
}

fn is_flat_xlsb_row(row: &[u8]) -> bool {
    matches!(row.get(8..12), Some([0, 0, _, flags]) if flags & 0x30 == 0x20)
}

fn has_flag(record: &[u8], offset: usize, mask: u8) -> bool {
    record.get(offset).is_some_and(|flags| flags & mask != 0)
}

fn xml_hides_cells(text: &str) -> bool {
    let mut is_found =
        is_xml_workbook(text) && (text.contains("SheetHidden") || text.contains("SheetVeryHidden"));
    // The text need not be XML.
    let _ = xml::walk(text, |event| {
        let XmlEvent::Start(name, tag) = event else { return };
        is_found |= match name {
            "sheet" => xml::attribute(tag, "state").is_some_and(|it| it != "visible"),
            "table-properties" => xml::attribute(tag, "display").is_some_and(|it| it == "false"),
            "row" => is_zero(tag, "ht") && !is_set(tag, "hidden"),
            "col" => is_zero(tag, "width") && !is_set(tag, "hidden"),
            "Row" => is_hidden(tag, "Hidden", "Height"),
            "Column" => is_hidden(tag, "Hidden", "Width"),
            _ => false,
        };
    });
    is_found
}

/// Reads a `ColInfo` or `BrtColInfo` record, whose leading fields have `width` bytes each.
fn hidden_columns(mut record: Fields<'_>, width: usize) -> Option<Range<usize>> {
    let (first, last, size) = (record.int(width)?, record.int(width)?, record.int(width)?);
    record.take(width)?;
    (record.int(1)? & 1 != 0 || size == 0).then_some(first..last + 1)
}

pub(crate) fn number(tag: &BytesStart<'_>, name: &str) -> Option<usize> {
    xml::attribute(tag, name)?.trim().parse().ok()
}

/// Returns whether a row or column has the attribute `flag` set, or a `size` of zero.
pub(crate) fn is_hidden(tag: &BytesStart<'_>, flag: &str, size: &str) -> bool {
    is_set(tag, flag) || is_zero(tag, size)
}

fn is_set(tag: &BytesStart<'_>, flag: &str) -> bool {
    xml::attribute(tag, flag).is_some_and(|it| matches!(it.trim(), "1" | "true" | "True"))
}

fn is_zero(tag: &BytesStart<'_>, size: &str) -> bool {
    xml::attribute(tag, size).is_some_and(|it| it.parse::<f64>().is_ok_and(|it| it <= 0.0))
}

/// Returns whether markup is in the XML format of Excel 2003.
pub(crate) fn is_xml_workbook(text: &str) -> bool {
    text.contains("urn:schemas-microsoft-com:office:spreadsheet")
        && (text.contains("<Workbook") || text.contains("<ss:Workbook"))
}
