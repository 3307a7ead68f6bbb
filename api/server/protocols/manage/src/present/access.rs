//! Access reports and previews.

use api_ops::meta::query::access_report::{
    Access, Delta, Disclosure, ItemRow, LinkSubject, Place, Preview, ReaderDifference, ReaderSet,
    Source, SourceKind, Subject, UserRow, UserSubject,
};
use api_types::v1::access::{
    AccessDelta, AccessDetails, AccessDisclosure, AccessLink, AccessPlace, AccessPreview,
    AccessPreviewEntry, AccessReason, AccessReasonType, AccessUser, AffectedReaders,
    DetailedAccessPreview, EndedLink, ItemAccessEntry, ReaderComparison, UserAccessEntry,
};
use node_base::Timestamp;

use super::permission::{permissions, target, trustee};

fn place(place: Place) -> AccessPlace {
    let (resource_type, resource_id) = place.target.map(target).unzip();
    let (share_id, share_name) = place.share.map(|(id, name)| (id.to_string(), name)).unzip();
    let names: Vec<&str> = place.path.iter().map(|name| name.as_deref().unwrap_or("…")).collect();
    let path = format!("/{}", names.join("/"));
    AccessPlace { resource_type, resource_id, share_id, share_name, path }
}

pub(crate) fn user(user: UserSubject) -> AccessUser {
    AccessUser {
        id: user.id.to_string(),
        name: user.name,
        email: user.email,
        status: super::people::user_status(user.status),
        is_guest: user.is_guest,
        is_service_account: user.is_service_account,
        is_blocked: user.is_blocked,
    }
}

fn subject(subject: Subject) -> (Option<AccessUser>, Option<AccessLink>) {
    match subject {
        Subject::User(found) => (Some(user(found)), None),
        Subject::Link(found) => (None, Some(link(found))),
    }
}

fn link(link: LinkSubject) -> AccessLink {
    AccessLink {
        id: link.id.to_string(),
        link_type: super::link::link_type(link.kind),
        place: place(link.place),
        created_by: link.creator.to_string(),
        created_by_name: link.creator_name,
        has_password: link.has_password,
        has_allow_list: link.has_allow_list,
    }
}

fn reason(source: Source) -> AccessReason {
    let (group_id, group_name) = source.group.map(|(id, name)| (id.to_string(), name)).unzip();
    AccessReason {
        reason: match source.kind {
            SourceKind::Entry => AccessReasonType::Entry,
            SourceKind::Member => AccessReasonType::Member,
            SourceKind::Public => AccessReasonType::Public,
            SourceKind::ItemOwner => AccessReasonType::ItemOwner,
            SourceKind::ShareManager => AccessReasonType::ShareManager,
            SourceKind::ShareSetting => AccessReasonType::ShareSetting,
            SourceKind::Administrator => AccessReasonType::Administrator,
        },
        permissions: permissions(source.permissions),
        principal_type: source.trustee.map(|named| trustee(named).0),
        group_id,
        group_name,
        role: source.role.map(super::share::role),
        place: source.place.map(place),
        expires_at: source.expires_at.map(Into::into),
    }
}

fn details(access: Access, sources: Vec<Source>, end: Option<Timestamp>) -> AccessDetails {
    AccessDetails {
        permissions: permissions(access.itself),
        contents_permissions: permissions(access.contents),
        own_contents_permissions: permissions(access.own_contents),
        reasons: sources.into_iter().map(reason).collect(),
        expires_at: end.map(Into::into),
    }
}

pub(crate) fn item_entry(row: ItemRow) -> ItemAccessEntry {
    let (user, link) = subject(row.subject);
    ItemAccessEntry { user, link, access: details(row.access, row.sources, row.expires_at) }
}

pub(crate) fn user_entry(row: UserRow) -> UserAccessEntry {
    let access = details(row.access, row.sources, row.expires_at);
    UserAccessEntry { place: place(row.place), access }
}

fn delta(delta: Delta) -> AccessDelta {
    AccessDelta {
        gained: permissions(delta.gained),
        lost: permissions(delta.lost),
        gained_below: permissions(delta.gained_below),
        lost_below: permissions(delta.lost_below),
    }
}

pub(crate) fn preview(preview: Preview, page: (u64, u32)) -> DetailedAccessPreview {
    let (others, total) = api_http::extract::part(preview.others, page);
    let entries = others.into_iter().map(|(other, change)| {
        let (user, link) = subject(other);
        AccessPreviewEntry { user, link, change: delta(change) }
    });
    let ended = preview.ended_links.into_iter();
    let ended = ended.map(|(found, can_keep)| EndedLink::new(link(found), can_keep)).collect();
    let changes = AccessPreview {
        disclosure: match preview.disclosure {
            Disclosure::Own => AccessDisclosure::Own,
            Disclosure::Summary => AccessDisclosure::Summary,
            Disclosure::Full => AccessDisclosure::Full,
        },
        own: (preview.own != Delta::default()).then(|| delta(preview.own)),
        others_gain: preview.others_gain,
        others_lose: preview.others_lose,
        entries: entries.collect(),
        total,
        rejected: preview.refused.into_iter().map(|position| position as u64).collect(),
        is_complete: preview.is_complete,
        assumes_ownership: preview.assumes_ownership,
    };
    DetailedAccessPreview::new(changes, preview.ended_link_count, ended)
}

fn affected_readers(set: ReaderSet) -> AffectedReaders {
    let mut readers = AffectedReaders::default();
    (readers.has_users, readers.has_guests) = (set.has_users, set.has_guests);
    (readers.user_count, readers.names) = (set.user_count, set.names);
    readers.has_links = set.has_links;
    readers
}

pub(crate) fn reader_comparison(found: ReaderDifference) -> ReaderComparison {
    let mut comparison = ReaderComparison::default();
    comparison.is_equal = found == ReaderDifference::default();
    comparison.gaining = affected_readers(found.gaining);
    comparison.losing = affected_readers(found.losing);
    comparison.changes_owner = found.changes_owner;
    comparison.ends_links = found.ends_links;
    comparison.is_complete = !found.is_uncertain;
    comparison
}
