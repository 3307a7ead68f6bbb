//! XPS and OpenXPS (ECMA-388), whose pages hold runs of glyphs with their text and position.

use quick_xml::events::BytesStart;

use super::archive::{Archive, resolve};
use super::xml::{self, XmlEvent};
use crate::document::DocumentBuilder;
use crate::error::ExtractError;

/// A gap of this many ems between two runs separates words.
const WORD_GAP: f32 = 0.15;

pub(super) fn read(
    archive: &mut Archive<'_>,
    sequence: &str,
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    let mut pages = Vec::new();
    for document in sources(archive, sequence, "DocumentReference")? {
        pages.extend(sources(archive, &document, "PageContent")?);
    }
    for (index, page) in pages.iter().enumerate() {
        if !out.is_full() {
            out.begin_page(index);
            out.attempt(|out| read_page(&archive.required_text(page)?, out));
        }
    }
    Ok(())
}

fn sources(
    archive: &mut Archive<'_>,
    part: &str,
    element: &str,
) -> Result<Vec<String>, ExtractError> {
    let sources = xml::attributes(&archive.required_text(part)?, element, "Source")?;
    Ok(sources.iter().map(|source| resolve(part, source)).collect())
}

fn read_page(page: &str, out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    // The baseline, origin and width of the previous run.
    let mut previous: Option<(f32, f32, f32)> = None;
    xml::walk(page, |event| {
        let XmlEvent::Start("Glyphs", tag) = event else { return };
        let Some(text) = xml::attribute(tag, "UnicodeString") else {
            return out.skip(ExtractError::Unsupported);
        };
        let text = text.strip_prefix("{}").unwrap_or(&text);
        let number = |name| xml::attribute(tag, name).and_then(|value| value.parse().ok());
        let [x, y, em]: [f32; 3] =
            ["OriginX", "OriginY", "FontRenderingEmSize"].map(|name| number(name).unwrap_or(0.0));
        match previous {
            Some((baseline, ..)) if (y - baseline).abs() > em / 2.0 => out.end_line(),
            // Runs at one origin are placed by their transforms.
            Some((_, origin, width))
                if x == origin || (x - origin).abs() > width + WORD_GAP * em =>
            {
                out.separate(" ");
            }
            _ => {}
        }
        out.push(text);
        previous = Some((y, x, em * width(tag, text)));
    })?;
    // A page that is only a picture is probably a scan.
    if previous.is_none() && page.contains("ImageBrush") {
        return Err(ExtractError::Unsupported);
    }
    Ok(())
}

/// Returns the width of a run in ems. A glyph's width is estimated if only its font has it.
fn width(tag: &BytesStart<'_>, text: &str) -> f32 {
    let indices = xml::attribute(tag, "Indices").unwrap_or_default();
    let mut advances = indices.split(';').map(|glyph| glyph.split(',').nth(1)?.parse().ok());
    let estimate = |c: char| match c {
        'm' | 'w' | 'M' | 'W' | '@' | '%' | '\u{2e80}'.. => 95.0_f32,
        _ if c.is_uppercase() => 70.0,
        'i' | 'j' | 'l' | '.' | ',' => 28.0,
        'f' | 'r' | 't' => 38.0,
        'a' | 'c' | 'e' | 's' => 50.0,
        _ => 54.0,
    };
    text.chars().map(|c| advances.next().flatten().unwrap_or(estimate(c))).sum::<f32>() / 100.0
}
