//! How a command ends: what people are told, and the exit code.

use std::error::Error;
use std::io::Write;
use std::process::ExitCode;

pub(crate) use node_cli::Exit;

/// Why a command failed, and what to do about it.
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

    /// What went wrong, with all its causes.
    pub(crate) fn because(doing: &str, error: &(dyn Error + 'static)) -> Self {
        let mut message = format!("{doing}: {error}");
        let mut source = error.source();
        while let Some(cause) = source {
            message.push_str(&format!(": {cause}"));
            source = cause.source();
        }
        Self::new(Exit::Failed, message)
    }

    pub(crate) fn exit(self, exit: Exit) -> Self {
        Self { exit, ..self }
    }

    pub(crate) fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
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

    /// Whether trying again may help.
    pub(crate) fn is_passing(&self) -> bool {
        self.exit == Exit::Unavailable
    }

    /// Tells it to whoever started the process.
    pub(crate) fn tell(self) -> ExitCode {
        let kind = if self.exit == Exit::Incomplete { "warning" } else { "error" };
        let hint = self.hint.map(|hint| format!("hint: {hint}\n")).unwrap_or_default();
        // Nobody hears it if standard error is closed; the exit code tells it still.
        let _ = write!(std::io::stderr().lock(), "{kind}: {}\n{hint}", self.message);
        ExitCode::from(self.exit as u8)
    }
}

/// Tells whoever started the process what may be wrong, although all is done.
pub(crate) fn warn(text: &str) {
    // Nobody hears it if standard error is closed.
    let _ = writeln!(std::io::stderr().lock(), "warning: {text}");
}
