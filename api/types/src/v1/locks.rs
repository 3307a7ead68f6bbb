//! File locks.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::ResourceType;
use crate::Time;

/// A lock that keeps other users from changing, renaming, moving or deleting an item.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Lock {
    pub id: String,
    pub share_id: String,
    pub resource_type: ResourceType,
    /// The id of the locked file, folder or share.
    pub resource_id: String,
    /// The path of the locked item in its share.
    pub path: String,
    /// The id of the user who holds the lock.
    pub holder_id: String,
    /// The display name of the user who holds the lock.
    pub holder_name: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub source: LockSource,
    /// Whether other users can take a shared lock too, and then write. Only WebDAV takes these.
    pub is_shared: bool,
    /// Whether a folder's lock covers everything below it, or only the list of its children.
    pub is_recursive: bool,
    /// The holder's note on a manual lock.
    pub note: Option<String>,
    pub created_at: Time,
    pub expires_at: Time,
}

/// What took a lock: a user, a WebDAV client, an office editor or a sync client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum LockSource {
    Manual,
    Webdav,
    Editor,
    /// A sync client whose user has the file open. It blocks nothing, and only the routes for open
    /// files list it.
    Sync,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
}

/// One page of locks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LockList {
    pub locks: Vec<Lock>,
    pub total: u64,
}

/// A request for a manual lock.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[schema(examples(json!({"note": "Updating the figures", "timeout_seconds": 3600})))]
pub struct CreateLock {
    /// A text for other users, of at most 1,000 bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// Seconds until the lock expires. Defaults to one day.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 604_800)]
    pub timeout_seconds: Option<u32>,
}

/// Selects the locks of a share, with paging.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ShareLocksQuery {
    /// List only the locks that apply to this folder or its children. `root` is the share's root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder_id: Option<String>,
    /// With the id of a folder, also list the locks at any depth below it.
    #[serde(default)]
    pub recursive: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}

/// Options for removing a lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct UnlockQuery {
    /// Break the lock, even if another user holds it. Only for the share's admins.
    #[serde(default)]
    pub force: bool,
}
