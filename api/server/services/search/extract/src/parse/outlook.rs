//! Outlook messages ([MS-OXMSG]) with their attachments. [MS-OXPROPS] lists the property numbers.

use super::binary::{Fields, copy_back, legacy_text, utf16};
use super::compound::{Compound, Storage};
use super::supplement::Supplement;
use super::{email, html, rtf};
use crate::document::DocumentBuilder;
use crate::error::ExtractError;
use crate::format::DOCUMENT_BYTES_MAX;

/// A property's stream is named by this prefix, its number and its type.
pub(super) const PROPERTY_PREFIX: &str = "__substg1.0_";
/// The subject, the sender's name and address, and the names in To, Cc and Bcc.
const HEADERS: [&str; 6] = ["0037", "0c1a", "5d01", "0e04", "0e03", "0e02"];
/// A contact's company, job title, three telephone numbers and postal address.
const CONTACT: [&str; 6] = ["3a16", "3a17", "3a08", "3a09", "3a1c", "3a15"];
const RECIPIENT_ADDRESS: [&str; 2] = ["39fe", "3003"];
const PLAIN_BODY: &str = "1000";
const HTML_BODY: &str = "1013";
const RTF_BODY: &str = "__substg1.0_10090102";
/// The long file name, the display name and the short file name.
const ATTACHMENT_NAME: [&str; 3] = ["3707", "3001", "3704"];
const ATTACHMENT_TYPE: &str = "370e";
const ATTACHMENT_ID: &str = "3712";
const ATTACHED_FILE: &str = "__substg1.0_37010102";
const ATTACHED_OBJECT: &str = "__substg1.0_3701000d";
/// The type and number of the time of sending, which counts 100 ns from the year 1601.
const SUBMIT_TIME: &[u8] = b"\x40\0\x39\0";
const SECONDS_BEFORE_1970: i64 = 11_644_473_600;
/// What the window of compressed RTF holds at the start ([MS-OXRTFCP]).
const RTF_DICTIONARY: &[u8; 207] = b"{\\rtf1\\ansi\\mac\\deff0\\deftab720{\\fonttbl;}{\\f0\\fnil \
    \\froman \\fswiss \\fmodern \\fscript \\fdecor MS Sans SerifSymbolArialTimes New RomanCourier\
    {\\colortbl\\red0\\green0\\blue0\r\n\\par \\pard\\plain\\f0\\fs20\\b\\i\\u\\tab\\tx";
const RTF_WINDOW_BYTES: usize = 4096;

/// What a preview shows of a message.
pub(crate) struct Summary {
    pub(crate) subject: String,
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) cc: String,
    pub(crate) body: String,
    /// In Unix seconds.
    pub(crate) sent: Option<i64>,
    /// Their names.
    pub(crate) attachments: Vec<String>,
}

pub(crate) fn summary(content: &[u8]) -> Result<Summary, ExtractError> {
    let file = &mut Compound::open(content)?;
    let message = &file.storage(0);
    let [subject, name, address, to, cc, _] = HEADERS.map(|header| text(file, message, &[header]));
    let mut body = text(file, message, &[PLAIN_BODY])?;
    if body.trim().is_empty() {
        body = formatted_body(file, message)?.0;
    }
    let fixed = file.stream(message, "__properties_version1.0")?.unwrap_or_default();
    let time = fixed.as_chunks::<16>().0.iter().skip(2).find(|it| it.starts_with(SUBMIT_TIME));
    let time = time.and_then(|entry| entry.last_chunk().copied()).map(i64::from_le_bytes);
    let mut attachments = Vec::new();
    for attachment in children(message, "__attach_") {
        let attachment = file.storage(attachment);
        attachments.push(text(file, &attachment, &ATTACHMENT_NAME)?);
    }
    let (name, address) = (name?, address?);
    let from = if address.is_empty() { name } else { format!("{name} <{address}>") };
    let sent = time.map(|time| time / 10_000_000 - SECONDS_BEFORE_1970);
    Ok(Summary { subject: subject?, from, to: to?, cc: cc?, body, sent, attachments })
}

pub(super) fn read(
    file: &mut Compound<'_>,
    message: &Storage,
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    let mut supplement = Supplement::new(out);
    for property in HEADERS.into_iter().chain(CONTACT).chain([PLAIN_BODY]) {
        out.push_paragraph(&text(file, message, &[property])?);
    }
    let (body, markup) = formatted_body(file, message).unwrap_or_else(|error| {
        out.skip(error);
        Default::default()
    });
    supplement.add(&body, out);
    for recipient in children(message, "__recip_") {
        let recipient = file.storage(recipient);
        let address = text(file, &recipient, &RECIPIENT_ADDRESS)?;
        if address.contains('@') {
            supplement.add(&address, out);
        }
    }
    for attachment in children(message, "__attach_") {
        let attachment = file.storage(attachment);
        out.attempt(|out| read_attachment(file, &attachment, &markup, out));
    }
    Ok(())
}

fn children(message: &Storage, prefix: &str) -> impl Iterator<Item = usize> {
    message.iter().filter(move |(name, _)| name.starts_with(prefix)).map(|(_, index)| *index)
}

/// Returns the text and the markup of the HTML body, or else of the RTF body.
fn formatted_body(
    file: &mut Compound<'_>,
    message: &Storage,
) -> Result<(String, String), ExtractError> {
    let markup = match file.stream(message, &format!("{PROPERTY_PREFIX}{HTML_BODY}0102"))? {
        Some(bytes) => super::decode_markup(&bytes).unwrap_or_default().into_owned(),
        None => text(file, message, &[HTML_BODY])?,
    };
    let compressed = file.stream(message, RTF_BODY)?.unwrap_or_default();
    if !markup.is_empty() || compressed.is_empty() {
        return Ok((html::to_text(&markup), markup));
    }
    let body = decompress_rtf(&compressed);
    let body = body.ok_or_else(|| ExtractError::corrupt("the message's body is invalid"))?;
    Ok((rtf::to_text(&body)?, String::from_utf8_lossy(&body).into_owned()))
}

fn read_attachment(
    file: &mut Compound<'_>,
    attachment: &Storage,
    markup: &str,
    out: &mut DocumentBuilder,
) -> Result<(), ExtractError> {
    let name = text(file, attachment, &ATTACHMENT_NAME)?;
    if let Some(object) = attachment.get(ATTACHED_OBJECT) {
        out.nest(&name, |out| file.read_storage(*object, out));
        return Ok(());
    }
    let mime = text(file, attachment, &[ATTACHMENT_TYPE])?;
    let id = text(file, attachment, &[ATTACHMENT_ID])?;
    let is_inline = !id.is_empty() && markup.contains(&id);
    out.nest(&name, |out| {
        let content = file.stream(attachment, ATTACHED_FILE)?.unwrap_or_default();
        out.charge(content.len() as u64)?;
        email::read_attachment(&name, &mime, is_inline, &content, out)
    });
    Ok(())
}

/// Returns the first of these properties that is not empty.
fn text(
    file: &mut Compound<'_>,
    storage: &Storage,
    properties: &[&str],
) -> Result<String, ExtractError> {
    for property in properties {
        // The type is UTF-16, or the sender's code page.
        for (kind, decode) in [("001f", utf16 as fn(&[u8]) -> String), ("001e", legacy_text)] {
            let bytes = file.stream(storage, &format!("{PROPERTY_PREFIX}{property}{kind}"))?;
            if let Some(text) = bytes.map(|bytes| decode(&bytes)).filter(|text| !text.is_empty()) {
                return Ok(text);
            }
        }
    }
    Ok(String::new())
}

fn decompress_rtf(stream: &[u8]) -> Option<Vec<u8>> {
    let mut input = Fields(stream);
    if &input.take(16)?[8..12] == b"MELA" {
        return Some(input.0.to_vec());
    }
    let mut output = RTF_DICTIONARY.to_vec();
    while output.len() as u64 <= DOCUMENT_BYTES_MAX {
        let flags = input.int(1)?;
        for bit in 0..8 {
            if flags >> bit & 1 == 0 {
                output.extend(input.take(1)?);
                continue;
            }
            // Twelve bits of position in the window and four of length.
            let reference = input.int(1)? << 8 | input.int(1)?;
            match output.len().wrapping_sub(reference >> 4) % RTF_WINDOW_BYTES {
                0 => return Some(output.split_off(RTF_DICTIONARY.len())),
                distance => copy_back(&mut output, distance, (reference & 15) + 2)?,
            }
        }
    }
    None
}
