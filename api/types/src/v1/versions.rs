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
    /// Present if the item is gone for everyone but the share's owner and admins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retained: Option<Retained>,
    /// The caller can restore the item but not read it. Its name and content are placeholders.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_restricted: bool,
    /// When it expires. A legal hold or a retention policy can keep it longer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_until: Option<Time>,
}

/// One page of a share's trash, most recently deleted first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TrashList {
    pub items: Vec<TrashEntry>,
    pub total: u64,
}

/// Why an item is in the second stage of the trash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Retained {
    /// `purged`; `moved` for the copy of what went to another share; or `version` for a deleted or
    /// trimmed version. More values may follow.
    pub cause: String,
    /// The number of that version.
    pub version: Option<u32>,
}

impl Retained {
    pub fn new(cause: &str, version: Option<u32>) -> Self {
        Self { cause: cause.to_owned(), version }
    }
}
