//! Reads small XML request bodies into a tree, and writes XML text.

use api_http::body_limit::BodyLimit;
use api_ops::meta::table::dav::PropertyName;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, StatusCode, header};
use quick_xml::escape::{resolve_xml_entity, unescape};
use quick_xml::events::{BytesStart, Event};
use quick_xml::name::{NamespaceResolver, ResolveResult};
use quick_xml::{NsReader, XmlVersion};

use super::error::DavError;
use super::xml_name::is_name;

pub(super) const DECLARATION: &str = "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n";
pub(super) const DAV: &str = "DAV:";
const XML_NAMESPACE: &str = "http://www.w3.org/XML/1998/namespace";
const XMLNS_NAMESPACE: &str = "http://www.w3.org/2000/xmlns/";

const DEPTH_MAX: usize = 32;
/// Elements and attributes in a body.
const NAMES_MAX: usize = 10_000;
/// Bytes of a namespace, which is copied for every name that uses it.
const NAMESPACE_MAX: usize = 512;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Element {
    pub(super) name: PropertyName,
    attributes: Vec<(PropertyName, String)>,
    children: Vec<Node>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Node {
    Element(Element),
    Text(String),
}

impl Element {
    /// Returns the local name of an element in the `DAV:` namespace, and "" for any other.
    pub(super) fn dav_name(&self) -> &str {
        if self.name.namespace == DAV { &self.name.local } else { "" }
    }

    pub(super) fn elements(&self) -> impl Iterator<Item = &Self> {
        self.children.iter().filter_map(|node| match node {
            Node::Element(element) => Some(element),
            Node::Text(_) => None,
        })
    }

    /// Returns the first child with this name in the `DAV:` namespace.
    pub(super) fn child(&self, local: &str) -> Option<&Self> {
        self.elements().find(|element| element.dav_name() == local)
    }

    /// Returns the text directly in the element.
    pub(super) fn text(&self) -> String {
        let texts = self.children.iter().filter_map(|node| match node {
            Node::Text(text) => Some(text.as_str()),
            Node::Element(_) => None,
        });
        texts.collect()
    }

    /// Returns XML that means the same in any document, because it declares all its namespaces.
    pub(super) fn to_xml(&self) -> String {
        let mut out = open_tag(&self.name);
        for (index, (name, value)) in self.attributes.iter().enumerate() {
            let prefix = match name.namespace.as_str() {
                "" => String::new(),
                XML_NAMESPACE => "xml:".to_owned(),
                other => format!("xmlns:a{index}=\"{}\" a{index}:", escaped(other)),
            };
            out += &format!(" {prefix}{}=\"{}\"", name.local, escaped(value));
        }
        format!("{out}>{}</{}>", self.content_xml(), self.name.local)
    }

    /// Like [`Self::to_xml`], without the element's own tags.
    pub(super) fn content_xml(&self) -> String {
        let nodes = self.children.iter().map(|node| match node {
            Node::Element(element) => element.to_xml(),
            Node::Text(text) => escaped(text),
        });
        nodes.collect()
    }
}

fn open_tag(name: &PropertyName) -> String {
    format!("<{} xmlns=\"{}\"", name.local, escaped(&name.namespace))
}

pub(super) fn empty_element(name: &PropertyName) -> String {
    open_tag(name) + "/>"
}

fn is_xml_character(character: char) -> bool {
    matches!(character, '\t' | '\n' | '\r' | ' '..='\u{fffd}' | '\u{10000}'..)
}

/// Appends text or an attribute's value. Characters that XML cannot carry are replaced.
pub(super) fn push_escaped(out: &mut String, text: &str) {
    for character in text.chars() {
        match character {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\t' => out.push_str("&#9;"),
            '\n' => out.push_str("&#10;"),
            '\r' => out.push_str("&#13;"),
            _ if is_xml_character(character) => out.push(character),
            _ => out.push(char::REPLACEMENT_CHARACTER),
        }
    }
}

pub(super) fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    push_escaped(&mut out, text);
    out
}

pub(super) fn response(status: StatusCode, body: impl Into<Body>) -> Response {
    let body: Body = body.into();
    (status, [(header::CONTENT_TYPE, "application/xml; charset=utf-8")], body).into_response()
}

/// Reads a body whose root must be `root` in the `DAV:` namespace. Returns `None` if it is empty.
pub(super) async fn read(
    headers: &HeaderMap,
    body: &mut Body,
    root: &str,
) -> Result<Option<Element>, DavError> {
    match read_any(headers, body).await? {
        Some(element) if element.dav_name() != root => {
            Err(invalid(&format!("its root must be DAV:{root}")))
        }
        document => Ok(document),
    }
}

/// Like [`read`], with any root.
pub(super) async fn read_any(
    headers: &HeaderMap,
    body: &mut Body,
) -> Result<Option<Element>, DavError> {
    let bytes =
        api_http::extract::read_body(headers, std::mem::take(body), BodyLimit::DavXml).await?;
    if bytes.trim_ascii().is_empty() {
        return Ok(None);
    }
    let text = std::str::from_utf8(&bytes).map_err(|_| invalid("it is not UTF-8"))?;
    parse(text).map(Some).map_err(invalid)
}

fn invalid(cause: &str) -> DavError {
    DavError::bad_request(format!("The XML body is invalid: {cause}."))
}

/// Returns whether stored XML can be part of a response. Release 0.2.0 accepted invalid names.
pub(super) fn is_well_formed(content: &str) -> bool {
    parse(&format!("<a>{content}</a>")).is_ok()
}

const MALFORMED: &str = "it is not well-formed";

fn parse(text: &str) -> Result<Element, &'static str> {
    let mut reader = NsReader::from_str(text.trim_start_matches('\u{feff}'));
    reader.config_mut().expand_empty_elements = true;
    let (mut open, mut root, mut names): (Vec<Element>, _, usize) = (Vec::new(), None, 0);
    loop {
        let text = match reader.read_event().map_err(|_| MALFORMED)? {
            Event::Start(tag) => {
                let element = start_element(reader.resolver(), &tag)?;
                names += 1 + element.attributes.len();
                if open.len() >= DEPTH_MAX || names > NAMES_MAX {
                    return Err("it has too many elements, or they are nested too deeply");
                }
                open.push(element);
                continue;
            }
            Event::End(_) => {
                let element = open.pop().ok_or(MALFORMED)?;
                match open.last_mut() {
                    Some(parent) => parent.children.push(Node::Element(element)),
                    None if root.is_none() => root = Some(element),
                    None => return Err(MALFORMED),
                }
                continue;
            }
            Event::Text(text) => text.xml10_content().into_owned(),
            Event::CData(data) => data.xml10_content().into_owned(),
            Event::GeneralRef(name) => match name.resolve_char_ref().map_err(|_| MALFORMED)? {
                Some(character) => character.to_string(),
                None => resolve_xml_entity(&name.xml10_content()).ok_or(MALFORMED)?.to_owned(),
            },
            Event::DocType(_) => return Err("document types and entities are not accepted"),
            Event::Eof => return root.filter(|_| open.is_empty()).ok_or(MALFORMED),
            _ => continue,
        };
        if !text.chars().all(is_xml_character) {
            return Err(MALFORMED);
        }
        match open.last_mut() {
            Some(parent) => match parent.children.last_mut() {
                Some(Node::Text(before)) => before.push_str(&text),
                _ => parent.children.push(Node::Text(text)),
            },
            None if text.trim().is_empty() => {}
            None => return Err(MALFORMED),
        }
    }
}

fn start_element(
    resolver: &NamespaceResolver,
    tag: &BytesStart<'_>,
) -> Result<Element, &'static str> {
    let mut attributes: Vec<(PropertyName, String)> = Vec::new();
    for (count, attribute) in tag.attributes().enumerate() {
        let attribute = attribute.map_err(|_| MALFORMED)?;
        if count >= 256 {
            return Err("an element has too many attributes");
        }
        if attribute.key.as_namespace_binding().is_some() {
            if attribute.key.prefix().is_some() && attribute.value.is_empty() {
                return Err("a prefix is bound to an empty namespace");
            }
            continue;
        }
        let (namespace, local) = resolver.resolve_attribute(attribute.key);
        let name = expanded_name(namespace, local.into_inner())?;
        let value = attribute.normalized_value(XmlVersion::Implicit1_0).map_err(|_| MALFORMED)?;
        if name.namespace == XMLNS_NAMESPACE || attributes.iter().any(|(other, _)| *other == name) {
            return Err(MALFORMED);
        }
        attributes.push((name, value.into_owned()));
    }
    let (namespace, local) = resolver.resolve_element(tag.name());
    let name = expanded_name(namespace, local.into_inner())?;
    // These cannot be written back as a default namespace.
    if [XML_NAMESPACE, XMLNS_NAMESPACE].contains(&name.namespace.as_str()) {
        return Err("an element is in a reserved namespace");
    }
    Ok(Element { name, attributes, children: Vec::new() })
}

/// Checks a name, because it is written into the responses of other users.
fn expanded_name(namespace: ResolveResult<'_>, local: &str) -> Result<PropertyName, &'static str> {
    let namespace = match namespace {
        ResolveResult::Bound(raw) => {
            unescape(raw.into_inner()).map_err(|_| MALFORMED)?.into_owned()
        }
        ResolveResult::Unbound => String::new(),
        ResolveResult::Unknown(_) => return Err("a namespace prefix is not declared"),
    };
    // No URI has these characters, and parsers use them to join a namespace and a name.
    let is_uri = namespace.chars().all(|c| c > ' ' && c != '}' && is_xml_character(c));
    if !is_name(local) || !is_uri || namespace.len() > NAMESPACE_MAX {
        return Err("a name or namespace is invalid or too long");
    }
    Ok(PropertyName { namespace, local: local.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn hostile_and_malformed_documents_are_rejected() {
        let deep = "<a>".repeat(33) + &"</a>".repeat(33);
        let doctype = "<!DOCTYPE a [<!ENTITY x 'y'>]><a>&x;</a>";
        let invalid = ["<a>", "<a/><b/>", "<a>&x;</a>", "<a>&#1;</a>", "<p:a/>", "<a xmlns:p=''/>"];
        for text in invalid.into_iter().chain([doctype, "<1/>", "x<a/>", &deep]) {
            assert!(parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn whatever_is_accepted_is_written_back_with_the_same_meaning() {
        let pieces = [
            "<p:b>",
            "</p:b>",
            "<c xmlns='urn:&amp;' p:k='&quot;&#10;' xml:lang='de'/>",
            "<d xmlns=''/>",
            "&lt;&#65536;\r\n",
            "<![CDATA[<&]]>",
            "<!-- x -->",
            "&",
        ];
        let mut accepted = 0;
        for seed in 0..2_000_u32 {
            let random = node_base::sha256(&seed.to_le_bytes()).0;
            let chosen = random[1..].iter().take(usize::from(random[0] % 8));
            let content: String = chosen.map(|byte| pieces[usize::from(byte % 8)]).collect();
            let Ok(element) = parse(&format!("<a xmlns:p='urn:p'>{content}</a>")) else { continue };
            assert_eq!(parse(&element.to_xml()), Ok(element), "seed {seed}");
            accepted += 1;
        }
        assert!(accepted > 200, "{accepted}");
    }
}
