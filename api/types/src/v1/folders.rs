//! Folders.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::Item;
use super::attribute::{AttributePatch, Attributes};
use super::links::LinkSender;
use crate::{Patch, Time};

/// The folder id that stands for the root of a share.
pub const ROOT: &str = "root";

/// A folder.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct Folder {
    pub id: String,
    pub tenant_id: String,
    pub share_id: String,
    /// The parent folder. Null for a folder in the root of the share.
    pub parent_id: Option<String>,
    pub name: String,
    /// Path from the root of the share, with a leading slash.
    pub path: String,
    pub owner_id: String,
    pub created_by: String,
    pub created_at: Time,
    pub modified_at: Time,
    /// Whether the folder, or a folder above it, is in the trash.
    pub is_deleted: bool,
    /// The visitor who sent the folder through a link of the user in `created_by`. Set when a
    /// folder is fetched by id or path, or listed in its parent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sender: Option<LinkSender>,
    /// Omitted if the folder has none.
    #[serde(default, skip_serializing_if = "Attributes::is_empty")]
    pub attributes: Attributes,
}

/// A folder above another one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Ancestor {
    /// The folder's id, or `root` for the root of the share.
    pub id: String,
    pub name: String,
}

/// The folders above a folder, nearest first, up to the first one that the caller may not read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AncestorList {
    pub ancestors: Vec<Ancestor>,
}

/// The sort key of a folder listing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Sort {
    #[default]
    Name,
    ModifiedAt,
    Size,
}

/// The sort direction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Order {
    #[default]
    Asc,
    Desc,
}

/// Filters, order and paging for a folder listing.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ChildrenQuery {
    /// Required when the folder id is `root`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_id: Option<String>,
    #[serde(default)]
    pub include_deleted: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 1000, default = 50)]
    pub limit: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
    #[serde(default)]
    #[param(inline)]
    pub sort: Sort,
    #[serde(default)]
    #[param(inline)]
    pub order: Order,
}

/// One page of a folder's contents.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Children {
    pub items: Vec<Item>,
    /// The path of the listed folder.
    pub path: String,
    /// The number of children that the caller may read, on all pages.
    pub total: u64,
    /// Send it as `cursor` to get the next page. Null on the last page.
    #[serde(default)]
    pub next_cursor: Option<String>,
}

/// Identifies the share. `share_id` is required when the folder id is `root`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct FolderQuery {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_id: Option<String>,
}

/// A request to create a folder.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct CreateFolder {
    pub name: String,
    pub share_id: String,
    /// The parent folder. Omit it, or use null or `root`, for the root of the share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parent_id: Option<String>,
    /// The attributes of the new folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attributes: Option<AttributePatch>,
}

/// Changes to a folder. Omitted fields are unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct PatchFolder {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub name: Patch<String>,
    /// Set to `false` to restore the folder from the trash.
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub is_deleted: Patch<bool>,
}

/// The destination of a copy or move: a folder, or the root of a share.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct Target {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target_folder_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target_share_id: Option<String>,
    /// The name at the destination. Default: the current name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}
