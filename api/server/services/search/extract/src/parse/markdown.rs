//! Markdown: the text as written, with a section for each heading.

use crate::document::DocumentBuilder;

pub(super) fn read(text: &str, out: &mut DocumentBuilder) {
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n");
    let mut lines = text.split_inclusive('\n').peekable();
    // The marker that ends the current code block, or the front matter.
    let mut fence = None;
    if let Some(line) = lines.next_if_eq(&"---\n") {
        out.push(line);
        fence = text.contains("\n---").then_some("---");
    }
    while let Some(line) = lines.next() {
        let trimmed = line.trim();
        if let Some(marker) = fence {
            fence = fence.filter(|_| !trimmed.starts_with(marker));
        } else if let Some(marker) = opening_fence(trimmed) {
            fence = Some(marker);
        } else if let Some(heading) = prefixed_heading(line) {
            out.begin_section(heading);
        } else if !trimmed.is_empty() && lines.peek().is_some_and(|next| is_underline(next)) {
            out.begin_section(trimmed);
        }
        out.push(line);
    }
}

fn opening_fence(line: &str) -> Option<&'static str> {
    ["```", "~~~"].into_iter().find(|marker| line.starts_with(marker))
}

fn prefixed_heading(line: &str) -> Option<&str> {
    let name = line.trim_start_matches('#');
    let level = line.len() - name.len();
    let name = name.strip_prefix([' ', '\t']).filter(|_| (1..=6).contains(&level))?.trim();
    // Closing hashes follow a space, unlike the one in "C#".
    Some(name.trim_end_matches('#').strip_suffix(' ').unwrap_or(name))
}

fn is_underline(line: &str) -> bool {
    let line = line.trim_end();
    line.len() >= 3 && ['=', '-'].iter().any(|mark| line.chars().all(|c| c == *mark))
}
