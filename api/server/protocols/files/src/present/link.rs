//! External links, for their owners and for visitors.

use api_ops::links::{Challenge, Visit};
use api_ops::meta::query::link::{self as query, ManagedLink};
use api_ops::meta::table::item::{Body, Item};
use api_ops::meta::table::link::{Access, Action, LinkKind, LoggedAccess, Sender};
use api_types::Time;
use api_types::v1::ItemType;
use api_types::v1::links::{
    Link, LinkAccess, LinkChallenge, LinkInfo, LinkItem, LinkSender, LinkStatus, LinkType,
};

use super::item::media_type;
use super::permission::target;

const PAUSED: &str = "The link is paused because it was made with a key or password from someone \
                      who is no longer active. An administrator can adopt it.";
const FINISHING: &str = "This link has reached its limit and admits no new visitors. Those who \
                         were counted can still open what it had then, for up to 8 hours.";

pub const fn link_type(kind: LinkKind) -> LinkType {
    match kind {
        LinkKind::View => LinkType::View,
        LinkKind::Download => LinkType::Download,
        LinkKind::Upload => LinkType::Upload,
    }
}

pub const fn kind_row(link_type: LinkType) -> LinkKind {
    match link_type {
        LinkType::View => LinkKind::View,
        LinkType::Download => LinkKind::Download,
        LinkType::Upload => LinkKind::Upload,
    }
}

const fn status(status: query::LinkStatus) -> LinkStatus {
    match status {
        query::LinkStatus::Active => LinkStatus::Active,
        query::LinkStatus::Expired => LinkStatus::Expired,
        query::LinkStatus::Revoked => LinkStatus::Revoked,
        query::LinkStatus::Disabled => LinkStatus::Disabled,
    }
}

pub const fn status_row(status: LinkStatus) -> query::LinkStatus {
    match status {
        LinkStatus::Active => query::LinkStatus::Active,
        LinkStatus::Expired => query::LinkStatus::Expired,
        LinkStatus::Revoked => query::LinkStatus::Revoked,
        LinkStatus::Disabled => query::LinkStatus::Disabled,
    }
}

pub const fn challenge(challenge: Challenge) -> LinkChallenge {
    match challenge {
        Challenge::Password => LinkChallenge::Password,
        Challenge::Email => LinkChallenge::Email,
        Challenge::Code => LinkChallenge::Code,
    }
}

pub fn link(public_url: &str, managed: ManagedLink) -> Link {
    let has_full_control = managed.has_full_control;
    let link = unredacted(public_url, managed);
    if has_full_control {
        return link;
    }
    Link {
        token: String::new(),
        short_code: String::new(),
        url: String::new(),
        short_url: String::new(),
        custom_name: None,
        custom_message: None,
        ..link
    }
}

fn unredacted(public_url: &str, ManagedLink { state, name, .. }: ManagedLink) -> Link {
    let (share, link_status, refusal) = (state.share(), state.status(), state.refusal());
    let (resource_type, resource_id) = target(state.link.root);
    let (secrets, settings) = (state.link.secrets, state.link.settings);
    let base = public_url.trim_end_matches('/');
    Link {
        id: state.id.to_string(),
        tenant_id: state.tenant.to_string(),
        share_id: share.to_string(),
        resource_type,
        resource_id,
        resource_name: name,
        content_warnings: Vec::new(),
        link_type: link_type(state.link.kind),
        url: format!("{base}/share/{}", secrets.token),
        short_url: format!("{base}/s/{}", secrets.short_code),
        token: secrets.token,
        short_code: secrets.short_code,
        status: status(link_status),
        status_reason: match state.is_paused {
            true => Some(PAUSED.to_owned()),
            false if state.is_finishing => Some(FINISHING.to_owned()),
            false => refusal.map(|refusal| refusal.to_string()),
        },
        disabled: settings.disabled,
        password_required: settings.password.is_some(),
        max_downloads: settings.max_downloads,
        download_count: state.usage.downloads,
        max_views: settings.max_views,
        view_count: state.usage.views,
        allowed_ips: settings.allowed_ips,
        allowed_emails: settings.allowed_emails,
        require_email: settings.require_email,
        custom_name: settings.custom_name,
        custom_message: settings.custom_message,
        show_download_button: settings.show_download_button,
        allow_preview: settings.allow_preview,
        notify_on_access: settings.notify_on_access,
        notify_on_download: settings.notify_on_download,
        notify_on_upload: settings.notify_on_upload,
        notification_email: settings.notification_email,
        max_file_size: settings.max_file_size,
        allowed_extensions: settings.allowed_extensions,
        max_files: settings.max_files,
        upload_count: state.usage.uploads,
        created_by: state.link.creator.to_string(),
        created_at: Time(state.link.created_at),
        expires_at: state.expires_at.map(Time),
    }
}

pub fn sender(row: Sender) -> LinkSender {
    LinkSender { name: row.name }
}

pub fn access(row: LoggedAccess) -> LinkAccess {
    let Access { at, ip, user_agent, email, action, result, path, count } = row.access;
    let sender = row.visitor_name.map(|name| LinkSender { name: Some(name) });
    let action = match action {
        Action::Open => "open",
        Action::Authenticate => "authenticate",
        Action::RequestCode => "request_code",
        Action::List => "list",
        Action::Preview => "preview",
        Action::Download => "download",
        Action::Upload => "upload",
    };
    let (accessed_at, action) = (Time(at), action.to_owned());
    LinkAccess { accessed_at, ip, user_agent, email, action, result, path, count, sender }
}

/// Returns what a visitor may know about a link with what it has proved so far.
pub fn info(visit: &Visit) -> LinkInfo {
    let (state, next) = (&visit.state, visit.challenge());
    let (kind, settings) = (state.link.kind, &state.link.settings);
    let is_open = next.is_none();
    let row = state.chain.as_ref().and_then(|chain| chain.item());
    let shown = row.filter(|_| is_open && kind != LinkKind::Upload);
    let shown = shown.map(|row| item(String::new(), row));
    let can_download = is_open && kind == LinkKind::Download;
    LinkInfo {
        link_type: link_type(kind),
        password_required: settings.password.is_some(),
        email_required: settings.needs_email(),
        next: next.map(challenge),
        expires_at: state.expires_at.map(Time),
        custom_name: settings.custom_name.clone(),
        custom_message: settings.custom_message.clone().filter(|_| is_open),
        resource_type: is_open.then(|| target(state.link.root).0),
        name: state.name().filter(|_| is_open).map(str::to_owned),
        size: shown.as_ref().and_then(|item| item.size),
        modified_at: shown.as_ref().map(|item| item.modified_at),
        mime_type: shown.and_then(|item| item.mime_type),
        shared_by: is_open.then(|| visit.creator_name.clone()),
        can_download,
        can_preview: is_open && kind != LinkKind::Upload && settings.allow_preview,
        show_download_button: can_download && settings.show_download_button,
        has_view_cap: is_open && settings.max_views.is_some(),
        downloads_left: state.downloads_left().filter(|_| is_open),
        max_file_size: settings.max_file_size.filter(|_| is_open),
        allowed_extensions: if is_open { settings.allowed_extensions.clone() } else { Vec::new() },
        files_left: state.uploads_left().filter(|_| is_open),
    }
}

pub fn item(path: String, row: &Item) -> LinkItem {
    let name = row.name.as_str();
    let (item_type, file) = match &row.body {
        Body::File(file) => (ItemType::File, Some(file)),
        Body::Folder => (ItemType::Folder, None),
    };
    LinkItem {
        name: name.to_owned(),
        item_type,
        path,
        size: file.map(|file| file.size),
        mime_type: file.map(|file| media_type(&file.mime_type, name).to_owned()),
        modified_at: Time(row.modified_at),
    }
}
