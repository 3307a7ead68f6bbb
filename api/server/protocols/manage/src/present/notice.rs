//! Notices, followed items and notification preferences.

use std::collections::BTreeSet;

use api_ops::mail::{explain_infected, explain_kept_back};
use api_ops::meta::query::notice::{ChangeView, FollowView, NoticeView};
use api_ops::meta::table::connector::KeptBackReason as StoredReason;
use api_ops::meta::table::notice::{self as stored, Inbox, NoticeKind};
use api_types::Time;
use api_types::v1::antivirus::InfectedNotice;
use api_types::v1::connectors::KeptBackReason;
use api_types::v1::notices::{
    DeclinedRequest, DetailedNotice, Follow, HandoverNotice, Notice, NoticeCategory, NoticeChange,
    NoticePreferences, NoticeType,
};

use super::change::{change_type, resource};

pub(crate) const fn kept_back_reason(reason: StoredReason) -> KeptBackReason {
    match reason {
        StoredReason::Private => KeptBackReason::Private,
        StoredReason::MoreReaders => KeptBackReason::MoreReaders,
        StoredReason::Restricted => KeptBackReason::Restricted,
        StoredReason::ConflictCopy => KeptBackReason::ConflictCopy,
        StoredReason::Folder => KeptBackReason::Folder,
    }
}

pub(crate) fn notice(view: NoticeView) -> DetailedNotice {
    let (resource_type, resource_id) = resource(view.target);
    let (mut end, mut comment_id, mut has_more_changes) = (None, None, false);
    let (mut address, mut kept_back, mut infected) = (None, None, None);
    let notice_type = match view.kind.clone() {
        NoticeKind::Shared { expires_at, .. } => {
            end = expires_at.map(Time);
            NoticeType::Shared
        }
        NoticeKind::AccessRequested { .. } => NoticeType::AccessRequested,
        NoticeKind::AccessDeclined | NoticeKind::Declined { .. } => NoticeType::AccessDeclined,
        NoticeKind::Mentioned { comment } => {
            comment_id = Some(comment.to_string());
            NoticeType::Mentioned
        }
        NoticeKind::Replied { comment } => {
            comment_id = Some(comment.to_string());
            NoticeType::Replied
        }
        NoticeKind::Commented { comment } => {
            comment_id = Some(comment.to_string());
            NoticeType::Commented
        }
        NoticeKind::Undelivered { address: to } => {
            address = Some(to);
            NoticeType::Undelivered
        }
        NoticeKind::Changed { has_more, .. } | NoticeKind::Conflict { has_more, .. } => {
            has_more_changes = has_more;
            NoticeType::Changed
        }
        NoticeKind::Infected { signature, version } => {
            infected = Some(InfectedNotice::new(signature, version));
            NoticeType::Changed
        }
        NoticeKind::Undone { .. }
        | NoticeKind::HandedOver { .. }
        | NoticeKind::LinkDisabled { .. }
        | NoticeKind::UncheckedFiles => NoticeType::Changed,
        NoticeKind::KeptBack { reason, has_more, .. } => {
            (kept_back, has_more_changes) = (Some(reason), has_more);
            NoticeType::Changed
        }
    };
    let explanation = match &infected {
        Some(found) => Some(explain_infected(&found.signature, found.version)),
        None => kept_back.map(explain_kept_back).map(str::to_owned),
    };
    let notice = Notice {
        id: view.number,
        notice_type,
        created_at: Time(view.at),
        is_read: view.is_read,
        resource_type,
        resource_id,
        resource_name: view.name,
        author_name: view.author,
        message: explanation.or(view.text),
        can_edit: view.can_edit,
        expires_at: end,
        comment_id,
        changes: view.changes.into_iter().map(change).collect(),
        has_more_changes,
        web_path: view.web_path,
        address,
    };
    let mut detailed = DetailedNotice::new(notice, kept_back.map(kept_back_reason));
    detailed.infected = infected;
    add_details(&mut detailed, view.kind);
    detailed
}

fn add_details(entry: &mut DetailedNotice, kind: NoticeKind) {
    match kind {
        NoticeKind::LinkDisabled { .. } => entry.is_link_disabled = true,
        NoticeKind::UncheckedFiles => entry.has_unchecked_files = true,
        NoticeKind::Conflict { conflict, .. } => entry.conflict_id = Some(conflict.to_string()),
        NoticeKind::HandedOver { counts, .. } => {
            let handover = entry.handover.insert(HandoverNotice::default());
            handover.shares = counts.shares;
            handover.folders = counts.folders;
            handover.files = counts.files;
            handover.links = counts.links;
        }
        NoticeKind::Declined { requested_at, message } => {
            entry.request = Some(DeclinedRequest::new(Time(requested_at), message));
        }
        _ => {}
    }
}

fn change(view: ChangeView) -> NoticeChange {
    let (resource_type, resource_id) = resource(view.target);
    NoticeChange {
        resource_type,
        resource_id,
        name: view.name,
        change_type: change_type(view.kind),
        author_name: view.author,
        sender: view.sender.map(super::link::sender),
        is_available: view.is_available,
    }
}

pub(crate) fn follow(view: FollowView) -> Follow {
    let (resource_type, resource_id) = resource(view.target);
    Follow {
        resource_type,
        resource_id,
        name: view.name,
        share_name: view.share_name,
        is_trashed: view.is_trashed,
        followed_at: Time(view.since),
    }
}

pub(crate) fn preferences(inbox: &Inbox, is_mail_configured: bool) -> NoticePreferences {
    let mailed = stored::NoticeCategory::ALL.into_iter().filter(|it| !inbox.muted.contains(it));
    let mail = mailed.map(category).collect();
    NoticePreferences { mail, digest_minutes: inbox.digest_minutes, is_mail_configured }
}

/// Returns the categories that are not among `mailed`.
pub(crate) fn muted(mailed: &[NoticeCategory]) -> BTreeSet<stored::NoticeCategory> {
    stored::NoticeCategory::ALL.into_iter().filter(|it| !mailed.contains(&category(*it))).collect()
}

const fn category(category: stored::NoticeCategory) -> NoticeCategory {
    match category {
        stored::NoticeCategory::Shares => NoticeCategory::Shares,
        stored::NoticeCategory::Requests => NoticeCategory::Requests,
        stored::NoticeCategory::Mentions => NoticeCategory::Mentions,
        stored::NoticeCategory::Replies => NoticeCategory::Replies,
        stored::NoticeCategory::Changes => NoticeCategory::Changes,
        stored::NoticeCategory::Comments => NoticeCategory::Comments,
    }
}
