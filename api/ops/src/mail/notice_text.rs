//! The text of mail about shares, requests for access, comments and followed items.

use api_language::{Language, fill};
use raft_meta::query::notice::mail::ResolvedMail;
use raft_meta::query::notice::{ChangeView, NoticeView};
use raft_meta::table::acl::Target;
use raft_meta::table::change::ChangeKind;
use raft_meta::table::notice::NoticeKind;

use super::text::{block_quote, guest_hint, line, minute, quoted};
use crate::accounts::guest_sign_in_path;

/// Returns the URL of the page that turns this kind of mail off.
pub(super) fn unsubscribe_url(mail: &ResolvedMail, public_url: &str) -> String {
    format!("{}/unsubscribe/{}", public_url.trim_end_matches('/'), mail.unsubscribe_token)
}

/// Returns the subject and the body.
pub(super) fn render(language: Language, mail: &ResolvedMail, url: &str) -> (String, String) {
    let link = |path: &str| {
        let path = match mail.is_guest {
            true => guest_sign_in_path(mail.tenant, &mail.to, path),
            false => path.to_owned(),
        };
        format!("{}{path}", url.trim_end_matches('/'))
    };
    let (subject, mut body) = match mail.notices.as_slice() {
        [notice] if notice.changes.is_empty() => {
            from_user(language, notice, &link(&notice.web_path))
        }
        notices => digest(language, notices, mail.has_more, &link),
    };
    if mail.is_guest {
        body += &guest_hint(language, &mail.to);
        body += "\n\n";
    }
    let unsubscribe = language.tr("To stop e-mail of this kind, open");
    (subject, format!("{body}-- \n{unsubscribe}\n{}\n", unsubscribe_url(mail, url)))
}

fn from_user(language: Language, notice: &NoticeView, link: &str) -> (String, String) {
    let mut who = line(notice.author.as_deref().unwrap_or(language.tr("Someone")));
    let item = quoted(language, notice.name.as_deref().unwrap_or_default());
    let open = language.tr("Open it at");
    let (subject, detail, next) = match &notice.kind {
        NoticeKind::Shared { expires_at, .. } => {
            let mut detail = match notice.can_edit {
                true => language.tr("You can view and change it."),
                false => language.tr("You can view and download it."),
            }
            .to_owned();
            if let Some(end) = expires_at {
                let time = minute(language, *end);
                detail += " ";
                detail += &language.tr_with("Your access ends on {time}.", &[("time", &time)]);
            }
            // A personal share has the name of its owner.
            let subject = match notice.target {
                Target::Share(_) if notice.name == notice.author => {
                    language.tr("{who} shared their personal files with you")
                }
                _ => language.tr("{who} shared {item} with you"),
            };
            (subject, detail, open)
        }
        NoticeKind::AccessRequested { .. } => {
            let subject = match notice.can_edit {
                true => language.tr("{who} asks for access to change {item}"),
                false => language.tr("{who} asks for access to view {item}"),
            };
            (subject, String::new(), language.tr("Approve or decline the request at"))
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
        NoticeKind::AccessDeclined => {
            let next = language.tr("You had asked for access to");
            (language.tr("Your request for access was declined"), String::new(), next)
        }
        NoticeKind::Changed { .. } => (language.tr("Changes in {item}"), String::new(), open),
    };
    let subject = fill(subject, &[("who", &who), ("item", &item)]);
    let summary = format!("{subject}. {detail}");
    let quote = block_quote(notice.text.as_deref().unwrap_or_default());
    (subject, format!("{}\n\n{quote}{next}\n{link}\n\n", summary.trim_end()))
}

fn digest(
    language: Language,
    notices: &[NoticeView],
    has_more: bool,
    link: &dyn Fn(&str) -> String,
) -> (String, String) {
    let heading = |notice: &NoticeView| {
        let item = quoted(language, notice.name.as_deref().unwrap_or_default());
        language.tr_with("Changes in {item}", &[("item", &item)])
    };
    let mut lines = Vec::new();
    for notice in notices {
        lines.extend([heading(notice), link(&notice.web_path), String::new()]);
        lines.extend(notice.changes.iter().map(|it| format!("- {}", change(language, it))));
        if matches!(notice.kind, NoticeKind::Changed { has_more: true, .. }) {
            lines.push(language.tr("There may be more changes than are listed.").to_owned());
        }
        lines.push(String::new());
    }
    if has_more {
        let more = language.tr("More changes are in your inbox at");
        lines.extend([more.to_owned(), link("/notifications"), String::new()]);
    }
    let subject = match notices {
        [notice] => heading(notice),
        _ => language.tr("Changes in items that you follow").to_owned(),
    };
    (subject, lines.join("\n") + "\n")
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
        Some(sender) => super::text::visitor(language, sender.name.as_deref()),
        None => line(change.author.as_deref().unwrap_or(language.tr("Someone"))),
    };
    fill(text, &[("who", &who), ("item", &quoted(language, &change.name))])
}
