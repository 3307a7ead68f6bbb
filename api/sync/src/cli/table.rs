//! Lists in aligned columns.

use console::{Alignment, measure_text_width, pad_str};

use crate::cli::output::harmless;

/// Rows of text under headings.
#[derive(Debug)]
pub(crate) struct Table {
    headings: Vec<String>,
    /// The columns that hold numbers.
    right: Vec<usize>,
    rows: Vec<Vec<String>>,
}

impl Table {
    pub(crate) fn new(headings: &[&str]) -> Self {
        let headings = headings.iter().map(|&heading| heading.to_owned()).collect();
        Self { headings, right: Vec::new(), rows: Vec::new() }
    }

    /// Aligns these columns, counted from 0, to the right.
    #[must_use]
    pub(crate) fn right(self, columns: &[usize]) -> Self {
        Self { right: columns.to_vec(), ..self }
    }

    pub(crate) fn row(&mut self, cells: &[&str]) {
        // A name must not start a new row or column.
        let clean = |cell: &&str| harmless(cell).replace('\n', "\u{FFFD}");
        self.rows.push(cells.iter().map(clean).collect());
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// The headings and rows, for a terminal.
    pub(crate) fn aligned(&self) -> Vec<String> {
        let rows = || std::iter::once(&self.headings).chain(&self.rows);
        let mut widths = vec![0; self.headings.len()];
        for row in rows() {
            for (width, cell) in widths.iter_mut().zip(row) {
                *width = measure_text_width(cell).max(*width);
            }
        }
        let line = |row: &Vec<String>| {
            let cells = row.iter().zip(&widths).enumerate().map(|(column, (cell, width))| {
                let is_number = self.right.contains(&column);
                let side = if is_number { Alignment::Right } else { Alignment::Left };
                pad_str(cell, *width, side, None).into_owned()
            });
            cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
        };
        rows().map(line).collect()
    }

    /// The rows alone, with tabs between the cells, for a pipe.
    pub(crate) fn tab_separated(&self) -> Vec<String> {
        self.rows.iter().map(|row| row.join("\t")).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::Table;

    #[test]
    fn columns_line_up_with_wide_and_control_characters() {
        let mut table = Table::new(&["NAME", "SIZE", "ROLE"]).right(&[1]);
        table.row(&["報告書", "5 B", "owner"]);
        table.row(&["a\tb\n", "10.0 MB", "reader"]);
        let expected = [
            "NAME       SIZE  ROLE",
            "報告書      5 B  owner",
            "a\u{FFFD}b\u{FFFD}    10.0 MB  reader",
        ];
        assert_eq!(table.aligned(), expected);
        assert_eq!(table.tab_separated()[0], "報告書\t5 B\towner");
    }
}
