//! The content of a message, from which both its plain text and its HTML are made.

use api_language::Language;
use node_base::Timestamp;
use raft_meta::table::people::UtcOffset;

/// No string in a letter is markup.
pub(super) struct Letter {
    /// Also the heading.
    pub(super) subject: String,
    pub(super) blocks: Vec<Block>,
}

pub(super) enum Block {
    Text(String),
    /// Secondary text.
    Note(String),
    /// What a user wrote.
    Quote(String),
    Code(String),
    List(Vec<String>),
    /// A label and a URL. A letter has at most one.
    Button(&'static str, String),
    /// A subheading and its URL.
    Section(String, String),
    /// A sentence that ends in a visible URL.
    Address(&'static str, String),
}

impl Block {
    pub(super) fn quote(text: Option<&str>) -> Option<Self> {
        text.map(str::trim).filter(|text| !text.is_empty()).map(|text| Self::Quote(text.to_owned()))
    }

    fn plain_text(&self) -> String {
        match self {
            Self::Text(text) | Self::Note(text) => format!("{text}\n"),
            Self::Quote(text) => text.lines().map(|it| ["> ", &line(it), "\n"].concat()).collect(),
            Self::Code(code) => format!("    {code}\n"),
            Self::List(items) => items.iter().flat_map(|it| ["- ", it.as_str(), "\n"]).collect(),
            Self::Button(text, url) | Self::Address(text, url) => format!("{text}\n{url}\n"),
            Self::Section(text, url) => format!("{text}\n{url}\n"),
        }
    }
}

/// What every kind of message needs to know about its recipient and its origin.
pub(super) struct MailContext {
    pub(super) language: Language,
    pub(super) offsets: Vec<UtcOffset>,
    /// The offsets are those of the recipient.
    pub(super) is_own_zone: bool,
    /// `None` until the tenant has been named.
    pub(super) company: Option<String>,
    /// Without a trailing slash.
    pub(super) public_url: String,
    pub(super) unsubscribe_url: Option<String>,
}

impl MailContext {
    pub(super) fn url(&self, path: &str) -> String {
        format!("{}{path}", self.public_url)
    }

    pub(super) fn title(&self) -> &str {
        self.company.as_deref().unwrap_or("ScaiDrive")
    }

    pub(super) fn app_button(&self) -> Block {
        Block::Button(self.language.tr("Open ScaiDrive"), self.url("/"))
    }

    /// Formats a time as `15 January 2027 at 23:59`. A zone that may not be the reader's follows,
    /// as in `(UTC-8)`.
    pub(super) fn time(&self, at: Timestamp) -> String {
        let offset = self.offsets.iter().rfind(|offset| offset.start_ms <= at.millis());
        let minutes = offset.map_or(0, |offset| i64::from(offset.minutes));
        let local = at.millis().saturating_add(minutes * 60_000);
        let (date, time) = self.language.date_and_time(local).unwrap_or_default();
        let sign = if minutes < 0 { '-' } else { '+' };
        let time = match (minutes.abs() / 60, minutes.abs() % 60) {
            _ if self.is_own_zone => time,
            (0, 0) => format!("{time} (UTC)"),
            (hours, 0) => format!("{time} (UTC{sign}{hours})"),
            (hours, minutes) => format!("{time} (UTC{sign}{hours}:{minutes:02})"),
        };
        self.language.tr_with("{date} at {time}", &[("date", &date), ("time", &time)])
    }

    pub(super) fn footer(&self) -> Vec<String> {
        let language = self.language;
        let mut lines = vec![match &self.company {
            Some(name) => language.tr_with("Sent by {name} with ScaiDrive.", &[("name", name)]),
            None => language.tr("Sent with ScaiDrive.").to_owned(),
        }];
        if language != Language::English {
            lines.push(language.tr("Translated by a language model.").to_owned());
        }
        lines
    }
}

impl Letter {
    pub(super) fn plain_text(&self, context: &MailContext) -> String {
        let blocks: Vec<_> = self.blocks.iter().map(Block::plain_text).collect();
        let mut footer = context.footer();
        if let Some(url) = &context.unsubscribe_url {
            let text = context.language.tr("To stop e-mail of this kind, open");
            footer.push(format!("{text}\n{url}"));
        }
        format!("{}\n\n{}\n-- \n{}\n", self.subject, blocks.join("\n"), footer.join("\n"))
    }
}

/// Keeps a name on one line, so that it cannot pose as the message's own text.
pub(super) fn line(text: &str) -> String {
    text.replace(|c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}'), " ")
}

pub(super) fn quoted(language: Language, name: &str) -> String {
    language.tr_with("\"{name}\"", &[("name", &line(name))])
}

/// Returns a visitor's name in a form that cannot pass for a user's.
pub(super) fn visitor(language: Language, name: Option<&str>) -> String {
    match name {
        Some(name) => language.tr_with("Visitor {name}", &[("name", &quoted(language, name))]),
        None => language.tr("A visitor").to_owned(),
    }
}

/// Explains to a guest how to sign in.
pub(super) fn guest_hint(language: Language, address: &str) -> Block {
    Block::Note(language.tr_with(
        "You need no password. Open the link, and we will send a code to {address} with which you \
         sign in.",
        &[("address", &line(address))],
    ))
}
