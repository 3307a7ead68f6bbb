//! The headers and the body of an e-mail message. HTML is reduced to its text.

use api_search_types::preview::{MessageHeaders, Preview};
use mail_parser::{Addr, Address, Message, MessageParser, MessagePart, MimeHeaders, PartType};

use super::blocks;
use crate::document::Document;
use crate::parse::{COMPOUND_FILE, email, html, outlook};

const HEADER_BYTES_MAX: usize = 4_000;
const ATTACHMENTS_MAX: usize = 200;

pub(super) fn read(content: &[u8]) -> Option<Preview> {
    let (mut headers, body) = if content.starts_with(COMPOUND_FILE) {
        let outlook::Summary { subject, from, to, cc, body, sent, attachments } =
            outlook::summary(content).ok()?;
        let sent_at = sent.and_then(|seconds| seconds.try_into().ok());
        (MessageHeaders { subject, from, to, cc, sent_at, attachments }, body)
    } else if content.iter().take(4).any(|byte| *byte == 0) {
        // A text editor saved the message as UTF-16.
        read_mime(api_charset::decode(content, None)?.as_bytes())?
    } else {
        read_mime(content.strip_prefix(b"\xef\xbb\xbf").unwrap_or(content))?
    };
    let text = body.replace("\r\n", "\n");
    let mut preview = blocks::of(&Document { text, ..Document::default() });
    let MessageHeaders { subject, from, to, cc, attachments, .. } = &mut headers;
    preview.is_truncated |= attachments.len() > ATTACHMENTS_MAX;
    attachments.truncate(ATTACHMENTS_MAX);
    for text in [subject, from, to, cc].into_iter().chain(attachments) {
        preview.is_truncated |= text.len() > HEADER_BYTES_MAX;
        text.truncate(text.floor_char_boundary(HEADER_BYTES_MAX));
    }
    preview.message = Some(headers).filter(|headers| *headers != MessageHeaders::default());
    Some(preview)
}

fn read_mime(content: &[u8]) -> Option<(MessageHeaders, String)> {
    let content = &*email::with_line_feeds(content.trim_ascii_start());
    let message = MessageParser::default().parse(content)?;
    // Old programs put unlabelled 8-bit text into headers.
    let head = content.get(..message.parts.first()?.offset_body as usize)?;
    let head = api_charset::decode(head, None)?;
    let head = MessageParser::default().parse_headers(head.as_bytes());
    let head = head.as_ref().unwrap_or(&message);
    let headers = MessageHeaders {
        subject: head.subject().unwrap_or_default().to_owned(),
        from: addresses(head.from()),
        to: addresses(head.to()),
        cc: addresses(head.cc()),
        sent_at: head.date().and_then(|date| date.to_timestamp().try_into().ok()),
        attachments: message.attachments().filter_map(attachment_name).collect(),
    };
    let mut body = body_text(&message, message.text_bodies());
    if body.trim().is_empty() {
        body = body_text(&message, message.html_bodies());
    }
    Some((headers, body))
}

fn body_text<'a>(
    message: &Message<'_>,
    parts: impl Iterator<Item = &'a MessagePart<'a>>,
) -> String {
    let texts = parts.filter_map(|part| match &part.body {
        PartType::Text(text) => Some(email::repair(message, part, text)),
        PartType::Html(text) => Some(html::shown_text(&email::repair(message, part, text))),
        _ => None,
    });
    texts.collect::<Vec<_>>().join("\n\n")
}

fn attachment_name(part: &MessagePart<'_>) -> Option<String> {
    part.attachment_name().or_else(|| part.message()?.subject()).map(str::to_owned)
}

fn addresses(list: Option<&Address<'_>>) -> String {
    let describe = |entry: &Addr<'_>| match (entry.name(), entry.address()) {
        (Some(name), Some(address)) => format!("{name} <{address}>"),
        (name, address) => name.or(address).unwrap_or_default().to_owned(),
    };
    list.iter().flat_map(|list| list.iter()).map(describe).collect::<Vec<_>>().join(", ")
}
