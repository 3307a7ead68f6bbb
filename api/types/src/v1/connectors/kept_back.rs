//! The items that a connector does not copy to its source, because they could gain readers there.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Why a connector keeps an item back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum KeptBackReason {
    /// It may have been private at the source.
    #[default]
    Private,
    /// More users could read it at the source than its imported permissions admit.
    MoreReaders,
    /// It, or a folder above it, has its own permissions in ScaiDrive.
    Restricted,
    /// It is a conflict copy, and its original is not in the same folder at the source.
    ConflictCopy,
    /// A folder above it is kept back.
    Folder,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
}

/// A file or folder that a connector keeps back.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct KeptBackItem {
    /// The id of the file or folder.
    pub id: String,
    /// Its current path, from the root of the share.
    pub path: String,
    /// Why it is kept back.
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub reason: KeptBackReason,
    /// The reason and the remedy in English, as the item's author gets them.
    pub message: String,
    /// Whether an administrator can release it.
    pub can_release: bool,
    /// Whether it is released, and waits for a run or for its folder.
    pub is_released: bool,
}

/// A page of the items that a connector keeps back.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct KeptBackList {
    /// Ordered by path.
    pub items: Vec<KeptBackItem>,
    /// The number on all pages.
    pub total: u64,
}

/// The items to publish with their folder's permissions.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ReleaseKeptBack {
    /// Up to 500 ids from the list of the items that are kept back.
    pub ids: Vec<String>,
}

impl ReleaseKeptBack {
    /// The most ids in one request.
    pub const IDS_MAX: usize = 500;
}
