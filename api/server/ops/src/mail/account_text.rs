//! The messages about an account: its codes, its links, and changes to how its user signs in.

use api_language::{Language, fill};
use node_base::Timestamp;
use raft_meta::table::account_code::{AccountMail, CODE_LIFETIME, SecurityChange};

use super::letter::{Block, Letter, MailContext, quoted};
use crate::accounts::welcome_path;

pub(super) fn render(context: &MailContext, mail: &AccountMail) -> Letter {
    let language = context.language;
    let (subject, named, unnamed) = match mail {
        AccountMail::Code { is_guest: true, .. } => (
            language.tr("Your ScaiDrive sign-in code"),
            language.tr("Enter this code to sign in to ScaiDrive as a guest of {name}:"),
            language.tr("Your verification code is:"),
        ),
        AccountMail::Code { .. } => (
            language.tr("Your code for a new ScaiDrive password"),
            language.tr("Enter this code to choose a new password for your account at {name}:"),
            language.tr("Your verification code is:"),
        ),
        AccountMail::Welcome { has_password: true, .. } => (
            language.tr("Choose a new ScaiDrive password"),
            language.tr("An administrator of {name} sent you this link to choose a new password:"),
            language.tr("An administrator sent you this link to choose a new password:"),
        ),
        AccountMail::Welcome { .. } => (
            language.tr("Welcome to ScaiDrive"),
            language.tr("You have an account at {name}, for storing and sharing files."),
            language.tr("You have an account for storing and sharing files."),
        ),
        AccountMail::AppPasswordsRevoked { .. } => (
            language.tr("Your ScaiDrive app passwords no longer work"),
            language.tr("These app passwords were revoked after your password at {name} changed:"),
            language.tr("These app passwords were revoked after your password changed:"),
        ),
        AccountMail::SecurityChange { change, .. } => (
            security_subject(language, change),
            language.tr("The way you sign in to your account at {name} has changed."),
            language.tr("The way you sign in to your account has changed."),
        ),
    };
    let reason = Block::Text(match &context.company {
        Some(name) => fill(named, &[("name", &quoted(language, name))]),
        None => unnamed.to_owned(),
    });
    let blocks = match mail {
        AccountMail::Code { code, .. } => vec![
            reason,
            Block::Code(code.clone()),
            Block::Text(language.tr_with(
                "It works once, and is valid for {minutes} minutes. Do not give it to anyone.",
                &[("minutes", &(CODE_LIFETIME.as_secs() / 60))],
            )),
            Block::Note(language.tr("If you did not request a code, ignore this message.").into()),
        ],
        AccountMail::Welcome { key, expires_at, .. } => vec![
            reason,
            Block::Button(
                language.tr("Choose your password"),
                context.url(&welcome_path(key, None)),
            ),
            Block::Note(language.tr_with(
                "The link works once, and expires on {time}. Do not pass it on.",
                &[("time", &context.time(*expires_at))],
            )),
            Block::Address(
                language.tr("Afterwards, sign in with this e-mail address at"),
                context.url("/"),
            ),
        ],
        AccountMail::AppPasswordsRevoked { names, total, .. } => {
            [reason].into_iter().chain(revocation_blocks(context, names, *total)).collect()
        }
        AccountMail::SecurityChange { change, at, .. } => {
            [reason].into_iter().chain(security_blocks(context, change, *at)).collect()
        }
    };
    Letter { subject: subject.to_owned(), blocks }
}

fn name_list(language: Language, names: &[String], total: u32) -> Block {
    let mut list: Vec<_> = names.iter().map(|name| quoted(language, name)).collect();
    let omitted = (total as usize).saturating_sub(names.len());
    if omitted > 0 {
        list.push(language.tr_with("and {count} more", &[("count", &omitted)]));
    }
    Block::List(list)
}

fn revocation_blocks(context: &MailContext, names: &[String], total: u32) -> [Block; 4] {
    let language = context.language;
    let advice = language.tr(
        "The apps that used them can no longer reach your files. Sign in again in each app, or \
         create a new app password for it.",
    );
    let warning = language.tr("If you did not expect this, contact your administrator.");
    [
        name_list(language, names, total),
        Block::Text(advice.to_owned()),
        Block::Button(language.tr("Open ScaiDrive"), context.url("/account")),
        Block::Note(warning.to_owned()),
    ]
}

fn security_subject(language: Language, change: &SecurityChange) -> &'static str {
    match change {
        SecurityChange::Password { .. } => language.tr("Your ScaiDrive password was changed"),
        SecurityChange::SecondFactorSet => {
            language.tr("An authenticator app was set up for your ScaiDrive account")
        }
        SecurityChange::SecondFactorRemoved => {
            language.tr("Two-step verification was turned off for your ScaiDrive account")
        }
        SecurityChange::RecoveryCodes => language.tr("Your ScaiDrive recovery codes were replaced"),
        SecurityChange::AppPasswordCreated { .. } => {
            language.tr("An app password was created for your ScaiDrive account")
        }
        SecurityChange::AppPasswordRevoked { .. } => {
            language.tr("An app password of your ScaiDrive account was revoked")
        }
    }
}

fn security_blocks(context: &MailContext, change: &SecurityChange, at: Timestamp) -> Vec<Block> {
    let language = context.language;
    let mut facts = vec![security_subject(language, change).to_owned()];
    if let SecurityChange::AppPasswordCreated { name }
    | SecurityChange::AppPasswordRevoked { name } = change
    {
        facts.push(quoted(language, name));
    }
    facts.push(context.time(at));
    let mut blocks = vec![Block::List(facts)];
    if let SecurityChange::Password { app_passwords, total: total @ 1.. } = change {
        let advice =
            language.tr("These app passwords still work. Revoke any that you do not know:");
        blocks.extend([Block::Text(advice.to_owned()), name_list(language, app_passwords, *total)]);
    }
    let warning = language.tr("If you did not expect this, contact your administrator.");
    blocks.push(Block::Text(warning.to_owned()));
    blocks.push(Block::Button(language.tr("Open ScaiDrive"), context.url("/account")));
    blocks
}
