//! File versions and the trash.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::Item;
use super::links::LinkSender;
use crate::{Hash, Time};

/// One version of a file's content.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct Version {
    pub id: String,
    pub version_number: u32,
    pub size: u64,
    pub checksum_sha256: Option<Hash>,
    pub created_by: String,
    pub created_at: Time,
    /// The visitor who sent this version through a link of the user in `created_by`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sender: Option<LinkSender>,
}

/// One page of a file's versions, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct VersionList {
    pub versions: Vec<Version>,
    pub total: u64,
}

/// Selects the share whose trash is listed, with paging.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct TrashQuery {
    pub share_id: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}

/// An item in the trash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TrashEntry {
    #[serde(flatten)]
    pub item: Item,
    /// When the item was deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted_at: Option<Time>,
    /// The id of the user who deleted it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted_by: Option<String>,
}

/// One page of a share's trash, most recently deleted first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TrashList {
    pub items: Vec<TrashEntry>,
    pub total: u64,
}
