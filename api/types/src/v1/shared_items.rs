//! The folders and files that were shared with a user.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Item;
use super::shares::NamePolicyName;
use crate::Time;

/// The name of the read-only folder in which clients list shared items.
pub const FOLDER_NAME: &str = "Shared with me";

/// A file or folder that the caller can read inside a folder or share that the caller cannot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SharedItem {
    #[serde(flatten)]
    pub item: Item,
    /// Its name in the folder "Shared with me" of WebDAV and the clients. It is valid on every
    /// platform and unique for the caller, and stays the same when the item is renamed or moved.
    #[serde(default)]
    pub mount_name: String,
    /// The name policy of its share.
    #[serde(default)]
    pub name_policy: Option<NamePolicyName>,
    /// The user who shared it, if that was recorded.
    #[serde(default)]
    pub shared_by: Option<String>,
    /// That user's display name.
    #[serde(default)]
    pub shared_by_name: Option<String>,
    /// When it was shared, if that was recorded.
    #[serde(default)]
    pub shared_at: Option<Time>,
    /// When that grant ends.
    #[serde(default)]
    pub expires_at: Option<Time>,
}

/// One page of shared items.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct SharedItemList {
    pub items: Vec<SharedItem>,
    /// The total count, over all pages.
    pub total: u64,
    /// The values of `mount_name` on this page that the caller chose.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own_names: Vec<String>,
}

impl SharedItemList {
    pub fn new(items: Vec<SharedItem>, total: u64, own_names: Vec<String>) -> Self {
        Self { items, total, own_names }
    }
}

/// The caller's own name for a shared item.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct SharedItemName {
    /// A name that is valid on every platform. Null returns to the item's name.
    #[serde(default)]
    pub name: Option<String>,
}

impl SharedItemName {
    pub fn new(name: Option<String>) -> Self {
        Self { name }
    }
}
