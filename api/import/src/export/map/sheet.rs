//! Recognizes the map's columns, and checks the shape of its rows.

use api_tables::{HeaderRule, QuoteError, Table};

use super::{Role, fold};

pub(super) const HEADER: HeaderRule =
    HeaderRule { score: score_header, example: "folder,owner,share,contributors,readers" };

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
    quote_error: Option<QuoteError>,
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
        if let Some(error) = self.quote_error {
            return Err(error.to_string());
        }
        let is_damaged = |sign: char| {
            sign == char::REPLACEMENT_CHARACTER || (sign.is_control() && !sign.is_whitespace())
        };
        if self.cells.iter().any(|cell| cell.contains(is_damaged)) {
            return Err("it has an invisible or damaged character; type it again".to_owned());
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
pub(super) fn read(table: &Table, visit: &mut dyn FnMut(&Row)) -> Result<Vec<String>, String> {
    let columns: Vec<_> = table.headings().iter().map(|it| Column::of_heading(it)).collect();
    for single in [Column::Folder, Column::Owner, Column::Share, Column::Exclude] {
        if columns.iter().filter(|column| **column == Some(single)).count() > 1 {
            return Err(format!("its header has two columns for the {single:?}").to_lowercase());
        }
    }
    let width = table.header.cells.len();
    for row in table.rows() {
        let api_tables::Row { line, cells, quote_error } =
            row.map_err(|error| error.to_string())?;
        let is_comment = cells[0].starts_with('#') && cells[1..].iter().all(String::is_empty);
        if !is_comment {
            visit(&Row { number: line, columns: &columns, cells, quote_error, width });
        }
    }
    let headings = table.headings().iter().zip(&columns);
    let unknown = headings.filter(|(heading, column)| column.is_none() && !heading.is_empty());
    Ok(unknown.map(|(heading, _)| heading.clone()).collect())
}

fn score_header(cells: &[String]) -> usize {
    let has = |column| cells.iter().any(|cell| Column::of_heading(cell) == Some(column));
    usize::from(has(Column::Folder) && (has(Column::Owner) || has(Column::Share)))
}
