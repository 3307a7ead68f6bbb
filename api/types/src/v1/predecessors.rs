//! Naming the item that new content comes from, so that its restrictions carry over.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The most declarations in one request.
pub const PREDECESSORS_MAX: usize = 100;

/// Declares where the content that the caller is about to write comes from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeclarePredecessors {
    /// The share that the content is written to.
    pub share_id: String,
    #[schema(max_items = 100)]
    pub declarations: Vec<PredecessorDeclaration>,
}

/// A name that is about to be written, and the item that its content comes from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PredecessorDeclaration {
    /// The folder that the name is in. Omit it for the share's root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parent_id: Option<String>,
    pub name: String,
    /// The id of a file or folder, which may be in the trash. Omit it for a restricted item whose
    /// permissions the server no longer has: only the caller then has access to the result.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub predecessor_id: Option<String>,
}

/// One result for each declaration, in the same order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeclaredPredecessors {
    #[serde(deserialize_with = "crate::unknown::fallbacks")]
    pub results: Vec<PredecessorStatus>,
}

/// `restricted`: the result will be no more open than the predecessor. `open`: the predecessor has
/// no restrictions. `unknown`: it does not exist, or the caller may not read it. `rejected`: the
/// caller may not write or restrict this name, and should not send the content.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum PredecessorStatus {
    Restricted,
    Open,
    Unknown,
    Rejected,
}

/// Where the server carried an item's restrictions over from. All fields are null if it did not,
/// or if a user has changed the item's permissions since.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestrictionOrigin {
    pub carried_over_at: Option<crate::Time>,
    /// Null if the predecessor is unknown, purged, or hidden from the caller.
    pub predecessor_id: Option<String>,
    /// The predecessor's current name.
    pub predecessor_name: Option<String>,
}

/// An item whose restrictions the server carried over from another item.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct CarriedRestriction {
    pub resource_type: super::ResourceType,
    pub resource_id: String,
    /// The item's path in its share.
    pub path: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub reason: CarryReason,
    pub carried_over_at: crate::Time,
    /// The other item's current name. Null if it is unknown, purged, or hidden from the caller.
    pub predecessor_name: Option<String>,
    /// Whether the item may also have entries from elsewhere, which a release removes too.
    pub has_other_entries: bool,
    /// Whether the caller has MANAGE_PERMISSIONS on the item.
    pub can_release: bool,
}

impl CarriedRestriction {
    pub fn new(
        (resource_type, resource_id): (super::ResourceType, String),
        path: String,
        reason: CarryReason,
        carried_over_at: crate::Time,
    ) -> Self {
        Self {
            resource_type,
            resource_id,
            path,
            reason,
            carried_over_at,
            predecessor_name: None,
            has_other_entries: false,
            can_release: false,
        }
    }
}

/// `content`: it has the other item's content. `backup`: it is named as its backup, temporary file
/// or conflict copy. `path`: a WebDAV client wrote it to the other item's path. `guess`: a release
/// up to 0.5.0 restricted it, for which a similar name or a neighbour was enough. `temporary`: a
/// WebDAV client left it beside a restricted file, under the name of a temporary file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum CarryReason {
    Content,
    Backup,
    Path,
    Guess,
    Temporary,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
}

/// One page of the items whose restrictions were carried over, ordered by path.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct CarriedRestrictionList {
    pub items: Vec<CarriedRestriction>,
    pub total: u64,
}

/// The items that get the permissions of their folders.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ReleaseRestrictions {
    /// The ids of files and folders.
    #[schema(max_items = 1000)]
    pub ids: Vec<String>,
}
