//! The builder that normalises and limits extracted text.

use std::borrow::Cow;
use std::panic::{AssertUnwindSafe, catch_unwind};

pub use api_search_types::{Document, Segment, TEXT_BYTES_MAX};
use unicode_normalization::UnicodeNormalization;

use crate::error::ExtractError;
use crate::ocr::Recogniser;

/// The most pages and sections of one file. Text behind the last has neither.
const SEGMENTS_MAX: usize = 20_000;
/// The longest section name, in bytes.
const SECTION_BYTES_MAX: usize = 200;
/// How deep files inside files are followed.
const NESTING_MAX: u32 = 4;
/// The most files inside one file, at all levels together.
const NESTED_FILES_MAX: usize = 10_000;
/// The most bytes that one file decompresses to, at all levels together.
pub(crate) const EXPANDED_BYTES_MAX: u64 = 2 << 30;

/// The most columns of a table that are kept, as in Excel.
const COLUMNS_MAX: usize = 16_384;
/// A longer row with headings or paragraphs lays out a page, and keeps them.
const ROW_BYTES_MAX: usize = 4_000;
/// The most text that copies of repeated cells and rows add, so that they leave room for the rest.
const REPEATED_BYTES_MAX: usize = TEXT_BYTES_MAX / 8;

/// A table cell whose text has been appended.
pub(crate) struct RowCell {
    /// The offset of its text.
    pub(crate) start: usize,
    pub(crate) column: usize,
    /// How many adjacent columns have this text.
    pub(crate) repeats: usize,
}

/// How much of a file's text is read.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Coverage {
    /// For previews: no hidden content, tracked deletions, comments, speaker notes or embedded
    /// objects. A workbook gives no text, because its preview has a reader of its own.
    Shown,
    /// For search: everything except tracked deletions and Word's hidden text.
    #[default]
    Indexed,
    /// For content rules.
    All,
}

impl Coverage {
    /// Whether a table's row becomes one line. A content rule can match a single line of a cell.
    pub(crate) fn joins_rows(self) -> bool {
        self != Self::All
    }
}

/// Collects a [`Document`]. Text beyond the limit is dropped.
#[derive(Default)]
pub(crate) struct DocumentBuilder {
    document: Document,
    pub(crate) ocr: Recogniser,
    pub(crate) coverage: Coverage,
    depth: u32,
    nested_files: usize,
    expanded_bytes: u64,
    repeated_bytes: usize,
}

impl DocumentBuilder {
    pub(crate) fn covering(coverage: Coverage) -> Self {
        Self { coverage, ..Self::default() }
    }

    pub(crate) fn is_preview(&self) -> bool {
        self.coverage == Coverage::Shown
    }

    pub(crate) fn is_full(&self) -> bool {
        self.document.is_truncated
    }

    pub(crate) fn text(&self) -> &str {
        &self.document.text
    }

    pub(crate) fn is_nested(&self) -> bool {
        self.depth > 0
    }

    /// Records that a part of the file was not read. The first reason is kept.
    pub(crate) fn skip(&mut self, reason: ExtractError) {
        self.document.skipped.get_or_insert_with(|| reason.to_string());
    }

    /// Reads a part whose failure must not hide the rest of the file.
    pub(crate) fn attempt(&mut self, read: impl FnOnce(&mut Self) -> Result<(), ExtractError>) {
        let result = catch_unwind(AssertUnwindSafe(|| read(self)));
        if let Err(reason) = result.unwrap_or(Err(ExtractError::Crashed)) {
            self.skip(reason);
        }
    }

    /// Counts decompressed bytes against the limit of the outermost file.
    pub(crate) fn charge(&mut self, bytes: u64) -> Result<(), ExtractError> {
        self.expanded_bytes = self.expanded_bytes.saturating_add(bytes);
        if self.expanded_bytes > EXPANDED_BYTES_MAX { Err(ExtractError::Bomb) } else { Ok(()) }
    }

    /// Reads a file inside the current one, unless a limit is reached. Its name becomes a section.
    /// Its own pages and sections are left out, because they are not places in the outer file.
    pub(crate) fn nest(
        &mut self,
        name: &str,
        read: impl FnOnce(&mut Self) -> Result<(), ExtractError>,
    ) {
        let depth = std::mem::take(&mut self.depth);
        self.end_paragraph();
        self.push_heading(name);
        self.depth = depth + 1;
        self.nested_files += 1;
        if self.depth > NESTING_MAX {
            let reason = format!("files are nested more than {NESTING_MAX} levels deep");
            self.skip(ExtractError::Limit(reason));
        } else if self.nested_files > NESTED_FILES_MAX {
            let reason = format!("the file contains more than {NESTED_FILES_MAX} files");
            self.skip(ExtractError::Limit(reason));
        } else if !self.is_full() {
            self.attempt(|out| out.charge(0).and_then(|()| read(out)));
        }
        self.depth = depth;
        self.end_paragraph();
    }

    pub(crate) fn push(&mut self, text: &str) {
        if self.is_full() {
            return;
        }
        let text = normalise(text);
        let end = text.floor_char_boundary(TEXT_BYTES_MAX - self.document.text.len());
        self.document.text.push_str(&text[..end]);
        self.document.is_truncated = end < text.len();
    }

    /// Appends text and ends the paragraph.
    pub(crate) fn push_paragraph(&mut self, text: &str) {
        // The tabs before a table's first word are empty cells.
        if text.starts_with('\t') && text.lines().nth(1).is_some_and(|row| row.contains('\t')) {
            self.push(text.trim_end());
        } else {
            self.push(text.trim());
        }
        self.end_paragraph();
    }

    /// Rewrites the cells at the end of the text as one line, with a tab for each column. The line
    /// is written `repeats` times.
    pub(crate) fn join_row(&mut self, cells: &[RowCell], repeats: usize) {
        let Some(start) = cells.first().map(|cell| cell.start) else { return };
        if self.is_full() || !self.coverage.joins_rows() {
            return;
        }
        let row = self.document.text[start..].to_owned();
        let ends = cells.iter().skip(1).map(|cell| cell.start - start).chain([row.len()]);
        let texts: Vec<&str> =
            cells.iter().zip(ends).map(|(cell, end)| row[cell.start - start..end].trim()).collect();
        let earlier = self.document.segments.partition_point(|it| it.start <= start);
        let has_blocks =
            earlier < self.document.segments.len() || texts.iter().any(|it| it.contains("\n\n"));
        if has_blocks && (row.len() > ROW_BYTES_MAX || matches!(cells, [RowCell { column: 0, .. }]))
        {
            return;
        }
        self.document.segments.truncate(earlier);
        self.document.text.truncate(start);
        let mut tabs = 0;
        for (cell, text) in cells.iter().zip(texts).filter(|(_, text)| !text.is_empty()) {
            let text = Vec::from_iter(text.split_whitespace()).join(" ");
            let column = cell.column.min(COLUMNS_MAX);
            self.push(&"\t".repeat(column.saturating_sub(tabs)));
            self.separate(" ");
            self.push(&text);
            let copies = cell.repeats.saturating_sub(1).min(COLUMNS_MAX - column);
            tabs = column + self.push_copies(&format!("\t{text}"), copies);
        }
        if repeats > 1 && self.text().len() > start {
            let line = format!("\n{}", &self.text()[start..]);
            self.push_copies(&line, repeats - 1);
        }
        self.end_line();
    }

    /// Appends as many copies as the limit allows, and returns their number.
    fn push_copies(&mut self, text: &str, wanted: usize) -> usize {
        let copies = wanted.min((REPEATED_BYTES_MAX - self.repeated_bytes) / text.len().max(1));
        self.repeated_bytes += copies * text.len();
        self.push(&text.repeat(copies));
        if copies < wanted {
            self.skip(ExtractError::Limit("a table has too many repeated cells".to_owned()));
        }
        copies
    }

    /// Appends text in which any run of white space means one space, as in markup.
    pub(crate) fn push_collapsed(&mut self, text: &str) {
        for (index, word) in text.split(char::is_whitespace).enumerate() {
            if index > 0 {
                self.separate(" ");
            }
            self.push(word);
        }
    }

    /// Appends a separator unless the text already ends with white space.
    pub(crate) fn separate(&mut self, separator: &str) {
        if self.document.text.ends_with(|last: char| !last.is_whitespace()) {
            self.push(separator);
        }
    }

    pub(crate) fn end_line(&mut self) {
        if !self.document.text.is_empty() && !self.document.text.ends_with('\n') {
            self.push("\n");
        }
    }

    pub(crate) fn end_paragraph(&mut self) {
        self.end_line();
        if !self.document.text.is_empty() && !self.document.text.ends_with("\n\n") {
            self.push("\n");
        }
    }

    /// Starts a page, which has no section until [`Self::begin_section`].
    pub(crate) fn begin_page(&mut self, index: usize) {
        self.end_paragraph();
        self.begin(u32::try_from(index + 1).ok(), None);
    }

    /// Starts a section on the current page. An empty name only ends the current section.
    pub(crate) fn begin_section(&mut self, name: &str) {
        self.end_line();
        let name = normalise(name).split_whitespace().collect::<Vec<_>>().join(" ");
        let name = &name[..name.floor_char_boundary(SECTION_BYTES_MAX)];
        let page = self.document.segments.last().and_then(|segment| segment.page);
        self.begin(page, (!name.is_empty()).then(|| name.to_owned()));
    }

    /// Starts a section and appends its name as text.
    pub(crate) fn push_heading(&mut self, name: &str) {
        if !name.trim().is_empty() {
            self.begin_section(name);
            self.push_collapsed(name.trim());
            self.end_paragraph();
        }
    }

    /// Ends the current page and section.
    pub(crate) fn end_segment(&mut self) {
        self.end_paragraph();
        if self.document.segments.last().is_some_and(|it| it.page.is_some() || it.section.is_some())
        {
            self.begin(None, None);
        }
    }

    fn begin(&mut self, page: Option<u32>, section: Option<String>) {
        if self.is_full() || self.is_nested() {
            return;
        }
        let Document { text, segments, .. } = &mut self.document;
        let start = text.len();
        segments.pop_if(|last| last.start == start);
        match segments.len() {
            ..SEGMENTS_MAX => segments.push(Segment { start, page, section }),
            SEGMENTS_MAX => segments.push(Segment { start, page: None, section: None }),
            _ => {}
        }
    }

    pub(crate) fn finish(mut self) -> Document {
        let Document { text, segments, .. } = &mut self.document;
        text.truncate(text.trim_end().len());
        segments.retain(|segment| segment.start < text.len());
        self.document.scans = self.ocr.scans;
        self.document
    }
}

/// Removes the differences that a reader does not see but an index would.
pub(crate) fn normalise(text: &str) -> Cow<'_, str> {
    let (mut clean, mut rest) = (String::new(), text);
    loop {
        let (plain, other) = rest.split_at(count_plain_bytes(rest));
        if plain.len() == text.len() {
            return Cow::Borrowed(text);
        }
        clean.reserve(rest.len());
        clean.push_str(plain);
        let Some(c) = other.chars().next() else { break };
        rest = &other[c.len_utf8()..];
        match c {
            '\r' if rest.starts_with('\n') => {}
            '\r' | '\u{b}' | '\u{c}' | '\u{85}' | '\u{2028}' | '\u{2029}' => {
                clean.push('\n');
            }
            // Soft hyphen, zero-width space, direction marks, word joiner and byte order mark.
            '\u{ad}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2060}' | '\u{feff}' => {}
            '\u{a0}' | '\u{2007}' | '\u{2009}' | '\u{202f}' => clean.push(' '),
            // Ligatures and the presentation forms of Hebrew and Arabic letters.
            '\u{fb00}'..='\u{fdf0}' | '\u{fe70}'..='\u{fefc}' => clean.extend(c.nfkc()),
            _ if c.is_control() => clean.push(' '),
            _ => clean.push(c),
        }
    }
    Cow::Owned(if unicode_normalization::is_nfc(&clean) { clean } else { clean.nfc().collect() })
}

/// Returns the length of the printable ASCII, line feeds and tabs at the start of a text.
fn count_plain_bytes(text: &str) -> usize {
    text.bytes().position(|byte| !matches!(byte, b' '..=b'~' | b'\n' | b'\t')).unwrap_or(text.len())
}
