//! What a PDF shows besides its pages: notes, the values of form fields, and attached files.

use std::collections::BTreeSet;

use hayro::hayro_syntax::object::{Array, Dict, Name, Object, ObjectIdentifier, Stream};
use hayro::hayro_syntax::page::Page;
use hayro::hayro_syntax::xref::XRef;

use crate::document::DocumentBuilder;
use crate::error::ExtractError;
use crate::parse::read_nested;

/// The most nodes in the tree of fields or of attachments.
const NODES_MAX: usize = 100_000;
/// The most ancestors from which a field inherits.
const PARENTS_MAX: usize = 32;
/// The flag of a field that hides what is typed.
const PASSWORD: u32 = 1 << 13;
/// The characters 0x80 to 0xA0 of `PDFDocEncoding`. Its other letters are those of Latin-1.
const ENCODING_HIGH: &str = "•†‡…—–ƒ⁄‹›−‰„“”‘’‚™ﬁﬂŁŒŠŸŽıłœšž €";

/// Reads each value and each attachment of a document once.
#[derive(Default)]
pub(super) struct Annotations<'a> {
    values: BTreeSet<String>,
    /// File specifications. They are read after the last page.
    files: Vec<Dict<'a>>,
}

impl<'a> Annotations<'a> {
    /// Appends the notes and values of a page, except those that it has drawn as `drawn`.
    pub(super) fn read_page(&mut self, page: &Page<'a>, drawn: &str, out: &mut DocumentBuilder) {
        let words =
            |text: &str| format!(" {} ", text.split_whitespace().collect::<Vec<_>>().join(" "));
        let mut known = None;
        self.files.extend(children(page.raw(), "AF"));
        for annotation in children(page.raw(), "Annots") {
            self.files.extend(annotation.get::<Dict<'a>>("FS"));
            let texts = match annotation.get::<Name<'_>>("Subtype").as_ref().map(Name::as_str) {
                Some("Widget") => field_values(&annotation),
                // No viewer shows the description of a link.
                Some("Link") => continue,
                // A pop-up shows the text of its parent.
                Some("Popup") if annotation.contains_key("Parent") => continue,
                _ => Vec::from_iter(plain_or_rich(&annotation, "Contents", "RC")),
            };
            for text in texts {
                if !known.get_or_insert_with(|| words(drawn)).contains(&words(&text)) {
                    out.push_paragraph(&text);
                }
                self.values.insert(text);
            }
        }
    }

    /// Appends the values that are on no page, and all attachments.
    pub(super) fn read_catalog(mut self, xref: &'a XRef, out: &mut DocumentBuilder) {
        let catalog = xref.get::<Dict<'a>>(xref.root_id()).unwrap_or_default();
        let form = catalog.get::<Dict<'a>>("AcroForm").unwrap_or_default();
        let fields = descendants(children(&form, "Fields"), out);
        let values = fields.iter().flat_map(field_values).chain(xfa_values(&form));
        for value in values.filter(|value| self.values.insert(value.clone())) {
            out.push_paragraph(&value);
        }
        if catalog.get::<bool>("NeedsRendering") == Some(true) {
            out.skip(ExtractError::Limit("only the values of a dynamic XFA form are read".into()));
        }
        let names = catalog.get::<Dict<'a>>("Names").and_then(|names| names.get("EmbeddedFiles"));
        for node in descendants(Vec::from_iter(names), out) {
            self.files.extend(children(&node, "Names"));
        }
        self.files.extend(children(&catalog, "AF"));
        let mut seen = BTreeSet::new();
        for file in &self.files {
            read_attachment(file, &mut seen, out);
        }
    }
}

fn read_attachment(
    file: &Dict<'_>,
    seen: &mut BTreeSet<ObjectIdentifier>,
    out: &mut DocumentBuilder,
) {
    const KEYS: [&str; 5] = ["UF", "F", "Unix", "DOS", "Mac"];
    let streams = file.get::<Dict<'_>>("EF").unwrap_or_default();
    let Some(stream) = KEYS.iter().find_map(|key| streams.get::<Stream<'_>>(key)) else { return };
    if out.is_full() || !seen.insert(stream.obj_id()) {
        return;
    }
    let path = KEYS.iter().find_map(|key| text(&file.get(key)?)).unwrap_or_default();
    match stream.decoded() {
        Ok(content) => read_nested(path.rsplit(['/', '\\']).next().unwrap_or(&path), &content, out),
        Err(_) => out.skip(ExtractError::corrupt("an attachment cannot be decoded")),
    }
}

/// Returns the elements of an array, or a single value as one element.
fn elements(value: Option<Object<'_>>) -> Vec<Object<'_>> {
    match value {
        Some(Object::Array(array)) => {
            // One reference to a missing object must not hide the elements behind it.
            let mut resolved = array.iter::<Object<'_>>();
            array.raw_iter().filter_map(|_| resolved.next()).collect()
        }
        other => Vec::from_iter(other),
    }
}

fn children<'a>(parent: &Dict<'a>, key: &str) -> Vec<Dict<'a>> {
    elements(parent.get(key)).into_iter().filter_map(Object::into_dict).collect()
}

/// Returns the nodes of a tree, which may have cycles.
fn descendants<'a>(mut nodes: Vec<Dict<'a>>, out: &mut DocumentBuilder) -> Vec<Dict<'a>> {
    let (mut next, mut seen) = (0, BTreeSet::new());
    while let Some(node) = nodes.get(next) {
        if nodes.len() > NODES_MAX {
            let reason = format!("the file has more than {NODES_MAX} form fields or attachments");
            out.skip(ExtractError::Limit(reason));
            break;
        }
        if node.get::<Array<'a>>("Kids").is_some_and(|kids| seen.insert(kids.data())) {
            nodes.extend(children(node, "Kids"));
        }
        next += 1;
    }
    nodes
}

/// Returns the text of a field, or the labels of its selected options.
fn field_values(field: &Dict<'_>) -> Vec<String> {
    let inherited = |key: &str| {
        let chain = std::iter::successors(Some(field.clone()), |field| field.get("Parent"));
        chain.take(PARENTS_MAX).find_map(|field| field.get::<Object<'_>>(key))
    };
    let flags = inherited("Ff").and_then(Object::into_i32).unwrap_or_default();
    if flags.cast_unsigned() & PASSWORD != 0 {
        return Vec::new();
    }
    let mut values: Vec<String> = elements(inherited("V")).iter().filter_map(text).collect();
    if values.is_empty() {
        return Vec::from_iter(plain_or_rich(field, "V", "RV"));
    }
    let stored = values.clone();
    for option in elements(inherited("Opt")) {
        if let [value, label] = &elements(Some(option))[..]
            && let Some((value, label)) = text(value).zip(text(label))
            && let Some(at) = stored.iter().position(|selected| *selected == value)
        {
            values[at] = label;
        }
    }
    values
}

/// Returns the values of an XFA form, which are XML in the packet `datasets`.
fn xfa_values(form: &Dict<'_>) -> Vec<String> {
    let packets = elements(form.get("XFA")).into_iter().filter_map(Object::into_stream);
    let values = packets.filter_map(|packet| {
        let bytes = packet.decoded().ok()?;
        let xml = String::from_utf8_lossy(&bytes);
        let data = &xml[xml.find("<xfa:datasets")?..];
        Some(text_nodes(data.split("</xfa:datasets").next()?, |_| true))
    });
    values.flatten().collect()
}

fn plain_or_rich(dict: &Dict<'_>, plain: &str, rich: &str) -> Option<String> {
    let get = |key| text(&dict.get(key)?).filter(|text| !text.trim().is_empty());
    get(plain)
        .or_else(|| Some(text_nodes(&get(rich)?, |tag| matches!(tag, b"p" | b"br")).join("\n")))
}

/// Returns the text of markup, split at the start of some elements.
fn text_nodes(markup: &str, is_break: fn(&[u8]) -> bool) -> Vec<String> {
    let (mut nodes, mut node) = (Vec::new(), String::new());
    for Ok(token) in html5gum::Tokenizer::new(markup) {
        match token {
            html5gum::Token::String(text) => node.push_str(&String::from_utf8_lossy(&text)),
            html5gum::Token::StartTag(tag) if is_break(&tag.name) => {
                nodes.push(std::mem::take(&mut node));
            }
            _ => {}
        }
    }
    nodes.push(node);
    nodes.iter().map(|node| node.trim().to_owned()).filter(|node| !node.is_empty()).collect()
}

/// Decodes a text string or a text stream.
fn text(object: &Object<'_>) -> Option<String> {
    let bytes = match object {
        Object::String(string) => string.as_bytes().into(),
        Object::Stream(stream) => stream.decoded().ok()?,
        _ => return None,
    };
    if let Some((encoding, _)) = encoding_rs::Encoding::for_bom(&bytes) {
        // A language code stands between two escape characters.
        return Some(encoding.decode(&bytes).0.split('\u{1b}').step_by(2).collect());
    }
    let character = |byte: &u8| {
        let high = byte.checked_sub(0x80).and_then(|at| ENCODING_HIGH.chars().nth(at.into()));
        high.unwrap_or(char::from(*byte))
    };
    // Many programs write UTF-8 without its mark.
    Some(str::from_utf8(&bytes).map_or_else(|_| bytes.iter().map(character).collect(), Into::into))
}
