//! Finds the headings, paragraphs and tables in extracted text.

use api_search_types::preview::{Block, Preview};

use crate::document::Document;

/// The text of one preview.
const TEXT_BYTES_MAX: usize = 512 << 10;
/// Its lines and cells, each of which can become an element of the page.
const PARTS_MAX: usize = 50_000;

pub(super) fn of(document: &Document) -> Preview {
    let text = &document.text[..document.text.floor_char_boundary(TEXT_BYTES_MAX)];
    let text = text.match_indices(['\n', '\t']).nth(PARTS_MAX).map_or(text, |(at, _)| &text[..at]);
    let (mut blocks, mut offset, mut page) = (Vec::new(), 0, None);
    for paragraph in text.split_inclusive("\n\n") {
        let segment = document.locate(offset);
        offset += paragraph.len();
        let paragraph = paragraph.trim_start_matches('\n').trim_end();
        if paragraph.is_empty() {
            continue;
        }
        let previous = std::mem::replace(&mut page, segment.and_then(|segment| segment.page));
        if previous != page && !blocks.is_empty() {
            blocks.push(Block::PageBreak);
        }
        if segment.and_then(|segment| segment.section.as_deref()) == Some(paragraph) {
            blocks.push(Block::Heading(paragraph.to_owned()));
        } else {
            push_lines(paragraph, &mut blocks);
        }
    }
    let is_truncated = document.is_truncated || text.len() < document.text.len();
    Preview { blocks, is_truncated, ..Preview::default() }
}

/// Consecutive lines with tabs between their words are a table.
fn push_lines(paragraph: &str, blocks: &mut Vec<Block>) {
    let is_row = |line: &str| line.trim().contains('\t');
    let cells = |line: &&str| line.trim_end().split('\t').map(str::to_owned).collect();
    let lines: Vec<&str> = paragraph.lines().collect();
    blocks.extend(lines.chunk_by(|a, b| is_row(a) == is_row(b)).map(|lines| match lines {
        [first, _, ..] if is_row(first) => Block::Table(lines.iter().map(cells).collect()),
        _ => Block::Paragraph(lines.join("\n")),
    }));
}
