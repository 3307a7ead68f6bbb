//! External links: what their owners manage, and what visitors without an account see.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::error::ItemError;
use super::{ItemType, ResourceType};
use crate::{Patch, Time};

/// What visitors of a link can do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum LinkType {
    /// Browse and preview.
    View,
    /// Browse, preview and download.
    Download,
    /// Add files to a folder without seeing its content.
    Upload,
}

/// Whether a link works.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum LinkStatus {
    /// Someone can use it. At a limit, those are only the visitors that were already counted.
    Active,
    /// Past its expiry, or at one of its limits with no visitor left.
    Expired,
    /// Revoked, or its item or creator was permanently deleted.
    Revoked,
    /// Blocked until the cause in `status_reason` is removed.
    Disabled,
}

/// An external link. An empty list restricts nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[allow(clippy::struct_excessive_bools, reason = "independent options of the JSON object")]
pub struct Link {
    pub id: String,
    pub tenant_id: String,
    pub share_id: String,
    pub resource_type: ResourceType,
    pub resource_id: String,
    /// Null if the item is gone or the caller may not read it.
    pub resource_name: Option<String>,
    /// The names of the content rules that warn about the file. Only when the link is created.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub content_warnings: Vec<String>,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub link_type: LinkType,
    /// Empty, like the short code and both URLs, for a manager who cannot read all that the link
    /// serves. Such a manager can only disable and revoke it.
    pub token: String,
    pub short_code: String,
    pub url: String,
    pub short_url: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: LinkStatus,
    /// Why the link admits no new visitor.
    pub status_reason: Option<String>,
    pub disabled: bool,
    pub password_required: bool,
    pub max_downloads: Option<u64>,
    pub download_count: u64,
    pub max_views: Option<u64>,
    pub view_count: u64,
    pub allowed_ips: Vec<String>,
    pub allowed_emails: Vec<String>,
    pub require_email: bool,
    pub custom_name: Option<String>,
    pub custom_message: Option<String>,
    pub show_download_button: bool,
    pub allow_preview: bool,
    pub notify_on_access: bool,
    pub notify_on_download: bool,
    pub notify_on_upload: bool,
    pub notification_email: Option<String>,
    pub max_file_size: Option<u64>,
    pub allowed_extensions: Vec<String>,
    pub max_files: Option<u64>,
    pub upload_count: u64,
    pub created_by: String,
    pub created_at: Time,
    /// Includes the tenant's maximum lifetime.
    pub expires_at: Option<Time>,
}

/// What a drop zone asks its visitors.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct LinkQuestion {
    /// One line of at most 200 characters. Null or blank for none.
    #[serde(default)]
    pub question: Option<String>,
}

impl LinkQuestion {
    pub fn new(question: Option<String>) -> Self {
        Self { question }
    }
}

/// Links, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkList {
    pub links: Vec<Link>,
    pub total: u64,
}

/// Declares the two requests that take a link's options. `serde(flatten)` would lose the path of
/// an invalid field.
macro_rules! link_requests {
    ($($(#[$attribute:meta])* $field:ident: $kind:ident $(<$inner:ident>)?,)*) => {
        /// A link to create.
        #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
        pub struct CreateLink {
            pub resource_type: ResourceType,
            pub resource_id: String,
            pub share_id: String,
            pub link_type: LinkType,
            $(
                $(#[$attribute])*
                #[serde(default, skip_serializing_if = "Patch::is_absent")]
                #[schema(value_type = Option<$kind $(<$inner>)?>)]
                pub $field: Patch<$kind $(<$inner>)?>,
            )*
        }

        /// Changes to a link. Omitted fields are unchanged, and null restores the default.
        #[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
        pub struct PatchLink {
            /// Switches between VIEW and DOWNLOAD, with the checks of a new link. The URLs stay.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub link_type: Option<LinkType>,
            $(
                $(#[$attribute])*
                #[serde(default, skip_serializing_if = "Patch::is_absent")]
                #[schema(value_type = Option<$kind $(<$inner>)?>)]
                pub $field: Patch<$kind $(<$inner>)?>,
            )*
        }

        impl CreateLink {
            /// Returns the request for a link to a resource, with these options.
            pub fn new(
                (resource_type, resource_id): (ResourceType, String),
                share_id: String,
                link_type: LinkType,
                options: PatchLink,
            ) -> Self {
                Self {
                    resource_type, resource_id, share_id, link_type,
                    $($field: options.$field),*
                }
            }

            /// Returns the optional fields.
            pub fn into_options(self) -> PatchLink {
                PatchLink { link_type: None, $($field: self.$field),* }
            }
        }
    };
}

link_requests! {
    /// 1 to 1,024 bytes. Changing it ends all visitor sessions.
    password: String,
    /// Days from now. Cannot be combined with `expires_at`.
    expires_in_days: u32,
    expires_at: Time,
    max_downloads: u64,
    /// Visitor sessions that may list, preview or download.
    max_views: u64,
    /// Addresses, and networks in CIDR notation.
    allowed_ips: Vec<String>,
    /// Addresses and `@domain` entries, which visitors prove with a one-time code. Requires mail.
    allowed_emails: Vec<String>,
    /// Visitors prove an address even without `allowed_emails`. Requires mail.
    require_email: bool,
    /// The title of the link's page. It is shown before the password is entered.
    custom_name: String,
    custom_message: String,
    /// Default true. Only hides the button; a VIEW link refuses downloads.
    show_download_button: bool,
    /// Default true.
    allow_preview: bool,
    notify_on_access: bool,
    notify_on_download: bool,
    notify_on_upload: bool,
    /// Default: the creator's address.
    notification_email: String,
    /// UPLOAD only: bytes per file.
    max_file_size: u64,
    /// UPLOAD only, such as `pdf` or `tar.gz`.
    allowed_extensions: Vec<String>,
    /// UPLOAD only.
    max_files: u64,
    /// Suspends the link without revoking it.
    disabled: bool,
}

/// Which links are listed.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct LinksQuery {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_id: Option<String>,
    /// The id of a file, folder or share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resource_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub status: Option<LinkStatus>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}

/// A visitor who sent something to a drop zone. It is not a user, whatever its name says.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkSender {
    /// The name that the visitor gave. Nothing has verified it, so show it as a visitor's.
    pub name: Option<String>,
}

/// An entry of a link's access log.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct LinkAccess {
    pub accessed_at: Time,
    pub ip: Option<String>,
    pub user_agent: Option<String>,
    pub email: Option<String>,
    /// `open`, `authenticate`, `request_code`, `list`, `preview`, `download` or `upload`.
    pub action: String,
    /// `ok`, or why the request was refused, such as `wrong_password` or `limit_reached`.
    pub result: String,
    pub path: Option<String>,
    /// How many equal requests within a second the entry stands for.
    pub count: u32,
    /// Who sent a file that was received, if they gave a name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sender: Option<LinkSender>,
}

/// A link's accesses, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkAccessList {
    pub sessions: Vec<LinkAccess>,
    pub total: u64,
}

/// The rules for the links of the caller's tenant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkPolicy {
    pub enabled: bool,
    pub password_required: bool,
    pub max_lifetime_days: Option<u32>,
    /// Whether one-time codes and notifications can be sent.
    pub mail_configured: bool,
}

/// What a visitor has to prove.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum LinkChallenge {
    Password,
    Email,
    /// The one-time code that was sent to the address.
    Code,
}

/// A link as a visitor sees it. While `next` is set, the fields after `custom_name` are empty.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[allow(clippy::struct_excessive_bools, reason = "independent facts of the JSON object")]
pub struct LinkInfo {
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub link_type: LinkType,
    pub password_required: bool,
    pub email_required: bool,
    /// What the visitor still has to prove.
    pub next: Option<LinkChallenge>,
    pub expires_at: Option<Time>,
    pub custom_name: Option<String>,
    pub custom_message: Option<String>,
    pub resource_type: Option<ResourceType>,
    pub name: Option<String>,
    pub size: Option<u64>,
    pub mime_type: Option<String>,
    pub modified_at: Option<Time>,
    /// The name of the link's creator.
    pub shared_by: Option<String>,
    pub can_download: bool,
    pub can_preview: bool,
    pub show_download_button: bool,
    /// Whether views are limited.
    pub has_view_cap: bool,
    pub downloads_left: Option<u64>,
    pub max_file_size: Option<u64>,
    pub allowed_extensions: Vec<String>,
    pub files_left: Option<u64>,
}

/// A visitor's credentials. A session remembers the password, so later steps can omit it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct LinkCredentials {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// Without `code`, requests a one-time code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// Requires `email`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
}

/// A visitor's session for one link.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkSession {
    /// Send it as a bearer token, or return the cookie.
    pub session_token: String,
    /// What the visitor still has to prove.
    pub next: Option<LinkChallenge>,
}

/// Which page of which folder a visitor lists.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct LinkItemsQuery {
    /// Relative to the linked folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The previous page's `next_cursor`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cursor: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 1000, default = 50)]
    pub limit: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}

/// A file or folder as a visitor sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkItem {
    pub name: String,
    #[serde(rename = "type")]
    pub item_type: ItemType,
    /// Relative to the linked folder, with a leading slash.
    pub path: String,
    pub size: Option<u64>,
    pub mime_type: Option<String>,
    pub modified_at: Time,
}

/// A page of a linked folder, by name. A path to a file lists that file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkItemList {
    pub path: String,
    pub items: Vec<LinkItem>,
    pub total: u64,
    pub next_cursor: Option<String>,
}

/// Which content a visitor requests.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct LinkContentQuery {
    /// Relative to the linked folder. Default: the linked item itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// Request a preview instead of a download.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inline: Option<bool>,
}

/// The form of an upload to a drop zone.
#[derive(Debug, Clone, PartialEq, Eq, Default, ToSchema)]
pub struct LinkUploadForm {
    /// The sender's name, of at most 80 characters. It applies to the parts after it.
    pub sender_name: Option<String>,
    /// A random text of 16 to 128 bytes, before the files. Requests with the same text and sender
    /// add to the same folders. Without it, each request makes its own.
    pub batch: Option<String>,
    /// A file, with its name in the part's `filename`. Can be repeated.
    #[schema(value_type = String, format = Binary, required = false)]
    pub file: Vec<u8>,
    /// A file whose `filename` is a path of at most 20 folders, which are kept. Can be repeated.
    #[schema(value_type = Option<String>, format = Binary)]
    pub nested_file: Option<Vec<u8>>,
    /// The path of an empty folder. Can be repeated.
    pub folder: Option<String>,
}

/// A file that a drop zone received.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkUploadedFile {
    /// The name that was sent, even if the file is stored under another.
    pub name: String,
    pub size: u64,
}

/// The files of one upload request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkUploadResult {
    pub files: Vec<LinkUploadedFile>,
}

/// One file of a batch for a drop zone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct LinkBatchItem {
    /// The file's name, after at most 20 folders.
    pub path: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_modified_at: Option<Time>,
}

impl LinkBatchItem {
    /// Describes a file.
    pub fn new(path: String, client_modified_at: Option<Time>) -> Self {
        Self { path, client_modified_at }
    }
}

/// What a drop zone did with one file of a batch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkBatchResult {
    /// The path that was sent, even if the file is stored under another.
    pub path: String,
    /// False without an `error` for a system file, which is skipped.
    pub received: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<ItemError>,
}

/// The results of a batch for a drop zone, in request order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkBatchResults {
    pub results: Vec<LinkBatchResult>,
}
