//! A stream of XML events. It expands no external or custom entities.

use quick_xml::escape::resolve_predefined_entity;
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};

use crate::error::ExtractError;

/// An event. Element names have no namespace prefix.
pub(crate) enum XmlEvent<'a> {
    Start(&'a str, &'a BytesStart<'a>),
    End(&'a str),
    Text(&'a str),
}

/// Calls `visit` for each event, in document order.
pub(crate) fn walk(xml: &str, mut visit: impl FnMut(XmlEvent<'_>)) -> Result<(), ExtractError> {
    let mut reader = Reader::from_str(xml);
    reader.config_mut().expand_empty_elements = true;
    loop {
        match reader.read_event().map_err(ExtractError::corrupt)? {
            Event::Start(tag) => visit(XmlEvent::Start(local(tag.name().0), &tag)),
            Event::End(tag) => visit(XmlEvent::End(local(tag.name().0))),
            Event::Text(text) => visit(XmlEvent::Text(&text)),
            Event::CData(text) => visit(XmlEvent::Text(&text)),
            Event::GeneralRef(entity) => match entity.resolve_char_ref() {
                Ok(Some(c)) => visit(XmlEvent::Text(c.encode_utf8(&mut [0; 4]))),
                _ => visit(XmlEvent::Text(resolve_predefined_entity(&entity).unwrap_or(" "))),
            },
            Event::Eof => return Ok(()),
            _ => {}
        }
    }
}

/// Returns the value of the attribute with this name, whatever its namespace.
pub(crate) fn attribute(tag: &BytesStart<'_>, name: &str) -> Option<String> {
    let found = tag.attributes().flatten().find(|attribute| local(attribute.key.0) == name)?;
    Some(found.normalized_value(XmlVersion::default()).ok()?.into_owned())
}

/// Returns the values that an attribute has in all elements of one name.
pub(super) fn attributes(
    text: &str,
    element: &str,
    key: &str,
) -> Result<Vec<String>, ExtractError> {
    let mut values = Vec::new();
    walk(text, |event| match event {
        XmlEvent::Start(name, tag) if name == element => {
            values.extend(attribute(tag, key));
        }
        _ => {}
    })?;
    Ok(values)
}

pub(super) fn local(name: &str) -> &str {
    name.split_once(':').map_or(name, |(_, local)| local)
}
