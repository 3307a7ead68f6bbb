//! Cursor paging of a folder's children, and path lookup.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::Item;
use super::folders::Children;

/// One page of a folder's children.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
// Generated clients know the schema by its released name.
#[schema(as = Children)]
pub struct ChildrenPage {
    pub items: Vec<Item>,
    /// The folder's own path.
    pub path: String,
    /// The number of children that the caller may read, on all pages.
    pub total: u64,
    /// Send it as `cursor` to get the next page. Null on the last page.
    #[serde(default)]
    pub next_cursor: Option<String>,
}

impl ChildrenPage {
    pub fn new(Children { items, path, total }: Children, next_cursor: Option<String>) -> Self {
        Self { items, path, total, next_cursor }
    }
}

/// Where a listing continues.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct CursorQuery {
    /// The `next_cursor` of the previous page, in place of `offset`. Repeat that page's `sort`,
    /// `order` and `include_deleted`; `limit` may change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cursor: Option<String>,
}

/// The path to look up in a share.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PathQuery {
    /// From the share's root, for example `/reports/2026.pdf`. It may not contain `.` or `..`.
    pub path: String,
}
