//! Cursor paging of a folder's children, folder sizes, and path lookup.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Where a listing continues.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct CursorQuery {
    /// The `next_cursor` of the previous page, in place of `offset`. Repeat that page's `sort`,
    /// `order`, `natural`, `client_time` and `include_deleted`; `limit` may change.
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

/// Selects the order of a file manager.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct NaturalQuery {
    /// List folders before files, in both directions. Names compare without case and accents, and
    /// numbers in them by value: `2.txt` comes before `10.txt`.
    #[serde(default)]
    pub natural: bool,
}

/// Selects the time that `sort=modified_at` compares.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct ClientTimeQuery {
    /// With `sort=modified_at`, list in natural order, and compare the `client_modified_at` of the
    /// files that have one. A folder with more than 50,000 children is sorted by `modified_at`.
    #[serde(default)]
    pub client_time: bool,
}

/// The folders to measure.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct FolderSizesQuery {
    /// Up to 100 ids of folders or shares, separated by commas.
    pub ids: String,
}

/// What the caller can read at any depth below a folder, without old versions and the trash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FolderSize {
    /// The id of the folder or share.
    pub id: String,
    /// The total size of the files, in bytes.
    pub size: u64,
    /// The number of files.
    pub file_count: u64,
    /// The number of subfolders.
    pub folder_count: u64,
}

/// The sizes of several folders.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct FolderSizes {
    /// The finished counts.
    pub sizes: Vec<FolderSize>,
    /// The ids whose count is not finished. Request them again to continue it.
    pub pending: Vec<String>,
}
