//! The messages that carry an account's code or link.

use api_language::{Language, fill};
use raft_meta::table::account_code::{AccountMail, CODE_LIFETIME};

use super::text::{minute, quoted};
use crate::accounts::welcome_path;

/// Returns the subject and the body.
pub(super) fn render(language: Language, mail: &AccountMail, url: &str) -> (String, String) {
    match mail {
        AccountMail::Code { code, organization, is_guest } => {
            code_message(language, code, &quoted(language, organization), *is_guest)
        }
        AccountMail::Welcome { key, organization, has_password, expires_at } => {
            let (name, time) = (quoted(language, organization), minute(language, *expires_at));
            let (subject, reason) = if *has_password {
                (
                    language.tr("Choose a new ScaiDrive password"),
                    language.tr(
                        "An administrator of {name} sent you this link to choose a new password:",
                    ),
                )
            } else {
                (
                    language.tr("Welcome to ScaiDrive"),
                    language.tr(
                        "You have a ScaiDrive account at {name}, for storing and sharing files. \
                         Open this link to choose your password:",
                    ),
                )
            };
            let body = format!(
                "{}\n\n{}{}\n\n{}\n\n{}\n{url}\n",
                fill(reason, &[("name", &name)]),
                url.trim_end_matches('/'),
                welcome_path(key, None),
                language.tr_with(
                    "The link works once, and expires on {time}. Do not pass it on.",
                    &[("time", &time)]
                ),
                language.tr("Afterwards, sign in with this e-mail address at"),
            );
            (subject.to_owned(), body)
        }
    }
}

fn code_message(language: Language, code: &str, name: &str, is_guest: bool) -> (String, String) {
    let (subject, reason) = if is_guest {
        (
            language.tr("Your ScaiDrive sign-in code"),
            language.tr("Enter this code to sign in to ScaiDrive as a guest of {name}:"),
        )
    } else {
        (
            language.tr("Your code for a new ScaiDrive password"),
            language.tr("Enter this code to choose a new password for your account at {name}:"),
        )
    };
    let body = format!(
        "{}\n\n    {code}\n\n{}\n\n{}\n",
        fill(reason, &[("name", &name)]),
        language.tr_with(
            "It works once, and is valid for {minutes} minutes. Do not give it to anyone.",
            &[("minutes", &(CODE_LIFETIME.as_secs() / 60))]
        ),
        language.tr("If you did not request a code, ignore this message."),
    );
    (subject.to_owned(), body)
}
