//! Writes CSV in which no cell runs as a formula when a spreadsheet opens it.

/// At the start of a file, it makes spreadsheets read the file as UTF-8.
pub const BYTE_ORDER_MARK: &str = "\u{feff}";
const FORMULA_STARTS: [char; 10] = ['=', '+', '-', '@', '＝', '＋', '－', '＠', '\t', '\r'];
/// Spreadsheets of some locales start a new cell after these, even between quotation marks.
const CELL_ENDS: [char; 4] = [';', '\t', '\r', '\n'];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LineEnd {
    Lf,
    CrLf,
}

/// Returns rows as CSV, with an apostrophe before whatever would be read as a formula.
pub fn encode_rows<R>(rows: impl IntoIterator<Item = R>, end: LineEnd) -> Vec<u8>
where
    R: IntoIterator<Item: AsRef<str>>,
{
    let terminator = match end {
        LineEnd::Lf => csv::Terminator::Any(b'\n'),
        LineEnd::CrLf => csv::Terminator::CRLF,
    };
    let mut builder = csv::WriterBuilder::new();
    let mut writer = builder.terminator(terminator).flexible(true).from_writer(Vec::new());
    for row in rows {
        let cells = row.into_iter().map(|cell| escape_formulas(cell.as_ref()));
        writer.write_record(cells).expect("memory can be written");
    }
    writer.into_inner().expect("memory can be written")
}

/// Returns each character, and whether a formula or an escaped formula starts there.
fn mark_formulas(cell: &str) -> impl Iterator<Item = (char, bool)> {
    let mut is_start = true;
    cell.char_indices().map(move |(at, sign)| {
        let is_formula =
            is_start && cell[at..].trim_start_matches('\'').starts_with(FORMULA_STARTS);
        is_start = CELL_ENDS.contains(&sign) || (is_start && matches!(sign, ' ' | '"'));
        (sign, is_formula)
    })
}

pub(crate) fn escape_formulas(cell: &str) -> String {
    // Nearly all cells of an audit export take this path.
    let is_plain = cell.starts_with(|first: char| first.is_ascii_alphanumeric() || first == '{')
        && !cell.bytes().any(|byte| matches!(byte, b';' | b'\t' | b'\r' | b'\n'));
    if is_plain {
        return cell.to_owned();
    }
    let escape =
        |(sign, is_formula): (char, bool)| is_formula.then_some('\'').into_iter().chain([sign]);
    mark_formulas(cell).flat_map(escape).collect()
}

/// Removes the apostrophes that [`encode_rows`] has added to a cell.
pub fn unescape_formulas(cell: &str) -> String {
    mark_formulas(cell).filter(|mark| *mark != ('\'', true)).map(|(sign, _)| sign).collect()
}
