//! The trash of all shares, by cursor, and emptying it.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::versions::TrashEntry;

/// Selects items in the trash. Without parameters, it is what was itself deleted in any share.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct TrashItemsQuery {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_id: Option<String>,
    /// A deleted folder, for what was deleted together with it. With `path`, any folder at which
    /// that path starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder_id: Option<String>,
    /// The items that have this path, also in deleted folders. It needs `share_id`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The items whose paths contain this text in any case, also in deleted folders.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub q: Option<String>,
    /// One file or folder, if it is in the trash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub item_id: Option<String>,
    /// The `next_cursor` of the previous page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cursor: Option<String>,
    /// With `q`, a page also has up to 1,000 matches from its last folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 1000, default = 100)]
    pub limit: Option<u32>,
}

/// One page of the trash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct TrashItems {
    pub items: Vec<TrashEntry>,
    /// Null on the last page.
    pub next_cursor: Option<String>,
}

impl TrashItems {
    pub const fn new(items: Vec<TrashEntry>, next_cursor: Option<String>) -> Self {
        Self { items, next_cursor }
    }
}

/// Selects the share whose trash is counted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct EmptyTrashQuery {
    /// The default is all shares of the caller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_id: Option<String>,
}

/// What emptying the trash would delete.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct EmptyTrashPreview {
    /// A folder counts once.
    pub total: u64,
    pub deleted_by_others: u64,
    /// The items that only a share's owner and admins still see.
    pub retained: u64,
    pub share_ids: Vec<String>,
    /// Send it with `share_ids` to keep what is deleted after this preview.
    pub unchanged_since: u64,
}

/// Which part of the trash to delete permanently.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct EmptyTrash {
    /// The default is all shares of the caller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_ids: Option<Vec<String>>,
    /// From the preview. Items that were deleted later are kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unchanged_since: Option<u64>,
}
