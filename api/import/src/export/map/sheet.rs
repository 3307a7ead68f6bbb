//! Reads the rows of the map from a workbook, or from CSV as spreadsheets and editors save it.

use super::{Role, fold};

/// A title and empty rows may precede the header.
const HEADER_ROW_MAX: usize = 30;
/// Enough for the 16,384 columns of a spreadsheet, or for some thousand members.
const LINE_BYTES_MAX: usize = 128 << 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Column {
    Folder,
    Owner,
    Share,
    Members(Role),
    Exclude,
}

impl Column {
    fn of_heading(heading: &str) -> Option<Self> {
        // Further columns of members may be numbered, and any heading may have a remark.
        let heading = fold(heading.split('(').next()?).replace(|it: char| !it.is_alphabetic(), "");
        #[expect(clippy::match_same_arms, reason = "German headings have arms of their own")]
        Some(match heading.trim_end_matches('s') {
            "folder" | "path" | "directory" | "folderpath" | "foldername" => Self::Folder,
            "ordner" | "pfad" | "verzeichni" => Self::Folder,
            "owner" | "owneremail" | "besitzer" | "eigentümer" => Self::Owner,
            "share" | "teamshare" | "sharename" | "freigabe" => Self::Share,
            "reader" | "viewer" | "leser" => Self::Members(Role::Reader),
            "contributor" | "member" | "editor" | "writer" => Self::Members(Role::Contributor),
            "mitwirkende" | "mitglieder" | "bearbeiter" => Self::Members(Role::Contributor),
            "manager" | "admin" | "verwalter" => Self::Members(Role::Manager),
            "exclude" | "excluded" | "ausschließen" | "ausschliessen" => Self::Exclude,
            _ => return None,
        })
    }
}

pub(super) struct Row<'a> {
    /// Its first line.
    pub(super) number: u64,
    columns: &'a [Option<Column>],
    cells: Vec<String>,
    is_unclosed: bool,
    /// The header's cells, with the empty ones at its end.
    width: usize,
}

impl Row<'_> {
    pub(super) fn cells(&self, column: Column) -> impl Iterator<Item = &str> {
        let cells = self.columns.iter().zip(&self.cells);
        cells.filter(move |cell| *cell.0 == Some(column)).map(|cell| cell.1.as_str())
    }

    /// Also refuses shifted cells, which would give someone the role of the next column.
    pub(super) fn check(&self) -> Result<(), String> {
        if self.is_unclosed {
            return Err("a quotation mark is not closed".to_owned());
        }
        let is_control = |it: char| it.is_control() && !it.is_whitespace();
        if self.cells.iter().any(|cell| cell.contains(is_control)) {
            return Err("it has an invisible control character; type it again".to_owned());
        }
        let is_filled = |cell: &String| !cell.is_empty();
        let has_members = |at: usize| {
            matches!(self.columns[at], Some(Column::Members(_))) && is_filled(&self.cells[at])
        };
        let may_be_split = self.cells.len() > self.width
            && (1..self.columns.len()).any(|at| has_members(at - 1) && has_members(at));
        if may_be_split || self.cells.iter().skip(self.columns.len()).any(is_filled) {
            let advice = "put a list of members in quotation marks";
            return Err(format!("it has more cells than the header; {advice}"));
        }
        Ok(())
    }
}

/// Passes each row below the header to `visit`, and returns the unknown headings.
pub(super) fn read(bytes: &[u8], visit: &mut dyn FnMut(&Row)) -> Result<Vec<String>, String> {
    let bytes =
        crate::workbook::as_csv(bytes, |it| Column::of_heading(it) == Some(Column::Folder))?;
    let is_old_workbook = bytes.starts_with(b"\xd0\xcf\x11\xe0");
    let decoded = api_charset::decode_names(&bytes, None).filter(|_| !is_old_workbook);
    let decoded = decoded.ok_or("it is not text; in your spreadsheet, save it as CSV")?;
    if decoded.is_ambiguous {
        return Err("its character encoding is unclear; save it as CSV in UTF-8".to_owned());
    }
    let text = decoded.text.trim_start_matches('\u{feff}').trim_end_matches(['\0', '\x1a']);
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    if let Some(at) = text.lines().position(|line| line.len() > LINE_BYTES_MAX) {
        return Err(format!("line {} is longer than {LINE_BYTES_MAX} bytes", at + 1));
    }
    let (separator, position, mut headings) = find_header(&text).ok_or(
        "it has no header with the columns folder, and owner or share; start it with a line such \
         as: folder,owner,share,contributors,readers",
    )?;
    let width = headings.len();
    while headings.last().is_some_and(String::is_empty) {
        headings.pop();
    }
    let columns: Vec<_> = headings.iter().map(|it| Column::of_heading(it)).collect();
    for single in [Column::Folder, Column::Owner, Column::Share, Column::Exclude] {
        if columns.iter().filter(|column| **column == Some(single)).count() > 1 {
            return Err(format!("its header has two columns for the {single:?}").to_lowercase());
        }
    }
    for (number, cells, is_unclosed) in records(&text, separator).skip(position + 1) {
        let is_comment = cells[0].starts_with('#') && cells[1..].iter().all(String::is_empty);
        // Joined tables repeat their header.
        if !is_comment && !cells.starts_with(&headings) {
            visit(&Row { number, columns: &columns, cells, is_unclosed, width });
        }
    }
    let unknown = headings.into_iter().zip(&columns).filter(|it| it.1.is_none());
    Ok(unknown.map(|it| it.0).filter(|heading| !heading.is_empty()).collect())
}

/// Returns the separator, the header's position among the records, and its cells.
fn find_header(text: &str) -> Option<(u8, usize, Vec<String>)> {
    let is_header = |cells: &[String]| {
        let has = |column| cells.iter().any(|cell| Column::of_heading(cell) == Some(column));
        has(Column::Folder) && (has(Column::Owner) || has(Column::Share))
    };
    let headers = b",;\t|".iter().filter_map(|&separator| {
        let mut first = records(text, separator).take(HEADER_ROW_MAX).enumerate();
        first.find(|(_, record)| is_header(&record.1)).map(|(at, it)| (separator, at, it.1))
    });
    headers.min_by_key(|header| header.1)
}

/// Returns the records that are not empty: the line, the cells, and whether a quote is left open.
fn records(text: &str, separator: u8) -> impl Iterator<Item = (u64, Vec<String>, bool)> {
    let mut builder = csv::ReaderBuilder::new();
    builder.delimiter(separator).has_headers(false).flexible(true);
    let mut reader = builder.from_reader(text.as_bytes());
    let all = std::iter::from_fn(move || {
        let (start, mut record) = (reader.position().clone(), csv::StringRecord::new());
        // Text in memory has no read errors.
        reader.read_record(&mut record).ok().filter(|is_read| *is_read)?;
        let raw = text.get(start.byte() as usize..reader.position().byte() as usize)?;
        let empty_lines = raw.len() - raw.trim_start_matches('\n').len();
        // A quote after a space opens no cell, so the separators inside it have split the cell.
        let is_split = |cell: &str| cell.starts_with(' ') && cell.matches('"').count() == 1;
        let is_unclosed = raw.matches('"').count() % 2 == 1
            && record.iter().any(|it| it.contains('\n'))
            || record.iter().any(is_split);
        let cells: Vec<String> = record.iter().map(clean).collect();
        Some((start.line() + empty_lines as u64, cells, is_unclosed))
    });
    all.filter(|record| record.1.iter().any(|cell| !cell.is_empty()))
}

/// Removes invisible characters, and the quotes that follow a space or make Excel keep a text.
fn clean(cell: &str) -> String {
    let cell = cell.replace(['\u{200b}', '\u{200e}', '\u{200f}', '\u{feff}', '\u{ad}'], "");
    let cell = cell.trim();
    let quoted = cell.trim_start_matches('=').strip_prefix('"').and_then(|it| it.strip_suffix('"'));
    quoted.filter(|inner| !inner.contains('"')).unwrap_or(cell).trim().to_owned()
}
