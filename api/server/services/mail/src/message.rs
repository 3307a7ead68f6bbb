//! Formats a message (RFC 5322) with its text, HTML and logo.

use std::time::{Duration, UNIX_EPOCH};

use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::message::{Attachment, Mailbox, MultiPart, SinglePart};
use lettre::{Address, Message};

/// Characters of a subject. Mail programs show far fewer.
const SUBJECT_MAX: usize = 200;
/// Characters of the sender's display name.
const NAME_MAX: usize = 120;

/// A message to one recipient.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Email {
    /// A bare address, without a display name.
    pub to: String,
    pub subject: String,
    pub body: String,
    /// The same content as the plain text in `body`.
    pub html: Option<String>,
    /// The media type and bytes of the image that `html` names as `cid:logo@scaidrive`.
    pub logo: Option<(String, Vec<u8>)>,
    /// Replaces the display name of the configured sender.
    pub from_name: Option<String>,
    pub reply_to: Option<String>,
    /// Becomes the `Message-ID`.
    pub id: u128,
    /// Milliseconds since 1970.
    pub date_ms: u64,
    /// The URL for a mail program's unsubscribe button (RFC 8058).
    pub unsubscribe_url: Option<String>,
}

/// Returns the recipient and the message's bytes, or why it cannot be sent.
pub(crate) fn format(from: &Mailbox, email: &Email) -> Result<(Address, Vec<u8>), String> {
    let to = parse_address(&email.to);
    let to = to.ok_or_else(|| format!("{:?} is not a valid e-mail address", email.to))?;
    let subject = email.subject.chars().take(SUBJECT_MAX);
    let subject: String = subject.map(|c| if c.is_control() { ' ' } else { c }).collect();
    // Keeps out-of-office replies away (RFC 3834).
    let automatic = HeaderName::new_from_ascii_str("Auto-Submitted");
    let mut builder = Message::builder()
        .from(rename(from, email.from_name.as_deref()).unwrap_or_else(|| from.clone()))
        .to(Mailbox::new(None, to.clone()))
        .subject(subject)
        .date(UNIX_EPOCH + Duration::from_millis(email.date_ms))
        .message_id(Some(format!("<{:032x}@{}>", email.id, from.email.domain())))
        .raw_header(HeaderValue::new(automatic, "auto-generated".to_owned()))
        .raw_header(HeaderValue::new(HeaderName::new_from_ascii_str("MIME-Version"), "1.0".into()));
    if let Some(address) = email.reply_to.as_deref().and_then(parse_address) {
        builder = builder.reply_to(Mailbox::new(None, address));
    }
    // The header must be neither encoded nor folded, so its text has to be safe as it is.
    let is_plain = |url: &&String| url.bytes().all(|byte| byte.is_ascii_graphic());
    if let Some(url) = email.unsubscribe_url.as_ref().filter(is_plain) {
        for (name, value) in [
            ("List-Unsubscribe", format!("<{url}>")),
            ("List-Unsubscribe-Post", "List-Unsubscribe=One-Click".to_owned()),
        ] {
            let name = HeaderName::new_from_ascii_str(name);
            let header = HeaderValue::dangerous_new_pre_encoded(name, value.clone(), value);
            builder = builder.raw_header(header);
        }
    }
    let text = email.body.replace('\r', "");
    let message = match &email.html {
        Some(html) => builder.multipart(alternatives(text, html, email.logo.as_ref())),
        None => builder.header(ContentType::TEXT_PLAIN).body(text),
    };
    let message = message.map_err(|error| format!("cannot build the message: {error}"))?;
    Ok((to, message.formatted()))
}

fn parse_address(text: &str) -> Option<Address> {
    if text.contains(char::is_control) { None } else { text.parse().ok() }
}

/// Returns `None` if the name cannot be used, which must not stop the message.
fn rename(from: &Mailbox, name: Option<&str>) -> Option<Mailbox> {
    let is_separator = |c: char| c.is_control() || c.is_whitespace() || "\"\\<>".contains(c);
    let words: Vec<_> = name?.split(is_separator).filter(|word| !word.is_empty()).collect();
    // A mail program would decode `=?` as the start of an encoded word (RFC 2047).
    let name = words.join(" ").replace("=?", "= ?");
    let is_valid = (1..=NAME_MAX).contains(&name.chars().count());
    let mailbox = Mailbox::new(Some(name), from.email.clone());
    (is_valid && mailbox.to_string().parse::<Mailbox>().is_ok()).then_some(mailbox)
}

fn alternatives(text: String, html: &str, logo: Option<&(String, Vec<u8>)>) -> MultiPart {
    let parts = MultiPart::alternative().singlepart(SinglePart::plain(text));
    let html = SinglePart::html(html.replace('\r', ""));
    let logo = logo.and_then(|(media_type, bytes)| {
        let attachment = Attachment::new_inline("logo@scaidrive".to_owned());
        Some(attachment.body(bytes.clone(), ContentType::parse(media_type).ok()?))
    });
    match logo {
        Some(logo) => parts.multipart(MultiPart::related().singlepart(html).singlepart(logo)),
        None => parts.singlepart(html),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{prop_assert, prop_assert_eq, proptest};

    use super::{Email, format};

    fn formatted(to: &str, subject: &str, body: &str) -> Result<String, String> {
        let (to, subject, body) = (to.to_owned(), subject.to_owned(), body.to_owned());
        let from = "ScaiDrive <drive@example.org>".parse().unwrap();
        let email = Email { to, subject, body, ..Email::default() };
        let (_, bytes) = format(&from, &email)?;
        Ok(String::from_utf8(bytes).unwrap())
    }

    #[test]
    fn only_one_bare_address_is_a_recipient() {
        for to in ["ann@example.org", "Ann.Lee+x@example.org", "o'neil@example.org", "j@bücher.de"]
        {
            assert!(formatted(to, "s", "b").is_ok(), "{to}");
        }
        for to in [
            "",
            "ann",
            "ann@example.org\r\nBcc: eve@example.org",
            "\"a\r\nRCPT TO:<eve>\"@example.org",
            "ann@example.org,eve@example.org",
            "Ann <ann@example.org>",
            "ann@example.org> NOTIFY=NEVER",
        ] {
            assert!(formatted(to, "s", "b").is_err(), "{to:?}");
        }
    }

    proptest! {
        #[test]
        fn a_sender_neither_adds_a_header_nor_stops_the_message(
            name in "(\r\n|\n|Bcc: e@x.org|é| |,|\"|\\\\|<|.){0,40}",
        ) {
            let email = Email {
                to: "ann@example.org".to_owned(),
                html: Some(name.clone()),
                reply_to: Some(format!("bob@example.org\r\n{name}")),
                from_name: Some(name),
                ..Email::default()
            };
            let (_, bytes) = format(&"drive@example.org".parse().unwrap(), &email).unwrap();
            let text = String::from_utf8(bytes).unwrap();
            let (head, _) = text.split_once("\r\n\r\n").unwrap();
            let fields = head.lines().filter(|line| !line.starts_with(' '));
            let names: Vec<_> = fields.map(|line| line.split(':').next().unwrap()).collect();
            let expected = "From To Subject Date Message-ID Auto-Submitted MIME-Version \
                            Content-Type";
            prop_assert_eq!(names.join(" "), expected);
        }

        #[test]
        fn text_never_adds_a_header(
            subject in "(\r\n|\n|\r|Bcc: e@x.org|é| |\u{85}|=\\?utf-8\\?q\\?=0D=0A\\?=|.){0,60}",
            body in "(\r\n|\n|\r|\\.|Bcc: e@x.org|é|.){0,60}",
        ) {
            let text = formatted("ann@example.org", &subject, &body).unwrap();
            prop_assert!(text.is_ascii());
            prop_assert!(!text.replace("\r\n", "").contains(['\r', '\n']));
            let (head, _) = text.split_once("\r\n\r\n").unwrap();
            let fields = head.split("\r\n").filter(|line| !line.starts_with(' '));
            let names: Vec<_> = fields.map(|line| line.split(':').next().unwrap()).collect();
            let expected = "From To Subject Date Message-ID Auto-Submitted MIME-Version \
                            Content-Type Content-Transfer-Encoding";
            prop_assert_eq!(names.join(" "), expected);
        }
    }
}
