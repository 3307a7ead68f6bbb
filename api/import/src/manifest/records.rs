//! The records of a manifest.

use std::collections::BTreeMap;
use std::ops::Not;
use std::path::PathBuf;

use api_types::Time;
use serde::{Deserialize, Deserializer, Serialize};

/// The version of the format that this program reads and writes.
pub const VERSION: u32 = 1;

/// One line of a manifest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Record {
    Manifest(Header),
    User(User),
    Group(Group),
    Share(Share),
    Folder(Folder),
    File(File),
    Grant(Grant),
    Rule(Rule),
    Link(Link),
    Comment(Comment),
    Favorite(Favorite),
    Access(Access),
    Skipped(Skipped),
    End(End),
}

/// The `type` of each [`Record`].
pub(super) const TYPES: &str =
    "manifest user group share folder file grant rule link comment favorite access skipped end";

/// The first record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    pub version: u32,
    /// The id of the old system, which stays the same between passes.
    pub source: String,
    pub name: String,
    pub created_at: Time,
    pub content: ContentSource,
    /// Names the export that has assigned the ids of the items, if the source has none of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id_space: Option<String>,
}

/// Where the content of the files is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum ContentSource {
    Directory { root: PathBuf },
    Rclone { remote: String },
    Webdav { url: String, credentials: PathBuf },
}

/// The place of one version's content, below the [`ContentSource`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Location {
    Path(String),
    Webdav { user: String, path: String },
}

/// An account.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct User {
    pub id: String,
    pub name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// The user name in the old system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<String>,
    /// It changes when the source gives the id to another person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stamp: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_hash: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quota_bytes: Option<u64>,
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Not::not")]
    pub is_disabled: bool,
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Not::not")]
    pub is_admin: bool,
    /// An outsider, who must not get what is open to all users.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Not::not")]
    pub is_guest: bool,
    /// The user who invited a guest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sponsor: Option<String>,
    /// Like `stamp`, but the account has it from its creation on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account_stamp: Option<String>,
    /// The UUID of the user's entry in the directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub language: Option<String>,
}

/// A group of users.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Group {
    pub id: String,
    pub name: String,
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<String>,
    /// It stands for ScaiDrive's group of this name, if there is one.
    #[serde(default)]
    pub use_existing: bool,
    /// The source reads it from LDAP. It stands for the group that ScaiDrive syncs from there.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Not::not")]
    pub is_from_directory: bool,
    /// The UUID of its entry in the directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory_id: Option<String>,
}

/// Whether a share belongs to one user or to a team.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ShareKind {
    Personal,
    Team,
}

/// A tree of folders and files. Its id also stands for its root folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Share {
    pub id: String,
    pub kind: ShareKind,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quota_bytes: Option<u64>,
}

/// A folder, whose parent is a share or an earlier folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Folder {
    pub id: String,
    pub parent: String,
    pub name: String,
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<String>,
}

/// A file with its current content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct File {
    pub id: String,
    pub parent: String,
    pub name: String,
    pub size: u64,
    pub modified_at: Time,
    pub content: Location,
    /// Any text that changes with the content, such as an entity tag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stamp: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<String>,
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Not::not")]
    pub is_executable: bool,
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<String>,
    /// Only the earlier ones, oldest first.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Vec::is_empty")]
    pub versions: Vec<Version>,
}

/// An earlier content of a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    pub size: u64,
    pub modified_at: Time,
    pub content: Location,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_at: Option<Time>,
}

/// What a user may do with an item.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Permission {
    Read,
    Write,
    Create,
    Delete,
    Share,
    Manage,
}

/// An item that is shared with one user or group. On a team share, it is a membership.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    pub item: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    pub permissions: Vec<Permission>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Time>,
}

/// An ACL entry for one user or group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rule {
    pub item: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Vec::is_empty")]
    pub allow: Vec<Permission>,
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Vec::is_empty")]
    pub deny: Vec<Permission>,
}

/// What a link's visitor may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LinkKind {
    View,
    Download,
    Upload,
}

/// A public link.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    pub id: String,
    pub item: String,
    pub creator: String,
    pub token: String,
    pub kind: LinkKind,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_hash: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Time>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_downloads: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_at: Option<Time>,
}

/// A comment on an item.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comment {
    pub id: String,
    pub item: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author_name: Option<String>,
    pub text: String,
    pub created_at: Time,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply_to: Option<String>,
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Vec::is_empty")]
    pub mentions: Vec<String>,
}

/// An item that a user has marked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Favorite {
    pub item: String,
    pub user: String,
}

/// What the source lets each user do at an item and below it, down to the next such record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Access {
    pub item: String,
    pub users: BTreeMap<String, Vec<Permission>>,
}

/// Something that the exporter left out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Skipped {
    pub reason: String,
    pub path: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub item: Option<String>,
    /// The item exists, so neither it nor anything below it counts as deleted.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Not::not")]
    pub keep: bool,
}

/// The last record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct End {
    /// The number of records before it, with the header.
    pub records: u64,
}

/// Reads null like an absent field.
fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    deserializer: D,
) -> Result<T, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}
