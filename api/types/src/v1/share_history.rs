//! What a share has or had, for a client that starts from existing files.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::Hash;

/// Selects the share whose history is listed.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct ShareHistoryQuery {
    pub share_id: String,
}

/// One line of a share's history. It has one of these fields.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ShareHistoryLine {
    /// An item as it is now. A later line replaces an earlier one with the same id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub item: Option<ShareHistoryItem>,
    /// A place that an item has left.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former: Option<ShareHistoryPlace>,
    /// True in the last line. A response without that line is incomplete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end: Option<bool>,
}

/// A file or folder that is in the share, is in its trash, or was moved to another share.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ShareHistoryItem {
    pub id: String,
    /// Its folder, or `root`. Null if it was moved to another share, or the caller cannot read its
    /// folder.
    pub parent_id: Option<String>,
    /// Null together with `parent_id`.
    pub name: Option<String>,
    /// It was deleted itself. The items below a deleted folder are not marked.
    pub is_deleted: bool,
    /// It has a deny entry, does not inherit permissions, or has no `parent_id`.
    pub is_restricted: bool,
    /// The current version, then the earlier ones. Empty for a folder, and for a purged file.
    pub versions: Vec<ShareHistoryVersion>,
}

/// The content of one version of a file.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ShareHistoryVersion {
    pub id: String,
    pub size: u64,
    /// Null until the server has computed it.
    pub checksum_sha256: Option<Hash>,
}

/// A name that an item had in a folder.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ShareHistoryPlace {
    /// The item's id.
    pub id: String,
    /// The folder, or `root`.
    pub parent_id: String,
    pub name: String,
}
