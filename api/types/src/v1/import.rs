//! An import from another system: what it sets that no ordinary route can.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::ResourceType;
use super::links::LinkType;
use super::permissions::{AceType, AppliesTo, PermissionName};
use super::shares::{MemberType, RoleName};
use crate::Time;

/// The request header that turns import mode on, with the value `true`.
pub const IMPORT_HEADER: &str = "scaidrive-import";
/// The most items in one request for attributions.
pub const ATTRIBUTIONS_MAX: usize = 1_000;

/// What became of an imported value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ImportStatus {
    Created,
    /// It has replaced or removed the value that `replaces` names.
    Updated,
    /// It was stored already.
    Unchanged,
    /// The value was set, changed or removed in ScaiDrive, and stays so.
    Kept,
}

/// The result of importing a password, a link or a comment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportResult {
    pub status: ImportStatus,
    /// A digest of the value that was sent. Pass it as `replaces` to change that value later.
    pub stamp: String,
}

impl ImportResult {
    pub fn new(status: ImportStatus, stamp: String) -> Self {
        Self { status, stamp }
    }
}

/// A user's password from another system.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportPassword {
    /// An Argon2id, Argon2i or bcrypt hash, such as `$2y$10$…`.
    pub password_hash: String,
    /// The `stamp` of the last import. Without it, a user who has a password keeps it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<String>,
}

impl ImportPassword {
    pub fn new(password_hash: String, replaces: Option<String>) -> Self {
        Self { password_hash, replaces }
    }
}

/// A user's name in another system.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportLogin {
    /// Its case does not matter at sign-in. Null removes it.
    pub login: Option<String>,
}

/// Changes to the members and the ACL of one resource.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportAccess {
    /// The ids of ACL entries to remove. Unknown ones are ignored.
    #[serde(default)]
    pub remove: Vec<String>,
    #[serde(default)]
    pub add: Vec<ImportEntry>,
    /// Only for a share. They change before the ACL does.
    #[serde(default)]
    pub members: Vec<ImportMember>,
}

/// An ACL entry. It replaces the one with the same principal, type, `applies_to` and layer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportEntry {
    pub principal_type: MemberType,
    pub principal_id: String,
    pub ace_type: AceType,
    pub permissions: Vec<PermissionName>,
    pub applies_to: AppliesTo,
    /// Layer 0 is evaluated first, so its allow entries win over the denials of layer 1.
    #[serde(default)]
    #[schema(minimum = 0, maximum = 1)]
    pub layer: u32,
    /// Only for an allow entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Time>,
}

impl ImportEntry {
    /// Returns an entry in layer 0 for the resource and everything below it.
    pub fn new(
        principal_type: MemberType,
        principal_id: String,
        ace_type: AceType,
        permissions: Vec<PermissionName>,
    ) -> Self {
        let (applies_to, layer, expires_at) = (AppliesTo::ThisAndChildren, 0, None);
        Self { principal_type, principal_id, ace_type, permissions, applies_to, layer, expires_at }
    }
}

/// A membership of a share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportMember {
    pub principal_type: MemberType,
    pub principal_id: String,
    /// Null removes the member.
    pub role: Option<RoleName>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Time>,
}

impl ImportMember {
    pub fn new(principal_type: MemberType, principal_id: String, role: Option<RoleName>) -> Self {
        Self { principal_type, principal_id, role, expires_at: None }
    }
}

/// The owners, authors and dates of imported items.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Attributions {
    /// They can name 10,000 versions in all.
    #[schema(max_items = 1000)]
    pub items: Vec<Attribution>,
}

/// The owner and the authors of one file or folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Attribution {
    pub item_id: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner_id: Option<String>,
    /// The item's creator, and the author of each version that names none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author_id: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub versions: Vec<VersionAttribution>,
}

impl Attribution {
    pub fn new(item_id: String) -> Self {
        Self { item_id, owner_id: None, author_id: None, versions: Vec::new() }
    }
}

/// The author and the date of one version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct VersionAttribution {
    pub number: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author_id: Option<String>,
    /// What the list of versions shows. Retention and expiry count from the version's upload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_at: Option<Time>,
}

impl VersionAttribution {
    pub fn new(number: u32) -> Self {
        Self { number, author_id: None, created_at: None }
    }
}

/// The result of attributing items.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Attributed {
    /// The number of items that changed.
    pub changed: u32,
}

/// A link from another system.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportLink {
    /// Up to 64 letters, digits, `-` and `_`. With fewer than 15, the link needs a password.
    pub token: String,
    pub resource_type: ResourceType,
    pub resource_id: String,
    /// The user whose permissions the visitors get.
    pub creator_id: String,
    pub link_type: LinkType,
    /// An Argon2id, Argon2i or bcrypt hash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_hash: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Time>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_downloads: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub custom_name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub custom_message: Option<String>,
    /// The `stamp` of the last import of this link.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<String>,
}

impl ImportLink {
    pub fn new(
        token: String,
        (resource_type, resource_id): (ResourceType, String),
        creator_id: String,
        link_type: LinkType,
    ) -> Self {
        Self {
            token,
            resource_type,
            resource_id,
            creator_id,
            link_type,
            password_hash: None,
            expires_at: None,
            max_downloads: None,
            custom_name: None,
            custom_message: None,
            replaces: None,
        }
    }
}

/// A comment from another system, or its deletion.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportComment {
    pub file_id: String,
    /// The comment's id in the other system, of at most 1,024 bytes.
    pub key: String,
    /// Null deletes the comment.
    pub content: Option<ImportCommentContent>,
    /// The `stamp` of the last import of this comment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<String>,
}

impl ImportComment {
    pub fn new(file_id: String, key: String, content: Option<ImportCommentContent>) -> Self {
        Self { file_id, key, content, replaces: None }
    }
}

/// What an imported comment says, and who wrote it when.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportCommentContent {
    /// Plain text of at most 10,000 bytes.
    pub text: String,
    pub created_at: Time,
    /// Default: the caller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author_id: Option<String>,
    /// The `key` of another comment on the file. If that is missing, this one starts a thread.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply_to: Option<String>,
    /// The ids of up to 20 users. Those who cannot read the file are dropped.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mentions: Vec<String>,
}

impl ImportCommentContent {
    pub fn new(text: String, created_at: Time) -> Self {
        Self { text, created_at, author_id: None, reply_to: None, mentions: Vec::new() }
    }
}

/// Whether a resource is one of a user's favorites.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportFavorite {
    pub user_id: String,
    pub resource_type: ResourceType,
    pub resource_id: String,
    pub is_favorite: bool,
}

impl ImportFavorite {
    pub fn new(
        user_id: String,
        (resource_type, resource_id): (ResourceType, String),
        is_favorite: bool,
    ) -> Self {
        Self { user_id, resource_type, resource_id, is_favorite }
    }
}

/// A guest from another system.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportGuest {
    pub email: String,
    pub name: String,
    /// The user whose quota the guest uses. Defaults to the caller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sponsor_id: Option<String>,
}

/// The guest who has an imported address.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportedGuest {
    /// The guest's user id.
    pub id: String,
}

/// Permissions that a user has on a resource only while they are in one of some groups.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct GroupBond {
    pub resource_type: ResourceType,
    pub resource_id: String,
    /// Up to 100. Without any, the bond is removed.
    pub group_ids: Vec<String>,
    /// They are taken from the user's own entries and membership.
    pub permissions: Vec<PermissionName>,
}

impl GroupBond {
    /// Returns the bond that removes an earlier one.
    pub fn new((resource_type, resource_id): (ResourceType, String)) -> Self {
        Self { resource_type, resource_id, group_ids: Vec::new(), permissions: Vec::new() }
    }
}

/// Changes to the bonds of one user.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct GroupBonds {
    /// Each replaces the user's bond on its resource.
    pub bonds: Vec<GroupBond>,
}

/// The record of what was imported from one source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportJournal {
    /// The SHA-256 of the source's id, in hexadecimal.
    pub id: String,
    /// The source's name.
    pub name: String,
    /// When a pass last used it.
    pub used_at: Time,
}

impl ImportJournal {
    pub fn new(id: String, name: String, used_at: Time) -> Self {
        Self { id, name, used_at }
    }
}

/// A page of journals.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ImportJournalList {
    pub journals: Vec<ImportJournal>,
    pub total: u64,
}

/// What a writer does with a journal. It must `claim` the journal first, and then send a request
/// at least once a minute until its `release`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum JournalAction {
    #[default]
    Claim,
    Renew,
    Append,
    Release,
}

/// One step in writing a journal.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct WriteJournal {
    pub action: JournalAction,
    /// A text of up to 64 bytes that no other computer uses.
    pub writer: String,
    /// For `claim`: the source's name.
    #[serde(default)]
    pub name: String,
    /// For `append`: the journal's `end` for the first part, and one more for each further one.
    #[serde(default)]
    pub number: u64,
    /// For `append`: up to 256 KiB, in Base64.
    #[serde(default)]
    pub data: String,
    /// For `append`: the part completes a change, which readers then see.
    #[serde(default)]
    pub is_last: bool,
    /// With `is_last`: that change replaces all earlier parts.
    #[serde(default)]
    pub replaces_all: bool,
}

/// Selects the parts of a journal.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct JournalPartsQuery {
    /// The number of the first part to return. Defaults to the journal's `first`.
    pub from: Option<u64>,
}

/// Consecutive parts of a journal.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct JournalParts {
    /// The number of the journal's first part.
    pub first: u64,
    /// The number after its last part. It equals `first` if the journal is empty or unknown.
    pub end: u64,
    /// In Base64.
    pub parts: Vec<String>,
}
