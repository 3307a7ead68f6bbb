//! Collects the cells of sheets within the limits of a preview.

use api_search_types::preview::{Preview, Sheet};

use crate::parse::hidden::cells::HiddenCells;

pub(super) const ROWS_MAX: usize = 2_000;
pub(super) const COLUMNS_MAX: usize = 100;
const SHEETS_MAX: usize = 100;
/// The rows times the columns of a sheet, which a browser has to lay out.
const SHEET_CELLS_MAX: usize = 50_000;
const CELL_BYTES_MAX: usize = 2_000;
/// The text of all sheets, with [`CELL_OVERHEAD`] for each cell.
const BYTES_MAX: usize = 4 << 20;
const CELL_OVERHEAD: usize = 3;

#[derive(Default)]
pub(super) struct Grid {
    preview: Preview,
    /// The columns of the last sheet, while it accepts cells.
    columns: Option<usize>,
    bytes: usize,
}

impl Grid {
    /// Starts a sheet. The cells of a hidden sheet are dropped.
    pub(super) fn begin_sheet(&mut self, name: &str, is_visible: bool) {
        let has_room = self.preview.sheets.len() < SHEETS_MAX && self.bytes < BYTES_MAX;
        self.preview.is_truncated |= is_visible && !has_room;
        self.columns = (is_visible && has_room).then_some(0);
        if self.columns.is_some() {
            let name = name[..name.floor_char_boundary(CELL_BYTES_MAX)].to_owned();
            self.preview.sheets.push(Sheet { name, rows: Vec::new() });
        }
    }

    /// Sets cells by row and column. Hidden rows and columns leave no gap.
    pub(super) fn fill(
        &mut self,
        cells: impl IntoIterator<Item = (usize, usize, String)>,
        hidden: &HiddenCells,
    ) {
        for (row, column, text) in cells {
            if let Some((row, column)) = hidden.place(row, column)
                && !self.set(row, column, &text)
            {
                break;
            }
        }
    }

    /// Sets a cell, counted from 0. Returns whether the sheet accepts more.
    pub(super) fn set(&mut self, row: usize, column: usize, text: &str) -> bool {
        let Preview { sheets, is_truncated, .. } = &mut self.preview;
        let (Some(columns), Some(sheet)) = (self.columns, sheets.last_mut()) else { return false };
        if text.is_empty() || column >= COLUMNS_MAX {
            *is_truncated |= !text.is_empty();
            return true;
        }
        let (rows, columns) =
            (sheet.rows.len().max(row.saturating_add(1)), columns.max(column + 1));
        if rows > ROWS_MAX || rows * columns > SHEET_CELLS_MAX || self.bytes >= BYTES_MAX {
            (*is_truncated, self.columns) = (true, None);
            return false;
        }
        self.columns = Some(columns);
        sheet.rows.resize(rows, Vec::new());
        let cells = &mut sheet.rows[row];
        let added = (column + 1).saturating_sub(cells.len());
        cells.resize(cells.len() + added, String::new());
        let kept = &text[..text.floor_char_boundary(CELL_BYTES_MAX)];
        *is_truncated |= kept.len() < text.len();
        self.bytes += kept.len() + added * CELL_OVERHEAD;
        kept.clone_into(&mut cells[column]);
        true
    }

    pub(super) fn finish(self) -> Preview {
        self.preview
    }
}
