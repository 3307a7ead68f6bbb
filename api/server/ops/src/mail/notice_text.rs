//! The text of mail about shares, requests for access, comments, followed items, infected files,
//! conflicts, handovers, and items that a connector keeps back.

use api_language::{Language, fill};
use raft_meta::query::notice::mail::ResolvedMail;
use raft_meta::query::notice::{ChangeView, NoticeView};
use raft_meta::table::acl::Target;
use raft_meta::table::change::ChangeKind;
use raft_meta::table::connector::KeptBackReason;
use raft_meta::table::notice::NoticeKind;
use raft_meta::table::sharing::LimitedRole;

use super::letter::{Block, Letter, MailContext, guest_hint, line, quoted, visitor};
use crate::accounts::guest_sign_in_path;

pub(super) fn render(context: &MailContext, mail: &ResolvedMail) -> Letter {
    let mut letter = match mail.notices.as_slice() {
        [notice] if !matches!(notice.kind, NoticeKind::Changed { .. }) => {
            from_user(context, mail, notice)
        }
        _ => digest(context, mail),
    };
    letter.blocks.extend(mail.is_guest.then(|| guest_hint(context.language, &mail.to)));
    letter
}

fn link(context: &MailContext, mail: &ResolvedMail, path: &str) -> String {
    match mail.is_guest {
        true => context.url(&guest_sign_in_path(mail.tenant, &mail.to, path)),
        false => context.url(path),
    }
}

fn describe_access(language: Language, role: Option<LimitedRole>, can_edit: bool) -> String {
    let text = match role {
        Some(LimitedRole::Editor) => {
            language.tr("You can view and edit it, but not delete anything.")
        }
        Some(LimitedRole::Uploader) => {
            language.tr("You can upload files to it, but not see what it contains.")
        }
        None if can_edit => language.tr("You can view and edit it."),
        None => language.tr("You can view and download it."),
    };
    text.to_owned()
}

/// Returns why a connector keeps an item back, and what its author can do, in English.
pub fn explain_kept_back(reason: KeptBackReason) -> &'static str {
    describe_kept_back(Language::English, reason)
}

fn describe_kept_back(language: Language, reason: KeptBackReason) -> &'static str {
    match reason {
        KeptBackReason::Private => {
            language.tr("It may have been private there. Ask an administrator to release it.")
        }
        KeptBackReason::MoreReaders => language
            .tr("More users could read it there than before. Ask an administrator to release it."),
        KeptBackReason::Restricted => language
            .tr("It or its folder has its own permissions. Remove them, and any restriction."),
        KeptBackReason::ConflictCopy => language
            .tr("It is a conflict copy whose original is not beside it there. Give it a new name."),
        KeptBackReason::Folder => {
            language.tr("Its folder is kept back. Ask an administrator to release the folder.")
        }
    }
}

/// Returns what the virus scanner found and what follows from it, in English.
pub fn explain_infected(signature: &str, version: u32) -> String {
    describe_infected(Language::English, signature, version)
}

fn describe_infected(language: Language, signature: &str, version: u32) -> String {
    language.tr_with(
        "The virus scanner reported {signature} in version {number}. That version cannot be opened \
         or downloaded unless an administrator releases it.",
        &[("signature", &line(signature)), ("number", &version)],
    )
}

/// An uploader may be unable to read the file, and then does not get its present name.
fn infected_subject(language: Language, notice: &NoticeView) -> &'static str {
    match notice.name {
        Some(_) => language.tr("Malware was found in {item}"),
        None => language.tr("Malware was found in a file that you uploaded"),
    }
}

/// A requester who cannot read the item does not get its name.
fn declined_subject(language: Language, notice: &NoticeView) -> &'static str {
    match notice.name {
        Some(_) => language.tr("Your request for access to {item} was declined"),
        None => language.tr("Your request for access was declined"),
    }
}

fn conflict_subject(language: Language, notice: &NoticeView) -> &'static str {
    match notice.author {
        Some(_) => language.tr("Your change to {item} conflicts with one by {who}"),
        None => language.tr("There are conflicting changes to {item}"),
    }
}

/// Returns what some kinds of notice say beyond one sentence.
fn details(context: &MailContext, mail: &ResolvedMail, notice: &NoticeView) -> Vec<Block> {
    let language = context.language;
    let mut blocks = Vec::new();
    match &notice.kind {
        NoticeKind::KeptBack { has_more, .. } => {
            blocks = other_items(language, mail, notice, *has_more);
        }
        NoticeKind::Conflict { has_more, .. } => {
            let advice =
                language.tr("Nothing is lost. Compare both sides, and choose what to keep.");
            blocks.push(Block::Text(advice.to_owned()));
            if *has_more {
                blocks.push(Block::Note(language.tr("More items have conflicts.").to_owned()));
            }
        }
        NoticeKind::HandedOver { counts, .. } => {
            blocks.push(Block::Text(language.tr_with(
                "Team folders: {shares}. Folders: {folders}. Files: {files}. Links: {links}.",
                &[
                    ("shares", &counts.shares),
                    ("folders", &counts.folders),
                    ("files", &counts.files),
                    ("links", &counts.links),
                ],
            )));
            if !notice.changes.is_empty() {
                let names = notice.changes.iter().map(|share| quoted(language, &share.name));
                blocks.push(Block::List(names.collect()));
            }
        }
        NoticeKind::Declined { requested_at, message } => {
            let time = context.time(*requested_at);
            blocks.push(Block::Text(language.tr_with("You asked on {time}.", &[("time", &time)])));
            blocks.extend(Block::quote(message.as_deref()));
        }
        _ => {}
    }
    blocks
}

/// Lists the items that a connector's notice names beside its target.
fn other_items(
    language: Language,
    mail: &ResolvedMail,
    notice: &NoticeView,
    has_more: bool,
) -> Vec<Block> {
    let mut blocks = Vec::new();
    if !notice.changes.is_empty() {
        let entries = notice.changes.iter().map(|item| match mail.locations.get(&item.target) {
            Some(folder) => format!("{} ({})", quoted(language, &item.name), line(folder)),
            None => quoted(language, &item.name),
        });
        blocks.push(Block::Text(language.tr("The same applies to these items:").to_owned()));
        blocks.push(Block::List(entries.collect()));
    }
    if has_more {
        blocks
            .push(Block::Note(language.tr("More items are affected than are listed.").to_owned()));
    }
    blocks
}

fn from_user(context: &MailContext, mail: &ResolvedMail, notice: &NoticeView) -> Letter {
    let language = context.language;
    let mut who = line(notice.author.as_deref().unwrap_or(language.tr("Someone")));
    let item = quoted(language, notice.name.as_deref().unwrap_or_default());
    let open = language.tr("Open in ScaiDrive");
    let (subject, detail, next) = match &notice.kind {
        NoticeKind::Shared { permissions, expires_at, .. } => {
            let role = LimitedRole::of(*permissions);
            let mut detail = describe_access(language, role, notice.can_edit);
            if let Some(end) = expires_at {
                let time = context.time(*end);
                detail += " ";
                detail += &language.tr_with("Your access ends on {time}.", &[("time", &time)]);
            }
            (shared_subject(language, notice), detail, open)
        }
        NoticeKind::AccessRequested { .. } => {
            let subject = match notice.can_edit {
                true => language.tr("{who} asks for access to change {item}"),
                false => language.tr("{who} asks for access to view {item}"),
            };
            (subject, String::new(), language.tr("Review request"))
        }
        NoticeKind::Mentioned { .. } => {
            (language.tr("{who} mentioned you in a comment on {item}"), String::new(), open)
        }
        NoticeKind::Replied { .. } => {
            (language.tr("{who} replied to a comment on {item}"), String::new(), open)
        }
        NoticeKind::Commented { .. } => {
            (language.tr("{who} commented on {item}"), String::new(), open)
        }
        NoticeKind::Undelivered { address } => {
            who = line(address);
            (language.tr("The e-mail to {who} about {item} was not delivered"), String::new(), open)
        }
        NoticeKind::KeptBack { reason, .. } => {
            let detail = describe_kept_back(language, *reason).to_owned();
            (language.tr("{item} was not copied to the connected server"), detail, open)
        }
        NoticeKind::LinkDisabled { .. } => (link_disabled_subject(language), String::new(), open),
        NoticeKind::UncheckedFiles => (unchecked_subject(language), String::new(), open),
        NoticeKind::Undone { .. } => {
            (language.tr("The connected server refused your change to {item}"), String::new(), open)
        }
        NoticeKind::Infected { signature, version } => {
            let detail = describe_infected(language, signature, *version);
            (infected_subject(language, notice), detail, open)
        }
        NoticeKind::AccessDeclined | NoticeKind::Declined { .. } => {
            (declined_subject(language, notice), String::new(), language.tr("View request"))
        }
        NoticeKind::Conflict { .. } => (conflict_subject(language, notice), String::new(), open),
        NoticeKind::HandedOver { .. } => {
            (language.tr("You now own what belonged to {who}"), String::new(), open)
        }
        NoticeKind::Changed { .. } => (language.tr("Changes in {item}"), String::new(), open),
    };
    let subject = fill(subject, &[("who", &who), ("item", &item)]);
    let mut blocks = folder_and_uploader(context, mail, notice);
    blocks.extend((!detail.is_empty()).then_some(Block::Text(detail)));
    blocks.extend(details(context, mail, notice));
    blocks.extend(Block::quote(notice.text.as_deref()));
    blocks.push(Block::Button(next, link(context, mail, &notice.web_path)));
    Letter { subject, blocks }
}

fn shared_subject(language: Language, notice: &NoticeView) -> &'static str {
    // A personal share has the name of its owner.
    match notice.target {
        Target::Share(_) if notice.name == notice.author => {
            language.tr("{who} shared their personal files with you")
        }
        _ => language.tr("{who} shared {item} with you"),
    }
}

fn link_disabled_subject(language: Language) -> &'static str {
    language.tr("A link to {item} was disabled, because the item was restricted or deleted")
}

fn unchecked_subject(language: Language) -> &'static str {
    language.tr("Unchecked files in {item} wait for your confirmation")
}

fn folder_and_uploader(
    context: &MailContext,
    mail: &ResolvedMail,
    notice: &NoticeView,
) -> Vec<Block> {
    let (language, mut blocks) = (context.language, Vec::new());
    if let Some(folder) = mail.locations.get(&notice.target) {
        blocks.push(Block::Note(language.tr_with("Folder: {path}", &[("path", &line(folder))])));
    }
    if let Some(name) = &mail.uploader {
        blocks.push(Block::Note(language.tr_with("Uploaded by: {who}", &[("who", &line(name))])));
    }
    blocks
}

fn digest(context: &MailContext, mail: &ResolvedMail) -> Letter {
    let language = context.language;
    let heading = |notice: &NoticeView| {
        let item = quoted(language, notice.name.as_deref().unwrap_or_default());
        language.tr_with("Changes in {item}", &[("item", &item)])
    };
    let mut blocks = Vec::new();
    for notice in &mail.notices {
        if mail.notices.len() > 1 {
            blocks.push(Block::Section(heading(notice), link(context, mail, &notice.web_path)));
        }
        let entries = notice.changes.iter().map(|it| match mail.locations.get(&it.target) {
            Some(folder) => format!("{} ({})", change(language, it), line(folder)),
            None => change(language, it),
        });
        blocks.push(Block::List(entries.collect()));
        if matches!(notice.kind, NoticeKind::Changed { has_more: true, .. }) {
            let more = language.tr("There may be more changes than are listed.");
            blocks.push(Block::Note(more.to_owned()));
        }
    }
    if mail.has_more {
        blocks.push(Block::Text(language.tr("More changes are in your inbox.").to_owned()));
    }
    let (subject, path) = match mail.notices.as_slice() {
        [notice] => (heading(notice), notice.web_path.as_str()),
        _ => (language.tr("Changes in items that you follow").to_owned(), "/notifications"),
    };
    blocks.push(Block::Button(language.tr("Open in ScaiDrive"), link(context, mail, path)));
    Letter { subject, blocks }
}

fn change(language: Language, change: &ChangeView) -> String {
    let text = match change.kind {
        ChangeKind::Created => language.tr("{who} added {item}"),
        ChangeKind::Updated | ChangeKind::Permissions | ChangeKind::Attributes => {
            language.tr("{who} changed {item}")
        }
        ChangeKind::Deleted => language.tr("{who} removed {item}"),
        ChangeKind::Moved => language.tr("{who} moved {item}"),
        ChangeKind::Renamed => language.tr("{who} renamed {item}"),
        ChangeKind::Restored => language.tr("{who} restored {item}"),
    };
    let who = match &change.sender {
        Some(sender) => visitor(language, sender.name.as_deref()),
        None => line(change.author.as_deref().unwrap_or(language.tr("Someone"))),
    };
    fill(text, &[("who", &who), ("item", &quoted(language, &change.name))])
}
