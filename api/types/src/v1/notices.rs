//! The inbox, followed items and notification preferences.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::ResourceType;
use super::antivirus::InfectedNotice;
use super::connectors::KeptBackReason;
use super::links::LinkSender;
use super::sync::ChangeType;
use crate::Time;

/// What a notice is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NoticeType {
    /// The author shared the resource with the caller, or with one of the caller's groups.
    Shared,
    /// The author asks for access to the resource.
    AccessRequested,
    /// The caller's request for access was declined.
    AccessDeclined,
    /// The author mentioned the caller in a comment.
    Mentioned,
    /// The author replied in a thread that the caller takes part in.
    Replied,
    /// A digest of the changes to a followed resource.
    Changed,
    /// The author commented on a file that the caller owns or follows.
    Commented,
    /// The mail about the resource, which the caller shared, did not reach `address`.
    Undelivered,
}

/// Selects a page of the inbox.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct NoticesQuery {
    /// Return only notices with a higher id: those that arrived after this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<u64>,
    /// Return only notices with a lower id. Use the `next_before` of the previous page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u64>,
    /// Return only unread notices.
    #[serde(default)]
    pub unread: bool,
    /// The maximum number of notices.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
}

/// An entry of the inbox. Names are the current ones, and all text is plain text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Notice {
    /// A later notice has a higher id.
    pub id: u64,
    /// What the notice is about.
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub notice_type: NoticeType,
    /// When the notice arrived.
    pub created_at: Time,
    /// Whether the caller has marked it as read.
    pub is_read: bool,
    /// The kind of resource that it concerns.
    pub resource_type: ResourceType,
    /// The id of the file, folder or share.
    pub resource_id: String,
    /// The resource's name. Null for `access_declined`, unless the caller can read the resource.
    pub resource_name: Option<String>,
    /// The name of the user who caused the notice. Null for `changed`, `access_declined` and
    /// `undelivered`, except in the notice of a conflict or a handover.
    pub author_name: Option<String>,
    /// The author's message, or the start of the comment.
    pub message: Option<String>,
    /// Whether the access that was given or requested includes changing files.
    pub can_edit: bool,
    /// When the access that was given ends.
    pub expires_at: Option<Time>,
    /// The comment that the notice is about.
    pub comment_id: Option<String>,
    /// The items of a digest: at most 20, each once.
    pub changes: Vec<NoticeChange>,
    /// Whether a digest leaves out further changes.
    pub has_more_changes: bool,
    /// What the web app opens for this notice, below the server's URL.
    pub web_path: String,
    /// For `undelivered`: the address that the mail did not reach.
    pub address: Option<String>,
}

impl Notice {
    /// Whether the resource is the author's personal share, which has its owner's name.
    pub fn is_about_authors_files(&self) -> bool {
        self.resource_type == ResourceType::Share && self.resource_name == self.author_name
    }
}

/// An item that changed in a followed folder or share, or the followed item itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NoticeChange {
    /// The kind of item.
    pub resource_type: ResourceType,
    /// The id of the item.
    pub resource_id: String,
    /// The name of the item.
    pub name: String,
    /// Its first change in the period, or its last deletion or restore.
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub change_type: ChangeType,
    /// The name of the user who made that change. Null if the server did, or if it is withheld.
    pub author_name: Option<String>,
    /// The visitor who sent the item through a link. `author_name` is null then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sender: Option<LinkSender>,
    /// Whether the item is still in the share, and not in the trash.
    pub is_available: bool,
}

/// An entry of the inbox, with the details that its type cannot express.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct DetailedNotice {
    #[serde(flatten)]
    pub notice: Notice,
    /// Present if a connector has not copied the resource, and the items in `changes`, to its
    /// source. The type is `changed` then, and `message` has the reason and the remedy in English.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "crate::unknown::optional_fallback")]
    pub kept_back: Option<KeptBackReason>,
    /// Present if the virus scanner found malware in the file. The type is `changed` then, and
    /// `message` says so in English. `resource_name` is null if the caller cannot read the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub infected: Option<InfectedNotice>,
    /// A link to the resource was disabled, because the resource was restricted, moved into a
    /// restricted folder, or restored by sync after its deletion. The type is `changed` then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_link_disabled: bool,
    /// An outsider was refused a file at or below the resource, which the content rules could not
    /// check. The type is `changed` then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_unchecked_files: bool,
    /// The id of a conflict of which the caller wrote one side. The type is `changed` then.
    /// `author_name` is the other side's author, or null if that is the caller or is withheld.
    /// `has_more_changes` says that later conflicts got no notice of their own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conflict_id: Option<String>,
    /// Present if an off-boarding gave the caller what the user `author_name` owned. The type is
    /// `changed` then, and `changes` lists up to 20 of the shares.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub handover: Option<HandoverNotice>,
    /// For `access_declined`: the caller's request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<DeclinedRequest>,
}

/// How much a successor received in an off-boarding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct HandoverNotice {
    /// The number of shares.
    pub shares: u64,
    /// The number of folders.
    pub folders: u64,
    /// The number of files.
    pub files: u64,
    /// The number of external links.
    pub links: u64,
}

/// A request for access that the caller made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct DeclinedRequest {
    /// When the caller asked.
    pub requested_at: Time,
    /// What the caller wrote.
    pub message: Option<String>,
}

impl DeclinedRequest {
    pub fn new(requested_at: Time, message: Option<String>) -> Self {
        Self { requested_at, message }
    }
}

impl DetailedNotice {
    pub fn new(notice: Notice, kept_back: Option<KeptBackReason>) -> Self {
        Self {
            notice,
            kept_back,
            infected: None,
            is_link_disabled: false,
            has_unchecked_files: false,
            conflict_id: None,
            handover: None,
            request: None,
        }
    }
}

/// One page of the inbox.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct NoticeList {
    /// Newest first.
    pub notices: Vec<DetailedNotice>,
    /// Send it as `before` to get older notices. Null on the last page.
    pub next_before: Option<u64>,
    /// The unread notices in the whole inbox, counted up to 100.
    pub unread_count: u32,
}

/// The notices to mark as read.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct MarkNoticesRead {
    /// Up to 100 ids. An id that is not in the caller's inbox is ignored.
    #[serde(default)]
    pub ids: Vec<u64>,
    /// Also marks the notice with this id and all older ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub up_to: Option<u64>,
}

/// The data of the server-sent event `inbox`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboxEvent {
    /// The unread notices, counted up to 100.
    pub unread_count: u32,
}

/// A kind of notice whose mail a user can turn off.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NoticeCategory {
    Shares,
    /// Requests for access, and declined ones.
    Requests,
    Mentions,
    Replies,
    /// Digests of followed items.
    Changes,
    /// Other comments on files that the user owns or follows.
    Comments,
}

/// Which notices are also mailed, and how often digests are made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NoticePreferences {
    /// The kinds of notice that are mailed. The inbox has all kinds.
    pub mail: Vec<NoticeCategory>,
    /// The minutes between two digests.
    pub digest_minutes: u32,
    /// Whether the cluster has a mail server.
    pub is_mail_configured: bool,
}

/// A change of preferences. An absent field keeps its value.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct PatchNoticePreferences {
    /// The kinds of notice to mail.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<Vec<NoticeCategory>>,
    /// The minutes between two digests: at most a week.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 10080)]
    pub digest_minutes: Option<u32>,
}

/// A file, folder or share that the caller follows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Follow {
    /// The kind of resource.
    pub resource_type: ResourceType,
    /// The id of the resource.
    pub resource_id: String,
    /// Its current name.
    pub name: String,
    /// The name of its share, if the caller can read the share's root.
    pub share_name: Option<String>,
    /// Whether it is in the trash.
    pub is_trashed: bool,
    /// When the caller began to follow it.
    pub followed_at: Time,
}

/// All that the caller follows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FollowList {
    /// At most 100, ordered by name.
    pub follows: Vec<Follow>,
}
