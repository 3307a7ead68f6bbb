//! Turns failures into sentences for users without a terminal.

use std::io;
use std::path::Path;

use api_sync::{Exit, Failure, FailureKind};

use crate::model::{Problem, ProblemCode};

impl Problem {
    pub(crate) fn new(code: ProblemCode, message: impl AsRef<str>) -> Self {
        Self { code, message: sentence(message.as_ref()), hint: None }
    }

    pub(crate) fn invalid(message: impl AsRef<str>) -> Self {
        Self::new(ProblemCode::Invalid, message)
    }

    pub(crate) fn file(verb: &str, path: &Path, error: &io::Error) -> Self {
        let is_missing = error.kind() == io::ErrorKind::NotFound;
        let code = if is_missing { ProblemCode::NotFound } else { ProblemCode::Failed };
        Self::new(code, format!("Cannot {verb} {}: {error}", path.display()))
    }

    pub(crate) fn with_hint<'a>(self, hint: impl Into<Option<&'a str>>) -> Self {
        Self { hint: hint.into().map(sentence), ..self }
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
        Self::new(code, failure.line()).with_hint(failure.plain_hint())
    }
}

/// Adds a full stop, and a capital unless the text starts with a path or a URL. Removes the
/// numbers of system errors.
pub(crate) fn sentence(text: &str) -> String {
    let mut parts = text.split(" (os error ");
    let mut text = parts.next().unwrap_or_default().to_owned();
    text.extend(parts.map(|part| part.split_once(')').map_or(part, |(_, rest)| rest)));
    let is_word = |word: &str| !word.is_empty() && word.bytes().all(|c| c.is_ascii_lowercase());
    if text.split([' ', ',', '-']).next().is_some_and(is_word) {
        text[..1].make_ascii_uppercase();
    }
    if !text.ends_with(['.', '?']) {
        text.push('.');
    }
    text
}
