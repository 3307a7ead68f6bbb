//! The user's language. Problems and notices are translated when they are shown, so that they
//! follow a change of the language.

use std::sync::LazyLock;

use api_language::{Language, Message};
use api_sync::preset;

use crate::model::{Problem, ProblemCode, SignIn};
use crate::state::State;

/// Returns the first of the system's languages that has a translation.
pub(crate) fn of_system() -> Option<Language> {
    static SYSTEM: LazyLock<Option<Language>> =
        LazyLock::new(|| sys_locale::get_locales().find_map(|tag| Language::from_tag(&tag)));
    *SYSTEM
}

impl State {
    pub(crate) fn language(&self) -> Language {
        let parse = |tag: &Option<String>| tag.as_deref().and_then(Language::from_tag);
        parse(&self.settings.preferences.language)
            .or_else(|| parse(&self.settings.account_language.chosen))
            .or(preset::current().language)
            .or_else(of_system)
            .or(self.page_language)
            .or_else(|| parse(&self.settings.account_language.browser))
            .unwrap_or_default()
    }
}

impl Problem {
    /// A message that the catalogue lacks, as from a newer server, follows a general one.
    pub(crate) fn translated(&self, language: Language) -> Self {
        if language == Language::English {
            let message = language.try_translate(&self.message).map(Message::verbatim);
            let message = message.unwrap_or_else(|| self.message.clone());
            return Self { message, ..self.clone() };
        }
        let message = language
            .try_translate(&self.message)
            .unwrap_or_else(|| format!("{} ({})", describe(self.code, language), self.message));
        let hint = self.hint.as_ref().map(|hint| Message::verbatim(language.translate(hint)));
        Self { code: self.code, message: Message::verbatim(message), hint }
    }
}

fn describe(code: ProblemCode, language: Language) -> &'static str {
    match code {
        ProblemCode::Forbidden => language.tr("You do not have permission to do this."),
        ProblemCode::NotFound => {
            language.tr("It no longer exists, or you do not have access to it.")
        }
        ProblemCode::Invalid => {
            language.tr("This entry or file name is not accepted. Check it and try again.")
        }
        ProblemCode::SignedOut => language.tr("You are not signed in."),
        ProblemCode::Offline => {
            language.tr("The server is unavailable right now. Try again in a moment.")
        }
        _ => language.tr("This did not work."),
    }
}

impl SignIn {
    pub(crate) fn translated(&self, language: Language) -> Self {
        match self {
            Self::Failed { error } => Self::Failed { error: error.translated(language) },
            other => other.clone(),
        }
    }
}
