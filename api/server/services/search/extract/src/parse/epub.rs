//! EPUB: the chapters in reading order.

use std::collections::BTreeMap;

use super::archive::{Archive, resolve};
use super::html;
use super::xml::{self, XmlEvent, attributes};
use crate::document::DocumentBuilder;
use crate::error::ExtractError;

pub(super) fn read(
    archive: &mut Archive<'_>,
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    let container = archive.required_text("META-INF/container.xml")?;
    let package = attributes(&container, "rootfile", "full-path")?.into_iter().next();
    let package = package.ok_or_else(|| ExtractError::corrupt("the book has no package file"))?;
    // Books without DRM also have this file, for their fonts.
    let encryption = archive.text("META-INF/encryption.xml")?.unwrap_or_default();
    let encrypted = attributes(&encryption, "CipherReference", "URI")?;
    let encrypted: Vec<String> = encrypted.iter().map(|uri| resolve("", uri)).collect();
    for reference in spine(&archive.required_text(&package)?)? {
        let name = resolve(&package, &reference);
        if encrypted.contains(&name) {
            return Err(ExtractError::Encrypted);
        }
        if !out.is_full()
            && let Some(chapter) = archive.text(&name)?
        {
            out.begin_section("");
            html::read(&chapter, out);
        }
    }
    Ok(())
}

/// Returns the references of the chapters.
fn spine(package: &str) -> Result<Vec<String>, ExtractError> {
    let mut items = BTreeMap::new();
    xml::walk(package, |event| {
        if let XmlEvent::Start("item", tag) = event {
            items.extend(xml::attribute(tag, "id").zip(xml::attribute(tag, "href")));
        }
    })?;
    let order = attributes(package, "itemref", "idref")?;
    Ok(order.iter().filter_map(|id| items.remove(id)).collect())
}
