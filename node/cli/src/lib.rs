//! What the two command lines share: exit codes, column layout and spelling suggestions.
//!
//! Never here: I/O, commands, messages.

/// The exit code of a command that did not succeed. The numbers are part of the manual.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    Failed = 1,
    Usage = 2,
    NotAllowed = 3,
    NotFound = 4,
    Conflict = 5,
    Unavailable = 6,
    Quota = 7,
    /// The command finished, but some data is lost. Only the server's commands use it.
    Incomplete = 8,
}

impl Exit {
    /// Returns the exit code for the status of an error response.
    pub const fn from_http_status(status: u16) -> Self {
        match status {
            400 | 422 => Self::Usage,
            401 | 403 => Self::NotAllowed,
            404 | 410 => Self::NotFound,
            409 | 412 => Self::Conflict,
            429 | 502..=504 => Self::Unavailable,
            507 => Self::Quota,
            _ => Self::Failed,
        }
    }
}

/// Returns the headings and the rows as lines, with two spaces between the columns.
///
/// `right` lists the right-aligned columns, counted from 0. `measure` returns the width of a cell.
pub fn align_columns(
    headings: &[String],
    rows: &[Vec<String>],
    right: &[usize],
    measure: fn(&str) -> usize,
) -> Vec<String> {
    let all = || std::iter::once(headings).chain(rows.iter().map(Vec::as_slice));
    let mut widths = vec![0_usize; headings.len()];
    for row in all() {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = measure(cell).max(*width);
        }
    }
    let line = |row: &[String]| {
        let cells = row.iter().zip(&widths).enumerate().map(|(column, (cell, width))| {
            let gap = " ".repeat(width - measure(cell));
            if right.contains(&column) { format!("{gap}{cell}") } else { format!("{cell}{gap}") }
        });
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    };
    all().map(line).collect()
}

/// Returns the candidate that `typed` most likely means, ignoring case.
pub fn closest<'a>(typed: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let typed = typed.trim().to_lowercase();
    let distance_max = (typed.chars().count() / 3).min(2);
    let distances = candidates
        .into_iter()
        .map(|name| (strsim::osa_distance(&typed, &name.to_lowercase()), name));
    distances.filter(|(distance, _)| *distance <= distance_max).min().map(|(_, name)| name)
}
