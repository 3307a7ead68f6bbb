//! Errors and warnings that keep their template and parameters, so that they can be translated
//! when they are shown. The command line and logs use their English text.

use std::fmt::{self, Debug, Display};
use std::ops::Deref;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::{Language, fill};

/// Joins an item's name, a message and its causes.
const SEPARATOR: &str = ": ";

/// Creates a [`Message`] from a catalogue key and its parameters, given as `name` or
/// `name = value`. A value that is a `Message` is translated too.
#[macro_export]
macro_rules! message {
    (@value $name:ident) => { $name };
    (@value $name:ident $value:expr) => { $value };
    ($key:literal $(, $name:ident $(= $value:expr)?)+ $(,)?) => {{
        #[allow(unused_imports, reason = "all values may be messages")]
        use $crate::Parameter as _;
        // Makes the compiler compare the placeholders with the names.
        let _ = format_args!(concat!($key), $($name = ""),+);
        $crate::Message::new($key, vec![
            $((stringify!($name), $crate::message!(@value $name $($value)?).to_parameter())),+
        ])
    }};
}

/// A value of [`message!`] that is inserted as it is. [`Message::to_parameter`] takes precedence.
pub trait Parameter: Display {
    fn to_parameter(&self) -> Message {
        Message::verbatim(self)
    }
}

impl<T: Display + ?Sized> Parameter for T {}

/// Translatable text. It dereferences, displays and serializes as its English text.
///
/// One that is converted from a string is translated only if the entire string is a catalogue key.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Message {
    english: Box<str>,
    source: Box<Source>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    Verbatim,
    /// A number of bytes.
    Size(u64),
    Template(String, Vec<(&'static str, Message)>),
    Joined(Vec<Message>),
    /// The English text names a command, and this alternative does not.
    Terminal(Message),
}

impl Message {
    fn of(english: String, source: Source) -> Self {
        Self { english: english.into(), source: Box::new(source) }
    }

    /// For a key that is chosen at run time. Otherwise use [`message!`].
    pub fn new(key: &str, values: Vec<(&'static str, Self)>) -> Self {
        Self::of(fill_with(key, &values), Source::Template(key.to_owned(), values))
    }

    /// Text that is never translated, such as a name.
    pub fn verbatim(text: impl Display) -> Self {
        Self::of(text.to_string(), Source::Verbatim)
    }

    /// A size, which the app shows as [`Language::size`] does, also in English.
    pub fn size(bytes: u64, in_terminal: impl Display) -> Self {
        Self::of(in_terminal.to_string(), Source::Size(bytes))
    }

    /// Joins messages with colons.
    pub fn join(parts: impl IntoIterator<Item = Self>) -> Self {
        let parts = Vec::from_iter(parts);
        let english = Vec::from_iter(parts.iter().map(Self::as_str)).join(SEPARATOR);
        Self::of(english, Source::Joined(parts))
    }

    pub fn as_str(&self) -> &str {
        &self.english
    }

    /// Keeps it translatable as a value of [`message!`].
    pub fn to_parameter(&self) -> Self {
        self.clone()
    }

    /// Puts the name of an item in front.
    #[must_use]
    pub fn with_subject(self, subject: &str) -> Self {
        Self::join([Self::verbatim(subject), self])
    }

    /// Undoes [`Self::about`]. Returns `None` if the message does not start with this subject.
    pub fn without_subject(&self, subject: &str) -> Option<Self> {
        let Source::Joined(parts) = &*self.source else { return None };
        let (first, rest) = parts.split_first()?;
        let kept = if **first == *subject { None } else { Some(first.without_subject(subject)?) };
        Some(Self::join(kept.into_iter().chain(rest.iter().cloned())))
    }

    /// Replaces the English text. Translations follow its initial capital and final full stop.
    #[must_use]
    pub fn with_english(self, english: String) -> Self {
        Self { english: english.into(), ..self }
    }

    /// Prepares it for use inside a sentence.
    #[must_use]
    pub fn without_full_stop(&self) -> Self {
        self.clone().with_english(self.trim_end_matches('.').to_owned())
    }

    /// Gives the command line another text, which may name a command.
    #[must_use]
    pub fn in_terminal(self, english: String) -> Self {
        Self::of(english, Source::Terminal(self))
    }

    /// Undoes [`Self::in_terminal`].
    #[must_use]
    pub fn without_commands(&self) -> Self {
        if let Source::Terminal(plain) = &*self.source { plain.clone() } else { self.clone() }
    }

    /// Edits the English text and that of every part, and so the values in translations.
    pub fn edit(&mut self, edit: fn(String) -> String) {
        self.english = edit(std::mem::take(&mut self.english).into()).into();
        match &mut *self.source {
            Source::Verbatim | Source::Size(_) => {}
            Source::Template(_, values) => values.iter_mut().for_each(|(_, it)| it.edit(edit)),
            Source::Joined(parts) => parts.iter_mut().for_each(|it| it.edit(edit)),
            Source::Terminal(plain) => plain.edit(edit),
        }
    }

    fn has_size(&self) -> bool {
        match &*self.source {
            Source::Verbatim => false,
            Source::Size(_) => true,
            Source::Template(_, values) => values.iter().any(|(_, it)| it.has_size()),
            Source::Joined(parts) => parts.iter().any(Self::has_size),
            Source::Terminal(plain) => plain.has_size(),
        }
    }
}

impl Language {
    /// Translates a message. Parts that the catalogue lacks stay English.
    pub fn translate(self, message: &Message) -> String {
        self.try_translate(message).unwrap_or_else(|| message.to_string())
    }

    /// Like [`Self::translate`], but returns `None` if no part is in the catalogue, and for English
    /// without a size.
    pub fn try_translate(self, message: &Message) -> Option<String> {
        self.render(message, false)
    }

    fn render(self, message: &Message, needs_capital: bool) -> Option<String> {
        let needs_capital = needs_capital || message.starts_with(char::is_uppercase);
        let text = match &*message.source {
            Source::Verbatim => return None,
            Source::Size(bytes) => self.size(*bytes),
            Source::Terminal(plain) => self.render(plain, needs_capital)?,
            Source::Template(key, values) => {
                let bare = key.trim_end_matches('.');
                let keys = [key.as_str(), bare, &format!("{bare}.")];
                let template = match self {
                    Self::English => message.has_size().then_some(bare)?,
                    _ => keys.iter().find_map(|key| self.lookup(key))?.trim_end_matches('.'),
                };
                let template = if needs_capital { &capitalized(template) } else { template };
                let values = values.iter().map(|(name, value)| (*name, self.translate(value)));
                fill_with(template, &Vec::from_iter(values))
            }
            Source::Joined(parts) => {
                let (mut texts, mut is_translated) = (Vec::new(), false);
                for part in parts {
                    let text = self.render(part, needs_capital && texts.is_empty());
                    is_translated |= text.is_some();
                    texts.push(text.unwrap_or_else(|| part.to_string()));
                }
                is_translated.then(|| texts.join(SEPARATOR))?
            }
        };
        let has_full_stop = message.ends_with('.') && !text.ends_with('?');
        Some(
            [text.strip_suffix('.').unwrap_or(&text), if has_full_stop { "." } else { "" }]
                .concat(),
        )
    }
}

fn fill_with(template: &str, values: &[(&str, impl Display)]) -> String {
    fill(template, &Vec::from_iter(values.iter().map(|(name, it)| (*name, it as &dyn Display))))
}

fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

impl From<String> for Message {
    fn from(english: String) -> Self {
        Self::of(english.clone(), Source::Template(english, Vec::new()))
    }
}

impl From<&str> for Message {
    fn from(english: &str) -> Self {
        english.to_owned().into()
    }
}

impl From<&String> for Message {
    fn from(english: &String) -> Self {
        english.clone().into()
    }
}

impl Deref for Message {
    type Target = str;

    fn deref(&self) -> &str {
        &self.english
    }
}

impl Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(&self.english, f)
    }
}

impl Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Debug::fmt(&self.english, f)
    }
}

/// An `io::Error` can carry it as its cause.
impl std::error::Error for Message {}

impl Serialize for Message {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self)
    }
}

impl<'de> Deserialize<'de> for Message {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(Self::from)
    }
}
