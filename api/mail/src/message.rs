//! Formats a plain text message (RFC 5322).

use std::time::{Duration, UNIX_EPOCH};

use lettre::message::Mailbox;
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::{Address, Message};

/// Characters of a subject. Mail programs show far fewer.
const SUBJECT_MAX: usize = 200;

/// A plain text message to one recipient.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Email {
    /// A bare address, without a display name.
    pub to: String,
    pub subject: String,
    pub body: String,
    /// Becomes the `Message-ID`.
    pub id: u128,
    /// Milliseconds since 1970.
    pub date_ms: u64,
    /// The URL for a mail program's unsubscribe button (RFC 8058).
    pub unsubscribe_url: Option<String>,
}

/// Returns the recipient and the message's bytes, or why it cannot be sent.
pub(crate) fn format(from: &Mailbox, email: &Email) -> Result<(Address, Vec<u8>), String> {
    let to = Some(&email.to).filter(|to| !to.contains(char::is_control));
    let to: Option<Address> = to.and_then(|to| to.parse().ok());
    let to = to.ok_or_else(|| format!("{:?} is not a valid e-mail address", email.to))?;
    let subject = email.subject.chars().take(SUBJECT_MAX);
    let subject: String = subject.map(|c| if c.is_control() { ' ' } else { c }).collect();
    // Keeps out-of-office replies away (RFC 3834).
    let automatic = HeaderName::new_from_ascii_str("Auto-Submitted");
    let mut builder = Message::builder()
        .from(from.clone())
        .to(Mailbox::new(None, to.clone()))
        .subject(subject)
        .date(UNIX_EPOCH + Duration::from_millis(email.date_ms))
        .message_id(Some(format!("<{:032x}@{}>", email.id, from.email.domain())))
        .raw_header(HeaderValue::new(automatic, "auto-generated".to_owned()))
        .raw_header(HeaderValue::new(HeaderName::new_from_ascii_str("MIME-Version"), "1.0".into()))
        .header(ContentType::TEXT_PLAIN);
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
    let message = builder.body(email.body.replace('\r', ""));
    let message = message.map_err(|error| format!("cannot build the message: {error}"))?;
    Ok((to, message.formatted()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{prop_assert, prop_assert_eq, proptest};

    use super::{Email, format};

    fn formatted(to: &str, subject: &str, body: &str) -> Result<String, String> {
        let (to, subject, body) = (to.to_owned(), subject.to_owned(), body.to_owned());
        let from = "ScaiDrive <drive@example.org>".parse().unwrap();
        let email = Email { to, subject, body, id: 7, date_ms: 0, unsubscribe_url: None };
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
