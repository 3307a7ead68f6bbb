//! Removes hidden elements from the XML of slides and of OpenDocument files.

use std::collections::{BTreeMap, BTreeSet};

use quick_xml::Reader;
use quick_xml::events::{BytesStart, Event};

use crate::error::ExtractError;
use crate::parse::xml::{self, XmlEvent, local};

/// The longest chain of parent styles that is followed.
const STYLE_DEPTH_MAX: usize = 32;
const SHAPES: &[&str] = &["sp", "grpSp", "graphicFrame", "pic", "cxnSp"];

/// What a start tag removes.
enum Removal {
    Nothing,
    Element,
    /// The closest enclosing element with one of these names.
    Ancestor(&'static [&'static str]),
    /// Starts or stops the removal of all text that follows.
    Text(bool),
}

fn remove(
    xml: &str,
    mut decide: impl FnMut(&str, &BytesStart<'_>) -> Removal,
) -> Result<String, ExtractError> {
    let xml = xml.trim_start_matches('\u{feff}');
    let mut reader = Reader::from_str(xml);
    reader.config_mut().expand_empty_elements = true;
    // Each open element's name, its offset in `kept`, and whether it is removed.
    let mut open: Vec<(String, usize, bool)> = Vec::new();
    let (mut kept, mut copied, mut removes_text) = (String::new(), 0, false);
    loop {
        let event = reader.read_event().map_err(ExtractError::corrupt)?;
        let (offset, end) = (kept.len(), reader.buffer_position() as usize);
        kept.push_str(xml.get(copied..end).unwrap_or_default());
        copied = end;
        match event {
            Event::Start(tag) => {
                let name = local(tag.name().0);
                let removal = decide(name, &tag);
                open.push((name.to_owned(), offset, matches!(removal, Removal::Element)));
                if let Removal::Text(is_removed) = removal {
                    removes_text = is_removed;
                } else if let Removal::Ancestor(names) = removal
                    && let Some(ancestor) = open.iter_mut().rfind(|it| names.contains(&&*it.0))
                {
                    ancestor.2 = true;
                }
            }
            Event::End(_) => {
                if let Some((_, start, true)) = open.pop() {
                    kept.truncate(start);
                }
            }
            Event::Eof => {
                kept.truncate(open.iter().find(|it| it.2).map_or(kept.len(), |it| it.1));
                return Ok(kept);
            }
            _ if removes_text => kept.truncate(offset),
            _ => {}
        }
    }
}

/// Returns a PowerPoint slide without its hidden shapes.
pub(in crate::parse) fn shown_slide(xml: &str) -> Result<String, ExtractError> {
    remove(xml, |name, tag| match (name, xml::attribute(tag, "hidden").as_deref()) {
        ("cNvPr", Some("1" | "true")) => Removal::Ancestor(SHAPES),
        _ => Removal::Nothing,
    })
}

/// Returns a part of an OpenDocument file without hidden text and slides, tracked deletions,
/// comments, speaker notes, embedded objects and sheets. `styles` has the file's shared styles.
pub(in crate::parse) fn shown_open_document(
    xml: &str,
    styles: &str,
) -> Result<String, ExtractError> {
    let hidden_styles = hidden_styles([styles, xml])?;
    let (mut region, mut deletions, mut open) = (String::new(), BTreeSet::new(), BTreeSet::new());
    remove(xml, |name, tag| {
        let get = |name| xml::attribute(tag, name).unwrap_or_default();
        match name {
            "changed-region" => region = get("id"),
            "deletion" => deletions.extend([region.clone()]),
            // LibreOffice may leave deleted text in place, between these two marks.
            "change-start" if deletions.contains(&get("change-id")) => {
                open.insert(get("change-id"));
                return Removal::Text(true);
            }
            "change-end" if open.remove(&get("change-id")) => {
                return Removal::Text(!open.is_empty());
            }
            "hidden-paragraph" if get("is-hidden") != "false" => {
                return Removal::Ancestor(&["p", "h"]);
            }
            "annotation" | "notes" | "object" | "object-ole" | "spreadsheet" => {
                return Removal::Element;
            }
            _ => {}
        }
        let is_hidden = get("is-hidden") == "true"
            || matches!(&*get("display"), "none" | "false")
            || hidden_styles.contains(&get("style-name"));
        if is_hidden { Removal::Element } else { Removal::Nothing }
    })
}

/// Returns the styles that hide text or a slide, themselves or through a parent.
fn hidden_styles(parts: [&str; 2]) -> Result<BTreeSet<String>, ExtractError> {
    let (mut parents, mut hides, mut style) = (BTreeMap::new(), BTreeMap::new(), None);
    for part in parts {
        xml::walk(part, |event| match event {
            XmlEvent::Start("style", tag) => {
                style = xml::attribute(tag, "name");
                parents.extend(style.clone().zip(xml::attribute(tag, "parent-style-name")));
            }
            XmlEvent::End("style") => style = None,
            XmlEvent::Start("text-properties" | "drawing-page-properties", tag) => {
                let value = xml::attribute(tag, "display").or(xml::attribute(tag, "visibility"));
                let is_hidden = value.map(|it| !matches!(&*it, "true" | "visible"));
                hides.extend(style.clone().zip(is_hidden));
            }
            _ => {}
        })?;
    }
    let is_hidden = |name: &&String| {
        let chain = std::iter::successors(Some(*name), |name| parents.get(*name));
        chain.take(STYLE_DEPTH_MAX).find_map(|name| hides.get(name)) == Some(&true)
    };
    Ok(parents.keys().chain(hides.keys()).filter(is_hidden).cloned().collect())
}
