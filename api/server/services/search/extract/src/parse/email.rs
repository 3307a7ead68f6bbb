//! E-mail: MIME messages with their attachments, and mailboxes.

use std::borrow::Cow;

use mail_parser::mailbox::mbox::MessageIterator;
use mail_parser::{Message, MessageParser, MessagePart, MimeHeaders, PartType};

use super::nested::{is_picture, read_file};
use super::supplement::Supplement;
use super::{COMPOUND_FILE, compound, html, print};
use crate::document::DocumentBuilder;
use crate::encoding;
use crate::error::ExtractError;
use crate::format::Format;

/// The media types of detached signatures, which hold no text.
const SIGNATURES: [&str; 2] = ["application/pkcs7-signature", "application/x-pkcs7-signature"];

pub(super) fn read(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    if content.starts_with(COMPOUND_FILE) {
        return compound::read(content, out);
    }
    let content = content.strip_prefix(b"\xef\xbb\xbf").unwrap_or(content).trim_ascii_start();
    let content = &*with_line_feeds(content);
    if content.starts_with(b"From ") {
        for entry in MessageIterator::new(content).flatten() {
            out.attempt(|out| read_mime(entry.contents(), out));
        }
        return Ok(());
    }
    // A text editor saved the message as UTF-16.
    if content.iter().take(4).any(|byte| *byte == 0) {
        let text = encoding::decode(content, None).unwrap_or_default();
        return read_mime(text.as_bytes(), out);
    }
    read_mime(content, out)
}

/// Converts the line ends of classic Mac OS, which are carriage returns.
pub(crate) fn with_line_feeds(content: &[u8]) -> Cow<'_, [u8]> {
    if content.contains(&b'\n') {
        return content.into();
    }
    content.iter().map(|&byte| if byte == b'\r' { b'\n' } else { byte }).collect()
}

fn read_mime(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    let message = MessageParser::default().parse(content);
    let message = message.ok_or_else(|| ExtractError::corrupt("it has no message headers"))?;
    read_message(&message, out);
    Ok(())
}

fn read_message(message: &Message<'_>, out: &mut DocumentBuilder) {
    out.push_heading(message.subject().unwrap_or_default());
    for (label, list) in [("From:", message.from()), ("To:", message.to()), ("Cc:", message.cc())] {
        let Some(list) = list else { continue };
        let names = list.iter().flat_map(|address| [address.name(), address.address()]).flatten();
        out.push(&std::iter::once(label).chain(names).collect::<Vec<_>>().join(" "));
        out.end_line();
    }
    out.end_paragraph();
    let mut supplement = Supplement::new(out);
    for part in message.text_bodies() {
        read_part(message, part, out);
    }
    // A mail program shows the HTML body, of which the plain one may be only a summary.
    for id in message.html_body.iter().filter(|id| !message.text_body.contains(id)) {
        if let Some(part @ MessagePart { body: PartType::Html(text) | PartType::Text(text), .. }) =
            message.part(*id)
        {
            supplement.add(&html::to_text(&repair(message, part, text)), out);
        }
    }
    for id in message.attachments.iter().filter(|id| !message.text_body.contains(id)) {
        if let Some(part) = message.part(*id) {
            read_part(message, part, out);
        }
    }
}

fn read_part(message: &Message<'_>, part: &MessagePart<'_>, out: &mut DocumentBuilder) {
    let name = part.attachment_name().unwrap_or_default();
    let mime = part
        .content_type()
        .map(|kind| format!("{}/{}", kind.ctype(), kind.subtype().unwrap_or_default()))
        .unwrap_or_default();
    let is_document = matches!(Format::of(name, Some(&mime)), Some(Format::Office | Format::Email));
    if part.is_encoding_problem && !name.is_empty() {
        out.skip(ExtractError::corrupt("an attachment cannot be decoded"));
    }
    match &part.body {
        PartType::Text(text) if !is_document => {
            if text.contains("-----BEGIN PGP MESSAGE-----") {
                out.skip(ExtractError::Encrypted);
            }
            out.push_heading(name);
            out.push_paragraph(&repair(message, part, text));
        }
        PartType::Html(text) => {
            out.push_heading(name);
            html::read(&repair(message, part, text), out);
        }
        PartType::Message(inner) => out.nest(name, |out| {
            read_message(inner, out);
            Ok(())
        }),
        PartType::Multipart(_) => {}
        PartType::Text(_) | PartType::Binary(_) | PartType::InlineBinary(_) => {
            let is_inline = part.content_id().or(part.content_location()).is_some()
                && !part.content_disposition().is_some_and(|it| it.is_attachment());
            out.nest(name, |out| read_attachment(name, &mime, is_inline, part.contents(), out));
        }
    }
}

/// Reads an attached file. Pictures in the body, such as logos, are left out.
pub(super) fn read_attachment(
    name: &str,
    mime: &str,
    is_inline: bool,
    content: &[u8],
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    match mime {
        "application/pgp-encrypted" | "application/pkcs7-mime" | "application/x-pkcs7-mime" => {
            Err(ExtractError::Encrypted)
        }
        // Outlook stores a signed message as its only attachment.
        "multipart/signed" => read_mime(content, out),
        // A signature is a DER sequence.
        _ if SIGNATURES.contains(&mime) && matches!(content, [0x30, 0x80..=0x83, ..]) => Ok(()),
        _ if is_inline && is_picture(content) => {
            print::note_picture(content, out);
            Ok(())
        }
        _ => read_file(name, Some(mime), content, out),
    }
}

/// Detects the encoding of an 8-bit part whose character set is missing or wrongly says UTF-8.
pub(crate) fn repair(message: &Message<'_>, part: &MessagePart<'_>, text: &str) -> String {
    let range = part.offset_body as usize..part.offset_end as usize;
    let is_garbled =
        part.encoding == mail_parser::Encoding::None && text.contains(char::REPLACEMENT_CHARACTER);
    let raw = message.raw_message.get(range).filter(|_| is_garbled);
    raw.and_then(|raw| encoding::decode(raw, None)).map_or_else(|| text.to_owned(), Into::into)
}
