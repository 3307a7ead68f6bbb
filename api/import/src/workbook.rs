//! Turns the one table of an Excel workbook (`.xlsx`) into CSV.

use std::borrow::Cow;
use std::io::{Cursor, Read};

use quick_xml::Reader;
use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::{BytesStart, Event};
use zip::ZipArchive;

/// Of all parts, unpacked, and of the table.
const BYTES_MAX: u64 = 64 << 20;
const COLUMNS_MAX: usize = 16_384;
const ROWS_MAX: usize = 1 << 20;
const UNREADABLE: &str = "it is no readable Excel workbook; save it as .xlsx or CSV";
const TOO_LARGE: &str = "the workbook is larger than 64 MiB when unpacked";

/// Returns a workbook's table as CSV in UTF-8, with its rows' numbers, and any other file as it is.
/// Of several sheets, the table is the one with a cell that `is_heading`.
pub(crate) fn as_csv(
    bytes: &[u8],
    is_heading: fn(&str) -> bool,
) -> Result<Cow<'_, [u8]>, &'static str> {
    if !bytes.starts_with(b"PK\x03\x04") {
        return Ok(Cow::Borrowed(bytes));
    }
    let mut archive = ZipArchive::new(Cursor::new(bytes)).map_err(|_| UNREADABLE)?;
    let (mut strings, mut sheets, mut room) = (Vec::new(), Vec::new(), BYTES_MAX);
    for index in 0..archive.len() {
        let (part, mut xml) = (archive.by_index(index).map_err(|_| UNREADABLE)?, String::new());
        let name = part.name_raw();
        let is_strings = name == b"xl/sharedStrings.xml";
        if is_strings || (name.starts_with(b"xl/worksheets/") && name.ends_with(b".xml")) {
            room -= part.take(room).read_to_string(&mut xml).map_err(|_| UNREADABLE)? as u64;
            let cells = if room == 0 { return Err(TOO_LARGE) } else { cells(&xml) };
            match (cells.ok_or(UNREADABLE)?, is_strings) {
                (cells, true) => strings = cells,
                (cells, false) => sheets.push(cells),
            }
        }
    }
    sheets.retain(|cells| cells.iter().any(|cell| !cell.text.is_empty()));
    if sheets.len() > 1 {
        sheets.retain(|cells| cells.iter().filter_map(|it| it.text(&strings)).any(is_heading));
    }
    match &sheets[..] {
        [cells] => write(cells, &strings).map(Cow::Owned),
        [] => Err("no sheet of the workbook has the table's header"),
        // Another sheet could hold the row that keeps a folder private.
        _ => Err("several sheets of the workbook have the table's header; join them into one"),
    }
}

/// A sheet's cell, or a string that cells share.
#[derive(Default)]
struct Cell {
    row: usize,
    column: usize,
    /// `text` is the number of a shared string.
    is_shared: bool,
    text: String,
}

impl Cell {
    fn text<'a>(&'a self, strings: &'a [Self]) -> Option<&'a str> {
        let shared = || strings.get(self.text.trim().parse::<usize>().ok()?);
        Some(&if self.is_shared { shared()? } else { self }.text)
    }
}

fn attribute(tag: &BytesStart<'_>, name: &str) -> Option<String> {
    tag.attributes().flatten().find(|it| it.key.0 == name).map(|it| it.value.into_owned())
}

/// Reads the letters of a reference such as `AB12`.
fn column_of(reference: &str) -> Option<usize> {
    let letters = reference.bytes().take_while(u8::is_ascii_uppercase).take(4);
    letters.fold(0, |sum, it| sum * 26 + usize::from(it - b'A') + 1).checked_sub(1)
}

fn cells(xml: &str) -> Option<Vec<Cell>> {
    let (mut reader, mut cells) = (Reader::from_str(xml), Vec::<Cell>::new());
    reader.config_mut().expand_empty_elements = true;
    let (mut row, mut column, mut is_text, mut is_phonetic) = (0, 0, false, false);
    loop {
        let text = match reader.read_event().ok()? {
            Event::Start(tag) => {
                match tag.name().0.rsplit(':').next()? {
                    "row" => {
                        row = attribute(&tag, "r").map_or(Some(row + 1), |it| it.parse().ok())?;
                        column = 0;
                    }
                    "c" | "si" => {
                        column = attribute(&tag, "r").map_or(Some(column), |it| column_of(&it))?;
                        let is_shared = attribute(&tag, "t").is_some_and(|it| it == "s");
                        cells.push(Cell { row, column, is_shared, text: String::new() });
                        column += 1;
                    }
                    "t" | "v" => is_text = !is_phonetic,
                    name => is_phonetic |= name == "rPh",
                }
                (row <= ROWS_MAX).then_some(())?;
                continue;
            }
            Event::End(tag) => {
                (is_text, is_phonetic) = (false, is_phonetic && !tag.name().0.ends_with("rPh"));
                continue;
            }
            Event::Text(text) if is_text => text.xml10_content().into_owned(),
            Event::CData(text) if is_text => text.xml10_content().into_owned(),
            Event::GeneralRef(name) if is_text => match name.resolve_char_ref().ok()? {
                Some(character) => character.to_string(),
                None => resolve_xml_entity(&name.xml10_content())?.to_owned(),
            },
            Event::Eof => return Some(cells),
            _ => continue,
        };
        // Excel writes a carriage return in this form.
        cells.last_mut()?.text += &text.replace("_x000D_", "");
    }
}

fn write(cells: &[Cell], strings: &[Cell]) -> Result<Vec<u8>, &'static str> {
    let (mut csv, mut row, mut column) = ("\u{feff}".to_owned(), 1, 0);
    let mut is_taken = false;
    for cell in cells.iter().filter(|cell| !cell.text.is_empty()) {
        let text = cell.text(strings).ok_or(UNREADABLE)?;
        if cell.row > row {
            csv += &"\n".repeat(cell.row - row);
            (row, column, is_taken) = (cell.row, 0, false);
        }
        let is_next = cell.row == row && cell.column >= column + usize::from(is_taken);
        if !is_next || cell.column >= COLUMNS_MAX {
            return Err(UNREADABLE);
        }
        csv += &",".repeat(cell.column - column);
        csv.extend(["\"", &text.replace('"', "\"\""), "\""]);
        (column, is_taken) = (cell.column, true);
        if csv.len() as u64 > BYTES_MAX {
            return Err(TOO_LARGE);
        }
    }
    Ok(csv.into_bytes())
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, Write};

    use zip::write::{SimpleFileOptions, ZipWriter};

    use super::as_csv;

    fn convert(sheets: &[&str]) -> Result<String, &'static str> {
        let strings = "<sst><si><t>folder</t></si><si><r><t>R&amp;</t></r><r><t>\"D\"</t></r>\
                       <rPh><t>sound</t></rPh></si></sst>";
        let names = (1..).map(|number| format!("xl/worksheets/sheet{number}.xml"));
        let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
        for (name, xml) in names.zip(sheets).chain([("xl/sharedStrings.xml".to_owned(), &strings)])
        {
            archive.start_file(name, SimpleFileOptions::default()).unwrap();
            archive.write_all(xml.as_bytes()).unwrap();
        }
        let bytes = archive.finish().unwrap().into_inner();
        as_csv(&bytes, |cell| cell == "folder")
            .map(|csv| String::from_utf8(csv[3..].to_vec()).unwrap())
    }

    #[test]
    fn cells_keep_their_rows_and_columns_and_a_second_table_is_refused() {
        let sheet = r#"<x:sheetData><x:row r="1"><x:c r="A1" t="s"><x:v>0</x:v></x:c></x:row>
            <row r="3"><c r="A3"/><c r="B3" t="s"><v>1</v></c><c><f>1+1</f><v>2</v></c>
            <c r="E3" t="inlineStr"><is><t>a,b</t></is></c></row></x:sheetData>"#;
        let expected = "\"folder\"\n\n,\"R&\"\"D\"\"\",\"2\",,\"a,b\"";
        assert_eq!(convert(&[sheet, "<row><c/></row>"]).unwrap(), expected);
        let notes = "<row><c><v>1</v></c></row>";
        assert_eq!(convert(&[notes, sheet]).unwrap(), expected);
        assert!(convert(&[notes, notes]).unwrap_err().contains("no sheet"));
        assert!(convert(&[sheet, sheet]).unwrap_err().contains("several sheets"));
        for damaged in
            [">0<", "r=\"E3\"", "r=\"3\""].into_iter().zip([">2<", "r=\"A3\"", "r=\"x\""])
        {
            assert!(convert(&[&sheet.replace(damaged.0, damaged.1)]).is_err(), "{damaged:?}");
        }
    }
}
