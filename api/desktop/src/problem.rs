//! Turns failures into sentences for users without a terminal.

use std::io;
use std::path::Path;

use api_language::Message;
use api_sync::{Exit, Failure, FailureKind};

use crate::model::{Problem, ProblemCode};

impl Problem {
    pub(crate) fn new(code: ProblemCode, message: impl Into<Message>) -> Self {
        Self { code, message: sentence(&message.into()), hint: None }
    }

    pub(crate) fn invalid(message: impl Into<Message>) -> Self {
        Self::new(ProblemCode::Invalid, message)
    }

    pub(crate) fn file(verb: &str, path: &Path, error: &io::Error) -> Self {
        let is_missing = error.kind() == io::ErrorKind::NotFound;
        let code = if is_missing { ProblemCode::NotFound } else { ProblemCode::Failed };
        let path = vec![("path", Message::verbatim(path.display()))];
        let failed = Message::new(&format!("Cannot {verb} {{path}}"), path);
        Self::new(code, Message::join([failed, error.to_string().into()]))
    }

    pub(crate) fn with_hint(self, hint: &str) -> Self {
        Self { hint: Some(sentence(&hint.into())), ..self }
    }
}

impl From<Failure> for Problem {
    fn from(failure: Failure) -> Self {
        let code = match (failure.kind, failure.exit) {
            (FailureKind::SignInNeeded, _) => ProblemCode::SignedOut,
            (FailureKind::UntrustedCertificate, _) => ProblemCode::UntrustedCertificate,
            (FailureKind::EmailNeeded, _) => ProblemCode::EmailNeeded,
            (FailureKind::Unencrypted, _) => ProblemCode::Unencrypted,
            (FailureKind::InUse, _) | (_, Exit::Conflict) => ProblemCode::Conflict,
            (_, Exit::Usage) => ProblemCode::Invalid,
            (_, Exit::NotAllowed) => ProblemCode::Forbidden,
            (_, Exit::NotFound) => ProblemCode::NotFound,
            (_, Exit::Unavailable) => ProblemCode::Offline,
            (_, Exit::Failed | Exit::Quota | Exit::Incomplete) => ProblemCode::Failed,
        };
        Self {
            hint: failure.plain_hint().as_ref().map(sentence),
            ..Self::new(code, failure.full_message())
        }
    }
}

/// Adds a full stop, and a capital unless the text starts with a path or a URL. Removes the
/// numbers of system errors.
pub(crate) fn sentence(message: &Message) -> Message {
    let mut message = message.clone();
    message.edit(without_error_numbers);
    let mut text = message.to_string();
    let is_word = |word: &str| !word.is_empty() && word.bytes().all(|c| c.is_ascii_lowercase());
    if text.split([' ', ',', '-']).next().is_some_and(is_word) {
        text[..1].make_ascii_uppercase();
    }
    if !text.ends_with(['.', '?']) {
        text.push('.');
    }
    message.with_english(text)
}

fn without_error_numbers(text: String) -> String {
    let mut parts = text.split(" (os error ");
    let mut text = parts.next().unwrap_or_default().to_owned();
    text.extend(parts.map(|part| part.split_once(')').map_or(part, |(_, rest)| rest)));
    text
}
