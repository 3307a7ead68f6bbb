//! Turns the new entries of the user's inbox into the text of system notifications.

use api_client::Call;
use api_language::Language;
use api_types::v1::connectors::KeptBackReason;
use api_types::v1::language::MyLanguage;
use api_types::v1::notices::{DetailedNotice, Notice, NoticeType, NoticesQuery};
use serde::{Deserialize, Serialize};

use crate::account::session::Session;
use crate::failure::Failure;

/// More new entries than this are shown as one notification.
const POPUPS_MAX: usize = 3;
/// How many new entries are counted.
const COUNTED_MAX: u32 = 100;

/// A notification. Its text is plain, and partly written by other users.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Popup {
    /// The id of the newest inbox entry that it stands for.
    pub id: u64,
    pub title: String,
    pub text: String,
    /// The label of its button.
    pub action: String,
    /// What it opens. It is always an address on the server.
    pub url: String,
}

/// Orders the entries of an inbox. Ids alone start again when the server is restored from a backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct InboxPosition {
    created_ms: i64,
    id: u64,
}

impl InboxPosition {
    fn of(notice: &Notice) -> Self {
        Self { created_ms: notice.created_at.0.millis(), id: notice.id }
    }
}

/// What has arrived in the inbox.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct InboxNews {
    /// Oldest first.
    pub popups: Vec<Popup>,
    /// That of the newest entry, if there is a new one.
    pub position: Option<InboxPosition>,
}

impl Session {
    /// Fetches the unread entries that are newer than `after`.
    ///
    /// # Errors
    /// If the request fails.
    pub async fn inbox_news(
        &self,
        after: Option<InboxPosition>,
        language: Language,
    ) -> Result<InboxNews, Failure> {
        let unread =
            |limit| NoticesQuery { unread: true, limit: Some(limit), ..Default::default() };
        let notices = self.client.notices(&unread(1)).await?.notices;
        let newest = notices.first().map(|entry| InboxPosition::of(&entry.notice));
        if newest <= after {
            return Ok(InboxNews::default());
        }
        let mut notices = self.client.notices(&unread(COUNTED_MAX)).await?.notices;
        notices.retain(|entry| Some(InboxPosition::of(&entry.notice)) > after);
        Ok(InboxNews {
            popups: popups(&notices, language, &self.server),
            position: notices.iter().map(|entry| InboxPosition::of(&entry.notice)).max(),
        })
    }

    /// Fetches the language settings of the user's account.
    ///
    /// # Errors
    /// If the request fails.
    pub async fn languages(&self) -> Result<MyLanguage, Failure> {
        Ok(self.client.ask(Call::get(&["users", "me", "language"])).await?)
    }
}

/// `notices` has the newest first.
fn popups(notices: &[DetailedNotice], language: Language, server: &str) -> Vec<Popup> {
    let popup = |entry: &DetailedNotice| {
        let notice = &entry.notice;
        // Other text could lead to another host, or pass arguments to the program that opens it.
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "/_-?=&".contains(c);
        let path = Some(notice.web_path.as_str());
        let path = path.filter(|path| path.starts_with('/') && path.chars().all(is_plain));
        Popup {
            id: notice.id,
            title: title(entry, language),
            text: text(entry, language),
            action: language.tr("Open in ScaiDrive").to_owned(),
            url: format!("{server}{}", path.unwrap_or("/")),
        }
    };
    if notices.len() <= POPUPS_MAX {
        return notices.iter().rev().map(popup).collect();
    }
    let count = notices.len() as u64;
    let newest = popup(&notices[0]);
    let title = language.tr_with("{count} new notifications", &[("count", &count)]);
    vec![Popup { title, text: newest.title.clone(), url: format!("{server}/"), ..newest }]
}

fn title(entry: &DetailedNotice, language: Language) -> String {
    let DetailedNotice { notice, kept_back, infected, .. } = entry;
    let who = notice.address.as_deref().or(notice.author_name.as_deref());
    let who = who.unwrap_or(language.tr("Someone"));
    let item = notice.resource_name.as_deref().unwrap_or_default();
    let template = match notice.notice_type {
        NoticeType::Shared if notice.is_about_authors_files() => {
            language.tr("{who} shared their personal files with you")
        }
        NoticeType::Shared => language.tr("{who} shared {item} with you"),
        NoticeType::AccessRequested if notice.can_edit => {
            language.tr("{who} asks for access to change {item}")
        }
        NoticeType::AccessRequested => language.tr("{who} asks for access to view {item}"),
        NoticeType::AccessDeclined if notice.resource_name.is_some() => {
            language.tr("Your request for access to {item} was declined")
        }
        NoticeType::AccessDeclined => language.tr("Your request for access was declined"),
        NoticeType::Mentioned => language.tr("{who} mentioned you in a comment on {item}"),
        NoticeType::Replied => language.tr("{who} replied to a comment on {item}"),
        NoticeType::Commented => language.tr("{who} commented on {item}"),
        NoticeType::Undelivered => {
            language.tr("The e-mail to {who} about {item} was not delivered")
        }
        NoticeType::Changed if infected.is_some() => match notice.resource_name {
            Some(_) => language.tr("Malware was found in {item}"),
            None => language.tr("Malware was found in a file that you uploaded"),
        },
        NoticeType::Changed if entry.conflict_id.is_some() => match notice.author_name {
            Some(_) => language.tr("Your change to {item} conflicts with one by {who}"),
            None => language.tr("There are conflicting changes to {item}"),
        },
        NoticeType::Changed if entry.handover.is_some() => {
            language.tr("You now own what belonged to {who}")
        }
        NoticeType::Changed if entry.is_link_disabled => {
            language.tr("A link to {item} was disabled, because the item was restricted or deleted")
        }
        NoticeType::Changed if entry.has_unchecked_files => {
            language.tr("Unchecked files in {item} wait for your confirmation")
        }
        NoticeType::Changed if kept_back.is_some() => {
            language.tr("{item} was not copied to the connected server")
        }
        NoticeType::Changed => language.tr("Changes in {item}"),
    };
    api_language::fill(template, &[("who", &who), ("item", &item)])
}

fn describe_kept_back(reason: KeptBackReason, language: Language) -> Option<&'static str> {
    Some(match reason {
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
        _ => return None,
    })
}

fn text(entry: &DetailedNotice, language: Language) -> String {
    let DetailedNotice { notice, kept_back, infected, .. } = entry;
    if let Some(found) = infected {
        return language.tr_with(
            "The virus scanner reported {signature} in version {number}. That version cannot be \
             opened or downloaded unless an administrator releases it.",
            &[("signature", &found.signature), ("number", &found.version)],
        );
    }
    if let Some(text) = kept_back.and_then(|reason| describe_kept_back(reason, language)) {
        return text.to_owned();
    }
    let names: Vec<&str> = notice.changes.iter().map(|change| change.name.as_str()).collect();
    notice.message.clone().unwrap_or_else(|| names.join(", "))
}

#[cfg(test)]
mod tests {
    use api_language::Language;
    use api_types::v1::antivirus::InfectedNotice;
    use api_types::v1::notices::{DetailedNotice, NoticeType};
    use serde_json::json;

    use super::popups;

    fn notice(id: u64, web_path: &str) -> DetailedNotice {
        let notice = json!({
            "id": id, "notice_type": "shared", "created_at": "2026-11-23T14:05:09.000Z",
            "is_read": false, "resource_type": "folder", "resource_id": "fld_1",
            "resource_name": "{who}", "author_name": "Ann", "can_edit": true, "changes": [],
            "has_more_changes": false, "web_path": web_path,
        });
        serde_json::from_value(notice).expect("a notice")
    }

    #[test]
    fn a_popup_opens_only_the_server() {
        for (path, opened) in [
            ("/open/file/fil_1?comment=cmt_1", "https://s/open/file/fil_1?comment=cmt_1"),
            ("@example.net/", "https://s/"),
            ("/a\" --flag", "https://s/"),
        ] {
            assert_eq!(popups(&[notice(1, path)], Language::English, "https://s")[0].url, opened);
        }
    }

    #[test]
    fn a_popup_names_an_infected_file_and_its_signature() {
        let mut entry = notice(1, "/");
        entry.notice.notice_type = NoticeType::Changed;
        entry.infected = Some(InfectedNotice::new("Test.Worm".to_owned(), 2));
        let shown = popups(&[entry.clone()], Language::English, "").remove(0);
        assert_eq!(shown.title, "Malware was found in {who}");
        assert!(shown.text.contains("Test.Worm in version 2."), "{}", shown.text);
        entry.notice.resource_name = None;
        let shown = popups(&[entry], Language::English, "").remove(0);
        assert_eq!(shown.title, "Malware was found in a file that you uploaded");
    }

    #[test]
    fn many_entries_become_one_popup() {
        let shown = |count: u64, language| {
            let notices: Vec<DetailedNotice> =
                (1..=count).rev().map(|id| notice(id, "/")).collect();
            Vec::from_iter(popups(&notices, language, "").into_iter().map(|it| (it.id, it.title)))
        };
        let shared = |id| (id, "Ann shared {who} with you".to_owned());
        assert_eq!(shown(0, Language::English), []);
        assert_eq!(shown(3, Language::English), [1, 2, 3].map(shared));
        assert_eq!(shown(4, Language::German), [(4, "4 neue Benachrichtigungen".to_owned())]);
    }
}
