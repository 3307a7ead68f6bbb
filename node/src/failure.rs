//! The error type of `scaidrived` commands: a message, an optional hint and an exit code.
//!
//! Printing ignores a closed standard error, so the exit code is always delivered.

use std::error::Error;
use std::io::Write;
use std::process::ExitCode;

pub(crate) use node_cli::Exit;

#[derive(Debug)]
pub(crate) struct Failure {
    exit: Exit,
    message: String,
    hint: Option<String>,
}

impl Failure {
    pub(crate) fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self { exit, message: message.into(), hint: None }
    }

    /// Builds the message from `context`, the error and all its sources.
    pub(crate) fn because(context: &str, error: &(dyn Error + 'static)) -> Self {
        Self::new(Exit::Failed, format!("{context}: {}", with_causes(error)))
    }

    pub(crate) fn exit(self, exit: Exit) -> Self {
        Self { exit, ..self }
    }

    pub(crate) fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    /// Adds a hint after any earlier one.
    pub(crate) fn also_hint(self, hint: &str) -> Self {
        let earlier = self.hint.as_ref().map(|earlier| format!("{earlier}\nhint: "));
        self.hint(earlier.unwrap_or_default() + hint)
    }

    pub(crate) fn reworded(self, message: String) -> Self {
        Self { message, ..self }
    }

    pub(crate) fn message(&self) -> &str {
        &self.message
    }

    pub(crate) fn is_not_found(&self) -> bool {
        self.exit == Exit::NotFound
    }

    pub(crate) fn is_retryable(&self) -> bool {
        self.exit == Exit::Unavailable
    }

    /// Prints the failure to standard error.
    pub(crate) fn report(self) -> ExitCode {
        let kind = if self.exit == Exit::Incomplete { "warning" } else { "error" };
        let hint = self.hint.map(|hint| format!("hint: {hint}\n")).unwrap_or_default();
        let _ = write!(std::io::stderr().lock(), "{kind}: {}\n{hint}", self.message);
        ExitCode::from(self.exit as u8)
    }
}

pub(crate) fn with_causes(error: &(dyn Error + 'static)) -> String {
    let chain = std::iter::successors(Some(error), |error| (*error).source());
    chain.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

pub(crate) fn warn(text: &str) {
    let _ = writeln!(std::io::stderr().lock(), "warning: {text}");
}
